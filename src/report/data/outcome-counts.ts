/** How the operations between any two moments of the nemesis ended. It counts all operations, also those that the page leaves out. */
import { firstIndex } from '../../core/index.ts';
import type { FaultInterval, Span } from './report-data.ts';

type Outcomes = { -readonly [Outcome in keyof FaultInterval['operations']]: number };

/** Takes the moments and operations in the order of the history. Memory grows with the number of moments only. */
export class OutcomeCounts {
  readonly #momentsMs: number[] = [];
  /** Cell `2i + 1` has the operations that were invoked exactly at moment `i`, and cell `2i` those between it and the moment before. */
  readonly #cells: Outcomes[] = [noOutcomes()];

  /** A span may begin or end at this time. */
  mark(atMs: number): void {
    if (this.#momentsMs.at(-1) === atMs) return;
    this.#momentsMs.push(atMs);
    this.#cells.push(noOutcomes(), noOutcomes());
  }

  add(invokedAtMs: number, outcome: keyof Outcomes): void {
    const cell = this.#cells[this.#cellOf(invokedAtMs)];
    if (cell !== undefined) cell[outcome] += 1;
  }

  /** The operations that were invoked within the span, with both ends. Each end is a marked moment, or the end of the run. */
  within({ fromMs, toMs }: Span): Outcomes {
    const sum = noOutcomes();
    for (const { ok, fail, info } of this.#cells.slice(this.#cellOf(fromMs), this.#cellOf(toMs) + 1)) {
      sum.ok += ok;
      sum.fail += fail;
      sum.info += info;
    }
    return sum;
  }

  #cellOf(atMs: number): number {
    const next = firstIndex(this.#momentsMs.length, (i) => (this.#momentsMs[i] ?? 0) >= atMs);
    return this.#momentsMs[next] === atMs ? 2 * next + 1 : 2 * next;
  }
}

function noOutcomes(): Outcomes {
  return { ok: 0, fail: 0, info: 0 };
}
