import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  baselineFileOf,
  deepSeedOf,
  drawDeepPlan,
  drawLocalPlan,
  drawPlan,
  type ExploreStrategy,
  gatedEntries,
  hashCampaignDefinition,
  lineageOf,
  longScenarioOf,
  type NewBaseline,
  outstandingRuns,
  type PlannedRun,
  planHashOf,
  requireReplaceableBaseline,
  type SeedShares,
  seedSharesOf,
  selectionOf,
  variationOf,
  withFollowUps,
} from '../../campaign/index.ts';
import { findProgram } from '../../cluster/local/index.ts';
import {
  badInput,
  type CampaignRecord,
  defined,
  findSystem,
  type GatedEntry,
  getOrInsert,
  kebabCase,
  type Ms,
  messageOf,
  type Shard,
  type Systems,
  soleScenarioOf,
  unroll,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import { upgrade } from '../../nemesis/index.ts';
import { plural } from '../../report/index.ts';
import {
  buildId,
  type Expansion,
  environmentNamePattern,
  expandEntry,
  MASKED_CHARS_MIN,
  type NodeEnvironment,
  resolvePlan,
  systemOf,
} from '../../run/index.ts';
import { readCampaigns } from '../../store/index.ts';
import { isPlanFile, namesPlans, parseSeeds, type SuiteEntry } from '../../suite/index.ts';
import { enterWorld } from '../enter-world.ts';
import { attachmentOf, chosenWorld } from './attach.ts';
import { takeName } from './entry-names.ts';
import type { RunFlags, SelectionFlags, SimFlags, SubjectFlags } from './options.ts';
import { narrowedTo, narrowsToOne, onlyScenarioOf, selectionForScenarios, splitPlanByScenario } from './scenario-entries.ts';
import { countShardRuns, rerunTemplate, SHARDS_MAX } from './shard.ts';
import { expandStored, isStored, optionsThatChangePlans, storedEntries, subjectOfPlans, withCurrentKnown } from './stored-plans.ts';
import { hasScenarios, strategyOf } from './strategies.ts';
import {
  chooseCampaignWorld,
  fixedBy,
  knownOf,
  parsePositiveDuration,
  readPlan,
  requirePossibleFaults,
  requireRealUpgrade,
  sameArguments,
  splitList,
  subjectWithPlans,
} from './subject.ts';

/** Everything that one command runs, and the limits that apply. */
export interface PlannedCampaign
  extends Pick<CampaignRecord, 'suite' | 'shard' | 'part' | 'continues' | 'definition' | 'selection' | 'rerun' | 'command'> {
  readonly file?: string;
  readonly runs: readonly PlannedRun[];
  /** With `--budget`: its time, and the runs that follow `runs` until it is over. */
  readonly budgetMs?: Ms;
  readonly more?: Iterator<PlannedRun, void>;
  readonly gated: readonly GatedEntry[];
  /** The baselines to write if the campaign passes. */
  readonly newBaselines: readonly NewBaseline[];
  /** Of the entries that name none. */
  readonly world: WorldName;
}

/** Random seeds are short, so that they are easy to type. */
export const DRAWN_SEED_MAX = 1_000_000;
/** `run`, and a shard of `sim`, keep the result of each run in memory until their end. */
export const RUNS_MAX = 50_000;
/** `run` lists the runs of all shards before it selects its own. */
export const LISTED_RUNS_MAX = 5_000_000;
/** The plans of more runs take seconds, so they are announced. */
const QUIET_RUNS_MAX = 2000;

/** `paths`: a suite, or stored plans and folders of them. None: the built-in suite. */
export async function planCampaign(paths: readonly string[], flags: RunFlags, environment: NodeEnvironment): Promise<PlannedCampaign> {
  const { shard } = flags;
  const chosen = chosenWorld(flags);
  const wanted = chosen ?? 'local';
  requireProcessesToKeep(flags, [wanted]);
  const budgetMs = flags.budget === undefined ? undefined : parsePositiveDuration(flags.budget, '--budget');
  await enterWorld(wanted);
  const [suite, another] = paths;
  if (suite !== undefined && another === undefined && isPlanFile(suite)) return planFile(suite, flags);
  const arePlans = another !== undefined || paths.some(namesPlans);
  const subject = arePlans ? subjectOfPlans(paths) : await subjectWithPlans(suite, flags, chosen);
  if (subject.entries.length === 0) requireUnchangedPlans(flags, entryFlags);
  const world = chooseCampaignWorld(subject, chosen);
  if (!subject.entries.some((entry) => onlyScenarioOf(entry) !== undefined)) requireRealJobs(flags, world);
  await enterWorld(world);
  const stored = await storedEntries(subject, flags);
  const entries = [...stored, ...subject.entries.map((entry) => withVariables(entry, Object.keys(environment), world))];
  requireListableRuns(entries, flags, world);
  const definition = hashCampaignDefinition(entries, { kind: 'run', world, strategy: flags.explore });
  const isContinuing = flags.lastFailed === true;
  const all = isContinuing ? lastJobsOf(entries, subject.name, flags, world, definition) : jobsOf(entries, flags, world);
  const selected = selectRuns(all, flags);
  // With `--last-failed`, the runs already belong to the shard.
  const jobs = isContinuing ? selected : cutShard(selected, shard);
  requireFewRuns(jobs.length, shard);
  // An entry that is not selected needs nothing of this machine.
  const worlds = [...new Set(selected.map(({ entry }) => entry.world ?? world))];
  requireProcessesToKeep(flags, worlds);
  await enterWorld(...worlds);
  if (jobs.length > QUIET_RUNS_MAX) process.stderr.write(`faultline: making the plans of ${plural(jobs.length, 'run')}\n`);
  const expanders = new Map(worlds.map((each) => [each, expanderOf(suite, flags, each, subject.systems)]));
  const expand = (job: Job): Expansion => {
    const expander = expanders.get(job.entry.world ?? world);
    if (expander === undefined) throw new Error(`${job.entry.name} was not selected`);
    return expander(job);
  };
  const inSelection = countByEntry(selected);
  const inShard = countByEntry(jobs);
  const selectedEntries = entries.filter((entry) => inSelection(entry) > 0);
  requirePossibleFaults(subject, selectedEntries, flags, world);
  // If only some runs of an entry are repeated, limits that need all of its runs are left to `merge`.
  const inAll = isContinuing ? countByEntry(jobsOf(entries, flags, world)) : inSelection;
  const planned = (entry: SuiteEntry) => ({ all: Math.max(inAll(entry), inShard(entry)), here: inShard(entry) });
  const part = partOf(flags, '--seed', [['--budget', flags.budget]]);
  const measures = measuredBaselines(flags);
  const hashOf = (entry: SuiteEntry): string => {
    const options = {
      world: entry.world ?? world,
      strategy: strategyOfJob({ entry }, flags, world),
      hasUpgrade: flags.upgradeTo !== undefined,
    };
    return planHashOf(entry, subject.systems, options);
  };
  const newBaselines = selectedEntries.flatMap((entry) => {
    const file = baselineFileOf(entry);
    return file !== undefined && measures(file) ? [{ entry: entry.name, file, world: entry.world ?? world, planHash: hashOf(entry) }] : [];
  });
  for (const file of new Set(newBaselines.map((each) => each.file))) requireReplaceableBaseline(file);
  if (flags.updateBaseline === true && newBaselines.length === 0)
    throw badInput(
      'no-baseline-named',
      '--update-baseline: the suite has no baseline file. Add `gate: { baseline: baseline.json }` to the suite',
    );
  const isSingle = narrowsToOne(entries, flags);
  const runOf = (job: Job): PlannedRun => {
    const expansion = isStored(job.entry) ? job.entry.expand() : expand(job);
    return {
      expansion,
      reproduce: reproducer(paths, { ...narrowedTo(job.entry, flags), ...defined({ explore: job.explore }) }, isSingle, job, world),
      scenarioBase: scenarioBaseCommand(paths, flags, subject.entries, job, world),
      hasDefaultFaults: job.entry.open?.includes('faults') === true,
      strategy: isStored(job.entry) ? undefined : strategyOfJob(job, flags, world),
      varied: job.isVaried === true ? variationOf(expansion.plan, job.entry) : undefined,
    };
  };
  const sharesOf = (entry: SuiteEntry): SeedShares => seedSharesOf(systemOf(subject.systems, entry.system), entry.world ?? world);
  const { grep, grepInvert, seed: seeds, repeat } = flags;
  const ofShards = [
    ['--world', flags.world],
    ['--seed', seeds],
    ...selectionArguments(flags),
    ['--repeat', repeat],
    ...variables(flags),
  ] as const;
  // The scenarios of an entry without seeds share a drawn one.
  const [onlySeed, anotherSeed] = new Set(jobs.map(({ seed }) => seed));
  const isDrawn = anotherSeed === undefined && jobs.every(({ entry }) => (seeds ?? entry.seeds) === undefined);
  const drawn = budgetMs === undefined ? (['--seed', isDrawn ? onlySeed : undefined] as const) : (['--budget', flags.budget] as const);
  return {
    command: `npx faultline run ${sameArguments(paths, flags, [...ofShards, drawn])}${stopOption(flags)}`,
    suite: subject.name,
    ...defined({ file: subject.file }),
    runs: jobs.map(runOf),
    ...(budgetMs === undefined ? {} : { budgetMs, more: furtherRuns(jobs, flags, sharesOf, runOf) }),
    gated: gatedEntries(selectedEntries, {
      planned,
      world,
      measures,
      renewCommand: renewCommand(suite, flags, subject.entries.every((entry) => entry.seeds !== undefined) ? undefined : seeds),
      planHashOf: (entry) => (isStored(entry) ? undefined : hashOf(entry)),
    }),
    newBaselines,
    world,
    ...defined({ shard, part, rerun: shard && rerunTemplate(`run ${sameArguments(paths, flags, ofShards)}`) }),
    ...(isContinuing ? { continues: true } : {}),
    definition,
    selection: selectionOf(definition, { grep, grepInvert, seeds, repeat, budgetMs }),
  };
}

function requireProcessesToKeep({ keepRunning }: RunFlags, worlds: readonly WorldName[]): void {
  if (keepRunning === true && !worlds.some((world) => worldNamed(world).realProcesses))
    throw badInput('nothing-to-keep', '--keep-running: a simulated cluster has no processes that could keep running');
}

/** Of simulated runs, only those of single scenarios take `--jobs`, because `sim` is faster for seeds. */
function requireRealJobs({ jobs = 1, scenario }: RunFlags, world: WorldName): void {
  if (jobs !== 1 && scenario === undefined && !worldNamed(world).realProcesses)
    throw badInput(
      'jobs-simulated',
      '--jobs: expected runs on real processes, got simulated ones; `faultline sim` runs those on all cores',
    );
}

/** Whether a budget gives the entry new seeds. An expected violation is found with the suite's own. */
function isSearched(entry: SuiteEntry): boolean {
  return entry.expect === undefined && !isStored(entry);
}

/** The rest of a budget: the entries take turns, each with its next seed. Those with scenarios go deeper instead of repeating. */
function* furtherRuns(
  first: readonly Job[],
  flags: RunFlags,
  sharesOf: (entry: SuiteEntry) => SeedShares,
  runOf: (job: Job) => PlannedRun,
): Generator<PlannedRun, void> {
  const searched = first.filter(({ entry }) => isSearched(entry));
  const storedCommandOf = (dir: string): string =>
    `npx faultline run ${sameArguments([join(dir, 'plan.json')], { bug: [] }, variables(flags))}${stopOption(flags)}`;
  const rounds = searched.length === 0 ? 0 : (RUNS_MAX - first.length) / searched.length;
  for (let round = 1; round <= rounds; round += 1) {
    for (const { entry, seed } of searched) {
      const goesDeeper = hasScenarios(entry) && (flags.explore ?? flags.attach) === undefined && onlyScenarioOf(entry) === undefined;
      const shares = sharesOf(entry);
      const deep: Job = { entry, seed: deepSeedOf(seed, round, shares), explore: 'deep', isVaried: shares === 'single-scenarios' };
      const run = runOf(goesDeeper ? deep : { entry, seed: seed + round });
      const lacksItsScenario = goesDeeper && longScenarioOf(deep.seed, shares) !== soleScenarioOf(run.expansion.plan)?.name;
      if (shares !== 'real-with-long') yield run;
      else if (!lacksItsScenario) yield withFollowUps(run, (later) => runOf({ ...deep, seed: later }), storedCommandOf);
    }
  }
}

function countByEntry(jobs: readonly Job[]): (entry: SuiteEntry) => number {
  const counts = new Map<string, number>();
  for (const { entry } of jobs) counts.set(entry.name, (counts.get(entry.name) ?? 0) + 1);
  return ({ name }) => counts.get(name) ?? 0;
}

/**
 * Which baselines the campaign measures: all with `--update-baseline`, otherwise those whose file is missing. In CI a missing file is an
 * error: each job would measure its own baseline, compare nothing, and pass.
 */
function measuredBaselines({ updateBaseline, shard, lastFailed: continues }: RunFlags): (file: string) => boolean {
  const isPart = shard !== undefined || continues === true;
  if (updateBaseline === true && isPart)
    throw badInput(
      'baseline-of-part',
      '--update-baseline needs all runs of the suite: remove --shard and --last-failed. For shards, use `faultline baseline FILE` with their results',
    );
  const isCi = !['', 'false', '0'].includes(process.env['CI'] ?? '');
  return (file) => updateBaseline === true || (!isPart && !isCi && !existsSync(file));
}

/**
 * The command that measures the baselines of a suite. `seeds`: for a suite that has none. It repeats simulated runs too, because a baseline
 * of too few runs applies each ratio twice.
 */
export function renewCommand(
  suite: string | undefined,
  flags: SubjectFlags & Partial<Pick<RunFlags, 'world' | 'env'>>,
  seeds?: string,
): string {
  const more = [['--seed', seeds], ...variables(flags), ['--world', flags.world], ['--repeat', 5]] as const;
  return `npx faultline run ${sameArguments(suite, { ...flags, bug: [] }, more)} --update-baseline`;
}

/** The options that change or select what the suite runs, as text. Undefined if there are none. */
export function partOf(
  flags: RunFlags | SimFlags,
  seedOption: string,
  more: ReturnType<typeof selectionArguments> = [],
): string | undefined {
  const text = sameArguments(undefined, flags, [[seedOption, flags.seed], ...selectionArguments(flags), ...more]);
  return text === '' ? undefined : text;
}

export function selectionArguments({ grep, grepInvert }: SelectionFlags): (readonly [string, string | undefined])[] {
  return [
    ['--grep', grep],
    ['--grep-invert', grepInvert],
  ];
}

function lastJobsOf(entries: readonly SuiteEntry[], suite: string, flags: RunFlags, world: WorldName, definition: string): Job[] {
  if (flags.seed !== undefined)
    throw badInput('seed-and-last-failed', '--last-failed runs the seeds that failed; use either --last-failed or --seed');
  return repeated(lastFailed(entries, suite, flags, definition), flags, world);
}

function jobsOf(entries: readonly SuiteEntry[], flags: RunFlags, world: WorldName): Job[] {
  const { shard } = flags;
  const seeds = flags.seed === undefined ? undefined : parseSeeds(flags.seed, '--seed');
  const withoutSeeds = entries.find((entry) => (seeds ?? entry.seeds) === undefined);
  if (shard !== undefined && withoutSeeds !== undefined)
    throw badInput(
      'shard-without-seeds',
      `--shard: ${withoutSeeds.name} has no seeds, and each shard would draw a different one: add \`seeds\` to the suite, or use --seed`,
    );
  // The scenarios of one entry share a seed, so that one --seed repeats them all.
  const drawnSeeds = new Map<number | undefined, number>();
  return entries.flatMap((entry) => {
    if (isStored(entry)) return repeated([{ entry, seed: entry.storedPlan.seed }], flags, world);
    const drawn = getOrInsert(drawnSeeds, entry.sourceIndex, () => randomInt(1, DRAWN_SEED_MAX));
    if (flags.budget !== undefined && isSearched(entry)) return [{ entry, seed: drawn }];
    return repeated(
      (seeds ?? entry.seeds ?? [drawn]).map((seed) => ({ entry, seed })),
      flags,
      world,
    );
  });
}

function repeated(jobs: readonly Job[], flags: RunFlags, world: WorldName): Job[] {
  return jobs.flatMap((job) => new Array<Job>(repeatCount(job.entry, flags, world)).fill(job));
}

/** In the simulation the same plan gives the same run, so it is repeated only on request. */
function repeatCount(entry: SuiteEntry, { repeat }: RunFlags, world: WorldName): number {
  return repeat ?? (worldNamed(entry.world ?? world).deterministic ? 1 : entry.repeat);
}

/** The same arguments, narrowed to this run. The command names no run folder, which may be on another machine or deleted. */
function reproducer(paths: readonly string[], flags: RunFlags, single: boolean, job: Job, world: WorldName): PlannedRun['reproduce'] {
  const more: (readonly [string, string | number | undefined])[] = [
    ['--world', flags.world],
    ['--seed', isStored(job.entry) ? undefined : job.seed],
    ['--grep', single ? undefined : exactGrepPattern(job)],
    ['--repeat', !worldNamed(job.entry.world ?? world).deterministic && job.entry.repeat > 1 ? 1 : undefined],
    ...variables(flags),
  ];
  return () => `npx faultline run ${sameArguments(paths, flags, more)}${stopOption(flags)}`;
}

/** Without it, a command that repeats a run of seconds could take hours. */
function stopOption({ stopOnViolation }: Pick<RunFlags, 'stopOnViolation'>): string {
  return stopOnViolation === true ? ' --stop-on-violation' : '';
}

/** The command to which `--scenario` is added to run a scenario of this run alone. Undefined if that needs the run's stored plan. */
export function scenarioBaseCommand(
  paths: readonly string[],
  flags: SubjectFlags & Partial<Pick<RunFlags, 'world' | 'env' | 'stopOnViolation'>>,
  entries: readonly SuiteEntry[],
  job: Job,
  world: WorldName,
): string | undefined {
  const { entry, seed } = job;
  const { realProcesses } = worldNamed(entry.world ?? world);
  const selection = isStored(entry) ? undefined : selectionForScenarios(entry, entries, flags, strategyOfJob(job, flags, world));
  if (selection === undefined) return undefined;
  const { explore: _, ...same } = flags;
  return `npx faultline run ${sameArguments(paths, same, [
    ['--world', flags.world],
    ['--seed', seed],
    ['--grep', selection.grep],
    ['--repeat', realProcesses && entry.repeat > 1 ? 1 : undefined],
    ...variables(flags),
  ])}${stopOption(flags)}`;
}

function strategyOfJob({ entry, explore }: Omit<Job, 'seed'>, flags: SubjectFlags, world: WorldName): ExploreStrategy {
  return explore ?? (worldNamed(entry.world ?? world).realProcesses ? (flags.explore ?? 'random') : strategyOf(entry, flags));
}

/** Names without values, because the values are not stored. A repeated run takes them from the environment. */
function variables({ env = [] }: Partial<Pick<RunFlags, 'env'>>): (readonly [string, string])[] {
  return env.map((text) => ['--env', text.split('=')[0] ?? ''] as const);
}

/** Beside runs on real processes, a simulated entry does without the variables. A simulated campaign refuses them. */
function withVariables(entry: SuiteEntry, names: readonly string[], world: WorldName): SuiteEntry {
  const areForOthers = worldNamed(world).realProcesses && !worldNamed(entry.world).realProcesses;
  return names.length === 0 || areForOthers ? entry : { ...entry, system: { ...entry.system, env: names } };
}

function expanderOf(suite: string | undefined, flags: RunFlags, world: WorldName, systems: Systems): (job: Job) => Expansion {
  const fixed = fixedBy(suite, flags);
  requireRealUpgrade(flags, world);
  if (!worldNamed(world).realProcesses) return (job) => drawPlan(job.entry, job.seed, strategyOfJob(job, flags, world), fixed, systems);
  if (flags.explore === 'pct')
    throw badInput('explore-local', '--explore pct needs --world simulated; real processes have swarm, deep and random');
  const upgradeTo = flags.upgradeTo === undefined ? undefined : binaryFor(flags.upgradeTo);
  const draw = ({ entry, seed }: Job, explore: ExploreStrategy): Expansion => {
    if (explore === 'deep') return drawDeepPlan(entry, seed, fixed, systems, world);
    return explore === 'swarm' ? drawLocalPlan(entry, seed, fixed, systems, world) : expandEntry(entry, seed, systems, world);
  };
  return (job) => {
    const { seed } = job;
    const drawn = draw(job, strategyOfJob(job, flags, world));
    if (upgradeTo === undefined) return drawn;
    const { plan } = drawn;
    const { nodes } = plan.system;
    const script = upgrade.run({ seed, nodes, timeLimitMs: plan.phases.safetyMs, binary: upgradeTo });
    return resolvePlan({ ...plan, faults: [...plan.faults, ...unroll(script)] }, systems);
  };
}

/** A program that cannot be started would look like one that cannot read its files. Nodes may run in another working folder. */
function binaryFor(given: string): string {
  const found = given.includes('/') ? resolve(given) : findProgram(given);
  if (found !== undefined && existsSync(found)) return found;
  throw badInput('no-such-binary', `--upgrade-to: expected a program, but there is no ${found ?? `${given} in PATH`}`);
}

const entryFlags = ['updateBaseline', 'budget'] as const;
const selectionFlags = ['grep', 'grepInvert', 'shard', 'lastFailed'] as const;

function requireUnchangedPlans(flags: RunFlags, refused: readonly (keyof RunFlags)[]): void {
  const given = refused.filter((name) => flags[name] !== undefined).map((name) => `--${kebabCase(name)}`);
  const conflicting = [...optionsThatChangePlans(flags), ...given];
  if (conflicting.length > 0)
    throw badInput('plan-is-whole', `a plan.json is run unchanged; edit the file instead of using ${conflicting.join(', ')}`);
}

/** A single plan keeps its name. */
async function planFile(file: string, flags: RunFlags): Promise<PlannedCampaign> {
  const { scenario, timeLimit, ...others } = flags;
  // Only a scenario can be repeated for another time than the plan has.
  requireUnchangedPlans(scenario === undefined ? flags : others, [...selectionFlags, ...entryFlags]);
  const limitMs = timeLimit === undefined ? undefined : parsePositiveDuration(timeLimit, '--time-limit');
  const { plan: read, systems } = await readPlan(file, flags.world, '', attachmentOf(flags));
  requireRealJobs(flags, flags.world ?? read.world);
  await enterWorld(flags.world ?? read.world);
  if (read.build !== buildId()) process.stderr.write(`faultline: ${file} was made by build ${read.build}; this is ${buildId()}\n`);
  const { known: sources = [] } = flags;
  const known = sources.length === 0 ? undefined : knownOf(flags, [findSystem(systems, read.system)]);
  const expansion = expandStored(withCurrentKnown(read, known), systems, flags);
  const { plan } = expansion;
  const commandWith = (only: string | undefined): string =>
    `npx faultline run ${sameArguments(file, others, [['--world', flags.world], ...variables(flags), ['--scenario', only], ['--time-limit', timeLimit]])}`;
  const runs: PlannedRun[] =
    scenario === undefined
      ? [{ expansion, reproduce: () => commandWith(undefined), scenarioBase: commandWith(undefined) }]
      : splitPlanByScenario(expansion, splitList(scenario), systems, limitMs).map((each) => ({
          expansion: each,
          reproduce: () => commandWith(soleScenarioOf(each.plan)?.name),
        }));
  const definition = hashCampaignDefinition([], scenario === undefined ? plan : { plan, scenario, ...defined({ limitMs }) });
  return {
    suite: scenario === undefined ? plan.name : takeName(plan.name, new Set(), '-scenarios'),
    file,
    runs: runs.flatMap((run) => new Array<PlannedRun>(flags.repeat ?? 1).fill(run)),
    gated: [],
    newBaselines: [],
    world: plan.world,
    definition,
    selection: definition,
  };
}

/** One run of a suite, before its plan is made. */
interface Job {
  readonly entry: SuiteEntry;
  readonly seed: number;
  /** Default: the strategy of the campaign. */
  readonly explore?: ExploreStrategy;
  /** The gate judges the run like a varied seed of `sim`. */
  readonly isVaried?: boolean;
}

/** `ENTRY seed N`: the text that patterns are matched with. */
function jobTitle({ entry, seed }: Job): string {
  return `${entry.name} seed ${seed}`;
}

/** A pattern for `--grep` that matches only this run: names of entries are unique. */
export function exactGrepPattern(job: Job): string {
  return `^${jobTitle(job).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`;
}

/**
 * The runs that match the patterns, before they are split into shards. Throws if there are none: running nothing must not look like a pass.
 */
function selectRuns(jobs: readonly Job[], flags: SelectionFlags): Job[] {
  const selected = matching(jobs, jobTitle, flags);
  if (selected.length > 0) return selected;
  throw nothingSelected([...new Set(jobs.map(({ entry }) => entry))], `none of ${jobs.length} runs`, flags, '"ENTRY seed N"');
}

/** Like `selectRuns`, for `sim`: every entry has every seed, so patterns are matched only with the entry's name. */
export function selectEntries(entries: readonly SuiteEntry[], flags: SelectionFlags): SuiteEntry[] {
  const selected = matching(entries, ({ name }) => name, flags);
  if (selected.length > 0) return selected;
  throw nothingSelected(entries, `none of ${entries.length} entries`, flags, 'the name of an entry');
}

/** The items whose text matches `--grep` and does not match `--grep-invert`. */
export function matching<T>(items: readonly T[], textOf: (item: T) => string, { grep, grepInvert }: SelectionFlags): T[] {
  const included = grep === undefined ? undefined : pattern(grep, '--grep');
  const excluded = grepInvert === undefined ? undefined : pattern(grepInvert, '--grep-invert');
  return items.filter((item) => included?.test(textOf(item)) !== false && excluded?.test(textOf(item)) !== true);
}

/** Takes every n-th run, so that entries and seeds are spread evenly. */
export function cutShard<T>(runs: readonly T[], shard: Shard | undefined): readonly T[] {
  if (shard === undefined) return runs;
  const { index, count } = shard;
  const part = runs.filter((_, i) => i % count === index - 1);
  if (part.length > 0) return part;
  throw emptyShard(shard, runs.length);
}

export function emptyShard({ index, count }: Shard, runCount: number): Error {
  return badInput(
    'empty-selection',
    `--shard ${index}/${count}: nothing to run, because there are only ${runCount} runs; use at most ${runCount} shards`,
  );
}

/** Throws if one process cannot keep the results of so many runs. */
export function requireFewRuns(runCount: number, shard: Shard | undefined): void {
  if (runCount <= RUNS_MAX) return;
  if (shard === undefined)
    throw badInput(
      'too-many-runs',
      `expected at most ${RUNS_MAX} runs (entries x seeds x repeat), got ${runCount}; use --shard, or \`faultline sim\` for many seeds`,
    );
  const advice =
    runCount * shard.count > RUNS_MAX * SHARDS_MAX ? `even ${SHARDS_MAX} shards are too few: use several campaigns` : 'use more shards';
  throw badInput('shard-too-large', `--shard: expected at most ${RUNS_MAX} runs in a shard, got ${runCount}; ${advice}`);
}

/** Refuses too many runs before they are listed. What patterns and `--last-failed` select is known only afterwards. */
function requireListableRuns(entries: readonly SuiteEntry[], flags: RunFlags, world: WorldName): void {
  const seeds = flags.seed === undefined ? undefined : parseSeeds(flags.seed, '--seed');
  const total = entries.reduce((sum, entry) => sum + ((seeds ?? entry.seeds)?.length ?? 1) * repeatCount(entry, flags, world), 0);
  if (total > LISTED_RUNS_MAX)
    throw badInput(
      'too-many-runs',
      `expected at most ${LISTED_RUNS_MAX} runs (entries x seeds x repeat) in all shards and ${RUNS_MAX} in each, got ${total}; use \`faultline sim\` for many seeds`,
    );
  if ((flags.grep ?? flags.grepInvert ?? flags.lastFailed) === undefined) requireFewRuns(countShardRuns(total, flags.shard), flags.shard);
}

/**
 * The runs, with their seeds, that did not pass in the last campaigns of this suite, or never ran. For a shard, only its own last campaigns
 * count: their runs already are its part.
 */
function lastFailed(entries: readonly SuiteEntry[], suite: string, flags: RunFlags, definition: string): Job[] {
  const { results: root, shard, scenario } = flags;
  const ofSuite = readCampaigns(root).filter(({ record }) => record.suite === suite && record.kind === 'run');
  const earlier = lineageOf(ofSuite.filter(({ record }) => record.shard?.index === shard?.index && record.shard?.count === shard?.count));
  const [last] = earlier;
  if (last === undefined) {
    const of = shard === undefined ? suite : `shard ${shard.index}/${shard.count} of ${suite}`;
    const sharded = ofSuite.length > 0 ? ', only of other shards: use the same --shard' : '';
    throw badInput('empty-selection', `--last-failed: nothing to run, because ${root} contains no earlier campaign of ${of}${sharded}`);
  }
  const open = outstandingRuns(earlier);
  const gone = open.filter(({ plan }) => !entries.some(({ name }) => name === plan));
  // Like a pattern, a list of scenarios may select some of the failed runs.
  const selectsSome = scenario !== undefined && scenario !== 'all' && gone.length < open.length;
  if (gone.length > 0 && !selectsSome) {
    // Throws even if other runs can be repeated: a failed run must not be forgotten because its entry is gone.
    const names = listNames([...new Set(gone.map(({ plan }) => plan))]);
    throw badInput(
      'entry-gone',
      `--last-failed: ${plural(gone.length, 'run')} of the last campaign of ${suite} (${last.file}) did not pass, or never ran, and the suite has no entry ${names} any more; run the complete suite, without --last-failed`,
    );
  }
  if (open.length === 0)
    throw badInput(
      'empty-selection',
      `--last-failed: nothing to run, because every run of the last campaign of ${suite} passed (${last.file})`,
    );
  if (earlier.some(({ record }) => record.definition !== definition))
    process.stderr.write(
      `faultline: --last-failed: the suite, the options or Faultline changed since ${last.file}: these runs replace none of its results, and cannot be merged with them\n`,
    );
  return open.flatMap(({ plan, seed }) => entries.filter(({ name }) => name === plan).map((entry) => ({ entry, seed })));
}

const ENTRIES_SHOWN_MAX = 10;

function listNames(names: readonly string[]): string {
  return `${names.slice(0, ENTRIES_SHOWN_MAX).join(', ')}${names.length > ENTRIES_SHOWN_MAX ? ', ...' : ''}`;
}

function nothingSelected(entries: readonly SuiteEntry[], none: string, { grep, grepInvert }: SelectionFlags, matched: string): Error {
  const options = [...(grep === undefined ? [] : [`--grep ${grep}`]), ...(grepInvert === undefined ? [] : [`--grep-invert ${grepInvert}`])];
  const names = listNames(entries.map(({ name }) => name));
  const message = `nothing to run: ${none} (entries: ${names}) is selected by ${options.join(' ')}; patterns are matched with ${matched}`;
  return badInput('empty-selection', message);
}

function pattern(text: string, option: string): RegExp {
  try {
    return new RegExp(text);
  } catch (error) {
    throw badInput('bad-pattern', `${option}: expected a regular expression, got "${text}": ${messageOf(error)}`);
  }
}

/** Parses `--env NAME=VALUE` and `--env NAME`. Warns about a value that is too short to be masked. */
export function readEnvironment(options: readonly string[]): NodeEnvironment {
  const environment: Record<string, string> = {};
  for (const text of options) {
    const at = text.indexOf('=');
    const name = at < 0 ? text : text.slice(0, at);
    if (!environmentNamePattern.test(name))
      throw badInput('bad-env', `--env: expected NAME=VALUE, or NAME for a variable of your own environment; got the name "${name}"`);
    const value = at < 0 ? process.env[name] : text.slice(at + 1);
    if (value === undefined) throw badInput('bad-env', `--env ${name}: your own environment has no ${name}; use --env ${name}=VALUE`);
    if (value.length < MASKED_CHARS_MIN)
      process.stderr.write(
        `faultline: --env ${name}: a value of less than ${MASKED_CHARS_MIN} characters is not masked in logs and traces\n`,
      );
    environment[name] = value;
  }
  return environment;
}
