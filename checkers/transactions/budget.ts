/** One budget for several checks of a history. */
import type { ConsistencyLevel } from '../../src/core/index.ts';
import { BUDGET_MS, type Inference, infer, type Manner, type SearchOptions, STEPS_PER_MS } from './check.ts';
import type { TransactionHistory } from './history.ts';

export interface Limits extends SearchOptions, Pick<Manner, 'isDeterministic'> {}

/** Converts a time budget to work, for results that must not depend on time. */
const TRANSACTIONS_PER_MS = 100;

export class Budget {
  readonly limits: Limits;
  readonly #totalMs: number;
  readonly #startMs: number;
  #workMs = 0;

  constructor(limits: Limits) {
    this.limits = limits;
    this.#totalMs = limits.budgetMs ?? BUDGET_MS;
    this.#startMs = limits.isDeterministic ? 0 : performance.now();
  }

  get leftMs(): number {
    return Math.max(0, this.#totalMs - (this.limits.isDeterministic ? this.#workMs : performance.now() - this.#startMs));
  }

  /** `share`: how much of the rest its search may take. */
  infer(history: TransactionHistory, level: ConsistencyLevel, manner: Manner, share = 1): Inference {
    const { isDeterministic = false } = this.limits;
    const inference = infer(history, level, { ...this.limits, budgetMs: this.leftMs * share }, { ...manner, isDeterministic });
    this.#workMs += history.size / TRANSACTIONS_PER_MS + inference.decisions.spent / STEPS_PER_MS;
    return inference;
  }
}
