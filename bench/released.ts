/**
 * npm run bench -- released: runs the shipped adapters on releases of databases with published bugs, and
 * counts the bugs found. Each bug gets a default run, and a search if that misses it. The exit code is 1 if
 * this build misses its target (`meetsTarget`). Build first (`npm run build`). Needs Debian 12 and micromamba.
 *
 *   --only NAME,NAME       default: all bugs
 *   --seed 1               of the default runs; a search draws its own
 *   --budget 10m           of each search; `none` leaves the searches out
 *   --no-controls          leaves out the releases without the bug
 *   --against BUILD        another checkout that is installed and built
 *   --builds this,other    default: `other` only with --against
 *   --jobs 1               commands at one time
 *   --cache FOLDER         for the packages; default: faultline/released in the user's cache, or for root in /var/cache
 *   --list                 prints the bugs, and runs nothing
 */
import { chmodSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Build, choose, chooseBuilds, countOf, faultline, type Outcome, outcomeOf, printTable, refuse, runAll } from './builds.ts';
import { interrupted } from './interrupts.mjs';
import { type Bug, bugs, isUnfixedBug, type Release, targetBugs } from './released/bugs.ts';
import { heldOutBugs } from './released/held-out.ts';
import { defaultCache, provide } from './released/releases.ts';
import { readViolations, shows, type Violation } from './released/symptoms.ts';

const DEFAULT_SHARE_MIN = 0.5;
const SEARCH_SHARE_MIN = 0.75;

const stages = ['default', 'search', 'control'] as const;
type Stage = (typeof stages)[number];

/** A `violation` is any finding but the bug's symptom in the buggy release. A control may have an `unfixed bug` of the benchmark. */
type Result = 'found' | 'unfixed bug' | Outcome;

interface Row {
  readonly bug: Bug;
  readonly build: Build;
  /** The options that select each release. */
  readonly buggy: readonly string[];
  readonly control: readonly string[] | undefined;
  readonly results: Partial<Record<Stage, Result>>;
}

interface FinishedCommand {
  readonly outcome: Outcome;
  readonly folder: string;
  readonly violations: readonly Violation[];
}

const { values: options } = parseArgs({
  options: {
    only: { type: 'string' },
    seed: { type: 'string', default: '1' },
    budget: { type: 'string', default: '10m' },
    'no-controls': { type: 'boolean', default: false },
    against: { type: 'string' },
    builds: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    cache: { type: 'string', default: defaultCache },
    list: { type: 'boolean', default: false },
  },
});
const seed = countOf('seed', options.seed);
const hasSearch = options.budget !== 'none';
/** Bugs with the same release and options share their commands. */
const commands = new Map<string, Promise<FinishedCommand>>();

if (options.list) printBugs();
else await measure();

function chooseBugs(): Bug[] {
  const all = [...bugs, ...heldOutBugs];
  const allNames = all.map(({ name }) => name);
  const names = choose('only', options.only, allNames);
  return all.filter(({ name }) => names.includes(name));
}

function printBugs(): void {
  const describe = (release: Release | undefined): string => (release === undefined ? '' : `${release.version} (${release.from})`);
  const lines = chooseBugs().map((bug) => {
    const releases = [describe(bug.buggy), bug.fixedIn ?? '', describe(bug.control)];
    return [bug.name, bug.chosen, ...releases, bug.options.join(' '), `[${bug.summary}](${bug.report})`];
  });
  printTable(['bug', 'chosen', 'buggy', 'fixed in', 'control', 'options', 'report'], lines);
}

async function measure(): Promise<void> {
  const jobCount = countOf('jobs', options.jobs);
  const builds = chooseBuilds(options.against, options.builds);
  const rows = await prepareRows(builds).catch((cause: Error) => refuse(cause.message));
  const folder = mkdtempSync(join(tmpdir(), 'faultline-released-'));
  // Some servers run as `nobody`.
  chmodSync(folder, 0o755);
  console.log(`The output and results of each command are in ${folder}`);

  for (const stage of stages) {
    const tasks = rows.map((row) => () => runStage(row, stage, folder));
    await runAll(tasks, jobCount);
  }

  const lines = rows.map(({ bug, build, results }) => [bug.name, bug.chosen, build.name, ...stages.map((stage) => results[stage] ?? '')]);
  printTable(['bug', 'chosen', 'build', ...stages], lines);
  for (const build of builds) printShares(build, rows);
  if (interrupted()) process.exitCode = 130;
  else process.exitCode = meetsTarget(rows.filter(({ build }) => build.name === 'this')) ? 0 : 1;
}

/** Installs all releases before the first run, so that no installation slows a run down. */
async function prepareRows(builds: readonly Build[]): Promise<Row[]> {
  const rows: Row[] = [];
  for (const bug of chooseBugs()) {
    if (interrupted()) return rows;
    const buggy = await provide(bug.system, bug.buggy, options.cache);
    const hasControl = bug.control !== undefined && !options['no-controls'];
    const control = hasControl ? await provide(bug.system, bug.control, options.cache) : undefined;
    for (const build of builds) rows.push({ bug, build, buggy, control, results: {} });
  }
  return rows;
}

async function runStage(row: Row, stage: Stage, folder: string): Promise<void> {
  const { bug, build } = row;
  const ofStage = optionsOf(row, stage);
  if (ofStage === undefined) return;
  const args = ['run', '--system', bug.system, ...bug.options, ...ofStage];
  const key = JSON.stringify([build.name, args]);
  const command = commands.get(key) ?? runCommand(build, args, join(folder, `${bug.name}-${stage}-${build.name}`));
  commands.set(key, command);
  const finished = await command;
  if (interrupted()) return;

  const candidates = stage === 'control' ? [] : finished.violations;
  const proof = candidates.find((violation) => bug.symptoms.some((symptom) => shows(violation, symptom)));
  const isExcused = stage === 'control' && hasOnlyUnfixedBugs(finished, bug);
  const otherwise = isExcused ? 'unfixed bug' : finished.outcome;
  row.results[stage] = proof === undefined ? otherwise : 'found';
  console.error(`${bug.name}, ${build.name} build, ${stage}: ${row.results[stage]} (${(proof ?? finished).folder})`);
}

function hasOnlyUnfixedBugs({ outcome, violations }: FinishedCommand, { system }: Bug): boolean {
  return outcome === 'violation' && violations.length > 0 && violations.every((violation) => isUnfixedBug(violation, system));
}

/** Undefined if the row does not need the stage. A control gets a search if only a search has found the bug. */
function optionsOf({ buggy, control, results }: Row, stage: Stage): string[] | undefined {
  const once = ['--seed', `${seed}`];
  const search = ['--budget', options.budget];
  if (stage === 'default') return [...buggy, ...once];
  if (stage === 'search') return hasSearch && results.default !== 'found' ? [...buggy, ...search] : undefined;
  if (control === undefined) return undefined;
  return [...control, ...(results.search === 'found' ? search : once)];
}

async function runCommand(build: Build, args: readonly string[], folder: string): Promise<FinishedCommand> {
  mkdirSync(folder);
  const { exitCode, all } = await faultline(build, [...args, '--results', folder]);
  writeFileSync(join(folder, 'output.txt'), `faultline ${args.join(' ')}\n\n${all}\n`);
  return { outcome: outcomeOf(exitCode), folder, violations: readViolations(folder) };
}

function printShares(build: Build, rows: readonly Row[]): void {
  const all = rows.filter((row) => row.build === build);
  const whoseChoiceIs = (chosen: Bug['chosen']): Row[] => all.filter(({ bug }) => bug.chosen === chosen);
  const groups = {
    'all bugs': all,
    'bugs of the target': all.filter(hasTarget),
    'bugs chosen by their reports': whoseChoiceIs('by its report'),
    'bugs known beforehand': whoseChoiceIs('known beforehand'),
    'bugs chosen by the rule': whoseChoiceIs('by the rule'),
    'held-out bugs': whoseChoiceIs('held out'),
  };
  console.log();
  for (const [name, group] of Object.entries(groups)) {
    if (group.length === 0) continue;
    const withSearch = hasSearch ? `, and ${countFound(group, stages)} with --budget ${options.budget}` : '';
    console.log(`${build.name} build, ${name}: ${countFound(group, ['default'])} of ${group.length} found by a default run${withSearch}`);
  }
}

function countFound(rows: readonly Row[], within: readonly Stage[]): number {
  return rows.filter(({ results }) => within.some((stage) => results[stage] === 'found')).length;
}

function hasTarget({ bug }: Row): boolean {
  return targetBugs.includes(bug);
}

/** Enough of the eleven earlier bugs (`targetBugs`) are found. Of all bugs, no command is broken, and no control has a violation. */
function meetsTarget(rows: readonly Row[]): boolean {
  if (rows.some(({ results }) => Object.values(results).includes('broken') || results.control === 'violation')) return false;
  const judged = rows.filter(hasTarget);
  if (countFound(judged, ['default']) < DEFAULT_SHARE_MIN * judged.length) return false;
  return !hasSearch || countFound(judged, stages) >= SEARCH_SHARE_MIN * judged.length;
}
