/** The one loop that keeps several tasks going: the runs of a campaign, the trials of a bug search, the points of a crash search. */
import type { Ms } from '../core/index.ts';

export type Task = () => Promise<void>;

/** While tasks are running, `next` is asked again after this time, because the machine may have room for more. */
const ASK_EVERY_MS: Ms = 250;

/**
 * Begins each task that `next` gives, and asks again whenever one has ended. Resolves when `next` gives none and none is running. Rejects
 * with the first error of `next` or of a task, without waiting for the other tasks.
 */
export async function schedule(next: (runningCount: number) => Task | undefined): Promise<void> {
  const errors: unknown[] = [];
  let runningCount = 0;
  let wake = (): void => {};
  const timer = setInterval(() => wake(), ASK_EVERY_MS).unref();
  try {
    for (;;) {
      // A task may never wait, like a simulated run. Signals and the progress line need a turn of the event loop.
      await new Promise(setImmediate);
      if (errors.length > 0) throw errors[0];
      const task = next(runningCount);
      if (task !== undefined) void run(task);
      else if (runningCount === 0) return;
      else
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
    }
  } finally {
    clearInterval(timer);
  }

  async function run(task: Task): Promise<void> {
    runningCount += 1;
    await task().catch((error: unknown) => errors.push(error));
    runningCount -= 1;
    wake();
  }
}
