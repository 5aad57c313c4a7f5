/** Reads the description of an application, and reports its mistakes with their place in the file. */

import { badInput, formatLocation, isJsonObject, messageOf, type SourceLocation } from '../core/index.ts';
import {
  nestingProblem,
  type Path,
  type Problem,
  placeProblems,
  problemsOf,
  readDocument,
  readInputFile,
  SUITE_DEPTH_MAX,
  throwProblems,
  warnOnce,
} from '../suite/index.ts';
import type { ApplicationDefinition } from '../system/index.ts';
import { fields } from '../system/resolve.ts';
import { applicationJsonSchema, applicationSchema } from './schema.ts';
import { respell } from './spellings.ts';

const FILE_MIB_MAX = 1;
const QUOTE = 'put a text with braces or commas in quotes';

export interface ApplicationProblem extends Problem {
  /** The wrong part of the value at `path`, which may have many lines. */
  readonly text?: string;
}

/** A description, and how to report the mistakes in it. */
export interface ApplicationSource {
  readonly value: unknown;
  /** Throws bad input that lists these problems, if there are any. */
  refuse(problems: readonly ApplicationProblem[]): void;
}

/** Reads a YAML file, within the limits of suites. Throws bad input, with line and column, unless it has the right form. */
export function readApplication(file: string): ApplicationSource {
  let text: string;
  try {
    text = readInputFile(file, FILE_MIB_MAX);
  } catch (error) {
    throw badInput('system-unreadable', `Expected a system (a YAML file), got: ${messageOf(error)}`, { file });
  }
  const { value, problems, placeOf } = readDocument(text, file, { merge: true });
  throwProblems(
    problems
      .slice(0, 1)
      .map((problem) => (/flow-map/.test(problem.message) ? { ...problem, message: `${problem.message}; ${QUOTE}` } : problem)),
  );
  const placed = (problem: ApplicationProblem) =>
    placeProblems([problem], 'system', (path, at) => placeOfText(problem.text ?? '', text, placeOf(path, at)));
  const refuse = (found: readonly ApplicationProblem[]): void => throwProblems(found.flatMap(placed));
  refuse([nestingProblem(value, SUITE_DEPTH_MAX) ?? []].flat());
  if (isComposeFile(file, value)) {
    const message = 'expected a system, got a Compose file; `faultline init --compose` writes a system around it';
    refuse([{ code: 'bad-value', path: [], message }]);
  }
  refuse(unquotedIn(value, []));
  refuse(misplacedIn(value));
  const written = readDocument(text, file, { merge: true, schema: 'failsafe' }).value;
  const source = withForm({ value: respell(value, written, applicationJsonSchema()), refuse }, false);
  warnOfMilliseconds(source.value as Partial<ApplicationDefinition>, placeOf);
  return source;
}

/** A bare number is in seconds, but whoever writes `within: 5000` hardly means 83 minutes. */
function warnOfMilliseconds(
  { services = {}, invariants = {} }: Partial<ApplicationDefinition>,
  placeOf: (path: Path) => SourceLocation,
): void {
  const durations: [Path, unknown][] = [
    ...Object.entries(services).map(([name, { readyTimeout }]): [Path, unknown] => [['services', name, 'readyTimeout'], readyTimeout]),
    ...Object.entries(invariants).map(([name, { within }]): [Path, unknown] => [['invariants', name, 'within'], within]),
  ];
  for (const [path, duration] of durations)
    if (Number(duration) >= 1000)
      warnOnce(`${formatLocation(placeOf(path))}: ${duration} without a unit means seconds. For milliseconds, write ${duration}ms`);
}

/** The first place of `part` in the text of a file, from `start` on. If there is none, `start`. */
export function placeOfText(part: string, text: string, start: SourceLocation): SourceLocation {
  const { file, line = 1, column = 1 } = start;
  for (const [i, each] of text
    .split('\n')
    .slice(line - 1)
    .entries()) {
    const index = each.indexOf(part, i === 0 ? column - 1 : 0);
    if (index !== -1) return { file, line: line + i, column: index + 1 };
  }
  return start;
}

/** The same for the export of a module, which may have functions, and all fields of a system. */
export function exportedApplication(value: unknown, file: string): ApplicationSource {
  return withForm({ value, refuse: (found) => throwProblems(placeProblems(found, 'system', () => ({ file }))) }, true);
}

/** A Compose file also has `services`, but nothing that says what clients do. */
function isComposeFile(file: string, value: unknown): boolean {
  if (!/compose[^/]*$/.test(file) || !isJsonObject(value) || value['services'] === undefined) return false;
  return (value['actions'] ?? value['compose']) === undefined && !JSON.stringify(value['services']).includes('"clients"');
}

/** Fields of the table that YAML does not take where they stand. The schema would only call them unknown. */
function misplacedIn(value: unknown): Problem[] {
  if (!isJsonObject(value)) return [];
  const services = Object.entries(isJsonObject(value['services']) ? value['services'] : {});
  const inServices = services.flatMap(([name, service]) =>
    Object.keys(isJsonObject(service) ? service : {}).map((key) => ['services', name, key]),
  );
  return [...Object.keys(value).map((key) => [key]), ...inServices].flatMap((path): Problem[] => {
    const key = path.at(-1) ?? '';
    const isInService = path.length > 1;
    const field = fields.get(key);
    if (field === undefined || key === (isInService ? 'config' : 'name')) return [];
    const belongsInService = field.scope === 'service';
    if (field.yaml !== undefined && belongsInService === isInService) return [];
    const place =
      field.yaml === undefined ? 'in a module, because YAML cannot give it' : belongsInService ? 'in a service' : 'at the top level';
    return [{ code: 'bad-value', path, at: 'key', message: `expected \`${key}\` ${place}` }];
  });
}

/** YAML reads an unquoted `{port}` as a map, and the rest of a text after a comma in `{ }` as a key, like `a:1`; none has a value. */
function unquotedIn(value: unknown, path: Path): Problem[] {
  if (typeof value !== 'object' || value === null) return [];
  const entries = Object.entries(value);
  const isPart = (key: string): boolean =>
    key.includes(' ') || (entries.length === 1 && /^(?:\w*[pP]ort|\w*[aA]ddress|host|node|data|peers|id|key|[\w-]+\.\w+)$/.test(key));
  return entries.flatMap(([key, item]): Problem[] => {
    const problem = (message: string): Problem[] => [{ code: 'bad-value', path: [...path, key], at: 'key', message }];
    if (item !== null) return unquotedIn(item, [...path, key]);
    if (isPart(key)) return problem(`expected a text, got a map with the key "${key}"; ${QUOTE}`);
    return /[:=]/.test(key) ? problem(`expected a colon and a space between a key and its value, got "${key}"`) : [];
  });
}

function withForm(source: ApplicationSource, isModule: boolean): ApplicationSource {
  const { error } = applicationSchema(isModule).safeParse(source.value);
  if (error !== undefined) source.refuse(problemsOf(error.issues, source.value, applicationJsonSchema()));
  return source;
}
