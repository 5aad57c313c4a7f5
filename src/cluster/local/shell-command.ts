/**
 * Runs a command of the user with `sh` on this machine. It may start a server that must outlive the run, so it gets no mark of the run, a
 * session of its own, and a file for its output: a pipe would stay open, or break.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describeExit, formatDuration, type Ms, orUndefined } from '../../core/index.ts';
import { RUN_VARIABLE } from './process-tree.ts';
import { readStartTime } from './procfs.ts';

const OUTPUT_BYTES_MAX = 1024 * 1024;
const SHOWN_LINES_MAX = 3;

export interface ShellCommand {
  readonly text: string;
  readonly cwd: string;
  readonly timeoutMs: Ms;
  /** Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv;
}

export interface ShellResult {
  /** `exited with code 3`. Undefined after exit code 0. */
  readonly failure: string | undefined;
  readonly output: string;
  readonly errorOutput: string;
}

/** The guard ends a command that still runs when the harness dies. */
interface ProcessListener {
  spawned(pid: number, startTime: string | null): void;
  ended(pid: number): void;
}

/** Never rejects because of the command. `signal` and the time limit kill its process group. */
export async function runShellCommand(command: ShellCommand, listener?: ProcessListener, signal?: AbortSignal): Promise<ShellResult> {
  const files = [openUnnamedFile(), openUnnamedFile()] as const;
  try {
    const failure = await awaitEnd(command, files, listener, signal);
    return { failure, output: readStart(files[0]), errorOutput: readStart(files[1]) };
  } finally {
    for (const file of files) closeSync(file);
  }
}

/** Completes a sentence that begins with the name of the command. Only whole lines are shown, so that no part of a secret escapes its mask. */
export function describeFailure({ failure, output, errorOutput }: ShellResult): string {
  const lines = (errorOutput.trim() || output.trim()).split('\n').filter((line) => line !== '');
  return lines.length === 0 ? `${failure}` : `${failure} (${lines.slice(-SHOWN_LINES_MAX).join(' / ')})`;
}

/** For a command that prints until the run ends. It has the mark of the run, so it ends with it. */
export function followShellCommand(
  text: string,
  cwd: string,
  runId: string,
  line: (text: string) => void,
  ended: (how: string) => void,
): void {
  const child = spawn('sh', ['-c', text], {
    cwd,
    env: { ...process.env, [RUN_VARIABLE]: runId },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', line);
  child.on('error', ({ message }) => ended(`could not start: ${message}`));
  child.on('exit', (code, killedBy) => ended(describeExit(killedBy ?? `exit code ${code}`)));
}

function awaitEnd(
  { text, cwd, timeoutMs, environment }: ShellCommand,
  files: readonly [number, number],
  listener: ProcessListener | undefined,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  if (signal?.aborted === true) return Promise.resolve('was not run, because the run had ended');
  return new Promise((resolve) => {
    const child = spawn('sh', ['-c', text], { cwd, env: environment ?? process.env, stdio: ['ignore', ...files], detached: true });
    const { pid } = child;
    child.on('error', ({ message }) => resolve(`could not start: ${message}`));
    if (pid === undefined) return;
    listener?.spawned(pid, readStartTime(pid) ?? null);
    let killedBecause: string | undefined;
    const kill = (why: string): void => {
      killedBecause = why;
      orUndefined(() => process.kill(-pid, 'SIGKILL'));
    };
    const abort = (): void => kill('was ended with the run');
    const timer = setTimeout(kill, timeoutMs, `did not end within ${formatDuration(timeoutMs)}`);
    signal?.addEventListener('abort', abort);
    child.on('exit', (code, killedBy) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      listener?.ended(pid);
      resolve(code === 0 ? undefined : (killedBecause ?? describeExit(killedBy ?? `exit code ${code}`)));
    });
  });
}

function openUnnamedFile(): number {
  const path = join(tmpdir(), `faultline-output-${randomUUID()}`);
  const descriptor = openSync(path, 'ax+', 0o600);
  unlinkSync(path);
  return descriptor;
}

function readStart(descriptor: number): string {
  const bytes = Buffer.alloc(Math.min(OUTPUT_BYTES_MAX, fstatSync(descriptor).size));
  return bytes.toString('utf8', 0, readSync(descriptor, bytes, 0, bytes.length, 0));
}
