import type { RunSummary } from '../../core/index.ts';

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

/** `again: npx faultline run ...`, a line for each command. */
export function commandLines(commands: readonly LabeledCommand[]): string[] {
  return commands.map(({ label, command }) => `${label}: ${command}`);
}
