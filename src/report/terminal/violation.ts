/** The blocks that tell a violation, for the verdict of a run and for the summary of a campaign. */
import { join } from 'node:path';
import { type Explanation, type FindingStory, isKnown, type RunSummary } from '../../core/index.ts';
import { describeTime, numberSteps, type Related, relatedTo, titleOfHarm } from '../result/index.ts';
import { nextStepCommands, oneLine, plural, readable } from '../words/index.ts';
import { colorsOf, describeRepetitions, labeled, realReplayLine, type TerminalOptions } from './progress.ts';
import { type Block, block, gap, type Part } from './screen.ts';

const KINDS_SHOWN_MAX = 20;
const INDENT = '    ';

type TextKind = 'message' | 'log';

/** The first finding in full, and then each other one that stands by itself. */
export function findingParts(stories: readonly FindingStory[], { findings = [] }: RunSummary, options: TerminalOptions): Part[] {
  const failing = findings.filter((finding) => !isKnown(finding));
  return stories.flatMap((story, position) => {
    const classes = failing.filter(({ group = 0 }) => group === position).map((finding) => [finding]);
    const parts: Part[] = position === 0 ? [...storyParts(story, options), gap] : furtherStoryParts(story, options);
    return [...parts, relatedBlock(relatedTo(story, classes), options)];
  });
}

/** Everything below the headline of the first finding: when it happened, its explanation, the harm that clients saw, and the advice. A text that has the lines of a log is of the kind `log`. */
export function storyParts(story: FindingStory, options: TerminalOptions, kindOfText: TextKind = 'message'): Part[] {
  const { of, harm, repeats, advice } = story;
  const parts: Part[] = [whenBlock(story), gap, ...explanationBlocks(story, kindOfText)];
  parts.push(block('detail', repeats === 0 ? [] : [INDENT + describeRepetitions(repeats).trim()]));
  parts.push(block(of.checker === 'crashes' || of.checker === 'liveness' ? 'log' : 'detail', logLines(story.log)));
  if (harm !== undefined) {
    const lines = explanationBlocks(harm).flatMap((each) => each.lines);
    parts.push(gap, block('steps', [`  ${colorsOf(options).red(readable(titleOfHarm(harm, story)))}`, ...lines]));
  }
  const usual = advice && [...labeled('usual cause', [readable(advice.cause)]), ...labeled('usual fix', [readable(advice.fix)])];
  return [...parts, gap, block('advice', usual ?? [])];
}

/**
 * A further finding that stands by itself. Its headline and time are always on the screen, and its explanation if there is room.
 * `suffix` follows the headline.
 */
export function furtherStoryParts(story: FindingStory, options: TerminalOptions, suffix = ''): Part[] {
  const colors = colorsOf(options);
  const time = describeTime(story);
  const explanations = [story, story.harm ?? []].flat().flatMap((each) => explanationBlocks(each));
  return [
    gap,
    block('further', [
      `  ${colors.red(`✗ ${readable(oneLine(story.headline))}`)}${suffix}`,
      ...labeled('when', time === undefined ? [] : [time]),
    ]),
    block('furtherStory', [...explanations.flatMap(({ lines }) => lines), ...logLines(story.log)]),
  ];
}

function whenBlock(story: FindingStory): Block {
  const { scenarios = [] } = story;
  const time = describeTime(story);
  if (time === undefined) return block('when', []);
  const descriptions = scenarios.flatMap(({ name, description }) => {
    if (description === undefined) return [];
    return readable(oneLine(scenarios.length === 1 ? description : `${name}: ${description}`));
  });
  return block('when', labeled('when', [time, ...descriptions]));
}

function explanationBlocks({ steps, text }: Explanation, kindOfText: TextKind = 'message'): Block[] {
  const paragraphs = text.map((paragraph) => block(kindOfText, indented([readable(paragraph, { lines: true })])));
  return [block('steps', indented(numberSteps(steps))), ...paragraphs];
}

export function logLines(log: readonly string[]): string[] {
  return log.map((line) => `  ${readable(line, { lines: true })}`);
}

/** The kinds of findings that may follow from the one above. `--verbose` explains each. */
export function relatedBlock(related: readonly Related[], options: TerminalOptions): Block {
  if (related.length === 0) return block('otherKinds', []);
  const lines = related.slice(0, KINDS_SHOWN_MAX).flatMap(({ headline, explanation }) => {
    const title = readable(oneLine(headline));
    if (options.verbose !== true || explanation === undefined) return [title];
    return [title + describeRepetitions(explanation.repeats), ...explanationBlocks(explanation).flatMap((each) => each.lines)];
  });
  const rest = related.length > KINDS_SHOWN_MAX ? [`and ${plural(related.length - KINDS_SHOWN_MAX, 'more kind')} in the report`] : [];
  const opening =
    related.length === 1
      ? 'another kind of finding, which may be a consequence:'
      : `${related.length} other kinds of findings, which may be consequences:`;
  return block('otherKinds', labeled('also found', [opening, ...lines, ...rest]));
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
