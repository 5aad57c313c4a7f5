/** The kernel can cut a link, but only a proxy can do more to it. Proxies are slow, so a run uses them only where its plan needs them. */
import { type FaultStep, isClient, type LinkEnd, type Plan, type ResolvedSystem } from '../../core/index.ts';

export interface Traffic {
  /** Whether the connections between nodes pass the proxies. */
  readonly proxiesPeers: boolean;
  /** Whether the connections of clients do. */
  readonly proxiesClients: boolean;
}

export const allProxied: Traffic = { proxiesPeers: true, proxiesClients: true };

export function trafficOf({ faults, core }: Pick<Plan, 'faults' | 'core'>, system: ResolvedSystem): Traffic {
  if (faults.some(awaitsMessage)) return allProxied;
  const hasFrames = system.services.some(({ nodes }) => nodes.framed === true);
  // TCP stalls in both directions, so only a proxy lets frames pass in one.
  const cutsOneWay = (core?.cuts.length ?? 0) > 0 || faults.some((step) => step.kind === 'partition' && step.shape === 'one-way');
  const mayReset = ({ kind }: FaultStep): boolean => {
    const begin = system.catalog.faults?.[kind]?.begin;
    return typeof begin === 'object' && 'control' in begin;
  };
  return {
    proxiesPeers: faults.some((step) => strikesPeers(step) || mayReset(step)) || (hasFrames && cutsOneWay),
    proxiesClients: faults.some(strikesClients),
  };
}

function awaitsMessage({ when, until }: FaultStep): boolean {
  return [when, until].some((time) => time !== undefined && 'event' in time && time.event === 'frame');
}

function strikesPeers(step: FaultStep): boolean {
  if (step.kind === 'drop' && step.packets === true) return false;
  return 'from' in step && [step.from, step.to].every((end) => namesIn(end).some((name) => name !== 'clients' && !isClient(name)));
}

function strikesClients(step: FaultStep): boolean {
  if (step.kind === 'partition') return step.withClients === true;
  return 'from' in step && [step.from, step.to].flatMap(namesIn).some((name) => name === 'clients' || name === 'any' || isClient(name));
}

function namesIn(end: LinkEnd): readonly string[] {
  return [end].flat();
}
