/**
 * Turns failing states into one finding for each cause. The cause of a failed kill is the operation that begins its window of failing
 * points. The cause of a failed power cut is the smallest loss that still fails.
 */
import { dirname } from 'node:path';
import { type CrashFinding, type CrashKind, describeOperation, type Ms, patternOfFile } from '../core/index.ts';
import { formatCount } from '../report/index.ts';
import type { Example } from './kept-finding.ts';
import type { Loss, State, Step } from './record.ts';
import type { Crash, Prober } from './state-checker.ts';
import { isFailure, type Verdict } from './trials.ts';

/** Threads may change the order of operations, so a real kill is tried this often. */
const KILLS_MAX = 3;
/** How far back a power cut's state is compared with those of kills. */
const EARLIER_POINTS_MAX = 32;
const models = ['ext4', undefined, 'posix'] as const;

interface CausesOptions {
  readonly prober: Prober;
  readonly kinds: readonly CrashKind[];
  readonly workloadLimitMs: Ms;
  /** Whether further failures are left unexplained. */
  readonly isOver: () => boolean;
  readonly found: (example: Example) => void;
}

/** Each method returns false if the failure did not happen again or was not explained, so that nothing is known about its point. */
export class Causes {
  readonly #options: CausesOptions;
  readonly #prober: Prober;
  /** Texts that identify the causes so far. */
  readonly #known = new Set<string>();
  /** The points in the windows of known causes. */
  readonly #explained = new Set<number>();
  /** The patterns of the files and directories that the workload syncs. */
  readonly #synced: ReadonlySet<string>;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: CausesOptions) {
    [this.#options, this.#prober] = [options, options.prober];
    this.#synced = new Set(
      options.prober.record.operations.flatMap(({ call, file }) => (call.endsWith('sync') ? patternOfFile(file) : [])),
    );
  }

  /** Whether the loss of this operation is a known cause. */
  isKnown(step: Pick<Step, 'index' | 'inode'>): boolean {
    return this.#known.has(this.#signatureOf(step));
  }

  /** Whether this point is in the window of a known cause. */
  isExplained(point: number): boolean {
    return this.#explained.has(point);
  }

  /** One failure is explained at a time, so that the next finds its cause known. */
  explain(crash: Crash): Promise<boolean> {
    return this.#inTurn(async () => {
      if (this.#options.isOver()) return false;
      if (!(await this.#prober.fails(crash))) return true;
      return (crash.losses ?? []).length === 0 ? this.#explainWindow(crash) : this.#explainCut(crash);
    });
  }

  /** `state`: what the workload has left, after the operation at this point had failed. */
  explainError(point: number, error: string, state: State, first: Verdict): Promise<boolean> {
    return this.#inTurn(async () => {
      const signature = `error ${this.#prober.record.classOf(point)}`;
      if (this.#known.has(signature) || this.#explained.has(point)) return true;
      const verdict = await this.#prober.verify({ point }, first, state);
      const what = `${error} from ${this.#quote(point)}`;
      if (verdict === undefined) return false;
      return this.#add([signature], { kind: 'io-error', anomaly: 'unhandled I/O error', what, point, state, verdict });
    });
  }

  #inTurn<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(act);
    this.#queue = Promise.allSettled([result]);
    return result;
  }

  async #explainWindow(failed: Crash): Promise<boolean> {
    const prober = this.#prober;
    const { record } = prober;
    const point = await this.#startOfWindow(failed);
    const close = (): true => {
      for (let each = point; each <= failed.point; each += 1) this.#explained.add(each);
      return true;
    };
    if (this.#explained.has(point)) return close();
    const crash = { ...failed, point };
    const [state, first] = [prober.stateOf(crash), await prober.probe(crash)];
    const earlier = record.stateAt(point, [], undefined, record.linesAt(point - 1));
    const isEarly = point < record.end && earlier.key !== state.key && !(await prober.fails(crash, earlier));
    const opener = isEarly ? point : point - 1;
    const { file = '' } = record.operations[opener] ?? {};
    const signatures = [`window ${record.classOf(opener)}`, ...this.#symptomOf('window', opener, first)];
    if (signatures.some((each) => this.#known.has(each))) return close();
    const confirmed = crash.losses === undefined ? await this.#confirmKill([point, failed.point], first) : undefined;
    // What no real kill has left, a power cut still can: the record lacks the pages of a mapping until they are written back.
    const isCut = confirmed === undefined && this.#options.kinds.includes('power-cut');
    const tried = isCut ? { point, losses: [] } : crash;
    const verdict = confirmed ?? (await prober.verify(tried, first));
    if (verdict === undefined) return false;
    const kind = isCut ? 'power-cut' : 'kill';
    const anomaly = isEarly ? this.#nameEarlyLine(point, isCut) : this.#nameWindow(opener);
    const what = `a ${kind.replace('-', ' ')} ${isEarly || point === 0 ? `before ${this.#quote(point)}` : `after ${this.#quote(opener)}`}`;
    const more = isCut ? { models: await this.#tryModels(tried) } : { isConfirmed: confirmed !== undefined };
    const partial = `partial ${patternOfFile(file)}`;
    this.#add([...signatures, partial], { ...tried, kind, anomaly, what, state, verdict, ...more });
    return close();
  }

  #nameEarlyLine(point: number, isCut: boolean): string {
    const { record } = this.#prober;
    return isCut && record.operations.some((_, index) => index >= point && record.isMapped(index))
      ? 'missing msync'
      : 'early acknowledgement';
  }

  #nameWindow(opener: number): string {
    const { record } = this.#prober;
    const { operations } = record;
    if (record.stepOf(opener)?.isInPlace === true) return 'file rewritten in place';
    if (operations[opener + 1]?.isRest === true) return 'interrupted write';
    const isCreation = (index: number): boolean =>
      ['create', 'mkdir'].includes(operations[index]?.call ?? '') && operations[index]?.file === operations[opener]?.file;
    return [opener, opener - 1, opener - 2].some(isCreation) ? 'non-atomic creation' : 'non-atomic update';
  }

  /** Goes back in growing steps, and then bisects. It ends early in the window of a known cause. */
  async #startOfWindow(failed: Crash): Promise<number> {
    const fails = async (point: number): Promise<boolean> =>
      this.#explained.has(point) || (point >= 0 && this.#prober.record.isCrashPoint(point) && this.#prober.fails({ ...failed, point }));
    let [passing, failing] = [failed.point - 1, failed.point];
    for (let step = 1; !this.#explained.has(failing) && (await fails(passing)); step *= 2) [passing, failing] = [passing - step, passing];
    return this.#explained.has(failing) ? failing : bisect(passing, failing, fails);
  }

  /** Runs the workload again, kills it at one of these points, and checks that very disk. Undefined unless the check fails. */
  async #confirmKill(points: readonly number[], first: Verdict): Promise<Verdict | undefined> {
    const { trials, record, longLimitMs } = this.#prober;
    let byName = true;
    for (let attempt = 0; attempt < KILLS_MAX; attempt += 1) {
      const watch = record.watchFor(points[attempt % points.length] ?? 0, 'hold', byName);
      if (watch === undefined) continue;
      const options = { watch, limitMs: this.#options.workloadLimitMs, check: { limitMs: longLimitMs } };
      const { verdict } = await this.#prober.again(first, () => trials.runWorkload(options));
      if (verdict !== undefined && isFailure(verdict)) return verdict;
      // The name may have a random part that its pattern does not show.
      if (verdict === undefined) byName = false;
    }
    return undefined;
  }

  async #explainCut(failed: Crash): Promise<boolean> {
    const prober = this.#prober;
    const { record } = prober;
    const { point, model } = failed;
    const lists = record.unsyncedAt(point, model);
    const listOf = ({ index }: Loss): Step[] => lists.find((steps) => steps.some((step) => step.index === index)) ?? [];
    const losses = await this.#smallestLoss(failed, listOf);
    const crash = { point, losses, model };
    const state = prober.stateOf(crash);
    const withoutLoss = this.#options.kinds.includes('kill') ? undefined : [];
    for (let at = point; at >= Math.max(0, point - EARLIER_POINTS_MAX) && record.linesAt(at).length === state.lines.length; at -= 1) {
      const earlier = { point: at, losses: withoutLoss };
      if (record.stateAt(at).key === state.key && (await prober.fails(earlier))) return this.#explainWindow(earlier);
    }
    const steps = losses.map((loss) => ({ index: loss.index, inode: listOf(loss)[0]?.inode }));
    const [{ index, tornBytes, page } = { index: 0 }] = losses;
    const file = record.operations[index]?.file ?? '';
    const isPartial = tornBytes !== undefined || page !== undefined;
    const partial = `partial ${patternOfFile(file)}`;
    if (steps.some((step) => this.isKnown(step)) || (isPartial && this.#known.has(partial))) return true;
    const first = await prober.probe(crash, state);
    const symptom = this.#symptomOf('loss', index, first);
    const signatures = [...symptom, ...(isPartial ? [partial] : steps.map((step) => this.#signatureOf(step)))];
    if (symptom.some((each) => this.#known.has(each))) return this.#add(signatures);
    const verdict = await prober.verify(crash, first, state);
    if (verdict === undefined) return false;
    const torn = record.stepOf(index)?.isInPlace === true ? 'file rewritten in place' : 'torn write';
    const whole = steps[0]?.inode === undefined ? 'missing directory sync' : 'missing fsync';
    const anomaly = page !== undefined ? 'reordered writes' : tornBytes !== undefined ? torn : whole;
    const lostBy = (loss: Loss): number[] => listOf(loss).flatMap((step) => (step.index >= loss.index ? step.index : []));
    const loss = losses.map((each) =>
      this.#describeLoss(
        each,
        lostBy(each).filter((at) => at > each.index && !record.operations[at]?.isRest).length,
        listOf(each)[0]?.inode === undefined,
      ),
    );
    const example = {
      ...crash,
      anomaly,
      what: `a power cut that ${loss[0]}`,
      state,
      verdict,
      loss,
      lost: losses.flatMap((each) => (each.page === undefined ? lostBy(each) : [])),
    };
    return this.#add(signatures, { ...example, kind: 'power-cut', models: await this.#tryModels(crash) });
  }

  /** Leaves out as many parts of the loss as possible, and lets each of the others begin as late as possible. Files come before names. */
  async #smallestLoss({ point, losses: all = [], model }: Crash, listOf: (loss: Loss) => Step[]): Promise<Loss[]> {
    const fails = (losses: readonly Loss[]): Promise<boolean> => this.#prober.fails({ point, losses, model });
    const { operations } = this.#prober.record;
    const isName = (loss: Loss): number => Number(listOf(loss)[0]?.inode === undefined);
    let losses = all.toSorted((a, b) => isName(a) - isName(b));
    for (let count = Math.ceil(losses.length / 2); losses.length > 1; count = Math.ceil(count / 2)) {
      for (let at = losses.length - count; at > -count; at -= count) {
        const fewer = losses.filter((_, i) => i < at || i >= at + count);
        if (fewer.length > 0 && (await fails(fewer))) losses = fewer;
      }
      if (count === 1) break;
    }
    for (const [i, loss] of [...losses].entries()) {
      const later = listOf(loss).flatMap(({ index }) =>
        index === loss.index || (index > loss.index && !operations[index]?.isRest) ? { index } : [],
      );
      const from = (position: number): Loss[] => losses.with(i, later[position] ?? loss);
      // If the whole write is needed too, its tear is not the cause.
      if (loss.page !== undefined || !(await fails(from(0)))) continue;
      losses = from((await bisect(0, later.length, async (position) => !(await fails(from(position))))) - 1);
    }
    return losses;
  }

  /** A model fails if the same loss does, or another one at this point without a known cause. */
  async #tryModels({ point, losses }: Crash): Promise<NonNullable<CrashFinding['models']>> {
    const { record } = this.#prober;
    const results: Record<string, boolean> = {};
    for (const model of models) {
      let fails = false;
      for (const cut of [losses ?? [], ...record.cutsAt(point, model, (step) => this.isKnown(step))])
        fails ||= await this.#prober.fails({ point, losses: cut }, record.stateAt(point, cut, model));
      results[model ?? 'default'] = fails;
    }
    return results;
  }

  /** Files with unlike names have one cause if the same call in one directory fails with the same words. */
  #symptomOf(how: 'window' | 'loss', index: number, { why }: Verdict): string[] {
    const { call, file = '' } = this.#prober.record.operations[index] ?? {};
    const words = why?.split(' ').filter((word) => /^\p{L}+:?$/u.test(word));
    return words === undefined ? [] : [`${how} ${call} ${patternOfFile(dirname(file))} ${words}`];
  }

  /** All files that the workload never syncs are one cause, and so are all such directories. */
  #signatureOf({ index, inode }: Pick<Step, 'index' | 'inode'>): string {
    const { record } = this.#prober;
    const { file = '' } = record.operations[index] ?? {};
    if (inode === undefined) return this.#synced.has(patternOfFile(dirname(file))) ? `name ${record.classOf(index)}` : 'names';
    return this.#synced.has(patternOfFile(file)) ? `bytes ${patternOfFile(file)}` : 'bytes';
  }

  #describeLoss({ index, tornBytes, page }: Loss, laterCount: number, isName: boolean): string {
    if (page !== undefined) return `loses the page at ${page} of ${this.#prober.record.operations[index]?.file} and keeps a later one`;
    if (tornBytes !== undefined) return `keeps only ${tornBytes} bytes of ${this.#quote(index)}`;
    const later = ` and ${formatCount(laterCount)} later ${laterCount === 1 ? 'change' : 'changes'} of ${isName ? 'names' : 'that file'}`;
    return `${isName ? 'undoes' : 'loses'} ${this.#quote(index)}${laterCount > 0 ? later : ''}`;
  }

  #quote(index: number): string {
    const operation = this.#prober.record.operations[index];
    return operation === undefined ? 'the end' : `"${describeOperation(operation)}"`;
  }

  #add(signatures: readonly string[], example?: Example): true {
    for (const signature of signatures) this.#known.add(signature);
    if (example !== undefined) this.#options.found(example);
    return true;
  }
}

/** A number in (from, to] for which the condition holds, and not for the one before. It holds for `to`, and not for `from`. */
async function bisect(from: number, to: number, holds: (number: number) => Promise<boolean>): Promise<number> {
  if (to - from <= 1) return to;
  const middle = Math.floor((from + to) / 2);
  return (await holds(middle)) ? bisect(from, middle, holds) : bisect(middle, to, holds);
}
