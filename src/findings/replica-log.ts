/** The states, restarts and installed snapshots that the nodes have reported, for findings about nodes whose data differs. */
import { type GrowingSequence, getOrInsert, type Ms, type NodeId, type NodeObservation } from '../core/index.ts';

/** Something that happened `count` times. `atMs`: when that became known. */
export interface Occurrence {
  readonly atMs: Ms;
  readonly count: number;
}

/** A state that several nodes have reported. */
export interface Agreement {
  readonly index: number;
  /** When each of them last reported it. */
  readonly atMs: ReadonlyMap<NodeId, Ms>;
}

interface ReportedState {
  readonly atMs: Ms;
  readonly index: number;
  readonly hash: string;
}

interface Replica {
  states?: GrowingSequence<ReportedState>;
  /** The highest boot that it has reported. */
  boot?: number;
  /** `installedSnapshots` of its last status. */
  polledCount?: number;
  readonly restarts: Occurrence[];
  readonly tracedInstalls: Occurrence[];
  readonly polledInstalls: Occurrence[];
}

export class ReplicaLog {
  readonly #replicas = new Map<NodeId, Replica>();
  readonly #newSequence: () => GrowingSequence<ReportedState>;

  /** `newSequence` makes the store for the states of one node. */
  constructor(newSequence: <Item>() => GrowingSequence<Item>) {
    this.#newSequence = newSequence;
  }

  /** The observations of one node must come in order. */
  add(observation: NodeObservation): void {
    const replica = getOrInsert(this.#replicas, observation.node, newReplica);
    noteBoot(replica, observation);
    noteInstalls(replica, observation);
    const { atMs, state, groups, polled } = observation;
    // The state of one group says nothing about another. An answer that spans a restart may come from either process.
    const spansRestart = polled !== undefined && polled.boot === undefined;
    if (state === undefined || groups !== undefined || spansRestart) return;
    replica.states ??= this.#newSequence();
    replica.states.push({ atMs, index: state.index, hash: state.hash });
  }

  /** Undefined if the node's reports do not show restarts. */
  restartsOf(node: NodeId): readonly Occurrence[] | undefined {
    const replica = this.#replicas.get(node);
    return replica?.boot === undefined ? undefined : replica.restarts;
  }

  /** A trace and a status would report the same snapshots, so only one of them counts. */
  installsOf(node: NodeId): readonly Occurrence[] {
    const { tracedInstalls = [], polledInstalls = [] } = this.#replicas.get(node) ?? {};
    return tracedInstalls.length > 0 ? tracedInstalls : polledInstalls;
  }

  /**
   * The state with the highest index that all these nodes have reported until then. The latest one might be the empty state, which nodes
   * report after a restart.
   */
  highestAgreement(nodes: readonly NodeId[], untilMs: Ms): Agreement | undefined {
    if (nodes.length < 2) return undefined;
    const reports = nodes.map((node) => this.#lastReports(node, untilMs));
    let highest: Agreement | undefined;
    for (const [key, { index }] of reports[0] ?? []) {
      if (index <= (highest?.index ?? -1) || !reports.every((ofNode) => ofNode.has(key))) continue;
      highest = { index, atMs: new Map(nodes.map((node, i) => [node, reports[i]?.get(key)?.atMs ?? 0])) };
    }
    return highest;
  }

  /** By index and hash. */
  #lastReports(node: NodeId, untilMs: Ms): Map<string, ReportedState> {
    const reports = new Map<string, ReportedState>();
    for (const state of this.#replicas.get(node)?.states ?? []) {
      if (state.atMs > untilMs) break;
      reports.set(`${state.index} ${state.hash}`, state);
    }
    return reports;
  }
}

function newReplica(): Replica {
  return { restarts: [], tracedInstalls: [], polledInstalls: [] };
}

/** A boot without any report is not counted, because a node may number its boots as it likes. */
function noteBoot(replica: Replica, { atMs, boot: tracedBoot, polled }: NodeObservation): void {
  const boot = tracedBoot ?? polled?.boot;
  if (boot === undefined || boot <= (replica.boot ?? -1)) return;
  if (replica.boot !== undefined) replica.restarts.push({ atMs, count: 1 });
  replica.boot = boot;
}

/** The first status may count snapshots from before the run. A lower count is that of a new process. */
function noteInstalls(replica: Replica, { atMs, installedSnapshots, polled }: NodeObservation): void {
  if (installedSnapshots === undefined) return;
  if (polled === undefined) {
    if (installedSnapshots > 0) replica.tracedInstalls.push({ atMs, count: installedSnapshots });
    return;
  }
  const last = replica.polledCount ?? installedSnapshots;
  const count = installedSnapshots < last ? installedSnapshots : installedSnapshots - last;
  replica.polledCount = installedSnapshots;
  if (count > 0) replica.polledInstalls.push({ atMs, count });
}
