/** Records the workload, and tries its points until the budget is used up: first those of its goals, and then the most different ones. */
import { join } from 'node:path';
import { schedule } from '../campaign/index.ts';
import type { DiskError } from '../cluster/disk-model/index.ts';
import { hostBootId } from '../cluster/namespaces/index.ts';
import {
  badInput,
  type CrashFinding,
  type CrashKind,
  type CrashResult,
  classOfCrash,
  consecutiveRanges,
  defined,
  type Goal,
  getOrInsert,
  isCrashViolation,
  type KnownFinding,
  type Ms,
  mapValues,
  matchesKnown,
  messageOf,
  ruleOfCrashAnomaly,
  type Shard,
} from '../core/index.ts';
import { busyJobsOf, jobLimitOf } from '../run/index.ts';
import { recordWithOwnBuffers, requireFlushedLines } from './buffering.ts';
import { Causes } from './causes.ts';
import { runControls } from './controls.ts';
import { Crossings, crossingAdvice, describeCrossing, recordWithCrossings } from './crossings.ts';
import { backgroundGoal, changeGoal, classAt, mappingGoal, pointGoals, REAL_KILLS_MIN, untriedKindGoals, writeBackGoal } from './goals.ts';
import { keepFinding } from './kept-finding.ts';
import { createCrashProgram, type ProgramSpec } from './program.ts';
import type { CrashRecord, State } from './record.ts';
import type { Model } from './replay.ts';
import { type Crash, StateChecker } from './state-checker.ts';
import { canMakeSystemCalls } from './system-calls.ts';
import { Interrupted, Trials, type WorkloadRun } from './trials.ts';

/** The set-up and the workload may take this long, or as long as the budget. */
const WORKLOAD_LIMIT_MS: Ms = 120_000;
/** The time limit of a check until the controls have measured one, unless the workload took longer. */
const FIRST_LIMIT_MS: Ms = 20_000;
/** A kill leaves one state and a power cut several, so kills go through the points this many times as fast. */
const KILLS_AHEAD = 3;
/** A program that writes to a mapping is run again and killed this often, because the record lacks the states between its writes. */
const REAL_KILLS = 24;
/** The multiples of these numbers, without their whole parts, fill a square evenly. */
const STEP_STRIDE = 0.754_877_666;
const SHARE_STRIDE = 0.569_840_291;
/** With `--jobs auto`, at most this many trials run for each core. They mostly wait for their nodes. */
const JOBS_PER_CORE_MAX = 8;

export interface SearchOptions {
  readonly program: ProgramSpec;
  readonly kinds: readonly CrashKind[];
  /** The kinds that a system does not promise to survive. A pass does not advise them. */
  readonly untolerated?: readonly CrashKind[];
  readonly fileSystem: Model;
  /** Counts from the first crash. Failures are explained beyond it until there is one finding. */
  readonly budgetMs: Ms;
  /** The limit of a check. Default: measured. */
  readonly limitMs: Ms | undefined;
  readonly jobs: number | 'auto';
  readonly shard: Shard | undefined;
  readonly known?: readonly KnownFinding[];
  /** Gets the folders of the findings. */
  readonly folder: string;
  /** A temporary folder, which the caller removes. */
  readonly work: string;
  /** Ends the search, which then returns what it has. */
  readonly signal: AbortSignal;
  /** Called once the workload is recorded. */
  readonly begun: (progress: () => CrashProgress) => void;
  readonly found: (finding: CrashFinding) => void;
}

type CrashProgress = CrashResult & { readonly leftMs: Ms };

interface Task {
  readonly point: number;
  /** `real-kill` has no point, and `rank` counts these tasks. */
  readonly kind: CrashKind | 'real-kill';
  /** How many earlier points lie between operations of the same two classes. It is negative for the points of the goals. */
  readonly rank: number;
  readonly isPostponed?: true;
}

/** The caller must be in namespaces of its own. Throws bad input if the workload fails, or the check fails without a crash. */
export async function searchCrashes(options: SearchOptions): Promise<CrashResult> {
  const { signal, budgetMs } = options;
  const bootId = options.kinds.includes('power-cut') ? undefined : hostBootId();
  const trials = new Trials(createCrashProgram(options.program), options.work, options.fileSystem, bootId);
  const close = (): void => void trials.close();
  let search: Search | undefined;
  signal.addEventListener('abort', close);
  try {
    const limitMs = Math.max(WORKLOAD_LIMIT_MS, budgetMs);
    if (signal.aborted) throw new Interrupted();
    await trials.setUp(limitMs);
    const startMs = performance.now();
    const run = await recordWithOwnBuffers(trials, limitMs, () => recordWithCrossings(trials, limitMs));
    const workloadMs = performance.now() - startMs;
    const { isSystem } = trials.program;
    const what = isSystem ? 'expected the system to run without a fault, but the run' : '--run: expected exit code 0, but the workload';
    const [crossing] = run.crossings;
    const hint = crossing === undefined ? '' : `\n${describeCrossing(crossing.path)} ${crossingAdvice}`;
    if (run.failure !== undefined) throw badInput('workload-failed', `${what} ${run.failure}${hint}`);
    search = new Search(options, trials, run, workloadMs);
    await search.run();
    return search.result();
  } catch (error) {
    const result = search?.result() ?? { ...nothingTried, doubts: [] };
    // A finding counts, however the search has ended.
    if (!(error instanceof Interrupted) && !result.findings.some(isCrashViolation)) throw error;
    const doubt = error instanceof Interrupted ? 'The search was interrupted.' : `The search ended early: ${messageOf(error)}`;
    return { ...result, doubts: [doubt, ...result.doubts] };
  } finally {
    signal.removeEventListener('abort', close);
    await trials.close();
  }
}

const nothingTried = { operations: 0, points: 0, coveredPoints: 0, coveredByKind: {}, states: 0, findings: [], notes: [] };

class Search {
  readonly #options: SearchOptions;
  readonly #checker: StateChecker;
  readonly #causes: Causes;
  readonly #crossings: Crossings;
  readonly #workloadLimitMs: Ms;
  readonly #points: readonly number[];
  readonly #covered: ReadonlyMap<CrashKind, Set<number>>;
  /** For each step of the workload, the first point at which a check hung. */
  readonly #hangs = new Map<number, number>();
  #queue: Task[] = [];
  readonly #findings: CrashFinding[] = [];
  readonly #failingPoints = new Set<number>();
  readonly #workloadGoals: Goal[];
  #controlGoals: readonly Goal[] = [];
  /** How many real kills have interrupted a running workload. Undefined if the search needs none. */
  #realKillCount: number | undefined;
  #endMs = Number.POSITIVE_INFINITY;

  constructor(options: SearchOptions, trials: Trials, run: WorkloadRun, workloadMs: Ms) {
    const { record, hasLeftProcesses } = run;
    const { kinds, shard } = options;
    const { index, count } = shard ?? { index: 1, count: 1 };
    this.#options = options;
    this.#crossings = new Crossings(run);
    this.#workloadGoals = [changeGoal(record)];
    if (hasLeftProcesses && !trials.program.isSystem) this.#workloadGoals.push(backgroundGoal);
    this.#checker = new StateChecker(trials, record, options.limitMs ?? Math.max(FIRST_LIMIT_MS, workloadMs));
    this.#workloadLimitMs = 2 * trials.program.limitFor(workloadMs);
    const all = Array.from({ length: record.end === 0 ? 0 : record.end + 1 }, (_, point) => point);
    this.#points = all.filter((point) => record.isCrashPoint(point) && point % count === index - 1);
    this.#covered = new Map(kinds.map((kind) => [kind, new Set()]));
    const writesMapping = all.some((point) => record.isMapped(point) && record.isCrashPoint(point));
    if (kinds.includes('kill') && index === 1 && writesMapping) this.#realKillCount = 0;
    this.#causes = new Causes({
      checker: this.#checker,
      kinds,
      workloadLimitMs: this.#workloadLimitMs,
      isOver: () => performance.now() > this.#endMs && this.#findings.some(isCrashViolation),
      isAccepted: (anomaly) => this.#knownEntryFor({ rule: ruleOfCrashAnomaly(anomaly), anomaly }) !== undefined,
      found: (example) => {
        if (this.#crossings.excuse(example)) return;
        const kept = keepFinding(join(options.folder, `finding-${this.#findings.length + 1}`), options.program, this.#checker, example);
        const entry = kept.isConfirmed === false ? undefined : this.#knownEntryFor(kept);
        const finding = { ...kept, ...defined({ knownReason: entry?.reason }) };
        if (example.record === undefined) this.#failingPoints.add(finding.point);
        this.#findings.push(finding);
        options.found(finding);
      },
    });
  }

  async run(): Promise<void> {
    const { budgetMs, jobs, limitMs, kinds, signal, begun } = this.#options;
    begun(() => ({ ...this.#progress(), leftMs: Math.max(0, Math.min(budgetMs, this.#endMs - performance.now())) }));
    const { record, trials, notes } = this.#checker;
    if (record.end === 0) return;
    const jobsMin = busyJobsOf(jobs);
    const jobsMax = jobs === 'auto' ? JOBS_PER_CORE_MAX * jobsMin : jobsMin;
    // Older kernels have no extended attributes on a tmpfs.
    if (!record.hasXattrs) trials.preferMemory(jobsMin * record.byteCount);
    const { isDisturbed, goals, lacksLines } = await runControls(this.#checker, jobsMin, limitMs !== undefined);
    if (!isDisturbed) trials.jobLimit = jobLimitOf(jobs, { least: jobsMin, most: jobsMax });
    this.#controlGoals = goals;
    if (lacksLines) return;
    if (!trials.program.isSystem) await requireFlushedLines(this.#checker, this.#workloadLimitMs);
    this.#endMs = performance.now() + budgetMs;
    this.#queue = orderTasks(record, this.#points, kinds, this.#realKillCount === undefined ? 0 : REAL_KILLS);
    let begunCount = 0;
    // A task that waits for the explanation of a failure takes no room.
    await schedule(() => {
      const task = this.#queue[begunCount];
      if (task === undefined || !trials.hasRoom) return undefined;
      if (signal.aborted) throw new Interrupted();
      if (performance.now() > this.#endMs) return undefined;
      begunCount += 1;
      return async () => {
        if (task.kind === 'real-kill') await this.#tryRealKill(task.rank);
        else if (await this.#try(task)) this.#covered.get(task.kind)?.add(task.point);
      };
    });
    if (performance.now() > this.#endMs && this.#progress().coveredPoints < this.#points.length)
      notes.add('The budget ended before all points were tried. To try them, raise --budget.');
    if (this.#findings.some(({ loss }) => loss.length > 0) && !canMakeSystemCalls())
      notes.add(
        'Calls of sync and syncfs were not seen, which needs Perl and Linux 5.0. If the program relies on one, a finding may be wrong.',
      );
  }

  result(): CrashResult {
    const { record } = this.#checker;
    const ofPoints = [...this.#covered].flatMap(([kind, covered]) => pointGoals(record, this.#points, kind, covered));
    const ofMapping = this.#realKillCount === undefined ? [] : [mappingGoal(this.#realKillCount)];
    if (this.#covered.has('power-cut') && record.hasWriteBackFrom(0)) ofMapping.push(writeBackGoal);
    const ofSearch = Number.isFinite(this.#endMs) ? [...ofPoints, ...ofMapping] : [];
    const ofKinds = untriedKindGoals(this.#options.kinds, this.#options.untolerated ?? []);
    const goals = [...this.#workloadGoals, ...this.#controlGoals, ...ofSearch, ...ofKinds];
    const failingPoints = consecutiveRanges([...this.#failingPoints].sort((a, b) => a - b));
    return { ...this.#progress(), ...(this.#findings.length > 0 && { failingPoints }), goals: [...this.#crossings.goals(), ...goals] };
  }

  #knownEntryFor(finding: Pick<CrashFinding, 'rule' | 'anomaly'>): KnownFinding | undefined {
    return this.#options.known?.find((entry) => matchesKnown(entry, classOfCrash(finding)));
  }

  #progress(): CrashResult {
    const { record, stateCount, doubts, notes } = this.#checker;
    const covered = [...this.#covered];
    return {
      operations: record.end,
      points: this.#points.length,
      coveredPoints: this.#points.filter((point) => covered.every(([, points]) => points.has(point))).length,
      coveredByKind: Object.fromEntries(covered.map(([kind, { size }]) => [kind, size])),
      states: stateCount,
      findings: [...this.#findings],
      doubts: [...doubts],
      notes: [...notes],
    };
  }

  /** Whether the point is covered. */
  async #try(task: Task): Promise<boolean> {
    const { point, kind, rank } = task;
    if (kind === 'io-error') return this.#tryErrors(point, rank);
    if (this.#causes.isExplained(point)) return true;
    // The points after a hang in the same step probably hang too, and would use up the budget.
    if (point > (this.#hangs.get(this.#stepAt(point)) ?? point) && this.#postpone(task)) return false;
    if (this.#options.kinds.includes('kill')) {
      const isCovered = await this.#tryCrash(task, { point });
      // Where a kill fails, a power cut would only show the same cause.
      if (kind === 'kill' || !isCovered || (await this.#checker.fails({ point }))) return isCovered;
    }
    return this.#tryPowerCuts(task);
  }

  /** Begins with the power cut that loses nothing. If that fails, the others would only show the same cause. */
  async #tryPowerCuts(task: Task): Promise<boolean> {
    const { point } = task;
    if (!(await this.#tryCrash(task, { point, losses: [] }))) return false;
    if (await this.#checker.fails({ point, losses: [] })) return true;
    for (const model of modelsFor(this.#options.fileSystem))
      for (const losses of this.#checker.record.cutsAt(point, model, (step) => this.#causes.isKnown(step)))
        if (performance.now() > this.#endMs || !(await this.#tryCrash(task, { point, losses, model }))) return false;
    return true;
  }

  /** Whether the crash passes the check, or its failure is explained. */
  async #tryCrash(task: Task, crash: Crash): Promise<boolean> {
    const { point } = crash;
    const { verdict, isTimeout } = await this.#checker.check(crash);
    if (verdict !== 'invalid') return verdict === 'valid';
    const isFurtherHang = isTimeout && getOrInsert(this.#hangs, this.#stepAt(point), () => point) !== point;
    if (isFurtherHang && this.#postpone(task)) return false;
    // The explanation may have raised the time limit, within which the check now passes.
    const isExplained = await this.#causes.explain(crash);
    if (isExplained && (await this.#checker.fails(crash))) this.#failingPoints.add(point);
    return isExplained || (await this.#checker.check(crash)).verdict === 'valid';
  }

  /** A step of the workload is known by the number of bytes printed before it. */
  #stepAt(point: number): number {
    return this.#checker.record.linesAt(point).length;
  }

  /** Moves a task to the end of the queue. False if it has been moved before, or a goal needs it. */
  #postpone(task: Task): boolean {
    if (task.isPostponed === true || task.rank < 0) return false;
    this.#queue.push({ ...task, isPostponed: true });
    return true;
  }

  /**
   * Makes the operation at this point fail. An operation that needs space can fail in two ways: the first point of its kind gets both
   * errors, and later ones alternate.
   */
  async #tryErrors(point: number, rank: number): Promise<boolean> {
    const errors: DiskError[] = this.#checker.record.stepOf(point)?.needsSpace === true ? ['ENOSPC', 'EIO'] : ['EIO'];
    for (const error of errors.filter((_, i) => rank <= 0 || i === rank % errors.length)) {
      const run = await this.#runWithError(point, error);
      // At the end, at a wait, a `sync` and the write-back of a mapping, the program makes no call that could fail.
      if (run === undefined) return true;
      if (!run.isReached) {
        this.#checker.doubts.add('Some operations could not be made to fail, because the workload did not repeat them.');
        return false;
      }
      if (!(await this.#tryAfterError({ point }, error, run.record.stateAt(run.record.end)))) return false;
      const cut = await this.#cutAfterError(point, run.record);
      if (cut !== undefined && !(await this.#tryAfterError({ point, losses: [] }, error, cut))) return false;
    }
    return true;
  }

  async #tryAfterError(crash: Crash, error: DiskError, state: State): Promise<boolean> {
    const result = await this.#checker.check(crash, state);
    return result.verdict === 'invalid' ? this.#causes.explainError(crash, error, state, result) : result.verdict === 'valid';
  }

  /**
   * A step that is acknowledged after an error may be complete but not durable, which only a power cut after its line shows. Undefined if
   * there is no such line, or if that power cut fails without the error too.
   */
  async #cutAfterError(point: number, failed: CrashRecord): Promise<State | undefined> {
    const { kinds, fileSystem } = this.#options;
    const { record, trials } = this.#checker;
    // The lines of a system differ from run to run, so the same step cannot be found again.
    if (trials.program.isSystem) return undefined;
    const printed = this.#stepAt(point);
    if (!kinds.includes('power-cut') || failed.output.length <= printed) return undefined;
    const cut = failed.fullCutAt(failed.pointAfter(printed), fileSystem);
    if (!failed.isCrashPoint(cut.point) || cut.losses.length === 0) return undefined;
    if (await this.#checker.fails(record.fullCutAt(record.pointAfter(printed), fileSystem))) return undefined;
    return failed.stateAt(cut.point, cut.losses, fileSystem);
  }

  async #tryRealKill(rank: number): Promise<void> {
    const { record, trials } = this.#checker;
    const moment = record.momentOf((0.5 + rank * STEP_STRIDE) % 1, (0.5 + rank * SHARE_STRIDE) % 1);
    const { record: killed, isReached } = await trials.together(() => trials.runWorkload({ moment, limitMs: this.#workloadLimitMs }));
    if (!isReached) return;
    const state = killed.stateAt(killed.end, [], undefined, killed.output.subarray(0, killed.output.lastIndexOf('\n') + 1));
    const result = await this.#checker.check({ point: record.end }, state);
    const isDecided = result.verdict === 'invalid' ? await this.#causes.explainKill(killed, state, result) : result.verdict === 'valid';
    if (isDecided) this.#realKillCount = (this.#realKillCount ?? 0) + 1;
  }

  /** Runs the workload again. If the operation does not come again on a file of that name, a second run ignores the name. */
  async #runWithError(point: number, error: DiskError): Promise<WorkloadRun | undefined> {
    const { record, trials } = this.#checker;
    const run = async (byName: boolean): Promise<WorkloadRun | undefined> => {
      const watch = record.watchFor(point, error, byName);
      return watch && trials.together(() => trials.runWorkload({ watch, limitMs: this.#workloadLimitMs }));
    };
    const first = await run(true);
    return first?.isReached === false ? run(false) : first;
  }
}

/**
 * The order in which points are tried. A point lies between two operations, and each has a class like `write wal/*.log`. The goals come
 * first: the last point, and one of each class, if possible after a line. Then follows one point of each pair of classes, a second of each
 * pair, and so on. So rare work, like a first start or a compaction, is reached early.
 */
function orderTasks(record: CrashRecord, points: readonly number[], kinds: readonly CrashKind[], realKillCount: number): Task[] {
  const hasLine = (point: number): number => Number(record.linesAt(point).length > 0);
  const preferred = points.toSorted((a, b) => hasLine(b) - hasLine(a)).reverse();
  const tasks = kinds.flatMap((kind) => {
    const ofGoals = new Set(new Map(preferred.map((point) => [classAt(record, point, kind), point])).values());
    const pairCounts = new Map<string, number>();
    const ranked = points.map((point) => {
      if (point === record.end || ofGoals.has(point)) return { point, kind, rank: point === record.end ? -2 : -1 };
      const pair = `${classAt(record, point, 'kill')}\n${record.classOf(point)}`;
      const rank = pairCounts.get(pair) ?? 0;
      pairCounts.set(pair, rank + 1);
      return { point, kind, rank };
    });
    const goalCount = ranked.filter(({ rank }) => rank < 0).length;
    const pace = kind === 'kill' ? 1 : KILLS_AHEAD;
    return ranked
      .sort((a, b) => a.rank - b.rank)
      .map((task, i) => ({ ...task, position: task.rank < 0 ? task.rank + task.point / (record.end + 1) : pace * (i - goalCount) }));
  });
  const realKills = Array.from({ length: realKillCount }, (_, rank) => ({ point: 0, kind: 'real-kill', rank }) as const);
  return [...tasks, ...realKills.map((task) => ({ ...task, position: task.rank < REAL_KILLS_MIN ? -Number.EPSILON : task.rank }))].sort(
    (a, b) => a.position - b.position,
  );
}

/** The model `posix` keeps the changes of one name in order, but POSIX also allows the losses of the default model. So a `posix` disk is tried with both. */
function modelsFor(model: Model): Model[] {
  if (typeof model !== 'object') return model === 'posix' ? [undefined, model] : [model];
  const withDefault = mapValues(model, (fileSystem) => (fileSystem === 'posix' ? undefined : fileSystem));
  return Object.values(model).includes('posix') ? [withDefault, model] : [model];
}
