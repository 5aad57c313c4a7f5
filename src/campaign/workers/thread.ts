/** Workers that simulate seeds. Each is a thread (`thread-main.ts`) that loads the code once, draws the plans itself, and writes no files. */
import { Worker } from 'node:worker_threads';
import { FaultlineError, packageUrl, toError } from '../../core/index.ts';
import { prepareWorkers } from '../../run/index.ts';
import { brokenSeed, type SeedResult, type SimJob, type SimSubject } from '../sim/seed-runner.ts';
import { openPool, type Pool, type PoolWorker, type Request } from './pool.ts';

/** A thread that dies costs one seed and is replaced. After more than this many deaths the pool fails. */
const DEATHS_MAX = 20;
/** Target duration of a batch: long enough to make its overhead negligible, short enough to stop soon. */
const BATCH_TARGET_MS = 250;
const BATCH_SEEDS_MAX = 64;
/** A run creates many short-lived objects: a larger young generation saves a tenth of the time. */
const YOUNG_GENERATION_MIB = 96;

export type SeedPool = Pool<SimJob, SeedResult>;
type SeedRequest = Request<SimJob, SeedResult>;

export interface SeedPoolOptions {
  /** The number of threads. */
  readonly jobs: number;
  readonly subject: SimSubject;
}

export function openThreadPool({ jobs, subject }: SeedPoolOptions): SeedPool {
  prepareWorkers();
  const deaths = { count: 0 };
  return openPool<SimJob, SeedResult, ThreadWorker>(
    () => jobs,
    () => new ThreadWorker(subject, deaths),
  );
}

class ThreadWorker implements PoolWorker<SimJob, SeedResult> {
  /** How many seeds it can run in the time of a batch, judged by its last batch. */
  batchSize = 1;
  readonly #subject: SimSubject;
  /** Of all threads of the pool. */
  readonly #deaths: { count: number };
  readonly #shared = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  #thread: Worker | undefined;
  #unanswered: SeedRequest[] = [];
  #endBatch = (): void => {};
  #fail = (_: FaultlineError): void => {};

  constructor(subject: SimSubject, deaths: { count: number }) {
    this.#subject = subject;
    this.#deaths = deaths;
    Atomics.store(this.#shared, LIMIT_AT, 2 ** 31 - 1);
  }

  run(batch: readonly SeedRequest[]): Promise<SeedRequest[]> {
    this.#unanswered = [...batch];
    this.#thread ??= this.#start();
    this.#thread.postMessage(batch.map(({ position, job }) => ({ position, job })) satisfies Batch);
    return new Promise((resolve, reject) => {
      this.#endBatch = () => resolve(this.#unanswered.splice(0));
      this.#fail = reject;
    });
  }

  /** A seed that has begun runs to its end. A thread that still loads the code is not waited for, if it has nothing left to run. */
  limit(count: number): void {
    Atomics.store(this.#shared, LIMIT_AT, count);
    const isStarting = Atomics.load(this.#shared, POSITION_AT) === STARTING;
    if (isStarting && count === 0) this.#endBatch();
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.terminate();
  }

  #start(): Worker {
    Atomics.store(this.#shared, POSITION_AT, STARTING);
    this.batchSize = 1;
    // Only the main thread prints: output of workers is discarded.
    const thread = new Worker(packageUrl('dist/src/campaign/workers/thread-main.js'), {
      workerData: { subject: this.#subject, shared: this.#shared } satisfies ThreadStart,
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    });
    thread.stdout.resume();
    thread.stderr.resume();
    let failure: Error | undefined;
    thread.on('message', (message: FromThread) => this.#receive(message));
    thread.on('error', (error: unknown) => {
      failure = toError(error);
    });
    thread.on('exit', (code) => {
      if (thread === this.#thread) this.#died(failure ?? new Error(`it ended with code ${code}`));
    });
    return thread;
  }

  #receive(message: FromThread): void {
    if (message.kind === 'result') return this.#unanswered.shift()?.resolve(message.result);
    this.batchSize = Math.max(1, Math.min(BATCH_SEEDS_MAX, Math.floor(BATCH_TARGET_MS / message.msPerSeed)));
    this.#endBatch();
  }

  /** The seed that the thread was running is broken. The rest of its batch goes back to the pool. */
  #died(error: Error): void {
    this.#thread = undefined;
    this.#deaths.count += 1;
    const position = Atomics.load(this.#shared, POSITION_AT);
    const isTooOften = this.#deaths.count > DEATHS_MAX;
    if (position === STARTING || isTooOften) {
      const what = isTooOften ? `${this.#deaths.count} worker threads ended` : 'a worker thread could not start';
      return this.#fail(new FaultlineError('workers-failed', `${what}, the last with: ${error.message}`, { cause: error }));
    }
    const running = this.#unanswered[0]?.position === position ? this.#unanswered.shift() : undefined;
    running?.resolve(this.#seedOfDeath(running.job, error));
    this.#endBatch();
  }

  #seedOfDeath({ seed, entry }: SimJob, error: Error): SeedResult {
    const { name = '', system } = this.#subject.entries[entry] ?? {};
    const [code, what] =
      system?.from === undefined
        ? ['worker-ended', 'the worker that ran it ended']
        : ['uncaught', `${system.from}: code of this module ended the worker, as process.exit does`];
    return brokenSeed(seed, name, new FaultlineError(code, `${what}: ${error.message}`, { cause: error }));
  }
}

export interface ThreadStart {
  readonly subject: SimSubject;
  /** A thread that runs seeds reads no messages, but it reads this memory. */
  readonly shared: Int32Array;
}

/** Index of the limit: jobs at this position or later are no longer begun. */
export const LIMIT_AT = 0;
/** Index of the position of the thread's current job, or of one of the two values below. */
export const POSITION_AT = 1;
export const NO_POSITION = -1;
const STARTING = -2;

/** In ascending order of positions. */
export type Batch = readonly Pick<SeedRequest, 'position' | 'job'>[];

export type FromThread =
  /** Of the next job of the batch. */
  | { readonly kind: 'result'; readonly result: SeedResult }
  /** The batch has ended. Jobs without a result were beyond the limit. */
  | { readonly kind: 'idle'; readonly msPerSeed: number };
