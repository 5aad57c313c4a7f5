/** Counts the work of searches, and ends one that reaches a limit. Only the deadline depends on the machine. */

export type Limit = 'steps' | 'time' | 'memory';

class LimitReached extends Error {
  readonly limit: Limit;

  constructor(limit: Limit) {
    super(`the search reached its limit of ${limit}`);
    this.limit = limit;
  }
}

export interface Limits {
  readonly steps: number;
  /** A value of `performance.now()`. Without it, the clock is never read. */
  readonly deadline?: number;
  readonly memoryBytes: number;
}

const STEPS_PER_CLOCK_READING = 100_000;

export class Effort {
  steps = 0;
  private readonly limits: Limits;
  private bytes = 0;
  private nextCheck = 0;

  constructor(limits: Limits) {
    this.limits = limits;
  }

  get freeBytes(): number {
    return this.limits.memoryBytes - this.bytes;
  }

  /** A step is about one visit of an edge. Throws at a limit; see `within`. */
  spend(steps: number): void {
    this.steps += steps;
    if (this.steps < this.nextCheck) return;
    const { steps: stepsMax, deadline } = this.limits;
    if (this.steps >= stepsMax) throw new LimitReached('steps');
    if (deadline !== undefined && performance.now() >= deadline) throw new LimitReached('time');
    this.nextCheck = Math.min(stepsMax, this.steps + STEPS_PER_CLOCK_READING);
  }

  /** A negative number gives memory back. Throws at a limit; see `within`. */
  allocate(bytes: number): void {
    this.bytes += bytes;
    if (this.freeBytes < 0) throw new LimitReached('memory');
  }
}

/** The result of a search, or the limit that ended it. */
export function within<Result extends object>(search: () => Result): Result | Limit {
  try {
    return search();
  } catch (error) {
    if (error instanceof LimitReached) return error.limit;
    throw error;
  }
}
