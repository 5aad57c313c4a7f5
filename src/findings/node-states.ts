/** What the nodes had reported about themselves at the moments of a finding, from their traces or from polled statuses. */
import {
  defined,
  type FaultReport,
  type FindingState,
  firstIndex,
  formatCount,
  type GrowingSequence,
  getOrInsert,
  type Ms,
  type NodeId,
  type NodeObservation,
  type NodeState,
  readable,
  type Sequence,
  stateUnder,
} from '../core/index.ts';
import { ReplicaLog } from './replica-log.ts';

/** A report of a node, completed with the values that still hold from its earlier ones. */
interface Status {
  readonly atMs: Ms;
  readonly boot: number | undefined;
  readonly isPolled: boolean;
  readonly role: string | undefined;
  readonly leads: boolean;
  readonly epoch: number | undefined;
  readonly committed: number | undefined;
}

interface LackOfLeader {
  readonly durationMs: Ms;
  readonly firstEpoch: number | undefined;
  readonly lastEpoch: number | undefined;
}

/** A shorter time without a leader may be an ordinary election. */
const LEADERLESS_MS_MIN: Ms = 3000;

export class StatusLog {
  readonly replicas: ReplicaLog;
  readonly #byNode = new Map<NodeId, GrowingSequence<Status>>();
  readonly #newSequence: () => GrowingSequence<Status>;

  /** `newSequence` makes the store for the statuses of one node. */
  constructor(newSequence: <Item>() => GrowingSequence<Item> = () => []) {
    this.#newSequence = newSequence;
    this.replicas = new ReplicaLog(newSequence);
  }

  /** The observations of one node must come in order. */
  add(observation: NodeObservation): void {
    this.replicas.add(observation);
    const { node, atMs, boot, polled, role, leads, epoch, progress } = observation;
    if (role === undefined && epoch === undefined && progress?.committed === undefined) return;
    const statuses = getOrInsert(this.#byNode, node, this.#newSequence);
    const last = statuses.at(-1);
    const isPolled = polled !== undefined;
    // A trace shows every change, so a poll adds nothing to it.
    if (isPolled && last?.isPolled === false && last.role !== undefined) return;
    const earlier = !isPolled && last?.boot === boot ? last : undefined;
    statuses.push({
      atMs,
      boot,
      isPolled,
      role: role ?? earlier?.role,
      leads: role === undefined ? earlier?.leads === true : leads === true,
      epoch: epoch ?? earlier?.epoch,
      committed: progress?.committed ?? earlier?.committed,
    });
  }

  /** Leaves out each node that is down, or whose process has not reported a role. */
  at(atMs: Ms, faults: readonly FaultReport[]): NodeState[] {
    const states = [...this.#byNode].flatMap(([node, statuses]): NodeState[] => {
      const status = statusNear(statuses, atMs, stopsOf(node, faults));
      if (status?.role === undefined) return [];
      const { role, leads, epoch, committed, isPolled } = status;
      const polledAfterMs = isPolled ? Math.round(status.atMs - atMs) : undefined;
      return [{ node, role, leads, ...defined({ epoch, committed, polledAfterMs }) }];
    });
    return states.sort((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true }));
  }

  /** When the first node that ended behind the others had reached its last commit index. Undefined if none ended behind. */
  fellBehindAtMs(): Ms | undefined {
    const peaks = [...this.#byNode.values()].flatMap((statuses) => firstWithHighestCommit(statuses) ?? []);
    const highest = Math.max(...peaks.map(({ committed = 0 }) => committed));
    const behind = peaks.filter(({ committed = 0 }) => committed < highest);
    return behind.length === 0 ? undefined : Math.min(...behind.map(({ atMs }) => atMs));
  }

  /** The time in which nodes have reported roles but none has led, up to `untilMs`. Undefined if it is short, or if none ever led. */
  withoutLeader(untilMs: Ms, faults: readonly FaultReport[]): LackOfLeader | undefined {
    const endsOfLeadMs = [...this.#byNode].flatMap(([node, statuses]) => endOfLastLead(statuses, untilMs, stopsOf(node, faults)) ?? []);
    if (endsOfLeadMs.length === 0) return undefined;
    const sinceMs = Math.max(...endsOfLeadMs);
    const isLater = ({ atMs, role }: Status): boolean => atMs >= sinceMs && atMs <= untilMs && role !== undefined;
    const later = [...this.#byNode.values()].flatMap((statuses) => statuses.filter(isLater));
    later.sort((a, b) => a.atMs - b.atMs);
    const durationMs = (later.at(-1)?.atMs ?? sinceMs) - sinceMs;
    if (!(durationMs >= LEADERLESS_MS_MIN)) return undefined;
    const epochs = later.flatMap(({ epoch }) => epoch ?? []);
    return { durationMs, firstEpoch: epochs[0], lastEpoch: epochs.length === 0 ? undefined : epochs.reduce((a, b) => Math.max(a, b)) };
  }
}

function firstWithHighestCommit(statuses: Iterable<Status>): Status | undefined {
  let peak: Status | undefined;
  for (const status of statuses) if ((status.committed ?? -Infinity) > (peak?.committed ?? -Infinity)) peak = status;
  return peak;
}

/** Infinite if the node still leads at `untilMs`, and undefined if it has not led until then. */
function endOfLastLead(statuses: Iterable<Status>, untilMs: Ms, stopsMs: readonly Ms[]): Ms | undefined {
  let ledAtMs = -Infinity;
  let followedAtMs = Infinity;
  for (const { atMs, leads } of statuses) {
    if (atMs > untilMs) continue;
    if (leads) ledAtMs = atMs;
    followedAtMs = leads ? Infinity : Math.min(followedAtMs, atMs);
  }
  if (ledAtMs === -Infinity) return undefined;
  return Math.min(followedAtMs, stopsMs.find((stopMs) => stopMs > ledAtMs) ?? Infinity);
}

function stopsOf(node: NodeId, faults: readonly FaultReport[]): Ms[] {
  return faults.flatMap(({ kind, target, state, beganAtMs }) =>
    stateUnder(kind) === 'down' && state === 'in-force' && target.includes(node) ? (beganAtMs ?? []) : [],
  );
}

/** A node may have been elected since its last poll, so the next poll is taken if it is nearer. */
function statusNear(statuses: Sequence<Status>, atMs: Ms, stopsMs: readonly Ms[]): Status | undefined {
  const next = firstIndex(statuses.length, (i) => (statuses.at(i)?.atMs ?? 0) > atMs);
  const ofSameProcess = (status: Status | undefined): Status | undefined => {
    const isStopped = stopsMs.some((stopMs) => stopMs < atMs !== stopMs < (status?.atMs ?? 0));
    return isStopped ? undefined : status;
  };
  const before = next === 0 ? undefined : ofSameProcess(statuses.at(next - 1));
  const after = ofSameProcess(statuses.at(next));
  if (before === undefined || !before.isPolled || before.leads || after === undefined) return before;
  return after.atMs - atMs < atMs - before.atMs ? after : before;
}

/** Of the nodes that consider themselves the leader, the one with the highest epoch. Undefined if the epochs do not single one out. */
export function latestLeader(nodes: readonly NodeState[]): NodeState | undefined {
  const [latest, rival] = nodes.filter(({ leads }) => leads).sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0));
  return rival !== undefined && rival.epoch === latest?.epoch ? undefined : latest;
}

/**
 * `n5 was the leader of term 7 with commit index 211`, for each node that considered itself the leader, and for the node that acknowledged or answered.
 * `epochName`: the system's word, like `term`.
 */
export function describeState({ node: involved, nodes, committedAtCall }: FindingState, epochName: string): string {
  const leaders = nodes.filter(({ leads }) => leads).sort((a, b) => (a.epoch ?? 0) - (b.epoch ?? 0));
  const follower = nodes.filter(({ node, leads }) => node === involved && !leads);
  const latest = latestLeader(nodes);
  const clauses = [...follower, ...leaders].map((state) => describeNode(state, latest, epochName));
  if (leaders.length === 0) clauses.push('no node reported that it led');
  const atCall = committedAtCall === undefined ? '' : `; at the call, the commit index of ${involved} had been ${committedAtCall}`;
  return readable(`${clauses.join(', and ')}${atCall}`);
}

function describeNode(state: NodeState, latest: NodeState | undefined, epochName: string): string {
  const { node, role, leads, epoch, committed, polledAfterMs } = state;
  const ofEpoch = (word: string): string => (epoch === undefined ? '' : ` ${word} ${epochName} ${epoch}`);
  const claim = latest === undefined ? 'considered itself' : 'still considered itself';
  const verb = state === latest ? 'was' : claim;
  const position = leads ? `${verb} the ${role}${ofEpoch('of')}` : `was a ${role}${ofEpoch('in')}`;
  const index = committed === undefined ? '' : ` with commit index ${committed}`;
  return `${node} ${position}${index}${describePoll(polledAfterMs)}`;
}

function describePoll(afterMs: Ms | undefined): string {
  if (afterMs === undefined) return '';
  return ` (polled ${formatCount(Math.abs(afterMs))} ms ${afterMs > 0 ? 'later' : 'earlier'})`;
}
