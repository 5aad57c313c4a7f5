/**
 * npm run bench -- shrink: finds planted bugs with a default run on real processes, shrinks each run, and then runs the shrunk plan as a
 * test. It compares the time of `shrink` with that of the run. bench/README.md has the method.
 * The exit code is 1 if a target is missed. Build first (`npm run build`), and keep the machine idle.
 *
 *   --only NAME,NAME       the bugs; default: five of `raft`
 *   --system MODULE        another system, whose bugs `--only` names
 *   --seed 1
 *   --repeat 10            runs of each shrunk plan
 *   --against CHECKOUT     also measures that build
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Build, chooseBuilds, countOf, faultline, finish, keepRun, outcomeOf, printTable, refuse } from './builds.ts';
import { interrupted } from './interrupts.mjs';

interface Measurement {
  readonly bug: string;
  readonly build: Build;
  readonly runMs: number;
  readonly shrinkMs: number;
  /** Of the runs of the shrunk plan. */
  readonly failedCount: number;
}

/** Reads, elections, commits and durability. */
const DEFAULT_BUGS = ['leader-read-unconfirmed', 'read-before-first-commit', 'longer-log-wins', 'answer-by-index', 'ack-before-fsync'];
const MEDIAN_RATIO_MAX = 2;
const FAILED_SHARE_MIN = 0.9;

const { values: options } = parseArgs({
  options: {
    only: { type: 'string' },
    system: { type: 'string' },
    seed: { type: 'string', default: '1' },
    repeat: { type: 'string', default: '10' },
    against: { type: 'string' },
  },
});
if (options.system !== undefined && options.only === undefined) refuse('--system needs --only, with the names of its bugs');

const bugs = options.only?.split(',') ?? DEFAULT_BUGS;
const seed = countOf('seed', options.seed);
const repeatCount = countOf('repeat', options.repeat);
const builds = chooseBuilds(options.against, undefined);
// Without a suite, a bug of `raft` would get its directed plan. `smoke` is the default run.
const subject = options.system === undefined ? ['smoke'] : ['--system', options.system];
const folder = mkdtempSync(join(tmpdir(), 'faultline-shrink-'));
const measurements: Measurement[] = [];
const failures: string[] = [];

for (const bug of bugs) {
  for (const build of builds) {
    if (!interrupted()) await measure(bug, build);
  }
}

printTable(
  ['bug', 'build', 'run', '`shrink`', 'ratio', 'the shrunk plan fails in'],
  measurements.map((each) => [each.bug, each.build.name, ...cellsOf(each)]),
);
console.log();
for (const build of builds) summarize(build);
for (const failure of failures) console.log(`FAILED  ${failure}`);
finish(folder, failures.length === 0);

async function measure(bug: string, build: Build): Promise<void> {
  const results = join(folder, `${bug}-${build.name}`);
  mkdirSync(results);
  const miss = (what: string, output: string): void => {
    if (interrupted()) return;
    if (build.name === 'this') failures.push(`${bug}: ${what}`);
    keepRun(results, output);
  };

  const run = await faultline(build, ['run', ...subject, '--bug', bug, '--seed', `${seed}`, '--results', results]);
  if (outcomeOf(run.exitCode) !== 'violation') return miss('the default run found no violation', run.all);
  const latest = join(results, 'latest');
  const shrunk = await faultline(build, ['shrink', latest, '--results', results]);
  if (shrunk.exitCode !== 0) return miss('shrink did not reproduce the violation', shrunk.all);
  const repeated = ['--repeat', `${repeatCount}`, '--reporter', 'json', '--results', results];
  const test = await faultline(build, ['run', join(latest, 'plan.json'), ...repeated]);
  if (interrupted() || outcomeOf(test.exitCode) === 'broken') return miss('the runs of the shrunk plan are broken', test.all);

  const { runs }: { runs: { outcome: string }[] } = JSON.parse(test.stdout);
  const failedCount = runs.filter(({ outcome }) => outcome === 'violation').length;
  const measurement = { bug, build, runMs: run.durationMs, shrinkMs: shrunk.durationMs, failedCount };
  measurements.push(measurement);
  console.error(`${bug}, ${build.name} build: ${cellsOf(measurement).join(', ')}`);
  if (failedCount < FAILED_SHARE_MIN * repeatCount) return miss(`the shrunk plan failed in only ${failedCount} runs`, shrunk.all);
  rmSync(results, { recursive: true });
}

function cellsOf({ runMs, shrinkMs, failedCount }: Measurement): string[] {
  const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`;
  return [seconds(runMs), seconds(shrinkMs), (shrinkMs / runMs).toFixed(2), `${failedCount} of ${repeatCount}`];
}

function summarize(build: Build): void {
  const own = measurements.filter((each) => each.build === build);
  if (own.length === 0) return;
  const ratios = own.map(({ runMs, shrinkMs }) => shrinkMs / runMs).sort((a, b) => a - b);
  const median = ratios[Math.floor(ratios.length / 2)] ?? 0;
  console.log(`${build.name} build: shrink takes ${median.toFixed(2)} times as long as the run, in the median of ${own.length}`);
  if (build.name === 'this' && median > MEDIAN_RATIO_MAX) failures.push(`the median is above ${MEDIAN_RATIO_MAX}`);
}
