/** Shrinks what a failing power cut loses, by delta debugging over its parts and bisection within each part. */
import type { CrashRecord, Loss } from './record.ts';
import type { Step } from './replay.ts';
import type { Crash, StateChecker } from './state-checker.ts';

/** Drops as many parts of the loss as possible, and lets each other part lose as little as possible. Files are listed before names. */
export async function smallestLoss(checker: StateChecker, failed: Crash, unsynced: UnsyncedSteps): Promise<Loss[]> {
  const fails = (losses: readonly Loss[]): Promise<boolean> => checker.fails({ ...failed, losses });
  const ofNames = (loss: Loss): number => Number(unsynced.inodeOf(loss) === undefined);
  let losses = (failed.losses ?? []).toSorted((a, b) => ofNames(a) - ofNames(b));
  for (let count = Math.ceil(losses.length / 2); losses.length > 1; count = Math.ceil(count / 2)) {
    for (let at = losses.length - count; at > -count; at -= count) {
      const fewer = losses.filter((_, i) => i < at || i >= at + count);
      if (fewer.length > 0 && (await fails(fewer))) losses = fewer;
    }
    if (count === 1) break;
  }
  for (const [i, loss] of [...losses].entries()) {
    const starts = [loss.index, ...unsynced.callsAfter(loss)];
    const startingAt = (position: number): Loss[] => losses.with(i, { index: starts[position] ?? loss.index });
    // A torn write stays torn only if the check passes when the whole write is lost.
    if (loss.page !== undefined || loss.isAlone || !(await fails(startingAt(0)))) continue;
    const firstPassing = await bisect(0, starts.length, async (position) => !(await fails(startingAt(position))));
    losses = startingAt(firstPassing - 1);
  }
  return losses;
}

/** The operations that are not durable at a crash. A loss takes one of them, and the later ones of the same file or of the names. */
export class UnsyncedSteps {
  readonly #record: CrashRecord;
  readonly #lists: readonly Step[][];

  constructor(record: CrashRecord, { point, model }: Crash) {
    this.#record = record;
    this.#lists = record.unsyncedAt(point, model);
  }

  /** Undefined for a loss of names. */
  inodeOf(loss: Loss): Step['inode'] {
    return this.#listOf(loss)[0]?.inode;
  }

  /** The indexes of all operations that are lost. */
  lostBy(loss: Loss): number[] {
    const end = loss.isAlone ? loss.index + 1 : (loss.kept ?? Number.POSITIVE_INFINITY);
    return this.#listOf(loss).flatMap(({ index }) => (index >= loss.index && index < end ? index : []));
  }

  /** The indexes of the later calls that are lost. A write that was recorded in parts is one call. */
  callsAfter(loss: Loss): number[] {
    return this.lostBy(loss).filter((index) => index > loss.index && this.#record.operations[index]?.isRest !== true);
  }

  /** Whether it is a part of an overwrite in place, or follows an unsynced truncation to zero. */
  isInPlace(loss: Loss): boolean {
    const isCause = (index: number): boolean =>
      index === loss.index || (index < loss.index && this.#record.operations[index]?.call === 'truncate');
    return this.#listOf(loss).some(({ index, isInPlace }) => isInPlace && isCause(index));
  }

  #listOf({ index }: Loss): Step[] {
    return this.#lists.find((steps) => steps.some((step) => step.index === index)) ?? [];
  }
}

/** Given a condition that holds for `to` and not for `from`, finds a number for which it holds and not for the number before. */
export async function bisect(from: number, to: number, holds: (number: number) => Promise<boolean>): Promise<number> {
  if (to - from <= 1) return to;
  const middle = Math.floor((from + to) / 2);
  return (await holds(middle)) ? bisect(from, middle, holds) : bisect(middle, to, holds);
}
