/**
 * The majority phase checks availability twice. A majority that serves as soon as it is isolated has shown little, since its leader may
 * have been in it before. So the majority is held for the length of several failovers, while what the missing nodes left behind takes
 * effect, and must then serve again. Until it has kept one leader for that long, it is held for longer.
 */
import type { Cluster } from '../../cluster/index.ts';
import {
  type Bound,
  type CheckerResult,
  type Completion,
  type CorePlan,
  Deadline,
  defined,
  finalOperations,
  GRACE_FACTOR,
  isJsonObject,
  type Json,
  type Ms,
  majority,
  type NodeId,
  otherKeys,
  type Plan,
  type ResolvedSystem,
  timingOf,
  type WhoServes,
  type Workload,
  whoServesWith,
  worldNamed,
} from '../../core/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import { Backlog } from './backlog.ts';
import type { ConvergenceWrites, WhenApart } from './convergence-writes.ts';
import { askNodes, awaitHealth, divergedServices, type StatusResponses } from './statuses.ts';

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
export function checkMajorityAvailability(options: MajorityOptions, done: (result: MajorityResult) => void): void {
  const { plan, system } = options;
  const { clock } = options.cluster;
  probeAvailability(options, 0, (first) => {
    if (first.state !== 'served') return done(first);
    const servedAt = clock.now();
    hold(options, holdMs(plan, system), (restless) => {
      if (restless !== undefined) return done(restless);
      const heldMs = Math.round(clock.now() - servedAt);
      probeAvailability(options, first.probeCount, (again) => {
        if (again.state === 'stuck') return done({ ...again, heldMs });
        if (again.state === 'unavailable') return done(again);
        const onTime = Math.max(first.afterMs, again.afterMs) <= plan.phases.coreMs;
        done({ state: onTime ? 'served' : 'slow', afterMs: first.afterMs, againMs: again.afterMs });
      });
    });
  });
}

/** Asks only for a write, within the bound. `done` also gets the number of the next probe. */
export function probeMajorityWrites(options: ProbeOptions, probesFrom: number, done: (service: Service, probeCount: number) => void): void {
  probeAvailability({ ...options, needsOnlyWrite: true }, probesFrom, done);
}

/** Waits until no leader was elected for `heldMs`, at most for the bound. */
function hold(
  { plan, cluster: { clock }, timeoutFactor, elections, aloneMs }: MajorityOptions,
  heldMs: Ms,
  done: (restless?: MajorityResult) => void,
): void {
  const startedAt = clock.now();
  const deadline = new Deadline(clock, majorityBound(plan, timeoutFactor));
  const before = elections().count;
  const { virtualTime } = worldNamed(plan.world);
  // A whole new wait finds more leaders that keep changing, and costs nothing in virtual time.
  const leftMs = (): Ms => {
    const calmSinceMs = Math.max(startedAt - aloneMs, elections().lastAtMs);
    return virtualTime ? heldMs : Math.ceil(Math.max(0, calmSinceMs + heldMs - clock.now()));
  };
  const wait = (forMs: Ms): void => {
    const { count } = elections();
    clock.timer(forMs, () => {
      const waitedMs = deadline.elapsedMs();
      const now = elections();
      if (now.count === count) done();
      else if (waitedMs < deadline.limitMs) wait(leftMs());
      else done({ state: 'restless', waitedMs, elections: now.count - before });
    });
  };
  wait(leftMs());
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
  /** Whether the threads are needed for something else now. Default: no. */
  isAbandoned?(): boolean;
}

/** `agreement`: the nodes of the majority hold the same data. `write`: a write is answered ok. `read`: a read is answered ok. */
type MajorityStage = 'agreement' | 'write' | 'read';

type Service =
  /** `probeCount`: probes of this check and of earlier ones. */
  | { readonly state: 'served'; readonly afterMs: Ms; readonly probeCount: number }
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

/**
 * Checks that the majority serves: it must elect, commit and answer within the bound. If links between its nodes are cut, this is required
 * of some node with two-way links to a majority, and of the nodes at the other end of these links; the others may stay behind. Probes are
 * ordinary operations and appear in the history. They are numbered from `probesFrom`, so no two write the same value. With `stuck`, `done`
 * may be called while a thread is still busy.
 */
function probeAvailability(options: ProbeOptions, probesFrom: number, done: (service: Service, probeCount: number) => void): void {
  const { plan, core, cluster, system, workload, threads, needsOnlyWrite = false } = options;
  const { clock } = cluster;
  const { nodes } = plan.system;
  const members = majorityNodes(nodes, core);
  const whoServes = whoServesWith(system, plan.system.config);
  let stage: MajorityStage = needsOnlyWrite ? 'write' : 'agreement';
  let trouble: { readonly stage: MajorityStage; readonly description: string } | undefined;
  let hasRead = needsOnlyWrite;
  let written: { readonly key: string | undefined } | undefined;
  let attempt = probesFrom;
  let over = false;
  const backlog = new Backlog(system);
  const whenApart = options.convergenceWrites?.forCheck(() => over);
  const deadline = new Deadline(clock, majorityBound(plan, options.timeoutFactor)).onExpiry(missed);
  poll();

  function poll(): void {
    if (over) return;
    const why = whyNoMajority({ nodes, lost: lostNodes(cluster, members) }, core, whoServes);
    if (why !== undefined) return finish({ state: 'unavailable', why });
    if (options.haveCrashed?.(members) === true) return finish({ state: 'unavailable', why: 'every node of the majority has crashed' });
    const fit = fitMembers();
    askNodes(cluster, system, fit, (bodies) => {
      if (over) return;
      if (options.isAbandoned?.() === true) return finish({ state: 'unavailable', why: 'the load ended' });
      backlog.note(bodies);
      const group = whoServes({ nodes, up: fit, cuts: core.cuts }).find((each) => needsOnlyWrite || holdTheSame(system, each, bodies));
      if (group !== undefined) return probe(group);
      stage = 'agreement';
      if (whenApart === undefined) pollLater();
      else whenApart(fit, pollLater);
    });
  }

  function pollLater(): void {
    clock.timer(POLL_MS, poll);
  }

  /**
   * Performs the next operation: first a read, then a write, then a read of what was written. The first read shows whether the majority
   * serves reads before a client writes. Each attempt is made by a client of another node.
   */
  function probe(group: readonly NodeId[]): void {
    const node = group[attempt % group.length] ?? '';
    const thread = threads.find(({ home }) => home === node) ?? threads[0];
    if (thread === undefined) return served();
    const write = hasRead && written === undefined ? thread.probeWrite(attempt, options.key) : undefined;
    attempt += 1;
    if (write === undefined) return probeRead(thread, group, node, written?.key ?? options.key);
    begin('write', node);
    thread.perform(write, node, (completion) => {
      if (over) return;
      if (completion.type !== 'ok') return failed(node, completion);
      if (needsOnlyWrite) return served();
      written = { key: write.key ?? otherKeys(workload, write)[0] };
      probe(group);
    });
  }

  function probeRead(thread: ClientThread, group: readonly NodeId[], node: NodeId, key: string | undefined): void {
    const [read] = finalOperations(workload, key === undefined ? [] : [key]);
    if (read === undefined) return answered();
    begin('read', node);
    thread.perform(read, node, (completion) => {
      if (over) return;
      if (completion.type === 'ok') answered();
      else failed(node, completion);
    });

    function answered(): void {
      if (hasRead) return served();
      hasRead = true;
      probe(group);
    }
  }

  function begin(now: 'write' | 'read', node: NodeId): void {
    stage = now;
    // While an operation is open, the end of the previous operation of its stage is more informative.
    if (trouble?.stage !== now) trouble = { stage: now, description: `the one at ${node} was not answered` };
  }

  function failed(node: NodeId, completion: Completion): void {
    const reason = completion.type === 'ok' ? 'ok' : completion.error;
    trouble = { stage, description: `the last, at ${node}, ended with ${reason}` };
    pollLater();
  }

  function served(): void {
    finish({ state: 'served', afterMs: deadline.elapsedMs(), probeCount: attempt });
  }

  function missed(): void {
    if (over) return;
    if (backlog.renewBound()) {
      deadline.extend();
      deadline.onExpiry(missed);
      return;
    }
    over = true;
    // The last status may be old, so the finding reports the current one.
    askNodes(cluster, system, fitMembers(), (bodies) => {
      const why = whyNoMajority({ nodes, lost: lostNodes(cluster, members) }, core, whoServes);
      if (why !== undefined) return done({ state: 'unavailable', why }, attempt);
      const lastTrouble = trouble?.stage === stage ? trouble.description : undefined;
      done({ state: 'stuck', waitedMs: deadline.limitMs, waitedFor: stage, ...defined({ trouble: lastTrouble }), bodies }, attempt);
    });
  }

  function fitMembers(): NodeId[] {
    return members.filter((node) => cluster.lost(node) === undefined);
  }

  function finish(service: Service): void {
    over = true;
    deadline.cancel();
    done(service, attempt);
  }
}

/** A note begins with this if the cluster cannot serve even in theory. This is reported, but it is not a finding. */
const UNAVAILABLE = 'unavailable as expected';

interface Losses {
  /** Every node of the plan. */
  readonly nodes: readonly NodeId[];
  /** Nodes that can never start again, and why. Nodes that are only down are not included. */
  readonly lost: ReadonlyMap<NodeId, string>;
}

/**
 * Returns why the healed cluster cannot serve in theory: so many nodes can never run again that the others need not serve. Undefined if it
 * can serve: a cluster that does not is stuck. If a majority is intact, lost nodes are no excuse, however many they are.
 */
export function whyNoRecovery({ nodes, lost }: Losses, whoServes: WhoServes = majority): string | undefined {
  const fit = nodes.filter((node) => !lost.has(node));
  if (whoServes({ nodes, up: fit, cuts: [] }).length > 0) return undefined;
  const left = whoServes === majority ? `are no majority of ${nodes.length}` : 'need not serve without the others';
  return `${UNAVAILABLE}: ${describeLost(nodes, lost)}; the ${fit.length} left ${left}`;
}

/** Returns why the majority cannot serve in theory. Only its nodes that can run, and the links between them that are not cut, count. */
export function whyNoMajority({ nodes, lost }: Losses, core: CorePlan, whoServes: WhoServes = majority): string | undefined {
  const members = majorityNodes(nodes, core);
  const fit = members.filter((node) => !lost.has(node));
  if (whoServes({ nodes, up: fit, cuts: core.cuts }).length > 0) return undefined;
  const gone = describeLost(members, lost);
  const cut = core.cuts.length === 0 ? '' : ' that keeps every link among its own';
  const left = whoServes === majority ? `holds no majority of ${nodes.length}${cut}` : 'need not serve without the others';
  return `${UNAVAILABLE} in the majority phase: ${gone === '' ? 'no node is lost' : gone}; what is left of the majority (${fit.join(', ') || 'nothing'}) ${left}`;
}

/** All nodes except those that the plan stops for the majority phase. */
export function majorityNodes(nodes: readonly NodeId[], core: CorePlan): NodeId[] {
  return nodes.filter((node) => !core.stops.some((stop) => stop.node === node));
}

/** The result of a run whose nodes cannot converge in theory: valid, with the reason. */
export function unavailableResult(why: string): CheckerResult {
  return { verdict: 'valid', reason: why, findings: [], data: { state: 'unavailable' } };
}

export function isUnavailable(liveness: CheckerResult | undefined): boolean {
  return isJsonObject(liveness?.data) && liveness.data['state'] === 'unavailable';
}

function describeLost(nodes: readonly NodeId[], lost: ReadonlyMap<NodeId, string>): string {
  return nodes.flatMap((node) => (lost.has(node) ? [`${node} can never start again (${lost.get(node)})`] : [])).join(', ');
}

/** Time between two status requests to all nodes. */
const POLL_MS = 100;

export type Convergence =
  | { readonly state: 'converged'; readonly afterMs: Ms; readonly bodies?: StatusResponses }
  /** Converged only within the extended bound: the run passes, and the report says so. */
  | { readonly state: 'slow'; readonly afterMs: Ms; readonly bodies?: StatusResponses }
  | { readonly state: 'apart'; readonly waitedMs: Ms; readonly bodies: StatusResponses };

interface ConvergenceOptions {
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  /** The nodes that must hold the same data. Called before every status request, since a node can be lost in the meantime. */
  readonly asked: () => readonly NodeId[];
  readonly bound: Bound;
  readonly whenApart?: WhenApart | undefined;
}

/** Waits until all nodes hold the same data, as the system's `converged` decides: for example, the same applied index and state hash. */
export function awaitConvergence(options: ConvergenceOptions, done: (result: Convergence) => void): void {
  awaitHealth(options.cluster, options.system, options.asked(), () => pollConvergence(options, done));
}

function pollConvergence(options: ConvergenceOptions, done: (result: Convergence) => void): void {
  const { cluster, system, bound, whenApart = (_, next) => next() } = options;
  const { clock } = cluster;
  const deadline = new Deadline(clock, bound);
  const backlog = new Backlog(system);
  const poll = () => {
    const nodes = options.asked();
    askNodes(cluster, system, nodes, (bodies) => {
      const afterMs = deadline.elapsedMs();
      if (holdTheSame(system, nodes, bodies)) return done({ state: afterMs <= bound.ms ? 'converged' : 'slow', afterMs, bodies });
      backlog.note(bodies);
      if (afterMs > deadline.limitMs) {
        if (!backlog.renewBound()) return done({ state: 'apart', waitedMs: afterMs, bodies });
        deadline.extend();
      }
      whenApart(nodes, () => clock.timer(POLL_MS, poll));
    });
  };
  poll();
}

export function convergenceBound({ phases }: Plan, factor = 1): Bound {
  return { setting: 'convergence', ms: phases.convergenceMs, factor };
}

/** How many times its bound a liveness check waits. Virtual time has no noise, and after a proven violation no longer wait is needed. */
export function timeoutFactorOf(plan: Plan, violationFound: boolean): number {
  return worldNamed(plan.world).virtualTime || violationFound ? 1 : GRACE_FACTOR;
}

/** Whether all of these nodes answered and hold the same data. */
function holdTheSame(system: ResolvedSystem, nodes: readonly NodeId[], bodies: StatusResponses): boolean {
  const known = new Map<NodeId, Json>();
  for (const node of nodes) {
    const body = bodies.get(node);
    if (body === undefined) return false;
    known.set(node, body);
  }
  return divergedServices(system, known).length === 0;
}

/** Maps each node that can never start again to the reason. */
export function lostNodes(cluster: Cluster, nodes: readonly NodeId[]): ReadonlyMap<NodeId, string> {
  const lost = new Map<NodeId, string>();
  for (const node of nodes) {
    const why = cluster.lost(node);
    if (why !== undefined) lost.set(node, why);
  }
  return lost;
}
