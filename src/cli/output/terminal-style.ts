/** What the texts of verdicts need from the command: the folders of runs, and the width of the terminal. */
import { orUndefined, type RunSummary, type RunVerdict } from '../../core/index.ts';
import { type TerminalOptions, wrapText } from '../../report/index.ts';
import { stepsOf } from '../../run/index.ts';
import { openRun } from '../../store/index.ts';
import { parsePlan } from '../../suite/index.ts';

export function terminalStyle(verbose: boolean | undefined): TerminalOptions {
  return { stepsOf, verdictOf, verbose };
}

/** A terminal would break long lines within words. In a log they stay whole, so that a search finds a sentence. */
export function wrappedFor({ isTTY, columns }: NodeJS.WriteStream, text: string): string {
  return isTTY && columns > 0 ? wrapText(text, columns) : text;
}

/** The folder of a merged run may be on another machine. */
function verdictOf({ dir }: RunSummary): RunVerdict | undefined {
  if (dir === undefined) return undefined;
  const verdict = orUndefined(() => openRun(dir, parsePlan).verdict());
  return verdict && { ...verdict, dir };
}
