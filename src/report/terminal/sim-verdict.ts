import type { CampaignSummary, GateResult, RunSummary, SimulationRates } from '../../core/index.ts';
import { describeFinding } from '../../findings/index.ts';
import { storyOfSummary } from '../result/index.ts';
import {
  acceptCommand,
  brief,
  describeFaultStates,
  describeGate,
  describeNothingFound,
  describeUndecided,
  explainFailure,
  type FaultTally,
  failedNodeLines,
  formatCount,
  formatDuration,
  oneLine,
  outcomeTitle,
  plural,
  readable,
  withoutHeadline,
} from '../words/index.ts';
import { pageLine, sometimesLine, testedBlocks } from './campaign.ts';
import { gateBlocks } from './gate.ts';
import { charsShown, colorsOf, describeRates, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';
import { allLines, block, fitScreen, gap, type Part } from './screen.ts';
import { commandBlocks, findingParts, storyParts } from './violation.ts';

const MESSAGE_CHARS_MAX = 600;
const RANGES_SHOWN_MAX = 8;

/** A seed that proved nothing, with a short reason. */
export interface VacuousSeed {
  readonly seed: number;
  readonly reason: string;
}

/** A violation other than the first. */
export interface OtherViolation {
  readonly seed: number;
  readonly checker: string;
  readonly headline: string;
  /** Absent if the folder was not kept. */
  readonly dir?: string;
}

/** The result of a campaign in the simulation: counts, and the first seed that failed. */
export interface CampaignReport
  extends Pick<CampaignSummary, 'findings' | 'unmatched' | 'notTested' | 'untested' | 'downtime' | 'unsentCount'> {
  readonly outcome: CampaignSummary['outcome'];
  readonly violated?: NonNullable<CampaignSummary['violated']>;
  /** The result for each limit of the suite, if it has any. */
  readonly gate?: readonly GateResult[];
  /** Reasons why the campaign did not pass, besides violations. */
  readonly reasons: readonly string[];
  /** The requested seeds in ascending ranges, including both ends. */
  readonly seedRanges: readonly (readonly [number, number])[];
  /** Number of runs that count; `plannedCount` is the number of planned runs. */
  readonly seedCount: number;
  readonly plannedCount: number;
  readonly stoppedAtViolation: boolean;
  readonly violationCount: number;
  readonly brokenCount: number;
  readonly vacuousCount: number;
  /** The first few vacuous seeds. */
  readonly vacuous: readonly VacuousSeed[];
  /** Number of failing runs whose folders were not kept. */
  readonly unkeptCount: number;
  readonly first?: {
    readonly run: RunSummary;
    readonly message: string;
    readonly finding?: { readonly checker: string; readonly rule: string };
  };
  /** The first few violations after `first`. */
  readonly others: readonly OtherViolation[];
  readonly faults: readonly FaultTally[];
  readonly goals?: NonNullable<CampaignSummary['goals']>;
  readonly sometimes?: NonNullable<CampaignSummary['sometimes']>;
  readonly rates: SimulationRates;
  readonly elapsedMs: number;
  /** Path of the campaign's page. */
  readonly page?: string;
}

/** The short verdict at the end of a campaign. */
export function formatCampaign(report: CampaignReport, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { rates, first, vacuousCount, seedCount } = report;
  const share = (vacuousCount / seedCount) * 100;
  const broken = report.brokenCount === 0 ? '' : `, and ${formatCount(report.brokenCount)} broken`;
  const chars = charsShown(MESSAGE_CHARS_MAX, options);
  const reasons = report.reasons.filter((reason) => !headline(report).endsWith(reason));
  const vacuous = vacuousCount === 0 ? [] : [`${formatCount(vacuousCount)} of ${formatCount(seedCount)} (${share.toFixed(1)} %)`];
  const unkept = `  ${plural(report.unkeptCount, 'more failing run')} without a folder; run the seeds again to see them`;
  const parts: Part[] = [
    block('headline', [`${paintOutcome(report.outcome, colors, outcomeTitle(report).toUpperCase())}  ${readable(headline(report))}`]),
    block(
      'notes',
      reasons.map((reason) => `  ${colors.yellow(readable(brief(oneLine(reason), chars)))}`),
    ),
    ...(first === undefined ? [] : partsOfFirst(first, headline(report), options)),
    gap,
    block('count', labeled('seeds', [seedsLine(report)])),
    block('count', labeled('violations', first === undefined ? [] : [`${formatCount(report.violationCount)}${broken}`])),
    block('notes', [...labeled('vacuous', vacuous), ...vacuousLines(report, options)]),
    block('count', faultLines(report.faults, options)),
    ...testedBlocks(
      { ...report, acceptCommand: first && acceptCommand(report.page ?? first.run.dir, first.run) },
      [],
      options,
      first?.run.findings?.slice(0, first.run.stories === undefined ? 1 : undefined) ?? [],
    ),
    block('detail', [...sometimesLine(report.sometimes, options), ...helpLines(report.outcome)]),
    block('detail', labeled('rates', options.verbose === true ? [describeRates(rates).join(', ')] : [])),
    block('limits', otherLines(report)),
    ...gateBlocks(report.gate ?? [], options),
    block('notes', report.unkeptCount > 0 ? [unkept] : []),
    block('command', report.page === undefined ? [] : [pageLine(report.page, colors)]),
    ...(first === undefined ? [] : commandBlocks(first.run, options)),
  ];
  return `${(report.outcome === 'violation' ? fitScreen(parts, options) : allLines(parts)).join('\n')}\n`;
}

function partsOfFirst(first: NonNullable<CampaignReport['first']>, title: string, options: TerminalOptions): Part[] {
  const { run } = first;
  if (run.stories !== undefined) return findingParts(run.stories, run, options);
  const text = textOfFirst(first, title, charsShown(MESSAGE_CHARS_MAX, options)).join('\n');
  return storyParts({ ...storyOfSummary(run, title), text: [text], log: [] }, options, 'log');
}

/** What the campaign itself knows of its first failing seed. */
function textOfFirst({ run, message, finding }: NonNullable<CampaignReport['first']>, title: string, chars: number): string[] {
  const text = brief(readable(withoutHeadline(message, title), { lines: true }), chars);
  return [
    ...(finding === undefined ? [`seed ${run.seed}, broken`] : []),
    ...(text.match(/.+/g) ?? []),
    ...failedNodeLines(run).map((line) => readable(line, { lines: true })),
  ];
}

function headline(report: CampaignReport): string {
  const { outcome, violated, violationCount, seedCount, first, gate, reasons } = report;
  switch (outcome) {
    case 'pass':
      return `${describeNothingFound(report)} in ${plural(seedCount, 'seed')}${report.faults.length === 0 ? ' without faults' : ''}`;
    case 'violation':
      if (violated === 'limit') return describeGate(gate ?? [], report);
      return first?.finding === undefined
        ? plural(violationCount, 'violation')
        : `Seed ${first.run.seed}: ${first.run.headline ?? describeFinding(first.finding)}`;
    case 'inconclusive':
      return describeUndecided(reasons, gate ?? []);
    case 'broken':
      return first?.run.headline ?? explainFailure({}).headline;
    default:
      return outcome satisfies never;
  }
}

function vacuousLines({ vacuous, vacuousCount }: CampaignReport, options: TerminalOptions): string[] {
  const lines = vacuous.map(
    ({ seed, reason }) => `              seed ${seed}: ${brief(readable(reason), charsShown(MESSAGE_CHARS_MAX, options))}`,
  );
  const left = vacuousCount - vacuous.length;
  return left === 0 ? lines : [...lines, `              and ${formatCount(left)} more`];
}

function otherLines({ others, first, violationCount }: CampaignReport): string[] {
  if (others.length === 0) return [];
  const left = violationCount - others.length - (first?.finding === undefined ? 0 : 1);
  return [
    '  other violations',
    ...others.map(({ seed, headline: what, dir }) => {
      const where = dir === undefined ? '' : `  ${readable(dir)}`;
      return `    seed ${seed}  ${readable(what)}${where}`;
    }),
    ...(left > 0 ? [`    and ${formatCount(left)} more`] : []),
  ];
}

function seedsLine({ seedRanges, seedCount, plannedCount, stoppedAtViolation, violationCount, elapsedMs }: CampaignReport): string {
  const ranges = seedRanges.slice(0, RANGES_SHOWN_MAX).map(([from, to]) => (from === to ? `${from}` : `${from}..${to}`));
  const more = seedRanges.length > ranges.length ? [`${plural(seedRanges.length - ranges.length, 'more range')}`] : [];
  const stopped = stoppedAtViolation ? `, stopped at ${violationCount > 1 ? `violation ${violationCount}` : 'the first violation'}` : '';
  const ran =
    seedCount === plannedCount ? `all ${formatCount(seedCount)} run` : `${formatCount(seedCount)} of ${formatCount(plannedCount)} run`;
  return `${[...ranges, ...more].join(', ')}: ${ran} in ${formatDuration(elapsedMs)}${stopped}`;
}

/** The outcomes of all faults, and the kinds that were never active; for `--verbose` a table by kind. */
function faultLines(faults: readonly FaultTally[], { verbose }: TerminalOptions): string[] {
  if (verbose !== true || faults.length === 0) {
    const total = (state: 'inForce' | 'idle' | 'merged' | 'missing'): number => faults.reduce((sum, each) => sum + each[state], 0);
    const never = faults.flatMap(({ kind, inForce }) => (inForce === 0 ? [kind] : []));
    const states = describeFaultStates({
      active: total('inForce'),
      idle: total('idle'),
      merged: total('merged'),
      missing: total('missing'),
    });
    return [`  faults      ${states}${never.length === 0 ? '' : `; no effect in any seed: ${readable(never.join(', '))}`}`];
  }
  const width = Math.max(...faults.map(({ kind }) => kind.length));
  const row = (name: string, cells: readonly string[]): string => `  ${name}  ${cells.map((cell) => cell.padStart(8)).join('  ')}`;
  return [
    row(`faults      ${''.padEnd(width)}`, ['active', 'idle', 'merged', 'missing']),
    ...faults.map(({ kind, inForce, idle, merged, missing }) =>
      row(`            ${kind.padEnd(width)}`, [inForce, idle, merged, missing].map(formatCount)),
    ),
  ];
}
