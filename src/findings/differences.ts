/**
 * Counts the snapshots and restarts of nodes whose data differs, since they last agreed if that is known. Data often goes wrong there, but
 * the record does not prove that, so these are no causes. The record may also lack some, like the snapshots that a node takes by itself,
 * so no sentence says that there were none.
 */
import {
  type BeforeDifference,
  defined,
  type FaultReport,
  type Finding,
  formatSeconds,
  isJsonObject,
  type Json,
  type Ms,
  type NodeBeforeDifference,
  type NodeId,
  type Plan,
  plural,
  readable,
  roundMs,
  servicesOf,
  stateUnder,
  type Tally,
} from '../core/index.ts';
import type { Occurrence, ReplicaLog } from './replica-log.ts';

const NODES_TOLD_MAX = 5;

const tallyNames = [
  { field: 'requestedSnapshots', one: 'requested snapshot', many: 'requested snapshots' },
  { field: 'installedSnapshots', one: 'installed snapshot', many: 'installed snapshots' },
  // The sender of a snapshot may log such a line too, so it is not told as an installation.
  { field: 'snapshotLines', one: 'log line that matches `snapshotPattern`', many: 'log lines that match `snapshotPattern`' },
  { field: 'restarts', one: 'restart', many: 'restarts' },
] as const;

/** What only the system's module can tell about snapshots. */
export interface DeclaredSnapshots {
  /** The kinds of its faults with the purpose `snapshot`. */
  readonly faultKinds: readonly string[];
  /** When each node logged a line that matches `snapshotPattern`. */
  readonly linesAtMs: ReadonlyMap<NodeId, readonly Ms[]>;
}

interface RecordOfReplicas {
  readonly plan: Plan;
  readonly faults: readonly FaultReport[];
  readonly replicas: ReplicaLog | undefined;
  readonly snapshots: DeclaredSnapshots | undefined;
}

/** Undefined for other findings, and if the record shows nothing. */
export function findBeforeDifference(finding: Finding, checker: string, record: RecordOfReplicas): BeforeDifference | undefined {
  const { plan, faults, replicas, snapshots } = record;
  if (finding.when === undefined) return undefined;
  const toMs = roundMs(finding.when.toMs);
  const differing = differingNodes(finding, checker, plan);
  const agreement = replicas?.highestAgreement(differing, toMs);
  const nodes = differing.flatMap((node): NodeBeforeDifference[] => {
    const agreedAtMs = agreement?.atMs.get(node);
    const tally = (occurrences: readonly Occurrence[]): Tally | undefined => tallyBetween(occurrences, agreedAtMs ?? -Infinity, toMs);
    const tallies = defined({
      requestedSnapshots: tally(snapshotRequests(node, faults, snapshots?.faultKinds ?? [])),
      installedSnapshots: tally(replicas?.installsOf(node) ?? []),
      snapshotLines: tally((snapshots?.linesAtMs.get(node) ?? []).map(once)),
      restarts: tally(replicas?.restartsOf(node) ?? restartsByFaults(node, faults)),
    });
    return Object.keys(tallies).length === 0 ? [] : [{ node, ...defined({ agreedAtMs }), ...tallies }];
  });
  if (agreement === undefined && nodes.length === 0) return undefined;
  return { ...defined({ agreedIndex: agreement?.index }), nodes };
}

/** A failed convergence does not say which nodes are wrong. Among several services, it does not even say which service is. */
function differingNodes({ rule, differing }: Finding, checker: string, { system }: Plan): readonly NodeId[] {
  if (checker === 'liveness' && rule === 'no-convergence') return servicesOf(system).length === 1 ? system.nodes : [];
  return Array.isArray(differing) ? system.nodes.filter((node) => differing.includes(node)) : [];
}

function tallyBetween(occurrences: readonly Occurrence[], afterMs: Ms, untilMs: Ms): Tally | undefined {
  const before = occurrences.filter(({ atMs }) => atMs <= untilMs);
  if (before.length === 0) return undefined;
  const count = before.filter(({ atMs }) => atMs > afterMs).reduce((sum, each) => sum + each.count, 0);
  const lastAtMs = before.reduce((latest, { atMs }) => Math.max(latest, atMs), 0);
  return { count, lastAtMs };
}

function once(atMs: Ms): Occurrence {
  return { atMs, count: 1 };
}

/** Only those that the node has answered. */
function snapshotRequests(node: NodeId, faults: readonly FaultReport[], kinds: readonly string[]): Occurrence[] {
  const ofSnapshots = faults.filter(({ kind }) => kinds.includes(kind));
  const single = ofSnapshots.flatMap(({ effect, beganAtMs }) => (effectOn(node, effect, 'answers') === undefined ? [] : (beganAtMs ?? [])));
  const repeated = ofSnapshots.flatMap(({ effect }) => effectOn(node, effect, 'doneAtMs') ?? []).map(Number);
  return [...single, ...repeated].map(once);
}

function restartsByFaults(node: NodeId, faults: readonly FaultReport[]): Occurrence[] {
  // A node that several faults keep down starts once, when the last of them ends.
  const startsAtMs = new Map<Json, Ms>();
  for (const { kind, effect, endedAtMs } of faults) {
    const boot = effectOn(node, effect, 'boots');
    if (stateUnder(kind) !== 'down' || boot === undefined || endedAtMs === undefined) continue;
    startsAtMs.set(boot, Math.max(endedAtMs, startsAtMs.get(boot) ?? 0));
  }
  const graceful = faults.flatMap(({ restarts = [] }) => restarts).filter((restart) => restart.node === node);
  return [...startsAtMs.values(), ...graceful.map(({ toMs }) => toMs)].map(once);
}

function effectOn(node: NodeId, effect: Json | undefined, field: string): Json | undefined {
  const byNode = isJsonObject(effect) ? effect[field] : undefined;
  return isJsonObject(byNode) ? byNode[node] : undefined;
}

/** A sentence about the agreement, and one for each node. Empty for other findings. */
export function describeBeforeDifference({ beforeDifference }: Pick<Finding, 'beforeDifference'>): string[] {
  if (beforeDifference === undefined) return [];
  const { agreedIndex, nodes } = beforeDifference;
  const sentences = nodes.slice(0, NODES_TOLD_MAX).map(describeNode);
  if (agreedIndex !== undefined) sentences.unshift(`The highest index at which these nodes had all reported one state is ${agreedIndex}.`);
  if (nodes.length > NODES_TOLD_MAX) sentences.push(`${plural(nodes.length - NODES_TOLD_MAX, 'more node')} had snapshots or restarts.`);
  return sentences.map((sentence) => readable(sentence));
}

/** What came before the agreement matters too: a node that restarts may load a snapshot from long ago. */
function describeNode(ofNode: NodeBeforeDifference): string {
  const { node, agreedAtMs } = ofNode;
  const since: string[] = [];
  const earlier: string[] = [];
  for (const { field, one, many } of tallyNames) {
    const tally = ofNode[field];
    if (tally === undefined) continue;
    const at = `at ${formatSeconds(tally.lastAtMs)}`;
    if (tally.count === 0) earlier.push(`${one} (${at})`);
    else since.push(`${plural(tally.count, one, many)} (${tally.count === 1 ? at : `the last ${at}`})`);
  }
  if (agreedAtMs === undefined) return `Seen on ${node} until then: ${since.join(', ')}.`;
  const agreed = `it reported that state at ${formatSeconds(agreedAtMs)}`;
  if (since.length === 0) return `Last seen on ${node} before ${agreed}: ${earlier.join(', ')}.`;
  const recent = `Seen on ${node} since ${agreed}: ${since.join(', ')}.`;
  return earlier.length === 0 ? recent : `${recent} Last seen before that: ${earlier.join(', ')}.`;
}
