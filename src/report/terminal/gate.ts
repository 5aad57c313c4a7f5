/** The limits of a gate, each with its figure. */
import type { GateResult, GateState } from '../../core/index.ts';
import { brief, type CampaignDocument, compareToLimit, nameLimit, plural, readable, renewCommands } from '../words/index.ts';
import { type Colors, colorsOf, labeled, type TerminalOptions } from './progress.ts';
import { type Block, block } from './screen.ts';

const WRONG_SHOWN_MAX = 4;
const MET_SHOWN_MAX = 20;
const NOTE_CHARS_MAX = 240;

const signs: Readonly<Record<GateState, string>> = { met: '✓', failed: '✗', unmeasured: '?', deferred: '-' };

/**
 * First the limits that do not hold or could not be measured, each with the file that sets it. Then those that hold. `no-violation` is
 * left out, because the findings show it.
 */
export function gateBlocks(gate: readonly GateResult[], options: TerminalOptions, document?: CampaignDocument): Block[] {
  const colors = colorsOf(options);
  const inState = (wanted: GateState): GateResult[] => gate.filter(({ limit, state }) => limit !== 'no-violation' && state === wanted);
  // If runs broke or were stopped at a violation, nothing could be measured, and the outcome above already explains this.
  const isCutShort = document?.summary.outcome === 'broken' || document?.summary.violated === 'property';
  const wrong = [...inState('failed'), ...(isCutShort ? [] : inState('unmeasured'))];
  const met = inState('met');
  const shownWrong = options.verbose === true ? wrong : wrong.slice(0, WRONG_SHOWN_MAX);
  // Below a finding, a list of green signs would look like a pass.
  const shownMet = options.verbose === true ? met : met.slice(0, isCutShort ? 0 : MET_SHOWN_MAX);
  const width = Math.max(0, ...[...shownWrong, ...shownMet].map((result) => readable(nameLimit(result)).length));
  const lineOf = (result: GateResult): string => limitLine(result, width, colors, document);
  const hiddenCount = met.length - shownMet.length;
  const counted = [
    ...countIf(isCutShort ? inState('unmeasured').length : 0, 'limit', 'not measured'),
    ...countIf(hiddenCount, shownMet.length === 0 ? 'limit' : 'more limit', hiddenCount === 1 ? 'holds' : 'hold'),
    // `merge` itself leaves them to the parts that are missing.
    ...countIf(inState('deferred').length, 'limit', `left to ${document?.rerun === undefined ? '`faultline merge`' : 'the missing parts'}`),
  ];
  return [
    block('limits', [
      ...shownWrong.map(lineOf),
      ...countIf(wrong.length - shownWrong.length, 'more limit', 'like these').map((text) => `  and ${text}`),
    ]),
    ...renewCommands(wrong).map(({ command }) =>
      block('command', labeled('to renew', [colors.bold(readable(command)), 'on a version of your system that you trust'])),
    ),
    block('metLimits', [...shownMet.map(lineOf), ...(counted.length === 0 ? [] : [`  ${signs.deferred} ${counted.join('; ')}`])]),
  ];
}

function countIf(count: number, noun: string, what: string): string[] {
  return count === 0 ? [] : [`${plural(count, noun)} ${what}`];
}

/** `✗ p99 latency of kv  812 ms, at most 500 ms allowed by suite.yaml  worst: seed 7`. */
function limitLine(result: GateResult, width: number, colors: Colors, document: CampaignDocument | undefined): string {
  const { state, note } = result;
  const [measured, allowed] = compareToLimit(result);
  const paint = { met: colors.green, failed: colors.red, unmeasured: colors.yellow, deferred: colors.dim }[state];
  const figure = paint(readable(measured === 'nothing' ? 'not measured' : measured));
  const line = `  ${paint(signs[state])} ${readable(nameLimit(result)).padEnd(width)}  ${figure}, ${readable(allowed)}`;
  if (state === 'met') return line;
  const file = limitSourceFile(result, document);
  const source = file === undefined ? '' : ` by ${readable(file)}`;
  return line + source + (note === undefined ? '' : `  ${colors.dim(brief(readable(note), NOTE_CHARS_MAX))}`);
}

/** The file that sets the limit: the baseline, or the suite. */
function limitSourceFile({ limit, entry }: GateResult, document: CampaignDocument | undefined): string | undefined {
  if (!limit.startsWith('baseline-')) return document?.file;
  return document?.entries?.find(({ name }) => name === entry)?.limits?.baseline?.file;
}
