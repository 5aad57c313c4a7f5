/** What a comparison prints, and its exit code. */
import { exitCodes } from '../../src/core/index.ts';
import { commandLine, testFileOf } from './command.ts';
import type { ChangedExitCode } from './compare.ts';
import { type Difference, type Entry, entryFor } from './listed.ts';

/** With a larger share of commands whose exit code varies, the comparison proves too little. */
const UNSTEADY_SHARE_MAX = 0.1;
const OUTPUT_WIDTH = 200;

export interface Findings {
  readonly commandCount: number;
  readonly exampleCount: number;
  readonly differences: readonly Difference[];
  readonly unsteady: readonly ChangedExitCode[];
}

export function reportOf(findings: Findings, entries: readonly Entry[], listName: string): { text: string; exitCode: number } {
  const { commandCount, exampleCount, differences, unsteady } = findings;
  const listed = differences.filter((difference) => entryFor(difference, entries) !== undefined);
  const breaks = differences.filter((difference) => !listed.includes(difference));
  const sections = [
    notCompared(unsteady),
    section(`Listed in ${listName}:`, listed),
    section(`Breaks. Mend each, or show in ${listName} why it is none:`, breaks),
  ];
  const counts = `${commandCount} commands (${unsteady.length} not compared) and ${exampleCount} typed examples`;
  const text = `${sections.join('')}${counts}: ${breaks.length} breaks, ${listed.length} listed differences`;
  if (breaks.length > 0) return { text, exitCode: exitCodes.violation };
  if (commandCount > 0 && unsteady.length <= UNSTEADY_SHARE_MAX * commandCount) return { text, exitCode: exitCodes.pass };
  return { text: `${text}\nToo few commands were compared for a pass.`, exitCode: exitCodes.inconclusive };
}

function notCompared(unsteady: readonly ChangedExitCode[]): string {
  const files = unsteady.map(({ command }) => testFileOf(command)).sort();
  const lines = [...new Set(files)].map((file) => `  ${files.filter((each) => each === file).length} of ${file}\n`);
  return lines.length === 0 ? '' : `Not compared, because they need their test, or their exit code varies:\n${lines.join('')}\n`;
}

function section(title: string, differences: readonly Difference[]): string {
  const paragraphs = differences.map((difference) => `  ${linesOf(difference).join('\n      ')}\n`);
  return paragraphs.length === 0 ? '' : `${title}\n${paragraphs.sort().join('')}\n`;
}

function linesOf(difference: Difference): string[] {
  if (difference.kind === 'type') return [`no longer compiles: ${difference.example}, line ${difference.line}`, difference.message];
  const { command } = difference;
  if (difference.kind === 'field') return [`lost field: ${difference.field}`, command.source, commandLine(command)];
  const { from, to, output, inNewestEdition } = difference;
  const where = inNewestEdition ? ' in the newest edition' : '';
  return [`exit code ${from} became ${to}${where}: ${command.source}`, commandLine(command), `now: ${headlineOf(output)}`];
}

/** The last verdict or error that the command has printed, or else its first line. */
function headlineOf(output: string): string {
  const headline = output.match(/^(PASS|VIOLATION|INCONCLUSIVE|BROKEN|faultline:|error).*/gm)?.at(-1) ?? output.trim().split('\n')[0];
  return (headline ?? '').slice(0, OUTPUT_WIDTH);
}
