/** The kernel can cut a link, but only a proxy can do more to it. Proxies are slow, so a run uses them only where its plan needs them. */
import { type FaultStep, isClient, type LinkEnd, type Plan, type ResolvedSystem } from '../../core/index.ts';

export interface Traffic {
  /** Whether the connections between nodes pass the proxies. */
  readonly proxiesPeers: boolean;
  /** Whether the connections of clients do. */
  readonly proxiesClients: boolean;
}

type PlannedTraffic = Pick<Plan, 'faults' | 'core'> & { readonly system?: Pick<Plan['system'], 'services'> };

export const allProxied: Traffic = { proxiesPeers: true, proxiesClients: true };

export function trafficOf(plan: PlannedTraffic, system: ResolvedSystem): Traffic {
  const { faults, core } = plan;
  if (faults.some(awaitsMessage)) return allProxied;
  const hasFrames = system.services.some(({ nodes }) => nodes.framed === true);
  // TCP stalls in both directions, so only a proxy lets frames pass in one.
  const cutsOneWay = (core?.cuts.length ?? 0) > 0 || faults.some((step) => step.kind === 'partition' && step.shape === 'one-way');
  const mayReset = ({ kind }: FaultStep): boolean => {
    const begin = system.catalog.faults?.[kind]?.begin;
    return typeof begin === 'object' && 'control' in begin;
  };
  // A run with services may add resets on each link that it sees in use, and only the proxies see that.
  const mayAddResets = plan.system?.services !== undefined && faults.some(({ kind }) => kind === 'reset');
  return {
    proxiesPeers: mayAddResets || faults.some((step) => affectsPeers(step) || mayReset(step)) || (hasFrames && cutsOneWay),
    proxiesClients: faults.some(affectsClients),
  };
}

function awaitsMessage({ when, until }: FaultStep): boolean {
  return [when, until].some((time) => time !== undefined && 'event' in time && time.event === 'frame');
}

function affectsPeers(step: FaultStep): boolean {
  if (step.kind === 'drop' && step.packets === true) return false;
  return 'from' in step && [step.from, step.to].every((end) => namesIn(end).some((name) => name !== 'clients' && !isClient(name)));
}

function affectsClients(step: FaultStep): boolean {
  if (step.kind === 'partition') return step.withClients === true;
  return 'from' in step && [step.from, step.to].flatMap(namesIn).some((name) => name === 'clients' || name === 'any' || isClient(name));
}

function namesIn(end: LinkEnd): readonly string[] {
  return [end].flat();
}
