/** What every output says about a run or a campaign besides its outcome: each distinct finding, what was not tested, and the downtime. */
import {
  type CampaignFinding,
  type CampaignSummary,
  type DistinctFinding,
  defined,
  formatClassFields,
  formatCount,
  formatKnownEntry,
  isKnown,
  type KnownFinding,
  listUntested,
  plural,
  type RunFigures,
  type RunSummary,
  type Untested,
} from '../../core/index.ts';
import { acceptableFindings, knownEntryFor } from '../../findings/index.ts';
import { type CampaignDocument, nameRun } from './campaign.ts';
import { describeDowntime, describeExcused, describeUnsent } from './downtime.ts';
import { acceptCommand } from './next-steps.ts';
import { formatMs } from './outcome.ts';

const ENTRIES_SHOWN_MAX = 3;

type Listed = DistinctFinding & Partial<CampaignFinding>;

/** A `CampaignSummary` is one. */
export interface Overview {
  readonly findings?: readonly Listed[] | undefined;
  readonly unmatched?: readonly KnownFinding[] | undefined;
  readonly untested?: readonly Untested[] | undefined;
  readonly downtime?: CampaignSummary['downtime'] | undefined;
  readonly unsentCount?: number | undefined;
  /** Adds entries for the findings. */
  readonly acceptCommand?: string | undefined;
}

export interface OverviewRow {
  readonly label: string;
  readonly lines: readonly string[];
  /** For an output with little room, if that has less than `lines`. */
  readonly briefly?: readonly string[];
}

export function overviewOfRun(run: RunSummary): Overview {
  const { outcome, findings, unmatched, goals, expected, expectsOther, figures } = run;
  return {
    findings: findings?.map((finding) => ({ ...finding, ...defined({ expected, expectsOther }) })),
    unmatched,
    untested: outcome === 'pass' ? listUntested(goals) : undefined,
    downtime: figures?.downtime ?? undefined,
    unsentCount: figures?.unsentCount,
    acceptCommand: acceptCommand(run.nextSteps?.dir ?? run.dir, run),
  };
}

export function overviewOfCampaign({ summary, page }: Pick<CampaignDocument, 'summary' | 'page'>): Overview {
  const run = summary.runs.find(({ outcome }) => outcome === 'violation');
  const result = page ?? (summary.runs.length === 1 ? (run?.nextSteps?.dir ?? run?.dir) : undefined);
  return { ...summary, acceptCommand: run && acceptCommand(result, run) };
}

/** Only the rows that have a line. `isShown`: whether the output has this finding already. */
export function overviewRows(overview: Overview, isShown: (finding: Listed) => boolean = () => false): OverviewRow[] {
  const { findings = [], unmatched = [] } = overview;
  const downtime = downtimeLines(overview);
  const failing = findings.filter((finding) => !isKnown(finding) && finding.expected !== true);
  const known = findings.filter(isKnown);
  const rows: OverviewRow[] = [
    { label: 'found', lines: failing.filter((finding) => !isShown(finding)).map(describe) },
    acceptRow(overview),
    { label: 'known', lines: known.map((finding) => `${describe(finding)}. Reason: ${finding.knownReason}`) },
    { label: 'may hide', lines: [...new Set(known.flatMap(({ mayHide }) => mayHide ?? []))] },
    { label: 'expected', lines: findings.filter(({ expected }) => expected === true).map(describe) },
    { label: 'not seen', lines: unmatched.map((entry) => `the known finding { ${formatClassFields(entry)} }`) },
    { label: 'downtime', lines: downtime, briefly: downtime.slice(0, 1) },
    untestedRow(overview),
  ];
  return rows.filter(({ lines }) => lines.length > 0);
}

function downtimeLines({ downtime, unsentCount = 0 }: Overview): string[] {
  if (downtime === undefined) return [];
  const longest = `${describeDowntime(downtime)}${downtime.run === undefined ? '' : ` (the longest, of ${nameRun(downtime.run)})`}`;
  const unsent = describeUnsent({ unsentCount });
  const ofAllRuns = downtime.run === undefined ? unsent : unsent && `in all runs, ${unsent}`;
  return [longest, describeExcused(downtime), ofAllRuns].filter((line) => line !== undefined);
}

/** A part of the entries would not make the run pass, so a list that is cut says so. */
function acceptRow({ findings = [], acceptCommand }: Overview): OverviewRow {
  const entries = acceptableFindings(findings).map((finding) => formatKnownEntry(knownEntryFor(finding, '')));
  const command = acceptCommand === undefined || entries.length === 0 ? [] : [acceptCommand];
  const cut = entries.length > ENTRIES_SHOWN_MAX ? [...entries.slice(0, 1), `and ${entries.length - 1} more entries`] : entries;
  return { label: 'to accept', lines: [...command, ...entries], briefly: [...command, ...cut] };
}

/** A line for each remedy. */
function untestedRow({ untested = [] }: Overview): OverviewRow {
  const withRemedy = (what: string, remedy: string): string => (remedy === '' ? what : `${what}. ${remedy}`);
  return {
    label: 'not tested',
    lines: untested.map(({ what, remedy }) => withRemedy(what, remedy)),
    briefly: untested.map(({ briefly, remedy }) => withRemedy(briefly, remedy)),
  };
}

/** `5,596 ok (136 a second), 601 refused, 69 unknown; between faults p50 4 ms, p99 21 ms`. */
export function describeLoadFigures({ ops, figures, faults }: Pick<RunSummary, 'ops' | 'figures' | 'faults'>): string {
  const { okPerSecond } = figures ?? {};
  const rate = okPerSecond === undefined ? '' : ` (${okPerSecond < 10 ? okPerSecond : formatCount(okPerSecond)} a second)`;
  const counts = `${formatCount(ops.ok)} ok${rate}, ${formatCount(ops.fail)} refused, ${formatCount(ops.info)} unknown`;
  const latency = figures && describeLatency(figures, faults.length > 0);
  return latency === undefined ? counts : `${counts}; ${latency}`;
}

/** The latency outside faults is that of the gate's `p99`. The downtime tells more about the time of the faults. */
function describeLatency({ p50Ms = null, p99Ms, duringFaults }: RunFigures, hadFaults: boolean): string | undefined {
  const percentiles = [...(p50Ms === null ? [] : [`p50 ${formatMs(p50Ms)}`]), ...(p99Ms === null ? [] : [`p99 ${formatMs(p99Ms)}`])];
  if (percentiles.length > 0) return `${hadFaults ? 'between faults ' : ''}${percentiles.join(', ')}`;
  return duringFaults.p99Ms === null ? undefined : `under faults p99 ${formatMs(duringFaults.p99Ms)}`;
}

function describe({ headline, firstRun, runCount = 1 }: Listed): string {
  if (firstRun === undefined) return headline;
  const more = runCount === 1 ? '' : `, and ${plural(runCount - 1, 'more run')}`;
  return `${headline} (${nameRun(firstRun)}${more})`;
}
