/** Reads the commands that results store, like `npx faultline run gate.yaml --seed 3`. No shell ever runs them. */
import { quote } from './readable.ts';

/** The words after `npx faultline`. */
export type StoredCommand = readonly string[];

/** The inverse of `quote`. */
export function parseCommand(text: string): StoredCommand {
  const words = text.match(/(?:'[^']*'|\\'|[^\s'])+/g) ?? [];
  return words.slice(2).map((word) => word.replace(/'([^']*)'|\\(')/g, '$1$2'));
}

export function formatCommand(command: StoredCommand): string {
  return `npx faultline ${command.map(quote).join(' ')}`;
}

/** The suite, plan or folder of plans that `run` or `sim` got. Undefined if there is none, or more than one. */
export function pathOf([name, first, second]: StoredCommand): string | undefined {
  const isPath = (word: string | undefined): word is string => word !== undefined && !word.startsWith('-');
  return (name === 'run' || name === 'sim') && isPath(first) && !isPath(second) ? first : undefined;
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
