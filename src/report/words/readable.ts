import { brief, type FailedNode, linesWithError, type RunVerdict } from '../../core/index.ts';
import { describeFailedNode } from '../../findings/index.ts';

/** The first sentences of the text that have at most this many characters; a part of the first one if it is longer. */
export function firstSentences(text: string, chars: number): string {
  if (text.length <= chars) return text;
  const end = text.lastIndexOf('. ', chars - 3);
  return end < 0 ? brief(text, chars) : `${text.slice(0, end + 1)} …`;
}

/** A message for the place below its headline: without its first sentence, or that sentence's part after a colon, if the headline has it. */
export function withoutHeadline(message: string, headline: string): string {
  // A full stop in a quoted answer ends no sentence.
  const [first = ''] = /^(?:"[^"\n]*"|[^.]|\.(?! |$))*/.exec(message) ?? [];
  const rest = message.slice(first.length);
  if (headline.toLowerCase().includes(first.toLowerCase())) return rest.slice('. '.length);
  const colon = first.indexOf(': ');
  return colon >= 0 && headline.includes(first.slice(colon)) ? first.slice(0, colon) + rest : message;
}

/** Equal for texts that differ only in their nodes, keys and indexes. */
export function withoutNumbers(text: string): string {
  return text.replace(/\d+/g, '#');
}

/** Quotes a text for a shell, unless all its characters are safe. */
export function quote(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Joins the lines of a text, for outputs that have only one line for it. */
export function oneLine(text: string): string {
  return text.replace(lineEnds, ' ').trim();
}

/** The first line that is not empty: for an error this is its sentence, without the log lines that follow. */
export function firstLine(text: string): string {
  return text.trimStart().split(lineEnds, 1)[0] ?? '';
}

const lineEnds = /\s*[\r\n\u2028\u2029]\s*/g;

const HEADLINE_CHARS_MAX = 400;

/** Which part caused a run to end without a result. */
export type FailureCause =
  | 'service'
  | 'node'
  | 'client'
  | 'module'
  | 'description'
  | 'workload'
  | 'target'
  | 'host'
  | 'simulation'
  | 'harness';

/** The cause by error code. Every other code is a failure of Faultline or of the machine that it runs on. */
const causes: Readonly<Record<string, FailureCause>> = {
  'node-not-ready': 'service',
  'node-too-slow': 'service',
  'node-not-spawned': 'service',
  'node-failed-to-start': 'service',
  'node-keeps-dying': 'service',
  'port-taken': 'service',
  'bad-program': 'service',
  'bad-schema': 'service',
  'job-failed': 'service',
  'node-mistake': 'node',
  'message-storm': 'node',
  'client-program-failed': 'client',
  'system-module-failed': 'module',
  'system-module-broken': 'module',
  'system-module-invalid': 'module',
  'system-module-missing': 'module',
  'real-world-touched': 'module',
  'fault-not-ended': 'module',
  uncaught: 'module',
  'description-mistake': 'description',
  'unsupported-workload': 'workload',
  'attach-refused': 'target',
  'host-lost': 'host',
  'lease-expired': 'host',
  'node-not-started': 'host',
  'command-not-undone': 'host',
  'cannot-simulate': 'simulation',
  'endless-loop': 'simulation',
};

const openings: Readonly<Record<FailureCause, string>> = {
  service: 'Your service did not start',
  node: 'Your node ended the run',
  client: 'Your client program ended the run',
  module: "Your system's module made a mistake",
  description: 'The description of your system has a mistake',
  workload: 'The system cannot serve this workload',
  target: 'The cluster was not attached',
  host: 'Faultline lost control of the attached cluster',
  simulation: 'The simulation stopped',
  harness: 'The harness itself failed',
};

/** `Your service did not start`: the shortest description of a run that ended without a result. */
export function openingOfFailure(code: string | undefined): string {
  return openings[causeOfFailure(code)];
}

export function causeOfFailure(code: string | undefined): FailureCause {
  return causes[code ?? ''] ?? 'harness';
}

/**
 * Explains why a run or a campaign is `broken`: a headline that names whose mistake it is, and all further details. All reporters use
 * these sentences, mostly through a run's `headline` and `explanation`.
 */
export function explainFailure({
  code,
  reason = 'it gave no reason',
  failedNodes: [failed] = [],
}: Pick<RunVerdict, 'code' | 'reason' | 'failedNodes'>): { readonly headline: string; readonly more: string } {
  const cause = causeOfFailure(code);
  const first = firstLine(reason);
  const failedNode = cause === 'service' ? failed : undefined;
  const what = failedNode === undefined ? first : describeFailedNode(failedNode);
  const headline = brief(`${openings[cause]}: ${what}`, HEADLINE_CHARS_MAX);
  if (failedNode !== undefined) return { headline, more: failedNode.expected ?? '' };
  const trimmed = reason.trim();
  // The lines after the first may be a stack trace, so their indentation is kept.
  return { headline, more: headline.endsWith('…') ? trimmed : trimmed.slice(first.length).replace(/^[\r\n]+/, '') };
}

/**
 * The last log lines of nodes that ended by themselves or never became ready. Reporters show these lines unchanged, below their own text.
 * Empty for a run without such a node. `linesMax` limits the lines of each node, for reporters with little room; the log file is then not
 * named.
 */
export function failedNodeLines({ failedNodes = [] }: { readonly failedNodes?: readonly FailedNode[] }, linesMax?: number): string[] {
  return failedNodes.flatMap((failed, i) => {
    const { node, what, lastLines, goesOn, logFile } = failed;
    if (lastLines.length === 0) return logFile === undefined ? [] : [`${node} ${what}, and wrote nothing to its log.`];
    const file = logFile === undefined || linesMax !== undefined ? '' : ` (full log: ${logFile})`;
    const same = failedNodes.slice(0, i).find((other) => other.lastLines.join() === lastLines.join());
    if (same !== undefined)
      return [`${node} ${what}. Its log ${goesOn ? 'has the same lines as' : 'ends like'} that of ${same.node}${file}.`];
    const shown = linesWithError(failed, linesMax ?? lastLines.length);
    return [`${node} ${what}. The log of ${node} ${goesOn ? 'has' : 'ends'}${file}:`, ...shown.map((line) => `  ${line}`)];
  });
}
