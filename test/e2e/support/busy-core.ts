/** Starves chosen processes, and leaves the other cores to the rest of the machine. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';

const SPINNER_COUNT = 6;

/** Fills one core until the test ends. Returns the shell command that starts `"$@"` on it. */
export function occupyCore(): string {
  const status = readFileSync('/proc/self/status', 'utf8');
  const core = /Cpus_allowed_list:\s*(\d+)/.exec(status)?.[1] ?? '0';
  const spin = `while [ -d /proc/${process.pid} ]; do :; done`;
  for (let i = 0; i < SPINNER_COUNT; i += 1) {
    // Linux may share a core equally between sessions, so each has its own.
    const spinner = spawn('taskset', ['-c', core, 'sh', '-c', spin], { stdio: 'ignore', detached: true });
    onTestFinished(() => void spinner.kill('SIGKILL'));
  }
  return `exec taskset -c ${core} "$@"`;
}

/** JavaScript with which a server still answers, but wants all the CPU that it can get. */
export const keepBusy = '(function work() { setImmediate(work); })()';
