/** A campaign as JUnit XML, which every CI system reads: a test suite for each entry, a test case for each run and each limit. */

import type { CampaignSummary, GateResult, RunSummary } from '../core/index.ts';
import { defined } from '../core/index.ts';
import { type Problem, problemLines, problemsOf } from './result/index.ts';
import {
  brief,
  type CampaignDocument,
  commandLines,
  describeCampaign,
  describeFailedScenarios,
  describeLimit,
  explainRun,
  failedNodeLines,
  groupBy,
  nameLimit,
  nameRun,
  nextStepCommands,
  type Overview,
  overviewOfCampaign,
  overviewRows,
  readable,
  renewCommands,
  stateOfRun,
  whySkipped,
} from './words/index.ts';

const MESSAGE_CHARS_MAX = 1000;
const TEXT_CHARS_MAX = 20_000;

/**
 * A violation is a failure; a broken or inconclusive run is an error. A violation that the suite expects passes, and its properties record
 * this. If the campaign did not pass, at least one test case did not pass either. The output of the first suite has the campaign's overview.
 */
export function renderJunit(document: CampaignDocument): string {
  const { summary, suite, startedAt } = document;
  const problems = problemsOf(document).filter(({ state }) => state === 'violation');
  const suites: Suite[] = [...groupBy(summary.runs, ({ plan = suite }) => plan)].map(([name, runs]) => ({
    name,
    cases: numbered(runs).map((each) => caseOfRun(each, name, summary, problems)),
  }));
  if (summary.gate !== undefined) suites.push({ name: 'gate', cases: summary.gate.map(caseOfLimit) });
  const bad = suites.some(({ cases }) => cases.some(({ kind }) => kind === 'failure' || kind === 'error'));
  if (summary.exitCode !== 0 && !bad) suites.push({ name: suite, cases: [caseOfCampaign(document)] });
  const elements = suites.map((each, id) => elementOf(each, id, startedAt, id === 0 ? overviewTexts(overviewOfCampaign(document)) : []));
  return renderXml({
    name: 'testsuites',
    attributes: { name: suite, ...counts(suites.flatMap(({ cases }) => cases)) },
    children: elements,
  });
}

/** The cases have the findings that fail them. */
function overviewTexts(overview: Overview): string[] {
  const rows = overviewRows(overview, () => true);
  return rows.flatMap(({ label, lines }) => lines.map((line) => `${label}: ${line}`));
}

interface Suite {
  readonly name: string;
  readonly cases: readonly Case[];
}

interface Case {
  readonly kind: 'passed' | 'failure' | 'error' | 'skipped';
  readonly className: string;
  readonly name: string;
  readonly seconds: number;
  readonly properties?: Readonly<Record<string, string>>;
  /** For a case that did not pass: a code, one line, and the full text. */
  readonly type?: string;
  readonly message?: string;
  readonly text?: string;
}

/** Numbers the runs of the same seed, because many systems keep only one result for each name. */
function numbered(runs: readonly RunSummary[]): NamedRun[] {
  const seen = new Map<number, number>();
  return runs.map((run) => {
    const times = (seen.get(run.seed) ?? 0) + 1;
    seen.set(run.seed, times);
    const name = run.onlyScenario === undefined ? `seed ${run.seed}` : `${run.onlyScenario.name}, seed ${run.seed}`;
    return { run, name: times === 1 ? name : `${name}, run ${times}` };
  });
}

interface NamedRun {
  readonly run: RunSummary;
  readonly name: string;
}

function caseOfRun({ run, name }: NamedRun, className: string, campaign: CampaignSummary, problems: readonly Problem[]): Case {
  const state = stateOfRun(run);
  const why = explainRun(run);
  const base = {
    className,
    name,
    seconds: (run.durationMs ?? 0) / 1000,
    properties: {
      outcome: state === 'skipped' ? state : run.outcome,
      ...(state === 'expected' ? { expected: 'violation' } : {}),
      reproduce: run.reproduce,
      ...defined({ folder: run.dir }),
    },
    type: run.outcome,
    // For an inconclusive run the reason is more useful than the headline, which only repeats the outcome.
    message: brief((run.outcome === 'inconclusive' ? undefined : run.headline) ?? why, MESSAGE_CHARS_MAX),
    text: [
      ...(state === 'violation' ? findingLines(run, problems) : [why, ...describeFailedScenarios(run), ...failedNodeLines(run)]),
      '',
      ...commandLines(nextStepCommands(run)),
      ...(run.dir === undefined || run.noReport === true ? [] : [`report: ${run.dir}/report.html`]),
    ].join('\n'),
  };
  switch (state) {
    case 'pass':
    case 'expected':
      return { ...base, kind: 'passed' };
    case 'skipped':
      return { ...base, kind: 'skipped', message: brief(whySkipped(run), MESSAGE_CHARS_MAX) };
    case 'violation':
      return { ...base, kind: 'failure' };
    case 'inconclusive':
      if (campaign.outcome === 'pass') return { ...base, kind: 'skipped' };
      // Among many seeds a few may prove nothing; these are skipped, unless the whole campaign is inconclusive.
      return { ...base, kind: run.vacuous === true && campaign.outcome !== 'inconclusive' ? 'skipped' : 'error' };
    case 'broken':
      return { ...base, kind: 'error' };
    default:
      return state satisfies never;
  }
}

/** A finding is told in the case of the run that shows it best. The cases of its other runs name that run. */
function findingLines(run: RunSummary, problems: readonly Problem[]): string[] {
  const lines = problems.flatMap((problem) => {
    if (problem.run === run) return [problem.story.headline, ...problemLines(problem), ''];
    const own = problem.runs.get(run);
    return own === undefined ? [] : [own, `The case of ${nameRun(problem.run)} explains this finding.`, ''];
  });
  return lines.slice(0, -1);
}

function caseOfLimit(result: GateResult): Case {
  const kinds = { met: 'passed', failed: 'failure', unmeasured: 'error', deferred: 'skipped' } as const;
  return {
    kind: kinds[result.state],
    className: result.entry === undefined ? 'gate' : `gate.${result.entry}`,
    name: nameLimit(result),
    seconds: 0,
    properties: { measured: result.measured, allowed: result.allowed },
    type: result.limit === 'no-violation' ? 'violation' : 'gate',
    message: describeLimit(result),
    text: [describeLimit(result), ...commandLines(renewCommands([result]))].join('\n'),
  };
}

/** A problem outside of all runs: an unreadable suite, an empty selection, runs that were left out. */
function caseOfCampaign(document: CampaignDocument): Case {
  const { summary, suite, reasons } = document;
  const { error, outcome } = summary;
  const sentence = describeCampaign(document);
  const at = error?.at === undefined ? [] : [`at ${error.at}`];
  const text = [...at, error?.message ?? sentence, ...reasons].join('\n');
  return {
    kind: 'error',
    className: suite,
    name: error?.code ?? outcome,
    seconds: 0,
    type: error?.code ?? outcome,
    message: sentence,
    text,
  };
}

function elementOf({ name, cases }: Suite, id: number, startedAt: Date, output: readonly string[]): Element {
  // The common schema allows neither milliseconds nor a time zone.
  const timestamp = startedAt.toISOString().slice(0, 19);
  return {
    name: 'testsuite',
    attributes: { id, name, timestamp, ...counts(cases) },
    children: [...cases.map(elementOfCase), ...(output.length === 0 ? [] : [{ name: 'system-out', text: output.join('\n') }])],
  };
}

function elementOfCase({ kind, className, name, seconds, properties = {}, type = kind, message = '', text = '' }: Case): Element {
  const propertyElements = Object.entries(properties).map(
    ([key, value]): Element => ({ name: 'property', attributes: { name: key, value } }),
  );
  const outcome: Element[] =
    kind === 'passed'
      ? []
      : kind === 'skipped'
        ? [{ name: 'skipped', attributes: { message } }]
        : [{ name: kind, attributes: { message: brief(message, MESSAGE_CHARS_MAX), type }, text: brief(text, TEXT_CHARS_MAX) }];
  return {
    name: 'testcase',
    attributes: { name, classname: className, time: seconds.toFixed(3) },
    children: [...(propertyElements.length === 0 ? [] : [{ name: 'properties', children: propertyElements }]), ...outcome],
  };
}

function counts(cases: readonly Case[]): Record<string, string | number> {
  const countOf = (kind: Case['kind']): number => cases.filter((each) => each.kind === kind).length;
  const seconds = cases.reduce((sum, each) => sum + each.seconds, 0);
  return {
    tests: cases.length,
    failures: countOf('failure'),
    errors: countOf('error'),
    skipped: countOf('skipped'),
    time: seconds.toFixed(3),
  };
}

interface Element {
  readonly name: string;
  readonly attributes?: Readonly<Record<string, string | number>>;
  readonly children?: readonly Element[];
  readonly text?: string;
}

/**
 * A whole XML 1.0 document. Characters that XML cannot represent (controls, lone surrogates) are written as escapes, and no text can close
 * an element.
 */
function renderXml(root: Element): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n${renderElement(root, '')}\n`;
}

function renderElement({ name, attributes = {}, children = [], text }: Element, indent: string): string {
  const opening = `${indent}<${name}${Object.entries(attributes)
    .map(([key, value]) => ` ${key}="${escapeAttribute(String(value))}"`)
    .join('')}`;
  if (children.length === 0 && text === undefined) return `${opening}/>`;
  if (text !== undefined) return `${opening}>${escapeText(text)}</${name}>`;
  return [`${opening}>`, ...children.map((child) => renderElement(child, `${indent}  `)), `${indent}</${name}>`].join('\n');
}

/** Escaping `>` also makes `]]>` harmless. */
function escapeText(text: string): string {
  return allowed(text).replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');
}

function escapeAttribute(text: string): string {
  return escapeText(text).replace(/"/g, '&quot;').replace(/\n/g, '&#10;');
}

/** Escapes U+FFFE and U+FFFF: they are not control characters, but XML does not allow them. */
function allowed(text: string): string {
  return readable(text, { lines: true }).replace(/[\ufffe\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16)}`);
}
