/**
 * The pool of workers. It queues jobs, opens workers as it needs them, and gives each one job at a time. A worker simulates seeds in a
 * thread (`thread.ts`), or carries out plans in a process (`plan-worker.ts`).
 */

/** Jobs begin in the order of the calls, and end in any order. */
export interface Pool<Job, Result> {
  /** Undefined if the job was skipped or abandoned. Rejects if workers cannot run at all. */
  run(job: Job): Promise<Result | undefined>;
  /** From now on, only the first `count` jobs may begin. With `why`, jobs that have begun are interrupted. */
  limit(count: number, why?: string): void;
  close(): Promise<void>;
}

export interface WorkerPool<Job, Result> extends Pool<Job, Result> {
  /** Skips the jobs beyond the limit, and finds workers for the others. The pool calls it whenever a job is added or ends. */
  feed(): void;
}

/** `start` and `run` reject only if workers cannot run at all. */
export interface PoolWorker<Job, Result> {
  /** Called before each job. Resolves when the job can begin at once: until then, it stays in the queue. */
  start?(): Promise<void>;
  /** `signal` asks to end the job gracefully, with a result, or to abandon it. Its reason is a text. */
  run(job: Job, signal: AbortSignal): Promise<Result | undefined>;
  close?(): Promise<void>;
}

interface Request<Job, Result> {
  /** In the order of the calls, from 0. */
  readonly position: number;
  readonly job: Job;
  resolve(result: Result | undefined): void;
  reject(error: unknown): void;
}

/** The reason with which a pool or a campaign was interrupted; undefined until then. */
export function whyAborted(signal: AbortSignal): string | undefined {
  return signal.aborted ? String(signal.reason) : undefined;
}

/** `size`: how many workers may be busy now. */
export function openPool<Job, Result>(size: () => number, openWorker: () => PoolWorker<Job, Result>): WorkerPool<Job, Result> {
  const idle: PoolWorker<Job, Result>[] = [];
  const busy = new Map<PoolWorker<Job, Result>, AbortController>();
  const waiting: Request<Job, Result>[] = [];
  let requestCount = 0;
  let startingCount = 0;
  let allowedCount = Number.POSITIVE_INFINITY;
  let failure: unknown;
  return { run, limit, feed, close };

  function run(job: Job): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      waiting.push({ position: requestCount++, job, resolve, reject });
      feed();
    });
  }

  function limit(count: number, why?: string): void {
    allowedCount = Math.min(allowedCount, count);
    feed();
    if (why !== undefined) for (const interruption of busy.values()) interruption.abort(why);
  }

  async function close(): Promise<void> {
    limit(0);
    await Promise.all([...idle, ...busy.keys()].map((worker) => worker.close?.()));
  }

  function feed(): void {
    if (failure !== undefined) for (const { reject } of waiting.splice(0)) reject(failure);
    while ((waiting.at(-1)?.position ?? -1) >= allowedCount) waiting.pop()?.resolve(undefined);
    while (waiting.length > startingCount && busy.size < size()) void runNext(idle.pop() ?? openWorker());
  }

  async function runNext(worker: PoolWorker<Job, Result>): Promise<void> {
    let request: Request<Job, Result> | undefined;
    const interruption = new AbortController();
    busy.set(worker, interruption);
    try {
      startingCount += 1;
      await worker.start?.();
      startingCount -= 1;
      request = waiting.shift();
      request?.resolve(await worker.run(request.job, interruption.signal));
    } catch (error) {
      failure ??= error;
      request?.reject(failure);
    }
    busy.delete(worker);
    idle.push(worker);
    feed();
  }
}
