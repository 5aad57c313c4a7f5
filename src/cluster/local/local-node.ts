import {
  Deadline,
  type Done,
  defined,
  describeExit,
  FaultlineError,
  type LaunchCommand,
  type Listening,
  type Ms,
  type NodeId,
  type NodeLaunch,
  toError,
  withinBound,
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
import { CrashWatch } from './crash-watch.ts';
import { CONTAINER_FAILED } from './machines.ts';
import { buildBootCommand, type NodeContext, nodeFolders, prepareLaunch, spawnOptionsOf } from './node-context.ts';
import { checkFree } from './ports.ts';
import type { ProcessExit } from './process.ts';
import { type NamedTree, type ProcessTree, stopTrees } from './process-tree.ts';
import type { ProcessEntry } from './procfs.ts';
import { type NodePrograms, spawnPrograms } from './programs.ts';
import type { Refusals } from './proxies.ts';
import { awaitReady, createRefusals, readyBound } from './readiness.ts';

/** A killed process ends within this time, unless it hangs in the kernel. */
const KILL_MAX_MS: Ms = 10_000;
/** PID 1 ignores each signal that it does not handle. When the run is over, waiting for it any longer would show nothing. */
const PID_1_LAST_GRACE_MS: Ms = 500;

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
  pids(all?: readonly ProcessEntry[]): number[];
  /** The command of its current boot. */
  command(): LaunchCommand | undefined;
  /** For faults that affect a single program of the node. */
  programs(): NodePrograms['controls'];
  /** Like `ports`, but if the launch command names them, they are known before the node is ready. */
  listening(): Listening | undefined;
  start(options: StartOptions, done: Started): void;
  kill(done: Done): void;
  pause(done: Done): void;
  resume(done: Done): void;
  /** The processes that a power cut must stop. `thaw` lets the node run again, unless it was paused before. */
  freeze(): readonly NamedTree[];
  thaw(): void;
  /** Its data is gone, so it is set up again before its next start. */
  forgetSetUp(): void;
  /** Sends the stop signal, and SIGCONT in case the node is paused. Kills the node after its own grace period, or else `graceMs`. */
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
  crashWatch?: CrashWatch;
  ports?: Required<Listening> | undefined;
  /** Why the current process is expected to end. Undefined if it must not end. */
  ending?: 'kill' | 'stop' | undefined;
  /** A wrapper such as npm ends by the stop signal at once. If its server stays and is killed, the exit is still the wrapper's. */
  wasAskedToEnd?: boolean;
}

export function createLocalNode(node: NodeId, context: NodeContext): LocalNode {
  const { shownLogFile } = context.output;
  const refusals = createRefusals(node, shownLogFile, () => self.state);
  const self: NodeRecord = {
    ...refusals,
    node,
    context,
    shownLogFile,
    state: 'down',
    boot: 0,
    isSetUp: context.service.nodes.setUp === undefined || context.kept?.setUpNodes.includes(node) === true,
  };
  return {
    node,
    ...nodeFolders(node, context.workFolder),
    boot: () => self.boot,
    state: () => self.state,
    ports: () => self.ports,
    trees: () => self.current?.trees().map(({ tree }) => tree) ?? [],
    pids: (all) => self.current?.trees().flatMap(({ tree }) => tree.pids(all)) ?? [],
    command: () => self.current?.command,
    programs: () => self.current?.controls ?? {},
    listening: () => self.ports ?? (self.current?.listens && { status: self.current.listens.client, ...self.current.listens }),
    start: (options, done) => start(self, options, done),
    kill: (done) => (self.current === undefined ? later(done, self.isDown('kill')) : endProcess(self, self.current, done)),
    pause: (done) => pause(self, done),
    resume: (done) => resume(self, done),
    freeze: () => self.current?.hold() ?? [],
    thaw() {
      if (self.state !== 'paused') self.current?.resume();
    },
    forgetSetUp() {
      self.isSetUp = context.service.nodes.setUp === undefined;
    },
    stop: (graceMs, done) => stop(self, context.service.layout.life?.stopGraceMs ?? graceMs, done),
    close(graceMs, done) {
      self.closed = true;
      const isHurried = self.current?.command.pid1 === 'program' && graceMs > PID_1_LAST_GRACE_MS;
      stop(self, isHurried ? PID_1_LAST_GRACE_MS : graceMs, done, isHurried);
    },
  };
}

function start(self: NodeRecord, options: StartOptions, done: Started): void {
  const { node, context } = self;
  const { clock, machines } = context;
  if (self.state !== 'down') return later(done, self.wrongState('start', 'down'));
  let command: LaunchCommand;
  try {
    const launch = prepareLaunch(node, self.boot + 1, options, context);
    if (!self.isSetUp) return setUp(self, launch, options, (error) => (error === undefined ? start(self, options, done) : done(error)));
    command = buildBootCommand(launch, context);
  } catch (error) {
    return later(done, toError(error));
  }
  const { listens } = command;
  const begin = (error: Error | undefined, release?: () => void): void => {
    self.state = 'down';
    if (error !== undefined) done(error);
    else if (self.closed) done(isClosed(self));
    else startProcess(self, command, options, done);
    if (self.current === undefined) release?.();
    else self.current.whenExited(() => release?.());
  };
  if (machines === undefined && listens === undefined) return startProcess(self, command, options, done);
  self.state = 'starting';
  if (machines !== undefined) machines.hold(node, command, begin);
  else if (listens !== undefined) checkFree(node, nodeListenPorts(self, listens), clock, begin);
}

function setUp(self: NodeRecord, launch: NodeLaunch, { timeoutFactor = 1 }: StartOptions, done: Done): void {
  const { node, context, shownLogFile } = self;
  const { clock } = context;
  const allowedMs = context.readyTimeoutMs;
  const fromMs = clock.now();
  let aborted: Done | undefined;
  self.state = 'starting';
  const deadline = new Deadline(clock, readyBound(allowedMs, self.wasReady ? timeoutFactor : 1));
  const abort = context.setUp?.(launch, deadline.bound, (error) => {
    self.state = 'down';
    self.abortSetUp = undefined;
    self.isSetUp = error === undefined;
    if (self.wasReady && error instanceof FaultlineError && error.code === tooLate) {
      // A rebuilt node may need the others, which faults can keep from it.
      const times = { fromMs, allowedMs, waitedMs: deadline.elapsedMs() };
      const late = { node, boot: launch.boot, ...times, isReady: false, lastLines: [error.message], logFile: shownLogFile };
      notReadyAgain(self, late, undefined, error, done);
    } else done(error ?? (self.closed ? isClosed(self) : undefined));
    aborted?.();
  });
  self.abortSetUp = (whenEnded) => {
    aborted = whenEnded;
    abort?.();
  };
}

function isClosed(self: NodeRecord): FaultlineError {
  return new FaultlineError('node-state', `Node ${self.node} was stopped for good, and cannot be started.`);
}

function startProcess(self: NodeRecord, command: LaunchCommand, { timeoutFactor = 1 }: StartOptions, done: Started): void {
  const { node, context, shownLogFile } = self;
  let process: NodePrograms;
  try {
    process = spawn(self, command);
  } catch (error) {
    return later(done, toError(error));
  }
  const ownBoot = self.boot;
  self.current = process;
  self.state = 'starting';
  self.ending = undefined;
  self.wasAskedToEnd = false;
  self.crashWatch = watchCrashes(self, process);
  context.spawned?.(node);
  process.whenExited((exit) => exited(self, process, exit));
  const { listens } = command;
  const { service, clock, sharedMemory, machines, runId, credentials, runState } = context;
  if (service.layout.runs === 'job') return awaitJob(self, process, done);
  // A node that prints a ready line need not be asked. With TLS it is asked nevertheless, so that a wrong certificate is reported here.
  const ready = service.probes.ready ?? (listens === undefined && credentials.ca === undefined ? undefined : service.probes.status);
  const refusals = refusalsFrom(node, context.refusals);
  const sidecarPorts = Object.entries(context.sidecars(node)).map(([name, { port }]): [string, number] => [name, port]);
  const allowedMs = context.readyTimeoutMs;
  const deadline = new Deadline(clock, readyBound(allowedMs, self.wasReady ? timeoutFactor : 1));
  const fromMs = clock.now();
  const concluded = (error: Error | undefined, listening?: Required<Listening>, lastFailure?: ProbeFailure): void => {
    const waitedMs = deadline.elapsedMs();
    const common = { node, boot: ownBoot, fromMs, allowedMs, waitedMs, logFile: shownLogFile };
    const late = (isReady: boolean): LateStart => ({ ...common, isReady, lastLines: process.lastLines(), ...defined({ lastFailure }) });
    if (listening !== undefined) {
      self.ports = listening;
      self.state = 'up';
      const pids = process.trees().flatMap(({ tree }) => tree.pids());
      // A node that crashes can no longer show what it had mapped.
      sharedMemory?.note(pids);
      self.crashWatch?.ready(pids);
      if (self.wasReady && waitedMs > allowedMs) context.late(late(true));
      self.wasReady = true;
      done(undefined, { boot: ownBoot });
    } else if (process.exit() === undefined)
      endProcess(self, process, (stuck) => {
        if (stuck === undefined && !self.wasReady && lastFailure?.isException === true) done(probeNeverWorked(node, lastFailure));
        else if (stuck !== undefined || !self.wasReady || waitedMs < deadline.limitMs) done(stuck ?? error);
        else notReadyAgain(self, late(false), listens, error, done);
      });
    else if (listens === undefined) done(error);
    else endedUnready(self, listens, error, done);
  };
  const wait = { node, runId, credentials, runState, process, sidecarPorts, clock, deadline, ready, refusals };
  const place = {
    hasPorts: service.layout.runs !== 'worker' || context.isServer?.() === true,
    host: context.hosts?.[node],
    listens: machines?.listens.bind(machines, node),
    container: machines?.containerOf(node),
  };
  if (context.stdio === undefined) awaitReady({ ...wait, ...place }, concluded);
  else context.stdio.attach({ ...wait, boot: self.boot }, (error) => concluded(error, error ? undefined : context.ports(node)));
}

function watchCrashes({ node, boot, context, shownLogFile }: NodeRecord, process: NodePrograms): CrashWatch {
  const { clock, service } = context;
  const mayThrow = (service.nodes.restart ?? 'no') !== 'no';
  return new CrashWatch({
    process,
    clock,
    mayThrow,
    crashed: (crash) => context.crashed?.({ ...crash, node, boot, logFile: shownLogFile }),
  });
}

function awaitJob({ node, context, shownLogFile }: NodeRecord, process: NodePrograms, done: Done): void {
  const { clock, readyTimeoutMs } = context;
  let late: string | undefined;
  const deadline = new Deadline(clock, readyBound(readyTimeoutMs)).onExpiry(() => {
    late = `did not end ${withinBound(deadline.bound)}`;
    process.kill();
  });
  process.whenExited(({ how }) => {
    deadline.cancel();
    if (how === 'exit code 0') return done();
    const failedNode = { node, what: late ?? describeExit(how), ...process.explain(), logFile: shownLogFile };
    done(new FaultlineError('job-failed', [`The job ${node} ${failedNode.what}.`, ...failedNode.lastLines].join('\n  '), { failedNode }));
  });
}

/** The node was ready before, so its set-up is correct and the late start is reported, unless another process uses its ports. */
function notReadyAgain(self: NodeRecord, late: LateStart, listens: Listening | undefined, error: Error | undefined, done: Done): void {
  const { node, context } = self;
  const { clock } = context;
  const conclude = (taken?: Error): void => {
    if (taken === undefined) context.late(late);
    done(taken ?? new FaultlineError(notBack, `${error?.message}`));
  };
  if (listens === undefined) conclude();
  else checkFree(node, nodeListenPorts(self, listens), clock, conclude);
}

/** Reports the death of a node that ended before it was ready. If another process uses its ports, the system is not at fault. */
function endedUnready(self: NodeRecord, listens: Listening, error: Error | undefined, done: Done): void {
  const { node, context } = self;
  const { clock } = context;
  const death = self.unreportedDeath;
  self.unreportedDeath = undefined;
  checkFree(node, nodeListenPorts(self, listens), clock, (taken) => {
    if (taken === undefined && death !== undefined) context.died(death, true);
    done(taken ?? error);
  });
}

/** All ports on which the node's programs listen, and which another process could take. */
function nodeListenPorts(self: NodeRecord, { client, peer, status = client }: Listening): number[] {
  const { node, context } = self;
  const { machines } = context;
  if (machines !== undefined) return [];
  return [client, peer, status, ...Object.values(context.sidecars(node)).map(({ port }) => port)];
}

function spawn(self: NodeRecord, command: LaunchCommand): NodePrograms {
  const { node, context } = self;
  const { service, guard, machines } = context;
  let restartsLeft = service.layout.life?.restartsMax ?? Number.POSITIVE_INFINITY;
  const process = spawnPrograms({
    ...spawnOptionsOf(node, context),
    command,
    guard,
    name: service.name,
    logPatterns: service.observation.logPatterns,
    heading: `${node}, start ${self.boot + 1}`,
    isOnMachine: machines?.runs.bind(machines, node),
    // A job is over when its command exits, whatever it has left running.
    isStarting: () => self.state === 'starting' && service.layout.runs !== 'job',
    startsAgain(exit, lastLines) {
      const { restart = 'no' } = service.nodes;
      const hasFailed = exit.how !== 'exit code 0';
      const starts = restart !== 'no' && restartsLeft > 0 && (hasFailed || (restart === 'always' && service.layout.runs !== 'job'));
      // A container that Faultline could not set up breaks the run.
      if (!starts || lastLines().some((line) => line.startsWith(CONTAINER_FAILED))) return false;
      restartsLeft -= 1;
      context.restarted?.(exit);
      return true;
    },
    pipeFolder: context.stdio === undefined ? undefined : context.workFolder,
  });
  self.boot += 1;
  return process;
}

function exited(self: NodeRecord, process: NodePrograms, exit: ProcessExit): void {
  const { node, context, shownLogFile } = self;
  // If a node ends during its first start, the set-up is wrong; this is no failure of the system.
  const isStarting = self.state === 'starting';
  const neverUp = isStarting && self.boot === 1;
  const byItself = self.ending === undefined || (!self.wasAskedToEnd && exit.signal !== 'SIGKILL');
  self.current = undefined;
  self.ports = undefined;
  self.state = 'down';
  context.exited(node);
  self.crashWatch?.exited(exit, byItself || neverUp);
  if (byItself && exit.how === 'exit code 0' && context.service.layout.life?.mayFinish === true) return context.finished?.();
  if (!byItself || neverUp) return;
  const [, exitCode] = /^exit code (\d+)/.exec(exit.how) ?? [];
  const uncaught = exitCode === undefined ? undefined : process.uncaughtError(Number(exitCode));
  const log = { lastLines: process.lastLines(), explanation: process.explain(), logFile: shownLogFile };
  const death = { node, boot: self.boot, how: exit.how, ...log, ...defined({ uncaught }) };
  if (isStarting && process.listens !== undefined) self.unreportedDeath = death;
  else context.died(death, isStarting);
}

function endProcess(self: NodeRecord, process: NodePrograms, done: Done): void {
  self.ending = 'kill';
  let late = false;
  const deadline = new Deadline(self.context.clock, { ms: KILL_MAX_MS }).onExpiry(() => {
    late = true;
    done(self.notEnded(process.pid, KILL_MAX_MS));
  });
  process.whenExited(() => {
    deadline.cancel();
    if (!late) done();
  });
  self.crashWatch?.killing();
  process.kill();
  self.context.signalled?.('killed');
}

function pause(self: NodeRecord, done: Done): void {
  const process = self.current;
  if (process === undefined) return later(done, self.isDown('pause'));
  if (self.state !== 'up') return later(done, self.wrongState('pause', 'up'));
  const stopped: Done = (error) => {
    if (process.exit() !== undefined) return done(self.isDown('pause'));
    if (error === undefined) self.state = 'paused';
    else process.resume();
    done(error);
  };
  stopTrees(process.hold(), self.context.clock, stopped, () => self.context.signalled?.('paused'));
}

function resume(self: NodeRecord, done: Done): void {
  const process = self.current;
  if (process === undefined) return later(done, self.isDown('resume'));
  if (self.state !== 'paused') return later(done, self.wrongState('resume', 'paused'));
  // SIGCONT takes effect in the call that sends it.
  process.resume();
  self.context.clock.timer(0, () => {
    if (process.exit() !== undefined) return done(self.isDown('resume'));
    self.state = 'up';
    done();
  });
}

/** `isHurried`: the node gets less time than it may take. */
function stop(self: NodeRecord, graceMs: Ms, done: Done, isHurried = false): void {
  const { service, clock, machines } = self.context;
  const process = self.current;
  if (self.abortSetUp !== undefined) return self.abortSetUp(done);
  if (process === undefined) return later(done);
  self.ending = 'stop';
  self.wasAskedToEnd = true;
  const signal = service.nodes.stopSignal ?? machines?.containerOf(self.node)?.stopSignal ?? 'SIGTERM';
  const grace = new Deadline(clock, { ms: graceMs }).onExpiry(() => {
    if (!isHurried && self.ending === 'stop') self.context.forced?.({ node: self.node, signal, graceMs });
    endProcess(self, process, done);
  });
  process.whenExited(() => {
    if (self.ending === 'kill') return;
    grace.cancel();
    done();
  });
  self.crashWatch?.stopping(signal);
  process.askToEnd(signal as NodeJS.Signals);
  process.resume();
  self.context.signalled?.('stopping');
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
