/**
 * Turns failing states into one finding for each cause. A crash that loses nothing fails at a range of consecutive points, and its cause is
 * the operation that begins this range. The cause of any other failed power cut is the smallest loss that still fails.
 *
 * A cause has signatures: texts that stay equal if it shows again at another point. A failure with a known signature gets no new finding.
 */
import { dirname } from 'node:path';
import { type CrashFinding, type CrashKind, type Ms, patternOfFile } from '../core/index.ts';
import { type Anomaly, describeLoss, isPartial, nameEarlyLine, nameLoss, nameRange, quote } from './anomalies.ts';
import { bufferedOutput, hasLateLines } from './buffering.ts';
import type { Example } from './kept-finding.ts';
import type { CrashRecord, State } from './record.ts';
import type { Step } from './replay.ts';
import { bisect, smallestLoss, UnsyncedSteps } from './smallest-loss.ts';
import type { Crash, StateChecker } from './state-checker.ts';
import type { CheckResult } from './trials.ts';

/** Threads may change the order of operations, so a real kill is tried this often. */
const KILLS_MAX = 3;
/** The state of a power cut is compared with the states of kills at this many earlier points. */
const EARLIER_POINTS_MAX = 32;
const allModels = ['ext4', undefined, 'posix'] as const;

interface CausesOptions {
  readonly checker: StateChecker;
  readonly kinds: readonly CrashKind[];
  readonly workloadLimitMs: Ms;
  /** Whether further failures are left unexplained. */
  readonly isOver: () => boolean;
  /** Whether the user has accepted findings of this anomaly. */
  readonly isAccepted: (anomaly: Anomaly) => boolean;
  readonly found: (example: Example) => void;
}

/** The methods that explain a failure return false if it did not happen again, or was left unexplained. Its point is then not covered. */
export class Causes {
  readonly #options: CausesOptions;
  readonly #checker: StateChecker;
  /** The signatures of the causes so far. */
  readonly #known = new Set<string>();
  /** The points in the ranges of known causes. */
  readonly #explained = new Set<number>();
  /** The patterns of the files and directories that the workload syncs. */
  readonly #synced: ReadonlySet<string>;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: CausesOptions) {
    this.#options = options;
    this.#checker = options.checker;
    this.#synced = new Set(
      options.checker.record.operations.flatMap(({ call, file }) => (call.includes('sync') ? patternOfFile(file) : [])),
    );
  }

  /** Whether the loss of this operation is a known cause. */
  isKnown(step: Pick<Step, 'index' | 'inode'>): boolean {
    return this.#known.has(this.#signatureOf(step));
  }

  /** Whether this point is in the range of a known cause. */
  isExplained(point: number): boolean {
    return this.#explained.has(point);
  }

  /** One failure is explained at a time, so that the next finds its cause known. */
  explain(crash: Crash): Promise<boolean> {
    return this.#inTurn(async () => {
      if (this.#options.isOver()) return false;
      if (!(await this.#checker.fails(crash))) return true;
      return (crash.losses ?? []).length === 0 ? this.#explainRange(crash) : this.#explainLoss(crash);
    });
  }

  /** `state`: what the workload has left, after the operation at this point had failed. With `losses`, a power cut has followed. */
  explainError(crash: Crash, error: string, state: State, first: CheckResult): Promise<boolean> {
    const { point, losses } = crash;
    return this.#inTurn(async () => {
      const signature = `error ${this.#checker.record.classOf(point)}`;
      if (this.#known.has(signature) || this.#explained.has(point)) return true;
      const failure = await this.#checker.confirm(crash, first, state);
      if (failure === undefined) return false;
      const what = `${error} from ${quote(this.#checker.record, point)}${losses ? ', with a power cut after the next line,' : ''}`;
      this.#add([signature]);
      this.#options.found({ kind: 'io-error', anomaly: 'unhandled I/O error', what, ...crash, state, failure });
      return true;
    });
  }

  /** `record`: of a run that was killed between two of its file operations, and has left `state`. */
  explainKill(record: CrashRecord, state: State, first: CheckResult): Promise<boolean> {
    return this.#inTurn(async () => {
      const point = record.end;
      const last = record.operations.findLastIndex((_, index) => !record.isMapped(index));
      if (this.#known.has('mapping') || this.#known.has(`range ${record.classOf(last)}`)) return true;
      const failure = await this.#checker.confirm({ point }, first, state);
      if (failure === undefined) return false;
      const what = 'a kill between two file operations of a program that writes to a mapping';
      this.#add(['mapping']);
      this.#options.found({ kind: 'kill', anomaly: 'non-atomic update', what, record, point, state, failure, isConfirmed: true });
      return true;
    });
  }

  #inTurn<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(act);
    this.#queue = Promise.allSettled([result]);
    return result;
  }

  async #explainRange(failed: Crash): Promise<boolean> {
    const start = await this.#startOfRange(failed);
    if (!this.#explained.has(start) && !(await this.#explainStart({ ...failed, point: start }, failed.point))) return false;
    for (let point = start; point <= failed.point; point += 1) this.#explained.add(point);
    return true;
  }

  /** Goes back in growing steps, and then bisects. It ends early in the range of a known cause. */
  async #startOfRange(failed: Crash): Promise<number> {
    const fails = async (point: number): Promise<boolean> =>
      this.#explained.has(point) || (point >= 0 && this.#checker.record.isCrashPoint(point) && this.#checker.fails({ ...failed, point }));
    let failing = failed.point;
    let earlier = failing - 1;
    for (let step = 1; !this.#explained.has(failing) && (await fails(earlier)); step *= 2) {
      failing = earlier;
      earlier -= step;
    }
    return this.#explained.has(failing) ? failing : bisect(earlier, failing, fails);
  }

  /** `crash` is at the first point of a failing range, and `lastPoint` is the last one that is known to be in it. */
  async #explainStart(crash: Crash, lastPoint: number): Promise<boolean> {
    const checker = this.#checker;
    const { record } = checker;
    const { point } = crash;
    const state = checker.stateOf(crash);
    const first = await checker.check(crash);
    if (await hasLateLines(checker, crash)) throw bufferedOutput('several lines came together, after their steps');
    // If the same files pass without the newest lines, the workload has acknowledged a step before doing it.
    const withFewerLines = record.stateAt(point, [], undefined, record.linesAt(point - 1));
    const isEarly = point < record.end && withFewerLines.key !== state.key && !(await checker.fails(crash, withFewerLines));
    const culprit = isEarly ? point : point - 1;
    const how = nameRange(record, culprit) === 'interrupted write' ? 'inside' : 'range';
    const signatures = [`${how} ${record.classOf(culprit)}`, ...this.#symptomOf('range', culprit, first)];
    if (signatures.some((each) => this.#known.has(each))) return true;
    const realKill = crash.losses === undefined ? await this.#confirmKill([point, lastPoint], first) : undefined;
    // The record sees a write to a mapping only when the kernel writes it back. A real kill keeps such a write, but a power cut may lose
    // it. Otherwise a failure that no real kill confirms has lost nothing, and is no power cut's either.
    const mayLose = this.#options.kinds.includes('power-cut') && record.hasWriteBackFrom(culprit);
    const isCut = crash.losses !== undefined || (realKill === undefined && mayLose);
    const tried = isCut ? { point, losses: [] } : crash;
    const failure = realKill ?? (await checker.confirm(tried, first));
    if (failure === undefined) return false;
    const kind = isCut ? 'power-cut' : 'kill';
    const anomaly = isEarly ? nameEarlyLine(record, point, isCut) : nameRange(record, culprit);
    const when = isEarly || point === 0 ? `before ${quote(record, point)}` : `after ${quote(record, culprit)}`;
    const more = isCut ? { models: await this.#tryModels(tried) } : { isConfirmed: realKill !== undefined };
    this.#add([...signatures, this.#partialWriteOf(culprit)]);
    this.#options.found({ ...tried, kind, anomaly, what: `a ${kind.replace('-', ' ')} ${when}`, state, failure, ...more });
    return true;
  }

  /** Runs the workload again, kills it at one of these points, and checks that very disk. Undefined unless the check fails. */
  async #confirmKill(points: readonly number[], first: CheckResult): Promise<CheckResult | undefined> {
    const { trials, record, longLimitMs } = this.#checker;
    let byName = true;
    for (let attempt = 0; attempt < KILLS_MAX; attempt += 1) {
      const watch = record.watchFor(points[attempt % points.length] ?? 0, 'hold', byName);
      if (watch === undefined) continue;
      const options = { watch, limitMs: this.#options.workloadLimitMs, check: { limitMs: longLimitMs } };
      const run = () => trials.runWorkload(options);
      // A system's run takes seconds, and has its files to itself.
      const { checked } = await (trials.program.isSystem ? trials.together(run) : this.#checker.repeat(first, run));
      if (checked?.verdict === 'invalid') return checked;
      // The operation did not come. Its file's name may have a random part that the pattern does not cover.
      if (checked === undefined) byName = false;
    }
    return undefined;
  }

  async #explainLoss(failed: Crash): Promise<boolean> {
    const checker = this.#checker;
    const { record } = checker;
    const unsynced = new UnsyncedSteps(record, failed);
    const losses = await smallestLoss(checker, failed, unsynced);
    const crash = { ...failed, losses };
    const state = checker.stateOf(crash);
    const earlier = await this.#equalCrashWithoutLoss(crash.point, state);
    if (earlier !== undefined) return this.#explainRange(earlier);
    const [leading = { index: 0 }] = losses;
    const steps = losses.map((loss) => ({ index: loss.index, inode: unsynced.inodeOf(loss) }));
    const partial = this.#partialWriteOf(leading.index);
    if (steps.some((step) => this.isKnown(step)) || (isPartial(leading) && this.#known.has(partial))) return true;
    const first = await checker.check(crash, state);
    const symptom = this.#symptomOf('loss', leading.index, first);
    const signatures = [...symptom, ...(isPartial(leading) ? [partial] : steps.map((step) => this.#signatureOf(step)))];
    if (symptom.some((each) => this.#known.has(each))) {
      this.#add(signatures);
      return true;
    }
    const anomaly = nameLoss(record, leading, unsynced);
    // An accepted finding stays as it is, because the simpler crash may have a rule that is not accepted.
    if (isPartial(leading) && !this.#options.isAccepted(anomaly)) {
      await this.#explainCrashesAround(leading.index);
      if (this.#known.has(partial)) return true;
    }
    const failure = await checker.confirm(crash, first, state);
    if (failure === undefined) return false;
    const loss = losses.map((each) => describeLoss(record, each, unsynced));
    const lost = losses.flatMap((each) => (each.page === undefined ? unsynced.lostBy(each) : []));
    const models = await this.#tryModels(crash);
    this.#add(signatures);
    this.#options.found({ ...crash, kind: 'power-cut', anomaly, what: `a power cut that ${loss[0]}`, state, failure, loss, lost, models });
    return true;
  }

  /**
   * A file that fails without a loss, just before or after this operation, also fails if the operation is kept in part. That is one cause,
   * and the simpler crash explains it, whichever of the two has been tried first.
   */
  async #explainCrashesAround(index: number): Promise<void> {
    for (const point of [index, index + 1]) {
      const crash = this.#withoutLoss(point);
      if (this.#checker.record.isCrashPoint(point) && (await this.#checker.fails(crash))) await this.#explainRange(crash);
    }
  }

  #withoutLoss(point: number): Crash {
    return this.#options.kinds.includes('kill') ? { point } : { point, losses: [] };
  }

  /** A failing crash at this point or shortly before, which loses nothing and leaves the same state. The loss is then not the cause. */
  async #equalCrashWithoutLoss(lastPoint: number, state: State): Promise<Crash | undefined> {
    const { record } = this.#checker;
    const firstPoint = Math.max(0, lastPoint - EARLIER_POINTS_MAX);
    for (let point = lastPoint; point >= firstPoint && record.linesAt(point).length === state.lines.length; point -= 1) {
      const crash = this.#withoutLoss(point);
      if (record.stateAt(point).key === state.key && (await this.#checker.fails(crash))) return crash;
    }
    return undefined;
  }

  /** Whether this point fails on each model of the file system: with the same loss, or with another one whose cause is not known. */
  async #tryModels({ point, losses }: Crash): Promise<NonNullable<CrashFinding['models']>> {
    const { record } = this.#checker;
    const results: Record<string, boolean> = {};
    for (const model of allModels) {
      let fails = false;
      for (const cut of [losses ?? [], ...record.cutsAt(point, model, (step) => this.isKnown(step))])
        fails ||= await this.#checker.fails({ point, losses: cut }, record.stateAt(point, cut, model));
      results[model ?? 'default'] = fails;
    }
    return results;
  }

  /** A signature for files whose names have no common pattern: the call, the directory, and the words of the check's error. */
  #symptomOf(how: 'range' | 'loss', index: number, { why }: CheckResult): string[] {
    const { call, file = '' } = this.#checker.record.operations[index] ?? {};
    const words = why?.split(' ').filter((word) => /^\p{L}+:?$/u.test(word));
    return words === undefined ? [] : [`${how} ${call} ${patternOfFile(dirname(file))} ${words}`];
  }

  /** The signature of a lost operation. All files that the workload never syncs share one, and so do all such directories. */
  #signatureOf({ index, inode }: Pick<Step, 'index' | 'inode'>): string {
    const { record } = this.#checker;
    const { file = '' } = record.operations[index] ?? {};
    if (inode === undefined) return this.#synced.has(patternOfFile(dirname(file))) ? `name ${record.classOf(index)}` : 'names';
    return this.#synced.has(patternOfFile(file)) ? `bytes ${patternOfFile(file)}` : 'bytes';
  }

  /** The signature of all writes to files of this pattern that reach the disk only in part. */
  #partialWriteOf(index: number): string {
    return `partial ${patternOfFile(this.#checker.record.operations[index]?.file ?? '')}`;
  }

  #add(signatures: readonly string[]): void {
    for (const signature of signatures) this.#known.add(signature);
  }
}
