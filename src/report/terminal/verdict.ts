import {
  type CheckerResult,
  describeExtent,
  hasOnlyKnown,
  isKnown,
  isSkipped,
  openGoals,
  type RunSummary,
  type RunVerdict,
  type Verdict,
} from '../../core/index.ts';
import { findingsInOrder } from '../../findings/index.ts';
import { logBelow, playedScenarios, tellFindings } from '../result/index.ts';
import {
  brief,
  causeOfFailure,
  checkerReason,
  countFaultStates,
  describeDowntime,
  describeDuration,
  describeFailedScenarios,
  describeFaultStates,
  describeFigures,
  describeLoadFigures,
  describePoints,
  describeRules,
  describeStarvation,
  describeUnchecked,
  downtimeOfRun,
  dueFaults,
  explainOutcome,
  levelLines,
  nameRun,
  onlyMeasures,
  overviewOfRun,
  overviewRows,
  readable,
  subjectOfChecker,
  summaryLines,
  titleOfChecker,
  whySkipped,
} from '../words/index.ts';
import { overviewBlocks } from './overview.ts';
import { type Colors, charsShown, colorsOf, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';
import { allLines, type Block, block, fitScreen, gap, type Part } from './screen.ts';
import { commandBlocks, findingParts, logLines } from './violation.ts';

const MESSAGE_CHARS_MAX = 320;
const signs: Readonly<Record<Verdict, string>> = { valid: '✓', invalid: '✗', unknown: '?' };

export interface VerdictOptions extends TerminalOptions {
  /** The command that creates the report; shown instead of the report's path if the run's folder has no report. */
  readonly reportBy?: string;
}

/** The short verdict at the end of a run: its outcome, what was checked, the path of the report and the next commands. */
export function formatVerdict(verdict: RunVerdict, options: VerdictOptions = {}): string {
  const colors = colorsOf(options);
  const headline = readable(explainOutcome(verdict).headline);
  const first =
    verdict.expected === true ? `${formatRunLine(verdict, options)}\n  ${headline}` : `${outcomeWord(verdict, colors)}  ${headline}`;
  return joinVerdictParts(verdict, [block('headline', [first]), ...detailsOf(verdict, options)], options);
}

/**
 * A run in one line, without a line end, for lists of runs: `VIOLATION  nightly-kv seed 7: n1 answered a read ...`. A violation that the
 * suite expects is good news, so it does not look like a violation.
 */
export function formatRunLine(verdict: RunVerdict, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const name = readable(nameRun(verdict));
  if (verdict.expected === true) return `${paintOutcome('pass', colors, 'EXPECTED')}  ${name}: the expected bug was found`;
  const downtime = verdict.outcome === 'violation' ? undefined : downtimeOfRun(verdict);
  const suffix = downtime === undefined ? '' : colors.dim(`; downtime ${readable(describeDowntime(downtime))}`);
  const points = verdict.outcome === 'pass' ? describePoints(verdict.scenarios) : undefined;
  const headline = [explainOutcome(verdict).headline, points ?? []].flat().join('; ');
  return `${outcomeWord(verdict, colors)}  ${name}: ${readable(headline)}${suffix}`;
}

function outcomeWord(verdict: RunVerdict, colors: Colors): string {
  return isSkipped(verdict) ? paintOutcome('inconclusive', colors, 'SKIPPED') : paintOutcome(verdict.outcome, colors);
}

/** Everything below the headline of a run. */
export function formatRunDetails(verdict: RunVerdict, options: VerdictOptions = {}): string {
  return joinVerdictParts(verdict, detailsOf(verdict, options), options);
}

function joinVerdictParts({ outcome }: RunVerdict, parts: readonly Part[], options: TerminalOptions): string {
  return `${(outcome === 'violation' ? fitScreen(parts, options) : allLines(parts)).join('\n')}\n`;
}

function detailsOf(verdict: RunVerdict, options: VerdictOptions): Part[] {
  const { outcome, results } = verdict;
  const { verbose = false } = options;
  // The effects of a planted bug would look like bugs of the system, so only the report shows them.
  const stories = verdict.expected === true ? [] : tellFindings(verdict, options.stepsOf?.(verdict));
  const reached = Object.values(verdict.sometimes ?? {});
  const sometimes = verbose && reached.length > 0 ? [`${reached.filter(Boolean).length} of ${reached.length} reached`] : [];
  return [
    ...(stories.length > 0 ? findingParts(stories, verdict, options) : endingBlocks(verdict)),
    gap,
    ...checkerParts(verdict, verbose, colorsOf(options)),
    ...scenarioBlocks(verdict, options),
    block('count', labeled('load', [describeLoadFigures(verdict)])),
    ...extentBlocks(verdict, verbose),
    ...overviewBlocks(
      overviewRows(overviewOfRun(verdict), () => true),
      options,
    ),
    block('detail', labeled('not checked', outcome === 'pass' ? describeUnchecked(results) : [])),
    block('detail', labeled('try', outcome === 'inconclusive' ? adviceOnOpenGoals(verdict) : [])),
    block('detail', labeled('sometimes', sometimes)),
    block('detail', labeled('figures', describeFigures(results, verbose))),
    block('notes', labeled('levels', Object.values(results).flatMap(levelLines))),
    block('notes', labeled('note', noteLines(verdict))),
    block('detail', helpLines(outcome)),
    ...commandBlocks(verdict, options),
  ];
}

function endingBlocks(verdict: RunVerdict): Block[] {
  return [block('message', reasonLines(verdict)), block('log', logLines(logBelow(explainOutcome(verdict).headline, verdict)))];
}

/** The list of scenarios stands above the verdict, and may have left the screen. */
function scenarioBlocks(verdict: RunVerdict, options: TerminalOptions): Block[] {
  const played = verdict.onlyScenario === undefined && verdict.expected !== true ? playedScenarios(verdict) : [];
  const failed = played.filter(({ outcome }) => outcome === 'failed').map(({ name }) => readable(name));
  const names = colorsOf(options).red(failed.map((name) => `✗ ${name}`).join(', '));
  const laterCount = played.filter(({ outcome }) => outcome === 'after-finding').length;
  const later = laterCount === 0 ? [] : [`${laterCount} not judged after the first finding`];
  const summary = [...(failed.length === 0 ? [] : [`${failed.length} of ${played.length} failed: ${names}`]), ...later].join('; ');
  const remarks = isSkipped(verdict) ? [whySkipped(verdict)] : [...describeFailedScenarios(verdict), ...unseenSituation(verdict)];
  return [
    block('further', labeled('scenarios', summary === '' ? [] : [summary])),
    block(
      'notes',
      labeled(
        'scenario',
        remarks.map((line) => readable(line)),
      ),
    ),
  ];
}

/** A single scenario has no line of its own that would say so. */
function unseenSituation(verdict: RunVerdict): string[] {
  if (verdict.outcome !== 'pass' || verdict.onlyScenario === undefined) return [];
  return playedScenarios(verdict).flatMap(({ name, remark }) => (name === verdict.onlyScenario?.name ? (remark ?? []) : []));
}

/** How far the run went. The headline of a pass has the number of its faults. */
function extentBlocks(verdict: RunVerdict, verbose: boolean): Block[] {
  const { outcome, faults, goals } = verdict;
  const hasFailedFault = countFaultStates(dueFaults(verdict)).missing > 0;
  const showsFaults = verbose || hasFailedFault || outcome === 'inconclusive' || outcome === 'broken';
  const extent = verbose && outcome === 'pass' ? describeExtent(faults, goals) : undefined;
  return [
    block('count', labeled('faults', showsFaults ? [describeFaults(verdict, verbose)] : [])),
    block('detail', labeled('time', verbose ? [describeDuration(verdict)] : [])),
    block('detail', labeled('tested', extent === undefined ? [] : [extent])),
  ];
}

/** Why a run without findings ended early. */
function reasonLines(verdict: RunVerdict): string[] {
  const { outcome, reason, results } = verdict;
  if (outcome === 'pass' || reason === undefined || findingsInOrder(results).some(({ finding }) => !isKnown(finding))) return [];
  const text = readable(outcome === 'broken' ? explainOutcome(verdict).lede : reason, { lines: true });
  return text.split('\n').map((line) => `  ${line}`);
}

/** The note names starvation only if that may be why the run has no result. */
function noteLines({ note = '', starvation }: RunVerdict): string[] {
  const lines = note === '' ? [] : readable(note, { lines: true }).split('\n');
  const how = starvation === undefined ? '' : describeStarvation(starvation);
  return note.includes(how) ? lines : [`the run was starved: ${readable(how)}`, ...lines];
}

/** What would let an inconclusive run meet its goals. */
export function adviceOnOpenGoals({ goals }: Pick<RunSummary, 'goals'>): string[] {
  const advice = openGoals(goals).flatMap(({ lack = '', advice }) => (lack.includes(advice) ? [] : advice));
  return [...new Set(advice)].map((line) => readable(line));
}

/** A line for each checker that has something to say. `--verbose` has one for every checker. */
function checkerParts(verdict: RunVerdict, verbose: boolean, colors: Colors): Part[] {
  // After a mistake of the module or its client program, or a failed start, the checkers only say that the run ended early.
  const cause = verdict.outcome === 'broken' && !verbose ? causeOfFailure(verdict.code) : undefined;
  const isMistake = cause === 'module' || cause === 'client' || cause === 'description' || cause === 'workload' || cause === 'target';
  if (isMistake || (cause === 'service' && verdict.ops.ok === 0)) return [];
  // Goals say what a pass would need.
  const isMoot = !verbose && verdict.outcome === 'violation';
  const all = Object.entries(verdict.results).filter(([name, result]) => !onlyMeasures(name, result) && !(isMoot && name === 'vacuity'));
  const told = all.filter(([, each]) => verbose || each.verdict !== 'valid' || each.reason !== undefined || summaryLines(each).length > 0);
  const titleOf = (name: string): string => (verbose ? titleOfChecker(name) : subjectOfChecker(name));
  const width = Math.max(0, ...told.map(([name]) => titleOf(name).length));
  const lines = told.flatMap(([name, result]) => {
    const why = onlyRepeats(name, result) ? undefined : checkerReason(verdict, name);
    const word = name === 'vacuity' && result.verdict === 'unknown' ? 'not met' : result.verdict;
    return [
      checkerLine({ title: titleOf(name).padEnd(width), word, why }, result, verbose, colors),
      ...summaryLines(result).map((line) => `      ${line}`),
      ...(verbose && result.verdict !== 'invalid' ? describeRules(result).map((line) => `      ${colors.dim(readable(line))}`) : []),
    ];
  });
  // A violation has no row to spare.
  return isMoot ? [block('detail', lines)] : [block('detail', lines), gap];
}

/** The findings stand above the checkers' lines, each with its title and message, and so do the last words of a node that crashed. */
function onlyRepeats(name: string, { verdict, reason, findings }: CheckerResult): boolean {
  const titles = [...new Set(findings.map(({ title }) => title))].join('; ');
  const messages = findings.map(({ message }) => message).join(' ');
  return verdict === 'invalid' && (name === 'crashes' || reason === titles || reason === messages);
}

interface CheckerTexts {
  readonly title: string;
  readonly word: string;
  readonly why: string | undefined;
}

function checkerLine({ title: name, word, why }: CheckerTexts, result: CheckerResult, verbose: boolean, colors: Colors): string {
  if (hasOnlyKnown(result)) {
    const doubt = result.undecided === undefined ? '' : `, but ${readable(result.undecided)}`;
    return `  ${colors.yellow(doubt === '' ? '!' : signs.unknown)} ${name}  only known findings${doubt}`;
  }
  const paint = { valid: colors.green, invalid: colors.red, unknown: colors.yellow }[result.verdict];
  const reason = why === undefined ? '' : `  ${colors.dim(brief(readable(why), charsShown(MESSAGE_CHARS_MAX, { verbose })))}`;
  return `  ${paint(signs[result.verdict])} ${name}  ${paint(word)}${reason}`;
}

function describeFaults(verdict: RunVerdict, verbose: boolean): string {
  const { outcome, faults, reason } = verdict;
  // A run that breaks in its set-up reports no faults, whatever its plan has.
  if (outcome === 'broken' && faults.length === 0) return 'none injected';
  const due = dueFaults(verdict);
  return due.length === 0 && reason !== undefined ? 'none before the run ended' : describeFaultStates(countFaultStates(due), verbose);
}
