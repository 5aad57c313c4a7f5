import { accessSync, closeSync, constants } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type Clock,
  Deadline,
  defined,
  explainLog,
  FaultlineError,
  type JsonObject,
  type LogExplanation,
  type Ms,
  messageOf,
  type NodeCommand,
  type NodeId,
  type ProgramCommand,
  packageUrl,
  type ResolvedSystem,
  type ServiceNodes,
} from '../../core/index.ts';
import type { UncaughtError } from '../cluster.ts';
import { readSourceFile } from './error-handlers.ts';
import { openLogPart, readCrash, readLastLines, readLastOf, readTail } from './log-file.ts';
import { type LogLines, type LogPipe, openLogPipe } from './log-pipe.ts';
import { accessibleWorkingFolder, type NodeUser } from './node-user.ts';
import { openPipes, type Pipes } from './pipes.ts';
import { withBootId, withoutCapabilities } from './private-mounts.ts';
import { hasMark, isOfRun, MARK_VARIABLE, NODE_VARIABLE, newMark, ProcessTree, RUN_VARIABLE, send, withLimitMark } from './process-tree.ts';
import { isListening, readChildren, readStartTime } from './procfs.ts';
import type { SharedMemory } from './shared-memory.ts';
import { findProgram } from './system-programs.ts';
import { fatalErrorIn, hasAskedDump, uncaughtErrorIn } from './uncaught-errors.ts';

const LEFTOVERS_POLL_MS: Ms = 5;
const DAEMON_POLL_MS: Ms = 100;
/** How long to wait for the other processes after the first has ended. A process that is left then hangs in the kernel. */
const LEFTOVERS_MAX_MS: Ms = 20_000;
/** A program that exits later than this after the report of an error, and has written more, has outlived that error. */
const REPORT_AGE_MAX_MS: Ms = 2000;

/** A node's first process and all its descendants, from the spawn until the last of them has exited. */
export interface NodeProcess {
  readonly pid: number;
  /** Null if there is no /proc. */
  readonly startTime: string | null;
  readonly tree: ProcessTree;
  readonly logFile: string;
  /** Path of the log after the run. */
  readonly shownLogFile: string;
  /** Offset in the log at which the part of this process begins. */
  readonly logOffset: number;
  /** Its standard input and output, if it was spawned with a `pipeFolder`. */
  readonly pipes?: Pipes | undefined;
  /** Makes sure that the log has all that the process has written so far. */
  flushLog(): void;
  /** The last lines of its log, filtered. */
  lastLines(): string[];
  /** What its log says about a failure. If it has ended by itself, the error may be anywhere in its output. */
  explain(): LogExplanation;
  /** To be called when it has just exited with this code. */
  uncaughtError(exitCode: number): UncaughtError | undefined;
  outputSince(atMs: Ms): RecentOutput;
  /** Undefined while any of its processes lives. */
  exit(): ProcessExit | undefined;
  /** Sends SIGKILL until no process is left. */
  kill(): void;
  /** Asks the program to end. Children in other sessions get the signal only if their parent ends without them: it may have to end them in order. */
  askToEnd(signal: NodeJS.Signals): void;
  /** Calls back once all its processes have exited; at once if they already have. */
  whenExited(listener: (exit: ProcessExit) => void): void;
}

/** What the log says about a process that has ended meanwhile: see `fatalErrorIn`. */
interface RecentOutput {
  uncaught(exitCode?: number): UncaughtError | undefined;
  hasAskedDump(): boolean;
  explain(): LogExplanation;
}

export interface ProcessExit {
  readonly signal: string | undefined;
  /** `exit code 70`, `SIGSEGV`. */
  readonly how: string;
}

export interface SpawnOptions {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly command: NodeCommand;
  readonly runId: string;
  readonly logFile: string;
  /** Default: `logFile`. */
  readonly shownLogFile?: string;
  /** Where the pipe to the log is made, and what notes its lines. Absent: the process writes to the log itself. */
  readonly logPipe?: { readonly folder: string; readonly lines: LogLines } | undefined;
  /** Overrides the variables of the launch command. */
  readonly environment?: (command: NodeCommand) => Readonly<Record<string, string>>;
  /** Masks secrets in a line of the log. */
  readonly filter?: (line: string) => string;
  /** The lines that the system declares to be fatal. */
  readonly logPatterns?: readonly RegExp[] | undefined;
  /** Written to the log before the output of this process. */
  readonly heading: string;
  readonly sharedMemory?: SharedMemory | undefined;
  /** Default: the harness's user. */
  readonly user?: NodeUser | undefined;
  /** Returns the command that runs the program on the node's own machine. It then also changes the user. */
  readonly wrap?: ((command: NodeCommand) => ProgramCommand) | undefined;
  /** Has the boot id that the process sees instead of the kernel's. */
  readonly bootIdFile?: string | undefined;
  /** If given, the harness writes its standard input and reads its standard output, through pipes that it makes in this folder. */
  readonly pipeFolder?: string | undefined;
  /** Whether a process runs on the node's own machine. Such a process belongs to this program if it has lost all marks of the run. */
  readonly isOnMachine?: ((pid: number) => boolean) | undefined;
  /** Whether the node is not ready yet. Default: it is. */
  readonly isStarting?: () => boolean;
  /** Called when the first process has ended, whatever its descendants do. */
  readonly firstExited?: (exit: ProcessExit) => void;
}

/**
 * Spawns a node in its own session, so that Ctrl-C reaches only the harness.
 *
 * When the first process ends, the node no longer serves, and the rest is killed. The exception is a daemon: if the first process ends with
 * code 0 while the node starts or while a descendant listens, the node lives as long as any descendant.
 */
export function spawnProcess(options: SpawnOptions): NodeProcess {
  const { node, clock, command, runId, logFile, shownLogFile = logFile, filter, heading, sharedMemory, user, bootIdFile } = options;
  const mark = newMark(runId);
  const { cwd, env = {}, ...program } = commandToSpawn(options, { [RUN_VARIABLE]: runId, [NODE_VARIABLE]: node, [MARK_VARIABLE]: mark });
  const unprivileged = withoutCapabilities(program);
  const { file, args } = withLimitMark(bootIdFile === undefined ? unprivileged : withBootId(bootIdFile, unprivileged), mark);
  const log = openLogPart(logFile, heading, options.logPipe?.lines);
  const logPipe = options.logPipe && openLogPipe({ ...options.logPipe, name: node, user, log: log.fd });
  // execa accepts any descriptor, but its types list only the first few.
  const descriptor = (logPipe?.fd ?? log.fd) as 3;
  const { pipeFolder } = options;
  const pipes = pipeFolder === undefined ? undefined : openPipes(pipeFolder, node, user);
  const [stdin, stdout] =
    pipes?.descriptors ?? (pipeFolder === undefined ? (['ignore', descriptor] as const) : (['pipe', 'pipe'] as const));
  const child = loadExeca()(findProgram(file) ?? file, args, {
    detached: true,
    cleanup: false,
    reject: false,
    buffer: false,
    stdin: stdin as 'pipe',
    stdout: stdout as 'pipe',
    stderr: descriptor,
    ...(user === undefined || options.wrap !== undefined ? {} : { uid: user.uid, gid: user.gid, cwd: user.cwd }),
    ...defined({ cwd }),
    env,
    extendEnv: false,
  });
  for (const fd of [descriptor, ...(pipes?.descriptors ?? [])]) closeSync(fd);
  const { pid } = child;
  if (pid === undefined) {
    logPipe?.close();
    throw cannotSpawn(node, command, 'the operating system refused to start it');
  }
  // This is read before the event loop can reap the process. Until then, /proc lists the process even if it has already ended.
  const startTime = readStartTime(pid) ?? null;

  const isStray = (other: number): boolean => options.isOnMachine?.(other) === true && !isOfRun(other, runId);
  const tree = new ProcessTree([{ pid, startTime }], (other) => hasMark(other, mark) || isStray(other));
  /** The signal with which the program was asked to end, or SIGKILL. */
  let ending: NodeJS.Signals | undefined;
  const asked = new Set<number>();
  let exited: ProcessExit | undefined;
  let hasEndedByItself = false;
  const listeners: ((exit: ProcessExit) => void)[] = [];

  const kill = (): void => {
    ending = 'SIGKILL';
    tree.stopFirsts('groups');
    // PID 1 of a container leads a group of its own, below `nsenter` and the process that waits for it.
    if (command.pid1 !== undefined && readStartTime(pid) === startTime)
      for (const leader of readChildren(pid).flatMap(readChildren)) send(-leader, 'SIGSTOP');
    sharedMemory?.note(tree.pids());
    tree.signal('SIGKILL');
  };
  const askToEnd = (signal: NodeJS.Signals): void => {
    ending = signal;
    if (startTime === null) return void tree.signal(signal);
    const members = tree.members();
    const isOrphan = (parent: number): boolean => !members.some((other) => other.pid === parent);
    for (const member of members.filter((each) => !asked.has(each.pid) && (each.session === pid || isOrphan(each.parent)))) {
      asked.add(member.pid);
      send(member.pid, signal);
    }
  };

  child.once('exit', (code, signal) => {
    const exit = { signal: signal ?? undefined, how: signal ?? `exit code ${code}` };
    hasEndedByItself = ending === undefined;
    logPipe?.drain();
    options.firstExited?.(exit);
    const rest = code === 0 && ending === undefined ? tree.pids() : [];
    const isDaemon = rest.length > 0 && (options.isStarting?.() === true || isListening(rest));
    let deadline: Deadline | undefined;
    const look = (): void => {
      // One scan can miss a process whose parent forks it and ends meanwhile.
      if (deadline?.isExpired() !== true && (tree.pids().length > 0 || tree.pids().length > 0)) {
        if (isDaemon && ending === undefined) return void clock.timer(DAEMON_POLL_MS, look);
        if (ending !== undefined && ending !== 'SIGKILL') askToEnd(ending);
        else {
          deadline ??= new Deadline(clock, { ms: LEFTOVERS_MAX_MS });
          kill();
        }
        return void clock.timer(LEFTOVERS_POLL_MS, look);
      }
      sharedMemory?.note([pid]);
      logPipe?.close();
      // The exit status of a daemon goes to init.
      exited = isDaemon ? { signal: ending, how: ending ?? 'the exit of its daemon' } : exit;
      for (const listener of listeners.splice(0)) listener(exited);
    };
    look();
  });

  return {
    pid,
    startTime,
    tree,
    logFile,
    shownLogFile,
    logOffset: log.offset,
    pipes: pipes ?? (pipeFolder === undefined ? undefined : { input: child.stdin, output: child.stdout }),
    flushLog: () => logPipe?.drain(),
    lastLines() {
      logPipe?.drain();
      return readLastLines(logFile, log.offset, filter);
    },
    explain() {
      logPipe?.drain();
      const hasCrashed = hasEndedByItself && exited !== undefined;
      return hasCrashed ? readCrash(logFile, log.offset, options) : explainLog(readLastLines(logFile, log.offset, filter));
    },
    ...uncaughtErrorsOf(options, { logPipe, offset: log.offset, cwd }),
    exit: () => exited,
    kill() {
      if (exited === undefined) kill();
    },
    askToEnd(signal) {
      if (exited === undefined) askToEnd(signal);
    },
    whenExited(listener) {
      if (exited === undefined) listeners.push(listener);
      else listener(exited);
    },
  };
}

interface OwnLog {
  readonly logPipe: LogPipe | undefined;
  readonly offset: number;
  /** The folder of the program's scripts. */
  readonly cwd: string | undefined;
}

function uncaughtErrorsOf(options: SpawnOptions, { logPipe, offset, cwd }: OwnLog): Pick<NodeProcess, 'uncaughtError' | 'outputSince'> {
  const { clock, command, logFile, user } = options;
  const timedLines = logPipe === undefined ? undefined : options.logPipe?.lines;
  const readSource = (path: string) => (command.image === undefined ? readSourceFile(resolve(cwd ?? user?.cwd ?? '.', path)) : undefined);
  return {
    uncaughtError(exitCode) {
      logPipe?.drain();
      const lines = readTail(logFile, offset);
      const recentCount = timedLines?.countSince(clock.now() - REPORT_AGE_MAX_MS) ?? lines.length;
      return uncaughtErrorIn({ lines, recentCount, exitCode, readSource });
    },
    outputSince(atMs) {
      logPipe?.drain();
      const lineCount = timedLines?.countSince(atMs) ?? 0;
      const lines = readLastOf(logFile, offset, lineCount);
      return {
        uncaught: (exitCode) => fatalErrorIn(lines, readSource, exitCode),
        hasAskedDump: () => hasAskedDump(lines),
        explain: () => readCrash(logFile, offset, { ...options, lineCount }),
      };
    },
  };
}

/** `marks`: the variables by which its processes are found. */
function commandToSpawn({ node, command, environment, user, wrap }: SpawnOptions, marks: Readonly<Record<string, string>>): ProgramCommand {
  const own = { ...command.env, ...environment?.(command) };
  if (command.image !== undefined) {
    if (wrap === undefined)
      throw new FaultlineError(
        'world-unavailable',
        `Expected the world "namespaces", because ${node} runs an image. Add --world namespaces, or give the system an \`image\`.`,
      );
    const wrapped = wrap({ ...command, env: { ...own, ...marks } });
    return { ...wrapped, env: { ...wrapped.env, ...marks } };
  }
  const cwd = defined({ cwd: accessibleWorkingFolder(command, user) });
  const program = { file: locateProgram(node, command), args: command.args, ...cwd };
  return { ...(wrap?.(program) ?? program), ...cwd, env: { ...inherited(user), TZ: 'UTC', ...own, ...marks } };
}

/** Settings of the machine that a node may need. Nodes get no other variable of the harness. */
const inheritedVariables = ['PATH', 'HOME', 'TMPDIR', 'LANG', 'LC_ALL', 'UV_THREADPOOL_SIZE'];

function inherited(user: NodeUser | undefined): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const name of inheritedVariables) {
    const value = process.env[name];
    if (value !== undefined) environment[name] = value;
  }
  if (user === undefined) return environment;
  // The harness's temporary folder may be private.
  delete environment['TMPDIR'];
  return { ...environment, HOME: user.home, USER: user.name, LOGNAME: user.name };
}

/** Finds the program as a shell does: a name without a folder is searched in PATH. */
export function locateProgram(node: NodeId, command: ProgramCommand): string {
  const { file } = command;
  const found = findProgram(file);
  if (found !== undefined) return resolve(found);
  try {
    accessSync(file, constants.X_OK);
    return resolve(file);
  } catch (cause) {
    throw cannotSpawn(node, command, messageOf(cause));
  }
}

function cannotSpawn(node: NodeId, command: ProgramCommand, got: string): FaultlineError {
  return new FaultlineError(
    'node-not-spawned',
    `The node's program must be an executable file. Expected to run "${command.file}"; got: ${got}. Check that it is installed, or build it first.`,
    {
      failedNode: {
        node,
        what: `could not be started: "${command.file}" is not an executable program (${got})`,
        lastLines: [],
        expected: 'Check that it is installed, or build it first.',
      },
    },
  );
}

const VERSION_MAX_MS: Ms = 10_000;
const VERSION_CHARS_MAX = 200;

type Variables = Readonly<Record<string, string>>;

/**
 * The version of the system's program. If several services have one, each is given with the name of its service. The variables
 * of `--env` may choose the program, so the command gets that `environment` as the nodes do.
 */
export async function readVersion(
  { services }: ResolvedSystem,
  config: JsonObject,
  environment: Variables = {},
): Promise<string | undefined> {
  const read = await Promise.all(
    services.map(async ({ name, nodes }) => ({ name, version: await readVersionOf(nodes, config, environment) })),
  );
  const known = read.filter(({ version }) => version !== undefined);
  return known.length <= 1 ? known[0]?.version : known.map(({ name, version }) => `${name}: ${version}`).join('; ');
}

/** The first line that the `version` command prints. Undefined if that fails: the start of the nodes then says what is wrong. */
async function readVersionOf({ version, image }: ServiceNodes, config: JsonObject, environment: Variables): Promise<string | undefined> {
  const command = version?.(config);
  // The program on this machine is not that of the image.
  if (command === undefined || image !== undefined) return undefined;
  // A PATH of `--env` does not decide where the program of a node is searched.
  const file = environment['PATH'] === undefined ? command.file : (findProgram(command.file) ?? command.file);
  const env = { ...command.env, ...environment };
  const options = { env, reject: false, all: true, stdin: 'ignore', timeout: VERSION_MAX_MS, killSignal: 'SIGKILL' } as const;
  const started = withoutCapabilities({ file, args: command.args });
  const { exitCode, all } = await loadExeca()(started.file, started.args, options);
  return exitCode === 0 ? /\S.*/.exec(all)?.[0].trim().slice(0, VERSION_CHARS_MAX) : undefined;
}

type Execa = typeof import('execa');

const requireHere = createRequire(import.meta.url);
let loaded: Execa | undefined;

/** Loads execa only for the first process, because most commands spawn none. The build has bundled its hundred files into one. */
export function loadExeca(): Execa['execa'] {
  loaded ??= requireHere(fileURLToPath(packageUrl('dist/execa.cjs'))) as Execa;
  return loaded.execa;
}
