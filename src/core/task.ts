/**
 * Code that waits and reads from top to bottom, without promises. A simulation must continue such code in the very event that ends its
 * wait, and a promise would continue it later. So a task is a generator that yields waits, and its scope resumes it synchronously.
 */
import type { Deadline } from './deadline.ts';
import type { Clock, Done, Ms } from './time.ts';

export type Task<Result = void> = Generator<Wait, Result, unknown>;

/** Begins a wait. Only the first call of `resume` or `fail` counts, and it may come at once. */
type Wait = (resume: (value: unknown) => void, fail: (error: unknown) => void) => void;

type Outcome = { readonly value: unknown } | { readonly error: unknown };

/**
 * Runs tasks, and cancels them together. A cancelled task is not resumed and begins no further wait, so its code needs no checks of its
 * own. Its `finally` blocks run, and must not wait.
 */
export class TaskScope {
  readonly #waiting = new Set<Task<unknown>>();
  #isCancelled = false;

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  /** Runs the task up to its first wait. Unless the scope is cancelled first, `done` gets the result, or `failed` the exception. */
  run<Result>(task: Task<Result>, done: (result: Result) => void = () => {}, failed: (error: unknown) => void = rethrow): void {
    // Waits that end at once are handled by this loop, so that the stack does not grow with them.
    const advance = (first: Outcome): void => {
      for (let outcome: Outcome | undefined = first; outcome !== undefined && !this.#isCancelled; ) {
        this.#waiting.delete(task);
        let step: IteratorResult<Wait, Result>;
        try {
          step = 'error' in outcome ? task.throw(outcome.error) : task.next(outcome.value);
        } catch (error) {
          if (!this.#isCancelled) failed(error);
          return;
        }
        if (this.#isCancelled) return abandon(task);
        if (step.done === true) return done(step.value);
        this.#waiting.add(task);
        outcome = beginWait(step.value, advance);
      }
    };
    advance({ value: undefined });
  }

  /** May be called by one of the tasks. That task then ends at its next wait. */
  cancel(): void {
    this.#isCancelled = true;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const task of waiting) abandon(task);
  }
}

/** Returns the outcome of a wait that ends at once. That of any other wait is passed to `endedLater`. */
function beginWait(wait: Wait, endedLater: (outcome: Outcome) => void): Outcome | undefined {
  let outcome: Outcome | undefined;
  let hasBegun = false;
  const end = (first: Outcome): void => {
    if (outcome !== undefined) return;
    outcome = first;
    if (hasBegun) endedLater(first);
  };
  wait(
    (value) => end({ value }),
    (error) => end({ error }),
  );
  hasBegun = true;
  return outcome;
}

function abandon(task: Task<unknown>): void {
  task.return(undefined);
}

function rethrow(error: unknown): never {
  throw error;
}

/** Waits for a callback, and returns its argument. */
export function* fromCallback<Result = void>(
  begin: (done: (result: Result) => void, fail: (error: unknown) => void) => void,
): Task<Result> {
  return (yield begin) as Result;
}

/** Waits for a callback, and throws the error that it gets. */
export function fromDone(begin: (done: Done) => void): Task {
  return fromCallback((done, fail) => begin((error) => (error === undefined ? done() : fail(error))));
}

/** Sets a timer, even for 0 ms. */
export function waitMs(clock: Clock, ms: Ms): Task {
  return fromCallback((done) => clock.timer(ms, done));
}

export function* waitForExpiry(deadline: Deadline): Task {
  try {
    yield* fromCallback((done) => deadline.onExpiry(done));
  } finally {
    deadline.cancel();
  }
}

/** Runs the tasks side by side, and begins them in order. If one throws, the others are cancelled. */
export function* all<Result>(tasks: readonly Task<Result>[]): Task<Result[]> {
  const results: Result[] = [];
  let leftCount = tasks.length;
  if (leftCount === 0) return results;
  yield* sideBySide(tasks, (result, position) => {
    results[position] = result;
    leftCount -= 1;
    return leftCount === 0;
  });
  return results;
}

/** Like `all`, but the first task that ends gives the result, and the others are cancelled. */
export function race<Result>(tasks: readonly Task<Result>[]): Task<Result> {
  return sideBySide(tasks, () => true);
}

/** Returns the first result that `isLast` accepts. */
function* sideBySide<Result>(tasks: readonly Task<Result>[], isLast: (result: Result, position: number) => boolean): Task<Result> {
  const scope = new TaskScope();
  try {
    return yield* fromCallback<Result>((done, fail) => {
      const failed = (error: unknown): void => {
        scope.cancel();
        fail(error);
      };
      for (const [position, task] of tasks.entries()) {
        const ended = (result: Result): void => {
          if (!isLast(result, position)) return;
          scope.cancel();
          done(result);
        };
        scope.run(task, ended, failed);
      }
    });
  } finally {
    scope.cancel();
  }
}

/** For callers in real time. Nothing cancels the task. */
export function toPromise<Result>(task: Task<Result>): Promise<Result> {
  return new Promise((resolve, reject) => new TaskScope().run(task, resolve, reject));
}
