import type { Ms } from '../../core/index.ts';

const endings = ['unanswered', 'answered', 'ok'] as const;

export interface LoadOperation {
  readonly fromMs: Ms;
  /** Undefined if it never completed. */
  readonly toMs: Ms | undefined;
  readonly isRead: boolean;
  readonly underFault: boolean;
  readonly ended: (typeof endings)[number];
}

const IS_READ = 1;
const UNDER_FAULT = 2;
/** The position of the ending in `endings` is stored above the two flags. */
const ENDING_SHIFT = 2;

/** What the figures need of each operation, in columns of numbers. A long run has millions of operations, and objects take five times the memory. */
export class LoadOperations implements Iterable<LoadOperation> {
  readonly #fromMs: Ms[] = [];
  readonly #toMs: Ms[] = [];
  readonly #flags: number[] = [];

  /** Returns the number of the operation. */
  begin({ fromMs, isRead, underFault }: Pick<LoadOperation, 'fromMs' | 'isRead' | 'underFault'>): number {
    this.#fromMs.push(fromMs);
    this.#toMs.push(Number.NaN);
    return this.#flags.push((isRead ? IS_READ : 0) | (underFault ? UNDER_FAULT : 0)) - 1;
  }

  end(number: number, toMs: Ms, ended: LoadOperation['ended']): void {
    this.#toMs[number] = toMs;
    this.#flags[number] = (this.#flags[number] ?? 0) | (endings.indexOf(ended) << ENDING_SHIFT);
  }

  *[Symbol.iterator](): Generator<LoadOperation> {
    for (const [number, flags] of this.#flags.entries()) {
      const toMs = this.#toMs[number];
      yield {
        fromMs: this.#fromMs[number] ?? 0,
        toMs: Number.isNaN(toMs) ? undefined : toMs,
        isRead: (flags & IS_READ) !== 0,
        underFault: (flags & UNDER_FAULT) !== 0,
        ended: endings[flags >> ENDING_SHIFT] ?? 'unanswered',
      };
    }
  }
}
