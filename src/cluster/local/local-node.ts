import {
  type Done,
  defined,
  FaultlineError,
  type LaunchCommand,
  type Listening,
  type Ms,
  type NodeId,
  type NodeLaunch,
  toError,
} from '../../core/index.ts';
import {
  type LateStart,
  type NodeDeath,
  type NodeState,
  notBack,
  type ProbeFailure,
  probeNeverWorked,
  type StartOptions,
  tooLate,
} from '../cluster.ts';
import { commandOf, foldersOf, type NodeContext, prepareLaunch, spawnOptionsOf } from './node-context.ts';
import { checkFree } from './ports.ts';
import type { ProcessExit } from './process.ts';
import { type NamedTree, type ProcessTree, stopTrees } from './process-tree.ts';
import { type NodePrograms, spawnPrograms } from './programs.ts';
import type { Refusals } from './proxies.ts';
import { awaitReady, createRefusals } from './readiness.ts';

/** A killed process ends within this time, unless it hangs in the kernel. */
export const KILL_MAX_MS: Ms = 10_000;

/** One node with all its boots, and at most one process at a time. Each callback is called once, and never before the call has returned. */
export interface LocalNode {
  readonly node: NodeId;
  readonly dataFolder: string;
  readonly notesFolder: string;
  boot(): number;
  state(): NodeState;
  /** The ports of its current process. Undefined unless the node is up or paused. */
  ports(): Required<Listening> | undefined;
  /** The processes of each of its programs that run. */
  trees(): readonly ProcessTree[];
  pids(): number[];
  /** For faults that strike a single program of the node. */
  programs(): NodePrograms['controls'];
  /** The port of its current process for peers. If the launch command names it, it is known before the node is ready. */
  peerPort(): number | undefined;
  start(options: StartOptions, done: Started): void;
  kill(done: Done): void;
  pause(done: Done): void;
  resume(done: Done): void;
  /** The processes that a power cut must stop. `thaw` lets the node run again, unless it was paused before. */
  freeze(): readonly NamedTree[];
  thaw(): void;
  /** Its data is gone, so it is set up again before its next start. */
  forgetSetUp(): void;
  /** Sends the stop signal, and SIGCONT in case the node is paused. Kills the node after `graceMs`. Calls back when it is down. */
  stop(graceMs: Ms, done: Done): void;
  /** Like `stop`, and the node never starts again. */
  close(graceMs: Ms, done: Done): void;
}

type Started = (error: Error | undefined, started?: { readonly boot: number }) => void;

/** The state of a node, which the functions below change. */
interface NodeRecord extends ReturnType<typeof createRefusals> {
  readonly node: NodeId;
  readonly context: NodeContext;
  readonly shownLogFile: string;
  state: NodeState;
  boot: number;
  isSetUp: boolean;
  wasReady?: true;
  /** Set while the node is set up. It ends the set-up, and calls back when that has ended. */
  abortSetUp?: ((done: Done) => void) | undefined;
  /** `close` was called: the node must not start again. */
  closed?: true;
  /** Set if the node ended by itself before it was ready. It is reported only if no other process uses the node's ports. */
  unreportedDeath?: NodeDeath | undefined;
  current?: NodePrograms | undefined;
  ports?: Required<Listening> | undefined;
  /** Why the current process is expected to end. Undefined if it must not end. */
  ending?: 'kill' | 'stop' | undefined;
  /** A wrapper such as npm ends by the stop signal at once. If its server stays and is killed, the exit is still the wrapper's. */
  wasAskedToEnd?: boolean;
}

export function createLocalNode(node: NodeId, context: NodeContext): LocalNode {
  const { shownLogFile } = context.output;
  const refusals = createRefusals(node, shownLogFile, () => own.state);
  const own: NodeRecord = {
    ...refusals,
    node,
    context,
    shownLogFile,
    state: 'down',
    boot: 0,
    isSetUp: context.service.nodes.setUp === undefined,
  };
  return {
    node,
    ...foldersOf(node, context.workFolder),
    boot: () => own.boot,
    state: () => own.state,
    ports: () => own.ports,
    trees: () => own.current?.trees().map(({ tree }) => tree) ?? [],
    pids: () => own.current?.trees().flatMap(({ tree }) => tree.pids()) ?? [],
    programs: () => own.current?.controls ?? {},
    peerPort: () => own.ports?.peer ?? own.current?.listens?.peer,
    start: (options, done) => start(own, options, done),
    kill: (done) => (own.current === undefined ? later(done, own.isDown('kill')) : endProcess(own, own.current, done)),
    pause: (done) => pause(own, done),
    resume: (done) => resume(own, done),
    freeze: () => own.current?.hold() ?? [],
    thaw() {
      if (own.state !== 'paused') own.current?.resume();
    },
    forgetSetUp() {
      own.isSetUp = context.service.nodes.setUp === undefined;
    },
    stop: (graceMs, done) => stop(own, graceMs, done),
    close(graceMs, done) {
      own.closed = true;
      stop(own, graceMs, done);
    },
  };
}

function start(own: NodeRecord, options: StartOptions, done: Started): void {
  const { node, context } = own;
  const { clock, machines } = context;
  if (own.state !== 'down') return later(done, own.wrongState('start', 'down'));
  let command: LaunchCommand;
  try {
    const launch = prepareLaunch(node, own.boot + 1, options, context);
    if (!own.isSetUp) return setUp(own, launch, options, (error) => (error === undefined ? start(own, options, done) : done(error)));
    command = commandOf(launch, context);
  } catch (error) {
    return later(done, toError(error));
  }
  const { listens } = command;
  const begin = (error: Error | undefined, release?: () => void): void => {
    own.state = 'down';
    if (error !== undefined) done(error);
    else if (own.closed) done(isClosed(own));
    else startProcess(own, command, options, done);
    if (own.current === undefined) release?.();
    else own.current.whenExited(() => release?.());
  };
  if (machines === undefined && listens === undefined) return startProcess(own, command, options, done);
  own.state = 'starting';
  if (machines !== undefined) machines.hold(node, begin);
  else if (listens !== undefined) checkFree(node, portsOf(own, listens), clock, begin);
}

function setUp(own: NodeRecord, launch: NodeLaunch, { timeoutFactor = 1 }: StartOptions, done: Done): void {
  const { node, context, shownLogFile } = own;
  const { clock } = context;
  const allowedMs = context.readyTimeoutMs;
  const fromMs = clock.now();
  let aborted: Done | undefined;
  own.state = 'starting';
  const abort = context.setUp?.(launch, allowedMs * (own.wasReady ? timeoutFactor : 1), (error) => {
    own.state = 'down';
    own.abortSetUp = undefined;
    own.isSetUp = error === undefined;
    if (own.wasReady && error instanceof FaultlineError && error.code === tooLate) {
      // A rebuilt node may need the others, which faults can keep from it.
      const times = { fromMs, allowedMs, waitedMs: clock.now() - fromMs };
      notReadyAgain(
        own,
        { node, boot: launch.boot, ...times, isReady: false, lastLines: [error.message], logFile: shownLogFile },
        undefined,
        error,
        done,
      );
    } else done(error ?? (own.closed ? isClosed(own) : undefined));
    aborted?.();
  });
  own.abortSetUp = (whenEnded) => {
    aborted = whenEnded;
    abort?.();
  };
}

function isClosed(own: NodeRecord): FaultlineError {
  return new FaultlineError('node-state', `Node ${own.node} was stopped for good, and cannot be started.`);
}

function startProcess(own: NodeRecord, command: LaunchCommand, { timeoutFactor = 1 }: StartOptions, done: Started): void {
  const { node, context, shownLogFile } = own;
  let process: NodePrograms;
  try {
    process = spawn(own, command);
  } catch (error) {
    return later(done, toError(error));
  }
  const ownBoot = own.boot;
  own.current = process;
  own.state = 'starting';
  own.ending = undefined;
  own.wasAskedToEnd = false;
  context.spawned?.(node);
  process.whenExited((exit) => exited(own, process, exit));
  const { listens } = command;
  const { service, clock, sharedMemory, machines, runId, credentials, runState } = context;
  // A node that prints a ready line need not be asked. With TLS it is asked nevertheless, so that a wrong certificate is reported here.
  const ready = service.probes.ready ?? (listens === undefined && credentials.ca === undefined ? undefined : service.probes.status);
  const refusals = refusalsFrom(node, context.refusals);
  const sidecarPorts = Object.entries(context.sidecars(node)).map(([name, { port }]): [string, number] => [name, port]);
  const allowedMs = context.readyTimeoutMs;
  const timeoutMs = allowedMs * (own.wasReady ? timeoutFactor : 1);
  const fromMs = clock.now();
  const concluded = (error: Error | undefined, listening?: Required<Listening>, lastFailure?: ProbeFailure): void => {
    const waitedMs = clock.now() - fromMs;
    const common = { node, boot: ownBoot, fromMs, allowedMs, waitedMs, logFile: shownLogFile };
    const late = (isReady: boolean): LateStart => ({ ...common, isReady, lastLines: process.lastLines(), ...defined({ lastFailure }) });
    if (listening !== undefined) {
      own.ports = listening;
      own.state = 'up';
      // A node that crashes can no longer show what it had mapped.
      for (const { tree } of process.trees()) sharedMemory?.note(tree.pids());
      if (own.wasReady && waitedMs > allowedMs) context.late(late(true));
      own.wasReady = true;
      done(undefined, { boot: ownBoot });
    } else if (process.exit() === undefined)
      endProcess(own, process, (stuck) => {
        if (stuck === undefined && !own.wasReady && lastFailure?.isException === true) done(probeNeverWorked(node, lastFailure));
        else if (stuck !== undefined || !own.wasReady || waitedMs < timeoutMs) done(stuck ?? error);
        else notReadyAgain(own, late(false), listens, error, done);
      });
    else if (listens === undefined) done(error);
    else endedUnready(own, listens, error, done);
  };
  const wait = { node, runId, credentials, runState, process, sidecarPorts, clock, timeoutMs, ready, refusals };
  const place = { host: context.hosts?.[node], listens: machines?.listens.bind(machines, node) };
  if (context.stdio === undefined) awaitReady({ ...wait, ...place }, concluded);
  else context.stdio.attach({ ...wait, boot: own.boot }, (error) => concluded(error, error ? undefined : context.ports(node)));
}

/** The node was ready before, so its set-up is correct and the late start is reported, unless another process uses its ports. */
function notReadyAgain(own: NodeRecord, late: LateStart, listens: Listening | undefined, error: Error | undefined, done: Done): void {
  const { node, context } = own;
  const { clock } = context;
  const conclude = (taken?: Error): void => {
    if (taken === undefined) context.late(late);
    done(taken ?? new FaultlineError(notBack, `${error?.message}`));
  };
  if (listens === undefined) conclude();
  else checkFree(node, portsOf(own, listens), clock, conclude);
}

/** Reports the death of a node that ended before it was ready. If another process uses its ports, the system is not at fault. */
function endedUnready(own: NodeRecord, listens: Listening, error: Error | undefined, done: Done): void {
  const { node, context } = own;
  const { clock } = context;
  const death = own.unreportedDeath;
  own.unreportedDeath = undefined;
  checkFree(node, portsOf(own, listens), clock, (taken) => {
    if (taken === undefined && death !== undefined) context.died(death, true);
    done(taken ?? error);
  });
}

/** All ports on which the node's programs listen, and which another process could take. */
function portsOf(own: NodeRecord, { client, peer, status = client }: Listening): number[] {
  const { node, context } = own;
  const { machines } = context;
  if (machines !== undefined) return [];
  return [client, peer, status, ...Object.values(context.sidecars(node)).map(({ port }) => port)];
}

function spawn(own: NodeRecord, command: LaunchCommand): NodePrograms {
  const { node, context } = own;
  const { service, guard, machines } = context;
  const process = spawnPrograms({
    ...spawnOptionsOf(node, context),
    command,
    guard,
    name: service.name,
    heading: `${node}, start ${own.boot + 1}`,
    isOnMachine: machines?.runs.bind(machines, node),
    isStarting: () => own.state === 'starting',
    pipeFolder: context.stdio === undefined ? undefined : context.workFolder,
  });
  own.boot += 1;
  return process;
}

function exited(own: NodeRecord, process: NodePrograms, exit: ProcessExit): void {
  const { node, context, shownLogFile } = own;
  // If a node ends during its first start, the set-up is wrong; this is no failure of the system.
  const isStarting = own.state === 'starting';
  const neverUp = isStarting && own.boot === 1;
  const byItself = own.ending === undefined || (!own.wasAskedToEnd && exit.signal !== 'SIGKILL');
  own.current = undefined;
  own.ports = undefined;
  own.state = 'down';
  context.exited(node);
  if (!byItself || neverUp) return;
  const death = { node, boot: own.boot, how: exit.how, lastLines: process.lastLines(), logFile: shownLogFile };
  if (isStarting && process.listens !== undefined) own.unreportedDeath = death;
  else context.died(death, isStarting);
}

function endProcess(own: NodeRecord, process: NodePrograms, done: Done): void {
  own.ending = 'kill';
  let late = false;
  const deadline = own.context.clock.timer(KILL_MAX_MS, () => {
    late = true;
    done(own.notEnded(process.pid, KILL_MAX_MS));
  });
  process.whenExited(() => {
    own.context.clock.cancel(deadline);
    if (!late) done();
  });
  process.kill();
}

function pause(own: NodeRecord, done: Done): void {
  const process = own.current;
  if (process === undefined) return later(done, own.isDown('pause'));
  if (own.state !== 'up') return later(done, own.wrongState('pause', 'up'));
  stopTrees(process.hold(), own.context.clock, (error) => {
    if (process.exit() !== undefined) return done(own.isDown('pause'));
    if (error === undefined) own.state = 'paused';
    else process.resume();
    done(error);
  });
}

function resume(own: NodeRecord, done: Done): void {
  const process = own.current;
  if (process === undefined) return later(done, own.isDown('resume'));
  if (own.state !== 'paused') return later(done, own.wrongState('resume', 'paused'));
  // SIGCONT takes effect in the call that sends it.
  process.resume();
  own.context.clock.timer(0, () => {
    if (process.exit() !== undefined) return done(own.isDown('resume'));
    own.state = 'up';
    done();
  });
}

function stop(own: NodeRecord, graceMs: Ms, done: Done): void {
  const { service, clock } = own.context;
  const process = own.current;
  if (own.abortSetUp !== undefined) return own.abortSetUp(done);
  if (process === undefined) return later(done);
  own.ending = 'stop';
  own.wasAskedToEnd = true;
  const timeout = clock.timer(graceMs, () => endProcess(own, process, done));
  process.whenExited(() => {
    if (own.ending === 'kill') return;
    clock.cancel(timeout);
    done();
  });
  process.askToEnd(service.nodes.stopSignal ?? 'SIGTERM');
  process.resume();
}

/** Calls back after the current call has returned, even if the result is already known. */
function later(done: Done, error?: Error): void {
  setImmediate(() => done(error));
}

/** Returns a function that describes the connections between a node and its peers that were refused since this call. */
function refusalsFrom(node: NodeId, all: (node: NodeId) => readonly Refusals[]): () => string[] {
  const nameOf = ({ dialler, target }: Refusals): string => `${dialler} to ${target}`;
  const before = new Map(all(node).map((pair) => [nameOf(pair), pair.count]));
  return () =>
    all(node).flatMap((pair) => {
      const count = pair.count - (before.get(nameOf(pair)) ?? 0);
      if (count === 0) return [];
      return [
        `${count} connection${count === 1 ? '' : 's'} from ${nameOf(pair)} ${count === 1 ? 'was' : 'were'} refused, the last one because: ${pair.reason}.`,
      ];
    });
}
