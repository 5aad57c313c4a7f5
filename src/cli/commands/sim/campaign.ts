/** The implementation of `faultline sim`, loaded only when the command runs. */

import { definitionOf, gatedEntries, runSimCampaign, type SimObserver, selectionOf, strategyOfSeed } from '../../../campaign/index.ts';
import { brief, defined } from '../../../core/index.ts';
import { type CampaignReport, formatCampaign, oneLine, quote, readable, simProgressLine } from '../../../report/index.ts';
import { busyJobsOf } from '../../../run/index.ts';
import { countSeeds } from '../../../suite/index.ts';
import type { SimFlags, SubjectFlags } from '../../options/options.ts';
import { measureAnew, partOf, patternOf, scenarioBaseOf, selectEntries, selectionArguments } from '../../options/plan-runs.ts';
import { narrowedTo, narrowsToOne } from '../../options/scenario-entries.ts';
import { rerunTemplate } from '../../options/shard.ts';
import { markOldBaselines, simStrategiesOf, strategyOf } from '../../options/strategies.ts';
import { fixedBy, parsePositiveDuration, requirePossibleFaults, sameArguments, subjectOf } from '../../options/subject.ts';
import { CampaignOutput } from '../../output/campaign-output.ts';
import { withRelativeDir } from '../../output/job-log.ts';
import { missedBugHint } from '../../output/missed-bug.ts';
import { type Progress, withProgress } from '../../output/progress.ts';
import { campaignReporters, parseReporters, textsOf } from '../../output/reporters.ts';
import { campaignSeeds, drawFirstSeed, seedsToRun } from './seeds.ts';

export async function sim(suite: string | undefined, flags: SimFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const subject = await subjectOf(suite, flags, 'simulated');
  const entries = markOldBaselines(selectEntries(subject.entries, flags), subject.systems, flags, 'simulated');
  requirePossibleFaults(subject, entries, flags, 'simulated');
  const budgetMs = flags.budget === undefined ? undefined : parsePositiveDuration(flags.budget, '--budget');
  const allSeeds = budgetMs === undefined ? campaignSeeds(entries, flags.seed) : drawFirstSeed();
  const { shard } = flags;
  const seeds = seedsToRun(allSeeds, entries.length, shard);
  const search = { systems: subject.systems, isBuiltIn: suite === undefined, firstSeed: allSeeds[0]?.first ?? 0 };
  const strategy = entries.map((entry) => simStrategiesOf(entry, flags, search));
  const isSingle = narrowsToOne(subject.entries, flags);
  const reproduce = (seed: number, dir: string | undefined, index: number): string => {
    if (dir !== undefined && entries.length > 1 && !isSingle) return `npx faultline replay ${quote(dir)}`;
    const entry = entries[index];
    const strategies = strategy[index];
    if (entry === undefined || strategies === undefined) throw new Error(`the campaign has no entry ${index}`);
    const explore = strategyOfSeed(strategies, seed);
    const same = { ...narrowedTo(entry, flags), ...(explore !== strategyOf(entry, flags) && { explore }) };
    return reproduceSeed(suite, same, seed, isSingle ? undefined : patternOf({ entry, seed }));
  };
  const scenarioBase = (seed: number, index: number): string | undefined => {
    const entry = entries[index];
    const strategies = strategy[index];
    if (entry === undefined || strategies === undefined) return undefined;
    const job = { entry, seed, explore: strategyOfSeed(strategies, seed) };
    return scenarioBaseOf(suite === undefined ? [] : [suite], { ...flags, world: 'simulated' }, subject.entries, job, 'simulated');
  };
  const gated = gatedEntries(entries, {
    planned: () => ({ all: countSeeds(allSeeds), here: seeds.length }),
    world: 'simulated',
    measures: () => false,
    measureAnew: measureAnew(suite, flags, 'simulated'),
  });
  const violationsMax = flags.keepGoing === true ? Number.POSITIVE_INFINITY : Number(flags.bail ?? 1);
  const ending = flags.keepGoing === true ? ' --keep-going' : violationsMax > 1 ? ` --bail ${violationsMax}` : '';
  const definition = definitionOf(
    entries.map(({ seeds: _, ...entry }) => entry),
    { kind: 'sim', strategy, seeds: allSeeds },
  );
  const identity = {
    ...{ suite: subject.name, gated, definition, selection: selectionOf(definition, allSeeds) },
    ...defined({ shard, file: subject.file, part: partOf(flags, '--seeds', [['--budget', flags.budget]]) }),
    rerun: rerunTemplate(`sim${ending} ${sameArguments(suite, flags, [['--seeds', flags.seed], ...selectionArguments(flags)])}`),
  };
  const output = new CampaignOutput({ kind: 'sim', ...identity }, flags, reporters);
  // Only a shard has a record: a whole campaign that passed leaves no file, so a merge would count an older failure instead.
  if (shard !== undefined) output.keep([], () => seeds.flatMap((seed) => entries.map((entry) => ({ plan: entry.name, seed }))));
  const result = await withProgress((progress) =>
    runSimCampaign({
      subject: { entries, strategy, fixed: fixedBy(suite, flags) },
      systems: subject.systems,
      gated,
      isPart: (shard?.count ?? 1) > 1,
      seeds,
      jobs: busyJobsOf(flags.jobs),
      ...defined({ budgetMs }),
      root: flags.results,
      violationsMax,
      listsRuns: shard !== undefined || reporters.some(({ name }) => name !== 'text'),
      reproduce,
      scenarioBase,
      signal: progress.signal,
      observer: showSeeds(progress),
    }),
  );
  const hasFolders = result.listed?.runs.some(({ dir }) => dir !== undefined) === true;
  const hasPage = result.report.seedCount > 1 && (shard !== undefined || hasFolders);
  return await output.end(result, hasPage, ({ page }) => {
    const shown = withRelativeDirs({ ...result.report, ...defined({ page }) });
    return textsOf((options) => formatCampaign(shown, options) + missedBugHint(flags.bug, shown), flags.verbose);
  });
}

/** Folders are shown relative to the working folder. */
function withRelativeDirs(report: CampaignReport): CampaignReport {
  const { first, others } = report;
  return {
    ...report,
    others: others.map(withRelativeDir),
    ...(first === undefined ? {} : { first: { ...first, run: withRelativeDir(first.run) } }),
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

/** At most this many failing seeds are printed when they fail. The others are counted. */
const FAILURES_SHOWN_MAX = 10;
const MESSAGE_CHARS_MAX = 200;

function showSeeds(progress: Progress): SimObserver {
  let failureCount = 0;
  return {
    running: (state) => progress.show((style) => simProgressLine(state(), style)),
    failed(run, message) {
      failureCount += 1;
      if (failureCount > FAILURES_SHOWN_MAX) return;
      // The summary explains a violation later. Until then its headline is enough.
      const text = readable(oneLine((run.outcome === 'violation' ? run.headline : undefined) ?? message));
      progress.print(`seed ${run.seed}: ${run.outcome}: ${brief(text, MESSAGE_CHARS_MAX)}`);
      if (failureCount === FAILURES_SHOWN_MAX) progress.print('more failing seeds are counted, but not listed');
    },
  };
}
