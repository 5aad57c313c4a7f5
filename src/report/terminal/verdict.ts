import {
  type CheckerResult,
  describeExtent,
  hasOnlyKnown,
  isKnown,
  isSkipped,
  openGoals,
  type RunVerdict,
  type Verdict,
} from '../../core/index.ts';
import { findingsInOrder } from '../../findings/index.ts';
import {
  brief,
  causeOfFailure,
  checkerReason,
  countFaultStates,
  countRules,
  describeDowntime,
  describeDuration,
  describeFailedScenarios,
  describeFaultStates,
  describeFigures,
  describeOps,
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
  summaryLines,
  titleOfChecker,
  whySkipped,
} from '../words/index.ts';
import { overviewBlocks } from './overview.ts';
import { type Colors, charsShown, colorsOf, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';
import { allLines, type Block, block, fitScreen, gap, type Part } from './screen.ts';
import { commandBlocks, logLines, otherKindsBlock, storyParts } from './violation.ts';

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
  return `${outcomeWord(verdict, colors)}  ${name}: ${readable(explainOutcome(verdict).headline)}${suffix}`;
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
  const { outcome, results, ops } = verdict;
  const { verbose = false } = options;
  const overview = overviewRows(overviewOfRun(verdict), () => true);
  // The effects of a planted bug would look like bugs of the system, so only the report shows them.
  const story = verdict.expected === true ? [] : storyParts(verdict, options);
  const reached = Object.values(verdict.sometimes ?? {});
  const scenarios = (isSkipped(verdict) ? [whySkipped(verdict)] : describeFailedScenarios(verdict)).map((line) => readable(line));
  const sometimes = verbose && reached.length > 0 ? [`${reached.filter(Boolean).length} of ${reached.length} reached`] : [];
  return [
    ...(story.length > 0 ? story : [block('message', reasonLines(verdict)), block('log', logLines(verdict))]),
    gap,
    ...(story.length > 0 ? [otherKindsBlock(verdict, options)] : []),
    ...checkerParts(verdict, verbose, colorsOf(options)),
    block('detail', labeled('not checked', outcome === 'pass' ? describeUnchecked(results) : [])),
    block('count', labeled('operations', [`${describeOps(ops)} in ${describeDuration(verdict)}`])),
    block('count', labeled('faults', [describeFaults(verdict, verbose)])),
    block('notes', labeled('scenario', scenarios)),
    ...goalBlocks(verdict, overviewBlocks(overview, options)),
    block('detail', labeled('sometimes', sometimes)),
    block('detail', labeled('figures', describeFigures(results, verbose))),
    block('notes', labeled('levels', Object.values(results).flatMap(levelLines))),
    block('notes', labeled('note', noteLines(verdict))),
    block('detail', helpLines(outcome)),
    ...commandBlocks(verdict, options),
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

/** How far a pass went and what it leaves open, or what would let an inconclusive run meet its goals. */
function goalBlocks({ outcome, goals, faults }: RunVerdict, overview: readonly Block[]): Block[] {
  const extent = outcome === 'pass' ? describeExtent(faults, goals) : undefined;
  const advice =
    outcome === 'inconclusive' ? openGoals(goals).flatMap(({ lack = '', advice }) => (lack.includes(advice) ? [] : advice)) : [];
  const remedies = [...new Set(advice)].map((line) => readable(line));
  return [block('detail', labeled('tested', extent === undefined ? [] : [extent])), ...overview, block('detail', labeled('try', remedies))];
}

/** A line for each checker that has something to say, and one line for all others. */
function checkerParts(verdict: RunVerdict, verbose: boolean, colors: Colors): Part[] {
  // After a mistake of the module or its client program, or a failed start, the checkers only say that the run ended early.
  const cause = verdict.outcome === 'broken' && !verbose ? causeOfFailure(verdict.code) : undefined;
  const isMistake = cause === 'module' || cause === 'client' || cause === 'description' || cause === 'target';
  if (isMistake || (cause === 'service' && verdict.ops.ok === 0)) return [];
  // Goals say what a pass would need.
  const isMoot = !verbose && verdict.outcome === 'violation';
  const all = Object.entries(verdict.results).filter(([name, result]) => !onlyMeasures(name, result) && !(isMoot && name === 'vacuity'));
  const told = all.filter(([, each]) => verbose || each.verdict !== 'valid' || each.reason !== undefined || summaryLines(each).length > 0);
  const width = Math.max(0, ...told.map(([name]) => titleOfChecker(name).length));
  const quiet = all.filter((entry) => !told.includes(entry)).map(([name, result]) => `${titleOfChecker(name)}${ruleShare(result)}`);
  const lines = told.flatMap(([name, result]) => [
    checkerLine(
      titleOfChecker(name).padEnd(width),
      result,
      onlyRepeats(name, result) ? undefined : checkerReason(verdict, name),
      verbose,
      colors,
    ),
    ...summaryLines(result).map((line) => `      ${line}`),
    ...(verbose && result.verdict !== 'invalid' ? describeRules(result).map((line) => `      ${colors.dim(readable(line))}`) : []),
  ]);
  const quietLine = labeled(verdict.outcome === 'pass' ? 'checked' : 'no finding', quiet.length === 0 ? [] : [readable(quiet.join(', '))]);
  // A violation has no row to spare.
  const separator: Part[] = lines.length > 0 && !isMoot ? [gap] : [];
  return [block('detail', lines), ...separator, block('detail', quietLine)];
}

/** The findings stand above the checkers' lines, each with its title and message, and so do the last words of a node that crashed. */
function onlyRepeats(name: string, { verdict, reason, findings }: CheckerResult): boolean {
  const titles = [...new Set(findings.map(({ title }) => title))].join('; ');
  const messages = findings.map(({ message }) => message).join(' ');
  return verdict === 'invalid' && (name === 'crashes' || reason === titles || reason === messages);
}

/** A rule that was never evaluated limits what a pass means. */
function ruleShare(result: CheckerResult): string {
  return Object.keys(result.notEvaluated ?? {}).length === 0 ? '' : ` (${countRules(result)})`;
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

function describeFaults(verdict: RunVerdict, verbose: boolean): string {
  const { outcome, faults, reason } = verdict;
  // A run that breaks in its set-up reports no faults, whatever its plan has.
  if (outcome === 'broken' && faults.length === 0) return 'none injected';
  const due = dueFaults(verdict);
  return due.length === 0 && reason !== undefined ? 'none before the run ended' : describeFaultStates(countFaultStates(due), verbose);
}
