/** The implementation of `faultline bugs run`, loaded only when the command runs. */
import { join } from 'node:path';
import {
  type ExploreStrategy,
  findSlowerBugs,
  searchOnProcesses,
  searchSeeds,
  summarizeTrials,
  type Trial,
} from '../../../campaign/index.ts';
import {
  type BugResult,
  type BugSearch,
  type BugTable,
  badInput,
  defined,
  exitCodes,
  FaultlineError,
  isJsonObject,
  type Json,
  type JsonObject,
  messageOf,
  type RunSummary,
  type Systems,
  type WorldName,
  worldNamed,
} from '../../../core/index.ts';
import { describeNewerFormat } from '../../../formats/index.ts';
import { requireReplaceable } from '../../../outputs/index.ts';
import {
  bugTableKinds,
  explainRun,
  firstLine,
  formatBugs,
  nameSearch,
  plural,
  renderBugs,
  renderBugsMarkdown,
} from '../../../report/index.ts';
import { buildId, builtInSystems, busyJobsOf, defaultSystemName, jobLimitOf, overrideEntry } from '../../../run/index.ts';
import type { SuiteEntry } from '../../../suite/index.ts';
import { readInputFile } from '../../../suite/index.ts';
import { recordViolation, standardOutput } from '../../ending.ts';
import { enterWorld } from '../../enter-world.ts';
import type { BugSearchFlags, SubjectFlags } from '../../options/options.ts';
import { chooseCampaignWorld, parsePositiveDuration, subjectWithoutPlans } from '../../options/subject.ts';
import { escapeDocument, escapeForLog } from '../../output/job-log.ts';
import { type Progress, withProgress } from '../../output/progress.ts';
import { writeReport } from '../../output/reporters.ts';
import { type SystemBug, selectBugs } from '../list.ts';
import { reproduceSeed } from '../sim/campaign.ts';

export async function runBugs(names: readonly string[], flags: BugSearchFlags): Promise<number> {
  const bugs = await selectBugs(names, flags);
  const searches = await searchesOf(flags, bugs);
  await enterWorld(...searches.map(({ world }) => world));
  const baseline = flags.baseline === undefined ? undefined : readTable(flags.baseline);
  const folder = join(flags.results, 'bugs');
  for (const [name, kind] of Object.entries(bugTableKinds))
    requireReplaceable(join(folder, name), kind, 'name another folder with --results');
  const startedAt = new Date().toISOString();
  const measured: MeasuredSearch[] = [];
  const isInterrupted = await withProgress(async (progress) => {
    for (const search of searches) if (!progress.signal.aborted) measured.push(await measure(search, bugs, flags, progress));
    return progress.signal.aborted;
  });
  const table: BugTable = {
    format: 1,
    build: buildId(),
    startedAt,
    seedsMax: flags.seeds,
    secondsMax: parseBudgetSeconds(flags),
    searches: measured.map(({ search }) => search),
    bugs: bugs.map(({ key, bug: { name, description, breaks, needs, source, foundBy } }, i) => ({
      system: key,
      name,
      description,
      source,
      foundBy,
      ...defined({ breaks, needs }),
      results: measured.flatMap(({ results }) => results[i] ?? []),
    })),
  };
  const json = `${JSON.stringify(table, null, 2)}\n`;
  writeReport(join(folder, 'bugs.json'), json);
  writeReport(join(folder, 'bugs.md'), renderBugsMarkdown(table));
  writeReport(join(folder, 'bugs.html'), renderBugs(table));
  const files = `\n${join(folder, 'bugs.html')}, also as bugs.md and bugs.json\n`;
  standardOutput.write(flags.reporter === 'json' ? escapeDocument('json', json) : escapeForLog(`${formatBugs(table)}${files}`));
  if (baseline !== undefined) {
    const slower = findSlowerBugs(table, baseline);
    if (slower === undefined && !isInterrupted)
      throw badInput(
        'other-baseline',
        `--baseline ${flags.baseline}: expected a table with some of these bugs and strategies, got another one`,
      );
    if (slower !== undefined && slower.length > 0) {
      process.stderr.write(`faultline: worse than ${flags.baseline}:\n${slower.map((line) => `  ${line}\n`).join('')}`);
      return exitCodes.violation;
    }
  }
  return isInterrupted ? exitCodes.inconclusive : exitCodes.pass;
}

function parseBudgetSeconds({ budget }: BugSearchFlags): number {
  return parsePositiveDuration(budget, '--budget') / 1000;
}

type SearchKind = Pick<BugSearch, 'world'> & { readonly strategy?: ExploreStrategy };

async function searchesOf({ world, explore }: BugSearchFlags, bugs: readonly SystemBug[]): Promise<SearchKind[]> {
  const wanted: readonly WorldName[] = world === 'both' ? ['simulated', 'local'] : [world];
  const names: WorldName[] = [];
  for (const name of wanted) {
    const { controls, systems } = await buildSearchedEntries(bugs, name);
    names.push(chooseCampaignWorld({ entries: controls, systems }, name));
  }
  return names.flatMap((name) =>
    worldNamed(name).realProcesses ? [{ world: name }] : explore.map((strategy) => ({ world: name, strategy })),
  );
}

interface MeasuredSearch {
  readonly search: BugSearch;
  /** One for each bug. */
  readonly results: readonly BugResult[];
}

/** Searches for each bug in one way. Throws if the nodes fail without a bug: what was found may then have nothing to do with the bugs. */
async function measure(kind: SearchKind, bugs: readonly SystemBug[], flags: BugSearchFlags, progress: Progress): Promise<MeasuredSearch> {
  const { strategy } = kind;
  const { seeds: seedsMax, repeat: trialCount, jobs = busyJobsOf('auto'), results: root } = flags;
  const secondsMax = parseBudgetSeconds(flags);
  const { keys, ...entries } = await buildSearchedEntries(bugs, kind.world);
  const trials: Trial[] = [];
  let runCount = 0;
  progress.show(({ width }) => {
    const found = trials.filter((trial) => trial.found !== undefined).length;
    const ended = `${trials.length} of ${plural(bugs.length * trialCount, 'search', 'searches')} ended`;
    return `${nameSearch(kind)}: ${ended}, ${found} found a bug  ${plural(runCount, 'run')}`.slice(0, width);
  });
  const options = {
    ...entries,
    trials: trialCount,
    seedsMax,
    signal: progress.signal,
    ran() {
      runCount += 1;
    },
    ended: (trial: Trial) => void trials.push(trial),
    jobs: busyJobsOf(jobs),
  };
  const { controlSeeds, failedControl } =
    strategy === undefined
      ? await searchOnProcesses({ ...options, secondsMax, root, world: kind.world, clusters: jobLimitOf(jobs) })
      : await searchSeeds({ ...options, strategy });
  const repeat = ({ seed, reproduce }: Pick<RunSummary, 'seed' | 'reproduce'>, key = '', bug: string[] = []): string =>
    strategy === undefined ? reproduce : reproduceSeed(undefined, { ...systemFlags(key), bug, explore: strategy }, seed);
  if (failedControl !== undefined) {
    const { control, run } = failedControl;
    if (run.outcome === 'violation') recordViolation();
    throw new FaultlineError(
      'control-failed',
      `${keys[control]} also fails without a bug, so no result counts: ${firstLine(explainRun(run))}. To repeat it: ${repeat(run, keys[control])}`,
    );
  }
  const results = bugs.map(({ key, bug }, i) =>
    summarizeTrials(
      trials.filter((trial) => trial.bug === i),
      (found) => repeat(found, key, [bug.name]),
    ),
  );
  return { search: { ...kind, controlSeeds }, results };
}

interface SearchedEntries {
  /** The system of each control: its name, or the path of its module. */
  readonly keys: readonly string[];
  readonly controls: readonly SuiteEntry[];
  readonly planted: readonly SuiteEntry[];
  readonly systems: Systems;
}

/** The built-in suite for each system: without a bug, and with each bug in every node. */
async function buildSearchedEntries(bugs: readonly SystemBug[], world: WorldName): Promise<SearchedEntries> {
  const keys = [...new Set(bugs.map(({ key }) => key))];
  const subjects = await Promise.all(keys.map((key) => subjectWithoutPlans(undefined, systemFlags(key), world)));
  const systems = subjects[0]?.systems ?? builtInSystems;
  // A built-in suite has one entry.
  const controls = subjects.flatMap(({ entries }) => entries.slice(0, 1));
  const planted = bugs.flatMap(({ key, bug: { name } }) => {
    const control = controls[keys.indexOf(key)];
    return control === undefined ? [] : [overrideEntry({ ...control, name: `bug-${name}` }, { bugs: [name], nodeArgs: [] }, systems)];
  });
  return { keys, controls, planted, systems };
}

function systemFlags(key: string): SubjectFlags {
  return { ...(key === defaultSystemName ? {} : { system: key }), bug: [] };
}

/** Reads an earlier `bugs.json`. */
function readTable(file: string): BugTable {
  let table: unknown;
  try {
    table = JSON.parse(readInputFile(file));
  } catch (error) {
    throw badInput('baseline-unreadable', `--baseline: expected a bugs.json of \`faultline bugs run\`: ${messageOf(error)}`, { file });
  }
  if (isTable(table)) return table;
  throw badInput(
    'baseline-unreadable',
    describeNewerFormat('a bugs.json', table, 1) ?? '--baseline: expected a bugs.json of `faultline bugs run`, got something else',
    { file },
  );
}

/** Checks what the comparison reads. */
function isTable(table: unknown): table is BugTable {
  const areObjects = (list: Json | undefined): list is JsonObject[] => Array.isArray(list) && list.every(isJsonObject);
  if (!isJsonObject(table) || table['format'] !== 1) return false;
  const { searches, bugs } = table;
  return areObjects(searches) && areObjects(bugs) && bugs.every(({ results }) => areObjects(results));
}
