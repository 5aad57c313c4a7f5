import { Worker } from 'node:worker_threads';
import { FaultlineError, packageUrl, toError } from '../../core/index.ts';
import { prepareWorkers } from '../../run/index.ts';
import { brokenSeed, type SeedResult, type SimJob, type SimSubject } from './seed-runner.ts';

/** A worker that dies costs one seed and is replaced. After more than this many deaths the campaign ends. */
const WORKER_DEATHS_MAX = 20;
/** Target duration of a batch: long enough to make its overhead negligible, short enough to stop soon. */
const BATCH_TARGET_MS = 250;
const BATCH_SEEDS_MAX = 64;
/** A run creates many short-lived objects: a larger young generation saves a tenth of the time. */
const YOUNG_GENERATION_MIB = 96;

export interface PoolOptions {
  /** The number of worker threads. */
  readonly jobs: number;
  readonly subject: SimSubject;
}

/** Runs seeds in parallel. They begin in the order of the calls, and end in any order. */
export interface Pool {
  /** Undefined if the job was skipped. Rejects with `FaultlineError` if workers cannot run at all. */
  run(job: SimJob): Promise<SeedResult | undefined>;
  /** From now on, only the first `count` jobs may begin. The others are skipped. */
  limit(count: number): void;
  close(): Promise<void>;
}

/** Starts `jobs` worker threads. Each imports the code once and takes batches of seeds. */
export function openWorkerPool(options: PoolOptions): Pool {
  prepareWorkers();
  return new WorkerPool(options);
}

interface Request {
  /** In the order of the calls, from 0. */
  readonly position: number;
  readonly job: SimJob;
  resolve(result: SeedResult | undefined): void;
  reject(error: Error): void;
}

interface Member {
  readonly number: number;
  readonly worker: Worker;
  /** Requests that the worker has not answered yet, by position. */
  readonly sent: Map<number, Request>;
  state: 'starting' | 'idle' | 'busy';
  /** How many seeds it can run in the time of a batch, judged by its last batch. */
  batchSize: number;
}

class WorkerPool implements Pool {
  readonly #options: PoolOptions;
  readonly #shared: Int32Array;
  readonly #members: Member[];
  readonly #waiting: Request[] = [];
  #requestCount = 0;
  #deaths = 0;
  #isClosing = false;
  #failure: FaultlineError | undefined;

  constructor(options: PoolOptions) {
    this.#options = options;
    this.#shared = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT * (1 + options.jobs)));
    Atomics.store(this.#shared, LIMIT_AT, 2 ** 31 - 1);
    this.#members = Array.from({ length: options.jobs }, (_, number) => this.#start(number));
  }

  run(job: SimJob): Promise<SeedResult | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(this.#failure);
      const position = this.#requestCount++;
      if (position >= Atomics.load(this.#shared, LIMIT_AT)) return resolve(undefined);
      this.#waiting.push({ position, job, resolve, reject });
      for (const member of this.#members) this.#feed(member);
    });
  }

  limit(count: number): void {
    Atomics.store(this.#shared, LIMIT_AT, Math.min(count, Atomics.load(this.#shared, LIMIT_AT)));
    const first = this.#waiting.findIndex(({ position }) => position >= count);
    for (const { resolve } of first < 0 ? [] : this.#waiting.splice(first)) resolve(undefined);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.all(this.#members.map(({ worker }) => worker.terminate()));
  }

  #start(number: number): Member {
    const start: WorkerStart = { subject: this.#options.subject, shared: this.#shared, number };
    Atomics.store(this.#shared, positionAt(number), NO_POSITION);
    // Only the main thread prints: output of workers is discarded.
    const worker = new Worker(packageUrl('dist/src/campaign/sim/worker-main.js'), {
      workerData: start,
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    });
    worker.stdout.resume();
    worker.stderr.resume();
    const member: Member = { number, worker, sent: new Map(), state: 'starting', batchSize: 1 };
    let failure: Error | undefined;
    worker.on('message', (message: FromWorker) => this.#receive(member, message));
    worker.on('error', (error: unknown) => {
      failure = toError(error);
    });
    worker.on('exit', (code) => this.#died(member, failure ?? new Error(`it ended with code ${code}`)));
    return member;
  }

  #receive(member: Member, message: FromWorker): void {
    if (message.kind === 'result') {
      member.sent.get(message.position)?.resolve(message.result);
      member.sent.delete(message.position);
      return;
    }
    for (const { resolve } of member.sent.values()) resolve(undefined);
    member.sent.clear();
    member.state = 'idle';
    member.batchSize = Math.max(1, Math.min(BATCH_SEEDS_MAX, Math.floor(BATCH_TARGET_MS / message.msPerSeed)));
    this.#feed(member);
  }

  /** A batch leaves the other workers their share of the waiting jobs. */
  #feed(member: Member): void {
    if (this.#isClosing || member.state !== 'idle' || this.#waiting.length === 0) return;
    const requests = this.#waiting.splice(0, Math.min(member.batchSize, Math.ceil(this.#waiting.length / this.#options.jobs)));
    for (const request of requests) member.sent.set(request.position, request);
    member.state = 'busy';
    member.worker.postMessage(requests.map(({ position, job }) => ({ position, job })) satisfies Batch);
  }

  /** The seed that the worker was running is broken. Other workers take the jobs that it had not started. */
  #died(member: Member, error: Error): void {
    if (this.#isClosing) return;
    this.#deaths += 1;
    if (member.state === 'starting' || this.#deaths > WORKER_DEATHS_MAX) return this.#fail(error);
    const running = member.sent.get(Atomics.load(this.#shared, positionAt(member.number)));
    this.#waiting.push(...[...member.sent.values()].filter((request) => request !== running));
    this.#waiting.sort((a, b) => a.position - b.position);
    this.#members[member.number] = this.#start(member.number);
    if (running === undefined) return;
    const { name = '', system } = this.#options.subject.entries[running.job.entry] ?? {};
    const [code, what] =
      system?.from === undefined
        ? ['worker-ended', 'the worker that ran it ended']
        : ['uncaught', `${system.from}: code of this module ended the worker, as process.exit does`];
    running.resolve(brokenSeed(running.job.seed, name, new FaultlineError(code, `${what}: ${error.message}`, { cause: error })));
  }

  #fail(error: Error): void {
    this.#isClosing = true;
    const what = this.#deaths > WORKER_DEATHS_MAX ? `${this.#deaths} worker threads ended` : 'a worker thread could not start';
    this.#failure = new FaultlineError('workers-failed', `${what}, the last with: ${error.message}`, { cause: error });
    for (const { reject } of [...this.#waiting, ...this.#members.flatMap(({ sent }) => [...sent.values()])]) reject(this.#failure);
  }
}

/** The start data of a worker. */
export interface WorkerStart {
  readonly subject: SimSubject;
  /** `LIMIT_AT`, then the current position of each worker. A worker that runs seeds reads no messages, but it reads this memory. */
  readonly shared: Int32Array;
  readonly number: number;
}

/** Index of the limit: jobs at this position or later are no longer started. */
export const LIMIT_AT = 0;
/** Index at which a worker stores the position of its current job. */
export function positionAt(worker: number): number {
  return 1 + worker;
}
/** The worker is running no job. */
export const NO_POSITION = -1;

export type Batch = readonly Pick<Request, 'position' | 'job'>[];

export type FromWorker =
  | { readonly kind: 'result'; readonly position: number; readonly result: SeedResult }
  /** The worker has started, or finished a batch. Jobs without a result were beyond the limit. */
  | { readonly kind: 'idle'; readonly msPerSeed: number };
