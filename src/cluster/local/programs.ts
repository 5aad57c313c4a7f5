import { crashSignals, type Done, type LaunchCommand, type Ms, type NodeCommand, type Program, type Timer } from '../../core/index.ts';
import type { Guard } from './guard.ts';
import { locateProgram, type NodeProcess, type ProcessExit, type SpawnOptions, spawnProcess } from './process.ts';
import { continueTree, type NamedTree, stopTrees } from './process-tree.ts';

/** How long a program that a fault has killed alone stays down. */
const SUPERVISOR_MS = 1000;
/** A program that ends by itself waits twice as long each time, from this up to `SUPERVISOR_MS`. */
const FIRST_RESTART_MS: Ms = 100;
/** A program that ends this often before its node is ready will not get there. */
const STARTS_MAX = 15;

/** The programs of one boot of a node: its own and its sidecars. To the cluster they are one process, which ends when the first of them does. */
export interface NodePrograms extends Omit<NodeProcess, 'startTime' | 'tree'> {
  readonly command: LaunchCommand;
  /** The ports that the launch command announces. */
  readonly listens: LaunchCommand['listens'];
  /** The processes of each program that runs now. */
  trees(): NamedTree[];
  /** From now until `resume`, no killed program starts again. The caller stops the returned processes. */
  hold(): NamedTree[];
  resume(): void;
  readonly controls: Readonly<Record<string, Program>>;
}

interface ProgramsOptions extends Omit<SpawnOptions, 'command'> {
  readonly command: LaunchCommand;
  /** The name of the node's own program. */
  readonly name: string;
  readonly guard: Guard;
  /** Asked when a program has ended by itself. If it returns true, the program starts again, and the node stays up. */
  startsAgain?(exit: ProcessExit, lastLines: () => readonly string[]): boolean;
}

export function spawnPrograms({ command, name, guard, startsAgain, ...options }: ProgramsOptions): NodePrograms {
  const { node, clock, heading } = options;
  const commands: Readonly<Record<string, NodeCommand>> = { [name]: command, ...command.sidecars };
  // If one of them is missing, none starts.
  for (const each of Object.values(commands)) if (each.image === undefined) locateProgram(node, each);

  const running = new Map<string, NodeProcess>();
  const restarts = new Map<string, Timer>();
  const listeners: ((exit: ProcessExit) => void)[] = [];
  let first: ProcessExit | undefined;
  /** The process whose end has ended the node. The log before its start may have the errors of processes that were started again. */
  let endedFirst: NodeProcess | undefined;
  let exited: ProcessExit | undefined;
  let isEnding = false;
  let isPaused = false;
  let endCount = 0;
  /** Programs that start again when the node is resumed. */
  const due: string[] = [];
  const trees = (): NamedTree[] => [...running.values()].map(({ tree }) => ({ name: node, tree }));

  const own = start(name, command);
  for (const [sidecar, each] of Object.entries(command.sidecars ?? {})) start(sidecar, each);

  return {
    pid: own.pid,
    logFile: own.logFile,
    shownLogFile: own.shownLogFile,
    command,
    listens: command.listens,
    logOffset: own.logOffset,
    flushLog: own.flushLog,
    lastLines: own.lastLines,
    explain: () => (endedFirst ?? own).explain(),
    uncaughtError: own.uncaughtError,
    outputSince: own.outputSince,
    pipes: own.pipes,
    trees,
    controls: Object.fromEntries(Object.keys(commands).map((program) => [program, controlOf(program)])),
    exit: () => exited,
    hold() {
      isPaused = true;
      return trees();
    },
    resume() {
      isPaused = false;
      for (const { tree } of trees()) continueTree(tree);
      for (const program of due.splice(0)) restart(program);
    },
    kill: () => end('SIGKILL', (process) => process.kill()),
    askToEnd: (signal) => end(signal, (process) => process.askToEnd(signal)),
    whenExited(listener) {
      if (exited === undefined) listeners.push(listener);
      else listener(exited);
    },
  };

  function end(signal: NodeJS.Signals, act: (process: NodeProcess) => void): void {
    isEnding = true;
    for (const process of running.values()) act(process);
    concludeIfAllEnded({ signal, how: signal });
  }

  function start(program: string, each: NodeCommand): NodeProcess {
    const ofSidecar = program === name ? {} : { heading: `${heading}: ${program}`, pipeFolder: undefined, isOnMachine: undefined };
    const process = spawnProcess({ ...options, command: each, ...ofSidecar });
    running.set(program, process);
    guard.spawned(process.pid, process.startTime);
    process.whenExited((exit) => {
      running.delete(program);
      guard.ended(process.pid);
      if (!isEnding && (restarts.has(program) || supervise(program, exit))) return;
      if (!isEnding) endedFirst ??= process;
      const hasCrashedInStop = isEnding && crashSignals.has(exit.signal ?? '');
      if (first === undefined || hasCrashedInStop) first = program === name ? exit : { ...exit, how: `${exit.how} of its ${program}` };
      // Without one of its programs a node no longer serves, so the rest is killed. After SIGTERM, the rest may take its time to end.
      if (!isEnding) for (const other of running.values()) other.kill();
      concludeIfAllEnded(exit);
    });
    return process;
  }

  function supervise(program: string, exit: ProcessExit): boolean {
    endCount += 1;
    const isHopeless = first !== undefined || (endCount >= STARTS_MAX && options.isStarting?.() === true);
    if (isHopeless || startsAgain?.(exit, own.lastLines) !== true) return false;
    restartAfter(Math.min(SUPERVISOR_MS, FIRST_RESTART_MS * 2 ** (endCount - 1)), program);
    return true;
  }

  function restartAfter(delayMs: Ms, program: string): void {
    restarts.set(
      program,
      clock.timer(delayMs, () => restart(program)),
    );
  }

  function concludeIfAllEnded(last: ProcessExit): void {
    if (running.size > 0 || exited !== undefined) return;
    for (const timer of restarts.values()) clock.cancel(timer);
    exited = first ?? last;
    for (const listener of listeners.splice(0)) listener(exited);
  }

  function controlOf(program: string): Program {
    return {
      kill: () =>
        new Promise((resolve) => {
          const process = running.get(program);
          if (process === undefined) return resolve();
          restartAfter(SUPERVISOR_MS, program);
          process.whenExited(() => resolve());
          process.kill();
        }),
      async pause() {
        const process = running.get(program);
        if (process === undefined) return;
        await new Promise<void>((resolve, reject) => {
          const stopped: Done = (error) => (error === undefined ? resolve() : reject(error));
          stopTrees([{ name: program, tree: process.tree }], clock, stopped);
        });
      },
      async resume() {
        const process = running.get(program);
        if (process !== undefined && !isPaused) continueTree(process.tree);
      },
    };
  }

  function restart(program: string): void {
    if (isPaused) return void due.push(program);
    restarts.delete(program);
    const again = commands[program];
    if (exited === undefined && !isEnding && again !== undefined) start(program, again);
  }
}
