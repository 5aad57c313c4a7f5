import { type ChildProcess, spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { vi } from 'vitest';
import { standardOutput } from '../../../src/cli/ending.ts';
import { runCommandLine } from '../../../src/cli/program.ts';
import { killAfterFile } from '../../support/resources.ts';

export { makeFolder } from '../../support/resources.ts';
export { until } from '../../support/wait.ts';

/** The built program. */
export const main: string = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url));

export interface CliResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** These tests may run in a CI job. The programs that they start must not detect it, unless a test requires it. */
export const outsideOfCi: Readonly<Record<string, string>> = { CI: '', GITHUB_ACTIONS: '', GITLAB_CI: '', BUILDKITE: '' };

/**
 * A program that ends within a second is not worth optimizing: with this option V8 starts to optimize later than by default, which saves up
 * to a quarter of the processor time of a short run. The behaviour of the program does not change.
 */
export const optimizeLater = '--interrupt-budget=500000';

/** Starts the built program as a user does. Programs that still run after the last test of the file are killed. */
export function startCli(
  cwd: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): { readonly child: ChildProcess; readonly ended: Promise<CliResult> } {
  const child = spawn(process.execPath, [optimizeLater, main, ...args], {
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
    env: { ...process.env, ...outsideOfCi, ...env },
  });
  killAfterFile(child);
  let stdout = '';
  let stderr = '';
  child.stdout?.on('data', (bytes) => {
    stdout += String(bytes);
  });
  child.stderr?.on('data', (bytes) => {
    stderr += String(bytes);
  });
  const ended = new Promise<CliResult>((resolve) => child.on('close', (code) => resolve({ code, stdout, stderr })));
  return { child, ended };
}

/** Runs the built program to its end. */
export function runBuilt(cwd: string, ...args: string[]): Promise<CliResult> {
  return startCli(cwd, args).ended;
}

let last: Promise<unknown> = Promise.resolve();

/**
 * Runs the command line in this process, from source, and returns its output and exit code. This saves the second that a process needs to
 * start and to become fast. Tests of the process itself (signals, closed streams, modules that exit) need the built program.
 */
export function runCli(cwd: string, ...args: string[]): Promise<CliResult> {
  return runCliWith({}, cwd, ...args);
}

/** Like `runCli`, with more environment variables. Calls run one at a time, because a process has one working directory. */
export function runCliWith(env: Readonly<Record<string, string>>, cwd: string, ...args: string[]): Promise<CliResult> {
  const result = last.then(() => callAlone(cwd, args, { ...outsideOfCi, ...env }));
  last = result.catch(() => undefined);
  return result;
}

async function callAlone(cwd: string, args: readonly string[], env: Readonly<Record<string, string>>): Promise<CliResult> {
  const before = { cwd: process.cwd(), env: process.env, output: standardOutput.write };
  let stdout = '';
  let stderr = '';
  const keepOutput = (text: unknown): boolean => {
    stdout += String(text);
    return true;
  };
  const spies = [
    vi.spyOn(process.stdout, 'write').mockImplementation(keepOutput),
    vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
      stderr += String(text);
      return true;
    }),
  ];
  standardOutput.write = keepOutput;
  process.chdir(cwd);
  process.env = { ...process.env, ...env };
  try {
    const code = await runCommandLine([process.execPath, main, ...args]);
    return { code, stdout, stderr };
  } finally {
    process.exitCode = undefined;
    process.env = before.env;
    process.chdir(before.cwd);
    standardOutput.write = before.output;
    for (const spy of spies) spy.mockRestore();
  }
}

/** Processes that are marked as part of a run and have this folder in their command line. */
export function processesOf(folder: string): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return (
          readFileSync(`/proc/${pid}/environ`, 'utf8').includes('FAULTLINE_RUN=') &&
          readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(folder)
        );
      } catch {
        return false;
      }
    });
}

/** The newest run's folder below `results`. */
export function latestRun(cwd: string): string {
  return join(cwd, 'results', 'latest');
}

/** For output as a guide shows it. A line of three dots stands for any lines, and three dots within a line for any text of that line. */
export function patternOf(shown: string): RegExp {
  const quoted = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const lines = shown.trimEnd().split('\n');
  return new RegExp(`^${lines.map((line) => (line === '...' ? '(?:.*\n)*' : `${line.split('...').map(quoted).join('.*')}\n`)).join('')}$`);
}
