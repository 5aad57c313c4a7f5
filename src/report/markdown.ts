/** A campaign as Markdown, for a step summary or a comment: the verdict, each problem once, the gate, and the scenarios or runs. */
import type { Downtime, Explanation, GateResult, GateState, RunSummary } from '../core/index.ts';
import { keyOfClass } from '../core/index.ts';
import {
  describeTime,
  failingProblems,
  numberSteps,
  type PlayedScenario,
  type Problem,
  playedScenarios,
  problemCommands,
  statesOfScenarios,
  titleOfHarm,
} from './result/index.ts';
import {
  brief,
  type CampaignDocument,
  countFaultStates,
  countRuns,
  describeCampaign,
  describeDowntime,
  describeFaultStates,
  describeLoadFigures,
  describeOps,
  describeRepeats,
  describeScenarioRun,
  describeSometimes,
  downtimeOfRun,
  dueFaults,
  formatCount,
  formatDowntime,
  formatDuration,
  groupBy,
  nameLimit,
  nameRun,
  nameScenarioEntry,
  type OverviewRow,
  oneLine,
  outcomeTitle,
  overviewOfCampaign,
  overviewRows,
  plural,
  type RunState,
  readable,
  renewCommands,
  runStates,
  stateOfRun,
  sumOfCounts,
} from './words/index.ts';

const RUNS_MAX = 100;
const LIMITS_MAX = 100;
const PROBLEMS_MAX = 20;
/** A problem lists its possible consequences up to this length, so that a summary of one bug is read in two minutes. */
const PROBLEM_WORDS_MAX = 290;
const EXPLANATION_CHARS_MAX = 2000;

const signs: Readonly<Record<RunState, string>> = {
  pass: '✅',
  expected: '✅',
  violation: '❌',
  inconclusive: '❔',
  broken: '💥',
  skipped: '➖',
};
const stateWords: Readonly<Record<RunState, string>> = {
  pass: 'passed',
  expected: 'passed',
  violation: 'failed',
  inconclusive: 'inconclusive',
  broken: 'broken',
  skipped: 'not judged',
};
const gateSigns: Readonly<Record<GateState, string>> = { met: '✅', failed: '❌', unmeasured: '❔', deferred: '⏳' };

export function renderMarkdown(document: CampaignDocument): string {
  const { summary, suite, reasons, rerun = [], page } = document;
  const { gate = [], error, exitCode, shard, sometimes, runs } = summary;
  const all = failingProblems(document);
  const problems = all.slice(0, PROBLEMS_MAX);
  const told = new Set(problems.flatMap(({ findings }) => findings.flat().map(keyOfClass)));
  const part = shard === undefined ? '' : `, shard ${shard}`;
  const parts = [
    `## ${exitCode === 0 ? '✅' : '❌'} Faultline: ${escapeMarkdown(suite)}${part}: ${outcomeTitle(summary).toUpperCase()}`,
    escapeMarkdown(describeCampaign(document, false)),
    ...reasons.map((reason) => `- ${escapeMarkdown(brief(reason, EXPLANATION_CHARS_MAX))}`),
    ...(problems.length < 2 ? [] : [problems.map(contentsLine).join('\n')]),
    ...(rerun.length === 0 ? [] : ['To run what is missing:', codeBlock(rerun.join('\n'))]),
    ...(error === undefined || runs.length > 0 ? [] : [codeBlock([error.at ?? [], error.message].flat().join('\n'))]),
    ...problems.flatMap(problemSection),
    ...(all.length > problems.length ? [`And ${plural(all.length - problems.length, 'more kind')} of findings.`] : []),
    ...gateSection(gate),
    ...scenarioSection(document),
    ...runSection(document),
    ...overviewRows(overviewOfCampaign(document), (finding) => told.has(keyOfClass(finding))).flatMap(overviewSection),
    ...(sometimes === undefined || exitCode === 1 ? [] : [folded('Sometimes assertions', escapeMarkdown(describeSometimes(sometimes)))]),
    ...(page === undefined ? [] : [`All runs on one page: ${escapeMarkdown(page)}`]),
  ];
  return `${parts.join('\n\n')}\n`;
}

/** With several problems, a list of them fits on the first screen, while their stories do not. */
function contentsLine({ state, title, story }: Problem): string {
  const names = (story.scenarios ?? []).map(({ name }) => name).join(' or ');
  return `- ${signs[state]} ${escapeMarkdown(names === '' ? title : `${title} (${names})`)}`;
}

function problemSection(problem: Problem): string[] {
  const { state, title, story, seenIn, related } = problem;
  const { harm, log } = story;
  const time = describeTime(story);
  const told = [
    `### ${signs[state]} ${escapeMarkdown(oneLine(state === 'violation' ? story.headline : title))}`,
    escapeMarkdown(time === undefined ? `In ${seenIn}.` : `In ${seenIn}: ${time}.`),
    ...explanationParts(story),
    ...(harm === undefined ? [] : [`**${escapeMarkdown(oneLine(titleOfHarm(harm, story)))}**`, ...explanationParts(harm)]),
    ...(log.length === 0 ? [] : [codeBlock(log.join('\n'))]),
  ];
  const commands = commandBlock(problem);
  return [...told, ...consequenceParts(related, PROBLEM_WORDS_MAX - countWords([...told, commands])), commands];
}

/** Those that have no room are counted. */
function consequenceParts(related: Problem['related'], roomInWords: number): string[] {
  if (related.length === 0) return [];
  const lines = related.map(({ headline }) => `- ${escapeMarkdown(oneLine(headline))}`);
  const firstLeftOut = lines.findIndex((_, i) => countWords(lines.slice(0, i + 1)) > roomInWords);
  if (firstLeftOut === -1) return ['Possible consequences:', lines.join('\n')];
  if (firstLeftOut === 0) return [`Possible consequences: ${plural(related.length, 'kind')} of findings.`];
  const rest = `- and ${plural(related.length - firstLeftOut, 'more kind')}`;
  return ['Possible consequences:', [...lines.slice(0, firstLeftOut), rest].join('\n')];
}

function countWords(texts: readonly string[]): number {
  return texts.join(' ').match(/\S+/g)?.length ?? 0;
}

/** The path of the report, and the commands. */
function commandBlock(problem: Pick<Problem, 'run' | 'position'>): string {
  const { dir, noReport } = problem.run;
  const report = dir === undefined || noReport === true ? [] : [`# ${dir}/report.html`];
  const commands = problemCommands(problem).flatMap(({ label, command }, i) => (i === 0 ? [command] : [`# ${label}`, command]));
  return codeBlock([...report, ...commands].join('\n'));
}

function explanationParts({ steps, text }: Explanation): string[] {
  const lines = numberSteps(
    steps.map((step) => (typeof step === 'string' ? escapeMarkdown(step) : { unnumbered: `\n${escapeMarkdown(step.unnumbered)}\n` })),
  );
  const paragraphs = text.map((paragraph) => escapeMarkdown(brief(paragraph, EXPLANATION_CHARS_MAX)));
  return lines.length === 0 ? paragraphs : [lines.join('\n'), ...paragraphs];
}

function overviewSection({ label, lines: all, briefly: lines = all }: OverviewRow): string[] {
  // Entries are of use only if all are there, so a long list is left to the command before it.
  if (label === 'to accept') return [`**${label}**:`, codeBlock((lines.length < all.length ? all.slice(0, 1) : all).join('\n'))];
  if (label === 'downtime') return [`**${label}**: ${escapeMarkdown(lines.join('; '))}`];
  return [`**${label}**`, lines.map((line) => `- ${escapeMarkdown(line)}`).join('\n')];
}

/** The findings above are all that the limit `no-violation` says. */
function gateSection(gate: readonly GateResult[]): string[] {
  const limits = gate.filter(({ limit }) => limit !== 'no-violation');
  const rows = limits.slice(0, LIMITS_MAX).map((result) => {
    const { state, measured, allowed, note = '' } = result;
    return [gateSigns[state], nameLimit(result), measured, allowed, brief(note, EXPLANATION_CHARS_MAX)];
  });
  const renewals = renewCommands(gate).flatMap(({ label, command }) => [`${label}:`, codeBlock(command)]);
  return limits.length === 0 ? [] : ['### Gate', table(['', 'limit', 'measured', 'allowed', ''], rows, limits.length), ...renewals];
}

/** A scenario of a run, or a run of a single scenario. */
interface ScenarioCase {
  readonly name: string;
  readonly state: RunState;
  readonly cells: readonly [time: string, downtime: string, remark: string];
}

/** Below a finding, only those that went wrong are named. Otherwise each has a row with its figures. */
function scenarioSection({ summary: { runs, violated } }: CampaignDocument): string[] {
  const cases =
    runs.length === 1 && runs[0]?.onlyScenario === undefined ? runs.flatMap(playedScenarios).map(caseOfScenario) : casesOfRuns(runs);
  if (cases.length === 0) return [];
  const worstFirst = cases.toSorted((a, b) => runStates.indexOf(a.state) - runStates.indexOf(b.state));
  if (violated === 'limit' || !cases.some(({ state }) => state === 'violation')) {
    const rows = worstFirst.slice(0, RUNS_MAX).map(({ name, state, cells }) => [signs[state], name, ...cells]);
    return ['### Scenarios', table(['', 'scenario', 'time', 'downtime', ''], rows, cases.length)];
  }
  const lines = [...groupBy(worstFirst, ({ state }) => stateWords[state])].map(([word, same]) => {
    const state = same[0]?.state ?? 'pass';
    const count = `- ${signs[state]} ${formatCount(same.length)} ${word}`;
    if (word === stateWords.pass || word === stateWords.skipped) return count;
    const names = same.slice(0, RUNS_MAX).map(({ name }) => name);
    return `${count}: ${escapeMarkdown(names.join(', '))}${same.length > names.length ? ', …' : ''}`;
  });
  return ['### Scenarios', lines.join('\n')];
}

function caseOfScenario({ name, outcome, durationMs, downtime, remark = '' }: PlayedScenario): ScenarioCase {
  return {
    name,
    state: statesOfScenarios[outcome],
    cells: [durationMs ? formatDuration(durationMs) : '', downtime ? formatDowntime(downtime) : '', remark],
  };
}

function casesOfRuns(all: readonly RunSummary[]): ScenarioCase[] {
  const runs = all.filter(({ onlyScenario }) => onlyScenario !== undefined);
  const repeatOf = describeRepeats(runs);
  const hasOneRunEach = new Set(runs.map(nameScenarioEntry)).size === runs.length;
  return runs.map((run) => {
    const state = stateOfRun(run);
    const time = state === 'skipped' || run.durationMs === undefined ? '' : formatDuration(run.durationMs);
    const name = hasOneRunEach ? nameScenarioEntry(run) : `${nameScenarioEntry(run)} seed ${run.seed}${repeatOf(run)}`;
    return { name, state, cells: [time, downtimeCell(run, formatDowntime), brief(describeScenarioRun(run), EXPLANATION_CHARS_MAX)] };
  });
}

/** The runs that are no single scenarios. */
function runSection(document: CampaignDocument): string[] {
  const { runs: all } = document.summary;
  const runs = all.filter(({ onlyScenario }) => onlyScenario === undefined);
  const count = sumOfCounts(countRuns(document)) - (all.length - runs.length);
  const [only] = runs;
  if (only === undefined) return [];
  if (count === 1 && all.length === 1) return onlyRunParts(only);
  const repeatOf = describeRepeats(runs);
  const worstFirst = runs.toSorted((a, b) => runStates.indexOf(stateOfRun(a)) - runStates.indexOf(stateOfRun(b)));
  const rows = worstFirst.slice(0, RUNS_MAX).map((run) => {
    const state = stateOfRun(run);
    const { ops, durationMs } = run;
    const faults = dueFaults(run);
    return [
      signs[state],
      `${nameRun(run)}${repeatOf(run)}`,
      state === 'expected' ? 'violation, expected' : state,
      describeOps(ops),
      faults.length === 0 ? 'none' : describeFaultStates(countFaultStates(faults)),
      durationMs === undefined ? '' : formatDuration(durationMs),
      downtimeCell(run, describeDowntime),
    ];
  });
  return [`### ${plural(count, 'run')}`, table(['', 'run', 'outcome', 'operations', 'faults', 'time', 'downtime'], rows, count)];
}

/** A run that has not passed is named by its problem. */
function onlyRunParts(run: RunSummary): string[] {
  const load = `**load**: ${escapeMarkdown(describeLoadFigures(run))}`;
  if (run.outcome !== 'pass') return [load];
  return [`### ${escapeMarkdown(`${nameRun(run)}: ${run.headline ?? run.outcome}`)}`, load, commandBlock({ run, position: 0 })];
}

function downtimeCell(run: RunSummary, describe: (downtime: Downtime) => string): string {
  const downtime = downtimeOfRun(run);
  return downtime === undefined ? '' : describe(downtime);
}

/** `count`: the number of all rows. Those that are not given are counted in a last one. */
function table(head: readonly string[], rows: readonly (readonly string[])[], count: number): string {
  const more = count > rows.length ? [head.map((_, i) => (i === 1 ? `and ${formatCount(count - rows.length)} more` : ''))] : [];
  const line = (cells: readonly string[]): string => `| ${cells.map(escapeMarkdown).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...[...rows, ...more].map(line)].join('\n');
}

function folded(title: string, markdown: string): string {
  return `<details><summary>${title}</summary>\n\n${markdown}\n\n</details>`;
}

/** Text for one line, with every character escaped that Markdown or HTML would interpret. */
export function escapeMarkdown(text: string): string {
  return readable(text, { lines: true })
    .replace(/&/g, '&amp;')
    .replace(/</g, '&lt;')
    .replace(/>/g, '&gt;')
    .replace(/[\\`*_{}[\]#!|~$@]/g, (character) => `&#${character.charCodeAt(0)};`)
    .replace(/\n/g, '<br>');
}

/** A code block that shows the text unchanged; its fence is longer than any fence in the text. */
function codeBlock(text: string): string {
  const shown = readable(text, { lines: true });
  const longest = Math.max(2, ...(shown.match(/`+/g) ?? []).map(({ length }) => length));
  const fence = '`'.repeat(longest + 1);
  return `${fence}\n${shown}\n${fence}`;
}
