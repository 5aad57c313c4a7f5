import {
  type CampaignSummary,
  describeExtent,
  type FaultReport,
  type GateResult,
  type GateState,
  isKnown,
  isOverAllRuns,
  keyOfClass,
  type RunSummary,
  type SometimesCount,
} from '../../core/index.ts';
import { groupRuns, type RunGroup, textAfterTitle } from '../campaign/index.ts';
import {
  brief,
  bugNotFound,
  type CampaignDocument,
  compareToLimit,
  countRuns,
  describeAnswers,
  describeCampaign,
  describeFailedScenarios,
  describeRepeats,
  describeSometimes,
  explainRun,
  failedLimits,
  failedNodeLines,
  firstSentences,
  formatCount,
  nameLimit,
  nameRun,
  oneLine,
  openingOfFailure,
  outcomeTitle,
  overviewRows,
  plural,
  type RunState,
  readable,
  runStates,
  stateOfRun,
  sumOfCounts,
  withoutHeadline,
} from '../words/index.ts';
import { overviewBlocks } from './overview.ts';
import { type Colors, charsShown, colorsOf, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';
import { scenarioLineFormat } from './scenarios.ts';
import { allLines, type Block, block, fitScreen, gap, type Part } from './screen.ts';
import { commandBlocks, otherKindsBlock, storyPartsOfRun } from './violation.ts';

/** Limits of the summary. A CI system shows the end of a job's log first, so it is short, whatever the outcome. */
const REASONS_MAX = 3;
const FINDINGS_MAX = 3;
const TEXT_LINES_MAX = 14;
const LIMITS_MAX = 4;
/** These lines stand above the summary. */
const SCENARIO_LINES_MAX = 200;

const SENTENCE_CHARS_MAX = 600;
const TEXT_CHARS_MAX = 360;
const LOG_LINE_CHARS_MAX = 200;
const NOTE_CHARS_MAX = 240;

const countTexts: Readonly<Record<RunState, (count: number) => string>> = {
  violation: (count) => `${formatCount(count)} with a violation`,
  broken: (count) => `${formatCount(count)} broken`,
  inconclusive: (count) => `${formatCount(count)} inconclusive`,
  expected: (count) => `${formatCount(count)} that found the expected bug`,
  pass: (count) => `${formatCount(count)} pass`,
  skipped: (count) => `${formatCount(count)} skipped`,
};

/**
 * The summary of several runs at the end of a job's log: first the outcome, then each different finding once, with the first run that shows
 * it and the command that repeats this run, then the limits that do not hold.
 */
export function formatRuns(document: CampaignDocument, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { summary, reasons, page } = document;
  const { gate = [], shard, outcome } = summary;
  const counts = countRuns(document);
  const states = runStates.flatMap((state) => (counts[state] === 0 ? [] : [countTexts[state](counts[state])]));
  const { word, sentence } = summarizeCampaignOutcome(document);
  const limits = limitLines(gate, colors, document);
  // The longest outage may be in a run that is only counted.
  const faults = document.beyond === undefined ? summary.runs.flatMap((run) => run.faults) : [];
  // These scenarios have their own lines, with the remedies.
  const listed = new Set(summary.runs.flatMap(({ onlyScenario }) => onlyScenario?.name ?? []));
  const goals = summary.goals?.filter(({ scenario = '' }) => !listed.has(scenario)) ?? [];
  const shown = shownRuns(document);
  const chars = charsShown(SENTENCE_CHARS_MAX, options);
  const otherReasons = reasons.slice(0, REASONS_MAX).filter((reason) => !sentence.endsWith(reason));
  const ofShard = shard === undefined ? '' : ` (shard ${shard})`;
  const parts: Part[] = [
    block('headline', [`${paintOutcome(outcome, colors, word)}  ${brief(readable(oneLine(sentence)), chars)}`]),
    block('notes', [
      ...otherReasons.map((reason) => `  ${colors.yellow(brief(readable(oneLine(reason)), chars))}`),
      ...(reasons.length > REASONS_MAX ? [`  and ${plural(reasons.length - REASONS_MAX, 'more reason')} like these`] : []),
    ]),
    ...findingParts(document, colors, options),
    gap,
    block('limits', limits),
    gap,
    block(
      'count',
      labeled('runs', [`${formatCount(sumOfCounts(counts))}${states.length === 0 ? '' : `: ${states.join(', ')}`}${ofShard}`]),
    ),
    ...testedBlocks({ ...summary, goals }, faults, options, shown),
    block('detail', [...sometimesLine(summary.sometimes, options), ...helpLines(outcome)]),
    block('command', commandForLimit(document, colors)),
    ...(document.rerun ?? []).map((command) => block('command', [`  run missing ${colors.bold(readable(command))}`])),
    block('command', page === undefined ? [] : [pageLine(page, colors)]),
    ...shown.slice(0, 1).flatMap((run) => commandBlocks(run, options)),
  ];
  return `${(outcome === 'violation' ? fitScreen(parts, options) : allLines(parts)).join('\n')}\n`;
}

/** A line for each run of a single scenario, for an output that has not shown these runs as they ended. Empty if there are none. */
export function formatScenarioRuns(runs: readonly RunSummary[], options: TerminalOptions = {}): string {
  const all = runs.filter(({ onlyScenario }) => onlyScenario !== undefined);
  const lines = all.slice(0, SCENARIO_LINES_MAX).map(scenarioLineFormat(all, options));
  if (all.length > lines.length) lines.push(`and ${plural(all.length - lines.length, 'more run')}`);
  return lines.length === 0 ? '' : `${lines.join('\n')}\n\n`;
}

/** The line about `sometimes` assertions, for `--verbose`; the campaign's page always has them. */
export function sometimesLine(counts: readonly SometimesCount[] | undefined, { verbose }: TerminalOptions): string[] {
  return verbose !== true || counts === undefined || counts.length === 0 ? [] : [`  sometimes   ${readable(describeSometimes(counts))}`];
}

/** The line with the path of the campaign's page. */
export function pageLine(page: string, colors: Colors): string {
  return `  all runs    ${colors.underline(readable(page))}`;
}

/** The first word and sentence of the summary. Findings and limits are listed below, so the sentence only counts them. */
function summarizeCampaignOutcome(document: CampaignDocument): { readonly word: string; readonly sentence: string } {
  const { summary } = document;
  const { outcome, runs, gate = [], violated } = summary;
  const word = outcomeTitle(summary).toUpperCase();
  const counts = countRuns(document);
  const count = counts[outcome];
  const total = sumOfCounts(counts) - counts.skipped;
  const share = `${formatCount(count)} of ${plural(total, 'run')}`;
  // An error outside of all runs is not among the findings below, so it is described here.
  if (outcome === 'pass' || (outcome === 'broken' && count === 0)) return { word, sentence: describeCampaign(document) };
  if (violated === 'limit') {
    const failed = failedLimits(gate);
    const [control] = failed.filter(({ limit }) => limit === 'expected-violation');
    if (control !== undefined) return { word, sentence: bugNotFound(control) };
    const limits = `${plural(failed.length, 'limit')} of the gate ${failed.length === 1 ? 'does' : 'do'} not hold`;
    return { word, sentence: `${describeAnswers(summary)}, but ${limits}` };
  }
  switch (outcome) {
    case 'violation':
      return { word, sentence: `${describeViolations(runs, count)}${total === 1 ? '' : ` in ${share}`}` };
    case 'broken':
      return {
        word,
        sentence: `${openingOfFailure(summary.error?.code)}${total === 1 ? '' : ` in ${share}`}, so there is no result`,
      };
    case 'inconclusive':
      return { word, sentence: describeCampaign(document) };
    default:
      return outcome satisfies never;
  }
}

/** In as few words as possible, what is true of all these runs. */
function describeViolations(runs: readonly RunSummary[], count: number): string {
  const violating = runs.filter((run) => stateOfRun(run) === 'violation');
  const has = ({ leading, findings = [] }: RunSummary, rule: string): boolean =>
    leading?.rule === rule || findings.some((finding) => finding.rule === rule && !isKnown(finding));
  const allHave = (rule: string): boolean => violating.length === count && violating.every((run) => has(run, rule));
  if (allHave('not-linearizable')) return 'Your service gave wrong answers';
  return allHave('node-died') ? 'Your service crashed' : 'Your service violated a guarantee';
}

/** The runs whose leading finding `findingParts` shows. */
function shownRuns(document: CampaignDocument): RunSummary[] {
  const groups = groupRuns(document).filter(({ state }) => state === 'violation');
  return groups.slice(0, FINDINGS_MAX).flatMap(({ runs }) => runs.slice(0, 1));
}

/** Each different finding once, the worst first and with its explanation; the others have only a title and a command. */
function findingParts(document: CampaignDocument, colors: Colors, options: TerminalOptions): Part[] {
  const { runs, outcome } = document.summary;
  // Expected violations are only counted. If the campaign passes, the same holds for runs of a control that found nothing.
  const groups = groupRuns(document).filter(({ state }) => state !== 'expected' && outcome !== 'pass');
  const repeatOf = describeRepeats(runs);
  const parts = groups.slice(0, FINDINGS_MAX).flatMap((group, i): Part[] => {
    const [first] = group.runs;
    if (first === undefined) return [];
    const more = group.count === 1 ? '' : `, and the same in ${plural(group.count - 1, 'more run')}`;
    const seen = `${readable(`${nameRun(first)}${repeatOf(first)}`)}${more}`;
    const title = colors.red(readable(group.title));
    if (i > 0) {
      const other = block('otherRun', [`  ${title} (${seen})`, ...labeled('again', [colors.bold(readable(first.reproduce))])]);
      return i === 1 ? [gap, other] : [other];
    }
    const scenarios = describeFailedScenarios(first).map((line) => readable(line));
    return [
      gap,
      block('headline', [`  ${title}`, ...labeled('first seen', [seen])]),
      block('notes', labeled('scenario', scenarios)),
      ...storyPartsOfRun(first, textLines(group, first, options), options),
      // Those of a violation end the summary.
      ...(group.state === 'violation' ? [] : commandBlocks(first, options)),
    ];
  });
  if (groups.length <= FINDINGS_MAX) return parts;
  return [...parts, block('count', [`  and ${plural(groups.length - FINDINGS_MAX, 'more kind')} of findings`])];
}

/** The reason for a run's outcome. The log lines of a node stay separate lines; if there are too many, those in the middle are left out. */
function textLines({ title, state }: RunGroup, run: RunSummary, options: TerminalOptions): string[] {
  const text =
    state === 'violation' ? withoutHeadline(run.explanation ?? '', title) : textAfterTitle(title, run.explanation ?? explainRun(run));
  const log = failedNodeLines({ failedNodes: run.failedNodes?.slice(0, 1) ?? [] });
  const lines = readable([text, ...log].join('\n'), { lines: true })
    .split('\n')
    .filter((line) => line.trim() !== '');
  if (lines.length === 1) return lines.map((line) => firstSentences(line, charsShown(TEXT_CHARS_MAX, options)));
  const shown =
    lines.length <= TEXT_LINES_MAX
      ? lines
      : [...lines.slice(0, 1), `(${lines.length - TEXT_LINES_MAX + 1} lines left out)`, ...lines.slice(2 - TEXT_LINES_MAX)];
  return shown.map((line, i) => brief(line, i === 0 ? charsShown(TEXT_CHARS_MAX, options) : LOG_LINE_CHARS_MAX));
}

const signs: Readonly<Record<GateState, string>> = { met: '✓', failed: '✗', unmeasured: '?', deferred: '-' };

/**
 * A line for each limit that does not hold or could not be measured: the measured value, the allowed value and the file that sets it. The
 * other limits are counted. `no-violation` is left out, because the findings show it.
 */
export function limitLines(gate: readonly GateResult[], colors: Colors, document?: CampaignDocument): string[] {
  const limits = gate.filter(({ limit }) => limit !== 'no-violation');
  const inState = (state: GateState): readonly GateResult[] => limits.filter((result) => result.state === state);
  // If runs broke or were stopped at a violation, nothing could be measured, and the outcome above already explains this.
  const isCutShort = document?.summary.outcome === 'broken' || document?.summary.violated === 'property';
  const wrong = [...inState('failed'), ...(isCutShort ? [] : inState('unmeasured'))];
  const shown = wrong.slice(0, LIMITS_MAX);
  const names = shown.map((result) => readable(nameLimit(result)));
  const width = Math.max(0, ...names.map(({ length }) => length));
  const met = inState('met').length;
  const deferred = inState('deferred').length;
  const unmeasured = isCutShort ? inState('unmeasured').length : 0;
  const others = [
    ...(unmeasured === 0 ? [] : [`${plural(unmeasured, 'limit')} not measured`]),
    ...(met === 0
      ? []
      : [
          wrong.length > 0 && met === 1
            ? 'the other limit holds'
            : `${wrong.length === 0 ? '' : 'the other '}${plural(met, 'limit')} ${met === 1 ? 'holds' : 'hold'}`,
        ]),
    // `merge` itself leaves them to the parts that are missing.
    ...(deferred === 0
      ? []
      : [`${plural(deferred, 'limit')} left to ${document?.rerun === undefined ? '`faultline merge`' : 'the missing parts'}`]),
  ];
  // A green sign below a violation would look like a pass.
  const sign = document === undefined || document.summary.outcome === 'pass' ? colors.green(signs.met) : signs.deferred;
  return [
    ...shown.map((result, i) => {
      const { state, note } = result;
      const [measured, allowed] = compareToLimit(result);
      const paint = state === 'failed' ? colors.red : colors.yellow;
      const file = limitSourceFile(result, document);
      const noteText = note === undefined ? '' : `  ${colors.dim(brief(readable(note), NOTE_CHARS_MAX))}`;
      return `  ${paint(signs[state])} ${(names[i] ?? '').padEnd(width)}  ${paint(readable(measured === 'nothing' ? 'not measured' : measured))}, ${readable(allowed)}${file === undefined ? '' : ` by ${readable(file)}`}${noteText}`;
    }),
    ...(wrong.length > shown.length ? [`  and ${plural(wrong.length - shown.length, 'more limit')} like these`] : []),
    ...(others.length === 0 ? [] : [`  ${met === 0 ? signs.deferred : sign} ${others.join('; ')}`]),
  ];
}

/** The file that sets the limit: the baseline, or the suite. */
function limitSourceFile({ limit, entry }: GateResult, document: CampaignDocument | undefined): string | undefined {
  if (!limit.startsWith('baseline-')) return document?.file;
  return document?.entries?.find(({ name }) => name === entry)?.limits?.baseline?.file;
}

/**
 * The command for a campaign in which only a limit does not hold, so that no finding has a command. It repeats the run that the first such
 * limit names, else the first run of its entry.
 */
function commandForLimit({ summary: { gate = [], runs, violated } }: CampaignDocument, colors: Colors): string[] {
  const [failed] = failedLimits(gate);
  if (violated !== 'limit' || failed === undefined) return [];
  const ofEntry = runs.filter(({ plan }) => failed.entry === undefined || plan === failed.entry);
  const named = ofEntry.find(({ seed }) => new RegExp(`\\bseed ${seed}\\b`).test(failed.note ?? '')) ?? ofEntry[0];
  if (named === undefined) return [];
  // These limits are measured over all runs of an entry, so the command repeats all of them.
  const again = isOverAllRuns(failed.limit)
    ? named.reproduce.replace(/ --seed[ =]\S+/, '').replace(/ seed \d+\$'$/, " '")
    : named.reproduce;
  return [`  again       ${colors.bold(readable(again))}`];
}

/** The overview of a campaign, and how far it went if it has passed. The leading findings of `shown` stand elsewhere. */
export function testedBlocks(
  summary: Pick<CampaignSummary, 'outcome' | 'goals' | 'findings' | 'unmatched' | 'notTested' | 'downtime' | 'unsentCount'>,
  faults: readonly FaultReport[],
  options: TerminalOptions,
  shown: readonly RunSummary[] = [],
): Block[] {
  const [first] = shown;
  const verdict = first?.outcome === 'violation' ? options.verdictOf?.(first) : undefined;
  const told = [...(verdict?.findings ?? []), ...shown.flatMap(({ findings = [] }) => findings.slice(0, 1))].map(keyOfClass);
  const rows = overviewRows(summary, (finding) => told.includes(keyOfClass(finding)));
  const consequences = verdict === undefined ? [] : [otherKindsBlock(verdict, options)];
  if (summary.outcome !== 'pass') return [...consequences, ...overviewBlocks(rows, options)];
  const extent = describeExtent(faults, summary.goals);
  return [
    block('detail', labeled('tested', extent === undefined ? [] : [brief(readable(extent), charsShown(SENTENCE_CHARS_MAX, options))])),
    ...overviewBlocks(rows, options),
  ];
}
