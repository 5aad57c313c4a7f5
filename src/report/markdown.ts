/** A campaign as Markdown, for a step summary or a comment: the verdict, the gate, the runs, and the problems of runs that did not pass. */
import type { Downtime, GateResult, GateState, RunSummary } from '../core/index.ts';
import {
  brief,
  type CampaignDocument,
  countFaultStates,
  countRuns,
  describeCampaign,
  describeDowntime,
  describeFaultStates,
  describeOps,
  describeRepeats,
  describeScenarioRun,
  describeSometimes,
  downtimeOfRun,
  dueFaults,
  explainRun,
  failedNodeLines,
  formatCount,
  formatDowntime,
  formatDuration,
  nameLimit,
  nameRun,
  nameScenarioEntry,
  nextStepCommands,
  type OverviewRow,
  outcomeTitle,
  overviewRows,
  plural,
  type RunState,
  readable,
  runStates,
  stateOfRun,
  sumOfCounts,
} from './words/index.ts';

const RUNS_MAX = 100;
const LIMITS_MAX = 100;
const DETAILS_MAX = 20;
const EXPLANATION_CHARS_MAX = 2000;

const signs: Readonly<Record<RunState, string>> = {
  pass: '✅',
  expected: '✅',
  violation: '❌',
  inconclusive: '❔',
  broken: '💥',
  skipped: '➖',
};
const gateSigns: Readonly<Record<GateState, string>> = { met: '✅', failed: '❌', unmeasured: '❔', deferred: '⏳' };

export function renderMarkdown(document: CampaignDocument): string {
  const { summary, suite, reasons, rerun = [], page, hint } = document;
  const { gate, error, exitCode, shard, sometimes } = summary;
  const repeatOf = describeRepeats(summary.runs);
  const runs = [...summary.runs].sort((a, b) => runStates.indexOf(stateOfRun(a)) - runStates.indexOf(stateOfRun(b)));
  const bad = runs.filter((run) => !['pass', 'expected', 'skipped'].includes(stateOfRun(run)));
  const counts = countRuns(document);
  const ofScenarios = runs.filter(({ onlyScenario }) => onlyScenario !== undefined);
  const others = runs.filter(({ onlyScenario }) => onlyScenario === undefined);
  const otherCount = sumOfCounts(counts) - ofScenarios.length;
  const badCount = counts.violation + counts.broken + counts.inconclusive;
  const part = shard === undefined ? '' : `, shard ${shard}`;
  const parts = [
    `## ${exitCode === 0 ? '✅' : '❌'} Faultline: ${escapeMarkdown(suite)}${part}: ${outcomeTitle(summary).toUpperCase()}`,
    // Each run that did not pass is explained below.
    escapeMarkdown(describeCampaign(document, false)),
    ...reasons.map((reason) => `- ${escapeMarkdown(brief(reason, EXPLANATION_CHARS_MAX))}`),
    ...(rerun.length === 0 ? [] : ['To run what is missing:', codeBlock(rerun.join('\n'))]),
    ...(page === undefined ? [] : [`All runs on one page: ${escapeMarkdown(page)}`]),
    ...(error === undefined || runs.length > 0
      ? []
      : [codeBlock([...(error.at === undefined ? [] : [error.at]), error.message].join('\n'))]),
    ...overviewRows(summary).flatMap(overviewSection),
    ...(hint === undefined ? [] : [`**hint**: ${escapeMarkdown(hint)}`]),
    ...(gate === undefined ? [] : ['### Gate', gateTable(gate)]),
    ...(sometimes === undefined ? [] : ['### Sometimes assertions', escapeMarkdown(describeSometimes(sometimes))]),
    ...(ofScenarios.length === 0 ? [] : ['### Scenarios', scenarioTable(ofScenarios, repeatOf)]),
    ...(others.length === 0 ? [] : [`### ${plural(otherCount, 'run')}`, runTable(others, repeatOf, otherCount)]),
    ...bad.slice(0, DETAILS_MAX).map((run) => details(run, repeatOf(run))),
    ...(badCount > DETAILS_MAX ? [`${formatCount(badCount - DETAILS_MAX)} more runs did not pass.`] : []),
  ];
  return `${parts.join('\n\n')}\n`;
}

function overviewSection({ label, lines }: OverviewRow): string[] {
  if (label === 'to accept')
    return [`**${label}**, with a reason:`, codeBlock(['known:', ...lines.map((line) => `  - ${line}`)].join('\n'))];
  if (label === 'downtime') return [`**${label}**: ${escapeMarkdown(lines.join('; '))}`];
  return [`**${label}**`, lines.map((line) => `- ${escapeMarkdown(line)}`).join('\n')];
}

function gateTable(gate: readonly GateResult[]): string {
  const rows = gate
    .slice(0, LIMITS_MAX)
    .map((result) =>
      row([gateSigns[result.state], nameLimit(result), result.measured, result.allowed, brief(result.note ?? '', EXPLANATION_CHARS_MAX)]),
    );
  const more = gate.length > LIMITS_MAX ? [row(['', `and ${gate.length - LIMITS_MAX} more`, '', '', ''])] : [];
  return ['| | limit | measured | allowed | |', '|---|---|---|---|---|', ...rows, ...more].join('\n');
}

function scenarioTable(runs: readonly RunSummary[], repeatOf: (run: RunSummary) => string): string {
  const rows = runs.slice(0, RUNS_MAX).map((run) => {
    const state = stateOfRun(run);
    const time = state === 'skipped' || run.durationMs === undefined ? '' : formatDuration(run.durationMs);
    const reason = brief(describeScenarioRun(run), EXPLANATION_CHARS_MAX);
    return row([
      signs[state],
      nameScenarioEntry(run),
      `${run.seed}${repeatOf(run)}`,
      state,
      time,
      downtimeCell(run, formatDowntime),
      reason,
    ]);
  });
  const more = runs.length > RUNS_MAX ? [row(['', `and ${formatCount(runs.length - RUNS_MAX)} more`, '', '', '', '', ''])] : [];
  return ['| | scenario | seed | outcome | time | downtime | |', '|---|---|---|---|---|---|---|', ...rows, ...more].join('\n');
}

function runTable(runs: readonly RunSummary[], repeatOf: (run: RunSummary) => string, count: number): string {
  const rows = runs.slice(0, RUNS_MAX).map((run) => {
    const state = stateOfRun(run);
    const { ops, durationMs } = run;
    const faults = dueFaults(run);
    return row([
      signs[state],
      `${nameRun(run)}${repeatOf(run)}`,
      state === 'expected' ? 'violation, expected' : state,
      describeOps(ops),
      faults.length === 0 ? 'none' : describeFaultStates(countFaultStates(faults)),
      durationMs === undefined ? '' : formatDuration(durationMs),
      downtimeCell(run, describeDowntime),
    ]);
  });
  const more = count > RUNS_MAX ? [row(['', `and ${formatCount(count - RUNS_MAX)} more`, '', '', '', '', ''])] : [];
  return ['| | run | outcome | operations | faults | time | downtime |', '|---|---|---|---|---|---|---|', ...rows, ...more].join('\n');
}

function downtimeCell(run: RunSummary, describe: (downtime: Downtime) => string): string {
  const downtime = downtimeOfRun(run);
  return downtime === undefined ? '' : describe(downtime);
}

function details(run: RunSummary, repeat: string): string {
  const report = run.dir === undefined || run.noReport === true ? [] : [`# ${run.dir}/report.html`];
  const log = failedNodeLines(run);
  const commands = nextStepCommands(run).flatMap(({ label, command }, i) => (i === 0 ? [command] : [`# ${label}`, command]));
  return [
    `#### ${signs[stateOfRun(run)]} ${escapeMarkdown(`${nameRun(run)}${repeat}`)}`,
    escapeMarkdown(brief(explainRun(run), EXPLANATION_CHARS_MAX)),
    ...(log.length === 0 ? [] : [codeBlock(log.join('\n'))]),
    codeBlock([...report, ...commands].join('\n')),
  ].join('\n\n');
}

function row(cells: readonly string[]): string {
  return `| ${cells.map(escapeMarkdown).join(' | ')} |`;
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
