import { badInput, defined, type FaultlineError, formatLocation, messageOf } from '../core/index.ts';
import { buildEntry, buildPlans } from './build-entry.ts';
import { filePathOf } from './build-steps.ts';
import { expandEntries } from './expand-entries.ts';
import { nestingProblem, readInputFile } from './input-file.ts';
import { problemsOf } from './issues.ts';
import { knownProblemsOfSuite } from './known-findings.ts';
import {
  combineProblems,
  type FaultProblem,
  type Problem,
  placeProblems,
  readDocument,
  type SourceDocument,
  SUITE_DEPTH_MAX,
  throwProblems,
} from './problems.ts';
import type { KnownNames, Suite, SuiteFile } from './suite.ts';
import { suiteJsonSchema, suiteSchema } from './suite-schema.ts';
import { isModulePath, moduleOfSuite } from './system-module.ts';

const SUITE_MIB_MAX = 1;

/**
 * The modules that a suite names as systems, each once, so that they can be loaded. Empty if the file cannot be read: `loadSuite` reports
 * the reason.
 */
export function modulesOfSuite(file: string): string[] {
  return systemsOfSuite(file).filter(isModulePath);
}

/** Like `modulesOfSuite`, and also the names of built-in systems. */
export function systemsOfSuite(file: string): string[] {
  try {
    // The suite's schema cannot be checked yet, because its systems define which kinds of faults exist.
    const named = systemsIn(openSuite(readSuite(file), file).value);
    return [...new Set(named.map((system) => (isModulePath(system) ? moduleOfSuite(file, system) : system)))];
  } catch {
    return [];
  }
}

/** All values of keys named `system`, in the defaults, an entry or a matrix. */
function systemsIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(systemsIn);
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, item]: [string, unknown]) =>
    key === 'system' ? [item].flat().filter((name) => typeof name === 'string') : systemsIn(item),
  );
}

/** Reads a suite file. All its mistakes become one error (exit 254) at the first place, which lists up to ten of them. */
export function loadSuite(file: string, known: KnownNames): Suite {
  return parseSuite(readSuite(file), file, known);
}

/** Like `loadSuite`, for a text. `file` is for messages. */
export function parseSuite(text: string, file: string, known: KnownNames): Suite {
  const document = openSuite(text, file);
  const suite = validate(document, file, known);
  const { entries, problems } = expandEntries(suite);
  // Without entries, only the stored plans say which systems are meant. Their reader checks the names.
  const findingNames = entries.length === 0 ? undefined : known.findingNames;
  const found: Problem[] = [...problems, ...knownProblemsOfSuite(suite, findingNames)];
  const built = entries.map((entry) => buildEntry(entry, file, known, found));
  const plans = buildPlans(suite, file, found);
  throwProblems(placeProblems(found, 'suite', document.placeOf));
  const { name, description } = suite;
  const placed = placeProblems(editionWarnings(suite), 'suite', document.placeOf);
  const warnings = placed.map(({ place, message }) => `${formatLocation(place)}: ${message}`);
  return { file, name, ...defined({ description, plans }), entries: built, ...(warnings.length === 0 ? {} : { warnings }) };
}

/** The key selects nothing. Only a user who asks for 1 gets other runs than expected, and is told so once. */
function editionWarnings({ edition, defaults, entries = [] }: SuiteFile): Problem[] {
  const paths = [
    ...(edition === 1 ? [['edition']] : []),
    ...(defaults?.edition === 1 ? [['defaults', 'edition']] : []),
    ...entries.flatMap((entry, i) => (entry.edition === 1 ? [['entries', i, 'edition']] : [])),
  ];
  const message = '1 selects nothing: every run has the same defaults. Remove the key';
  return paths.slice(0, 1).map((path) => ({ code: 'ignored-key', path, message }));
}

/** The mistakes in faults of a suite that was loaded, as one error at the first place. `entry` is the zero-based index of the entry. */
export function suiteFaultError(
  file: string,
  known: KnownNames,
  found: readonly (FaultProblem & { readonly entry: number })[],
): FaultlineError | undefined {
  const document = openSuite(readSuite(file), file);
  const { entries } = expandEntries(validate(document, file, known));
  const problems = found.flatMap(({ entry, fault, path, ...problem }): Problem[] => {
    const expanded = entries[entry];
    const nemesis = expanded?.entry.nemesis;
    if (expanded === undefined || nemesis === undefined || nemesis === 'none') return [];
    const step = nemesis.schedule?.[fault];
    const within = step === undefined ? ['faults', fault] : ['schedule', fault, ...filePathOf(step, path)];
    return [{ ...problem, path: [...expanded.pathOf('nemesis'), ...within] }];
  });
  return combineProblems(placeProblems(problems, 'suite', document.placeOf));
}

/** The error for a `world` in which an entry of a suite that was loaded cannot run. `entry` is the zero-based index of the entry. */
export function suiteWorldError(file: string, known: KnownNames, entry: number, message: string): FaultlineError | undefined {
  const document = openSuite(readSuite(file), file);
  const path = expandEntries(validate(document, file, known)).entries[entry]?.pathOf('world') ?? [];
  return combineProblems(placeProblems([{ code: 'world-unavailable', path, message }], 'suite', document.placeOf));
}

function readSuite(file: string): string {
  try {
    return readInputFile(file, SUITE_MIB_MAX);
  } catch (error) {
    const why = messageOf(error);
    throw badInput('suite-unreadable', `Expected a suite (a YAML file), got: ${why}`, { file });
  }
}

/** The suite as plain data of bounded depth. */
function openSuite(text: string, file: string): SourceDocument {
  const document = readDocument(text, file);
  throwProblems(document.problems);
  const nesting = nestingProblem(document.value, SUITE_DEPTH_MAX);
  if (nesting !== undefined) throwProblems(placeProblems([nesting], 'suite', document.placeOf));
  return document;
}

function validate(document: SourceDocument, file: string, { systemFaults }: KnownNames): SuiteFile {
  const { services, compose } = Object(document.value);
  if ((services ?? compose) !== undefined)
    throw badInput(
      'suite-invalid',
      'expected a suite, got services: give a system with --system, and a Compose file to `faultline init --compose`',
      { file },
    );
  const parsed = suiteSchema(systemFaults).safeParse(document.value);
  if (parsed.success) return parsed.data;
  const problems = problemsOf(parsed.error.issues, document.value, suiteJsonSchema(systemFaults));
  throw combineProblems(placeProblems(problems, 'suite', document.placeOf)) ?? badInput('suite-invalid', 'Expected a suite.', { file });
}
