/**
 * The majority phase checks availability twice. A majority that serves as soon as it is isolated has shown little, since its leader may
 * have been in it before. So the majority is held for the length of several failovers, while what the missing nodes left behind takes
 * effect, and must then serve again. Until it has kept one leader for that long, it is held for longer.
 */

import type { Cluster } from '../../cluster/index.ts';
import {
  type Bound,
  type CorePlan,
  Deadline,
  defined,
  finalOperations,
  type Ms,
  type NodeId,
  type Operation,
  otherKeys,
  type Plan,
  type ResolvedSystem,
  race,
  type Task,
  timingOf,
  type Workload,
  waitForExpiry,
  waitMs,
  whoServesWith,
  worldNamed,
} from '../../core/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import { perform } from '../clients/thread-tasks.ts';
import { Backlog } from './recovery/backlog.ts';
import { holdTheSame, POLL_MS } from './recovery/convergence.ts';
import type { ConvergenceWrites } from './recovery/convergence-writes.ts';
import { askNodes, type StatusResponses } from './statuses.ts';
import { lostNodes, majorityNodes, whyNoMajority } from './unavailable.ts';

/** The majority is held for this many times the longest failover. */
const HELD_FAILOVERS = 3;

export type MajorityResult =
  /** `afterMs`: time until the majority first served. `againMs`: time until it served again, after it was held. */
  | { readonly state: 'served'; readonly afterMs: Ms; readonly againMs: Ms }
  /** The majority served, but only within the extended bound (`timeoutFactor`). */
  | { readonly state: 'slow'; readonly afterMs: Ms; readonly againMs: Ms }
  /** `heldMs`: the majority had served and was held for this long. Absent: it never served. */
  | (Extract<Service, { state: 'stuck' }> & { readonly heldMs?: Ms })
  /** The majority served, but replaced its leader again and again, so that it never served for long. */
  | { readonly state: 'restless'; readonly waitedMs: Ms; readonly elections: number }
  | { readonly state: 'unavailable'; readonly why: string };

/** Checks that the majority serves, holds it, and checks again; each time within the bound. */
export function* checkMajorityAvailability(options: MajorityOptions): Task<MajorityResult> {
  const { plan, system } = options;
  const { clock } = options.cluster;
  const { service: first, nextProbe } = yield* probeAvailability(options, 0);
  if (first.state !== 'served') return first;

  const servedAtMs = clock.now();
  const restless = yield* hold(options, holdMs(plan, system));
  if (restless !== undefined) return restless;
  const heldMs = Math.round(clock.now() - servedAtMs);

  const { service: again } = yield* probeAvailability(options, nextProbe);
  if (again.state === 'stuck') return { ...again, heldMs };
  if (again.state === 'unavailable') return again;
  const isOnTime = Math.max(first.afterMs, again.afterMs) <= plan.phases.coreMs;
  return { state: isOnTime ? 'served' : 'slow', afterMs: first.afterMs, againMs: again.afterMs };
}

/** Asks only for a write, within the bound. */
export function probeMajorityWrites(options: ProbeOptions, firstProbe: number): Task<ProbeResult> {
  return probeAvailability({ ...options, needsOnlyWrite: true }, firstProbe);
}

/** Waits until no leader was elected for `heldMs`. Returns a result only if that did not happen within the bound. */
function* hold(
  { plan, cluster: { clock }, timeoutFactor, elections, aloneMs }: MajorityOptions,
  heldMs: Ms,
): Task<MajorityResult | undefined> {
  const startedAtMs = clock.now();
  const deadline = new Deadline(clock, majorityBound(plan, timeoutFactor));
  const countAtStart = elections().count;
  const { virtualTime } = worldNamed(plan.world);
  for (;;) {
    const { count, lastAtMs } = elections();
    const calmSinceMs = Math.max(startedAtMs - aloneMs, lastAtMs);
    // A whole new wait finds more leaders that keep changing, and costs nothing in virtual time.
    yield* waitMs(clock, virtualTime ? heldMs : Math.ceil(Math.max(0, calmSinceMs + heldMs - clock.now())));
    if (elections().count === count) return undefined;
    const waitedMs = deadline.elapsedMs();
    if (waitedMs >= deadline.limitMs) return { state: 'restless', waitedMs, elections: elections().count - countAtStart };
  }
}

function majorityBound({ phases }: Plan, factor: number): Bound {
  return { setting: 'core', ms: phases.coreMs, factor };
}

/** How long a majority that served is held before it is checked again. */
export function holdMs(plan: Plan, system: ResolvedSystem): Ms {
  return HELD_FAILOVERS * timingOf(system, plan.system.config).failoverMs[1];
}

interface MajorityOptions {
  readonly plan: Plan;
  readonly core: CorePlan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  /** All of them idle. */
  readonly threads: readonly ClientThread[];
  /** How long the majority has been alone while the last operations of the load ended. In real time, this counts as held. */
  readonly aloneMs: Ms;
  /** The key that probes use; undefined if no operation had a key. */
  readonly key: string | undefined;
  /** The majority fails if it does not serve within this many times the bound, `plan.phases.coreMs`. */
  readonly timeoutFactor: number;
  /** Number of leaders elected so far, as far as the system reports them, and when the last one was seen. */
  elections(): { readonly count: number; readonly lastAtMs: Ms };
  readonly convergenceWrites: ConvergenceWrites;
  /** Whether all of these nodes have crashed, so that waiting for them would show nothing. */
  haveCrashed?(nodes: readonly NodeId[]): boolean;
}

interface ProbeOptions extends Omit<MajorityOptions, 'aloneMs' | 'elections' | 'convergenceWrites'> {
  readonly convergenceWrites?: ConvergenceWrites;
  readonly needsOnlyWrite?: true;
}

/** `agreement`: the nodes of the majority hold the same data. `write`: a write is answered ok. `read`: a read is answered ok. */
type MajorityStage = 'agreement' | 'write' | 'read';

type Service =
  | { readonly state: 'served'; readonly afterMs: Ms }
  | {
      readonly state: 'stuck';
      readonly waitedMs: Ms;
      readonly waitedFor: MajorityStage;
      /** How the last operation of that stage ended. */
      readonly trouble?: string;
      /** Status of the nodes that are not lost. */
      readonly bodies: StatusResponses;
    }
  | { readonly state: 'unavailable'; readonly why: string };

interface ProbeResult {
  readonly service: Service;
  /** The number with which later probes begin, so that no two write the same value. */
  readonly nextProbe: number;
}

/**
 * Checks that the majority serves: it must elect, commit and answer within the bound. If links between its nodes are cut, this is required
 * of some node with two-way links to a majority, and of the nodes at the other end of these links; the others may stay behind. Probes are
 * ordinary operations and appear in the history. If the majority is `stuck`, a thread may still be busy afterwards.
 */
function* probeAvailability(options: ProbeOptions, firstProbe: number): Task<ProbeResult> {
  const { plan, core, cluster, system, workload, threads, needsOnlyWrite = false } = options;
  const { nodes } = plan.system;
  const members = majorityNodes(nodes, core);
  const whoServes = whoServesWith(system, plan.system.config);
  const fitMembers = (): NodeId[] => members.filter((node) => cluster.lost(node) === undefined);
  const whyUnavailable = (): string | undefined => whyNoMajority({ nodes, lost: lostNodes(cluster, members) }, core, whoServes);
  const backlog = new Backlog(system);
  const whenApart = options.convergenceWrites?.forCheck();
  const deadline = new Deadline(cluster.clock, majorityBound(plan, options.timeoutFactor));
  let stage: MajorityStage = needsOnlyWrite ? 'write' : 'agreement';
  let trouble: { readonly stage: MajorityStage; readonly description: string } | undefined;
  let hasRead = needsOnlyWrite;
  let written: { readonly key: string | undefined } | undefined;
  let nextProbe = firstProbe;

  const inTime = yield* race<Service | undefined>([awaitMissedDeadline(), awaitService()]);
  return { service: inTime ?? (yield* describeStuck()), nextProbe };

  function* awaitMissedDeadline(): Task<undefined> {
    for (;;) {
      yield* waitForExpiry(deadline);
      if (!backlog.renewBound()) return undefined;
      deadline.extend();
    }
  }

  function* awaitService(): Task<Service> {
    for (;;) {
      const why = whyUnavailable();
      if (why !== undefined) return { state: 'unavailable', why };
      if (options.haveCrashed?.(members) === true) return { state: 'unavailable', why: 'every node of the majority has crashed' };
      const fit = fitMembers();
      const bodies = yield* askNodes(cluster, system, fit);
      backlog.note(bodies);
      const group = whoServes({ nodes, up: fit, cuts: core.cuts }).find((each) => needsOnlyWrite || holdTheSame(system, each, bodies));
      if (group === undefined) {
        stage = 'agreement';
        if (whenApart !== undefined) yield* whenApart(fit);
      } else if (yield* probe(group)) {
        return { state: 'served', afterMs: deadline.elapsedMs() };
      }
      yield* waitMs(cluster.clock, POLL_MS);
    }
  }

  /**
   * Performs a read, then a write, then a read of what was written. It stops at a failure, and the next call goes on from there. The first
   * read shows whether the majority serves reads before a client writes. Each attempt is made by a client of another node.
   */
  function* probe(group: readonly NodeId[]): Task<boolean> {
    for (;;) {
      const node = group[nextProbe % group.length] ?? '';
      const thread = threads.find(({ home }) => home === node) ?? threads[0];
      if (thread === undefined) return true;
      const write = hasRead && written === undefined ? thread.probeWrite(nextProbe, options.key) : undefined;
      nextProbe += 1;
      if (write !== undefined) {
        if (!(yield* attempt('write', thread, write, node))) return false;
        if (needsOnlyWrite) return true;
        written = { key: write.key ?? otherKeys(workload, write)[0] };
        continue;
      }
      const key = written?.key ?? options.key;
      const [read] = finalOperations(workload, key === undefined ? [] : [key]);
      if (read !== undefined && !(yield* attempt('read', thread, read, node))) return false;
      if (hasRead) return true;
      hasRead = true;
    }
  }

  function* attempt(kind: 'write' | 'read', thread: ClientThread, operation: Operation, node: NodeId): Task<boolean> {
    stage = kind;
    // While an operation is open, the end of the previous operation of its stage is more informative.
    if (trouble?.stage !== kind) trouble = { stage, description: `the one at ${node} was not answered` };
    const completion = yield* perform(thread, operation, node);
    if (completion.type !== 'ok') trouble = { stage, description: `the last, at ${node}, ended with ${completion.error}` };
    return completion.type === 'ok';
  }

  /** The last statuses may be old, so the nodes are asked again. */
  function* describeStuck(): Task<Service> {
    const bodies = yield* askNodes(cluster, system, fitMembers());
    const why = whyUnavailable();
    if (why !== undefined) return { state: 'unavailable', why };
    const lastTrouble = trouble?.stage === stage ? trouble.description : undefined;
    return { state: 'stuck', waitedMs: deadline.limitMs, waitedFor: stage, ...defined({ trouble: lastTrouble }), bodies };
  }
}
