/** Records the workload, and tries its points, the most different first, until the budget is used up. */
import { join } from 'node:path';
import { schedule } from '../campaign/index.ts';
import type { DiskError } from '../cluster/disk-model/index.ts';
import {
  badInput,
  type CrashFinding,
  type CrashKind,
  type CrashResult,
  getOrInsert,
  type Ms,
  mapValues,
  messageOf,
  type Shard,
} from '../core/index.ts';
import { Causes } from './causes.ts';
import { runControls } from './controls.ts';
import { keepFinding } from './kept-finding.ts';
import { type ProgramSpec, programOf } from './program.ts';
import type { CrashRecord, Model } from './record.ts';
import { seesSyncs } from './sandbox.ts';
import { type Crash, StateChecker } from './state-checker.ts';
import { Interrupted, Trials, type WorkloadRun } from './trials.ts';

/** The set-up and the workload may take this long, or as long as the budget. */
const WORKLOAD_LIMIT_MS: Ms = 120_000;
/** The time limit of a check until the controls have measured one, unless the workload took longer. */
const FIRST_LIMIT_MS: Ms = 20_000;
/** A kill leaves one state and a power cut several, so kills go through the points this many times as fast. */
const KILLS_AHEAD = 3;

export interface SearchOptions {
  readonly program: ProgramSpec;
  readonly kinds: readonly CrashKind[];
  readonly fileSystem: Model;
  /** Counts from the first crash. Failures are explained beyond it until there is one finding. */
  readonly budgetMs: Ms;
  /** The limit of a check. Default: measured. */
  readonly limitMs: Ms | undefined;
  readonly jobs: number;
  readonly shard: Shard | undefined;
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

export type CrashProgress = CrashResult & { readonly leftMs: Ms };

interface Task {
  readonly point: number;
  readonly kind: CrashKind;
  /** How many earlier points lie between operations of the same two classes. It is -1 for the first point after a class. */
  readonly rank: number;
  readonly isPostponed?: true;
}

/** The caller must be in namespaces of its own. Throws bad input if the workload fails, or the check fails without a crash. */
export async function searchCrashes(options: SearchOptions): Promise<CrashResult> {
  const { signal, budgetMs } = options;
  const trials = new Trials(programOf(options.program), options.work, options.fileSystem);
  const close = (): void => void trials.close();
  let search: Search | undefined;
  signal.addEventListener('abort', close);
  try {
    const limitMs = Math.max(WORKLOAD_LIMIT_MS, budgetMs);
    if (signal.aborted) throw new Interrupted();
    await trials.setUp(limitMs);
    const startMs = performance.now();
    const { record, failure } = await trials.runWorkload({ limitMs });
    requireUsable(record, failure, trials.program.isSystem);
    search = new Search(options, trials, record, performance.now() - startMs);
    await search.run();
    return search.result();
  } catch (error) {
    const result = search?.result() ?? { ...nothingTried, doubts: [] };
    // A finding counts, however the search has ended.
    if (!(error instanceof Interrupted) && result.findings.every(({ isConfirmed }) => isConfirmed === false)) throw error;
    const doubt = error instanceof Interrupted ? 'The search was interrupted.' : `The search ended early: ${messageOf(error)}`;
    return { ...result, doubts: [doubt, ...result.doubts] };
  } finally {
    signal.removeEventListener('abort', close);
    await trials.close();
  }
}

const nothingTried = { operations: 0, points: 0, coveredPoints: 0, coveredByKind: {}, states: 0, findings: [], notes: [] };

function requireUsable(record: CrashRecord, failure: string | undefined, isSystem: boolean): void {
  const what = isSystem ? 'expected the system to run without a fault, but the run' : '--run: expected exit code 0, but the workload';
  if (failure !== undefined) throw badInput('workload-failed', `${what} ${failure}`);
  if (isSystem || record.end === 0 || !record.isOutputBuffered) return;
  const advice = 'It probably buffers its output: flush it after each line, or start a C program with `stdbuf -oL`';
  throw badInput(
    'buffered-output',
    `--run: expected a line after each step, but the lines came in blocks, or after the last file operation. ${advice}`,
  );
}

class Search {
  readonly #options: SearchOptions;
  readonly #checker: StateChecker;
  readonly #causes: Causes;
  readonly #workloadLimitMs: Ms;
  readonly #points: readonly number[];
  readonly #covered: ReadonlyMap<CrashKind, Set<number>>;
  /** For each step of the workload, the first point at which a check hung. */
  readonly #hangs = new Map<number, number>();
  #queue: Task[] = [];
  readonly #findings: CrashFinding[] = [];
  #endMs = Number.POSITIVE_INFINITY;

  constructor(options: SearchOptions, trials: Trials, record: CrashRecord, workloadMs: Ms) {
    const { kinds, shard } = options;
    const { index, count } = shard ?? { index: 1, count: 1 };
    this.#options = options;
    this.#checker = new StateChecker(trials, record, options.limitMs ?? Math.max(FIRST_LIMIT_MS, workloadMs));
    this.#workloadLimitMs = 2 * trials.program.limitFor(workloadMs);
    const all = Array.from({ length: record.end === 0 ? 0 : record.end + 1 }, (_, point) => point);
    this.#points = all.filter((point) => record.isCrashPoint(point) && point % count === index - 1);
    this.#covered = new Map(kinds.map((kind) => [kind, new Set()]));
    this.#causes = new Causes({
      ...{ checker: this.#checker, kinds, workloadLimitMs: this.#workloadLimitMs },
      isOver: () => performance.now() > this.#endMs && this.#findings.some(({ isConfirmed }) => isConfirmed !== false),
      found: (example) => {
        const finding = keepFinding(join(options.folder, `finding-${this.#findings.length + 1}`), options.program, this.#checker, example);
        this.#findings.push(finding);
        options.found(finding);
      },
    });
  }

  async run(): Promise<void> {
    const { budgetMs, jobs, limitMs, kinds, signal, begun } = this.#options;
    begun(() => ({ ...this.result(), leftMs: Math.max(0, Math.min(budgetMs, this.#endMs - performance.now())) }));
    const { record, trials, doubts, notes } = this.#checker;
    if (record.end === 0) return void doubts.add('The workload changed nothing in its data folder.');
    trials.preferMemory(jobs * record.byteCount);
    const jobCount = await runControls(this.#checker, jobs, limitMs !== undefined);
    this.#endMs = performance.now() + budgetMs;
    this.#queue = orderTasks(record, this.#points, kinds);
    let begunCount = 0;
    await schedule((runningCount) => {
      const task = this.#queue[begunCount];
      if (task === undefined || runningCount >= jobCount) return undefined;
      if (signal.aborted) throw new Interrupted();
      if (performance.now() > this.#endMs) return undefined;
      begunCount += 1;
      return async () => {
        if (await this.#try(task)) this.#covered.get(task.kind)?.add(task.point);
      };
    });
    for (const [kind, { size }] of this.#covered) if (size + this.#findings.length === 0) doubts.add(`No point was tried with ${kind}.`);
    if (performance.now() > this.#endMs && this.result().coveredPoints < this.#points.length)
      notes.add('The budget ended before all points were tried. To try them, raise --budget.');
    if (this.#findings.some(({ loss }) => loss.length > 0) && !seesSyncs())
      notes.add('Without strace, calls of sync and syncfs are not seen. If the program relies on one, install strace and search again.');
  }

  result(): CrashResult {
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
    return (await this.#causes.explain(crash)) || (await this.#checker.check(crash)).verdict === 'valid';
  }

  /** A step of the workload is known by the number of bytes printed before it. */
  #stepAt(point: number): number {
    return this.#checker.record.linesAt(point).length;
  }

  /** Moves a task to the end of the queue. False if it has been moved before. */
  #postpone(task: Task): boolean {
    if (task.isPostponed === true) return false;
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
      // At the end, and at the write-back of a mapping, the program makes no call that could fail.
      if (run === undefined) return true;
      if (!run.isReached) {
        this.#checker.doubts.add('Some operations could not be made to fail, because the workload did not repeat them.');
        return false;
      }
      const state = run.record.stateAt(run.record.end);
      const result = await this.#checker.check({ point }, state);
      if (result.verdict === 'unknown') return false;
      if (result.verdict === 'invalid' && !(await this.#causes.explainError(point, error, state, result))) return false;
    }
    return true;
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
 * The order in which points are tried. A point lies between two operations, and each has a class like `write wal/*.log`. One point of each
 * pair of classes comes first, then a second of each pair, and so on. So rare work, like a first start or a compaction, is reached early.
 */
function orderTasks(record: CrashRecord, points: readonly number[], kinds: readonly CrashKind[]): Task[] {
  const classes = new Set<string>();
  const pairCounts = new Map<string, number>();
  const ranked = points.map((point) => {
    const before = record.classOf(point - 1);
    const pair = `${before}\n${record.classOf(point)}`;
    const rank = classes.has(before) ? (pairCounts.get(pair) ?? 0) : -1;
    classes.add(before);
    pairCounts.set(pair, (pairCounts.get(pair) ?? 0) + 1);
    return { point, rank };
  });
  ranked.sort((a, b) => a.rank - b.rank);
  const tasks = kinds.flatMap((kind) => ranked.map((task, i) => ({ ...task, kind, turn: kind === 'kill' ? i : KILLS_AHEAD * i })));
  return tasks.sort((a, b) => a.turn - b.turn);
}

/** The model `posix` keeps names in order, but POSIX also allows the losses of the default model. So a `posix` disk is tried with both. */
function modelsFor(model: Model): Model[] {
  if (typeof model !== 'object') return model === 'posix' ? [undefined, model] : [model];
  const withDefault = mapValues(model, (fileSystem) => (fileSystem === 'posix' ? undefined : fileSystem));
  return Object.values(model).includes('posix') ? [withDefault, model] : [model];
}
