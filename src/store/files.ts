import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  linkSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { errorCode, FaultlineError, isJsonObject, messageOf, orUndefined } from '../core/index.ts';

/** The names in a run directory. */
export const runFiles = {
  plan: 'plan.json',
  history: 'history.jsonl',
  notes: 'notes.jsonl',
  observations: 'observations.jsonl',
  events: 'events.log',
  calls: 'calls.json',
  verdict: 'verdict.json',
  report: 'report.html',
  running: 'running.json',
  trace: 'trace',
  logs: 'logs',
  logTimes: 'log-times.jsonl',
  work: 'work',
  /** Holds the history and the traces in place of the run's folder, if they may have a secret. See `storedPath`. */
  unmasked: 'unmasked',
  /** In place of a plan and a verdict, for `faultline crash`. */
  search: 'crash.json',
} as const;

/**
 * Where a file or folder of a run is. Checkers need the history and the traces unmasked, and CI must not upload a secret. So the history
 * moves to `unmasked/` before it gets one, and the traces, which nodes write themselves, leave that folder only after they have been
 * searched. Whenever the harness is killed, the other files are masked.
 */
export function storedPath(dir: string, name: string): string {
  const unmasked = join(dir, runFiles.unmasked, name);
  return existsSync(unmasked) ? unmasked : join(dir, name);
}

/** The link in the results folder that points at the newest run. */
export const latestLink = 'latest';

/** Whether this is a link to a folder whose name begins with a time, as that of a run does, here and in a store of Jepsen. */
export function isLinkToRun(path: string): boolean {
  return /^\d{8}T\d{6}/.test(basename(orUndefined(() => readlinkSync(path)) ?? ''));
}

/** Throws if a file of the user has the name of the link. */
export function requireFreeForLatest(link: string): void {
  if (lstatSync(link, { throwIfNoEntry: false }) !== undefined && !isLinkToRun(link))
    throw new Error('expected a link to a run or nothing, got something else. It is unchanged; move it away to get the link');
}

/** Writes the whole text: a single `writeSync` may write less, on a disk that fills up. */
export function writeAll(fd: number, text: string | Uint8Array): void {
  const bytes = typeof text === 'string' ? Buffer.from(text) : text;
  let written = 0;
  while (written < bytes.length) written += writeSync(fd, bytes, written);
}

/** Replaces a file atomically: readers see the old or the new text, never a part. */
export function writeAtomically(path: string, text: string): void {
  publish(path, text, (temporary) => renameSync(temporary, path));
}

/** Like `writeAtomically`, but returns false if the file exists: of several processes, only one creates it. */
export function createAtomically(path: string, text: string): boolean {
  return publish(path, text, (temporary) => {
    try {
      linkSync(temporary, path);
    } catch (error) {
      if (errorCode(error) === 'EEXIST' || existsSync(path)) return false;
      // Some network file systems have no hard links.
      renameSync(temporary, path);
    }
    return true;
  });
}

/** A name for a temporary file next to `path`. It is random, because containers that share a volume have the same process ids. */
export function temporaryBeside(path: string): string {
  return join(dirname(path), `.${randomUUID()}.tmp`);
}

function publish<T>(path: string, text: string, move: (temporary: string) => T): T {
  const temporary = temporaryBeside(path);
  try {
    const fd = openSync(temporary, 'w');
    try {
      writeAll(fd, text);
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    return move(temporary);
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** Calls `act`, and reports an error of the file system as `results-unwritable`. */
export function orUnwritable<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw unwritable(path, error);
  }
}

function unwritable(path: string, error: unknown): FaultlineError {
  const code = errorCode(error);
  const why = messageOf(error);
  const advice = (code === undefined ? undefined : adviceByCode[code]) ?? 'check the path, or choose another results folder';
  const message = `Expected to write the run to ${path}, got: ${why}. Try this: ${advice}. Earlier runs are unchanged.`;
  return new FaultlineError('results-unwritable', message, { exitCode: 255, place: { file: path }, cause: error });
}

const adviceByCode: Readonly<Record<string, string>> = {
  EACCES: 'give yourself the right to write there, or choose another results folder',
  EPERM: 'give yourself the right to write there, or choose another results folder',
  EROFS: 'the file system is read-only; choose another results folder',
  ENOSPC: 'the disk is full; make room (`faultline clean --keep 5` removes old runs) or choose another results folder',
  EDQUOT: 'the disk quota is used up; make room (`faultline clean --keep 5` removes old runs) or choose another results folder',
  EEXIST: 'a file with this name exists; move it away or choose another results folder',
  ENOTDIR: 'a file with this name exists; move it away or choose another results folder',
  EMFILE: 'too many files are open; raise the limit (`ulimit -n`)',
};

/** `20261121T063725.123Z-42`: names sort by time. */
export function runName(startedAt: Date, seed: number): string {
  return `${startedAt.toISOString().replace(/[-:]/g, '')}-${seed}`;
}

export interface RunNameParts {
  readonly startedAt: Date;
  readonly seed: number;
  /** 1 for the first run of this time and seed. */
  readonly suffix: number;
}

/** Undefined if the name is not that of a run's folder. */
export function parseRunName(name: string): RunNameParts | undefined {
  const match = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-(\d{1,16})(?:-(\d{1,4}))?$/.exec(name);
  if (match === null) return undefined;
  const [, year, month, day, hour, minute, second, seed, suffix] = match;
  const startedAt = new Date(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(startedAt.getTime()) ? undefined : { startedAt, seed: Number(seed), suffix: Number(suffix ?? 1) };
}

/** The process that writes a run, with its start time, because process ids are reused. */
interface RunningProcess {
  readonly pid: number;
  /** In the kernel's ticks since boot; null if /proc does not have it. */
  readonly startTicks: number | null;
}

export function describeThisProcess(): RunningProcess {
  return { pid: process.pid, startTicks: startTicks(process.pid) ?? null };
}

/** Whether the harness of this run is still alive. In doubt, returns true. */
export function isRunning(dir: string): boolean {
  const writer = readRunning(dir);
  if (writer === undefined || !isAlive(writer.pid)) return false;
  return writer.startTicks === null || startTicks(writer.pid) === writer.startTicks;
}

function readRunning(dir: string): RunningProcess | undefined {
  const value = orUndefined((): unknown => JSON.parse(readFileSync(join(dir, runFiles.running), 'utf8')));
  if (!isJsonObject(value) || typeof value['pid'] !== 'number') return undefined;
  return { pid: value['pid'], startTicks: typeof value['startTicks'] === 'number' ? value['startTicks'] : null };
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return errorCode(error) === 'EPERM';
  }
}

/** Field 22 of /proc/<pid>/stat; the second field is the command in brackets and may hold anything. */
function startTicks(pid: number): number | undefined {
  const stat = orUndefined(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  const ticks = Number(stat?.slice(stat.lastIndexOf(')') + 2).split(' ')[19]);
  return Number.isSafeInteger(ticks) ? ticks : undefined;
}
