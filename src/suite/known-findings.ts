/** Reads the entries of `known`, from a suite or from `--known`. */
import * as z from 'zod';
import {
  badInput,
  didYouMean,
  type FindingClassField,
  findingClassFields,
  isJsonObject,
  type KnownFinding,
  messageOf,
} from '../core/index.ts';
import { readInputFile } from './input-file.ts';
import { problemsOf } from './issues.ts';
import { badValue, type Path, type Problem, placeProblems, readDocument, throwProblems } from './problems.ts';
import { knownEntrySchema, knownSchema } from './shared-schema.ts';
import type { FindingNames, SuiteFile } from './suite.ts';

const FILE_MIB_MAX = 1;
/** A message lists the possible names if there are at most this many. */
const LISTED_MAX = 12;

/** `source` is one entry in braces, or a file with the key `known`, like a suite. Throws bad input with the place of a mistake. */
export function readKnownFindings(source: string, names: FindingNames): readonly KnownFinding[] {
  if (source.trimStart().startsWith('{')) {
    return [parse(source, '--known', knownEntrySchema, (entry) => entryProblems(entry, [], names))];
  }
  const schema = z.object({ known: knownSchema }, { error: 'expected a map with the entries under the key `known`' });
  return parse(readFile(source), source, schema, ({ known }) => knownProblems(known, ['known'], names)).known;
}

/** The entries at the top of a file that is to get more. The file or its list may be empty. Names are not checked. */
export function parseKnownList(text: string, file: string): readonly KnownFinding[] {
  const map = z.object({ known: knownSchema.nullish() }, { error: 'expected a map with the entries under the key `known`' });
  const { value } = readDocument(text, file);
  if (value === null) return [];
  const hasExpect = isJsonObject(value) && value['expect'] !== undefined;
  const problems = hasExpect
    ? [badValue(['expect'], 'expected a file without `expect` at its top, where `known` cannot stand beside it')]
    : [];
  return parse(text, file, map, () => problems).known ?? [];
}

export function knownProblemsOfSuite(suite: SuiteFile, names: FindingNames = () => undefined): Problem[] {
  const places = [
    { path: [], entry: suite },
    { path: ['defaults'], entry: suite.defaults },
    ...(suite.entries ?? []).map((entry, i) => ({ path: ['entries', i], entry })),
  ];
  return places.flatMap(({ path, entry }) => {
    if (entry?.known === undefined) return [];
    if (entry.expect === undefined) return knownProblems(entry.known, [...path, 'known'], names);
    return [badValue([...path, 'known'], 'expected either `known`, which accepts findings, or `expect`, which demands one; got both')];
  });
}

function knownProblems(entries: readonly KnownFinding[], path: Path, names: FindingNames): Problem[] {
  return entries.flatMap((entry, i) => entryProblems(entry, [...path, i], names));
}

function entryProblems(entry: KnownFinding, path: Path, names: FindingNames): Problem[] {
  return findingClassFields.flatMap((field) => {
    const name = entry[field];
    const possible = names(field, entry.checker);
    if (name === undefined || possible === undefined) return [];
    if (possible.includes(field === 'anomaly' ? name.toLowerCase() : name)) return [];
    return [{ code: `unknown-${field}`, path: [...path, field], message: describeUnknown(field, name, possible) }];
  });
}

function describeUnknown(field: FindingClassField, name: string, possible: readonly string[]): string {
  const unknown = `unknown ${field} "${name}"`;
  const guess = didYouMean(name, possible);
  if (guess !== '') return `${unknown}${guess}`;
  if (possible.length > 0 && possible.length <= LISTED_MAX) return `${unknown}; expected one of ${possible.join(', ')}`;
  return `${unknown}; copy the entry that the violation prints`;
}

function readFile(file: string): string {
  try {
    return readInputFile(file, FILE_MIB_MAX);
  } catch (error) {
    const expected = 'expected a YAML file with the key `known`, or an entry in braces';
    throw badInput('known-unreadable', `--known: ${expected}, got: ${messageOf(error)}`, { file });
  }
}

function parse<Value>(text: string, file: string, schema: z.ZodType<Value>, check: (value: Value) => Problem[]): Value {
  const document = readDocument(text, file);
  throwProblems(document.problems);
  const parsed = schema.safeParse(document.value);
  const problems = parsed.success ? check(parsed.data) : problemsOf(parsed.error.issues, document.value, z.toJSONSchema(schema));
  throwProblems(placeProblems(problems, 'suite', document.placeOf));
  return schema.parse(document.value);
}
