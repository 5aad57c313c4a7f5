/** The program of a worker process: receives a plan, runs it, and sends the verdict. See `process.ts`. */
import { Worker } from 'node:worker_threads';
import { exitCodes, FaultlineError, isJsonObject, type Ms, type Plan, type RunVerdict, type Systems, toError } from '../../core/index.ts';
import {
  catchingUncaught,
  type HeldNodes,
  openSystems,
  resolvePlan,
  runLocally,
  Secrets,
  type SimulatedRunOptions,
  simulateInterruptibly,
} from '../../run/index.ts';
import { Gate } from '../gate/index.ts';
import type { FromWorker, SimulationJob, ToWorker, WorkerJob } from './process.ts';

const PROGRESS_MS: Ms = 200;

let secrets = new Secrets({});
let whyInterrupted: string | undefined;
let interruptRun: ((why: string) => void) | undefined;
let receiveCommand = (_: string): void => {};
let releaseNodes = (): void => {};

// Without the command, nothing waits for the verdict. The guard removes the nodes.
process.on('disconnect', leave);
if (!process.connected) leave();
// A checker or a module may keep this thread from noticing that, so another thread watches too.
const watch = `setInterval(() => process.ppid === ${process.ppid} || process.kill(process.pid, 'SIGKILL'), 500)`;
new Worker(watch, { eval: true, execArgv: [] }).unref();
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt(`interrupted by ${signal}`));
process.on('uncaughtException', fail);
process.on('message', (message: ToWorker) => {
  if (message.kind === 'run') carryOut(message.job).then((verdict) => send({ kind: 'ended', verdict }, leave), fail);
  else if (message.kind === 'simulate') simulate(message.job).then((verdict) => send({ kind: 'ended', verdict }), fail);
  else if (message.kind === 'reproduce') receiveCommand(message.command);
  else if (message.kind === 'release') releaseNodes();
  else if (message.kind === 'interrupt') interrupt(message.why);
});

async function carryOut({ gated, holdsNodes, ...job }: WorkerJob): Promise<RunVerdict> {
  secrets = new Secrets(job.environment ?? {});
  const systems = await openSystemOf(job.plan);
  // After a request for an image, the channel no longer keeps the process alive.
  process.channel?.ref();
  const gate = new Gate(gated);
  let command = '';
  const run = (): Promise<RunVerdict> =>
    runLocally({
      ...job,
      ...resolvePlan(job.plan, systems),
      reproduce: () => command,
      askGate: (summary) => gate.judgeAlone(summary),
      async started(dir) {
        send({ kind: 'started', dir });
        command = await new Promise((resolve) => {
          receiveCommand = resolve;
        });
      },
      recorded({ process: by, f, value }) {
        if (by === 'nemesis' && f === 'phase' && isJsonObject(value) && value['name'] === 'safety') send({ kind: 'loaded' });
      },
      found: (checker, finding) => send({ kind: 'found', checker, finding }),
      ...(holdsNodes && { keepRunning }),
      control(control) {
        setInterval(() => send({ kind: 'progress', progress: control.progress() }), PROGRESS_MS).unref();
        interruptRun = control.interrupt;
        if (whyInterrupted !== undefined) interruptRun(whyInterrupted);
      },
    });
  return await catchingUncaught(modulesOf(job.plan), (error) => send({ kind: 'uncaught', ...describe(error) }), run);
}

async function simulate({ plan, gated, reproduce, announcesFindings, ...job }: SimulationJob): Promise<RunVerdict> {
  const expansion = resolvePlan(plan, await openSystemOf(plan));
  const options: SimulatedRunOptions = {
    ...job,
    expansion,
    reproduce: () => reproduce,
    askGate: (summary) => new Gate(gated).judgeAlone(summary),
    warn: (message) => send({ kind: 'warned', message }),
    found: announcesFindings ? (checker, finding) => send({ kind: 'found', checker, finding }) : undefined,
  };
  const { verdict } = await simulateInterruptibly(options, () => whyInterrupted);
  return verdict;
}

async function openSystemOf(plan: Plan): Promise<Systems> {
  const { systems, failures } = await openSystems(modulesOf(plan), [plan.system.name]);
  for (const failure of failures.values()) throw failure;
  return systems;
}

function modulesOf({ system: { from } }: Plan): string[] {
  return from === undefined ? [] : [from];
}

function keepRunning(nodes: HeldNodes): Promise<void> {
  send({ kind: 'held', nodes });
  return new Promise((resolve) => {
    releaseNodes = resolve;
  });
}

function interrupt(why: string): void {
  if (whyInterrupted !== undefined) return;
  whyInterrupted = why;
  interruptRun?.(why);
}

function fail(error: unknown): void {
  send({ kind: 'failed', ...describe(error) }, leave);
}

function describe(error: unknown): Pick<FaultlineError, 'code' | 'message' | 'exitCode'> {
  if (error instanceof FaultlineError) return { code: error.code, message: secrets.mask(error.message), exitCode: error.exitCode };
  const { stack, message } = toError(error);
  return { code: 'harness-failed', message: secrets.mask(stack ?? message), exitCode: 255 };
}

function send(message: FromWorker, sent: () => void = () => {}): void {
  process.send?.(message, sent);
}

/** The exit code means nothing: only a message is a verdict. */
function leave(): never {
  process.exit(exitCodes.broken);
}
