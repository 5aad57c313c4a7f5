/**
 * npm run bench -- reported: runs the services of bench/reported on the buggy and the fixed version of
 * their packages, and counts the bugs found. The exit code is 1 if this build misses its target
 * (`meetsTarget`). Build first (`npm run build`). The first run installs the packages from npm.
 *
 *   --seeds 2              runs of each pair, variant and build
 *   --only NAME,NAME       default: all pairs
 *   --variants buggy,fixed `current` is the latest version, with the fixed setting
 *   --time-limit 2m        also gives `blackhole` to the pairs that need it
 *   --rate 20              calls per second, for many jobs on few cores; default: that of `run`
 *   --proofs               runs each pair's proof.yaml instead of the default faults
 *   --against BUILD        another checkout that is installed and built
 *   --builds this,other    default: `other` only with --against
 *   --jobs 1               runs at one time
 *   --cache FOLDER         for the packages; default: faultline-reported in the user's cache
 *   --list                 prints the pairs, and runs nothing
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Build, choose, chooseBuilds, countOf, faultline, outcomeOf, printTable, refuse, root, runAll } from './builds.ts';
import { interrupted } from './interrupts.mjs';
import { defaultCache, install } from './reported/packages.ts';
import { type Pair, pairs, type Variant, variants } from './reported/pairs.ts';

/** A `violation` is any finding but the reported symptom in a buggy version. */
const results = ['found', 'passed', 'inconclusive', 'violation', 'broken'] as const;
type Result = (typeof results)[number];

/** One row of the table. */
interface Row {
  readonly pair: Pair;
  readonly variant: Variant;
  readonly build: Build;
  readonly packagesFolder: string;
  readonly results: Result[];
}

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '2' },
    only: { type: 'string' },
    variants: { type: 'string', default: 'buggy,fixed' },
    'time-limit': { type: 'string' },
    rate: { type: 'string' },
    proofs: { type: 'boolean', default: false },
    against: { type: 'string' },
    builds: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    cache: { type: 'string', default: defaultCache },
    list: { type: 'boolean', default: false },
  },
});
const timeLimit = options['time-limit'];

if (options.list) printPairs();
else await measure();

function printPairs(): void {
  const lines = choosePairs().map(({ name, versions, setting, ...pair }) => {
    const fixed = setting === undefined ? versions.fixed : `${versions.fixed} with ${setting}`;
    return [name, pair.package, versions.buggy, fixed, versions.current, pair.trigger, pair.report];
  });
  printTable(['pair', 'package', ...variants, 'trigger', 'report'], lines);
}

async function measure(): Promise<void> {
  if (options.proofs && timeLimit !== undefined) refuse('a proof has its own time limit; leave out --time-limit');
  const seedCount = countOf('seeds', options.seeds);
  const jobCount = countOf('jobs', options.jobs);
  const builds = chooseBuilds(options.against, options.builds);
  const rows = await prepareRows(builds);
  const folder = mkdtempSync(join(tmpdir(), 'faultline-reported-'));
  console.log(`The output and results of each run are in ${folder}`);

  // Seed after seed, so that a change in the machine's load affects all rows alike.
  const tasks = Array.from({ length: seedCount }, (_, i) => rows.map((row) => () => run(row, i + 1, folder)));
  await runAll(tasks.flat(), jobCount);

  printRows(rows);
  for (const build of builds) printShares(build, rows);
  const ownRows = rows.filter((row) => row.build.name === 'this');
  if (interrupted()) process.exitCode = 130;
  else process.exitCode = meetsTarget(ownRows) ? 0 : 1;
}

/** Installs all packages before the first run, so that npm does not slow a run down. */
async function prepareRows(builds: readonly Build[]): Promise<Row[]> {
  const chosenVariants = choose('variants', options.variants, variants);
  const rows: Row[] = [];
  for (const pair of choosePairs()) {
    for (const variant of chosenVariants) {
      if (interrupted()) return rows;
      const packagesFolder = await install(options.cache, pair, variant);
      for (const build of builds) rows.push({ pair, variant, build, packagesFolder, results: [] });
    }
  }
  return rows;
}

function choosePairs(): Pair[] {
  const allNames = pairs.map((pair) => pair.name);
  const names = choose('only', options.only, allNames);
  return pairs.filter((pair) => names.includes(pair.name));
}

function fileOf(pair: Pair, name: string): string {
  return join(root, 'bench/reported', pair.name, name);
}

async function run(row: Row, seed: number, folder: string): Promise<void> {
  const { pair, variant, build } = row;
  const runFolder = join(folder, `${pair.name}-${variant}-${build.name}-${seed}`);
  mkdirSync(runFolder);
  const env = ['--env', `VARIANT=${variant}`, '--env', `PACKAGES=${row.packagesFolder}`];
  const rate = options.rate === undefined ? [] : ['--rate', options.rate];
  const args = ['run', ...suiteArguments(pair), ...rate, ...env, '--seed', `${seed}`, '--results', runFolder];
  const { exitCode, all, durationMs } = await faultline(build, args);
  if (interrupted()) return rmSync(runFolder, { recursive: true });
  writeFileSync(join(runFolder, 'output.txt'), `faultline ${args.join(' ')}\n\n${all}\n`);

  const result = resultOf(row, exitCode, all);
  row.results.push(result);
  const headline = /^(?:VIOLATION|INCONCLUSIVE|BROKEN) +(.*)/m.exec(all)?.[1];
  const details = headline === undefined ? '' : `: ${headline}`;
  const ending = `exit code ${exitCode ?? 'none'}, ${Math.round(durationMs / 1000)} s`;
  console.error(`${pair.name} ${variant}, ${build.name} build, seed ${seed}: ${result} (${ending})${details}`);
}

function suiteArguments(pair: Pair): string[] {
  const world = pair.needsBlackhole ? ['--world', 'namespaces'] : [];
  if (options.proofs) return [fileOf(pair, 'proof.yaml'), ...world];
  const system = ['--system', fileOf(pair, 'system.yaml')];
  if (timeLimit === undefined) return system;
  const nemesis = pair.needsBlackhole ? ['--nemesis', 'blackhole'] : [];
  return [...system, '--time-limit', timeLimit, ...world, ...nemesis];
}

function resultOf(row: Row, exitCode: number | undefined, output: string): Result {
  const outcome = outcomeOf(exitCode);
  if (outcome !== 'violation' || row.variant !== 'buggy') return outcome;
  const findings = output.slice(output.search(/^VIOLATION/m));
  return row.pair.symptom.test(findings) ? 'found' : 'violation';
}

function printRows(rows: readonly Row[]): void {
  const lines = rows.map((row) => {
    const counts = results.map((result) => timesOf(result, row.results));
    return [row.pair.name, row.variant, row.build.name, ...counts];
  });
  printTable(['pair', 'variant', 'build', ...results], lines);
}

function printShares(build: Build, rows: readonly Row[]): void {
  const rowsOfBuild = rows.filter((row) => row.build === build);
  console.log();
  for (const variant of variants) {
    const all = resultsOf(variant, rowsOfBuild);
    if (all.length === 0) continue;
    const count = timesOf(variant === 'buggy' ? 'found' : 'passed', all);
    const what = variant === 'buggy' ? 'bugs found' : `${variant} versions passed`;
    const percent = Math.round((100 * count) / all.length);
    console.log(`${build.name} build: ${what} in ${count} of ${all.length} runs (${percent} %)`);
  }
}

function resultsOf(variant: Variant, rows: readonly Row[]): Result[] {
  return rows.filter((row) => row.variant === variant).flatMap((row) => row.results);
}

function timesOf(result: Result, all: readonly Result[]): number {
  return all.filter((each) => each === result).length;
}

/** Enough bugs are found, no run is broken, and no fixed version has a violation. */
function meetsTarget(rows: readonly Row[]): boolean {
  if (rows.some((row) => row.results.includes('broken'))) return false;
  if (resultsOf('fixed', rows).includes('violation')) return false;
  const buggy = resultsOf('buggy', rows);
  return 100 * timesOf('found', buggy) >= targetPercent() * buggy.length;
}

function targetPercent(): number {
  if (options.proofs) return 100;
  return timeLimit === undefined ? 70 : 90;
}
