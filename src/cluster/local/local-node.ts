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
  start(options: StartOptions, done: (error: Error | undefined, started?: { readonly boot: number }) => void): void;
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

export function createLocalNode(node: NodeId, context: NodeContext): LocalNode {
  const { service, clock, guard, output, sharedMemory, machines } = context;
  const { shownLogFile } = output;
  const { dataFolder, notesFolder } = foldersOf(node, context.workFolder);
  let state: NodeState = 'down';
  let boot = 0;
  let wasReady = false;
  let isSetUp = service.nodes.setUp === undefined;
  /** Set while the node is set up. It ends the set-up, and calls back when that has ended. */
  let abortSetUp: ((done: Done) => void) | undefined;
  /** `close` was called: the node must not start again. */
  let closed = false;
  /** Set if the node ended by itself before it was ready. It is reported only if no other process uses the node's ports. */
  let unreportedDeath: NodeDeath | undefined;
  let current: NodePrograms | undefined;
  let ports: Required<Listening> | undefined;
  /** Why the current process is expected to end. Undefined if it must not end. */
  let ending: 'kill' | 'stop' | undefined;
  /** A wrapper such as npm ends by the stop signal at once. If its server stays and is killed, the exit is still the wrapper's. */
  let wasAskedToEnd = false;

  const { isDown, wrongState, notEnded } = createRefusals(node, shownLogFile, () => state);

  return {
    node,
    dataFolder,
    notesFolder,
    boot: () => boot,
    state: () => state,
    ports: () => ports,
    trees: () => current?.trees().map(({ tree }) => tree) ?? [],
    pids: () => current?.trees().flatMap(({ tree }) => tree.pids()) ?? [],
    programs: () => current?.controls ?? {},
    peerPort: () => ports?.peer ?? current?.listens?.peer,
    start,
    kill: (done) => (current === undefined ? later(done, isDown('kill')) : endProcess(current, done)),
    pause,
    resume,
    freeze: () => current?.hold() ?? [],
    thaw() {
      if (state !== 'paused') current?.resume();
    },
    forgetSetUp() {
      isSetUp = service.nodes.setUp === undefined;
    },
    stop,
    close(graceMs, done) {
      closed = true;
      stop(graceMs, done);
    },
  };

  function start(options: StartOptions, done: (error: Error | undefined, started?: { readonly boot: number }) => void): void {
    if (state !== 'down') return later(done, wrongState('start', 'down'));
    let command: LaunchCommand;
    try {
      const launch = prepareLaunch(node, boot + 1, options, context);
      if (!isSetUp) return setUp(launch, options, (error) => (error === undefined ? start(options, done) : done(error)));
      command = commandOf(launch, context);
    } catch (error) {
      return later(done, toError(error));
    }
    const { listens } = command;
    const begin = (error: Error | undefined, release?: () => void): void => {
      state = 'down';
      if (error !== undefined) done(error);
      else if (closed) done(isClosed());
      else startProcess(command, options, done);
      if (current === undefined) release?.();
      else current.whenExited(() => release?.());
    };
    if (machines === undefined && listens === undefined) return startProcess(command, options, done);
    state = 'starting';
    if (machines !== undefined) machines.hold(node, begin);
    else if (listens !== undefined) checkFree(node, portsOf(listens), clock, begin);
  }

  function setUp(launch: NodeLaunch, { timeoutFactor = 1 }: StartOptions, done: Done): void {
    const allowedMs = context.readyTimeoutMs;
    const fromMs = clock.now();
    let aborted: Done | undefined;
    state = 'starting';
    const abort = context.setUp?.(launch, allowedMs * (wasReady ? timeoutFactor : 1), (error) => {
      state = 'down';
      abortSetUp = undefined;
      isSetUp = error === undefined;
      if (wasReady && error instanceof FaultlineError && error.code === tooLate) {
        // A rebuilt node may need the others, which faults can keep from it.
        const times = { fromMs, allowedMs, waitedMs: clock.now() - fromMs };
        notReadyAgain(
          { node, boot: launch.boot, ...times, isReady: false, lastLines: [error.message], logFile: shownLogFile },
          undefined,
          error,
          done,
        );
      } else done(error ?? (closed ? isClosed() : undefined));
      aborted?.();
    });
    abortSetUp = (whenEnded) => {
      aborted = whenEnded;
      abort?.();
    };
  }

  function isClosed(): FaultlineError {
    return new FaultlineError('node-state', `Node ${node} was stopped for good, and cannot be started.`);
  }

  function startProcess(
    command: LaunchCommand,
    { timeoutFactor = 1 }: StartOptions,
    done: (error: Error | undefined, started?: { readonly boot: number }) => void,
  ): void {
    let process: NodePrograms;
    try {
      process = spawn(command);
    } catch (error) {
      return later(done, toError(error));
    }
    const ownBoot = boot;
    current = process;
    state = 'starting';
    ending = undefined;
    wasAskedToEnd = false;
    context.spawned?.(node);
    process.whenExited((exit) => exited(process, exit));
    const { listens } = command;
    const { runId, credentials, runState } = context;
    // A node that prints a ready line need not be asked. With TLS it is asked nevertheless, so that a wrong certificate is reported here.
    const ready = service.probes.ready ?? (listens === undefined && credentials.ca === undefined ? undefined : service.probes.status);
    const refusals = refusalsFrom(node, context.refusals);
    const sidecarPorts = Object.entries(context.sidecars(node)).map(([name, { port }]): [string, number] => [name, port]);
    const allowedMs = context.readyTimeoutMs;
    const timeoutMs = allowedMs * (wasReady ? timeoutFactor : 1);
    const fromMs = clock.now();
    const concluded = (error: Error | undefined, listening?: Required<Listening>, lastFailure?: ProbeFailure): void => {
      const waitedMs = clock.now() - fromMs;
      const common = { node, boot: ownBoot, fromMs, allowedMs, waitedMs, logFile: shownLogFile };
      const late = (isReady: boolean): LateStart => ({ ...common, isReady, lastLines: process.lastLines(), ...defined({ lastFailure }) });
      if (listening !== undefined) {
        ports = listening;
        state = 'up';
        // A node that crashes can no longer show what it had mapped.
        for (const { tree } of process.trees()) sharedMemory?.note(tree.pids());
        if (wasReady && waitedMs > allowedMs) context.late(late(true));
        wasReady = true;
        done(undefined, { boot: ownBoot });
      } else if (process.exit() === undefined)
        endProcess(process, (stuck) => {
          if (stuck === undefined && !wasReady && lastFailure?.isException === true) done(probeNeverWorked(node, lastFailure));
          else if (stuck !== undefined || !wasReady || waitedMs < timeoutMs) done(stuck ?? error);
          else notReadyAgain(late(false), listens, error, done);
        });
      else if (listens === undefined) done(error);
      else endedUnready(listens, error, done);
    };
    const wait = { node, runId, credentials, runState, process, sidecarPorts, clock, timeoutMs, ready, refusals };
    const place = { host: context.hosts?.[node], listens: machines?.listens.bind(machines, node) };
    if (context.stdio === undefined) awaitReady({ ...wait, ...place }, concluded);
    else context.stdio.attach({ ...wait, boot }, (error) => concluded(error, error ? undefined : context.ports(node)));
  }

  /** The node was ready before, so its set-up is correct and the late start is reported, unless another process uses its ports. */
  function notReadyAgain(late: LateStart, listens: Listening | undefined, error: Error | undefined, done: Done): void {
    const conclude = (taken?: Error): void => {
      if (taken === undefined) context.late(late);
      done(taken ?? new FaultlineError(notBack, `${error?.message}`));
    };
    if (listens === undefined) conclude();
    else checkFree(node, portsOf(listens), clock, conclude);
  }

  /** Reports the death of a node that ended before it was ready. If another process uses its ports, the system is not at fault. */
  function endedUnready(listens: Listening, error: Error | undefined, done: Done): void {
    const death = unreportedDeath;
    unreportedDeath = undefined;
    checkFree(node, portsOf(listens), clock, (taken) => {
      if (taken === undefined && death !== undefined) context.died(death, true);
      done(taken ?? error);
    });
  }

  /** All ports on which the node's programs listen, and which another process could take. */
  function portsOf({ client, peer, status = client }: Listening): number[] {
    if (machines !== undefined) return [];
    return [client, peer, status, ...Object.values(context.sidecars(node)).map(({ port }) => port)];
  }

  function spawn(command: LaunchCommand): NodePrograms {
    const process = spawnPrograms({
      ...spawnOptionsOf(node, context),
      ...{ command, guard, name: service.name, heading: `${node}, start ${boot + 1}` },
      isOnMachine: machines?.runs.bind(machines, node),
      isStarting: () => state === 'starting',
      pipeFolder: context.stdio === undefined ? undefined : context.workFolder,
    });
    boot += 1;
    return process;
  }

  function exited(process: NodePrograms, exit: ProcessExit): void {
    // If a node ends during its first start, the set-up is wrong; this is no failure of the system.
    const isStarting = state === 'starting';
    const neverUp = isStarting && boot === 1;
    const byItself = ending === undefined || (!wasAskedToEnd && exit.signal !== 'SIGKILL');
    current = undefined;
    ports = undefined;
    state = 'down';
    context.exited(node);
    if (!byItself || neverUp) return;
    const death = { node, boot, how: exit.how, lastLines: process.lastLines(), logFile: shownLogFile };
    if (isStarting && process.listens !== undefined) unreportedDeath = death;
    else context.died(death, isStarting);
  }

  function endProcess(process: NodePrograms, done: Done): void {
    ending = 'kill';
    let late = false;
    const deadline = clock.timer(KILL_MAX_MS, () => {
      late = true;
      done(notEnded(process.pid, KILL_MAX_MS));
    });
    process.whenExited(() => {
      clock.cancel(deadline);
      if (!late) done();
    });
    process.kill();
  }

  function pause(done: Done): void {
    const process = current;
    if (process === undefined) return later(done, isDown('pause'));
    if (state !== 'up') return later(done, wrongState('pause', 'up'));
    stopTrees(process.hold(), clock, (error) => {
      if (process.exit() !== undefined) return done(isDown('pause'));
      if (error === undefined) state = 'paused';
      else process.resume();
      done(error);
    });
  }

  function resume(done: Done): void {
    const process = current;
    if (process === undefined) return later(done, isDown('resume'));
    if (state !== 'paused') return later(done, wrongState('resume', 'paused'));
    // SIGCONT takes effect in the call that sends it.
    process.resume();
    clock.timer(0, () => {
      if (process.exit() !== undefined) return done(isDown('resume'));
      state = 'up';
      done();
    });
  }

  function stop(graceMs: Ms, done: Done): void {
    const process = current;
    if (abortSetUp !== undefined) return abortSetUp(done);
    if (process === undefined) return later(done);
    ending = 'stop';
    wasAskedToEnd = true;
    const timeout = clock.timer(graceMs, () => endProcess(process, done));
    process.whenExited(() => {
      if (ending === 'kill') return;
      clock.cancel(timeout);
      done();
    });
    process.askToEnd(service.nodes.stopSignal ?? 'SIGTERM');
    process.resume();
  }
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
