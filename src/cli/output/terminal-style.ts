/** What the texts of verdicts need from the command: the folders of runs, and the width of the terminal. */
import { type TerminalOptions, wrapText } from '../../report/index.ts';
import { stepsOf } from '../../run/index.ts';

export function terminalStyle(verbose: boolean | undefined): TerminalOptions {
  return { stepsOf, verbose };
}

/** A terminal would break long lines within words. In a log they stay whole, so that a search finds a sentence. */
export function wrappedFor({ isTTY, columns }: NodeJS.WriteStream, text: string): string {
  return isTTY && columns > 0 ? wrapText(text, columns) : text;
}
