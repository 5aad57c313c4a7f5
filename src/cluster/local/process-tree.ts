/**
 * Finds every descendant of a program, so that a fault hits the whole node. Linux keeps no such list: a child may call `setsid()`, a double
 * fork hands it to init, and servers overwrite their environment to set a process title. So a process belongs to the tree if it has the
 * tree's mark, or if its parent or the leader of its session belongs to it. The mark is a number in two inherited places: an environment
 * variable, and the soft limit RLIMIT_LOCKS, which the kernel has ignored since 2.4.25 and which /proc shows to every user.
 *
 * A process that another service starts for the node (Docker, systemd) is no descendant. `src/run/checks/fault-check.ts` notices that it serves.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { type Clock, Deadline, type Done, FaultlineError, type Ms, type ProgramCommand } from '../../core/index.ts';
import { isStopped, type ProcessEntry, readLockLimit, readProcesses, readStartTime, readThreadStates, readVariable } from './procfs.ts';

/** Environment variable that marks every process of a run, including probes and tracers. */
export const RUN_VARIABLE = 'FAULTLINE_RUN';
/** Environment variable that names the node to which a process belongs. */
export const NODE_VARIABLE = 'FAULTLINE_NODE';
/** Environment variable with the mark of a tree. */
export const MARK_VARIABLE = 'FAULTLINE_MARK';

/** A process is identified by its pid and its start time, because pids are used again. `startTime` is null if there is no /proc. */
export interface FirstProcess {
  readonly pid: number;
  readonly startTime: string | null;
}

export class ProcessTree {
  readonly #firsts: readonly FirstProcess[];
  readonly #isMarked: (pid: number) => boolean;
  /** By `processKey`. A member stays one after its parent has ended. */
  #members: ReadonlySet<string>;
  /** Sessions that a member has created. */
  #sessions: ReadonlySet<number>;
  /** Processes whose marks have been read. */
  #seen: ReadonlySet<string> = new Set();

  constructor(firsts: readonly FirstProcess[], isMarked: (pid: number) => boolean) {
    this.#firsts = firsts;
    this.#isMarked = isMarked;
    this.#members = new Set(firsts.map(processKey));
    this.#sessions = new Set(firsts.filter(({ pid, startTime }) => (readStartTime(pid) ?? startTime) === startTime).map(({ pid }) => pid));
  }

  /** The processes that were spawned. Each is the leader of its own session. */
  get firstPids(): number[] {
    return this.#firsts.map(({ pid }) => pid);
  }

  /** The members that run or are stopped, without zombies. Empty if there is no /proc. */
  members(all: readonly ProcessEntry[] = readProcesses()): ProcessEntry[] {
    const isKnown = (entry: ProcessEntry): boolean =>
      this.#members.has(processKey(entry)) || (!this.#seen.has(processKey(entry)) && this.#isMarked(entry.pid));
    const found = new Set(all.filter(isKnown));
    for (let size = -1; size !== found.size; ) {
      size = found.size;
      const pids = new Set([...found].map(({ pid }) => pid));
      for (const entry of all) if (pids.has(entry.parent) || pids.has(entry.session) || this.#sessions.has(entry.session)) found.add(entry);
    }
    // A session outlives its leader, and its number is not used again until its last process has ended.
    const sessions = new Set([...found].map(({ session }) => session));
    this.#sessions = new Set([...this.#sessions, ...[...found].map(({ pid }) => pid)].filter((leader) => sessions.has(leader)));
    this.#members = new Set([...found].map(processKey));
    this.#seen = new Set(all.map(processKey));
    return [...found].filter(({ pid, isZombie }) => pid !== process.pid && (!isZombie || readThreadStates(pid).length > 1));
  }

  pids(all?: readonly ProcessEntry[]): number[] {
    return this.members(all).map(({ pid }) => pid);
  }

  /**
   * Stops the first processes, or their groups, without the search for the others. On a busy machine that search takes long enough for a
   * program to finish the work that a fault was to interrupt.
   */
  stopFirsts(reach: 'processes' | 'groups'): void {
    for (const { pid, startTime } of this.#firsts)
      if (startTime !== null && readStartTime(pid) === startTime) send(reach === 'groups' ? -pid : pid, 'SIGSTOP');
  }

  /** Sends a signal to all members, and returns their pids. A child that is born meanwhile may miss it, so callers look again. */
  signal(name: NodeJS.Signals): number[] {
    // A parent that outlived its child for a moment could react: PostgreSQL would exit, which looks like a crash.
    const members = parentsFirst(this.members());
    // A signal to a process group also reaches the children that its processes are forking at this moment.
    const leaders = members.filter(({ pid, group }) => pid === group).map(({ pid }) => pid);
    const withoutProc = this.#firsts.filter(({ startTime }) => startTime === null).map(({ pid }) => pid);
    for (const leader of [...leaders, ...withoutProc]) send(-leader, name);
    for (const { pid, group } of members) if (!leaders.includes(group)) send(pid, name);
    return members.map(({ pid }) => pid);
  }
}

function processKey({ pid, startTime }: FirstProcess): string {
  return `${pid} ${startTime}`;
}

/** Ignores errors: a process that has just ended needs no signal, and callers check the state of the process afterwards. */
export function send(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // See above.
  }
}

const SERIAL_DIGITS = 6;
let markCount = 0;

/** A mark that no other tree on this machine has. All marks of a run begin with the same 12 digits. */
export function newMark(runId: string): string {
  markCount += 1;
  return markPrefix(runId) + String(markCount % 10 ** SERIAL_DIGITS).padStart(SERIAL_DIGITS, '0');
}

function markPrefix(runId: string): string {
  return String(1e11 + (createHash('sha256').update(runId).digest().readUIntBE(0, 6) % 9e11));
}

export function hasMark(pid: number, mark: string): boolean {
  return readLockLimit(pid) === mark || readVariable(pid, MARK_VARIABLE) === mark;
}

/** All processes of a run, with the descendants of `firsts`. */
export function treeOfRun(runId: string, firsts: readonly FirstProcess[] = []): ProcessTree {
  return new ProcessTree(firsts, (pid) => isOfRun(pid, runId));
}

export function isOfRun(pid: number, runId: string): boolean {
  return readLockLimit(pid)?.startsWith(markPrefix(runId)) === true || readVariable(pid, RUN_VARIABLE) === runId;
}

export function findProcessesOfRun(runId: string): number[] {
  return treeOfRun(runId).pids();
}

let canSetLimit: boolean | undefined;

/** The command that sets the limit and then becomes the program. Unchanged if util-linux's `prlimit` does not work here. */
export function withLimitMark({ file, args }: ProgramCommand, mark: string): ProgramCommand {
  const option = `--locks=${mark}:`;
  canSetLimit ??= spawnSync('prlimit', [option, 'cat', '/proc/self/limits'], { encoding: 'utf8' }).stdout?.includes(mark) === true;
  return canSetLimit ? { file: 'prlimit', args: [option, '--', file, ...args] } : { file, args };
}

const STOP_POLL_MS: Ms = 1;
/** A thread may wait in the kernel (state D) for a disk this long. After that, the stop has failed. */
const STOP_PROOF_MAX_MS: Ms = 10_000;
const UNBLOCK_MS: Ms = 250;

export interface NamedTree {
  readonly name: string;
  readonly tree: ProcessTree;
}

/**
 * Stops every process with SIGSTOP, and calls back once all their threads are in state T. From then on they execute no instruction.
 *
 * A parent is stopped before its children. In `vfork` it would otherwise wait for ever for a stopped child, and a shell or `sudo` would react
 * to the child's stop. The proof takes two scans, because a process may fork after the first has listed it and before it stops.
 *
 * A thread whose file operation is held cannot stop. `unblock` is called while processes that have got the signal still run, once all have
 * got it or `UNBLOCK_MS` have passed.
 */
export function stopTrees(trees: readonly NamedTree[], clock: Clock, done: Done, unblock?: () => void): void {
  const deadline = new Deadline(clock, { ms: STOP_PROOF_MAX_MS });
  const unblockAtMs = clock.now() + UNBLOCK_MS;
  /** The state alone does not show who needs the signal: under `strace`, a process also stops briefly at each system call. */
  const signalled = new Set<string>();
  let wasStill = false;
  for (const { tree } of trees) tree.stopFirsts('processes');
  look();

  function look(): void {
    const all = readProcesses();
    if (all.length === 0) return done(new FaultlineError('platform-unsupported', 'Without /proc, processes cannot be stopped with proof.'));
    const members = trees.flatMap(({ name, tree }) => tree.members(all).map((entry) => ({ name, ...entry })));
    const moving = members.filter((entry) => !signalled.has(processKey(entry)) || !isStopped(entry.pid));
    if (moving.length === 0 && wasStill) return done();
    wasStill = moving.length === 0;
    const pids = new Set(moving.map(({ pid }) => pid));
    for (const entry of moving.filter(({ parent }) => !pids.has(parent))) {
      send(entry.pid, 'SIGSTOP');
      signalled.add(processKey(entry));
    }
    if (!wasStill && (clock.now() >= unblockAtMs || moving.every((entry) => signalled.has(processKey(entry))))) unblock?.();
    if (wasStill || !deadline.isExpired()) clock.timer(STOP_POLL_MS, look);
    else done(notStopped(moving));
  }
}

/** Lets stopped processes continue, children before their parents, so that no parent sees a stopped child. */
export function continueTree(tree: ProcessTree): void {
  for (const { pid } of parentsFirst(tree.members()).reverse()) send(pid, 'SIGCONT');
}

function parentsFirst(members: readonly ProcessEntry[]): ProcessEntry[] {
  const parentOf = new Map(members.map(({ pid, parent }) => [pid, parent]));
  const depthOf = (pid: number): number => {
    let depth = 0;
    for (let at = parentOf.get(pid); at !== undefined && depth < members.length; at = parentOf.get(at)) depth += 1;
    return depth;
  };
  return members.toSorted((a, b) => depthOf(a.pid) - depthOf(b.pid));
}

function notStopped(moving: readonly { readonly name: string; readonly pid: number }[]): FaultlineError {
  const states = moving.map(({ name, pid }) => `${name} (pid ${pid}): ${readThreadStates(pid).join('') || 'no threads'}`);
  return new FaultlineError(
    'stop-not-proven',
    `After SIGSTOP every thread must reach state T (stopped) within ${STOP_PROOF_MAX_MS} ms; got ${states.join('; ')}. A thread in D waits for a disk: look at the machine's disks.`,
  );
}
