/** The Markdown of a bundle, for the issue tracker of the tested program. Its readers may not know Faultline. */
import { type FaultReport, type Plan, type RunSummary, worldNamed } from '../../core/index.ts';
import { stepLines } from '../terminal/index.ts';
import { describeTarget, plural, readable } from '../words/index.ts';

export interface BundleVersions {
  readonly faultline: string;
  /** Absent if the description does not say how to ask for it. */
  readonly system?: string;
  /** Digests by reference. */
  readonly images: Readonly<Record<string, string>>;
  /** A run does not record its machine. */
  readonly exportedOn: { readonly node: string; readonly os: string };
}

interface Issue {
  readonly plan: Plan;
  readonly run: RunSummary;
  /** The steps of the leading finding, if it has any. */
  readonly steps: Parameters<typeof stepLines>[0];
  readonly versions: BundleVersions;
  readonly missingFiles: readonly string[];
  readonly variables: readonly string[];
  /** The files of the bundle in which a secret was replaced. */
  readonly maskedFiles: readonly string[];
  /** How many bodies of messages the stories lack. */
  readonly leftOutBodyCount: number;
}

const FAULTS_MAX = 20;

export function renderIssue(issue: Issue): string {
  const { plan, run, steps } = issue;
  const { deterministic, startsNodes } = worldNamed(plan.world);
  const ofProcesses = startsNodes ? 'as real processes' : 'on a cluster that was already running';
  const world = deterministic ? 'in a deterministic simulation' : ofProcesses;
  const size = `${plural(plan.system.nodes.length, 'node')} and ${plural(plan.load.concurrency, 'client')}`;
  const blocks = [
    `# ${escaped(`${plan.system.name}: ${run.headline ?? run.outcome}`)}`,
    `Faultline, a fault injection tool, ran ${escaped(plan.system.name)} ${world}, with ${size}. The attached folder has the timeline (\`report.html\`), each operation (\`history.jsonl\`), and any logs of the nodes (\`logs\`).`,
    ...describeLeftOut(issue.leftOutBodyCount),
    ...section('What happened', (stepLines(steps) ?? [run.explanation ?? '']).map(escaped).join('\n\n')),
    ...section('Faults', list(faultLines(run.faults))),
    ...section(
      'Steps to reproduce',
      reproduction(issue)
        .map((step, i) => `${i + 1}. ${step}`)
        .join('\n'),
    ),
    ...section('Files to supply', list(issue.missingFiles)),
    ...section('Versions', list(versionLines(issue))),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function describeLeftOut(count: number): string[] {
  if (count === 0) return [];
  return [`The timeline leaves out ${plural(count, 'message body', 'message bodies')} whose format cannot be searched for secrets.`];
}

function faultLines(faults: readonly FaultReport[]): string[] {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;
  const lines = faults.flatMap((fault) => {
    const { id, kind, beganAtMs, endedAtMs } = fault;
    if (beganAtMs === undefined) return [];
    const end = endedAtMs === undefined ? '' : ` to ${seconds(endedAtMs)}`;
    return [`${id}: ${kind} of ${describeTarget(fault.target)}, from ${seconds(beganAtMs)}${end}`];
  });
  return lines.length <= FAULTS_MAX ? lines : [...lines.slice(0, FAULTS_MAX), `report.html has ${lines.length - FAULTS_MAX} more`];
}

function reproduction({ plan, run, versions, missingFiles, variables, maskedFiles }: Issue): string[] {
  const { deterministic, startsNodes } = worldNamed(plan.world);
  const steps = [`Go to the attached folder, and install Faultline ${escaped(versions.faultline)} there.`];
  if (missingFiles.length > 0) steps.push('Add the files listed below, at these paths.');
  steps.push(`Install the programs and packages that ${escaped(plan.system.from ?? plan.system.name)} uses.`);
  if (variables.length > 0) steps.push(`Set ${escaped(variables.join(', '))} in your environment.`);
  if (maskedFiles.length > 0) steps.push(`Replace \`REDACTED\` in ${escaped(maskedFiles.join(' and '))} where the value matters.`);
  if (!startsNodes) steps.push(describeAttachFile(plan));
  steps.push(`Run \`${run.reproduce}\`. It exits with 1 for a violation, and with 0 for a pass.`);
  if (!deterministic) steps.push('If it passes, add `--repeat 10`: the timing of real processes varies.');
  return steps;
}

function describeAttachFile({ system, faults, aims }: Issue['plan']): string {
  const names = escaped([...new Set(aims?.randomFaults ?? faults.map(({ kind }) => kind))].join(', '));
  const needs = `the nodes ${escaped(system.nodes.join(', '))}${names === '' ? '' : ` and the faults ${names}`}`;
  return `Start a cluster, and describe it in \`attach.yaml\`, with ${needs}. Faultline's docs/guides/attach.md shows how.`;
}

function versionLines({ plan, versions: { system = 'not recorded', images, faultline, exportedOn } }: Issue): string[] {
  return [
    `${plan.system.name}: ${system}`,
    ...Object.entries(images).map(([reference, digest]) => `${reference}: ${digest}`),
    `Faultline: ${faultline}`,
    `Exported on: ${exportedOn.os}, Node ${exportedOn.node}`,
  ];
}

function section(title: string, body: string): string[] {
  return body === '' ? [] : [`## ${title}`, body];
}

function list(items: readonly string[]): string {
  return items.map((item) => `- ${escaped(item)}`).join('\n');
}

/** What GitHub turns into a link or a mention: the number of an issue, a user or team, the end of a mail address, and a URL. */
const references = /((?:#\d+|GH-\d+|@[\w-]+(?:[./][\w-]+)*|(?:[a-z]{0,20}:\/\/|www\.)(?:[^\s`]*[^\s`.,;:)"'])?)+)/i;

/**
 * The sender edits this text, so it has backslashes where the summary of a CI job has entities. GitHub looks for references after it has
 * resolved both, but not in code.
 */
function escaped(text: string): string {
  const parts = readable(text).split(references);
  return parts.map((part, i) => (i % 2 === 1 ? `\`${part}\`` : part.replace(/[\\`*[\]<&|~$]|\b_|_\b/g, '\\$&'))).join('');
}
