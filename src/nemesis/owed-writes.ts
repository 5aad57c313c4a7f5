/**
 * Decides whether the nodes for which a scenario has waited in vain owe it a write. In doubt they do not: a node that is only half
 * connected, for example, may keep a correct cluster from electing another leader.
 */
import {
  type CorePlan,
  type FaultReport,
  type FaultStep,
  isFaultlinesKind,
  type Link,
  type NodeId,
  parseLink,
  stateUnder,
  whoServesWith,
} from '../core/index.ts';
import type { RunView } from './run-view.ts';

/** What the active faults do. */
interface Disturbance {
  readonly nodes: Set<NodeId>;
  /** The links on which any fault is active. */
  readonly links: Link[];
  /** Those of them that carry nothing. */
  readonly silent: Link[];
  /** The nodes that are stopped, or cut off from all that no partition names. */
  readonly stopped: Map<NodeId, 'dead' | 'cut-off'>;
}

/** The nodes that are away, in the form of a majority phase. Undefined unless all the others must serve, and include `awaited`. */
export function majorityThatOwes(awaited: readonly NodeId[], view: RunView): CorePlan | undefined {
  const { nodes, config } = view.plan.system;
  const disturbance = disturbanceNow(view);
  if (disturbance === undefined) return undefined;
  const { links, silent, stopped } = disturbance;
  const isSilent = (from: NodeId, to: NodeId): boolean => silent.some((link) => link.from === from && link.to === to);
  const isAway = (node: NodeId): boolean => stopped.has(node) || awaited.every((member) => isSilent(node, member));
  const away = nodes.filter(isAway);
  const members = nodes.filter((node) => !away.includes(node));

  const areWhole = members.every((node) => view.isUp(node) && !disturbance.nodes.has(node));
  const areConnected = links.every(({ from, to }) => away.includes(from) || away.includes(to));
  const areUndisturbed = members.every((member) => away.every((node) => stopped.has(node) || isSilent(node, member)));
  if (!areWhole || !areConnected || !areUndisturbed || !awaited.every((node) => members.includes(node))) return undefined;
  const mustServe = whoServesWith(view.system, config)({ nodes, up: awaited, cuts: [] }).length > 0;
  if (!mustServe || !isMajorityOfVoters(awaited, view)) return undefined;
  return { stops: away.map((node) => ({ node, how: stopped.get(node) ?? 'cut-off' })), cuts: [] };
}

/** Undefined if a fault of the system is active, like a change of members, or another one whose reach is not known here. */
function disturbanceNow(view: RunView): Disturbance | undefined {
  const steps = new Map(view.decided().faults.map((step) => [step.id, step]));
  const disturbance: Disturbance = { nodes: new Set(), links: [], silent: [], stopped: new Map() };
  for (const report of view.reports()) {
    const step = steps.get(report.id);
    if (report.beganAtMs === undefined || report.endedAtMs !== undefined || step?.everyMs !== undefined) continue;
    if (step === undefined || !isFaultlinesKind(step.kind) || !addFault(disturbance, step, report)) return undefined;
  }
  return disturbance;
}

function addFault({ nodes, links, silent, stopped }: Disturbance, step: FaultStep, { target }: FaultReport): boolean {
  if ('from' in step) {
    const own = target.flatMap((text) => parseLink(text) ?? []);
    links.push(...own);
    if (stopsEverything(step)) silent.push(...own);
    return true;
  }
  if (step.kind === 'partition') {
    for (const node of target) stopped.set(node, stopped.get(node) ?? 'cut-off');
    return (step.shape === 'isolate' || step.shape === 'halves') && step.withClients !== true;
  }
  for (const node of target) {
    nodes.add(node);
    if (step.kind === 'pause') stopped.set(node, stopped.get(node) ?? 'cut-off');
    else if (stateUnder(step.kind) === 'down' && step.forMs === undefined) stopped.set(node, 'dead');
  }
  return true;
}

function stopsEverything(step: FaultStep): boolean {
  if (step.kind === 'hold') return step.match === undefined && step.count === undefined && step.distinct !== true;
  return step.kind === 'drop' && step.match === undefined && (step.probability ?? 1) >= 1;
}

/** Each of the nodes must see it so. Without reports, every node that holds a replica counts as a voter. */
function isMajorityOfVoters(awaited: readonly NodeId[], { plan, replicas }: RunView): boolean {
  const holders = plan.system.nodes.filter((node) => replicas.hasReplica(node));
  return awaited.every((node) => {
    const voters = replicas.votersOf(node) ?? holders;
    return voters.filter((voter) => awaited.includes(voter)).length > voters.length / 2;
  });
}
