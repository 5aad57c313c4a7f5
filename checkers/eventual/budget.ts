/** The time that the check of a file may take. */

export class OutOfTime extends Error {}

/** Operations and elements between two looks at the clock. */
const WORK_AT_ONCE = 4096;

export class Budget {
  private readonly deadlineMs: number;
  private work = WORK_AT_ONCE;

  constructor(budgetMs: number = Number.POSITIVE_INFINITY) {
    this.deadlineMs = budgetMs === Number.POSITIVE_INFINITY ? budgetMs : performance.now() + budgetMs;
  }

  /** Throws OutOfTime. */
  spend(work: number): void {
    this.work += work;
    if (this.work < WORK_AT_ONCE || this.deadlineMs === Number.POSITIVE_INFINITY) return;
    this.work = 0;
    if (performance.now() >= this.deadlineMs) throw new OutOfTime();
  }
}
