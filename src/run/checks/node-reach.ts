/** A node that no client asks cannot answer wrongly, so faults test nothing there. This finds such nodes in the history of a run. */
import {
  addTo,
  type FaultReport,
  type HistoryEvent,
  isClientEvent,
  type Ms,
  type NodeId,
  nodesForClients,
  type Plan,
  stateUnder,
  worldNamed,
} from '../../core/index.ts';
import { AWAY_MS } from '../clients/client-thread.ts';

/**
 * Why too many nodes were untested; undefined if they were not. A node is untested if no client reached it during most of the faults that
 * left it running.
 */
export function whyNodesUntested(plan: Plan, faults: readonly FaultReport[], history: readonly HistoryEvent[]): string | undefined {
  const { load, limits, system } = plan;
  // A script is written for its nodes. The simulation draws the number of clients, and reaches all nodes with other seeds.
  const isVaried = worldNamed(plan.world).virtualTime && load.concurrency < system.nodes.length;
  if (limits.minOkDuringFaults === 0 || load.script !== undefined || isVaried) return undefined;
  const reached = timesReached(history);
  if (reached === undefined) return undefined;
  const inForce = faults.filter(({ state, ofCore }) => state === 'in-force' && ofCore !== true);
  const untested = nodesForClients(system).filter((node) => isUntested(plan, node, reached.get(node) ?? [], inForce));
  if (untested.length <= (limits.maxUnreachedNodes ?? 0)) return undefined;
  const more = load.concurrency < system.nodes.length ? `use at least ${system.nodes.length} clients (concurrency), or ` : '';
  return `no client reached ${untested.join(', ')} during most of the faults: ${more}allow that with limits.maxUnreachedNodes`;
}

/** When operations began or ended at each node, in order. Undefined if an answer names no node, since it may have come from any. */
function timesReached(history: readonly HistoryEvent[]): ReadonlyMap<NodeId, readonly Ms[]> | undefined {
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
    const nextMs = timesMs.find((atMs) => atMs >= beganAtMs - visitMs);
    return nextMs === undefined || nextMs > endedAtMs + gapMs;
  });
  return missed.length > whileRunning.length / 2;
}
