/** The implementation of `faultline sim`, loaded only when the command runs. */

import {
  type CampaignKeeper,
  closeCampaign,
  definitionOf,
  gatedEntries,
  keepCampaignPage,
  openCampaignRecord,
  runSimCampaign,
  type SimCampaign,
  type SimObserver,
  selectionOf,
} from '../../../campaign/index.ts';
import { brief, defined } from '../../../core/index.ts';
import {
  type CampaignDocument,
  type CampaignReport,
  formatCampaign,
  oneLine,
  quote,
  readable,
  type SimProgress,
  simProgressLine,
} from '../../../report/index.ts';
import { stepsOf } from '../../../run/index.ts';
import { campaignPageOf, freeCampaignPage } from '../../../store/index.ts';
import { countSeeds } from '../../../suite/index.ts';
import { watchSignals } from '../../ending.ts';
import type { SimFlags, SubjectFlags } from '../../options/options.ts';
import { measureAnew, partOf, selectEntries, selectionArguments } from '../../options/plan-runs.ts';
import { rerunTemplate } from '../../options/shard.ts';
import { fixedBy, requirePossibleFaults, sameArguments, strategyOf, subjectOf } from '../../options/subject.ts';
import { escapeForLog, openLiveLine, unfolded, withRelativeDir } from '../../output/job-log.ts';
import { campaignReporters, emitCampaign, openReport, parseReporters } from '../../output/reporters.ts';
import { campaignSeeds, seedsToRun } from './seeds.ts';

export async function sim(suite: string | undefined, flags: SimFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const subject = await subjectOf(suite, flags, 'simulated');
  const entries = selectEntries(subject.entries, flags);
  requirePossibleFaults(subject, entries, flags, 'simulated');
  const allSeeds = campaignSeeds(entries, flags.seed);
  const { shard } = flags;
  const seeds = seedsToRun(allSeeds, entries.length, shard);
  const strategy = strategyOf(flags);
  const gated = gatedEntries(entries, {
    planned: () => ({ all: countSeeds(allSeeds), here: seeds.length }),
    world: 'simulated',
    measures: () => false,
    measureAnew: measureAnew(suite, flags, 'simulated'),
  });
  const startedAt = new Date();
  const view = createSimView();
  try {
    const identity = { suite: subject.name, startedAt, gated, ...defined({ shard, file: subject.file }) };
    const violationsMax = flags.keepGoing === true ? Number.POSITIVE_INFINITY : Number(flags.bail ?? 1);
    const ending = flags.keepGoing === true ? ' --keep-going' : violationsMax > 1 ? ` --bail ${violationsMax}` : '';
    const part = partOf(flags, '--seeds');
    const definition = definitionOf(
      entries.map(({ seeds: _, ...entry }) => entry),
      { kind: 'sim', strategy, seeds: allSeeds },
    );
    const keeper =
      shard === undefined
        ? undefined
        : openCampaignRecord(flags.results, {
            ...identity,
            ...{ kind: 'sim', definition, selection: selectionOf(definition, allSeeds), ...defined({ part }) },
            rerun: rerunTemplate(`sim${ending} ${sameArguments(suite, flags, [['--seeds', flags.seed], ...selectionArguments(flags)])}`),
            planned: seeds.flatMap((seed) => entries.map((entry) => ({ plan: entry.name, seed }))),
          });
    const campaign = await runSimCampaign({
      subject: { entries, strategy, fixed: fixedBy(suite, flags) },
      systems: subject.systems,
      gated,
      seeds,
      jobs: flags.jobs,
      root: flags.results,
      violationsMax,
      listRuns: shard !== undefined || reporters.some(({ name }) => name !== 'text'),
      reproduce: (seed, dir) => reproduceSeed({ suite, flags, entryCount: entries.length, seed, dir }),
      observer: view.observer,
    });
    view.close();
    const document = withPage(closeCampaign(identity, keeper, campaign), campaign, keeper, flags.results);
    const shown = withRelativeDirs({ ...campaign.report, ...defined({ page: document.page }) });
    const exitCode = emitCampaign(reporters, document, {
      summary: `\n${unfolded(escapeForLog(formatCampaign(shown, { stepsOf, verbose: flags.verbose })))}`,
      fileText: () => formatCampaign(shown, { color: false, stepsOf, verbose: flags.verbose }),
    });
    if (flags.open === true) await openReport(document);
    return exitCode;
  } finally {
    view.close();
  }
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

interface Reproduction {
  readonly suite: string | undefined;
  readonly flags: SubjectFlags;
  readonly entryCount: number;
  readonly seed: number;
  readonly dir: string | undefined;
}

/** The command that repeats a seed. If the suite has several entries, it uses the kept run, because others would run too. */
export function reproduceSeed({ suite, flags, entryCount, seed, dir }: Reproduction): string {
  if (dir !== undefined && entryCount > 1) return `npx faultline replay ${quote(dir)}`;
  return `npx faultline run ${sameArguments(suite, flags, [
    ['--world', 'simulated'],
    ['--seed', seed],
  ])}`;
}

/**
 * Writes a page over all runs if several have folders, or for a shard. Only a shard has a record (`keeper`): a whole campaign that passed
 * leaves no file, so a merge would count an older failure instead.
 */
function withPage(
  base: CampaignDocument,
  { report, listed, beyond }: SimCampaign,
  keeper: CampaignKeeper | undefined,
  root: string,
): CampaignDocument {
  if (report.seedCount <= 1 || (keeper === undefined && listed.every(({ dir }) => dir === undefined))) return base;
  const file = keeper
    ? campaignPageOf(keeper.file)
    : freeCampaignPage(root, { suite: base.suite, startedAt: base.startedAt.toISOString() });
  // The page lists runs that the JSON document may leave out.
  const { summary, page } = keepCampaignPage({ ...base, summary: { ...base.summary, runs: listed }, beyond }, file);
  return { ...base, summary: { ...summary, runs: base.summary.runs }, ...defined({ page }) };
}

/** At most this many failing seeds are printed when they fail. The others are counted. */
const FAILURES_SHOWN_MAX = 10;
const MESSAGE_CHARS_MAX = 200;

interface SimView {
  readonly observer: SimObserver;
  close(): void;
}

/** Shows a campaign on stderr while it goes on. The first Ctrl-C ends it cleanly. */
function createSimView(): SimView {
  let control: { progress(): SimProgress; interrupt(): void } | undefined;
  let failureCount = 0;
  let closed = false;
  const line = openLiveLine(() => {
    if (control !== undefined) line.draw(simProgressLine(control.progress(), line.style));
  });
  const signals = watchSignals((signal) => {
    line.print(`${signal}: stopping; once more to exit immediately`);
    control?.interrupt();
  });
  return {
    observer: {
      running(now) {
        control = now;
        if (signals.interrupted()) now.interrupt();
      },
      failed(run, message) {
        failureCount += 1;
        if (failureCount > FAILURES_SHOWN_MAX) return;
        // The summary explains a violation later. Until then its headline is enough.
        const text = readable(oneLine((run.outcome === 'violation' ? run.headline : undefined) ?? message));
        line.print(`seed ${run.seed}: ${run.outcome}: ${brief(text, MESSAGE_CHARS_MAX)}`);
        if (failureCount === FAILURES_SHOWN_MAX) line.print('more failing seeds are counted, but not listed');
      },
    },
    close() {
      if (closed) return;
      closed = true;
      control = undefined;
      line.close();
      signals.close();
    },
  };
}
