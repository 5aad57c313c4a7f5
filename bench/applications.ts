/**
 * npm run bench -- applications: runs each system of bench/applications with its bug and as its correct twin, with default options, and counts
 * the outcomes. The exit code is 1 if this build misses its target (`meetsTarget`). Build first (`npm run build`).
 *
 *   --seeds 10             runs of each system, variant and build
 *   --only NAME,NAME       default: all systems
 *   --variants bug,twin
 *   --against BUILD        another checkout that is installed and built
 *   --builds this,other    default: `other` only with --against
 *   --jobs 1               runs at one time
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Build, choose, chooseBuilds, countOf, faultline, finish, keepRun, outcomeOf, printTable, root, runAll } from './builds.ts';
import { interrupted } from './interrupts.mjs';

const results = ['caught', 'passed', 'inconclusive', 'violation', 'broken'] as const;
type Result = (typeof results)[number];

/** One row of the table. */
interface Row {
  readonly system: string;
  readonly variant: 'bug' | 'twin';
  readonly build: Build;
  readonly results: Result[];
}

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

const seedCount = countOf('seeds', options.seeds);
const jobCount = countOf('jobs', options.jobs);
const rows = chooseRows();
const folder = mkdtempSync(join(tmpdir(), 'faultline-applications-'));

// Seed after seed, so that a change in the machine's load affects all rows alike.
const tasks = Array.from({ length: seedCount }, (_, i) => rows.map((row) => () => run(row, i + 1)));
await runAll(tasks.flat(), jobCount);

printRows();
const ownRows = rows.filter((row) => row.build.name === 'this');
finish(folder, ownRows.every(meetsTarget));

function chooseRows(): Row[] {
  const allSystems = readdirSync(systemsFolder).filter((name) => existsSync(systemFileOf(name)));
  const systems = choose('only', options.only, allSystems);
  const variants = choose<Row['variant']>('variants', options.variants, ['bug', 'twin']);
  const builds = chooseBuilds(options.against, options.builds);
  return systems.flatMap((system) => variants.flatMap((variant) => builds.map((build) => ({ system, variant, build, results: [] }))));
}

function systemFileOf(system: string): string {
  const yaml = join(systemsFolder, system, 'system.yaml');
  return existsSync(yaml) ? yaml : join(systemsFolder, system, 'system.mjs');
}

async function run(row: Row, seed: number): Promise<void> {
  const { system, variant, build } = row;
  const runFolder = join(folder, `${system}-${variant}-${build.name}-${seed}`);
  mkdirSync(runFolder);
  const args = ['run', '--system', systemFileOf(system), '--seed', `${seed}`, '--results', runFolder];
  const planted = variant === 'bug' ? ['--env', 'VARIANT=with-bug'] : [];
  const { exitCode, all, durationMs } = await faultline(build, [...args, ...planted]);
  if (interrupted()) return rmSync(runFolder, { recursive: true });

  const result = resultOf(variant, exitCode);
  row.results.push(result);
  const headline = /^(?:VIOLATION|INCONCLUSIVE|BROKEN) +(.*)/m.exec(all)?.[1];
  const details = headline === undefined ? '' : `: ${headline}`;
  console.error(`${system} ${variant}, ${build.name} build, seed ${seed}: ${result} in ${Math.round(durationMs / 1000)} s${details}`);
  if (result === expectedOf(variant)) return rmSync(runFolder, { recursive: true });
  keepRun(runFolder, all);
}

function resultOf(variant: Row['variant'], exitCode: number | undefined): Result {
  const outcome = outcomeOf(exitCode);
  return outcome === 'violation' && variant === 'bug' ? 'caught' : outcome;
}

function expectedOf(variant: Row['variant']): Result {
  return variant === 'bug' ? 'caught' : 'passed';
}

function printRows(): void {
  const header = ['system', 'variant', 'build', ...results];
  const lines = rows.map((row) => [row.system, row.variant, row.build.name, ...results.map((result) => timesOf(result, row))]);
  printTable(header, lines);
}

function timesOf(result: Result, row: Row): number {
  return row.results.filter((each) => each === result).length;
}

/** Nine runs in ten end as expected, no run is broken, and no twin has a violation. */
function meetsTarget(row: Row): boolean {
  const isMostlyExpected = 10 * timesOf(expectedOf(row.variant), row) >= 9 * row.results.length;
  return isMostlyExpected && timesOf('violation', row) === 0 && timesOf('broken', row) === 0;
}
