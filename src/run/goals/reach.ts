/** A node that no client asks cannot answer wrongly, so faults test nothing there. This finds such nodes in the history of a run. */
import {
  addTo,
  type FaultReport,
  firstAtOrAfter,
  type Goal,
  type History,
  isClientEvent,
  type Ms,
  type NodeId,
  nodesForClients,
  type Plan,
  stateUnder,
  worldNamed,
} from '../../core/index.ts';
import { AWAY_MS } from '../clients/client-thread.ts';
import { goal } from './goal.ts';

/** A node is untested if no client reached it during most of the faults that left it running. */
export function reachGoals(plan: Plan, faults: readonly FaultReport[], history: History): Goal[] {
  const { load, limits, system } = plan;
  // A script is written for its nodes. The simulation draws the number of clients, and reaches all nodes with other seeds.
  const isVaried = worldNamed(plan.world).virtualTime && load.concurrency < system.nodes.length;
  if (limits.minOkDuringFaults === 0 || load.script !== undefined || isVaried || history.length === 0) return [];
  const reached = timesReached(history);
  if (reached === undefined) return [];
  const active = faults.filter(({ state, ofCore }) => state === 'in-force' && ofCore !== true);
  const untested = nodesForClients(system).filter((node) => isUntested(plan, node, reached.get(node) ?? [], active));
  const more = load.concurrency < system.nodes.length ? `use at least ${system.nodes.length} clients (concurrency), or ` : '';
  const text = {
    what: 'clients reach each replica during the faults',
    test: 'requests to each replica',
    lack: `no client reached ${untested.join(', ')} during most of the faults: ${more}allow that with limits.maxUnreachedNodes`,
    required: untested.length === 0 || untested.length > (limits.maxUnreachedNodes ?? 0),
    advice: 'Use at least one client for each node',
  };
  return [goal(text, untested.length === 0 && nodesForClients(system).join(', '))];
}

/** When operations began or ended at each node, in order. Undefined if an answer names no node, since it may have come from any. */
function timesReached(history: History): ReadonlyMap<NodeId, readonly Ms[]> | undefined {
  const times = new Map<NodeId, Ms[]>();
  for (const event of history) {
    if (!isClientEvent(event)) continue;
    if (event.node !== undefined) addTo(times, event.node, event.time / 1e6);
    else if (event.type === 'ok') return undefined;
  }
  return times;
}

function isUntested({ load }: Plan, node: NodeId, timesMs: readonly Ms[], faults: readonly FaultReport[]): boolean {
  // A fault may be shorter than the time between two visits of a node's own client.
  const gapMs = load.ratePerSecond === 0 ? 0 : (load.concurrency * 1000) / load.ratePerSecond;
  const visitMs = AWAY_MS + load.operationTimeoutMs + 2 * gapMs;
  const whileRunning = faults.filter(({ kind, target }) => stateUnder(kind) === undefined || !target.includes(node));
  const missed = whileRunning.filter(({ beganAtMs = 0, endedAtMs = Number.POSITIVE_INFINITY }) => {
    const nextMs = firstAtOrAfter(timesMs, beganAtMs - visitMs);
    return nextMs === undefined || nextMs > endedAtMs + gapMs;
  });
  return missed.length > whileRunning.length / 2;
}
