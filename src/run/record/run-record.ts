import type { Cluster, ClusterObserver } from '../../cluster/index.ts';
import {
  type Checker,
  type CheckerResult,
  type CpuUse,
  type DynamicFaultsPlan,
  defined,
  FaultlineError,
  type Finding,
  type Goal,
  type GrowingSequence,
  type HistoryEvent,
  isQuery,
  type Ms,
  type NodeId,
  type NodeObservation,
  type Plan,
  type ResolvedSystem,
  type RunFigures,
  type RunSummary,
  type RunVerdict,
  type SilentLink,
  type StoppedLists,
  serviceOf,
  servicesOf,
  type TraceItem,
  toError,
  type Workload,
} from '../../core/index.ts';
import { type DeclaredSnapshots, knownReasonOf, StatusLog, withWitnessedResets } from '../../findings/index.ts';
import type { DecisionLog } from '../../nemesis/index.ts';
import { noteShape, observationShape, type Secrets, type Shape, verdictShape } from '../../secrets/index.ts';
import { openRun, type RunReader, type RunWriter, SpilledSequence } from '../../store/index.ts';
import { CallRecorder } from '../calls/call-recorder.ts';
import { Capture } from '../calls/capture.ts';
import { citedCalls, idsOfCalls } from '../calls/cited-calls.ts';
import { type LogTimes, timedLogLines } from '../calls/nearby-logs.ts';
import { AssertionCheck } from '../checks/assertion-check.ts';
import { checkCrashes, withUnclearExit } from '../checks/crash-check.ts';
import { KnownFailures } from '../checks/known-failures.ts';
import { LogCheck } from '../checks/log-check.ts';
import { openCheckers, type RunCheckers } from '../checks/open-checkers.ts';
import { ProcessCrashes } from '../checks/process-crashes.ts';
import { withSilentNodes } from '../checks/silent-nodes.ts';
import { TraceCheck } from '../checks/trace-check.ts';
import { judgeGoals } from '../goals/goal.ts';
import { LoadCounter } from '../goals/load-counts.ts';
import { runGoals } from '../goals/run-goals.ts';
import { kindOf } from '../kinds/index.ts';
import type { RunPhasesResult } from '../phases/phases-result.ts';
import { isUnavailable } from '../phases/unavailable.ts';
import { isDurabilityAssumed } from '../plan/scenarios.ts';
import { readOnlyOperations } from '../plan/systems.ts';
import { LoadWatch, type LoadWatchOptions } from './load-watch.ts';
import { logTimesOf } from './log-times.ts';
import { areTracesMasked } from './masked-run.ts';
import { type AskGate, buildVerdict, summarize } from './verdict.ts';
import { buildReport } from './write-report.ts';

/** For each node. */
const STATUSES_IN_MEMORY_MAX = 4096;

interface RunRecordOptions {
  readonly plan: Plan;
  /** Absent for a stored run, whose plan has them all. */
  readonly decisions?: DecisionLog;
  readonly workload: Pick<Workload, 'model' | 'operations'>;
  /** Whether the nodes write traces. */
  readonly traced: boolean;
  readonly checkers: readonly Checker[];
  /** The system whose nodes run. Absent for a stored run: its traces can no longer be compared with messages and files. */
  readonly system?: ResolvedSystem;
  /** Receives each certain finding while the run goes on, unless it is known. */
  readonly found?: (checker: string, finding: Finding) => void;
  /** Absent: nothing is stored. */
  readonly writer?: RunWriter | undefined;
  /** The folder whose disk holds the older part of a long history. Default: that of `writer`. Without either, it stays in memory. */
  readonly spillDir?: string;
  /** Masked in everything that is stored or shown. Checkers get the original values: masking would make different values equal. */
  readonly secrets: Secrets;
  /** Called once, if a file cannot be written. After that, nothing more is written. */
  readonly writeFailed?: (error: Error) => void;
}

/** What `conclude` needs beyond the record. */
interface EndedRun {
  readonly outcome: RunPhasesResult;
  readonly results: Readonly<Record<string, CheckerResult>>;
  readonly durationMs: Ms;
  /** The real time that a simulated run took. */
  readonly wallMs?: Ms;
  readonly cpu?: CpuUse | undefined;
  readonly starvation?: RunVerdict['starvation'];
  readonly digest?: string;
  readonly interruption?: RunVerdict['interruption'];
  readonly varied?: RunFigures['varied'];
  readonly systemVersion?: string;
  readonly images?: RunSummary['images'];
  readonly restarts?: RunSummary['restarts'];
  /** The command that repeats the run. */
  readonly reproduce: string;
  readonly scenarioBase?: string | undefined;
  /** Called when the run has been checked. */
  readonly askGate?: AskGate | undefined;
  /** Absent for a simulated run. */
  readonly logTimeOf?: LogTimes;
  /** A pass is not stored. */
  readonly isBrief?: boolean | undefined;
}

/**
 * Records and checks one run, in either world or from its files. Each event is written to its file first, and then passed to the checkers.
 * The caller closes the record.
 */
export class RunRecord {
  readonly history: GrowingSequence<HistoryEvent>;
  readonly statuses: StatusLog = new StatusLog(() => this.#newSequence(STATUSES_IN_MEMORY_MAX));
  readonly counts: LoadCounter;
  readonly assertions: AssertionCheck;
  readonly logs: LogCheck;
  readonly #options: RunRecordOptions;
  readonly #checkers: RunCheckers;
  readonly #traceCheck: TraceCheck | undefined;
  readonly #knownFailures: KnownFailures;
  readonly #processCrashes = new ProcessCrashes();
  readonly #spilled: SpilledSequence<unknown>[] = [];
  readonly #startedAt = new Date();
  #calls: CallRecorder | undefined;
  #canWrite: boolean;
  /** Errors in the logs and ends of processes that are no findings. */
  #logRemarks: readonly string[] = [];
  #goals: readonly Goal[] = [];
  #scenarios: RunPhasesResult['scenarios'];

  constructor(options: RunRecordOptions) {
    const { workload, traced, checkers } = options;
    const found = (checker: string, finding: Finding): void => {
      if (knownReasonOf({ checker, finding }, options.plan) === undefined) options.found?.(checker, finding);
    };
    const plan = options.decisions?.planForCheckers() ?? options.plan;
    this.#options = options;
    this.history = this.#newSequence();
    this.#knownFailures = new KnownFailures(options.plan);
    this.#canWrite = options.writer !== undefined;
    this.counts = new LoadCounter(readOnlyOperations(plan, workload), workload.operations, (f) => !isQuery(plan, f));
    this.#checkers = openCheckers({ plan, model: workload.model, traced, checkers, found, recorded: this.history });
    const sometimes = options.system?.services.flatMap(({ observation }) => observation.sometimes ?? []) ?? [];
    this.assertions = new AssertionCheck(sometimes, (finding) => found('assertions', finding));
    const observationOf = (node: NodeId) => options.system && serviceOf(options.system, node).observation;
    this.logs = new LogCheck(
      (node) => observationOf(node)?.logPatterns,
      (node) => observationOf(node)?.snapshotPattern,
    );
    if (options.system === undefined || !traced) return;
    this.#traceCheck = new TraceCheck({ plan, system: options.system, found: (finding) => found('trace', finding) });
  }

  event(event: HistoryEvent): void {
    this.write((writer) => {
      const { stored, isUnmasked } = this.#options.secrets.eventToStore(event);
      if (isUnmasked) writer.withholdHistory();
      writer.history(stored);
    });
    this.history.push(event);
    this.counts.history(event);
    this.#checkers.history(event);
    this.#traceCheck?.rebuilds.note(event);
  }

  trace(item: TraceItem): void {
    this.#traceCheck?.trace(item);
    this.assertions.trace(item);
    this.#checkers.trace(item);
  }

  /** What the cluster sees of its nodes. */
  observer(): ClusterObserver {
    return {
      ...this.#processCrashes.observer(),
      trace: (item) => this.trace(item),
      sent: (link, frame) => this.#traceCheck?.sent(link, frame),
      ended: (read) => this.#traceCheck?.ended(read),
    };
  }

  /** Begins to record the traffic, if the run is stored and its findings cite calls. */
  recordCalls({ clock, links }: Pick<Cluster, 'clock' | 'links'>): CallRecorder | undefined {
    const { plan, writer } = this.#options;
    if (writer === undefined || !kindOf(plan).load.recordsTraffic) return undefined;
    this.#calls = new CallRecorder(new Capture(writer.dir, () => clock.now()), links);
    return this.#calls;
  }

  note(note: Parameters<RunWriter['note']>[0]): void {
    this.write((writer) => writer.note(this.#masked(note, noteShape)));
  }

  observation(observation: NodeObservation): void {
    this.write((writer) => writer.observation(this.#masked(observation, observationShape)));
    this.statuses.add(observation);
    this.#checkers.observation(observation);
  }

  /** The caller passes each event to the watch, after `event`. */
  watchLoad(options: Omit<LoadWatchOptions, 'plan' | 'dir' | 'checkEarly'>): LoadWatch {
    const { plan, writer } = this.#options;
    return new LoadWatch({ ...options, plan, dir: writer?.dir, checkEarly: () => this.#checkers.checkEarly() });
  }

  get checkersOfTraces(): readonly string[] {
    return this.#checkers.ofTraces;
  }

  /** Ends the checkers of the plan, and returns their results. */
  checkerResults(): Record<string, CheckerResult> {
    const { system } = this.#options;
    const results = this.#checkers.finish();
    if (system?.catalog.noteOn === undefined) return results;
    const noted = (finding: Finding): Finding => ({ ...finding, ...defined({ note: system.catalog.noteOn?.(finding) }) });
    return Object.fromEntries(Object.entries(results).map(([name, result]) => [name, { ...result, findings: result.findings.map(noted) }]));
  }

  /** Whether known findings explain why the nodes have not recovered. `silentLinks`: only after queries, whose answers then count too. */
  acceptsFailure(liveness: CheckerResult, silentLinks?: readonly SilentLink[]): boolean {
    if (this.#options.plan.known === undefined) return false;
    return this.#knownFailures.accept({ ...(silentLinks && this.#checkInvariants(silentLinks)), liveness });
  }

  /** The operations of the queries whose lists would leave the run inconclusive, because they have stopped growing. */
  stoppedLists(silentLinks: readonly SilentLink[]): readonly string[] {
    const data = this.#checkInvariants(silentLinks)['invariants']?.data as Partial<StoppedLists> | undefined;
    return data?.stoppedLists ?? [];
  }

  /** The result of a run that ends here. */
  #checkInvariants(silentLinks: readonly SilentLink[]): Record<string, CheckerResult> {
    const { workload, checkers } = this.#options;
    const interim = openCheckers({
      plan: this.#executedPlan(),
      model: workload.model,
      traced: false,
      checkers: checkers.filter(({ name }) => name === 'invariants'),
      recorded: this.history,
      found: () => undefined,
    });
    for (const event of this.history) interim.history(event);
    const now = { index: this.history.length, time: this.history.at(-1)?.time ?? 0 };
    interim.history({ ...now, process: 'nemesis', type: 'info', f: 'phase', value: { name: 'stop', silentLinks } });
    return interim.finish();
  }

  /** The results of all checks. Called once, after the phases. */
  results(outcome: RunPhasesResult): Record<string, CheckerResult> {
    const { liveness, deaths, faults, broken, goals = [], scenarios, unclearExit } = outcome;
    this.#scenarios = scenarios;
    if (outcome.isSkipped === true) {
      this.#goals = goals;
      return {};
    }
    const notStarted = broken instanceof FaultlineError && broken.failedNode !== undefined ? [broken.failedNode] : [];
    const ofProcesses = this.#processCrashes.conclude(outcome, this.history);
    const failed = [...deaths, ...notStarted, ...ofProcesses.failed];
    const hasSeveralServices = servicesOf(this.#options.plan.system).length > 1;
    const logged = this.logs.conclude({
      faults,
      history: this.history,
      failed,
      dir: this.#options.writer?.dir,
      hasSeveralServices,
    });
    this.#logRemarks = [...ofProcesses.remarks, ...logged.remarks];
    this.#goals = [...runGoals(this.#executedPlan(), faults, this.counts, isUnavailable(liveness), this.history), ...goals];
    const others = [...ofProcesses.findings, ...logged.findings];
    const crashes = checkCrashes(deaths, faults, this.history, others, hasSeveralServices ? this.#options.plan : undefined);
    return this.#knownFailures.addTo({
      ...this.checkerResults(),
      liveness: withSilentNodes(liveness, this.#executedPlan(), faults, this.history),
      crashes: withUnclearExit(crashes, unclearExit ?? ofProcesses.unclearExit),
      ...defined({ trace: this.#traceCheck?.result(), assertions: this.assertions.result() }),
      vacuity: judgeGoals(this.#goals, faults, this.counts.okDuringFaults),
    });
  }

  /**
   * Returns the verdict, and stores it with the report. A run whose verdict or report cannot be written is `broken`; the results of its
   * checkers are kept.
   */
  conclude({ outcome, askGate, isBrief, logTimeOf, ...ended }: EndedRun): RunVerdict {
    const { writer, secrets, system } = this.#options;
    const plan = this.#executedPlan();
    const { faults, interrupted, loadEnd } = outcome;
    // What the system itself has logged tells most.
    const remarks = [...this.#logRemarks, ...outcome.remarks];
    const verdictWith = (broken: Error | undefined): RunVerdict => {
      const verdict = buildVerdict({
        plan,
        startedAt: this.#startedAt,
        history: this.history,
        faults,
        goals: this.#goals,
        remarks,
        ...ended,
        scenarios: this.#scenarios,
        service: outcome.service,
        statuses: this.statuses,
        snapshots: this.#declaredSnapshots(),
        isDurabilityAssumed: system !== undefined && isDurabilityAssumed(system, plan),
        ...defined({ dir: writer?.dir, broken, interrupted, loadEnd, sometimes: this.assertions.sometimes() }),
        isReadOnly: readOnlyOperations(plan, this.#options.workload),
      });
      return this.#masked({ ...verdict, ...askGate?.(summarize(verdict)) }, verdictShape);
    };
    const verdict = verdictWith(outcome.broken);
    if (writer === undefined || (isBrief && verdict.outcome === 'pass')) return verdict;
    try {
      if (plan.aims !== undefined) writer.plan(verdict.outcome === 'violation' ? asConfirmed(plan, plan.aims) : plan);
      writer.releaseTraces(() => areTracesMasked(writer.traceFolder, secrets));
      writer.verdict(verdict);
      const reader = openRun(writer.dir, () => plan);
      if (logTimeOf !== undefined) writer.logTimes(logTimesOf(reader, logTimeOf));
      const explained = this.#withCalls(verdict, reader, logTimeOf);
      const history = secrets.isEmpty ? this.history : reader.history();
      writer.report(buildReport({ plan, verdict: explained, history, reader, secrets }));
      return this.#withoutUnwantedTraces(explained);
    } catch (error) {
      const unreported: RunVerdict = { ...verdictWith(outcome.broken ?? toError(error)), noReport: true };
      // If only the report failed, the stored verdict must not remain a pass.
      this.write(() => writer.verdict(unreported));
      return unreported;
    }
  }

  #declaredSnapshots(): DeclaredSnapshots {
    const faults = Object.entries(this.#options.system?.catalog.faults ?? {});
    const faultKinds = faults.filter(([, { purpose }]) => purpose === 'snapshot').map(([kind]) => kind);
    return { faultKinds, linesAtMs: this.logs.snapshotLinesAtMs };
  }

  /** The verdict says so before the files go, so that no reader takes them for missing. */
  #withoutUnwantedTraces(verdict: RunVerdict): RunVerdict {
    const { plan, writer } = this.#options;
    const hasPassed = verdict.outcome === 'pass' && verdict.missedLimits === undefined && verdict.findings === undefined;
    if (plan.traces !== 'retain-on-failure' || !hasPassed) return verdict;
    const discarded: RunVerdict = { ...verdict, discarded: true };
    writer?.verdict(discarded);
    writer?.discardTraces();
    return discarded;
  }

  /** After this, a long history can only be read from the run's folder. */
  close(): void {
    this.#calls?.close();
    for (const sequence of this.#spilled) sequence.close();
  }

  /** Undefined if a part of the history has left the memory. */
  historyInMemory(): readonly HistoryEvent[] | undefined {
    return this.history instanceof SpilledSequence ? this.history.inMemory() : [...this.history];
  }

  #newSequence<Item>(inMemoryMax?: number): GrowingSequence<Item> {
    const dir = this.#options.spillDir ?? this.#options.writer?.dir;
    if (dir === undefined) return [];
    const sequence = new SpilledSequence<Item>(dir, inMemoryMax);
    this.#spilled.push(sequence);
    return sequence;
  }

  /** Stores the traffic of the calls that findings cite, and the verdict with what that traffic shows. */
  #withCalls(verdict: RunVerdict, reader: RunReader, logTimeOf: LogTimes | undefined): RunVerdict {
    const { plan, writer, secrets } = this.#options;
    if (this.#calls === undefined) return verdict;
    const calls = citedCalls(verdict.results, this.history, plan.load.concurrency);
    if (calls.length === 0) return verdict;
    const logLines = timedLogLines(reader.logs(), logTimeOf);
    const stories = this.#calls.stories({ calls, ids: idsOfCalls(this.history), logLines, secrets });
    writer?.calls(stories);
    const explained = { ...verdict, results: withWitnessedResets(verdict.results, stories, verdict.faults) };
    writer?.verdict(explained);
    return explained;
  }

  #executedPlan(): Plan {
    return this.#options.decisions?.toPlan() ?? this.#options.plan;
  }

  #masked<T>(value: T, shape: Shape): T {
    return this.#options.secrets.maskValue(value, shape);
  }

  /** A failure breaks the run instead of being thrown, because a simulated node that caused the write would seem to have crashed. */
  write(write: (writer: RunWriter) => void): void {
    const { writer, writeFailed } = this.#options;
    if (!this.#canWrite || writer === undefined) return;
    try {
      write(writer);
    } catch (error) {
      this.#canWrite = false;
      writeFailed?.(toError(error));
    }
  }
}

/** A plan that has failed with today's scenarios is a regression test again. */
function asConfirmed(plan: Plan, { isMigrated: _, ...aims }: DynamicFaultsPlan): Plan {
  return { ...plan, aims };
}
