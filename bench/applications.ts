/**
 * npm run bench:applications: runs each system of bench/applications with its bug and as its correct twin, with default options, and counts
 * the outcomes. The exit code is 1 if this build misses its target (`meetsTarget`). Build first (`npm run build`).
 *
 *   --seeds 10             runs of each system, variant and build
 *   --only NAME,NAME       default: all systems
 *   --variants bug,twin
 *   --against BUILD        another checkout that is installed and built
 *   --builds this,other    default: `other` only with --against
 *   --jobs 1               runs at one time
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { execaNode } from 'execa';
import { interrupted, onInterrupt } from './interrupts.mjs';

const results = ['caught', 'passed', 'inconclusive', 'violation', 'broken'] as const;
type Result = (typeof results)[number];

/** One row of the table. */
interface Row {
  readonly system: string;
  readonly variant: 'bug' | 'twin';
  readonly build: 'this' | 'other';
  readonly results: Result[];
}

const root = fileURLToPath(new URL('..', import.meta.url));
const systemsFolder = join(root, 'bench/applications');
const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '10' },
    only: { type: 'string' },
    variants: { type: 'string' },
    against: { type: 'string' },
    builds: { type: 'string' },
    jobs: { type: 'string', default: '1' },
  },
});

const seedCount = countOf('seeds');
const jobCount = countOf('jobs');
const rows = chooseRows();
const folder = mkdtempSync(join(tmpdir(), 'faultline-applications-'));
const stopping = new AbortController();
onInterrupt(() => stopping.abort());

// Seed after seed, so that a change in the machine's load affects all rows alike.
const waiting = Array.from({ length: seedCount }, (_, i) => rows.map((row) => ({ row, seed: i + 1 }))).flat();
await Promise.all(Array.from({ length: jobCount }, runWaiting));

printTable();
if (readdirSync(folder).length === 0) rmSync(folder, { recursive: true });
else console.log(`\nThe runs with unexpected results are in ${folder}`);
if (interrupted()) process.exitCode = 130;
else process.exitCode = rows.every((row) => row.build === 'other' || meetsTarget(row)) ? 0 : 1;

function countOf(option: 'seeds' | 'jobs'): number {
  const count = Number(options[option]);
  return Number.isInteger(count) && count >= 1 ? count : refuse(`--${option} must be a whole number from 1, not "${options[option]}"`);
}

function chooseRows(): Row[] {
  const allSystems = readdirSync(systemsFolder).filter((name) => existsSync(systemFileOf(name)));
  const systems = choose('only', allSystems);
  const variants = choose<Row['variant']>('variants', ['bug', 'twin']);
  const builds = choose<Row['build']>('builds', options.against === undefined ? ['this'] : ['this', 'other']);
  for (const program of builds.map(programOf))
    if (!existsSync(program)) refuse(`${program} does not exist; install and build its checkout`);
  return systems.flatMap((system) => variants.flatMap((variant) => builds.map((build) => ({ system, variant, build, results: [] }))));
}

/** The names that an option lists, or all without the option. */
function choose<Name extends string>(option: 'only' | 'variants' | 'builds', all: readonly Name[]): readonly Name[] {
  const chosen = options[option]?.split(',') ?? all;
  const unknown = chosen.find((name) => !all.some((known) => known === name));
  if (unknown !== undefined) refuse(`--${option} takes ${all.join(', ')}, not "${unknown}"`);
  return all.filter((name) => chosen.includes(name));
}

function refuse(message: string): never {
  console.error(message);
  process.exit(254);
}

function systemFileOf(system: string): string {
  const yaml = join(systemsFolder, system, 'system.yaml');
  return existsSync(yaml) ? yaml : join(systemsFolder, system, 'system.mjs');
}

function programOf(build: Row['build']): string {
  return resolve(build === 'this' ? root : (options.against ?? ''), 'dist/src/cli/main.js');
}

async function runWaiting(): Promise<void> {
  for (let next = waiting.shift(); next !== undefined && !interrupted(); next = waiting.shift()) await run(next.row, next.seed);
}

async function run(row: Row, seed: number): Promise<void> {
  const { system, variant, build } = row;
  const runFolder = join(folder, `${system}-${variant}-${build}-${seed}`);
  mkdirSync(runFolder);
  const args = ['run', '--system', systemFileOf(system), '--seed', `${seed}`, '--results', runFolder];
  const planted = variant === 'bug' ? ['--env', 'VARIANT=with-bug'] : [];
  const { exitCode, all, durationMs } = await execaNode(programOf(build), [...args, ...planted], {
    nodeOptions: [],
    ipc: false,
    env: { VARIANT: undefined, NO_COLOR: '1' },
    all: true,
    reject: false,
    cancelSignal: stopping.signal,
    forceKillAfterDelay: false,
  });
  if (interrupted()) return rmSync(runFolder, { recursive: true });

  const result = resultOf(variant, exitCode);
  row.results.push(result);
  const headline = /^(?:VIOLATION|INCONCLUSIVE|BROKEN) +(.*)/m.exec(all)?.[1];
  const details = headline === undefined ? '' : `: ${headline}`;
  console.error(`${system} ${variant}, ${build} build, seed ${seed}: ${result} in ${Math.round(durationMs / 1000)} s${details}`);
  if (result === expectedOf(variant)) return rmSync(runFolder, { recursive: true });
  writeFileSync(join(runFolder, 'output.txt'), all);
  console.error(`  kept ${runFolder}`);
}

function resultOf(variant: Row['variant'], exitCode: number | undefined): Result {
  if (exitCode === 0) return 'passed';
  if (exitCode === 1) return variant === 'bug' ? 'caught' : 'violation';
  return exitCode === 2 ? 'inconclusive' : 'broken';
}

function expectedOf(variant: Row['variant']): Result {
  return variant === 'bug' ? 'caught' : 'passed';
}

function printTable(): void {
  const header = ['system', 'variant', 'build', ...results];
  const lines = rows.map((row) => [row.system, row.variant, row.build, ...results.map((result) => timesOf(result, row))]);
  for (const cells of [header, header.map(() => '---'), ...lines]) console.log(`| ${cells.join(' | ')} |`);
}

function timesOf(result: Result, row: Row): number {
  return row.results.filter((each) => each === result).length;
}

/** Nine runs in ten end as expected, no run is broken, and no twin has a violation. */
function meetsTarget(row: Row): boolean {
  const isMostlyExpected = 10 * timesOf(expectedOf(row.variant), row) >= 9 * row.results.length;
  return isMostlyExpected && timesOf('violation', row) === 0 && timesOf('broken', row) === 0;
}
