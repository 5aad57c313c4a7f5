/**
 * Workers that simulate seeds. Each is a thread (`thread-main.ts`) that loads the code once and draws the plans itself. The main thread has
 * loaded that code already, so it may stand in for the first of them.
 */
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { FaultlineError, type Ms, packageUrl, toError } from '../../core/index.ts';
import { deferOptimization, prepareWorkers } from '../../run/index.ts';
import { brokenSeed, type SeedResult, type SeedRunner, type SimJob, type SimSubject } from '../sim/seed-runner.ts';
import { openPool, type Pool, type PoolWorker } from './pool.ts';

/** A thread that dies costs at most one seed, and is replaced. After more than this many deaths the pool fails. */
const DEATHS_MAX = 20;
/** A run creates many short-lived objects: a larger young generation saves a tenth of the time. */
const YOUNG_GENERATION_MIB = 96;
/** A new thread spends about this much CPU time on loading and optimizing the code. Most bugs show before that would pay. */
const WARM_UP_CPU_MS: Ms = 5000;
const WARM_UP_POLL_MS: Ms = 100;

export type SeedPool = Pool<SimJob, SeedResult>;

export interface SeedPoolOptions {
  /** The number of threads. */
  readonly jobs: number;
  /** The other threads start only if the campaign outlasts the warm-up of the first. */
  readonly startsWithOne?: boolean;
  /** With `startsWithOne`: runs the seeds of the warm-up in this thread. */
  readonly ownRunner?: SeedRunner;
  readonly subject: SimSubject;
}

/** Undefined if the seed was abandoned. */
type Answer = SeedResult | Error | undefined;

type ThreadWorker = Required<PoolWorker<SimJob, SeedResult>>;

export interface ThreadStart {
  readonly subject: SimSubject;
  /** One number, which the thread sets to 1 when it begins a seed. */
  readonly hasBegun: Int32Array;
}

export function openThreadPool({ jobs, startsWithOne = false, ownRunner, subject }: SeedPoolOptions): SeedPool {
  prepareWorkers();
  const deaths = { count: 0 };
  let isWarmingUp = startsWithOne;
  const pool = openPool(() => (isWarmingUp ? 1 : jobs), openWorker);
  if (isWarmingUp) {
    const resumeOptimization = deferOptimization();
    afterWarmUp(() => {
      resumeOptimization();
      isWarmingUp = false;
      pool.feed();
    });
  }
  return pool;

  function openWorker(): PoolWorker<SimJob, SeedResult> {
    const thread = threadWorker(subject, deaths);
    // Beside other threads, this one must be free to hand out their seeds.
    return ownRunner === undefined ? thread : withStandIn(thread, ownRunner, () => isWarmingUp);
  }
}

/** While `standsIn` holds, `runner` simulates the seeds in this thread, and `thread` does not start. */
function withStandIn(thread: ThreadWorker, runner: SeedRunner, standsIn: () => boolean): PoolWorker<SimJob, SeedResult> {
  let runsHere = false;
  return {
    async start() {
      // Timers and signals get their turn, and the campaign counts the last result.
      await setImmediate();
      runsHere = standsIn();
      if (!runsHere) await thread.start();
    },
    run: async (job, signal) => (runsHere ? runner.run(job) : await thread.run(job, signal)),
    close: thread.close,
  };
}

function afterWarmUp(act: () => void): void {
  const before = process.cpuUsage();
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    if ((user + system) / 1000 < WARM_UP_CPU_MS) return;
    clearInterval(timer);
    act();
  }, WARM_UP_POLL_MS).unref();
}

/** `deaths`: of all threads of the pool. */
function threadWorker(subject: SimSubject, deaths: { count: number }): ThreadWorker {
  const hasBegun = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  let thread: Worker | undefined;
  /** Why the thread has ended. */
  let death: Error | undefined;
  let receive = (_: Answer): void => {};
  let isClosed = false;
  return { start, run, close };

  async function start(): Promise<void> {
    // The campaign counts the last result first, because that may leave no further seed to run.
    if (thread !== undefined) await setImmediate();
    if (isClosed || (thread !== undefined && death === undefined)) return;
    death = undefined;
    thread = spawn();
    // The first message says that the code is loaded.
    const answer = await nextAnswer();
    if (answer instanceof Error) throw workersFailed('a worker thread could not start', answer);
  }

  /** A seed has no folder, so nothing of an interrupted one could be kept. It is abandoned, and `close` ends its thread. */
  async function run(job: SimJob, signal: AbortSignal): Promise<SeedResult | undefined> {
    if (signal.aborted) return undefined;
    signal.onabort = () => receive(undefined);
    Atomics.store(hasBegun, 0, 0);
    thread?.postMessage(job);
    const answer = await nextAnswer();
    if (!(answer instanceof Error)) return answer;
    if (deaths.count > DEATHS_MAX) throw workersFailed(`${deaths.count} worker threads ended`, answer);
    if (Atomics.load(hasBegun, 0) === 1) return seedOfDeath(subject, job, answer);
    // A module may end the thread between two seeds, for example in a timer. The seed is then not to blame.
    await start();
    return await run(job, signal);
  }

  async function close(): Promise<void> {
    isClosed = true;
    await thread?.terminate();
  }

  function spawn(): Worker {
    // Only the main thread prints: output of workers is discarded.
    const worker = new Worker(packageUrl('dist/src/campaign/workers/thread-main.js'), {
      workerData: { subject, hasBegun } satisfies ThreadStart,
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    });
    worker.stdout.resume();
    worker.stderr.resume();
    let failure: Error | undefined;
    worker.on('message', (result: SeedResult) => receive(result));
    worker.on('error', (error: unknown) => {
      failure = toError(error);
    });
    worker.on('exit', (code) => {
      if (isClosed) return;
      deaths.count += 1;
      death = failure ?? new Error(`it ended with code ${code}`);
      receive(death);
    });
    return worker;
  }

  /** The next message of the thread, or the error with which it has ended. */
  function nextAnswer(): Promise<Answer> {
    return new Promise((resolve) => {
      receive = resolve;
      if (death !== undefined) resolve(death);
    });
  }
}

function seedOfDeath({ entries }: SimSubject, { seed, entry }: SimJob, error: Error): SeedResult {
  const { name = '', system } = entries[entry] ?? {};
  const [code, what] =
    system?.from === undefined
      ? ['worker-ended', 'the worker that ran it ended']
      : ['uncaught', `${system.from}: code of this module ended the worker, as process.exit does`];
  return brokenSeed(seed, name, new FaultlineError(code, `${what}: ${error.message}`, { cause: error }));
}

function workersFailed(what: string, error: Error): FaultlineError {
  return new FaultlineError('workers-failed', `${what}, the last with: ${error.message}`, { cause: error });
}
