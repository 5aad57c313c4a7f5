import { performance } from 'node:perf_hooks';
import { createSimulatedCluster, type SimulatedCluster, type Slices, withRealWorld } from '../cluster/simulated/index.ts';
import type { ModuleProcess } from '../cluster/simulated/programs/index.ts';
import {
  defined,
  type Finding,
  getOrInsert,
  type HistoryEvent,
  type Interruption,
  isClientEvent,
  isJsonObject,
  isTraced,
  type LoadEnd,
  type Ms,
  type NodeId,
  type NodeObservation,
  type Plan,
  type RunFigures,
  type RunVerdict,
  runsPrograms,
  type TraceItem,
} from '../core/index.ts';
import { DecisionLog } from '../nemesis/index.ts';
import { findingShape, type Secrets } from '../secrets/index.ts';
import { createRun, openRun, type RunWriter } from '../store/index.ts';
import { mapServices } from '../system/resolve.ts';
import type { CallRecorder } from './calls/call-recorder.ts';
import { Recorder } from './clients/recorder.ts';
import type { RunPhases } from './phases/drive.ts';
import { brokenResult, type RunPhasesResult } from './phases/phases-result.ts';
import { WARNINGS_MAX } from './phases/print-warning.ts';
import type { RunPhasesOptions } from './phases/run-parts.ts';
import { drivePhases } from './phases/run-phases.ts';
import { RunSystem } from './phases/run-system.ts';
import type { Expansion } from './plan/expand.ts';
import { inNewTask, programSimulator, providedModules } from './plan/programs.ts';
import { servicesInSimulation } from './plan/systems.ts';
import { secretsOf } from './record/declarations.ts';
import { stoppedOnViolation } from './record/load-watch.ts';
import { RunRecord } from './record/run-record.ts';
import type { AskGate } from './record/verdict.ts';
import { skippedPhases } from './skipped-run.ts';
import { limitInlining } from './v8-flags.ts';

export interface SimulatedRunOptions {
  readonly expansion: Expansion;
  /** The one command that repeats the run, given the run's folder if it is kept. */
  readonly reproduce: (dir: string | undefined) => string;
  /** A command that tests the same system in the same way if `--scenario` is added. Default: one that runs the stored plan. */
  readonly scenarioBase?: string | undefined;
  /** Write the run folder (plan, history, trace, events, verdict, report) under this results folder. Absent: nothing is written. */
  readonly root?: string;
  /** The last part of the folder's name, if it is not the plan's seed. */
  readonly folderSeed?: number;
  /** Receives a line for each event that the digest covers, in order. `replay` compares these lines. */
  readonly onEvent?: (line: string) => void;
  /** Receives the nodes' traces, as the checkers do. */
  readonly onTrace?: (item: TraceItem) => void;
  /** Receives what nodes report about themselves, each after the trace event that it comes from. */
  readonly onObservation?: (observation: NodeObservation) => void;
  /** Added to the notes of the verdict; may have several lines. */
  readonly note?: string;
  /** Called when the run has been checked. */
  readonly askGate?: AskGate;
  /** Becomes part of the figures. */
  readonly varied?: RunFigures['varied'];
  /** Receives the warnings of the system's client, when the run has ended. */
  readonly warn?: (message: string) => void;
  /** Ends the run in good order at the first certain finding. */
  readonly stopOnViolation?: boolean;
  /** Also checks the operations while the load runs, and ends it at the first certain finding. The final reads still follow. */
  readonly endsLoadOnViolation?: boolean | undefined;
  /** Receives certain findings while the run goes on. */
  readonly found?: ((checker: string, finding: Finding) => void) | undefined;
  /** That of a recorded run, to repeat it. */
  readonly loadEnd?: LoadEnd | undefined;
  /** That of a recorded run, to repeat it. */
  readonly interruption?: Interruption | undefined;
}

export interface SimulatedRun {
  /** Contains `digest`. Its outcome is `broken` if the harness failed. */
  readonly verdict: RunVerdict;
  /** With the faults that the run has added. */
  readonly plan: Plan;
  /** That of a long run with a folder is read from there at its first use. */
  readonly history: readonly HistoryEvent[];
  /** Events of the simulated world: deliveries, timers, disk calls. */
  readonly eventCount: number;
  readonly virtualMs: Ms;
}

/**
 * Runs a plan in the simulated world, from set-up to verdict, before this function returns. It uses no promise, no real timer, and nothing
 * else that could differ between two runs of the same plan. Throws `FaultlineError` only if the results folder cannot be written. For
 * a system of Node programs, see `inNewTask`.
 */
export function simulateRun(options: SimulatedRunOptions): SimulatedRun {
  const slices = slicesOfRun(options, () => undefined);
  for (;;) {
    const slice = slices.next();
    if (slice.done === true) return slice.value;
  }
}

/**
 * Gives the same run as `simulateRun`, but lets this thread take signals and messages meanwhile. Once `whyInterrupt` returns a reason, the
 * run ends gracefully. Await one such run before you begin the next.
 */
export async function simulateInterruptibly(
  options: SimulatedRunOptions,
  whyInterrupt: WhyInterrupt = () => undefined,
): Promise<SimulatedRun> {
  const slices = slicesOfRun(options, whyInterrupt);
  for (;;) {
    const slice = await inNewTask(undefined, () => slices.next());
    // A signal that came during the last slice must be seen before the caller begins another run.
    if (slice.done === true) return await inNewTask(undefined, () => slice.value);
  }
}

type WhyInterrupt = () => string | undefined;

function* slicesOfRun(options: SimulatedRunOptions, whyInterrupt: WhyInterrupt): Slices<SimulatedRun> {
  const { root, expansion, folderSeed } = options;
  limitInlining();
  if (root === undefined) return yield* new Simulation(options, undefined, whyInterrupt).run();
  const writer = createRun({
    root,
    plan: expansion.plan,
    startedAt: new Date(),
    ...defined({ seed: folderSeed }),
  });
  for (const warning of writer.warnings) options.warn?.(warning);
  try {
    return yield* new Simulation(options, writer, whyInterrupt).run();
  } finally {
    writer.close();
  }
}

class Simulation {
  readonly #options: SimulatedRunOptions;
  readonly #writer: RunWriter | undefined;
  readonly #plan: Plan;
  readonly #system: RunSystem;
  /** Only for a system of Node programs. */
  readonly #module: ModuleProcess | undefined;
  readonly #secrets: Secrets;
  readonly #logFilters = new Map<NodeId, (line: string, number: number) => string>();
  readonly #decisions: DecisionLog;
  readonly #record: RunRecord;
  readonly #wallStart = performance.now();
  #phases: RunPhases | undefined;
  #calls: CallRecorder | undefined;
  #findingCount = 0;
  readonly #warnings = new Set<string>();
  readonly #whyInterrupt: WhyInterrupt;
  /** Set once the run has been interrupted from outside. */
  #interruption: Interruption | undefined;

  constructor(options: SimulatedRunOptions, writer: RunWriter | undefined, whyInterrupt: WhyInterrupt) {
    const { workload, system, checkers } = options.expansion;
    const plan = Object.freeze({ ...options.expansion.plan });
    this.#options = options;
    this.#writer = writer;
    this.#whyInterrupt = whyInterrupt;
    this.#plan = plan;
    const { from } = plan.system;
    this.#module =
      from !== undefined && runsPrograms(system)
        ? new (programSimulator().ModuleProcess)(from, providedModules, servicesInSimulation(system))
        : undefined;
    this.#system = new RunSystem(
      plan,
      mapServices(system, (service) => this.#module?.bridge(service) ?? {}),
      workload,
    );
    this.#secrets = secretsOf(plan, system);
    this.#decisions = new DecisionLog(plan);
    this.#record = new RunRecord({
      decisions: this.#decisions,
      secrets: this.#secrets,
      workload: this.#system.workload,
      plan,
      checkers,
      writer,
      traced: isTraced(system),
      system: this.#system.system,
      found: (checker, finding) => this.#found(checker, finding),
      writeFailed: (error) => this.#phases?.fail(error),
    });
  }

  *run(): Slices<SimulatedRun> {
    try {
      return yield* this.#runToVerdict();
    } finally {
      this.#record.close();
    }
  }

  *#runToVerdict(): Slices<SimulatedRun> {
    const writer = this.#writer;
    const { onEvent, note, askGate, varied, reproduce, scenarioBase } = this.#options;
    // A replay masks its lines too, so they still equal the stored ones.
    const line = (original: string): void => {
      const text = this.#secrets.mask(original);
      this.#record.write((files) => files.event(text));
      onEvent?.(text);
    };
    const options = {
      plan: this.#plan,
      system: this.#system.system,
      pauses: true,
      filter: (text: string) => this.#secrets.maskLog(text),
      launched: this.#secrets.launched.bind(this.#secrets),
      ...(writer === undefined && onEvent === undefined ? {} : { onEvent: line }),
    };
    const module = this.#module;
    const cluster = !runsPrograms(options.system)
      ? createSimulatedCluster(options)
      : programSimulator().createProgramCluster({ ...options, module, onLog: (node, atMs, text) => this.#log(node, atMs, text) });
    const outcome = skippedPhases(this.#options.expansion) ?? this.#system.withFailure(yield* this.#phasesIn(cluster));
    for (const message of [...this.#warnings, ...(cluster.warnings?.() ?? [])]) this.#options.warn?.(this.#secrets.mask(message));
    const results = this.#record.results(outcome);
    for (const [name, { verdict, findings }] of Object.entries(results)) {
      const rules = [...new Set(findings.map(({ rule }) => rule))];
      cluster.journal.record(cluster.nowUs(), 'verdict', name, findings.length, [verdict, ...rules].join(' '));
    }
    const verdict = this.#record.conclude({
      outcome: note === undefined ? outcome : { ...outcome, remarks: [note, ...outcome.remarks] },
      results,
      durationMs: Math.round(cluster.nowUs() / 1000),
      wallMs: Math.round(performance.now() - this.#wallStart),
      digest: cluster.journal.digest(),
      interruption: this.#interruption,
      reproduce: reproduce(writer?.dir),
      scenarioBase,
      askGate,
      varied,
    });
    const plan = this.#decisions.toPlan();
    let history = this.#record.historyInMemory();
    return {
      verdict,
      plan,
      get history(): readonly HistoryEvent[] {
        history ??= writer === undefined ? [] : [...openRun(writer.dir, () => plan).history()];
        return history;
      },
      eventCount: cluster.eventCount(),
      virtualMs: cluster.nowUs() / 1000,
    };
  }

  *#phasesIn(cluster: SimulatedCluster): Slices<RunPhasesResult> {
    const { system, workload } = this.#system;
    const record = this.#record;
    const { onTrace, onObservation } = this.#options;
    this.#calls = record.recordCalls(cluster);
    cluster.observe({
      ...record.observer(),
      trace: (item) => {
        record.trace(item);
        if (item.kind === 'event') record.write((writer) => writer.trace(item.event));
        onTrace?.(item);
      },
    });
    const loadWatch = record.watchLoad({
      found: this.#options.found && ((checker, finding) => this.#show(checker, finding)),
      endsOnViolation: this.#options.endsLoadOnViolation,
      endLoad: (end) => this.#phases?.endLoad(end),
      inRealWorld: withRealWorld,
    });
    const options: RunPhasesOptions = {
      plan: this.#plan,
      cluster,
      system,
      workload,
      monotonicStartMs: 0,
      recorder: new Recorder(cluster.clock, [(event) => this.#event(cluster, event), (event) => loadWatch.event(event)]),
      observed: (observation) => {
        record.observation(observation);
        onObservation?.(observation);
      },
      note: (note) => record.note(note),
      warn: (message) => void (this.#warnings.size < WARNINGS_MAX && this.#warnings.add(message)),
      hide: (secret) => this.#secrets.hide(secret),
      recordCall: this.#calls?.client.bind(this.#calls),
      counts: record.counts,
      decisions: this.#decisions,
      violationFound: () => this.#findingCount > 0,
      endsOnViolation: this.#options.endsLoadOnViolation,
      acceptsFailure: record.acceptsFailure.bind(record),
      stoppedLists: record.stoppedLists.bind(record),
      hold: (release) => release(),
    };
    const begun = (phases: RunPhases): void => {
      this.#phases = phases;
      this.#system.endsWith(phases);
    };
    let result = brokenResult('the simulated cluster never ran', 'the run did not come to its end');
    drivePhases(options, begun, (ended) => {
      result = ended;
    });
    yield* cluster.rest();
    cluster.close(() => undefined);
    return result;
  }

  #event(cluster: SimulatedCluster, event: HistoryEvent): void {
    cluster.journal.record(cluster.nowUs(), 'history', '', event.index, serializeForDigest(event));
    this.#record.event(event);
    const { loadEnd, endsLoadOnViolation } = this.#options;
    if (event.index === loadEnd?.event) this.#phases?.endLoad(loadEnd);
    // A finding in a trace comes between two events. The load ends at the next one, which a replay can find again.
    if (endsLoadOnViolation === true && this.#findingCount > 0) this.#phases?.endLoad({ event: event.index, reason: stoppedOnViolation });
    if (this.#interruption === undefined) this.#interruptIfAsked(cluster, event);
  }

  /** Decides at an event of the history, which a replay can find again. */
  #interruptIfAsked({ clock }: SimulatedCluster, { index }: HistoryEvent): void {
    const recorded = this.#options.interruption;
    const reason = index === recorded?.event ? recorded.reason : this.#whyInterrupt();
    if (reason === undefined) return;
    this.#interruption = { event: index, reason };
    // Other listeners have yet to receive this event.
    clock.timer(0, () => this.#phases?.interrupt(reason));
  }

  #log(node: NodeId, atMs: Ms, line: string): void {
    const masked = getOrInsert(this.#logFilters, node, () => this.#secrets.openLogFilter(node))(line, 0);
    this.#record.write((writer) => writer.log(node, `[${atMs.toFixed(3)} ms] ${masked}`));
    this.#record.assertions.logLine(node, line, `the output of ${node}`);
    if (masked !== line) this.#record.logs.masked(node, undefined, line);
    this.#record.logs.logLine(node, masked, atMs);
  }

  #show(checker: string, finding: Finding): void {
    withRealWorld(() => this.#options.found?.(checker, this.#secrets.maskValue(finding, findingShape)));
  }

  #found(checker: string, finding: Finding): void {
    this.#findingCount += 1;
    this.#show(checker, finding);
    if (this.#options.stopOnViolation === true) this.#phases?.interrupt('a violation was found');
  }
}

/** The full content of an event, for the digest. The text of an operation is shorter than its JSON. */
function serializeForDigest(event: HistoryEvent): string {
  if (!isClientEvent(event)) return JSON.stringify(withoutBrokenLinks(event));
  const { time, process, type, f, key, value, node, error, seen } = event;
  const more = seen === undefined ? '' : ` seen ${JSON.stringify(seen)}`;
  return `${time} ${process} ${type} ${f} ${key === undefined ? '-' : JSON.stringify(key)} ${JSON.stringify(value)} ${node ?? '-'} ${error ?? '-'}${more}`;
}

/** The digests of stored runs do not cover the links that a reset broke. These follow from events that the digest does cover. */
function withoutBrokenLinks(event: HistoryEvent): unknown {
  const { f, value } = event;
  if (f !== 'fault-end' || !isJsonObject(value) || !isJsonObject(value['effect']) || !('connectionsReset' in value['effect'])) return event;
  const { broken: _, ...effect } = value['effect'];
  return { ...event, value: { ...value, effect } };
}
