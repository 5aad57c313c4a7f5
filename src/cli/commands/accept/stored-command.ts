/** Reads the commands that results store, like `npx faultline run gate.yaml --seed 3`. No shell ever runs them. */
import { join, relative } from 'node:path';
import type { RunSummary } from '../../../core/index.ts';
import { quote } from '../../../report/index.ts';
import { runFiles } from '../../../store/index.ts';
import { namesPlans } from '../../../suite/index.ts';

/** The words after `npx faultline`. */
export type StoredCommand = readonly string[];

/** The inverse of `quote`. */
export function parseCommand(text: string): StoredCommand {
  const words = text.match(/(?:'[^']*'|\\'|[^\s'])+/g) ?? [];
  return words.slice(2).map((word) => word.replace(/'([^']*)'|\\(')/g, '$1$2'));
}

/** `replay` takes no `--known`, so its place is taken by a run of the stored plan. */
export function commandOfRun({ reproduce, dir }: RunSummary): StoredCommand {
  const command = parseCommand(reproduce);
  return command[0] === 'replay' && dir !== undefined ? ['run', relative('', join(dir, runFiles.plan))] : command;
}

export function formatCommand(command: StoredCommand): string {
  return `npx faultline ${command.map(quote).join(' ')}`;
}

/** The suite as the command names it. Undefined if it runs the built-in suite, stored plans, or no suite at all. */
export function suiteOf([name, first, second]: StoredCommand): string | undefined {
  const isPath = (word: string | undefined): word is string => word !== undefined && !word.startsWith('-');
  if ((name !== 'run' && name !== 'sim') || !isPath(first) || isPath(second)) return undefined;
  return namesPlans(first) ? undefined : first;
}

/** The values of `--known` that are files. */
export function knownFilesOf(command: StoredCommand): string[] {
  const options = command.slice(0, endOfOptions(command));
  const values = options.flatMap((word, i) => {
    if (word.startsWith('--known=')) return word.slice('--known='.length);
    return word === '--known' ? (options[i + 1] ?? []) : [];
  });
  return [...new Set(values.filter((value) => !isInlineEntry(value)))];
}

export function isInlineEntry(known: string): boolean {
  return known.trimStart().startsWith('{');
}

export function withKnownFile(command: StoredCommand, file: string): StoredCommand {
  return command.toSpliced(endOfOptions(command), 0, '--known', file);
}

/** The words after `--` belong to the tested program. */
function endOfOptions(command: StoredCommand): number {
  return command.includes('--') ? command.indexOf('--') : command.length;
}
