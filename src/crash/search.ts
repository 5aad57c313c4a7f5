/** Records the workload, and tries its points, the most different first, until the budget is used up. */
import { join } from 'node:path';
import type { Watch } from '../cluster/fuse/index.ts';
import {
  badInput,
  type CrashFinding,
  type CrashKind,
  type CrashResult,
  getOrInsert,
  type Ms,
  type Shard,
  type System,
} from '../core/index.ts';
import { Causes } from './causes.ts';
import { keepFinding } from './kept-finding.ts';
import { type SubjectSpec, subjectOf } from './program.ts';
import type { CrashRecord, Loss, Model } from './record.ts';
import { seesSyncs } from './sandbox.ts';
import { Prober } from './state-checker.ts';
import { Interrupted, isFailure, Trials, type Verdict } from './trials.ts';

/** The set-up and the workload may take this long, or as long as the budget. */
const WORKLOAD_LIMIT_MS: Ms = 120_000;
/** A third of the time that the first check may take, if the workload was quicker. */
const FIRST_LIMIT_MS: Ms = 20_000;
const KILLS_AHEAD = 3;

export interface SearchOptions {
  readonly subject: SubjectSpec;
  readonly kinds: readonly CrashKind[];
  readonly fileSystem: System['fileSystem'];
  /** Counts from the first crash. The first failure is still explained after it. */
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
  /** How many earlier points lie between operations of the same two classes. */
  readonly rank: number;
  readonly isPostponed?: true;
}

/** The caller must be in namespaces of its own. Throws bad input if the workload fails, or the check fails without a crash. */
export async function searchCrashes(options: SearchOptions): Promise<CrashResult> {
  const { signal, budgetMs } = options;
  const trials = new Trials(subjectOf(options.subject), options.work, options.fileSystem);
  const close = (): void => void trials.close();
  let search: Search | undefined;
  signal.addEventListener('abort', close);
  try {
    const limitMs = Math.max(WORKLOAD_LIMIT_MS, budgetMs);
    if (signal.aborted) throw new Interrupted();
    await trials.setUp(limitMs);
    const startMs = performance.now();
    const { record, failure } = await trials.runWorkload({ limitMs });
    requireUsable(record, failure, trials.subject.isSystem);
    search = new Search(options, trials, record, performance.now() - startMs);
    await search.run();
    return search.result();
  } catch (error) {
    const result = search?.result() ?? { ...nothingTried, doubts: [] };
    // A finding counts, however the search has ended.
    if (!(error instanceof Interrupted) && result.findings.every(({ isConfirmed }) => isConfirmed === false)) throw error;
    const doubt = error instanceof Interrupted ? 'The search was interrupted.' : `The search ended early: ${(error as Error).message}`;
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
  readonly #prober: Prober;
  readonly #causes: Causes;
  readonly #workloadLimitMs: Ms;
  readonly #points: readonly number[];
  readonly #covered: ReadonlyMap<CrashKind, Set<number>>;
  /** For each step of the workload, the first point at which a check hung. A step is known by the number of bytes printed before it. */
  readonly #hangs = new Map<number, number>();
  readonly #queue: Task[] = [];
  readonly #findings: CrashFinding[] = [];
  #endMs = Number.POSITIVE_INFINITY;

  constructor(options: SearchOptions, trials: Trials, record: CrashRecord, workloadMs: Ms) {
    const { kinds, shard: { index, count } = { index: 1, count: 1 } } = options;
    this.#options = options;
    this.#prober = new Prober(trials, record, options.limitMs ?? Math.max(FIRST_LIMIT_MS, workloadMs));
    this.#workloadLimitMs = 2 * trials.subject.limitFor(workloadMs);
    const all = Array.from({ length: record.end === 0 ? 0 : record.end + 1 }, (_, point) => point);
    this.#points = all.filter((point) => record.isCrashPoint(point) && point % count === index - 1);
    this.#covered = new Map(kinds.map((kind) => [kind, new Set()]));
    this.#causes = new Causes({
      ...{ prober: this.#prober, kinds, workloadLimitMs: this.#workloadLimitMs },
      isOver: () => performance.now() > this.#endMs && this.#findings.some(({ isConfirmed }) => isConfirmed !== false),
      found: (example) => {
        const finding = keepFinding(join(options.folder, `finding-${this.#findings.length + 1}`), options.subject, this.#prober, example);
        this.#findings.push(finding);
        options.found(finding);
      },
    });
  }

  async run(): Promise<void> {
    const { budgetMs, jobs, limitMs, begun } = this.#options;
    begun(() => ({ ...this.result(), leftMs: Math.max(0, Math.min(budgetMs, this.#endMs - performance.now())) }));
    if (this.#prober.record.end === 0) return void this.#prober.doubts.add('The workload changed nothing in its data folder.');
    this.#prober.trials.preferMemory(jobs * this.#prober.record.byteCount);
    const jobCount = await this.#prober.tryControls(jobs, limitMs !== undefined);
    this.#endMs = performance.now() + budgetMs;
    for (const task of this.#tasks()) this.#queue.push(task);
    let next = 0;
    const work = async (): Promise<void> => {
      for (let task = this.#queue[next++]; task !== undefined; task = this.#queue[next++]) {
        // States that are known take no turn of the event loop, which signals and the progress need.
        await new Promise(setImmediate);
        if (this.#options.signal.aborted) throw new Interrupted();
        if (performance.now() > this.#endMs) return;
        if (await this.#try(task)) this.#covered.get(task.kind)?.add(task.point);
      }
    };
    await Promise.all(Array.from({ length: jobCount }, work));
    const { doubts, notes } = this.#prober;
    for (const [kind, { size }] of this.#covered) if (size + this.#findings.length === 0) doubts.add(`No point was tried with ${kind}.`);
    if (performance.now() > this.#endMs && this.result().coveredPoints < this.#points.length)
      notes.add('The budget ended before all points were tried. To try them, raise --budget.');
    if (this.#findings.some(({ loss }) => loss.length > 0) && !seesSyncs())
      notes.add('Without strace, calls of sync and syncfs are not seen. If the program relies on one, install strace and search again.');
  }

  result(): CrashResult {
    const { record, stateCount, doubts, notes } = this.#prober;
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

  /** By rank, so a first start and maintenance come early. Among the first of each pair of classes, those with a new class come first. */
  #tasks(): Task[] {
    const { record } = this.#prober;
    const counts = new Map<string, number>();
    const count = (key: string): number => (counts.set(key, (counts.get(key) ?? 0) + 1).get(key) ?? 1) - 1;
    const ranked = this.#points.map((point) => {
      const [before, after] = [record.classOf(point - 1), record.classOf(point)];
      const isNew = count(before) === 0;
      return { point, rank: count(`${before}\n${after}`) - (isNew ? 0.5 : 0) };
    });
    ranked.sort((a, b) => a.rank - b.rank);
    // A kill is a single state, so kills run ahead of the other kinds.
    const turnOf = (kind: CrashKind, i: number): number => (kind === 'kill' ? i : KILLS_AHEAD * i);
    const tasks = this.#options.kinds.flatMap((kind) => ranked.map((task, i) => ({ ...task, kind, turn: turnOf(kind, i) })));
    return tasks.sort((a, b) => a.turn - b.turn);
  }

  /** Whether the point is covered. */
  async #try(task: Task): Promise<boolean> {
    const { point, kind, rank, isPostponed = false } = task;
    const prober = this.#prober;
    if (kind === 'io-error') return this.#tryErrors(point, rank);
    if (this.#causes.isExplained(point)) return true;
    // The points after a hang in the same step probably hang too, and would use up the budget.
    const step = prober.record.linesAt(point).length;
    const postpone = (): boolean => !isPostponed && this.#queue.push({ ...task, isPostponed: true }) > 0;
    if (point > (this.#hangs.get(step) ?? point) && postpone()) return false;
    const settle = async (losses?: readonly Loss[], model?: Model): Promise<boolean> => {
      const crash = { point, losses, model };
      const verdict = await prober.probe(crash);
      if (!isFailure(verdict)) return verdict.status === 'pass';
      if (verdict.status === 'late' && getOrInsert(this.#hangs, step, () => point) !== point && postpone()) return false;
      return (await this.#causes.explain(crash)) || (await prober.probe(crash)).status === 'pass';
    };
    if (this.#options.kinds.includes('kill')) {
      const isCovered = await settle();
      // Where a kill fails, a power cut would only show the same cause.
      if (kind === 'kill' || !isCovered || (await prober.fails({ point }))) return isCovered;
    }
    if (!(await settle([]))) return false;
    if (await prober.fails({ point, losses: [] })) return true;
    // The model `posix` keeps names in order, but POSIX also allows the losses of the default model.
    const { fileSystem } = this.#options;
    for (const model of fileSystem === 'posix' ? [undefined, fileSystem] : [fileSystem])
      for (const losses of prober.record.cutsAt(point, model, (step) => this.#causes.isKnown(step)))
        if (performance.now() > this.#endMs || !(await settle(losses, model))) return false;
    return true;
  }

  /** Runs the workload again, and fails the operation at this point. If it needs space, the first of its kind gets both errors, and later ones alternate. */
  async #tryErrors(point: number, rank: number): Promise<boolean> {
    const prober = this.#prober;
    const { record, trials } = prober;
    const both: Watch['effect'][] = record.stepOf(point)?.needsSpace === true ? ['ENOSPC', 'EIO'] : ['EIO'];
    for (const error of both.filter((_, i) => rank <= 0 || i === rank % both.length)) {
      const run = async (byName: boolean) => {
        const watch = record.watchFor(point, error, byName);
        return watch && trials.together(() => trials.runWorkload({ watch, limitMs: this.#workloadLimitMs }));
      };
      const first = await run(true);
      // At the end, and at the write-back of a mapping, the program makes no call that could fail.
      if (first === undefined) return true;
      const { record: again, isReached } = (first.isReached ? first : await run(false)) ?? first;
      if (!isReached) {
        prober.doubts.add('Some operations could not be made to fail, because the workload did not repeat them.');
        return false;
      }
      const state = again.stateAt(again.end);
      const verdict: Verdict = await prober.probe({ point }, state);
      if (isFailure(verdict) ? !(await this.#causes.explainError(point, error, state, verdict)) : verdict.status !== 'pass') return false;
    }
    return true;
  }
}
