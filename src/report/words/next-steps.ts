import type { RunSummary } from '../../core/index.ts';
import { quote } from './readable.ts';
import { knownFilesOf, parseCommand, pathOf } from './stored-command.ts';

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

/** `result`: the folder of a run or the page of a campaign; without one, the command takes the latest. */
export function acceptCommand(result: string | undefined, { reproduce }: Pick<RunSummary, 'reproduce'>): string {
  const command = parseCommand(reproduce);
  const hasOneFile = looksLikeOwnSuite(pathOf(command) ?? '') || knownFilesOf(command).length === 1;
  const file = hasOneFile ? '' : ' --known known.yaml';
  return `npx faultline accept${result === undefined ? '' : ` ${quote(result)}`} --reason TEXT${file}`;
}

/** The files may be gone by now, so the path decides. In doubt it is not, because `accept` works with `--known` after every run. */
function looksLikeOwnSuite(path: string): boolean {
  return /\.ya?ml$/.test(path) && !/(?:^|\/)workloads\/suites\/[^/]+$/.test(path);
}

/** `again: npx faultline run ...`, a line for each command. */
export function commandLines(commands: readonly LabeledCommand[]): string[] {
  return commands.map(({ label, command }) => `${label}: ${command}`);
}
