import type { RunSummary } from '../../core/index.ts';
import { quote } from './readable.ts';

export interface LabeledCommand {
  readonly label: string;
  readonly command: string;
}

/** The commands with which every output ends a run. A violation that the suite expects needs no next step. */
export function nextStepCommands({
  reproduce,
  nextSteps,
  expected,
}: Pick<RunSummary, 'reproduce' | 'nextSteps' | 'expected'>): LabeledCommand[] {
  const commands = [{ label: 'again', command: reproduce }];
  if (expected === true) return commands;
  if (nextSteps?.scenario !== undefined) commands.push({ label: 'run alone', command: nextSteps.scenario });
  if (nextSteps?.shrink !== undefined) commands.push({ label: 'shrink', command: nextSteps.shrink });
  return commands;
}

/** `result`: the folder of a run or the page of a campaign; without one, the command takes the latest. A run without a suite needs a file. */
export function acceptCommand(result: string | undefined, { reproduce }: Pick<RunSummary, 'reproduce'>): string {
  const hasSuite = /^npx faultline (?:run|sim) (?!-|\S*plan\.json)/.test(reproduce);
  const hasKnownFile = / --known[ =](?!'?\{)/.test(reproduce);
  const file = hasSuite || hasKnownFile ? '' : ' --known known.yaml';
  return `npx faultline accept${result === undefined ? '' : ` ${quote(result)}`} --reason TEXT${file}`;
}

/** `again: npx faultline run ...`, a line for each command. */
export function commandLines(commands: readonly LabeledCommand[]): string[] {
  return commands.map(({ label, command }) => `${label}: ${command}`);
}
