import {
  type CampaignSummary,
  type DistinctFinding,
  describeExtent,
  type FaultReport,
  type FindingStory,
  isKnown,
  isOverAllRuns,
  keyOfClass,
  type RunSummary,
  type SometimesCount,
} from '../../core/index.ts';
import { failingProblems, type Problem } from '../result/index.ts';
import {
  brief,
  bugNotFound,
  type CampaignDocument,
  countRuns,
  describeAnswers,
  describeCampaign,
  describeFailedScenarios,
  describeLoadFigures,
  describeSometimes,
  failedLimits,
  firstSentences,
  formatCount,
  type Overview,
  oneLine,
  openingOfFailure,
  outcomeTitle,
  overviewOfCampaign,
  overviewRows,
  plural,
  type RunState,
  readable,
  runStates,
  stateOfRun,
  sumOfCounts,
} from '../words/index.ts';
import { gateBlocks } from './gate.ts';
import { overviewBlocks } from './overview.ts';
import { type Colors, charsShown, colorsOf, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';
import { scenarioLineFormat } from './scenarios.ts';
import { allLines, type Block, block, fitScreen, gap, type Part } from './screen.ts';
import { adviceOnOpenGoals } from './verdict.ts';
import { commandBlocks, furtherStoryParts, relatedBlock, storyParts } from './violation.ts';

/** Limits of the summary. A CI system shows the end of a job's log first, so it is short, whatever the outcome. */
const REASONS_MAX = 3;
const PROBLEMS_MAX = 3;
const TEXT_LINES_MAX = 14;
/** These lines stand above the summary. */
const SCENARIO_LINES_MAX = 200;

const SENTENCE_CHARS_MAX = 600;
const TEXT_CHARS_MAX = 360;
const LOG_LINE_CHARS_MAX = 200;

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
  // The longest outage may be in a run that is only counted.
  const faults = document.beyond === undefined ? summary.runs.flatMap((run) => run.faults) : [];
  const problems = failingProblems(document);
  const told = problems.slice(0, PROBLEMS_MAX).flatMap(({ findings }) => findings.flat());
  const only = sumOfCounts(counts) === 1 ? summary.runs[0] : undefined;
  const [first] = problems;
  const chars = charsShown(SENTENCE_CHARS_MAX, options);
  const otherReasons = reasons.slice(0, REASONS_MAX).filter((reason) => !sentence.endsWith(reason));
  const ofShard = shard === undefined ? '' : ` (shard ${shard})`;
  const parts: Part[] = [
    block('headline', [`${paintOutcome(outcome, colors, word)}  ${brief(readable(oneLine(sentence)), chars)}`]),
    block('notes', [
      ...otherReasons.map((reason) => `  ${colors.yellow(brief(readable(oneLine(reason)), chars))}`),
      ...(reasons.length > REASONS_MAX ? [`  and ${plural(reasons.length - REASONS_MAX, 'more reason')} like these`] : []),
    ]),
    ...problemParts(problems, options),
    gap,
    ...gateBlocks(gate, options, document),
    gap,
    block(
      'count',
      labeled('runs', [`${formatCount(sumOfCounts(counts))}${states.length === 0 ? '' : `: ${states.join(', ')}`}${ofShard}`]),
    ),
    block('count', labeled('load', only === undefined ? [] : [describeLoadFigures(only)])),
    ...testedBlocks({ ...summary, ...overviewOfCampaign(document) }, faults, options, told),
    block('detail', [...sometimesLine(summary.sometimes, options), ...helpLines(outcome)]),
    ...(document.rerun ?? []).map((command) => block('command', [`  run missing ${colors.bold(readable(command))}`])),
    block('command', page === undefined ? [] : [pageLine(page, colors)]),
    ...(first?.state === 'violation' ? commandBlocks(first.run, options) : []),
    ...(first === undefined && only !== undefined ? commandBlocks(only, options) : [block('command', commandForLimit(document, colors))]),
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

/** Each problem once, the worst first and in full. The others have their headline, their command, and their explanation if there is room. */
function problemParts(problems: readonly Problem[], options: TerminalOptions): Part[] {
  const colors = colorsOf(options);
  const parts = problems.slice(0, PROBLEMS_MAX).flatMap((problem, i): Part[] => {
    const { run, state, title, seenIn, related } = problem;
    const story = run.stories === undefined ? shortened(problem.story, options) : problem.story;
    if (i > 0) {
      const again = block('furtherCommand', labeled('again', [colors.bold(readable(run.reproduce))]));
      const told = state === 'violation' ? story : { ...story, text: [], log: [] };
      return [...furtherStoryParts(told, options, ` (${readable(seenIn)})`), relatedBlock(related, options), again];
    }
    const scenarios = describeFailedScenarios(run).map((line) => readable(line));
    return [
      gap,
      block('headline', [
        `  ${colors.red(readable(state === 'violation' ? story.headline : title))}`,
        ...labeled('seen in', [readable(seenIn)]),
      ]),
      block('notes', labeled('scenario', scenarios)),
      ...storyParts(story, options, run.stories === undefined ? 'log' : 'message'),
      gap,
      relatedBlock(related, options),
      block('notes', labeled('try', state === 'inconclusive' ? [...new Set([...problem.runs.keys()].flatMap(adviceOnOpenGoals))] : [])),
      // Those of a violation end the summary.
      ...(state === 'violation' ? [] : commandBlocks(run, options)),
    ];
  });
  if (problems.length <= PROBLEMS_MAX) return parts;
  return [...parts, block('count', [`  and ${plural(problems.length - PROBLEMS_MAX, 'more kind')} of findings`])];
}

/** The text of a summary has no bound. The log lines of a node stay separate lines; if there are too many, those in the middle are left out. */
function shortened(story: FindingStory, options: TerminalOptions): FindingStory {
  const lines = readable([...story.text, ...story.log].join('\n'), { lines: true })
    .split('\n')
    .filter((line) => line.trim() !== '');
  const chars = charsShown(TEXT_CHARS_MAX, options);
  if (lines.length === 1) return { ...story, text: lines.map((line) => firstSentences(line, chars)), log: [] };
  const shown =
    lines.length <= TEXT_LINES_MAX
      ? lines
      : [...lines.slice(0, 1), `(${lines.length - TEXT_LINES_MAX + 1} lines left out)`, ...lines.slice(2 - TEXT_LINES_MAX)];
  return { ...story, text: [shown.map((line, i) => brief(line, i === 0 ? chars : LOG_LINE_CHARS_MAX)).join('\n')], log: [] };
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

/** The overview of a campaign, without the findings that are `told` elsewhere. `--verbose` adds how far a pass went. */
export function testedBlocks(
  summary: Overview & Pick<CampaignSummary, 'outcome' | 'goals'>,
  faults: readonly FaultReport[],
  options: TerminalOptions,
  told: readonly DistinctFinding[],
): Block[] {
  const keys = new Set(told.map(keyOfClass));
  const rows = overviewRows(summary, (finding) => keys.has(keyOfClass(finding)));
  const extent = options.verbose === true && summary.outcome === 'pass' ? describeExtent(faults, summary.goals) : undefined;
  return [block('detail', labeled('tested', extent === undefined ? [] : [readable(extent)])), ...overviewBlocks(rows, options)];
}
