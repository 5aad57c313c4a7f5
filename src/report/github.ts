/** A campaign for GitHub Actions: annotations and the text of the step summary, both within GitHub's limits. */
import type { GateResult } from '../core/index.ts';
import { renderMarkdown } from './markdown.ts';
import { failingProblems, type Problem, problemCommands, problemLines } from './result/index.ts';
import {
  brief,
  type CampaignDocument,
  commandLines,
  describeCampaign,
  describeLimit,
  explainRun,
  failedLimits,
  failedNodeLines,
  nameLimit,
  nameRun,
  outcomeTitle,
  plural,
  readable,
  renewCommands,
} from './words/index.ts';

/** GitHub shows at most this many annotations of each level per step. The first annotation has the outcome. */
const SHOWN_MAX = 10;
/** GitHub's runner cuts a message at 4,096 characters. */
const MESSAGE_CHARS_MAX = 4000;
const TITLE_CHARS_MAX = 200;
/** Log lines shown for each failed node. */
const LOG_LINES_MAX = 4;

type Level = 'error' | 'warning' | 'notice';

interface Annotation {
  readonly level: Level;
  readonly title: string;
  readonly message: string;
  /** They end the message, and are the last to be cut. */
  readonly commands?: readonly string[];
}

/**
 * Workflow commands, one per line. The first has the campaign's outcome and its worst finding. Every other finding follows once: errors for
 * what is wrong, warnings for what is unknown. Violations that the suite expects are only counted in the first.
 */
export function renderAnnotations(document: CampaignDocument): string {
  const { summary, suite, reasons } = document;
  const { exitCode, outcome, gate = [] } = summary;
  const problems = failingProblems(document);
  const { problem: described, limit: describedLimit } = findDescribed(document, problems);
  const isReasonDescribed = outcome === 'inconclusive' && reasons.length > 0;
  const first: Annotation = {
    level: exitCode === 0 ? 'notice' : outcome === 'inconclusive' ? 'warning' : 'error',
    title: `Faultline: ${suite}: ${outcomeTitle(summary)}`,
    message: [
      openingOf(document, described),
      ...(described ? detailLines(described) : []),
      ...reasons.slice(isReasonDescribed ? 1 : 0),
    ].join('\n'),
    commands: commandLines(described === undefined ? renewCommands(gate) : problemCommands(described)),
  };
  // If runs broke or were stopped at a violation, nothing could be measured; the annotations of these runs explain why.
  const isCutShort = outcome === 'broken' || summary.violated === 'property';
  const limits = gate.filter((result) => result !== describedLimit && !(isCutShort && result.state === 'unmeasured'));
  const others = [...limits.flatMap(ofLimit), ...problems.filter((problem) => problem !== described).map(ofProblem)];
  const shown = (['error', 'warning', 'notice'] as const).flatMap((level) => {
    const room = SHOWN_MAX - (first.level === level ? 1 : 0);
    const all = others.filter((each) => each.level === level);
    if (all.length <= room) return all;
    const left = {
      level,
      title: 'Faultline',
      message: `${plural(all.length - room + 1, 'more annotation')}: the step summary and the reports have them all`,
    };
    return [...all.slice(0, room - 1), left];
  });
  return `${[first, ...shown].map((each) => formatWorkflowCommand(each, formatAnnotationLocation(document))).join('\n')}\n`;
}

/** The problem or the limit that the first annotation describes: it needs none of its own. */
function findDescribed(
  { summary: { outcome, violated, gate = [] }, reasons }: CampaignDocument,
  problems: readonly Problem[],
): { readonly problem?: Problem | undefined; readonly limit?: GateResult | undefined } {
  if (violated === 'limit') return { limit: failedLimits(gate)[0] };
  if (outcome === 'pass' || (outcome === 'inconclusive' && reasons.length > 0)) return {};
  const problem = problems.find(({ state }) => state === outcome);
  return problem === undefined && outcome === 'inconclusive'
    ? { limit: gate.find(({ limit, state }) => limit !== 'no-violation' && state === 'unmeasured') }
    : { problem };
}

function openingOf(document: CampaignDocument, problem: Problem | undefined): string {
  if (problem?.state !== 'violation') return describeCampaign(document);
  return `${describeCampaign(document, false)}: ${nameRun(problem.run)}: ${problem.story.headline}`;
}

function ofProblem(problem: Problem): Annotation {
  const { state, run, story } = problem;
  return {
    level: state === 'inconclusive' ? 'warning' : 'error',
    title: `${nameRun(run)}: ${state}`,
    message: [state === 'violation' ? story.headline : explainRun(run), ...detailLines(problem)].join('\n'),
    commands: commandLines(problemCommands(problem)),
  };
}

/** The opening of any other outcome is its whole explanation. */
function detailLines(problem: Problem): string[] {
  const { state, run, count } = problem;
  const more = count === 1 ? [] : [`the same in ${plural(count - 1, 'more run')}`];
  return [...(state === 'violation' ? problemLines(problem) : failedNodeLines(run, LOG_LINES_MAX)), ...more];
}

function ofLimit(result: GateResult): Annotation[] {
  // Violations have annotations of their own.
  if (result.limit === 'no-violation' || result.state === 'met' || result.state === 'deferred') return [];
  return [{ level: result.state === 'failed' ? 'error' : 'warning', title: `Gate: ${nameLimit(result)}`, message: describeLimit(result) }];
}

/** The position of the error, or else the suite's file: a violation has no line. */
function formatAnnotationLocation({ summary, file }: CampaignDocument): string {
  const match = /^(.*?)(?::(\d+))?(?::(\d+))?$/s.exec(summary.error?.at ?? file ?? '');
  const [, path = '', line, column] = match ?? [];
  const parts = [
    ...(path === '' ? [] : [`file=${escapeProperty(path)}`]),
    ...(line === undefined ? [] : [`line=${line}`]),
    ...(column === undefined ? [] : [`col=${column}`]),
  ];
  return parts.length === 0 ? '' : `${parts.join(',')},`;
}

function formatWorkflowCommand({ level, title, message, commands = [] }: Annotation, location: string): string {
  const ending = commands.map((command) => `\n${command}`).join('');
  const text = brief(message, Math.max(MESSAGE_CHARS_MAX / 2, MESSAGE_CHARS_MAX - ending.length)) + ending;
  return `::${level} ${location}title=${escapeProperty(brief(title, TITLE_CHARS_MAX))}::${escapeData(brief(text, MESSAGE_CHARS_MAX))}`;
}

/** Escapes line ends, so that no value can start a command of its own, and control characters, so that no value can set colours. */
function escapeData(text: string): string {
  return readable(text, { lines: true }).replace(/%/g, '%25').replace(/\n/g, '%0A');
}

function escapeProperty(text: string): string {
  return escapeData(text).replace(/:/g, '%3A').replace(/,/g, '%2C');
}

/** GitHub silently drops the whole summary of a step slightly below 1 MiB. */
export const STEP_SUMMARY_BYTES_MAX = 900_000;

/** As much of the Markdown as fits after `usedBytes`, with a notice if something is left out. */
export function stepSummary(document: CampaignDocument, usedBytes: number): string {
  const markdown = renderMarkdown(document);
  const room = STEP_SUMMARY_BYTES_MAX - usedBytes;
  if (Buffer.byteLength(markdown) <= room) return markdown;
  const notice = '\n\nThe rest is left out: GitHub keeps no longer summary. The JUnit file and the reports are complete.\n';
  const lines: string[] = [];
  let left = room - Buffer.byteLength(notice);
  for (const line of markdown.split('\n')) {
    left -= Buffer.byteLength(line) + 1;
    if (left < 0) break;
    lines.push(line);
  }
  // An open code block is closed, so that the notice does not become part of it.
  const fences = lines.filter((line) => /^`{3,}$/.test(line));
  const fence = fences.length % 2 === 1 ? (fences.at(-1) ?? '') : '';
  return lines.length === 0 ? '' : `${lines.join('\n')}${fence === '' ? '' : `\n${fence}`}${notice}`;
}
