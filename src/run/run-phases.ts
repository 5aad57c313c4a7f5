import type { Cluster, NodeDeath, StartOptions } from '../cluster/index.ts';
import {
  type CheckerResult,
  type CorePlan,
  continuation,
  type Done,
  defined,
  FaultlineError,
  type FaultReport,
  finalOperations,
  isTolerated,
  type Json,
  type JsonObject,
  type Ms,
  type NodeId,
  type NodeObservation,
  type PhaseName,
  type Plan,
  roundMs,
  type System,
  type Workload,
  whoServesWith,
} from '../core/index.ts';
import { createNemesis, type Nemesis } from '../nemesis/index.ts';
import { readable } from '../report/index.ts';
import { guardSystem, guardWorkload } from '../system/index.ts';
import { openThreads } from './client-thread.ts';
import { awaitConvergence, checkCoreAvailability, coreNodes, lostNodes, timeoutFactorOf, whyNoRecovery } from './core-phase.ts';
import { readEverywhere } from './final-reads.ts';
import { LateStarts, type LivenessEvidence, livenessOf, livenessRemarks } from './liveness.ts';
import type { Recorder } from './recorder.ts';
import { askNodes, describeException } from './statuses.ts';
import { catchingUncaught } from './uncaught.ts';

export interface RunPhasesOptions {
  /** Receives messages from clients to the person who configured them. */
  readonly warn?: (message: string) => void;
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: System;
  readonly workload: Workload;
  readonly recorder: Recorder;
  /** The time on the clock of trace events when the run's time is zero. */
  readonly monotonicStartMs: Ms;
  /** Receives what nodes report about themselves, in the order in which it becomes known. */
  readonly observed: (observation: NodeObservation) => void;
  readonly note: (note: { readonly [field: string]: Json }) => void;
  readonly violationFound: () => boolean;
  /** Called after the final reads. The cluster is stopped once `release` is called. */
  readonly hold: (release: () => void) => void;
}

export interface RunPhasesResult {
  readonly faults: readonly FaultReport[];
  readonly liveness: CheckerResult;
  /** Without nodes that ended because their disk was damaged: a node must do that. */
  readonly deaths: readonly NodeDeath[];
  /** The harness failed. */
  readonly broken?: Error;
  readonly interrupted?: string;
  readonly remarks: readonly string[];
}

export interface PhaseProgress {
  readonly phase: PhaseName | 'set-up';
  /** Time until the safety phase ends; undefined outside it. */
  readonly leftMs: number | undefined;
  readonly faults: readonly string[];
  /** Length of the safety phase; undefined outside it. */
  readonly totalMs: number | undefined;
  readonly leader: { readonly node: NodeId; readonly epoch: number | undefined } | undefined;
  /** Whether nodes can report that they lead. */
  readonly reportsRoles: boolean;
}

export interface RunPhases {
  /** Ends the run early, in good order. */
  interrupt(why: string): void;
  /** Ends the run at once: the harness cannot go on. */
  fail(error: Error): void;
  /** Records that the harness was late. Its nodes share the machine, so they may have stood still too, as in a `pause`. */
  lagged(lag: { readonly fromMs: Ms; readonly toMs: Ms }): void;
  progress(): PhaseProgress;
}

/** Time between two status requests. */
const STATUS_INTERVAL_MS = 200;
/** An interrupted run waits at most this long for its faults to end. A node that restarts may not be ready for minutes. */
const INTERRUPTED_HEAL_MAX_MS = 15_000;

/** The result of a run that the harness could not carry out. `reason` says what is not known of the system because of that. */
export function brokenResult(error: unknown, reason: string): RunPhasesResult {
  const broken = error instanceof Error ? error : new FaultlineError('harness-failed', String(error));
  return { faults: [], liveness: { verdict: 'unknown', reason, findings: [] }, deaths: [], broken, remarks: [] };
}

/**
 * Runs the phases in the time of their cluster. Calls `begun` when the nodes start, and `done` once, when nothing of the phases runs any
 * more and every timer has ended.
 */
export function drivePhases(options: RunPhasesOptions, begun: (phases: RunPhases) => void, done: (result: RunPhasesResult) => void): void {
  const { cluster, recorder, monotonicStartMs } = options;
  let result: RunPhasesResult | undefined;
  cluster.drive(
    (finish) => {
      recorder.nemesis('phase', { name: 'set-up', monotonicMs: monotonicStartMs });
      begun(
        runPhases(options, (ended) => {
          result = ended;
          finish();
        }),
      );
    },
    (error) => {
      // If the cluster itself failed, what the nodes did may be a consequence of that, so it says nothing about them.
      if (result !== undefined && error === undefined) done(result);
      else done(brokenResult(error ?? 'the run ended without a result', 'the run did not come to its end'));
    },
  );
}

/**
 * Runs the phases of one run, in the same way in every world: without promises, and with no timer except the cluster's clock. Calls `done`
 * once.
 */
export function runPhases(options: RunPhasesOptions, done: (result: RunPhasesResult) => void): RunPhases {
  const { plan, cluster, system, workload, recorder } = options;
  const { clock } = cluster;
  const whoServes = whoServesWith(system, plan.system.config);
  const deaths: NodeDeath[] = [];
  const evidence: LivenessEvidence = {};
  const remarks: string[] = [];
  const excused: NodeId[] = [];
  let phase: PhaseProgress['phase'] = 'set-up';
  let safetyEndsAt: number | undefined;
  let interrupted: string | undefined;
  let over = false;
  let endSafety: (() => void) | undefined;
  const late = new LateStarts();
  /** How often the harness was late, if the system does not promise to survive a pause. */
  let lagsOutside = 0;
  /** Number of leaders so far. A node that is polled reports more than once that it leads. */
  let elections = 0;
  let lastLeader: NodeObservation | undefined;
  const fitNodes = () => plan.system.nodes.filter((node) => cluster.lost(node) === undefined && !late.isGone(node));

  const startOptions = (node: NodeId): StartOptions => {
    const variant = plan.system.variants[node];
    const timeoutFactor = phase === 'heal' && interrupted === undefined ? timeoutFactorOf(plan, options.violationFound()) : 1;
    return { args: plan.system.args, config: plan.system.config, timeoutFactor, ...defined({ variant }) };
  };
  // After several times this long without its leader, a cluster must have another one: the nemesis then expects a higher epoch.
  const failoverMaxMs = system.timing?.(plan.system.config).failoverMs[1];
  const nemesis: Nemesis = createNemesis({
    plan,
    cluster,
    startOptions,
    record: (f, value) => recorder.nemesis(f, value),
    failed: (error) => finish(error),
    ...defined({ failoverMaxMs, epochName: system.epochName, faults: system.faults }),
    whoServes,
  });
  const { note, warn } = options;
  const threads = openThreads({ plan, cluster, system, workload, recorder, note, ...defined({ warn }) });
  cluster.observe({
    trace(item) {
      if (item.kind !== 'event') return;
      const { event } = item;
      const observation = system.observe?.(event);
      if (observation !== undefined)
        observed(Object.assign({ node: event.node, boot: event.boot, atMs: roundMs(event.at - options.monotonicStartMs) }, observation));
      nemesis.trace(event);
    },
    died(death) {
      if (cluster.lost(death.node) === undefined && death.diskFailed !== true) deaths.push(death);
      else excused.push(death.node);
      recorder.nemesis('node-died', { node: death.node, boot: death.boot, how: death.how });
      nemesis.died(death.node, death.diskFailed);
    },
    late: (start) => late.add(start, nemesis.reports(), deaths),
    failed: (error) => finish(error),
  });
  startNodes();

  /** Reads the status of nodes until the run ends, for a system without a trace. */
  function readStatuses(): void {
    const { readStatus } = system;
    if (over || readStatus === undefined) return;
    const askedAtMs = roundMs(clock.now());
    const boots = new Map(fitNodes().map((node) => [node, cluster.boot(node)]));
    askNodes(cluster, system, [...boots.keys()], (bodies) => {
      if (over) return;
      // A driver has its own errors for a node that a fault has struck. These classes are those of mistakes in code.
      const exception = describeException(bodies);
      if (/ threw (?:Type|Reference|Range)Error/.test(exception ?? '')) evidence.statusException ??= exception;
      for (const [node, body] of bodies) {
        const boot = cluster.boot(node);
        const polled = boot === boots.get(node) ? { askedAtMs, boot } : { askedAtMs };
        const observation = body === undefined ? undefined : readStatus.call(system, body);
        if (observation !== undefined) observed({ node, atMs: roundMs(clock.now()), ...observation, polled });
      }
      clock.timer(STATUS_INTERVAL_MS, readStatuses);
    });
  }

  function observed(observation: NodeObservation): void {
    const { leads, node, epoch } = observation;
    if (leads === true && (lastLeader?.node !== node || lastLeader.epoch !== epoch)) {
      elections += 1;
      lastLeader = observation;
    }
    nemesis.observe(observation);
    options.observed(observation);
  }

  function startNodes(): void {
    let left = plan.system.nodes.length;
    for (const node of plan.system.nodes) {
      cluster.start(node, startOptions(node), (error) => {
        if (over) return;
        if (error !== undefined) return finish(error);
        left -= 1;
        if (left > 0) return;
        if (cluster.bootstrap === undefined) bootstrapped();
        else cluster.bootstrap(plan.system.config, bootstrapped);
      });
    }
  }

  function bootstrapped(error?: Error): void {
    if (over) return;
    if (error !== undefined) return finish(error);
    readStatuses();
    firstLeader();
  }

  /** Waits for a leader, so that the load does not begin during an election. If there is none in time, the run goes on. */
  function firstLeader(): void {
    awaitConvergence({ cluster, system, asked: fitNodes, boundMs: plan.phases.convergenceMs, timeoutFactor: 1 }, ({ state }) => {
      evidence.togetherAtStart = state !== 'apart';
      if (!over) safety();
    });
  }

  function safety(): void {
    if (interrupted !== undefined) return finish();
    enter('safety');
    safetyEndsAt = clock.now() + plan.phases.safetyMs;
    endSafety = () => {
      endSafety = undefined;
      safetyEndsAt = undefined;
      if (plan.core === undefined || plan.phases.coreMs === 0 || interrupted !== undefined) heal();
      else beginCore(plan.core);
    };
    nemesis.begin();
    for (const thread of threads) thread.start();
    clock.timer(plan.phases.safetyMs, () => endSafety?.());
  }

  function beginCore(core: CorePlan): void {
    enter('core');
    whenIdleAnd(
      (done) => nemesis.beginCore(done),
      () => {
        // If a node is not ready yet, the core phase is skipped: the node is started again after every fault has ended, and only that start
        // counts.
        const isWhole = coreNodes(plan.system.nodes, core).every(
          (node) => cluster.state(node) === 'up' || cluster.lost(node) !== undefined,
        );
        if (!isWhole) return heal();
        const key = recorder.newestKey;
        const timeoutFactor = timeoutFactorOf(plan, options.violationFound());
        checkCoreAvailability(
          { plan, core, cluster, system, workload, threads, key, timeoutFactor, elections: () => elections },
          (result) => {
            if (over) return;
            evidence.core = result;
            heal();
          },
        );
      },
    );
  }

  function heal(): void {
    enter('heal');
    if (interrupted === undefined) late.heal(clock.now());
    whenIdleAnd((done) => nemesis.endAll(done), converge);
  }

  /** Stops the load. Calls `next` once every client is idle and the nemesis has done its part. */
  function whenIdleAnd(nemesisPart: (done: Done) => void, next: () => void): void {
    let left = threads.length + 1;
    const oneDone = () => {
      left -= 1;
      if (left === 0 && !over) next();
    };
    for (const thread of threads) thread.stop(oneDone);
    nemesisPart((error) => (error === undefined ? oneDone() : finish(error)));
  }

  function converge(): void {
    if (interrupted !== undefined) return finish();
    if (foundUnavailable() || fitNodes().length === 0) return options.hold(() => finish());
    enter('convergence');
    const timeoutFactor = timeoutFactorOf(plan, options.violationFound());
    const boundMs = plan.phases.convergenceMs;
    awaitConvergence({ cluster, system, asked: fitNodes, boundMs, timeoutFactor }, (result) => {
      if (over) return;
      if (result.state === 'apart' && foundUnavailable()) return options.hold(() => finish());
      evidence.convergence = result;
      settle();
    });
  }

  function settle(): void {
    const { settleMs = 0, finalReadsMs } = plan.phases;
    if (settleMs === 0 || finalReadsMs === 0) return finalReads();
    clock.timer(settleMs, () => {
      if (!over) finalReads();
    });
  }

  /** If too many disks are lost, the nodes cannot converge, and the remaining phases are skipped. */
  function foundUnavailable(): boolean {
    const { nodes } = plan.system;
    const why = whyNoRecovery({ nodes, lost: lostNodes(cluster, nodes) }, whoServes);
    if (why !== undefined) evidence.convergence = { state: 'unavailable', why };
    return why !== undefined;
  }

  function finalReads(): void {
    const { finalReadsMs } = plan.phases;
    if (finalReadsMs === 0) return options.hold(() => finish());
    enter('final-reads');
    const operations = finalOperations(workload, recorder.keys);
    const again = continuation.bind(undefined, workload);
    readEverywhere({ threads, nodes: fitNodes(), operations, again, clock, boundMs: finalReadsMs }, ({ undone, answers, bypassed }) => {
      if (over) return;
      evidence.bypassed = bypassed;
      // A node that ended in the meantime is reported for that instead.
      evidence.answers = new Map([...answers].filter(([node]) => cluster.state(node) === 'up' && cluster.lost(node) === undefined));
      if (undone > 0) remarks.push(`${undone} final reads were left out when finalReadsMs (${finalReadsMs}) had passed`);
      options.hold(() => finish());
    });
  }

  function finish(broken?: Error): void {
    if (over) return;
    over = true;
    const { counts, remarks: ofMessages = [] } = cluster.endMessages?.() ?? {};
    remarks.push(...ofMessages);
    if (excused.length > 0) {
      const often = excused.length === 1 ? 'once' : `${excused.length} times`;
      remarks.push(`${[...new Set(excused)].join(', ')} exited ${often} after a fault had made the disk fail, which is no violation`);
    }
    enter('stop', defined({ counts }));
    for (const thread of threads) thread.close();
    evidence.okCount = recorder.tally.ok;
    evidence.late = late.all;
    const isOutside = ({ state, kind }: FaultReport) => state === 'in-force' && !isTolerated(system, kind, plan.system.config);
    const faults = nemesis.reports().map((fault): FaultReport => (isOutside(fault) ? { ...fault, isOutside: true } : fault));
    const outside = faults.filter(isOutside).map(({ id, kind }) => `${id} (${kind})`);
    if (outside.length > 0)
      remarks.push(`${system.name} does not promise to survive ${outside.join(', ')}: what goes wrong then is no violation`);
    if (lagsOutside > 0)
      remarks.push(
        `the machine was so busy that the harness stood still ${lagsOutside} times, and perhaps the nodes too. ${system.name} does not promise to survive pauses, so what goes wrong then is no violation`,
      );
    done({
      faults,
      liveness: livenessOf(evidence, plan, system),
      deaths,
      remarks: [...livenessRemarks(evidence), ...remarks],
      ...defined({ broken, interrupted }),
    });
  }

  function enter(name: PhaseName, more: JsonObject = {}): void {
    phase = name;
    recorder.nemesis('phase', { name, ...more });
  }

  return {
    interrupt(why) {
      if (over || interrupted !== undefined) return;
      interrupted = why;
      if (phase === 'set-up') finish();
      else if (endSafety !== undefined) endSafety();
      else if (phase !== 'heal') finish();
      if (!over) clock.timer(INTERRUPTED_HEAL_MAX_MS, () => finish());
    },
    fail: (error) => finish(error),
    lagged({ fromMs, toMs }) {
      const isOutside = !isTolerated(system, 'pause', plan.system.config);
      if (isOutside) lagsOutside += 1;
      recorder.nemesis('lag', { fromMs, toMs, ...(isOutside ? { isOutside } : {}) });
    },
    progress: () => ({
      phase,
      totalMs: safetyEndsAt === undefined ? undefined : plan.phases.safetyMs,
      leftMs: safetyEndsAt === undefined ? undefined : Math.max(0, safetyEndsAt - clock.now()),
      faults: nemesis.active(),
      leader: nemesis.leader(),
      reportsRoles: system.observe !== undefined || system.readStatus !== undefined,
    }),
  };
}

/** The liveness result if the description of the system failed: what it reports about nodes cannot be trusted. */
const unknownLiveness: CheckerResult = { verdict: 'unknown', reason: 'the description of the system failed', findings: [] };

/** The system and the workload of one run. Those of a user's module are guarded: their errors end the run as a failure of the harness. */
export class RunSystem {
  readonly system: System;
  readonly workload: Workload;
  readonly #from: string | undefined;
  #failure: FaultlineError | undefined;
  #phases: RunPhases | undefined;

  constructor({ system: { from } }: Plan, system: System, workload: Workload) {
    this.#from = from;
    const isBrought = from !== undefined && system.workloads?.includes(workload) === true;
    this.workload = isBrought ? guardWorkload(workload, from, (error) => this.#failed(error)) : workload;
    this.system = from === undefined ? system : guardSystem(system, from, (error) => this.#failed(error));
  }

  /** The first error in the description of the system. */
  get failure(): FaultlineError | undefined {
    return this.#failure;
  }

  /** Sets the phases that end if the module fails. If it has failed already, they end at once. */
  endsWith(phases: RunPhases): void {
    this.#phases = phases;
    if (this.#failure !== undefined) phases.fail(this.#failure);
  }

  /** Adds a failure of the system's description to the result of the phases. */
  withFailure(result: RunPhasesResult): RunPhasesResult {
    return this.#failure === undefined ? result : { ...result, broken: this.#failure, liveness: unknownLiveness };
  }

  /** Awaits `run`. If the module throws an error meanwhile that nobody catches, the run ends in good order, as with its other errors. */
  during<T>(run: () => Promise<T>): Promise<T> {
    return catchingUncaught(this.#from === undefined ? [] : [this.#from], (error) => this.#failed(error), run);
  }

  #failed(error: FaultlineError): void {
    this.#failure ??= error;
    this.#phases?.fail(error);
  }
}

/** A process prints at most this many different warnings. */
export const WARNINGS_MAX = 3;
const printedWarnings = new Set<string>();

/** Prints a message of a user's client on standard error: one line, without anything that a terminal or GitHub interprets. */
export function printWarning(message: string, write: (line: string) => void = (line) => void process.stderr.write(line)): void {
  if (printedWarnings.size >= WARNINGS_MAX || printedWarnings.has(message)) return;
  printedWarnings.add(message);
  write(
    `faultline: ${readable(message).replaceAll('##[', '##\\[')}${printedWarnings.size === WARNINGS_MAX ? ' (further warnings are not shown)' : ''}\n`,
  );
}
