import { join } from 'node:path';
import type { CheckerResult, FaultReport, Finding, RunVerdict, Verdict } from '../../core/index.ts';
import { describeFinding, describeLoss, findingsInOrder } from '../../findings/index.ts';
import {
  brief,
  describeDuration,
  describeFigures,
  describeRules,
  explainOutcome,
  failedNodeLines,
  firstSentences,
  formatCount,
  levelLines,
  nameRun,
  readable,
  reasonOf,
  scheduledFaults,
  summaryLines,
  titleOfChecker,
} from '../words/index.ts';
import { type Colors, colorsOf, paintOutcome, realReplayLine, stepLines, type TerminalOptions, transactionLines } from './progress.ts';

const FINDINGS_SHOWN_MAX = 3;
const MESSAGE_CHARS_MAX = 320;
const FINDING_CHARS_MAX = 500;
const signs: Readonly<Record<Verdict, string>> = { valid: '✓', invalid: '✗', unknown: '?' };

export interface VerdictOptions extends TerminalOptions {
  /** The command that creates the report; shown instead of the report's path if the run's folder has no report. */
  readonly reportBy?: string;
}

/**
 * The short verdict at the end of a run: its outcome, the verdict of each checker, the path of the report and the command to repeat the
 * run.
 */
export function formatVerdict(verdict: RunVerdict, options: VerdictOptions = {}): string {
  const colors = colorsOf(options);
  const headline = readable(explainOutcome(verdict).headline);
  const first =
    verdict.expected === true
      ? `${formatRunLine(verdict, options)}\n  ${headline}`
      : `${paintOutcome(verdict.outcome, colors)}  ${headline}`;
  return `${first}\n${formatRunDetails(verdict, options)}`;
}

/**
 * A run in one line, without a line end, for lists of runs: `VIOLATION  nightly-kv seed 7: n1 answered a read ...`. A violation that the
 * suite expects is good news, so it does not look like a violation.
 */
export function formatRunLine(verdict: RunVerdict, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const name = readable(nameRun(verdict));
  if (verdict.expected === true) return `${paintOutcome('pass', colors, 'EXPECTED')}  ${name}: the expected bug was found`;
  return `${paintOutcome(verdict.outcome, colors)}  ${name}: ${readable(explainOutcome(verdict).headline)}`;
}

/** Everything below the headline of a run. */
export function formatRunDetails(verdict: RunVerdict, options: VerdictOptions = {}): string {
  const colors = colorsOf(options);
  const { lede } = explainOutcome(verdict);
  // The headline describes the first finding, so this order ensures that the finding is shown.
  const findings = findingsInOrder(verdict.results).map(({ finding }) => finding);
  // The effects of a planted bug would look like bugs of the system, so only the report shows them.
  const shown = verdict.expected === true ? [] : findings.slice(0, FINDINGS_SHOWN_MAX);
  const more = verdict.expected === true ? 0 : findings.length - shown.length;
  const steps = shown.length === 0 ? [] : options.stepsOf?.(verdict);
  const names = Object.keys(verdict.results);
  const nameWidth = Math.max(0, ...names.map((name) => titleOfChecker(name).length));
  const lines = [
    ...(findings.length > 0 || verdict.outcome === 'pass' || verdict.reason === undefined
      ? []
      : [indented(readable(verdict.outcome === 'broken' ? lede : verdict.reason, { lines: true }), '  ')]),
    ...failedNodeLines(verdict).map((line) => `  ${readable(line, { lines: true })}`),
    '',
    ...names.flatMap((name) => [
      checkerLine(titleOfChecker(name).padEnd(nameWidth), verdict.results[name], reasonOf(verdict, name), colors),
      ...summaryLines(verdict.results[name] ?? {}).map((line) => `      ${line}`),
      ...ruleLines(verdict.results[name], colors),
    ]),
    '',
    `  operations  ${formatCount(verdict.ops.ok)} ok, ${formatCount(verdict.ops.fail)} fail, ${formatCount(verdict.ops.info)} unknown in ${describeDuration(verdict)}`,
    `  faults      ${faultsLine(verdict.faults)}`,
    ...sometimesLine(verdict),
    ...describeFigures(verdict.results).map((figure, i) => `  ${(i === 0 ? 'figures' : '').padEnd(12)}${readable(figure)}`),
    ...Object.values(verdict.results)
      .flatMap(levelLines)
      .map((line, i) => `  ${(i === 0 ? 'levels' : '').padEnd(12)}${line}`),
    ...(verdict.note === undefined
      ? []
      : [`  note        ${indented(readable(verdict.note, { lines: true }), '              ').trimStart()}`]),
    ...shown.flatMap((finding, i) => [
      '',
      `  ${colors.red(readable(describeFinding(finding)))}`,
      indented((stepLines(steps?.[i]) ?? transactionLines(finding))?.join('\n') ?? messageOf(finding), '    '),
      ...(finding.note === undefined ? [] : [`    ${readable(finding.note)}`]),
    ]),
    ...(more > 0 ? ['', `  and ${formatCount(more)} more in the report`] : []),
    '',
    ...reportLine(verdict.noReport === true ? undefined : verdict.dir, options.reportBy, colors),
    `  again       ${colors.bold(readable(verdict.reproduce))}`,
    ...realReplayLine(verdict, colors),
  ];
  return `${lines.join('\n')}\n`;
}

/** One run reaches few rare states, so only campaigns name the others. */
function sometimesLine({ sometimes }: RunVerdict): string[] {
  if (sometimes === undefined) return [];
  const all = Object.values(sometimes);
  return [`  sometimes   ${formatCount(all.filter(Boolean).length)} of ${formatCount(all.length)} reached`];
}

function messageOf(finding: Finding): string {
  return firstSentences(describeLoss(finding) + readable(finding.message, { lines: true }), FINDING_CHARS_MAX);
}

function reportLine(dir: string | undefined, madeBy: string | undefined, colors: Colors): string[] {
  if (madeBy !== undefined) return [`  report      ${colors.bold(readable(madeBy))}`];
  return dir === undefined ? [] : [`  report      ${colors.underline(readable(join(dir, 'report.html')))}`];
}

/** Indents every line: the last log lines of a node stay separate lines. */
function indented(text: string, indent: string): string {
  return `${indent}${text.replaceAll('\n', `\n${indent}`)}`;
}

function checkerLine(name: string, result: CheckerResult | undefined, why: string | undefined, colors: Colors): string {
  if (result === undefined) return `  ? ${name}`;
  const paint = { valid: colors.green, invalid: colors.red, unknown: colors.yellow }[result.verdict];
  const reason = why === undefined ? '' : `  ${colors.dim(brief(readable(why), MESSAGE_CHARS_MAX))}`;
  return `  ${paint(signs[result.verdict])} ${name}  ${paint(result.verdict)}${reason}`;
}

/** What a checker without a finding has covered. */
function ruleLines(result: CheckerResult | undefined, colors: Colors): string[] {
  if (result === undefined || result.verdict === 'invalid') return [];
  return describeRules(result).map((line) => `      ${colors.dim(readable(line))}`);
}

function faultsLine(all: readonly FaultReport[]): string {
  const faults = scheduledFaults(all);
  const ofCore = all.length === faults.length ? '' : `, and ${all.length - faults.length} of the core phase`;
  if (faults.length === 0) return `none planned${ofCore}`;
  const others = (['idle', 'merged', 'missing'] as const)
    .map((state) => ({ state, count: faults.filter((fault) => fault.state === state).length }))
    .filter(({ count }) => count > 0)
    .map(({ state, count }) => `, ${count} ${state}`);
  return `${faults.filter(({ state }) => state === 'in-force').length} of ${faults.length} in force${others.join('')}${ofCore}`;
}
