import type { RunSummary } from '../../core/index.ts';
import { defined, keyOfClass } from '../../core/index.ts';
import { type Problem, problemsOf } from '../result/index.ts';
import {
  brief,
  type CampaignCoverage,
  type CampaignDocument,
  compareToLimit,
  countFaultStates,
  countRuns,
  describeCampaign,
  describeRepeats,
  explainBriefly,
  explainRun,
  formatCount,
  groupBy,
  nameScenarioEntry,
  type OverviewRow,
  oneLine,
  outcomeTitle,
  overviewOfCampaign,
  overviewRows,
  plural,
  runStates,
  stateOfRun,
  sumOfCounts,
  whySkipped,
} from '../words/index.ts';
import { CoverageCounts, gridsOf } from './coverage.ts';
import { describeGroup } from './describe-group.ts';
import type { CampaignPage, ControlRow, EntryRow, RunRow, ScenarioRow } from './page-data.ts';
import { RUNS_LISTED_MAX } from './run-list.ts';

export const GROUPS_MAX = 200;
const REASONS_MAX = 200;
const TEXT_CHARS_MAX = 600;

export interface CollectOptions {
  /** Path of a run's own page, relative to this page; undefined if there is none. */
  readonly linkOf: (run: RunSummary) => string | undefined;
}

/** Builds the data of a campaign's page from the results of the campaign. */
export function collectCampaign(document: CampaignDocument, { linkOf }: CollectOptions): CampaignPage {
  const { summary, suite, startedAt, reasons } = document;
  const { outcome, runs, gate = [], shard, part } = summary;
  const counts = countRuns(document);
  const runCount = sumOfCounts(counts);
  const groups = problemsOf(document);
  // A run with several problems belongs to the first.
  const groupOf = new Map(groups.flatMap((group, i) => [...group.runs.keys()].map((run): [RunSummary, number] => [run, i])).toReversed());
  const repeatOf = describeRepeats(runs);
  const rowOf = (run: RunSummary): RunRow => rowOfRun(run, repeatOf(run), groupOf.get(run) ?? -1, linkOf(run));
  const listed = [...runs].sort((a, b) => rank(a) - rank(b)).slice(0, RUNS_LISTED_MAX);
  const entries = buildEntryRows(document);
  const shown = groups.slice(0, GROUPS_MAX);
  return {
    format: 1,
    suite,
    startedAt: startedAt.toISOString(),
    ...defined({ shard }),
    ...(part === undefined ? {} : { part: brief(oneLine(part), TEXT_CHARS_MAX) }),
    outcome,
    word: outcomeTitle(summary),
    isLimit: summary.violated === 'limit',
    ...composeCampaignHeadline(document, groups),
    missing: [
      ...missingOf(reasons, entries, groups.length),
      ...(document.rerun ?? []).map((command) => `To run what is missing: ${command}`),
    ],
    overview: buildCampaignOverview(document, shown),
    counts,
    runCount,
    gate,
    controls: controlsOf(document),
    entries,
    scenarios: scenarioRows(runs, rowOf),
    grids: gridsOf(document.entries ?? [], entries),
    groups: shown.map((group) => describeGroup(group, rowOf)),
    coverage: document.beyond?.coverage ?? coverageOf(runs),
    ...defined({ sometimes: summary.sometimes, goals: summary.goals }),
    rows: listed.map(rowOf),
    unlisted: runCount - listed.length,
  };
}

/** Lists the groups with the counts that they have below, and then the findings that no group shows. */
function buildCampaignOverview(document: CampaignDocument, groups: readonly Problem[]): OverviewRow[] {
  // Without dates, as in runs of earlier releases, no finding is known to follow from another.
  const shown = groups.flatMap(({ findings, story }) => (story.when === undefined ? findings.slice(0, 1) : findings).flat());
  const shownClasses = new Set(shown.map(keyOfClass));
  const rows = overviewRows(overviewOfCampaign(document), (finding) => shownClasses.has(keyOfClass(finding)));
  const violations = groups.filter(({ state }) => state === 'violation');
  if (violations.length < 2) return rows;
  const lines = violations.map(({ title, count }) => `${title} (in ${plural(count, 'run')})`);
  return [{ label: 'findings', lines }, ...rows];
}

function coverageOf(runs: readonly RunSummary[]): CampaignCoverage {
  const counts = new CoverageCounts();
  for (const run of runs) counts.add(run);
  return counts.result();
}

function rank(run: RunSummary): number {
  return runStates.indexOf(stateOfRun(run));
}

function rowOfRun(run: RunSummary, repeat: string, group: number, link: string | undefined): RunRow {
  const { plan, seed, explanation, ops, faults, durationMs, reproduce } = run;
  const state = stateOfRun(run);
  const result = describeResult(run);
  return {
    entry: plan ?? '',
    seed,
    ...(repeat === '' ? {} : { repeat }),
    state,
    headline: brief(result, TEXT_CHARS_MAX),
    ...(state === 'pass' || explanation === undefined || explanation === result ? {} : { explanation: brief(explanation, TEXT_CHARS_MAX) }),
    ops: [ops.ok, ops.fail, ops.info],
    faults: countFaultStates(faults).active,
    ...defined({ durationMs, link }),
    reproduce,
    group: group < GROUPS_MAX ? group : -1,
  };
}

/** A violation is described by its headline, and any other run that did not pass by its reason. */
function describeResult(run: RunSummary): string {
  if (stateOfRun(run) === 'skipped') return whySkipped(run);
  if (run.outcome === 'pass') return '';
  return run.outcome === 'violation' ? oneLine(run.headline ?? explainRun(run)) : explainBriefly(run);
}

function scenarioRows(runs: readonly RunSummary[], rowOf: (run: RunSummary) => RunRow): ScenarioRow[] {
  const ofScenarios = runs.filter(({ onlyScenario }) => onlyScenario !== undefined);
  return [...groupBy(ofScenarios, nameScenarioEntry)].map(([name, same]) => {
    const worst = same.reduce((first, run) => (rank(run) < rank(first) ? run : first));
    return {
      name,
      description: worst.scenarios?.[0]?.description ?? '',
      worst: rowOf(worst),
      sameCount: same.filter((run) => rank(run) === rank(worst)).length,
      runCount: same.length,
    };
  });
}

/** The planned entries, and entries that ran without being planned. */
function buildEntryRows(document: CampaignDocument): EntryRow[] {
  const { entries = [], summary, suite, beyond } = document;
  const { runs, shard, gate = [] } = summary;
  const ran = [...runs.map(({ plan = suite }) => plan), ...(beyond?.entries.keys() ?? [])];
  return [...new Set([...entries.map(({ name }) => name), ...ran])].map((name) => {
    const planned = entries.find((entry) => entry.name === name)?.planned;
    const counts = countRuns(document, name);
    return {
      name,
      ...(planned === undefined ? {} : { planned: shard === undefined ? planned.all : planned.here }),
      ran: sumOfCounts(counts),
      counts,
      failedLimits: gate.filter(({ entry, state, limit }) => entry === name && state === 'failed' && limit !== 'expected-violation').length,
    };
  });
}

function controlsOf(document: CampaignDocument): ControlRow[] {
  const { summary, entries = [] } = document;
  return entries.flatMap(({ name, expect }) => {
    if (expect === undefined) return [];
    const counts = countRuns(document, name);
    const found = counts.expected;
    const ran = sumOfCounts(counts);
    const limit = summary.gate?.find(({ limit: which, entry }) => which === 'expected-violation' && entry === name);
    const state = limit?.state ?? (found > 0 ? 'met' : ran === 0 ? 'unmeasured' : 'failed');
    const sentence =
      limit === undefined ? `found in ${found} of ${plural(ran, 'run')}` : `${compareToLimit(limit).join(', ')}${note(limit.note)}`;
    return [{ entry: name, found, ran, sentence, state }];
  });
}

function note(text: string | undefined): string {
  return text === undefined ? '' : ` (${text})`;
}

/** Missing runs are also listed for each entry, whatever reasons the command gave when it stopped. */
function missingOf(reasons: readonly string[], entries: readonly EntryRow[], groupCount: number): string[] {
  const short = entries.flatMap(({ name, planned, ran }) => {
    if (planned === undefined || ran >= planned) return [];
    return [
      ran === 0
        ? `${name} was not run at all: ${plural(planned, 'run')} planned`
        : `${name}: ${formatCount(ran)} of ${plural(planned, 'run')} ran`,
    ];
  });
  const all = [...reasons, ...short];
  return [
    ...all.slice(0, REASONS_MAX).map((reason) => brief(reason, TEXT_CHARS_MAX)),
    ...(all.length > REASONS_MAX ? [`and ${plural(all.length - REASONS_MAX, 'more reason')} like these`] : []),
    ...(groupCount > GROUPS_MAX
      ? [`Only the first ${GROUPS_MAX} of ${groupCount} groups of findings are shown; the table has all runs`]
      : []),
  ];
}

const HEADLINE_CHARS_MAX = 300;
const LEDE_CHARS_MAX = 900;

/**
 * The outcome of a campaign in one sentence, for readers who do not know the tool. For a violation this is the worst finding, worded as on
 * that run's own page; otherwise it is the description of the campaign.
 */
function composeCampaignHeadline(document: CampaignDocument, [worst]: readonly Problem[]): Pick<CampaignPage, 'headline' | 'lede'> {
  if (document.summary.outcome !== 'violation' || worst?.state !== 'violation')
    return { headline: brief(oneLine(describeCampaign(document)), LEDE_CHARS_MAX), lede: [] };
  const headline = worst.position === 0 ? (worst.run.headline ?? explainRun(worst.run)) : worst.story.headline;
  return {
    headline: brief(`${oneLine(headline)}, in ${worst.seenIn}`, HEADLINE_CHARS_MAX),
    lede: [`${describeCampaign(document, false)}.`],
  };
}
