/** The parts of one run that its phases and its kind share: clients, nemesis, observers, and what they have found so far. */
import { type Cluster, disksOf, type StartOptions } from '../../cluster/index.ts';
import {
  type CheckerResult,
  type ClientContext,
  type Clock,
  declaredTimingOf,
  defined,
  isInBackground,
  type Json,
  type JsonObject,
  leadingEpochName,
  type Ms,
  type NodeId,
  type PhaseName,
  type Plan,
  type ResolvedSystem,
  type SilentLink,
  type Span,
  type Task,
  TaskScope,
  type Workload,
  whoServesWith,
} from '../../core/index.ts';
import { createNemesis, type DecisionLog, type Nemesis } from '../../nemesis/index.ts';
import type { Crash } from '../checks/crash-check.ts';
import type { ClientProgram } from '../client-program/client-program.ts';
import { UnsentRequests } from '../client-program/unsent-requests.ts';
import { type ClientThread, openThreads } from '../clients/client-thread.ts';
import { ReadBack } from '../clients/read-back.ts';
import type { Recorder } from '../clients/recorder.ts';
import { openScenarioLoad, type ScenarioLoad } from '../clients/scenario-load.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import { Activity } from '../goals/activity.ts';
import type { LoadCounts } from '../goals/load-counts.ts';
import { readOnlyOperations } from '../plan/systems.ts';
import type { LivenessEvidence } from './evidence.ts';
import { Members } from './members.ts';
import { NodeWatch, type NodeWatchOptions } from './node-watch.ts';
import { Outages } from './outages.ts';
import { awaitConvergence, type Convergence, convergenceBound, timeoutFactorOf } from './recovery/convergence.ts';
import { ConvergenceWrites } from './recovery/convergence-writes.ts';
import { KnownHangs } from './recovery/known-hangs.ts';
import type { FailedTask } from './recovery/task-findings.ts';
import { type Probed, type ProbeRules, WriteProbes } from './recovery/write-probes.ts';
import { askNodes, awaitHealth, silentNodes } from './statuses.ts';

const JUST_ANSWERED_MS: Ms = 100;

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
  /** Whether other programs have taken most of this time. Default: no. */
  readonly wasStarved?: (span: Span) => boolean;
  /** Whether a crash that fails the run ends the load. */
  readonly endsOnViolation?: boolean | undefined;
  /** Receives the first such crash, perhaps more than once. */
  readonly crashed?: (crash: Crash) => void;
  /** See `LocalRunOptions`. */
  readonly adviceOnPowerCuts?: string | undefined;
  /** Whether the plan accepts all that a check has found, so that the faults go on. The findings are then kept. Default: no. */
  readonly acceptsFailure?: (liveness: CheckerResult, silentLinks?: readonly SilentLink[]) => boolean;
  /** The queries whose lists the checker cannot tell from pages. Default: none. */
  readonly stoppedLists?: (silentLinks: readonly SilentLink[]) => readonly string[];
  /** Called after the final reads. The cluster is stopped once `release` is called. */
  readonly hold: (release: () => void) => void;
}

/** The rules of a `RunKind` that the parts need. */
interface PartRules {
  readonly load: {
    readonly mayChooseNodes: boolean;
    readonly readsKeysBack: boolean;
    readonly distrustsNewStatuses: boolean;
    readonly writesReachReplicas: boolean;
    readonly probes: ProbeRules;
  };
  readonly topology: { readonly hasDependencies: boolean; readonly scenariosSteerClients: boolean };
}

export class RunParts {
  readonly options: RunPhasesOptions;
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly workload: Workload;
  readonly recorder: Recorder;
  readonly decisions: DecisionLog;
  /** Replaced if a service turns out to be a job. */
  system: ResolvedSystem;

  /** Has every task of the run, except those of the executor. */
  readonly scope: TaskScope = new TaskScope();
  readonly members: Members = new Members();
  readonly nemesis: Nemesis;
  readonly activity: Activity;
  readonly readBack: ReadBack;
  readonly unsent: UnsentRequests;
  readonly scenarioLoad: ScenarioLoad | undefined;
  readonly threads: readonly ClientThread[];
  readonly outages: Outages;
  readonly watch: NodeWatch;
  readonly hangs: KnownHangs;
  readonly probes: WriteProbes;
  readonly convergenceWrites: ConvergenceWrites;

  phase: PhaseName | 'set-up' = 'set-up';
  /** Why the run was interrupted. */
  interrupted: string | undefined;
  /** The phases store here what each check returns, so a run that ends early keeps it. */
  readonly evidence: LivenessEvidence = {};
  /** The probes that a cluster has failed after a scenario. They count even if it has come back by the end. */
  failedWrites: readonly Probed[] | undefined;
  readonly failedTasks: FailedTask[] = [];
  readonly remarks: Set<string> = new Set();

  /** `failed`: the nemesis cannot go on. */
  constructor(options: RunPhasesOptions, { load, topology }: PartRules, failed: (error: Error) => void) {
    const { plan, cluster, system, workload, recorder, decisions } = options;
    const { clock } = cluster;
    this.options = options;
    this.plan = plan;
    this.cluster = cluster;
    this.clock = clock;
    this.workload = workload;
    this.recorder = recorder;
    this.decisions = decisions;
    this.system = this.members.applyTo(system);

    const nemesis = this.#createNemesis(failed);
    const activity = this.#watchActivity(load.distrustsNewStatuses);
    this.nemesis = nemesis;
    this.activity = activity;
    this.readBack = new ReadBack(plan, workload, clock, load);
    this.unsent = new UnsentRequests(plan, cluster);
    this.scenarioLoad = openScenarioLoad({ plan, workload, clock, system, rules: topology, loadFromMs: () => activity.loadFromMs });
    const threads = openThreads({
      ...options,
      rules: load,
      scenarioLoad: this.scenarioLoad,
      unsent: this.unsent,
      readBack: this.readBack,
      loadGate: nemesis.loadGate,
      note(note) {
        activity.attempt(String(note['node']), String(note['error']), Number(note['process']));
        options.note(note);
      },
    });
    this.threads = threads;
    this.outages = new Outages({ clock, rules: topology, plan: () => decisions.toPlan(), links: () => activity.links() });
    recorder.listen((event) => this.outages.event(event));
    this.watch = new NodeWatch(options, nemesis, this.scope, activity, this.outages);
    this.hangs = new KnownHangs({ plan, system, clock, nemesis, activity });
    this.probes = new WriteProbes({ plan, threads, activity, clock, rules: load.probes });
    const drawWrite = (thread: ClientThread) => this.probes.draw(thread);
    this.convergenceWrites = new ConvergenceWrites({ ...options, clock, threads, rules: load, drawWrite });
  }

  /** Records the beginning of a phase. Nothing follows `stop`. */
  enter(name: PhaseName, more: JsonObject = {}): void {
    if (this.phase === 'stop') return;
    this.phase = name;
    this.recorder.nemesis('phase', { name, ...more });
  }

  /** The evidence of the checks, with what the run has observed beside them. */
  wholeEvidence(): LivenessEvidence {
    const { recorder, activity, watch } = this;
    return {
      ...this.evidence,
      okCount: recorder.tally.ok,
      hasActed: recorder.hasChanged,
      hasAnswered: (node) => activity.hasAnswered(node),
      late: watch.late.all,
      failedTasks: this.failedTasks,
      statusException: watch.statusException,
    };
  }

  timeoutFactor(): number {
    return timeoutFactorOf(this.plan, this.options.violationFound() || this.failedWrites !== undefined);
  }

  startOptions(node: NodeId): StartOptions {
    const { args, config, variants } = this.plan.system;
    const timeoutFactor = this.phase === 'heal' && this.interrupted === undefined ? this.timeoutFactor() : 1;
    return { args, config, timeoutFactor, ...defined({ variant: variants[node] }) };
  }

  /** All threads must be idle. */
  awaitConvergence(): Task<Convergence> {
    const { plan, cluster, system } = this;
    const bound = { ...convergenceBound(plan, this.timeoutFactor()), extraMs: this.outages.backoffLeftMs() };
    return awaitConvergence({ cluster, system, asked: () => this.watch.fitNodes(), bound, whenApart: this.convergenceWrites.forCheck() });
  }

  awaitHealth(): Task {
    return awaitHealth(this.cluster, this.system, this.watch.fitNodes());
  }

  #createNemesis(failed: (error: Error) => void): Nemesis {
    const { plan, cluster, system, recorder, decisions } = this;
    // After several times this long without its leader, a cluster must have another one: the nemesis then expects a higher epoch.
    const failoverMaxMs = declaredTimingOf(system, plan.system.config)?.failoverMs[1];
    return createNemesis({
      plan: { ...plan, faults: decisions.scheduled },
      cluster,
      startOptions: (node) => this.startOptions(node),
      record: (f, value) => recorder.nemesis(f, value),
      failed,
      ...defined({ failoverMaxMs, epochName: leadingEpochName(system), faults: system.catalog.faults }),
      whoServes: (view) => whoServesWith(this.system, plan.system.config)(view),
      isNodeSilent: (node, found) => this.scope.run(this.#isNodeSilent(node), found),
      servedAtMs: () => this.activity.servedAtMs,
      isBackground: (id) => isInBackground(decisions.toPlan(), id),
    });
  }

  /** A node that has just answered a client is not asked, so that a fault on a busy node begins at once. */
  *#isNodeSilent(node: NodeId): Task<boolean> {
    const isAnswering = this.activity.hasRespondedSince(node, Math.max(0, this.clock.now() - JUST_ANSWERED_MS));
    if (isAnswering || this.evidence.togetherAtStart !== true) return false;
    return silentNodes(yield* askNodes(this.cluster, this.system, [node])).length > 0;
  }

  #watchActivity(distrustsNewStatuses: boolean): Activity {
    const { plan, cluster, system, workload, recorder } = this;
    const isReadOnly = readOnlyOperations(plan, workload);
    const { noteLoad } = disksOf(cluster);
    const activity = new Activity({
      plan,
      clock: cluster.clock,
      links: cluster.links,
      errors: clientRulesOf(system).errors,
      distrustsNewStatuses,
      leaders: () => this.nemesis.leaders(),
      isStopped: (node) => ['down', 'paused'].includes(cluster.state(node)),
      isReadOnly: ({ f, value }) => isReadOnly(f, value),
    });
    recorder.listen((event) => {
      if (this.phase === 'set-up' && event.process !== 'nemesis') activity.controlEvent(event);
      else activity.event(event);
      if (event.type === 'invoke' && this.phase === 'safety') noteLoad?.();
    });
    return activity;
  }
}
