import { spawnSync } from 'node:child_process';
import { appendFileSync, realpathSync, rmSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Deadline, FaultlineError, packageUrl } from '../../core/index.ts';
import { processClock } from './clock.ts';
import { BEAT_MS, type GuardedTarget, type Undo } from './guarded-target.ts';
import { outsideWorkOf } from './node-user.ts';
import { loadExeca } from './process.ts';
import { type FirstProcess, ProcessTree, treeOfRun } from './process-tree.ts';
import { mountsBelow, readStartTime } from './procfs.ts';
import type { Segment, SharedMemory } from './shared-memory.ts';
import type { ShellCommand } from './shell-command.ts';

/** The harness's interface to the guard of its run. */
export interface Guard {
  readonly pid: number;
  spawned(pid: number, startTime: string | null): void;
  ended(pid: number): void;
  /** Adds a temporary folder. */
  folder(path: string): void;
  /** Adds shared memory that a node has created. */
  segment(segment: Segment): void;
  /** Adds the program that leads to a host of an attached cluster. */
  transport(pid: number): void;
  /** The guard runs this command if the harness dies or freezes, until the returned function is called. */
  undoLater(title: string, command: ShellCommand): () => void;
  /** The run was closed normally, so the guard ends and cleans up nothing. Calls back when it has ended. */
  done(ended: () => void): void;
}

/** For a run in a sandbox, whose owner ends its processes and removes its files. */
export const noGuard: Guard = {
  pid: 0,
  spawned() {},
  ended() {},
  folder() {},
  segment() {},
  transport() {},
  undoLater: () => () => {},
  done: (ended) => ended(),
};

interface GuardOptions {
  readonly runId: string;
  /** Absolute path. */
  readonly runFolder: string;
  /** The whole run folder is temporary. */
  readonly isTemporary?: boolean;
  /** Temporary folders inside `runFolder`. The guard removes them if the harness cannot. */
  readonly folders: readonly string[];
  /** The name of an attached cluster that no other guard on this machine may hold. The error then has the code `targetHeld`. */
  readonly holds?: string;
  /** Called if the guard has taken the harness for frozen, and has run the commands of `undoLater`. */
  readonly frozen?: () => void;
  /** Path of the guard program. Default: the built one. */
  readonly program?: string;
}

export const targetHeld = 'target-held';

const GUARD_READY_MAX_MS = 10_000;
const GUARD_END_MAX_MS = 5_000;

/** Starts the guard and calls back when it is ready. No node may be spawned before that. */
export function startGuard(options: GuardOptions, done: (error: Error | undefined, guard?: Guard) => void): void {
  const program = options.program ?? fileURLToPath(packageUrl('dist/src/cluster/local/guard-main.js'));
  // The guard has its own session. Its environment does not contain the run's id, or the guard would find and kill itself.
  const child = loadExeca()(process.execPath, [program], {
    detached: true,
    cleanup: false,
    reject: false,
    buffer: false,
    stdin: 'pipe',
    stdout: 'pipe',
    stderr: 'ignore',
    env: pickPath(),
    extendEnv: false,
  });
  const { pid } = child;
  let answered = false;
  let output = '';
  let onEnd: (() => void) | undefined;
  let ended = false;
  let undoCount = 0;

  const answer = (error?: Error): void => {
    if (answered) return;
    answered = true;
    deadline.cancel();
    if (error === undefined && pid !== undefined) return done(undefined, { pid, ...guard });
    child.kill('SIGKILL');
    done(error);
  };
  const deadline = new Deadline(processClock(), { ms: GUARD_READY_MAX_MS }).onExpiry(() =>
    answer(notReady(program, `${output || 'nothing'} within ${GUARD_READY_MAX_MS} ms`)),
  );
  const send = (message: GuardMessage): void => {
    if (!ended) child.stdin.write(`${JSON.stringify(message)}\n`);
  };
  const guard: Omit<Guard, 'pid'> = {
    spawned: (node, startTime) => send({ type: 'spawned', pid: node, startTime }),
    ended: (node) => send({ type: 'ended', pid: node }),
    folder: (folder) => send({ type: 'folder', folder }),
    segment: (segment) => send({ type: 'segment', segment }),
    transport: (transport) => send({ type: 'transport', pid: transport, startTime: readStartTime(transport) ?? null }),
    undoLater(title, command) {
      undoCount += 1;
      const id = undoCount;
      send({ type: 'undo', id, title, command: { environment: process.env, ...command } });
      const beats = setInterval(send, BEAT_MS, { type: 'beat' }).unref();
      return () => {
        clearInterval(beats);
        send({ type: 'undone', id });
      };
    },
    done(whenEnded) {
      if (ended) return whenEnded();
      const timeout = setTimeout(() => child.kill('SIGKILL'), GUARD_END_MAX_MS);
      onEnd = () => {
        clearTimeout(timeout);
        whenEnded();
      };
      send({ type: 'done' });
      child.stdin.end();
    },
  };

  // If the guard was killed, messages to it fail. The harness still ends the nodes normally.
  child.stdin.on('error', () => {});
  child.stdout.setEncoding('utf8');
  child.stdout.on('data', (chunk: string) => {
    output += chunk;
    if (output.includes(GUARD_READY_LINE)) answer();
    if (output.includes(GUARD_HELD_LINE)) answer(new FaultlineError(targetHeld, `Another run holds ${options.holds}.`));
    if (output.includes(GUARD_FROZEN_LINE)) options.frozen?.();
  });
  child.then((result) => {
    ended = true;
    answer(notReady(program, result.originalMessage ?? `its end with exit code ${result.exitCode}`));
    onEnd?.();
  }, answer);
  const { runId, runFolder, isTemporary = false, folders, holds } = options;
  send({ type: 'guard', runId, runFolder, isTemporary, folders, holds });
}

/** PATH is enough to run `node`. The guard gets no other variable of the harness. */
function pickPath(): Record<string, string> {
  const path = process.env['PATH'];
  return path === undefined ? {} : { PATH: path };
}

function notReady(program: string, got: string): FaultlineError {
  return new FaultlineError(
    'guard-failed',
    `The guard process must be ready before a node is started. Expected ${GUARD_READY_LINE.trim()} from "${process.execPath} ${program}", ` +
      `got ${got}. Run that command by hand to see why; if the program is not there, build the project first.`,
  );
}

/** Messages from the harness to its guard: one JSON object for each line. The first message is `guard`. */
export type GuardMessage =
  /** `folders` are temporary, and removed with their content. The guard removes nothing outside the run's folder. */
  | {
      readonly type: 'guard';
      readonly runId: string;
      readonly runFolder: string;
      readonly isTemporary: boolean;
      readonly folders: readonly string[];
      readonly holds?: string | undefined;
    }
  /** `startTime` is null if there is no /proc. */
  | { readonly type: 'spawned' | 'transport'; readonly pid: number; readonly startTime: string | null }
  | { readonly type: 'ended'; readonly pid: number }
  /** Adds a temporary folder. */
  | { readonly type: 'folder'; readonly folder: string }
  | { readonly type: 'segment'; readonly segment: Segment }
  | ({ readonly type: 'undo'; readonly id: number } & Undo)
  | { readonly type: 'undone'; readonly id: number }
  | { readonly type: 'beat' }
  /** The run was closed normally: nothing is left to clean up. */
  | { readonly type: 'done' };

/** The guard prints this line once, when it has read the first message and is ready. */
export const GUARD_READY_LINE = '{"guarding":true}\n';
/** In its place, if another guard holds the name. */
export const GUARD_HELD_LINE = '{"held":true}\n';
/** Before the guard undoes the commands of a frozen harness. */
export const GUARD_FROZEN_LINE = '{"frozen":true}\n';

/** A new process shows its parent's environment for a moment, so one empty scan proves nothing. Two empty scans with this pause do. */
const SCAN_AGAIN_AFTER_MS = 100;
/** A process that still exists after this time waits inside the kernel, where no signal reaches it. */
export const SWEEP_MAX_MS = 10_000;
const REMOVE_RETRIES_MAX = 10;
const REMOVE_RETRY_MS = 50;

export interface LeftBehind {
  runId: string;
  runFolder: string;
  isTemporary: boolean;
  /** Pid and start time of each spawned process whose end was not reported. */
  readonly processes: Map<number, string | null>;
  readonly folders: Set<string>;
  readonly sharedMemory: SharedMemory;
  readonly target: GuardedTarget;
}

/**
 * Kills every process of the run, removes its shared memory and temporary folders, and writes what it did to `guard.log` in the run's folder, unless that is
 * temporary too.
 */
export async function cleanUp(left: LeftBehind): Promise<void> {
  const killed = new Set<number>();
  const firsts = [...left.processes].map(([pid, startTime]) => ({ pid, startTime }));
  const swept = await sweepRun(left.runId, left.sharedMemory, firsts, (pid) => killed.add(pid));
  left.target.killTransports();
  const undone = await left.target.undoAll();
  const removed = [...left.folders].filter((folder) => removeInside(left.runFolder, folder));
  for (const folder of [publicFolderOf(left.runId), outsideWorkOf(left.runId)]) removeInside('/tmp', folder);
  if (left.isTemporary) return rmSync(left.runFolder, { recursive: true, force: true });
  const survivors = swept.length === 0 ? '' : ` Not ended within ${SWEEP_MAX_MS} ms: ${swept.join(', ')}.`;
  const summary = `The harness ended without closing the run. Killed: ${list(killed)}. Removed: ${list(removed)}.${survivors}`;
  report(left.runFolder, [summary, ...undone].join(' '));
}

/** A `begin` that still runs must not take effect after its `end`. An attached run has spawned no other process than such commands. */
export async function undoForFrozen({ processes, target, runFolder }: LeftBehind): Promise<void> {
  const firsts = [...processes].map(([pid, startTime]) => ({ pid, startTime }));
  new ProcessTree(firsts, () => false).signal('SIGKILL');
  report(runFolder, ['The harness stood still.', ...(await target.undoAll())].join(' '));
}

/** A temporary folder of the run that every user can reach, unlike TMPDIR or the results folder. */
export function publicFolderOf(runId: string): string {
  return `/tmp/faultline-public-${runId}`;
}

/**
 * Kills every process of the run until two scans in a row find none, and then removes their shared memory. Returns the processes that still exist at
 * the deadline.
 */
export async function sweepRun(
  runId: string,
  sharedMemory: SharedMemory,
  firsts: readonly FirstProcess[] = [],
  found: (pid: number) => void = () => {},
): Promise<number[]> {
  const deadline = performance.now() + SWEEP_MAX_MS;
  let emptyScans = 0;
  for (;;) {
    const tree = treeOfRun(runId, firsts);
    sharedMemory.note(tree.pids());
    const pids = tree.signal('SIGKILL');
    for (const pid of pids) found(pid);
    emptyScans = pids.length === 0 ? emptyScans + 1 : 0;
    if (emptyScans === 2 || performance.now() > deadline) {
      sharedMemory.remove();
      return pids;
    }
    await delay(SCAN_AGAIN_AFTER_MS);
  }
}

/**
 * Removes the folder if it is inside `parent`, with the disks that are mounted in it. The check resolves symbolic links in the path; the removal
 * follows none.
 */
export function removeInside(parent: string, folder: string): boolean {
  try {
    const path = join(realpathSync(dirname(folder)), basename(folder));
    if (!path.startsWith(realpathSync(parent) + sep)) return false;
    for (const mounted of mountsBelow(path)) spawnSync('umount', ['-l', mounted]);
    rmSync(path, { recursive: true, force: true, maxRetries: REMOVE_RETRIES_MAX, retryDelay: REMOVE_RETRY_MS });
    return true;
  } catch {
    return false;
  }
}

function report(runFolder: string, message: string): void {
  try {
    appendFileSync(join(runFolder, 'guard.log'), `${new Date().toISOString()} ${message}\n`);
  } catch {
    // The run's folder is gone, so there is no place for the log.
  }
}

function list(items: Iterable<number | string>): string {
  return [...items].join(', ') || 'nothing';
}
