/**
 * The pool of workers. It queues jobs, starts workers as it needs them, and hands each a batch. A worker is a thread that simulates seeds
 * (`thread.ts`), or carries out plans in a process (`plan-worker.ts`).
 */

/** Jobs begin in the order of the calls, and end in any order. */
export interface Pool<Job, Result> {
  /** Undefined if the job was skipped. Rejects if workers cannot run at all. */
  run(job: Job): Promise<Result | undefined>;
  /** From now on, only the first `count` jobs may begin. With `why`, jobs that have begun are interrupted, if their worker can. */
  limit(count: number, why?: string): void;
  close(): Promise<void>;
}

export interface PoolWorker<Job, Result> {
  /** How many jobs its next batch may have. */
  readonly batchSize: number;
  /** Resolves with the requests that it has not begun, when it can take another batch. Rejects if workers cannot run at all. */
  run(batch: readonly Request<Job, Result>[]): Promise<readonly Request<Job, Result>[]>;
  /** Jobs of its batch at this position or later must not begin. */
  limit?(count: number): void;
  /** Ends the job that has begun in good order, with a result. */
  interrupt?(why: string): void;
  close?(): Promise<void>;
}

export interface Request<Job, Result> {
  /** In the order of the calls, from 0. */
  readonly position: number;
  readonly job: Job;
  resolve(result: Result | undefined): void;
  reject(error: unknown): void;
}

/** `size`: how many workers may be busy now. */
export function openPool<Job, Result, Worker extends PoolWorker<Job, Result>>(
  size: () => number,
  startWorker: () => Worker,
): Pool<Job, Result> & { busy(): Worker[] } {
  const idle: Worker[] = [];
  const batches = new Map<Worker, readonly Request<Job, Result>[]>();
  const waiting: Request<Job, Result>[] = [];
  let requestCount = 0;
  let allowedCount = Number.POSITIVE_INFINITY;
  let failure: unknown;
  return { run, limit, close, busy };

  function run(job: Job): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      if (failure !== undefined) return reject(failure);
      waiting.push({ position: requestCount++, job, resolve, reject });
      feed();
    });
  }

  function limit(count: number, why?: string): void {
    allowedCount = Math.min(allowedCount, count);
    for (const worker of busy()) {
      worker.limit?.(allowedCount);
      if (why !== undefined) worker.interrupt?.(why);
    }
    feed();
  }

  async function close(): Promise<void> {
    allowedCount = 0;
    await Promise.all([...idle, ...busy()].map((worker) => worker.close?.()));
  }

  function busy(): Worker[] {
    return [...batches.keys()];
  }

  function feed(): void {
    while ((waiting.at(-1)?.position ?? -1) >= allowedCount) waiting.pop()?.resolve(undefined);
    while (waiting.length > 0 && batches.size < size()) {
      const worker = idle.pop() ?? startWorker();
      // A batch leaves the other workers their share of the waiting jobs.
      const batch = waiting.splice(0, Math.min(worker.batchSize, Math.ceil(waiting.length / size())));
      runBatch(worker, batch).catch(fail);
    }
  }

  async function runBatch(worker: Worker, batch: readonly Request<Job, Result>[]): Promise<void> {
    batches.set(worker, batch);
    const unbegun = await worker.run(batch);
    batches.delete(worker);
    idle.push(worker);
    waiting.push(...unbegun);
    if (unbegun.length > 0) waiting.sort((a, b) => a.position - b.position);
    feed();
  }

  function fail(error: unknown): void {
    failure ??= error;
    for (const { reject } of [...waiting, ...[...batches.values()].flat()]) reject(failure);
    limit(0);
  }
}
