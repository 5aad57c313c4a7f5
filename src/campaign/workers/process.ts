/**
 * Carries out runs in worker processes (`process-main.ts`). A run on real processes gets a new one: a process can hold only one cluster in
 * namespaces, and clusters that shared an event loop would delay each other's clients and proxies. FUSE disks in the world `local` need
 * such a process too. Simulated runs follow each other in one process, because its start takes as long as a short run.
 * Everything that a worker needs is sent over its IPC channel, so no secret is in a file or a command line.
 */
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { FaultlineError, type Finding, type GatedEntry, packageUrl, type RunFigures, type RunVerdict } from '../../core/index.ts';
import { type Expansion, type HeldNodes, type LocalRunOptions, printWarning, type RunProgress, spawnHarness } from '../../run/index.ts';

export interface WorkerJob
  extends Pick<
    LocalRunOptions,
    | 'plan'
    | 'root'
    | 'stopOnViolation'
    | 'expectsViolation'
    | 'keepsLatest'
    | 'environment'
    | 'remark'
    | 'adviceOnPowerCuts'
    | 'scenarioBase'
  > {
  /** What the suite requires of the plan's entry. */
  readonly gated: readonly GatedEntry[];
  /** Whether the nodes keep running after the run, until the worker is told to release them. */
  readonly holdsNodes: boolean;
}

export interface SimulationJob extends Pick<WorkerJob, 'plan' | 'root' | 'scenarioBase' | 'gated'> {
  /** The command that repeats the run. */
  readonly reproduce: string;
  readonly endsLoadOnViolation: boolean;
  readonly varied: RunFigures['varied'];
  /** Whether certain findings are sent while the run goes on. */
  readonly announcesFindings: boolean;
}

export interface WorkerEvents {
  /** Called at once, with the function that ends the run in order, and one that returns its last known progress. */
  spawned(interrupt: (why: string) => void, progress: () => RunProgress | undefined): void;
  /** Returns the command that repeats the run. */
  started(dir: string): string;
  /** The load has begun. */
  loaded(): void;
  found(checker: string, finding: Finding): void;
  readonly keepRunning: LocalRunOptions['keepRunning'];
  /** A module threw outside of the run. */
  uncaught(error: FaultlineError): void;
}

export type ToWorker =
  | { readonly kind: 'run'; readonly job: WorkerJob }
  | { readonly kind: 'simulate'; readonly job: SimulationJob }
  | { readonly kind: 'reproduce'; readonly command: string }
  | { readonly kind: 'release' }
  | { readonly kind: 'interrupt'; readonly why: string };

export type FromWorker =
  | { readonly kind: 'started'; readonly dir: string }
  | { readonly kind: 'loaded' }
  | { readonly kind: 'progress'; readonly progress: RunProgress }
  | { readonly kind: 'held'; readonly nodes: HeldNodes }
  | { readonly kind: 'found'; readonly checker: string; readonly finding: Finding }
  | { readonly kind: 'warned'; readonly message: string }
  | { readonly kind: 'ended'; readonly verdict: RunVerdict }
  | ({ readonly kind: 'uncaught' | 'failed' } & Pick<FaultlineError, 'code' | 'message' | 'exitCode'>);

/** An interrupted worker has this long to end, besides the time of its checkers. */
const END_MAX_MS = 120_000;

/** Settles when the worker has ended. Rejects if it gave no verdict; the guard of its run then removes the nodes. */
export async function runInProcess(
  expansion: Expansion,
  settings: Omit<WorkerJob, 'plan' | 'holdsNodes'>,
  events: WorkerEvents,
): Promise<RunVerdict> {
  const job = { ...settings, plan: expansion.plan, holdsNodes: events.keepRunning !== undefined };
  const worker = new WorkerProcess(expansion);
  let progress: RunProgress | undefined;
  const verdict = worker.request({ kind: 'run', job }, (message) => {
    if (message.kind === 'started') worker.send({ kind: 'reproduce', command: events.started(message.dir) });
    else if (message.kind === 'loaded') events.loaded();
    else if (message.kind === 'progress') progress = message.progress;
    else if (message.kind === 'held') void events.keepRunning?.(message.nodes).then(() => worker.send({ kind: 'release' }));
    else if (message.kind === 'found') events.found(message.checker, message.finding);
    else if (message.kind === 'uncaught') events.uncaught(new FaultlineError(message.code, message.message));
  });
  const interrupt = (why: string): void => {
    worker.send({ kind: 'interrupt', why });
    setTimeout(() => worker.kill(), END_MAX_MS + job.plan.limits.checkerBudgetMs).unref();
  };
  events.spawned(interrupt, () => progress);
  return await verdict.finally(() => worker.close());
}

/** Simulates one run after the other. Its process starts with the first run, and is replaced if it ends. */
export class SimulationProcess {
  #worker: WorkerProcess | undefined;

  /** Rejects if the process ends without a verdict. */
  simulate(expansion: Expansion, job: SimulationJob, found: WorkerEvents['found'], signal: AbortSignal): Promise<RunVerdict> {
    if (this.#worker === undefined || this.#worker.hasEnded) this.#worker = new WorkerProcess(expansion);
    const worker = this.#worker;
    signal.onabort = () => worker.send({ kind: 'interrupt', why: String(signal.reason) });
    return worker.request({ kind: 'simulate', job }, (message) => {
      if (message.kind === 'found') found(message.checker, message.finding);
      else if (message.kind === 'warned') printWarning(message.message);
    });
  }

  async close(): Promise<void> {
    await this.#worker?.close();
  }
}

interface Request {
  receive(message: FromWorker): void;
  resolve(verdict: RunVerdict): void;
  reject(error: FaultlineError): void;
}

class WorkerProcess {
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  #request: Request | undefined;
  /** What the worker has reported before it ended. */
  #failure: FaultlineError | undefined;

  /** Starts a process that can carry out this run. */
  constructor(expansion: Expansion) {
    const child = spawnHarness(fileURLToPath(packageUrl('dist/src/campaign/workers/process-main.js')), expansion);
    this.#child = child;
    child.on('message', (message: FromWorker | null) => this.#receive(message));
    // Whole lines, so that those of several workers do not mix.
    for (const input of [child.stdout, child.stderr])
      if (input) createInterface({ input }).on('line', (line) => process.stderr.write(`${line}\n`));
    this.#ended = awaitProcessEnd(child).then((how) => {
      const error = this.#failure ?? new FaultlineError('worker-ended', `the worker process of the run ended without a verdict: ${how}`);
      this.#request?.reject(error);
    });
  }

  get hasEnded(): boolean {
    return !this.#child.connected;
  }

  /** Sends a job, and passes the other messages of the worker to `receive` until its verdict comes. */
  request(job: ToWorker, receive: Request['receive']): Promise<RunVerdict> {
    return new Promise((resolve, reject) => {
      this.#request = { receive, resolve, reject };
      this.send(job);
    });
  }

  send(message: ToWorker): void {
    if (!this.hasEnded) this.#child.send(message, () => {});
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  /** A worker ends when it has lost its channel. */
  close(): Promise<void> {
    if (!this.hasEnded) this.#child.disconnect();
    return this.#ended;
  }

  /** A user's module may send messages too, and an image is requested by one: both have no known `kind`. */
  #receive(message: FromWorker | null): void {
    if (message === null) return;
    if (message.kind === 'ended') this.#request?.resolve(message.verdict);
    else if (message.kind === 'failed') this.#failure = new FaultlineError(message.code, message.message, { exitCode: message.exitCode });
    else this.#request?.receive(message);
  }
}

/** How the process ended, once all its messages have arrived. Its output may stay open in a process that a module has started. */
function awaitProcessEnd(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.on('error', ({ message }) => resolve(message));
    child.once('exit', (code, signal) => {
      const end = (): void => resolve(signal ?? `exit code ${code}, as after process.exit in a system's module`);
      if (child.connected) child.once('disconnect', end);
      else setImmediate(end);
    });
  });
}
