/** The checked-in list of a release's differences that are no break of the promise. docs/contributing.md describes its entries. */
import { existsSync, readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { z } from 'zod';
import { commandLine } from './command.ts';
import type { CommandDifference } from './compare.ts';
import { CompatError } from './release.ts';
import type { NewTypeError } from './typed-examples.ts';

export type Difference = CommandDifference | NewTypeError;

const text = z.string().trim().min(1);
const exitCode = z.union([z.int(), z.literal('none')]);

/** `source` and `command` match if they are contained in those of a difference. */
const differenceShapes = [
  { source: text, command: text.optional(), from: exitCode, to: exitCode, inNewestEdition: z.literal(true).optional() },
  { source: text, command: text.optional(), field: text },
  { example: text, message: text },
] as const;

/** Only these two reasons are allowed. */
const withReason = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.union([z.strictObject({ ...shape, wasWrong: text }), z.strictObject({ ...shape, inseparableFrom: text })]);

const entrySchema = z.union([withReason(differenceShapes[0]), withReason(differenceShapes[1]), withReason(differenceShapes[2])]);

export type Entry = z.infer<typeof entrySchema>;

export function readEntries(file: string): Entry[] {
  const entries: unknown = existsSync(file) ? (parse(readFileSync(file, 'utf8')) ?? []) : [];
  if (!Array.isArray(entries)) throw new CompatError(`${file} must be a list`);
  return entries.map((entry, index) => {
    const parsed = entrySchema.safeParse(entry);
    if (parsed.success) return parsed.data;
    const difference = '`source` with `from` and `to`, `source` with `field`, or `example` with `message`';
    throw new CompatError(`Entry ${index + 1} of ${file} needs ${difference}, and either \`wasWrong\` or \`inseparableFrom\``);
  });
}

export function entryFor(difference: Difference, entries: readonly Entry[]): Entry | undefined {
  return entries.find((entry) => matches(entry, difference));
}

function matches(entry: Entry, difference: Difference): boolean {
  if (difference.kind === 'type')
    return 'example' in entry && entry.example === difference.example && difference.message.includes(entry.message);
  if ('example' in entry) return false;
  const { command } = difference;
  if (!command.source.includes(entry.source) || !commandLine(command).includes(entry.command ?? '')) return false;
  if (difference.kind === 'field') return 'field' in entry && entry.field === difference.field;
  return (
    'from' in entry && entry.from === difference.from && entry.to === difference.to && entry.inNewestEdition === difference.inNewestEdition
  );
}
