/** The time and the memory that the check of a file may take. */
import { mustFitMemory } from 'porcupine-wasm/files';

export class OutOfTime extends Error {}

/** Operations and elements between two looks at the clock. */
const WORK_AT_ONCE = 4096;

export class Budget {
  private readonly deadlineMs: number;
  private work = WORK_AT_ONCE;

  constructor(budgetMs: number = Number.POSITIVE_INFINITY) {
    this.deadlineMs = budgetMs === Number.POSITIVE_INFINITY ? budgetMs : performance.now() + budgetMs;
  }

  /** Throws OutOfTime and OutOfMemory. */
  spend(work: number): void {
    this.work += work;
    if (this.work < WORK_AT_ONCE) return;
    this.work = 0;
    mustFitMemory();
    if (this.deadlineMs !== Number.POSITIVE_INFINITY && performance.now() >= this.deadlineMs) throw new OutOfTime();
  }
}
