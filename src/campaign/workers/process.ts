/**
 * Carries out one run on real processes in a worker process (`process-main.ts`). A process can hold only one cluster in namespaces, and
 * clusters that shared an event loop would delay each other's clients and proxies. FUSE disks in the world `local` need such a process too.
 * Everything that the worker needs is sent over its IPC channel, so no secret is in a file or a command line.
 */
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { FaultlineError, type Finding, type GatedEntry, packageUrl, type RunVerdict } from '../../core/index.ts';
import { type Expansion, type HeldNodes, type LocalRunOptions, type RunProgress, spawnHarness } from '../../run/index.ts';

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
  | { readonly kind: 'reproduce'; readonly command: string }
  | { readonly kind: 'release' }
  | { readonly kind: 'interrupt'; readonly why: string };

export type FromWorker =
  | { readonly kind: 'started'; readonly dir: string }
  | { readonly kind: 'loaded' }
  | { readonly kind: 'progress'; readonly progress: RunProgress }
  | { readonly kind: 'held'; readonly nodes: HeldNodes }
  | { readonly kind: 'found'; readonly checker: string; readonly finding: Finding }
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
  const child = spawnHarness(fileURLToPath(packageUrl('dist/src/campaign/workers/process-main.js')), expansion);
  let verdict: RunVerdict | undefined;
  let failure: FaultlineError | undefined;
  let progress: RunProgress | undefined;
  // The worker may have ended meanwhile.
  const send = (message: ToWorker): void => void (child.connected && child.send(message, () => {}));
  // A user's module may send messages too, and an image is requested by one: both have no known `kind`.
  child.on('message', (message: FromWorker | null) => {
    if (message?.kind === 'started') send({ kind: 'reproduce', command: events.started(message.dir) });
    else if (message?.kind === 'loaded') events.loaded();
    else if (message?.kind === 'progress') progress = message.progress;
    else if (message?.kind === 'held') void events.keepRunning?.(message.nodes).then(() => send({ kind: 'release' }));
    else if (message?.kind === 'found') events.found(message.checker, message.finding);
    else if (message?.kind === 'ended') verdict = message.verdict;
    else if (message?.kind === 'uncaught') events.uncaught(new FaultlineError(message.code, message.message));
    else if (message?.kind === 'failed') failure = new FaultlineError(message.code, message.message, { exitCode: message.exitCode });
  });
  // Whole lines, so that those of several workers do not mix.
  for (const input of [child.stdout, child.stderr])
    if (input) createInterface({ input }).on('line', (line) => process.stderr.write(`${line}\n`));
  send({ kind: 'run', job });
  const interrupt = (why: string): void => {
    send({ kind: 'interrupt', why });
    setTimeout(() => child.kill('SIGKILL'), END_MAX_MS + job.plan.limits.checkerBudgetMs).unref();
  };
  events.spawned(interrupt, () => progress);
  const ending = await awaitProcessEnd(child);
  if (verdict !== undefined) return verdict;
  throw failure ?? new FaultlineError('worker-ended', `the worker process of the run ended without a verdict: ${ending}`);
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
