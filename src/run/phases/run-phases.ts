import type { StartOptions } from '../../cluster/index.ts';
import { disksOf } from '../../cluster/index.ts';
import {
  type CheckerResult,
  type ClientContext,
  type CorePlan,
  Deadline,
  type Done,
  declaredTimingOf,
  defined,
  descriptionMistake,
  FaultlineError,
  type FaultReport,
  type Finding,
  finalOperations,
  type HistoryEvent,
  isInBackground,
  isTolerated,
  type Json,
  type JsonObject,
  type Link,
  type LoadEnd,
  leadingEpochName,
  type Ms,
  type NodeId,
  type PhaseName,
  type Plan,
  readsStatus,
  requiredScriptOf,
  type SilentLink,
  type Span,
  serviceOf,
  type Workload,
  whoServesWith,
  withJob,
} from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import { createNemesis, type DecisionLog, type EarlyEnd, type Nemesis } from '../../nemesis/index.ts';
import type { Crash } from '../checks/crash-check.ts';
import { reachOfCrash } from '../checks/crash-reach.ts';
import type { ClientProgram } from '../client-program/client-program.ts';
import { UnsentRequests } from '../client-program/unsent-requests.ts';
import { openThreads } from '../clients/client-thread.ts';
import { ReadBack } from '../clients/read-back.ts';
import { openScenarioLoad } from '../clients/scenario-load.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import { Activity, seesLinks } from '../goals/activity.ts';
import type { LoadCounts } from '../goals/load-counts.ts';
import { RunFaults } from '../goals/run-faults.ts';
import { readOnlyOperations } from '../plan/systems.ts';
import type { ScenariosSoFar } from '../record/ended-scenarios.ts';
import { hadEffect, type ServiceRecord } from '../record/figures.ts';
import { stoppedOnViolation } from '../record/load-watch.ts';
import { timesUnableToServe, timesWithoutLoad } from '../record/unable-to-serve.ts';
import { Divergences } from './divergence.ts';
import { FinalChecks } from './final-checks.ts';
import { JudgedWaits } from './judged-waits.ts';
import { KnownHangs } from './known-hangs.ts';
import { refuseLeftoverData } from './leftover-data.ts';
import { type LivenessEvidence, leaveUndecided, livenessOf, livenessRemarks } from './liveness.ts';
import {
  awaitConvergence,
  checkMajorityAvailability,
  convergenceBound,
  lostNodes,
  majorityNodes,
  timeoutFactorOf,
  whyNoRecovery,
} from './majority-phase.ts';
import { NodeWatch, type NodeWatchOptions } from './node-watch.ts';
import { Outages } from './outages.ts';
import { brokenResult, markedIfOutside, type RunPhasesResult, remarksOnFaults } from './phases-result.ts';
import { QueryControls } from './query-controls.ts';
import { writeGoals } from './recovery.ts';
import { RecoveryChecks } from './recovery-checks.ts';
import { startNodes } from './start-nodes.ts';
import { askNodes, awaitHealth, describeOverlooked, silentNodes } from './statuses.ts';

export interface RunPhasesOptions extends NodeWatchOptions {
  /** Receives messages from clients to the person who configured them. */
  readonly warn?: (message: string) => void;
  readonly hide?: (secret: string) => void;
  readonly recordCall?: ClientContext['recordCall'];
  /** Absent in the simulation. */
  readonly clientProgram?: ClientProgram;
  readonly workload: Workload;
  readonly note: (note: { readonly [field: string]: Json }) => void;
  readonly counts: LoadCounts;
  readonly decisions: DecisionLog;
  readonly violationFound: () => boolean;
  /** For `JudgedWaits`. */
  readonly wasStarved?: (span: Span) => boolean;
  /** Whether a crash that fails the run ends the load. */
  readonly endsOnViolation?: boolean | undefined;
  /** Receives the first such crash, perhaps more than once. */
  readonly crashed?: (crash: Crash) => void;
  /** See `LocalRunOptions`. */
  readonly adviceOnPowerCuts?: string | undefined;
  /** For `FinalChecks` and `KnownHangs`. */
  readonly acceptsFailure?: (liveness: CheckerResult, silentLinks?: readonly SilentLink[]) => boolean;
  /** For `QueryControls`. */
  readonly stoppedLists?: (silentLinks: readonly SilentLink[]) => readonly string[];
  /** Called after the final reads. The cluster is stopped once `release` is called. */
  readonly hold: (release: () => void) => void;
}

export interface PhaseProgress {
  readonly phase: PhaseName | 'set-up';
  /** Time until the time limit; undefined outside the load phase, and while open goals prolong it. */
  readonly leftMs: number | undefined;
  readonly faults: readonly string[];
  /** The scenario that runs now. */
  readonly scenario?: string | undefined;
  /** Why the load goes on after its time limit: `to finish the scenarios`. */
  readonly overtime?: string | undefined;
  /** The time limit; undefined if `leftMs` is. */
  readonly totalMs: number | undefined;
  readonly leader: { readonly node: NodeId; readonly epoch: number | undefined } | undefined;
  /** Whether nodes can report that they lead. */
  readonly reportsRoles: boolean;
}

export interface RunPhases {
  /** Ends the run early, in good order. */
  interrupt(why: string): void;
  /** Ends the load early and skips the majority phase. The faults are healed, and the final reads and checks follow. */
  endLoad(end: LoadEnd): void;
  /** Ends the run at once: the harness cannot go on. */
  fail(error: Error): void;
  /** Records that the harness was late. Its nodes share the machine, so they may have stood still too, as in a `pause`. */
  lagged(lag: { readonly fromMs: Ms; readonly toMs: Ms }): void;
  progress(): PhaseProgress;
  /** What the figures of the scenarios need that had ended by this time, except the named ones. Undefined if there are none. */
  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenariosSoFar | undefined;
  /** Whether no fault has begun so far, and no node has ended. */
  isUndisturbed(): boolean;
}

/** An interrupted run waits at most this long for its faults to end. A node that restarts may not be ready for minutes. */
const INTERRUPTED_HEAL_MAX_MS = 15_000;
const JUST_ANSWERED_MS: Ms = 100;

/**
 * Runs the phases in the time of their cluster. Calls `begun` when the nodes start, and `done` once, when nothing of the phases runs any
 * more and every timer has ended.
 */
export function drivePhases(options: RunPhasesOptions, begun: (phases: RunPhases) => void, done: (result: RunPhasesResult) => void): void {
  const { cluster, recorder, monotonicStartMs } = options;
  let result: RunPhasesResult | undefined;
  let phases: Phases | undefined;
  cluster.drive(
    (finish) => {
      recorder.nemesis('phase', { name: 'set-up', monotonicMs: monotonicStartMs });
      phases = new Phases(options, (ended) => {
        result = ended;
        finish();
      });
      begun(phases);
    },
    (error) => {
      // If the cluster itself failed, what the nodes did may be a consequence of that, so it says nothing about them.
      if (result !== undefined && error === undefined) done(result);
      else
        done({
          ...brokenResult(error ?? 'the run ended without a result', 'the run did not come to its end'),
          faults: phases?.begunFaults() ?? [],
        });
    },
  );
}

/** The phases of one run. They run in the same way in every world: without promises, and with no timer except the cluster's clock. */
class Phases implements RunPhases {
  #options: RunPhasesOptions;
  readonly #done: (result: RunPhasesResult) => void;
  readonly #nemesis: Nemesis;
  readonly #threads: ReturnType<typeof openThreads>;
  readonly #readBack: ReadBack;
  readonly #unsent: UnsentRequests;
  readonly #activity: Activity;
  readonly #watch: NodeWatch;
  readonly #outages: Outages;
  readonly #evidence: LivenessEvidence = {};
  readonly #faults: RunFaults;
  readonly #hangs: KnownHangs;
  readonly #checks: FinalChecks;
  readonly #recovery: RecoveryChecks;
  readonly #waits: JudgedWaits;
  readonly #controls: QueryControls;
  readonly #divergences: Divergences;
  #phase: PhaseProgress['phase'] = 'set-up';
  /** Set during the load phase. */
  #loadEndsAt: Ms | undefined;
  #interrupted: string | undefined;
  #loadEnd: LoadEnd | undefined;
  #scenarioError: Error | undefined;
  #over = false;
  /** Set once the checks are done. A user who holds the cluster may then end its nodes. */
  #isHeld = false;
  #loadFromMs: Ms | undefined;
  /** Undefined while the load runs. */
  #loadToMs: Ms | undefined;
  /** How often the harness was late, if the system does not promise to survive a pause. */
  #lagsOutside = 0;

  /** Starts the nodes. Calls `done` once. */
  constructor(options: RunPhasesOptions, done: (result: RunPhasesResult) => void) {
    const { plan, cluster, system, recorder } = options;
    this.#options = options;
    this.#done = done;
    const whoServes = whoServesWith(system, plan.system.config);
    // After several times this long without its leader, a cluster must have another one: the nemesis then expects a higher epoch.
    const failoverMaxMs = declaredTimingOf(system, plan.system.config)?.failoverMs[1];
    this.#nemesis = createNemesis({
      plan: { ...plan, faults: options.decisions.scheduled },
      cluster,
      startOptions: (node) => this.#startOptions(node),
      record: (f, value) => recorder.nemesis(f, value),
      failed: (error) => this.#finish(error),
      ...defined({ failoverMaxMs, epochName: leadingEpochName(system), faults: system.catalog.faults }),
      whoServes,
      isNodeSilent: (node, found) => this.#isNodeSilent(node, found),
      servedAtMs: () => this.#activity.servedAtMs,
      isBackground: (id) => isInBackground(options.decisions.toPlan(), id),
    });
    const activity = this.#watchActivity();
    this.#activity = activity;
    this.#evidence.hasAnswered = (node) => activity.hasAnswered(node);
    this.#readBack = new ReadBack(plan, options.workload, cluster.clock);
    this.#unsent = new UnsentRequests(plan, cluster);
    const scenarioLoad = openScenarioLoad({ ...options, clock: cluster.clock, loadFromMs: () => activity.loadFromMs });
    this.#threads = openThreads({
      ...options,
      scenarioLoad,
      unsent: this.#unsent,
      readBack: this.#readBack,
      loadGate: this.#nemesis.loadGate,
      note(note) {
        activity.attempt(String(note['node']), String(note['error']), Number(note['process']));
        options.note(note);
      },
    });
    this.#outages = new Outages({ clock: cluster.clock, plan: () => options.decisions.toPlan(), links: () => activity.links() });
    recorder.listen((event) => this.#outages.event(event));
    this.#watch = new NodeWatch(options, this.#nemesis, this.#evidence, activity, this.#outages);
    const ofChecks = {
      ...options,
      activity,
      threads: this.#threads,
      fitNodes: () => this.#watch.fitNodes(),
      isLoaded: () => this.#phase === 'safety',
      timeoutFactor: () => this.#timeoutFactor(),
      backoffLeftMs: () => this.#outages.backoffLeftMs(),
      isOver: () => this.#over || this.#interrupted !== undefined,
    };
    this.#controls = new QueryControls({ ...ofChecks, restart: (nodes, restarted) => this.#restartAsControl(nodes, restarted) });
    this.#hangs = new KnownHangs({
      ...ofChecks,
      nemesis: this.#nemesis,
      accepts: (liveness) => options.acceptsFailure?.(liveness) === true,
      isReadOnly: readOnlyOperations(plan, options.workload),
      mustServe: () => ['safety', 'convergence', 'final-reads'].includes(this.#phase),
    });
    this.#checks = new FinalChecks({
      ...ofChecks,
      hangs: this.#hangs,
      controls: this.#controls,
      evidence: this.#evidence,
    });
    this.#recovery = new RecoveryChecks({
      ...ofChecks,
      hangs: this.#hangs,
      checks: this.#checks,
      evidence: this.#evidence,
      currentSystem: () => this.#options.system,
      awaitConvergence: (converged) => this.#awaitConvergence(this.#timeoutFactor(), converged),
      awaitHealth: (healthy) => this.#awaitHealth(healthy),
    });
    this.#waits = new JudgedWaits({ ...ofChecks, evidence: this.#evidence, failed: (nodes) => this.#unsent.majorityFailed(nodes) });
    this.#divergences = this.#examineDivergences(ofChecks.isOver);
    this.#faults = new RunFaults({
      plan,
      system,
      workload: options.workload,
      readBack: this.#readBack,
      activity,
      clock: cluster.clock,
      nemesis: this.#nemesis,
      counts: options.counts,
      decisions: options.decisions,
      adviceOnPowerCuts: options.adviceOnPowerCuts,
      failed: (error) => this.#scenarioFailed(error),
      isDecided: () => options.violationFound() || this.#watch.hasNewCrash(),
      sentCount: () => this.#threads.reduce((sum, thread) => sum + thread.sentCount, 0),
      judgeRecovery: (judged) => this.#recovery.judge(judged),
      judgeMajority: (...args) => this.#waits.judge(...args),
      clients: scenarioLoad,
      awaitsKnownHang: () => this.#hangs.isDeciding(),
    });
    recorder.listen((event) => this.#stopAfterCrashes(event));
    const failed = (error: Error): void => this.#finish(error);
    cluster.observe({
      ...this.#watch.observer(() => this.#phase === 'set-up' && !this.#controls.hasCalled, failed),
      failed,
      finished: (node) => this.#nodeFinished(node),
      returned: (node) => this.#nodeReturned(node),
    });
    startNodes(
      cluster,
      plan.system,
      (node) => this.#startOptions(node),
      (error) => this.#started(error),
      () => this.#over,
    );
  }

  /** A worker may also exit with 0 because a fault has closed its last connection, and that is a crash. */
  #nodeFinished(node: NodeId): void {
    const { system } = this.#options;
    if (this.isUndisturbed()) {
      this.#options = { ...this.#options, system: withJob(system, node) };
      return this.#faults.retireServiceOf(node);
    }
    this.#watch.finished(node);
    const advice = `Give ${serviceOf(system, node).name} \`job: true\` if it runs once, or \`job: false\` if it must keep running.`;
    this.#finish(new FaultlineError(descriptionMistake, `${node} ended with exit code 0 after a fault. ${advice}`, { exitCode: 254 }));
  }

  begunFaults(): FaultReport[] {
    const { plan, system } = this.#options;
    const begun = this.#nemesis.reports().filter(({ beganAtMs }) => beganAtMs !== undefined);
    return markedIfOutside(begun, plan, system);
  }

  #nodeReturned(node: NodeId): void {
    if (this.#phase === 'core') this.#evidence.majority = { state: 'unavailable', why: `something else started ${node} again` };
    this.#nemesis.returned(node);
  }

  /** Decides at an event of the history, where a replay can end the load again. */
  #stopAfterCrashes({ index, f }: HistoryEvent): void {
    const { plan, cluster, endsOnViolation, crashed } = this.#options;
    const { fatalCrashes } = this.#watch;
    if (fatalCrashes.first === undefined || this.#recovery.isProbing) return;
    if (f === 'node-died' && !this.#mayBeExcused()) crashed?.(fatalCrashes.first);
    if (endsOnViolation === true && !this.#mayBeExcused()) this.endLoad({ event: index, reason: stoppedOnViolation });
    if (fatalCrashes.haveEndedAll(plan.system.nodes)) cluster.clock.timer(0, () => this.#stopWaitingForCrashed());
  }

  /** After a fault or a stall that the system does not promise to survive, a crash is no violation. */
  #mayBeExcused(): boolean {
    const { plan, system } = this.#options;
    const isOutside = ({ kind, beganAtMs }: FaultReport): boolean =>
      beganAtMs !== undefined && !isTolerated(system, kind, plan.system.config);
    return this.#lagsOutside > 0 || this.#nemesis.reports().some(isOutside);
  }

  /** The heal starts crashed nodes again, so the final checks still follow a load that ends here. After the heal, nothing starts them. */
  #stopWaitingForCrashed(): void {
    if (this.#over || this.#isHeld || this.#recovery.isProbing) return;
    if (!this.#watch.fatalCrashes.haveEndedAll(this.#options.plan.system.nodes)) return;
    if (this.#phase === 'safety' && this.#loadEnd === undefined) {
      this.#checks.remarks.add('the load ended early: every node had crashed');
      this.#endLoadPhase({ lack: 'every node had crashed before its turn', advice: 'Fix the crash first' });
    } else if (this.#phase === 'convergence' || this.#phase === 'final-reads') {
      this.#checks.remarks.add('the final checks ended early: every node had crashed');
      this.#finish();
    }
  }

  #watchActivity(): Activity {
    const { plan, cluster, system, workload, recorder } = this.#options;
    const isReadOnly = readOnlyOperations(plan, workload);
    const { noteLoad } = disksOf(cluster);
    const activity = new Activity({
      plan,
      clock: cluster.clock,
      links: cluster.links,
      errors: clientRulesOf(system).errors,
      leaders: () => this.#nemesis.leaders(),
      isStopped: (node) => ['down', 'paused'].includes(cluster.state(node)),
      isReadOnly: ({ f, value }) => isReadOnly(f, value),
    });
    recorder.listen((event) => {
      if (this.#phase === 'set-up' && event.process !== 'nemesis') activity.controlEvent(event);
      else activity.event(event);
      if (event.type === 'invoke' && this.#phase === 'safety') noteLoad?.();
    });
    return activity;
  }

  #examineDivergences(isOver: () => boolean): Divergences {
    const { system, decisions } = this.#options;
    return new Divergences({
      ...this.#options,
      writes: this.#checks.convergenceWrites,
      stuckNodes: this.#watch.stuckNodes,
      faults: () => this.#nemesis.reports(),
      findingsWith: (result) => livenessOf({ ...this.#wholeEvidence(), ...result }, decisions.toPlan(), system).findings,
      isOver,
    });
  }

  #wholeEvidence(): LivenessEvidence {
    const { recorder } = this.#options;
    return { ...this.#evidence, okCount: recorder.tally.ok, hasActed: recorder.hasChanged, late: this.#watch.late.all };
  }

  interrupt(why: string): void {
    if (this.#over || this.#interrupted !== undefined) return;
    this.#interrupted = why;
    if (this.#loadEndsAt !== undefined) this.#endLoadPhase({ lack: 'the run was interrupted', advice: 'Let the run finish' });
    else if (this.#phase !== 'heal') this.#finish();
    if (!this.#over) this.#options.cluster.clock.timer(INTERRUPTED_HEAL_MAX_MS, () => this.#finish());
  }

  endLoad(end: LoadEnd): void {
    if (this.#loadEndsAt === undefined || this.#loadEnd !== undefined) return;
    this.#loadEnd = end;
    // The caller may be in the middle of an event that not every listener has received yet.
    this.#options.cluster.clock.timer(0, () => {
      if (!this.#over) this.#endLoadPhase({ lack: 'the load ended early', advice: 'Remove the cause of the early end of the load' });
    });
  }

  fail(error: Error): void {
    this.#finish(error);
  }

  lagged({ fromMs, toMs }: { readonly fromMs: Ms; readonly toMs: Ms }): void {
    const { plan, system, recorder } = this.#options;
    const isOutside = !isTolerated(system, 'pause', plan.system.config);
    if (isOutside) this.#lagsOutside += 1;
    recorder.nemesis('lag', { fromMs, toMs, ...(isOutside ? { isOutside } : {}) });
  }

  progress(): PhaseProgress {
    const { plan, system, cluster } = this.#options;
    const leftMs = this.#loadEndsAt === undefined ? 0 : this.#loadEndsAt - cluster.clock.now();
    return {
      phase: this.#phase,
      totalMs: leftMs > 0 ? plan.phases.safetyMs : undefined,
      leftMs: leftMs > 0 ? leftMs : undefined,
      faults: this.#nemesis.active(),
      scenario: this.#phase === 'safety' ? this.#faults.scenario : undefined,
      overtime: this.#loadEndsAt !== undefined && leftMs <= 0 ? this.#faults.waitsFor : undefined,
      leader: this.#nemesis.leader(),
      reportsRoles: system.services.some(({ observation }) => observation.observe !== undefined) || readsStatus(system),
    };
  }

  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenariosSoFar | undefined {
    const scenarios = this.#faults.scenariosEndedBy(untilMs, except);
    if (scenarios.length === 0) return undefined;
    const faults = this.#nemesis.reports();
    const { plan, decisions, cluster } = this.#options;
    const dialled = seesLinks(plan) ? cluster.links.used() : undefined;
    return { scenarios, faults, service: this.#serviceRecord(decisions.toPlan(), faults, dialled) };
  }

  isUndisturbed(): boolean {
    const hasBegun = this.#nemesis.active().length > 0 || this.#nemesis.reports().some(({ beganAtMs }) => beganAtMs !== undefined);
    return !hasBegun && this.#watch.deaths.length === 0;
  }

  /** A node that has just answered a client is not asked, so that a fault on a busy node begins at once. */
  #isNodeSilent(node: NodeId, done: (isSilent: boolean) => void): void {
    const { cluster, system } = this.#options;
    const isAnswering = this.#activity.hasRespondedSince(node, Math.max(0, cluster.clock.now() - JUST_ANSWERED_MS));
    if (isAnswering || this.#evidence.togetherAtStart !== true) return done(false);
    askNodes(cluster, system, [node], (bodies) => done(silentNodes(bodies).length > 0));
  }

  #startOptions(node: NodeId): StartOptions {
    const { args, config, variants } = this.#options.plan.system;
    const timeoutFactor = this.#phase === 'heal' && this.#interrupted === undefined ? this.#timeoutFactor() : 1;
    return { args, config, timeoutFactor, ...defined({ variant: variants[node] }) };
  }

  #timeoutFactor(): number {
    return timeoutFactorOf(this.#options.plan, this.#options.violationFound() || this.#recovery.hasFailedWrites);
  }

  #started(error?: Error): void {
    const { clientProgram } = this.#options;
    if (error !== undefined || clientProgram === undefined) this.#bootstrapped(error);
    else clientProgram.whenReady(() => this.#bootstrapped());
  }

  /** Waits for a leader, so that the load does not begin during an election. If there is none in time, the run goes on. */
  #bootstrapped(error?: Error): void {
    if (this.#over) return;
    if (error !== undefined) return this.#finish(error);
    this.#watch.pollStatuses();
    this.#awaitConvergence(1, ({ state }) => {
      this.#evidence.togetherAtStart = state !== 'apart';
      if (!this.#over) refuseLeftoverData(this.#options, this.#watch.fitNodes(), (refusal) => this.#beforeLoad(refusal));
    });
  }

  #beforeLoad(refusal?: Error): void {
    if (refusal !== undefined) this.#finish(refusal);
    else if (!this.#over) this.#checks.awaitWorkers(() => this.#controls.beforeFaults(() => this.#loadPhase()));
  }

  #awaitConvergence(timeoutFactor: number, done: Parameters<typeof awaitConvergence>[1]): void {
    const { plan, cluster, system } = this.#options;
    const bound = { ...convergenceBound(plan, timeoutFactor), extraMs: this.#outages.backoffLeftMs() };
    const phase = this.#phase;
    const whenApart = phase === 'set-up' ? undefined : this.#checks.convergenceWrites.forCheck(() => this.#over || this.#phase !== phase);
    awaitConvergence({ cluster, system, asked: () => this.#watch.fitNodes(), bound, whenApart }, done);
  }

  #loadPhase(): void {
    const { plan, cluster } = this.#options;
    if (this.#interrupted !== undefined) return this.#finish();
    this.#enter('safety', defined({ controls: this.#controls.effectTimes() }));
    this.#loadFromMs = cluster.clock.now();
    this.#loadEndsAt = cluster.clock.now() + plan.phases.safetyMs;
    this.#readBack.schedule();
    this.#hangs.watch();
    const startLoad = (): void => {
      for (const thread of this.#threads) thread.start();
    };
    this.#faults.begin(startLoad, () => this.#endLoadPhase());
  }

  /** The run ends like an interrupted one, so that its faults are healed, and is then broken. */
  #scenarioFailed(error: Error): void {
    this.#scenarioError = error;
    this.interrupt('a scenario failed');
  }

  #awaitHealth(next: () => void): void {
    awaitHealth(this.#options.cluster, this.#options.system, this.#watch.fitNodes(), () => {
      if (!this.#over) next();
    });
  }

  #endLoadPhase(earlyEnd?: EarlyEnd): void {
    const { core, phases } = this.#options.decisions.toPlan();
    if (this.#loadEndsAt === undefined) return;
    this.#loadEndsAt = undefined;
    this.#loadToMs = this.#options.cluster.clock.now();
    this.#faults.stop(earlyEnd);
    const isCutShort = this.#interrupted !== undefined || this.#loadEnd !== undefined;
    if (core === undefined || phases.coreMs === 0 || isCutShort || this.#faults.isStuck) return this.#heal();
    this.#enter('core');
    const { clock } = this.#options.cluster;
    let aloneSinceMs = 0;
    const isolate = (done: Done): void =>
      this.#faults.beginMajorityPhase((error) => {
        aloneSinceMs = clock.now();
        done(error);
      });
    this.#whenIdleAnd(isolate, () => this.#awaitHealth(() => this.#checkMajority(core, clock.now() - aloneSinceMs)));
  }

  #checkMajority(core: CorePlan, aloneMs: Ms): void {
    const { plan, cluster, recorder } = this.#options;
    // If a node is not ready yet, the majority phase is skipped: the node is started again after every fault has ended, and only that start
    // counts.
    const isWhole = majorityNodes(plan.system.nodes, core).every(
      (node) => cluster.state(node) === 'up' || cluster.lost(node) !== undefined,
    );
    if (!isWhole || this.#faults.isStuck) return this.#heal();
    const elections = () => this.#watch.elections;
    const check = {
      ...this.#options,
      core,
      aloneMs,
      threads: this.#threads,
      key: recorder.newestKey,
      timeoutFactor: this.#timeoutFactor(),
      elections,
      convergenceWrites: this.#checks.convergenceWrites,
      haveCrashed: (nodes: readonly NodeId[]) => this.#watch.fatalCrashes.haveEndedAll(nodes),
    };
    checkMajorityAvailability(check, (result) => {
      if (this.#over) return;
      const uncut = this.#nemesis.reports().find(({ ofCore, state }) => ofCore === true && state === 'idle');
      if (uncut !== undefined && result.state !== 'stuck')
        this.#evidence.majority ??= { state: 'unavailable', why: `the majority was not alone: ${uncut.reason}` };
      this.#evidence.majority ??= result;
      if (result.state === 'stuck') this.#unsent.majorityFailed(majorityNodes(plan.system.nodes, core));
      const counted = this.#evidence.majority;
      this.#divergences.ofMajority(counted, core.cuts, (explained) => {
        if (this.#evidence.majority === counted) this.#evidence.majority = explained;
        this.#heal();
      });
    });
  }

  #heal(): void {
    this.#enter('heal');
    if (this.#interrupted === undefined) this.#watch.late.heal(this.#options.cluster.clock.now());
    this.#whenIdleAnd(
      (done) => this.#faults.healAll(done),
      () => this.#converge(),
    );
  }

  /** Stops the load. Calls `next` once every client is idle and the nemesis has done its part. */
  #whenIdleAnd(nemesisPart: (done: Done) => void, next: () => void): void {
    let left = this.#threads.length + 1;
    const oneDone = () => {
      left -= 1;
      if (left === 0 && !this.#over) next();
    };
    for (const thread of this.#threads) thread.stop(oneDone);
    nemesisPart((error) => (error === undefined ? oneDone() : this.#finish(error)));
  }

  #converge(): void {
    if (this.#interrupted !== undefined) return this.#finish();
    if (this.#foundUnavailable() || this.#watch.fitNodes().length === 0) return this.#holdAndFinish();
    if (this.#phase !== 'convergence') this.#enter('convergence');
    this.#awaitConvergence(this.#timeoutFactor(), (result) => {
      if (this.#over) return;
      if (result.state === 'apart' && this.#foundUnavailable()) return this.#holdAndFinish();
      if (this.#recovery.repairKnownHang(result, () => this.#converge())) return;
      this.#evidence.convergence = result;
      if (result.bodies !== undefined) this.#watch.noteProgress(result.bodies);
      const { plan, system } = this.#options;
      if (plan.system.from !== undefined) this.#evidence.overlooked = describeOverlooked(system, result.bodies);
      this.#divergences.ofConvergence(result, (explained) => {
        this.#evidence.convergence = explained;
        if (this.#recovery.isFinal) this.#holdAndFinish();
        else if (plan.phases.finalReadsMs === 0) this.#finishWithoutReads();
        else this.#checks.restartHungWorkers(() => this.#checks.awaitWorkers(() => this.#finalChecks()));
      });
    });
  }

  #finishWithoutReads(): void {
    if (this.#isScriptVacuous()) this.#probeWrites(() => this.#holdAndFinish());
    else this.#holdAndFinish();
  }

  /** A shrunk script may be empty, or a fixed program may refuse all of it. Only a probe then shows that the program works. */
  #isScriptVacuous(): boolean {
    const { plan, recorder, violationFound } = this.#options;
    const hasFailed = violationFound() || this.#watch.hasNewCrash();
    return requiredScriptOf(plan) !== undefined && recorder.tally.ok === 0 && !hasFailed;
  }

  /** If too many disks are lost, the nodes cannot converge, and the remaining phases are skipped. */
  #foundUnavailable(): boolean {
    const { plan, cluster, system } = this.#options;
    const { nodes, config } = plan.system;
    const why = whyNoRecovery({ nodes, lost: lostNodes(cluster, nodes) }, whoServesWith(system, config));
    if (why !== undefined) this.#evidence.convergence = { state: 'unavailable', why };
    return why !== undefined;
  }

  /**
   * A write to a register could replace a lost one, so it follows the reads. Any other write comes first, so that the reads show it. A
   * checker of a module may expect every write in a final read, so there the reads are repeated.
   */
  #finalChecks(): void {
    const { plan, cluster, system, workload, recorder } = this.#options;
    const { settleMs = 0 } = plan.phases;
    const drains = finalOperations(workload, recorder.keys).some(({ readOnly }) => !readOnly);
    const isWriteLast = workload.model !== undefined && !drains;
    const hasOwnChecks = plan.system.from !== undefined && (plan.workload.readOnly !== undefined || system.catalog.checkers.length > 0);
    const finish = (): void => this.#holdAndFinish();
    const read = (next: () => void): void => {
      const begin = (): void => {
        if (this.#over) return;
        if (this.#phase !== 'final-reads') this.#enter('final-reads');
        this.#checks.read(() => {
          const readAgain = (): void => this.#awaitConvergence(this.#timeoutFactor(), () => read(next));
          if (!this.#recovery.repairKnownHang(this.#evidence.convergence, readAgain)) next();
        });
      };
      if (settleMs === 0) begin();
      else new Deadline(cluster.clock, { setting: 'settle', ms: settleMs }).onExpiry(begin);
    };
    if (isWriteLast) read(() => this.#probeWrites((hasSent) => (hasSent && hasOwnChecks ? read(finish) : finish())));
    else this.#probeWrites(() => read(finish));
  }

  /** Nodes that have already failed a check are not asked. After the writes, the nodes must converge again. */
  #probeWrites(next: (hasSent: boolean) => void): void {
    const { plan } = this.#options;
    const { convergence, answers = new Map() } = this.#evidence;
    const isDrawn = plan.hasGoals === true && plan.load.script === undefined;
    const isOwed = plan.workload.invariants !== undefined || isDrawn || this.#isScriptVacuous();
    const isSilent = [...answers.values()].some(({ okCount, unanswered }) => okCount === 0 && unanswered.length > 0);
    if (!isOwed || convergence?.state === 'apart' || (isSilent && this.#phase === 'final-reads')) return next(false);
    this.#checks.probeWrites((hasSent) => {
      const probeAgain = (): void => this.#awaitConvergence(this.#timeoutFactor(), () => this.#probeWrites(next));
      if (this.#recovery.repairKnownHang(convergence, probeAgain)) return;
      if (!hasSent || plan.workload.invariants !== undefined) return next(hasSent);
      this.#awaitConvergence(this.#timeoutFactor(), (result) => {
        if (this.#over) return;
        if (result.state === 'apart') this.#evidence.convergence = result;
        next(true);
      });
    });
  }

  #holdAndFinish(): void {
    this.#isHeld = true;
    // A user who holds the cluster wants to see it as the faults have left it.
    const finish = (): void => this.#controls.afterFinalReads(() => this.#finish());
    this.#watch.awaitExits(() => this.#watch.awaitPossibleJobs(() => this.#options.hold(finish)));
  }

  #restartAsControl(nodes: readonly NodeId[], done: () => void): void {
    this.#watch.stopJudging();
    this.#checks.remarks.add(`after the final queries, a control restarted ${nodes.join(', ')} to see whether a list could still grow`);
    this.#enter('final-reads', { restarted: nodes });
    this.#nemesis.restart(nodes, done);
  }

  #finish(broken?: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#faults.stop();
    this.#watch.stopPolling();
    const { cluster, system, decisions } = this.#options;
    const plan = decisions.toPlan();
    const { counts, remarks: ofMessages = [] } = cluster.endMessages?.() ?? {};
    const remarks = [...this.#checks.remarks, ...ofMessages, ...this.#watch.remarks(), ...this.#hangs.remarks(), ...this.#waits.remarks];
    this.#enter('stop', defined({ counts, silentLinks: this.#controls.silentLinks(), mayLag: this.#checks.mayLag }));
    for (const thread of this.#threads) thread.close();
    const evidence = this.#wholeEvidence();
    const faults = markedIfOutside(this.#nemesis.reports(), plan, system);
    remarks.push(...remarksOnFaults(faults, system, this.#lagsOutside));
    const liveness = this.#withoutUnsent(this.#recovery.liveness({ ...evidence, faults }));
    const ofScenarios = this.#faults.verdict(faults, this.#majorityResult(plan, liveness));
    const dialled = seesLinks(plan) ? cluster.links.used() : undefined;
    const crashed = this.#watch.deaths.map(({ node }) => node);
    this.#done({
      faults,
      liveness,
      goals: [...ofScenarios.goals, ...writeGoals(evidence.writes ?? [], plan)],
      scenarios: ofScenarios.results,
      deaths: this.#watch.deaths.map((death) => ({ ...death, ...reachOfCrash(death.node, { plan, system, faults, crashed, dialled }) })),
      service: this.#serviceRecord(plan, faults, dialled),
      ...defined({ load: this.#load(), unclearExit: this.#watch.unclearExit, loadEnd: this.#loadEnd }),
      remarks: [...livenessRemarks(evidence), ...ofScenarios.remarks, ...remarks],
      ...defined(this.#scenarioError === undefined ? { broken, interrupted: this.#interrupted } : { broken: this.#scenarioError }),
    });
  }

  #withoutUnsent(liveness: CheckerResult): CheckerResult {
    const findings = liveness.findings.filter((finding) => !this.#unsent.explains(finding));
    if (findings.length === liveness.findings.length) return liveness;
    const what = 'the client program stopped answering, and had not sent those requests to the nodes, so they are not blamed';
    return leaveUndecided(findings, `${what}. The program or its driver may hang: see logs/client-program.log`);
  }

  /** A majority that was not asked because the load was cut short, or that is known not to serve, cannot meet its goal. */
  #majorityResult(plan: Plan, liveness: CheckerResult): LivenessEvidence['majority'] {
    if (this.#loadEnd !== undefined) return { state: 'unavailable', why: 'the load ended early' };
    if (this.#interrupted !== undefined && this.#evidence.majority === undefined)
      return { state: 'unavailable', why: 'the run was interrupted' };
    const isKnown = (finding: Finding): boolean => knownReasonOf({ checker: 'liveness', finding }, plan) !== undefined;
    const isFailureKnown = liveness.findings.some((finding) => finding.rule === 'core-stuck' && isKnown(finding));
    return isFailureKnown ? { state: 'unavailable', why: 'its failure is known' } : this.#evidence.majority;
  }

  #serviceRecord(plan: Plan, faults: readonly FaultReport[], dialled: readonly Link[] | undefined): ServiceRecord {
    const ofLoad = faults.filter((fault) => hadEffect(fault) && fault.ofCore !== true);
    const { system } = this.#options;
    const { byFaults, byKnown } = timesUnableToServe(plan, system, {
      faults: ofLoad,
      knownCrashes: this.#watch.knownCrashSpans,
      knownHangs: this.#hangs.spans,
      dialled,
    });
    const hasRate = plan.load.ratePerSecond > 0 && plan.load.script === undefined;
    return {
      excuses: {
        ...(plan.system.services === undefined ? { withoutMajority: byFaults } : { withoutService: byFaults }),
        known: byKnown,
        ofHarness: [...timesWithoutLoad(plan, ofLoad), ...this.#faults.busySpans],
      },
      lookups: this.#options.workload.lookups,
      isDeclined: (f, error) => error !== 'not-leader' && this.#activity.isOwnRefusal(f, error),
      unsentCount: hasRate ? Math.round(this.#threads.reduce((sum, thread) => sum + thread.unsentCount, 0)) : undefined,
    };
  }

  #load(): Span | undefined {
    if (this.#loadFromMs === undefined) return undefined;
    return { fromMs: this.#loadFromMs, toMs: this.#recovery.loadStoppedAtMs ?? this.#loadToMs ?? this.#options.cluster.clock.now() };
  }

  #enter(name: PhaseName, more: JsonObject = {}): void {
    this.#phase = name;
    this.#options.recorder.nemesis('phase', { name, ...more });
  }
}
