import { join } from 'node:path';
import {
  type CheckerResult,
  describeExtent,
  type FaultReport,
  type Finding,
  hasOnlyKnown,
  isKnown,
  isSkipped,
  openGoals,
  type RunVerdict,
  remediesOf,
  type Verdict,
} from '../../core/index.ts';
import { describeFinding, describeLoss, findingsInOrder, oneOfEachKind } from '../../findings/index.ts';
import {
  brief,
  causeOfFailure,
  countRules,
  describeDuration,
  describeFailedScenarios,
  describeFigures,
  describeOps,
  describeRules,
  describeUnchecked,
  explainOutcome,
  failedNodeLines,
  firstSentences,
  levelLines,
  nameRun,
  onlyMeasures,
  overviewOfRun,
  overviewRows,
  plural,
  readable,
  reasonOf,
  scheduledFaults,
  summaryLines,
  titleOfChecker,
  whySkipped,
  withoutHeadline,
} from '../words/index.ts';
import { overviewLines } from './overview.ts';
import {
  adviceLines,
  type Colors,
  charsShown,
  colorsOf,
  describeFaultStates,
  describeRepetitions,
  helpLines,
  labeled,
  paintOutcome,
  realReplayLine,
  stepLines,
  type TerminalOptions,
  transactionLines,
} from './progress.ts';

const KINDS_SHOWN_MAX = 20;
const MESSAGE_CHARS_MAX = 320;
const FINDING_CHARS_MAX = 500;
const signs: Readonly<Record<Verdict, string>> = { valid: '✓', invalid: '✗', unknown: '?' };

export interface VerdictOptions extends TerminalOptions {
  /** The command that creates the report; shown instead of the report's path if the run's folder has no report. */
  readonly reportBy?: string;
}

/** The short verdict at the end of a run: its outcome, what was checked, the path of the report and the command to repeat the run. */
export function formatVerdict(verdict: RunVerdict, options: VerdictOptions = {}): string {
  const colors = colorsOf(options);
  const headline = readable(explainOutcome(verdict).headline);
  const first =
    verdict.expected === true ? `${formatRunLine(verdict, options)}\n  ${headline}` : `${outcomeWord(verdict, colors)}  ${headline}`;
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
  return `${outcomeWord(verdict, colors)}  ${name}: ${readable(explainOutcome(verdict).headline)}`;
}

function outcomeWord(verdict: RunVerdict, colors: Colors): string {
  return isSkipped(verdict) ? paintOutcome('inconclusive', colors, 'SKIPPED') : paintOutcome(verdict.outcome, colors);
}

/** Everything below the headline of a run. */
export function formatRunDetails(verdict: RunVerdict, options: VerdictOptions = {}): string {
  const colors = colorsOf(options);
  const { outcome, reason, results, ops, note } = verdict;
  const { verbose = false } = options;
  const findings = findingsInOrder(results).flatMap(({ finding }) => (isKnown(finding) ? [] : finding));
  const shown = oneOfEachKind(findings).map(({ finding }) => describeFinding(finding));
  const overview = overviewRows(overviewOfRun(verdict), ({ headline }) => shown.includes(headline));
  const { headline, lede } = explainOutcome(verdict);
  const reached = Object.values(verdict.sometimes ?? {});
  const scenarios = isSkipped(verdict) ? [whySkipped(verdict)] : describeFailedScenarios(verdict);
  const lines = [
    ...(findings.length > 0 || outcome === 'pass' || reason === undefined
      ? []
      : [indented(readable(outcome === 'broken' ? lede : reason, { lines: true }), '  ')]),
    // The effects of a planted bug would look like bugs of the system, so only the report shows them.
    ...(findings.length === 0 || verdict.expected === true ? [] : kindLines(verdict, findings, options)),
    ...failedNodeLines(verdict).map((line, i) => `  ${readable(i === 0 ? withoutHeadline(line, headline) : line, { lines: true })}`),
    '',
    ...checkerLines(verdict, verbose, colors),
    ...labeled('not checked', outcome === 'pass' ? describeUnchecked(results) : []),
    `  operations  ${describeOps(ops)} in ${describeDuration(verdict)}`,
    `  faults      ${faultsLine(verdict)}`,
    ...labeled(
      'scenario',
      scenarios.map((line) => readable(line)),
    ),
    ...goalLines(verdict, overviewLines(overview, options)),
    ...(verbose && reached.length > 0 ? [`  sometimes   ${reached.filter(Boolean).length} of ${reached.length} reached`] : []),
    ...labeled('figures', describeFigures(results, verbose)),
    ...labeled('levels', Object.values(results).flatMap(levelLines)),
    ...labeled('note', note === undefined ? [] : readable(note, { lines: true }).split('\n')),
    ...helpLines(outcome),
    ...reportLine(verdict.noReport === true ? undefined : verdict.dir, options.reportBy, colors),
    `  again       ${colors.bold(readable(verdict.reproduce))}`,
    ...realReplayLine(verdict, colors),
  ];
  return `${lines.join('\n')}\n`;
}

/** How far a pass went and what it leaves open, or what would let an inconclusive run meet its goals. */
function goalLines({ outcome, goals, faults }: RunVerdict, overview: readonly string[]): string[] {
  const extent = outcome === 'pass' ? describeExtent(faults, goals) : undefined;
  const advice =
    outcome === 'inconclusive' ? openGoals(goals).flatMap(({ lack = '', advice }) => (lack.includes(advice) ? [] : advice)) : [];
  if (outcome === 'pass') advice.push(...remediesOf(goals));
  return [
    ...labeled('tested', extent === undefined ? [] : [extent]),
    ...overview,
    ...labeled(
      'try',
      [...new Set(advice)].map((line) => readable(line)),
    ),
  ];
}

/** A line for each checker that has something to say, and one line for all others. */
function checkerLines(verdict: RunVerdict, verbose: boolean, colors: Colors): string[] {
  // After a mistake of the module or a failed start, the checkers only say that the run ended early.
  const cause = verdict.outcome === 'broken' && !verbose ? causeOfFailure(verdict.code) : undefined;
  if (cause === 'module' || cause === 'description' || (cause === 'service' && verdict.ops.ok === 0)) return [];
  // A run stops aiming at its goals once it has found a violation.
  const open = openGoals(verdict.goals);
  const isMoot = !verbose && verdict.outcome === 'violation' && open.length > 0 && open.every(({ place }) => place !== undefined);
  const all = Object.entries(verdict.results).filter(([name, result]) => !onlyMeasures(name, result) && !(isMoot && name === 'vacuity'));
  const told = all.filter(([, each]) => verbose || each.verdict !== 'valid' || each.reason !== undefined || summaryLines(each).length > 0);
  const width = Math.max(0, ...told.map(([name]) => titleOfChecker(name).length));
  const quiet = all.filter((entry) => !told.includes(entry)).map(([name, result]) => `${titleOfChecker(name)}${ruleShare(result)}`);
  return [
    ...told.flatMap(([name, result]) => [
      checkerLine(titleOfChecker(name).padEnd(width), result, onlyRepeats(result) ? undefined : reasonOf(verdict, name), verbose, colors),
      ...summaryLines(result).map((line) => `      ${line}`),
      ...(verbose && result.verdict !== 'invalid' ? describeRules(result).map((line) => `      ${colors.dim(readable(line))}`) : []),
    ]),
    ...(told.length === 0 ? [] : ['']),
    ...labeled(verdict.outcome === 'pass' ? 'checked' : 'no finding', quiet.length === 0 ? [] : [readable(quiet.join(', '))]),
  ];
}

/** The findings stand above the checkers' lines, each with its title and message. */
function onlyRepeats({ verdict, reason, findings }: CheckerResult): boolean {
  const titles = [...new Set(findings.map(({ title }) => title))].join('; ');
  return verdict === 'invalid' && (reason === titles || reason === findings.map(({ message }) => message).join(' '));
}

/** A rule that was never evaluated limits what a pass means. */
function ruleShare(result: CheckerResult): string {
  return Object.keys(result.notEvaluated ?? {}).length === 0 ? '' : ` (${countRules(result)})`;
}

/** The leading finding in full, and a line for each other kind, with the number that it has in the report. */
function kindLines(verdict: RunVerdict, findings: readonly Finding[], options: TerminalOptions): string[] {
  const colors = colorsOf(options);
  const { headline } = explainOutcome(verdict);
  const steps = options.stepsOf?.(verdict);
  const kinds = oneOfEachKind(findings);
  const lines = kinds.slice(0, KINDS_SHOWN_MAX).flatMap(({ finding, position, repeats }, i) => {
    const title = describeFinding(finding);
    const repetitions = describeRepetitions(repeats);
    const line = `  ${position === 0 ? '' : `finding ${position + 1}: `}${colors.red(readable(title))}${repetitions}`;
    if (position > 0 && options.verbose !== true) return i === 1 ? ['', line] : [line];
    const text = (stepLines(steps?.[position]) ?? transactionLines(finding))?.join('\n') ?? messageOf(finding, options);
    const explanation = [text, readable(finding.note ?? '')].filter((part) => part !== '').map((part) => indented(part, '    '));
    if (position > 0 || title !== headline) return ['', line, ...explanation];
    return ['', ...explanation, ...(repeats === 0 ? [] : [`    ${repetitions.trim()}`]), ...adviceLines(finding)];
  });
  return kinds.length > KINDS_SHOWN_MAX
    ? [...lines, '', `  and ${plural(kinds.length - KINDS_SHOWN_MAX, 'more kind')} in the report`]
    : lines;
}

/** If the headline has the whole message, this says why the rule matters. */
function messageOf(finding: Finding, options: TerminalOptions): string {
  const message = withoutHeadline(finding.message, describeFinding(finding)) || (finding.about?.why ?? '');
  return firstSentences(describeLoss(finding) + readable(message, { lines: true }), charsShown(FINDING_CHARS_MAX, options));
}

function reportLine(dir: string | undefined, madeBy: string | undefined, colors: Colors): string[] {
  if (madeBy !== undefined) return [`  report      ${colors.bold(readable(madeBy))}`];
  return dir === undefined ? [] : [`  report      ${colors.underline(readable(join(dir, 'report.html')))}`];
}

/** Indents every line: the last log lines of a node stay separate lines. */
function indented(text: string, indent: string): string {
  return `${indent}${text.replaceAll('\n', `\n${indent}`)}`;
}

function checkerLine(name: string, result: CheckerResult, why: string | undefined, verbose: boolean, colors: Colors): string {
  if (hasOnlyKnown(result)) {
    const doubt = result.undecided === undefined ? '' : `, but ${readable(result.undecided)}`;
    return `  ${colors.yellow(doubt === '' ? '!' : signs.unknown)} ${name}  only known findings${doubt}`;
  }
  const word = result.verdict === 'unknown' && name.trim() === titleOfChecker('vacuity') ? 'not met' : result.verdict;
  const paint = { valid: colors.green, invalid: colors.red, unknown: colors.yellow }[result.verdict];
  const reason = why === undefined ? '' : `  ${colors.dim(brief(readable(why), charsShown(MESSAGE_CHARS_MAX, { verbose })))}`;
  return `  ${paint(signs[result.verdict])} ${name}  ${paint(word)}${reason}`;
}

function faultsLine({ outcome, faults: all }: RunVerdict): string {
  // A run that breaks in its set-up reports no faults, whatever its plan has.
  if (outcome === 'broken' && all.length === 0) return 'none injected';
  const faults = scheduledFaults(all);
  const ofCore = all.length === faults.length ? '' : `, and ${all.length - faults.length} of the majority phase`;
  const count = (wanted: FaultReport['state']): number => faults.filter(({ state }) => state === wanted).length;
  return describeFaultStates(count('in-force'), { idle: count('idle'), merged: count('merged'), missing: count('missing') }) + ofCore;
}
