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
      const [state, other] = statusesNear(statuses, atMs, stopsOf(node, faults)).map((status) => stateOf(status, atMs));
      if (state === undefined) return [];
      return [{ node, ...state, ...(other !== undefined && hasOtherRole(state, other) && { otherPoll: other }) }];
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

/**
 * The status that holds at the moment, or the polls before and after it. A node may have been elected since its last poll, so the next poll
 * comes first if it is nearer.
 */
function statusesNear(statuses: Sequence<Status>, atMs: Ms, stopsMs: readonly Ms[]): Status[] {
  const next = firstIndex(statuses.length, (i) => (statuses.at(i)?.atMs ?? 0) > atMs);
  const ofSameProcess = (status: Status | undefined): Status | undefined => {
    const isStopped = stopsMs.some((stopMs) => stopMs < atMs !== stopMs < (status?.atMs ?? 0));
    return isStopped ? undefined : status;
  };
  const before = next === 0 ? undefined : ofSameProcess(statuses.at(next - 1));
  const after = ofSameProcess(statuses.at(next));
  if (before === undefined) return [];
  if (!before.isPolled || after === undefined) return [before];
  return !before.leads && after.atMs - atMs < atMs - before.atMs ? [after, before] : [before, after];
}

type ReportedState = NonNullable<NodeState['otherPoll']>;

function stateOf({ role, leads, epoch, committed, isPolled, atMs }: Status, momentMs: Ms): ReportedState | undefined {
  const polledAfterMs = isPolled ? Math.round(atMs - momentMs) : undefined;
  return role === undefined ? undefined : { role, leads, ...defined({ epoch, committed, polledAfterMs }) };
}

/** A leader of another epoch has lost its role in between. */
function hasOtherRole(one: ReportedState, other: ReportedState): boolean {
  return one.role !== other.role || one.leads !== other.leads || (one.leads && one.epoch !== other.epoch);
}

/** Whether the polls leave open if the node led at the moment, or in which epoch. */
export function mayHaveLed({ leads, otherPoll }: NodeState): boolean {
  return otherPoll !== undefined && (leads || otherPoll.leads);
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
  const leaders = nodes.filter((state) => state.leads || mayHaveLed(state)).sort((a, b) => (a.epoch ?? 0) - (b.epoch ?? 0));
  const follower = nodes.filter((state) => state.node === involved && !leaders.includes(state));
  // Beside a node that may have led, no other is known to have been the latest leader.
  const latest = nodes.some(mayHaveLed) ? undefined : latestLeader(nodes);
  const clauses = [...follower, ...leaders].map((state) => describeNode(state, latest, epochName));
  if (leaders.length === 0) clauses.push('no node reported that it led');
  const atCall = committedAtCall === undefined ? '' : `; at the call, the commit index of ${involved} had been ${committedAtCall}`;
  return readable(`${clauses.join(', and ')}${atCall}`);
}

function describeNode(state: NodeState, latest: NodeState | undefined, epochName: string): string {
  const { node, leads, otherPoll } = state;
  if (otherPoll !== undefined) {
    const polls = [state, otherPoll].sort((a, b) => (a.polledAfterMs ?? 0) - (b.polledAfterMs ?? 0));
    return `the role of ${node} was uncertain: ${polls.map((poll) => describeRole(poll, epochName)).join(', then ')}`;
  }
  const claim = latest === undefined ? 'considered itself' : 'still considered itself';
  return `${node} ${!leads || state === latest ? 'was' : claim} ${describeRole(state, epochName)}`;
}

function describeRole({ role, leads, epoch, committed, polledAfterMs }: ReportedState, epochName: string): string {
  const ofEpoch = (word: string): string => (epoch === undefined ? '' : ` ${word} ${epochName} ${epoch}`);
  const position = leads ? `the ${role}${ofEpoch('of')}` : `a ${role}${ofEpoch('in')}`;
  const index = committed === undefined ? '' : ` with commit index ${committed}`;
  return `${position}${index}${describePoll(polledAfterMs)}`;
}

function describePoll(afterMs: Ms | undefined): string {
  if (afterMs === undefined) return '';
  return ` (polled ${formatCount(Math.abs(afterMs))} ms ${afterMs > 0 ? 'later' : 'earlier'})`;
}
