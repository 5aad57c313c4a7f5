/** The implementation of `faultline sim`, loaded only when the command runs. */

import {
  baselineFileOf,
  gatedEntries,
  hashCampaignDefinition,
  keepFailures,
  ORDERED_SEED_COUNT,
  planHashOf,
  runCampaign,
  type SimJob,
  selectionOf,
  simPreset,
  strategyOfSeed,
} from '../../../campaign/index.ts';
import { defined, type RunSummary } from '../../../core/index.ts';
import { type CampaignReport, formatCampaign } from '../../../report/index.ts';
import { busyJobsOf, withStoriesOfRun } from '../../../run/index.ts';
import { countSeeds, type SuiteEntry } from '../../../suite/index.ts';
import type { SimFlags, SubjectFlags } from '../../options/options.ts';
import { exactGrepPattern, partOf, renewCommand, scenarioBaseCommand, selectEntries, selectionArguments } from '../../options/plan-runs.ts';
import { narrowedTo, narrowsToOne } from '../../options/scenario-entries.ts';
import { rerunTemplate } from '../../options/shard.ts';
import { simStrategiesOf, strategyOf } from '../../options/strategies.ts';
import { fixedBy, parsePositiveDuration, requirePossibleFaults, sameArguments, subjectWithoutPlans } from '../../options/subject.ts';
import { CampaignOutput } from '../../output/campaign-output.ts';
import { withRelativeDir } from '../../output/job-log.ts';
import { missedBugHint } from '../../output/missed-bug.ts';
import { withProgress } from '../../output/progress.ts';
import { campaignReporters, formatCampaignTexts, parseReporters } from '../../output/reporters.ts';
import { createSeedView } from '../../output/seed-view.ts';
import { campaignSeeds, drawFirstSeed, seedsToRun } from './seeds.ts';

export async function sim(suite: string | undefined, flags: SimFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const subject = await subjectWithoutPlans(suite, flags, 'simulated');
  const entries = withoutResourceLimits(selectEntries(subject.entries, flags));
  requirePossibleFaults(subject, entries, flags, 'simulated');
  const budgetMs = flags.budget === undefined ? undefined : parsePositiveDuration(flags.budget, '--budget');
  const askedSeeds = budgetMs === undefined ? campaignSeeds(entries, flags.seed) : drawFirstSeed();
  const firstSeed = askedSeeds[0]?.first ?? 0;
  const search = { systems: subject.systems, isBuiltIn: suite === undefined, firstSeed };
  const strategy = entries.map((entry) => simStrategiesOf(entry, flags, search));
  const ordersByCost = strategy.some(({ hasSingleScenarios }) => hasSingleScenarios);
  const allSeeds = budgetMs !== undefined && ordersByCost ? [{ first: firstSeed, last: firstSeed + ORDERED_SEED_COUNT - 1 }] : askedSeeds;
  const { shard } = flags;
  const seeds = seedsToRun(allSeeds, entries.length, shard);
  const isSingle = narrowsToOne(subject.entries, flags);
  const jobOf = ({ seed, entry: index }: SimJob) => {
    const entry = entries[index];
    const strategies = strategy[index];
    if (entry === undefined || strategies === undefined) throw new Error(`the campaign has no entry ${index}`);
    return { entry, seed, explore: strategyOfSeed(strategies, seed) };
  };
  const reproduce = (job: SimJob): string => {
    const { entry, seed, explore } = jobOf(job);
    const same = { ...narrowedTo(entry, flags), ...(explore !== strategyOf(entry, flags) && { explore }) };
    return reproduceSeed(suite, same, seed, isSingle ? undefined : exactGrepPattern({ entry, seed }));
  };
  const scenarioBase = (job: SimJob): string | undefined =>
    scenarioBaseCommand(suite === undefined ? [] : [suite], { ...flags, world: 'simulated' }, subject.entries, jobOf(job), 'simulated');
  // Unlike a replay, this command reads the known findings of the suite.
  const withRunCommand = (run: RunSummary): RunSummary => {
    const entry = entries.findIndex(({ name }) => name === run.plan);
    return entry < 0 ? run : { ...run, reproduce: reproduce({ entry, seed: run.seed }) };
  };
  const gated = gatedEntries(entries, {
    planned: () => ({ all: countSeeds(allSeeds), here: seeds.length }),
    world: 'simulated',
    measures: () => false,
    renewCommand: renewCommand(suite, { ...flags, world: 'simulated' }),
    // The seeds of any other entry may be divided among several strategies.
    planHashOf: (entry) =>
      baselineFileOf(entry) === undefined
        ? undefined
        : planHashOf(entry, subject.systems, { world: 'simulated', strategy: strategyOf(entry, flags), hasUpgrade: false }),
  });
  const violationsMax = flags.keepGoing === true ? Number.POSITIVE_INFINITY : Number(flags.bail ?? 1);
  const ending = flags.keepGoing === true ? ' --keep-going' : violationsMax > 1 ? ` --bail ${violationsMax}` : '';
  const definition = hashCampaignDefinition(
    entries.map(({ seeds: _, ...entry }) => entry),
    { kind: 'sim', strategy, seeds: allSeeds },
  );
  const selected = [['--seeds', flags.seed], ...selectionArguments(flags)] as const;
  const identity = {
    suite: subject.name,
    gated,
    definition,
    selection: selectionOf(definition, allSeeds),
    ...defined({ shard, file: subject.file, part: partOf(flags, '--seeds', [['--budget', flags.budget]]) }),
    rerun: rerunTemplate(`sim${ending} ${sameArguments(suite, flags, selected)}`),
    command: `npx faultline sim ${sameArguments(suite, flags, [...selected, ['--budget', flags.budget]])}${ending}`,
  };
  const output = new CampaignOutput({ kind: 'sim', ...identity }, flags, reporters);
  // Only a shard has a record: a whole campaign that passed leaves no file, so a merge would count an older failure instead.
  if (shard !== undefined) output.keep([], () => seeds.flatMap((seed) => entries.map((entry) => ({ plan: entry.name, seed }))));
  const preset = simPreset({
    subject: { entries, strategy, fixed: fixedBy(suite, flags) },
    systems: subject.systems,
    seeds,
    jobs: busyJobsOf(flags.jobs),
    startsWithOne: typeof flags.jobs !== 'number' && Number.isFinite(violationsMax),
    ordersByCost,
    budgetMs,
    reproduce,
    replaysKeptRuns: entries.length > 1 && !isSingle,
    scenarioBase,
  });
  const isPart = (shard?.count ?? 1) > 1;
  const listsRuns = shard !== undefined || reporters.some(({ name }) => name !== 'text');
  const { result, report } = await withProgress(async (progress) => {
    const options = { ...preset, root: flags.results, signal: progress.signal, gated, isPart, violationsMax, listsRuns };
    const view = createSeedView(progress, options);
    const result = await runCampaign({ ...options, observer: view.observer });
    return { result, report: view.report(result) };
  });
  const listed = result.counted.list;
  const hasFolders = listed.runs.some(({ dir }) => dir !== undefined);
  const hasPage = report.seedCount > 1 && (shard !== undefined || hasFolders);
  const summary = { ...result.summary, runs: result.summary.runs.toSorted((a, b) => a.seed - b.seed), rates: report.rates };
  return await output.end({ ...result, summary, reasons: report.reasons, listed }, hasPage, ({ page }) => {
    if (hasFolders && shard === undefined) {
      const failures = { ...summary, reasons: result.reasons, runs: listed.runs.map(withRunCommand) };
      keepFailures(flags.results, page, { kind: 'sim', ...identity, startedAt: output.startedAt }, failures);
    }
    const shown = forTerminal({ ...report, ...defined({ page }) });
    return formatCampaignTexts((options) => formatCampaign(shown, options) + missedBugHint(flags.bug, shown), flags.verbose);
  });
}

/** Seeds share one process and write no files. And a failing seed runs again with a folder, where a limit would give it another end. */
function withoutResourceLimits(entries: readonly SuiteEntry[]): SuiteEntry[] {
  const ignored = new Set<string>();
  const unlimited = entries.map((entry) => {
    const { memoryBytes, diskBytes, ...limits } = entry.limits;
    if (memoryBytes !== undefined) ignored.add('limits.memoryMiB');
    if (diskBytes !== undefined) ignored.add('limits.diskMiB');
    return { ...entry, limits };
  });
  if (ignored.size > 0)
    process.stderr.write(`faultline: sim ignores ${[...ignored].join(' and ')}, which only \`faultline run\` applies\n`);
  return unlimited;
}

/** With the stories of the first failing seed, and with folders relative to the working folder. */
function forTerminal(report: CampaignReport): CampaignReport {
  const { first, others } = report;
  return {
    ...report,
    others: others.map(withRelativeDir),
    ...(first === undefined ? {} : { first: { ...first, run: withRelativeDir(withStoriesOfRun(first.run)) } }),
  };
}

/** The command that repeats a simulated run. `flags` must name its strategy, unless that is the default of `run`. */
export function reproduceSeed(suite: string | undefined, flags: SubjectFlags, seed: number, grep?: string): string {
  return `npx faultline run ${sameArguments(suite, flags, [
    ['--world', 'simulated'],
    ['--seed', seed],
    ['--grep', grep],
  ])}`;
}
