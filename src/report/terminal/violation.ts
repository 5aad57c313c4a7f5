/** The blocks that tell a violation, for the verdict of a run and for the summary of a campaign. */
import { join } from 'node:path';
import { type Finding, isKnown, type RunSummary, type RunVerdict } from '../../core/index.ts';
import {
  describeBeforeDifference,
  describeClientLoss,
  describeFinding,
  describeLoss,
  describeViolation,
  describeWhen,
  findingsInOrder,
  leadAsFinding,
  nameOfAnomaly,
  nameScenarios,
  type Outline,
  oneOfEachKind,
  outlineViolation,
} from '../../findings/index.ts';
import {
  capitalize,
  explainOutcome,
  failedNodeLines,
  nextStepCommands,
  oneLine,
  plural,
  readable,
  withoutHeadline,
} from '../words/index.ts';
import {
  adviceLines,
  colorsOf,
  describeRepetitions,
  labeled,
  realReplayLine,
  stepLines,
  type TerminalOptions,
  transactionLines,
} from './progress.ts';
import { type Block, block, gap, type Part } from './screen.ts';

const KINDS_SHOWN_MAX = 20;
const INDENT = '    ';

/** When it happened, the first finding, the harm that clients saw, and the advice. Empty if no finding proves the violation. */
export function storyParts(verdict: RunVerdict, options: TerminalOptions): Part[] {
  const outline = outlineViolation(verdict.results);
  if (outline === undefined) return [];
  const { first, harm } = outline;
  const repeats = distinctFindingKinds(outline)[0]?.repeats ?? 0;
  const parts: Part[] = [whenBlock(first.finding), gap, ...explanationBlocks(first.finding, verdict, options, nameBesideHeadline(outline))];
  parts.push(block('detail', repeats === 0 ? [] : [INDENT + describeRepetitions(repeats).trim()]));
  // The crash of a node is often only a consequence, and its log then matters less than the first finding.
  parts.push(block(first.checker === 'crashes' || first.checker === 'liveness' ? 'log' : 'detail', logLines(verdict)));
  if (harm !== undefined) {
    const title = `  ${colorsOf(options).red(readable(describeFinding(harm.finding)))}`;
    const lines = explanationBlocks(harm.finding, verdict, options).flatMap((each) => each.lines);
    parts.push(gap, block('steps', [title, ...lines]));
  } else if (first.finding.trace !== undefined) {
    // A broken rule of the nodes does not say whether clients have noticed.
    parts.push(block('message', indented([readable(describeClientLoss(verdict) ?? '')])));
  }
  return [...parts, gap, block('advice', adviceLines(first.finding))];
}

/** Like `storyParts`, for a run of a campaign. Without its folder, only the summary and this text of its first finding are known. */
export function storyPartsOfRun(run: RunSummary, text: readonly string[], options: TerminalOptions): Part[] {
  const verdict = run.outcome === 'violation' ? options.verdictOf?.(run) : undefined;
  const parts = verdict === undefined ? [] : storyParts(verdict, options);
  if (parts.length > 0) return parts;
  const { leading } = run;
  const advice = adviceLines(leading && leadAsFinding(leading));
  return [whenBlock(leading ?? {}), block('log', indented(text)), gap, block('advice', advice)];
}

function whenBlock(finding: Pick<NonNullable<RunSummary['leading']>, 'when' | 'scenarios'>): Block {
  const { when, scenarios = [] } = finding;
  const time = when && describeWhen({ when });
  if (time === undefined) return block('when', []);
  const names = nameScenarios({ scenarios });
  const descriptions = scenarios.flatMap(({ name, description }) => {
    if (description === undefined) return [];
    return readable(oneLine(scenarios.length === 1 ? description : `${name}: ${description}`));
  });
  return block('when', labeled('when', [names === undefined ? time : `${time}, in the scenario ${names}`, ...descriptions]));
}

/** A headline that names the harm has no room for the name of the broken rule, so that begins the message. */
function nameBesideHeadline(outline: Outline): string {
  const { finding } = outline.first;
  const name = describeViolation(outline) === describeFinding(finding) ? undefined : nameOfAnomaly(finding);
  return name === undefined ? '' : `${readable(capitalize(name))}: `;
}

/** The numbered steps of a finding, or else its message after `prefix`. Then what the system says about it. */
function explanationBlocks(finding: Finding, verdict: RunVerdict, options: TerminalOptions, prefix = ''): Block[] {
  const position = findingsInOrder(verdict.results).findIndex((each) => each.finding === finding);
  const steps = stepLines(options.stepsOf?.(verdict)[position]) ?? transactionLines(finding);
  return [
    steps === undefined ? block('message', indented([prefix + messageBelowHeadline(finding)])) : block('steps', indented(steps)),
    block('message', indented(describeBeforeDifference(finding))),
    block('message', indented([readable(finding.note ?? '')])),
  ];
}

/** If the headline has the whole message, this says why the rule matters. */
function messageBelowHeadline(finding: Finding): string {
  const message = withoutHeadline(finding.message, describeFinding(finding)) || (finding.about?.why ?? '');
  return describeLoss(finding) + readable(message, { lines: true });
}

/** The last log lines of the nodes that failed, without what the headline says. */
export function logLines(verdict: RunVerdict): string[] {
  const { headline } = explainOutcome(verdict);
  return failedNodeLines(verdict).map((line, i) => `  ${readable(i === 0 ? withoutHeadline(line, headline) : line, { lines: true })}`);
}

/** The kinds of findings that `storyParts` does not tell. `--verbose` explains each. */
export function otherKindsBlock(verdict: RunVerdict, options: TerminalOptions): Block {
  const outline = outlineViolation(verdict.results);
  if (outline === undefined) return block('otherKinds', []);
  const kinds = distinctFindingKinds(outline);
  const titles = kinds.map(({ finding }) => describeFinding(finding));
  const others = kinds.filter(({ finding }) => finding !== outline.first.finding && finding !== outline.harm?.finding);
  // The same kind may be found in another service.
  const further = (verdict.findings ?? []).flatMap((each) => (isKnown(each) || titles.includes(each.headline) ? [] : each.headline));
  const count = others.length + further.length;
  if (count === 0) return block('otherKinds', []);
  const lines = others.slice(0, KINDS_SHOWN_MAX).flatMap(({ finding, repeats }) => {
    const title = readable(describeFinding(finding));
    if (options.verbose !== true) return [title];
    const explanation = explanationBlocks(finding, verdict, options).flatMap((each) => each.lines);
    return [title + describeRepetitions(repeats), ...explanation];
  });
  const rest = others.length > KINDS_SHOWN_MAX ? [`and ${plural(others.length - KINDS_SHOWN_MAX, 'more kind')} in the report`] : [];
  const opening =
    count === 1 ? 'another kind of finding, which may be a consequence:' : `${count} other kinds of findings, which may be consequences:`;
  return block('otherKinds', labeled('also found', [opening, ...lines, ...further.map((title) => readable(oneLine(title))), ...rest]));
}

function distinctFindingKinds({ first, harm, later }: Outline): ReturnType<typeof oneOfEachKind> {
  return oneOfEachKind([first, harm ?? [], later].flat().map(({ finding }) => finding));
}

/** The path of the report, or the command `reportBy` that makes it. Then the commands that repeat the run and narrow it down. */
export function commandBlocks(run: RunSummary, options: TerminalOptions & { readonly reportBy?: string }): Block[] {
  const colors = colorsOf(options);
  const page = run.dir === undefined || run.noReport === true ? [] : [colors.underline(readable(join(run.dir, 'report.html')))];
  const report = options.reportBy === undefined ? page : [colors.bold(readable(options.reportBy))];
  const commands = nextStepCommands(run).map(({ label, command }) => block('command', labeled(label, [colors.bold(readable(command))])));
  return [
    block('command', labeled('report', report)),
    ...commands.slice(0, 1),
    block('otherCommand', realReplayLine(run, colors)),
    ...commands.slice(1),
  ];
}

function indented(texts: readonly string[]): string[] {
  return texts.flatMap((text) => (text === '' ? [] : text.split('\n').map((line) => INDENT + line)));
}
