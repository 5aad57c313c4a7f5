/** What every output says about a run or a campaign besides its outcome: each distinct finding, what was not tested, and the downtime. */
import {
  type CampaignFinding,
  type CampaignSummary,
  type DistinctFinding,
  defined,
  describeUntested,
  type FindingClass,
  findingClassFields,
  isKnown,
  type KnownFinding,
  plural,
  type RunSummary,
  remediesOf,
} from '../../core/index.ts';
import { nameRun } from './campaign.ts';
import { describeDowntime, describeExcused, describeUnsent } from './downtime.ts';

type Listed = DistinctFinding & Partial<CampaignFinding>;

/** A `CampaignSummary` is one. */
export interface Overview {
  readonly findings?: readonly Listed[] | undefined;
  readonly unmatched?: readonly KnownFinding[] | undefined;
  readonly notTested?: string | undefined;
  readonly downtime?: CampaignSummary['downtime'] | undefined;
  readonly unsentCount?: number | undefined;
}

export interface OverviewRow {
  readonly label: string;
  readonly lines: readonly string[];
}

export function overviewOfRun({ outcome, findings, unmatched, goals, expected, expectsOther, figures }: RunSummary): Overview {
  return {
    findings: findings?.map((finding) => ({ ...finding, ...defined({ expected, expectsOther }) })),
    unmatched,
    notTested: outcome === 'pass' ? describeUntested(goals) : undefined,
    downtime: figures?.downtime ?? undefined,
    unsentCount: figures?.unsentCount,
  };
}

/** Only the rows that have a line. `isShown`: whether the output has this finding already. */
export function overviewRows(overview: Overview, isShown: (finding: Listed) => boolean = () => false): OverviewRow[] {
  const { findings = [], unmatched = [], notTested } = overview;
  const failing = findings.filter((finding) => !isKnown(finding) && finding.expected !== true);
  const known = findings.filter(isKnown);
  const rows: OverviewRow[] = [
    { label: 'found', lines: failing.filter((finding) => !isShown(finding)).map(describe) },
    { label: 'to accept', lines: acceptable(failing).map(entryFor) },
    { label: 'known', lines: known.map((finding) => `${describe(finding)}. Reason: ${finding.knownReason}`) },
    { label: 'may hide', lines: [...new Set(known.flatMap(({ mayHide }) => mayHide ?? []))] },
    { label: 'expected', lines: findings.filter(({ expected }) => expected === true).map(describe) },
    { label: 'not seen', lines: unmatched.map((entry) => `the known finding { ${formatFields(entry)} }`) },
    { label: 'downtime', lines: downtimeLines(overview) },
    { label: 'not tested', lines: notTested === undefined ? [] : [notTested] },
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

/** How to test what a pass leaves open, if it has such advice. A campaign of one run has only the goals of that run. */
export function remedyRows({ outcome, goals, runs }: Pick<CampaignSummary, 'outcome' | 'goals' | 'runs'>): OverviewRow[] {
  const lines = outcome === 'pass' ? remediesOf(runs.length === 1 ? runs[0]?.goals : goals) : [];
  return lines.length === 0 ? [] : [{ label: 'try', lines }];
}

/** A node with a known crash is started again. An entry for its missing answers would then only hide another bug. */
function acceptable(failing: readonly Listed[]): Listed[] {
  const findings = failing.filter(({ expectsOther }) => !expectsOther);
  const hasCrash = findings.some(({ rule }) => rule === 'node-died');
  return hasCrash ? findings.filter(({ checker }) => checker !== 'liveness') : findings;
}

function describe({ headline, firstRun, runCount = 1 }: Listed): string {
  if (firstRun === undefined) return headline;
  const more = runCount === 1 ? '' : `, and ${plural(runCount - 1, 'more run')}`;
  return `${headline} (${nameRun(firstRun)}${more})`;
}

/** An item of the list `known` that accepts just this class. Its empty reason is refused until the user gives one. */
function entryFor(finding: FindingClass): string {
  return `{ ${formatFields(finding)}, reason: "" }`;
}

function formatFields(found: Partial<FindingClass>): string {
  const given = findingClassFields.filter((field) => found[field] !== undefined);
  return given.map((field) => `${field}: ${asYaml(found[field] ?? '')}`).join(', ');
}

function asYaml(text: string): string {
  const isPlain = /^[a-z][\w-]*(?: [\w()/-]+)*$/i.test(text) && !/^(?:true|false|null)$/i.test(text);
  return isPlain ? text : JSON.stringify(text);
}
