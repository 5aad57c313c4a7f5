import { oneLine, readable } from '../../report/index.ts';

/** A process prints at most this many different warnings. */
export const WARNINGS_MAX = 3;
const printedWarnings = new Set<string>();

/** Prints a message of a user's client on standard error. */
export function printWarning(message: string, write: (line: string) => void = (line) => void process.stderr.write(line)): void {
  if (printedWarnings.size >= WARNINGS_MAX || printedWarnings.has(message)) return;
  printedWarnings.add(message);
  write(warningLine(printedWarnings.size === WARNINGS_MAX ? `${message} (further warnings are not shown)` : message));
}

/** One line, without anything that a terminal or GitHub interprets. */
export function warningLine(message: string): string {
  return `faultline: ${readable(oneLine(message)).replaceAll('##[', '##\\[')}\n`;
}
