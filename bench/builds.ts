/**
 * What the benchmarks that compare builds have in common: their options, the queue of runs, and
 * the table. A build is used only through its command line, so it may be of any version.
 */
import { setMaxListeners } from 'node:events';
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execaNode } from 'execa';
import { interrupted, onInterrupt } from './interrupts.mjs';

export interface Build {
  readonly name: 'this' | 'other';
  readonly checkout: string;
  /** The path of the build's `faultline`. */
  readonly program: string;
}

export interface CommandResult {
  /** Absent if a signal ended the command. */
  readonly exitCode?: number | undefined;
  readonly stdout: string;
  /** Standard output and standard error together. */
  readonly all: string;
  readonly durationMs: number;
}

export type Outcome = 'passed' | 'violation' | 'inconclusive' | 'broken';

export const root: string = fileURLToPath(new URL('..', import.meta.url));

const stopping = new AbortController();
// Each job listens to it.
setMaxListeners(0, stopping.signal);
onInterrupt(() => stopping.abort());

/** The builds that `--against` and `--builds` select. */
export function chooseBuilds(against: string | undefined, list: string | undefined): Build[] {
  const names: Build['name'][] = against === undefined ? ['this'] : ['this', 'other'];
  return choose('builds', list, names).map((name) => {
    const checkout = name === 'this' ? root : resolve(against ?? '');
    const program = join(checkout, 'dist/src/cli/main.js');
    if (!existsSync(program)) refuse(`${program} does not exist; install and build its checkout`);
    return { name, checkout, program };
  });
}

/** The names that an option lists, or all without the option. */
export function choose<Name extends string>(option: string, list: string | undefined, all: readonly Name[]): Name[] {
  const chosen = list?.split(',') ?? all;
  const unknown = chosen.find((name) => !all.some((known) => known === name));
  if (unknown !== undefined) refuse(`--${option} takes ${all.join(', ')}, not "${unknown}"`);
  return all.filter((name) => chosen.includes(name));
}

export function countOf(option: string, text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1) return count;
  return refuse(`--${option} must be a whole number from 1, not "${text}"`);
}

/** Ends the benchmark with Faultline's exit code for bad usage. */
export function refuse(message: string): never {
  console.error(message);
  process.exit(254);
}

/** Runs the tasks in order, `jobCount` at one time. No task starts after an interrupt. */
export async function runAll(tasks: readonly (() => Promise<void>)[], jobCount: number): Promise<void> {
  const waiting = tasks.values();
  async function runWaiting(): Promise<void> {
    for (const task of waiting) {
      if (interrupted()) return;
      await task();
    }
  }
  await Promise.all(Array.from({ length: jobCount }, runWaiting));
}

/** Runs a command of the build. After an interrupt, the command has time to stop its nodes. */
export function faultline(build: Build, args: readonly string[], nodeOptions: readonly string[] = []): Promise<CommandResult> {
  return execaNode(build.program, args, {
    nodeOptions,
    ipc: false,
    // An inherited VARIANT would plant a bug in the correct twin of an application.
    env: { VARIANT: undefined, NO_COLOR: '1' },
    all: true,
    reject: false,
    cancelSignal: stopping.signal,
    forceKillAfterDelay: false,
  });
}

export function outcomeOf(exitCode: number | undefined): Outcome {
  if (exitCode === 0) return 'passed';
  if (exitCode === 1) return 'violation';
  return exitCode === 2 ? 'inconclusive' : 'broken';
}

/** Stores the output of a run with an unexpected result beside its files. */
export function keepRun(runFolder: string, output: string): void {
  writeFileSync(join(runFolder, 'output.txt'), output);
  console.error(`  kept ${runFolder}`);
}

export function printTable(header: readonly string[], rows: readonly (string | number)[][]): void {
  const rule = header.map(() => '---');
  for (const cells of [header, rule, ...rows]) console.log(`| ${cells.join(' | ')} |`);
}

/** Removes the benchmark's folder unless a run was kept, and sets the exit code. */
export function finish(folder: string, meetsTarget: boolean): void {
  if (readdirSync(folder).length === 0) rmSync(folder, { recursive: true });
  else console.log(`\nThe runs with unexpected results are in ${folder}`);
  if (interrupted()) process.exitCode = 130;
  else process.exitCode = meetsTarget ? 0 : 1;
}
