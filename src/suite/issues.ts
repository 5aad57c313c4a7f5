import type * as z from 'zod';
import { didYouMean, isJsonObject } from '../core/index.ts';
import { type Path, type Problem, show } from './problems.ts';
import { keysAt } from './suite-schema.ts';

type Issue = z.core.$ZodIssue;
/** At run time zod's issue has the `options` of a discriminator, but its type does not. */
type UnionIssue = Extract<Issue, { code: 'invalid_union' }> & { readonly options?: readonly unknown[] };

/** Messages of our schemas begin with this; other messages are replaced by ours. */
const expectedPrefix = 'expected ';

/** Converts zod's issues to problems: what was expected, the actual value, and the name that was probably meant. */
export function problemsOf(issues: readonly Issue[], value: unknown, jsonSchema: unknown): Problem[] {
  return issues.flatMap((issue) => translate(issue, [], value, jsonSchema));
}

/** The value at a path; undefined if the path does not exist. */
function valueAt(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((within, step) => {
    if (Array.isArray(within)) return within[Number(step)];
    return isJsonObject(within) && Object.hasOwn(within, String(step)) ? within[String(step)] : undefined;
  }, value);
}

function translate(issue: Issue, outer: Path, value: unknown, jsonSchema: unknown): Problem[] {
  const path: Path = [...outer, ...issue.path.map((step) => (typeof step === 'number' ? step : String(step)))];
  const got = valueAt(value, path);
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => unknownKey(key, path, keysAt(jsonSchema, path, value)));
  }
  if (issue.code === 'invalid_union') {
    const inner = nearestBranch(issue);
    if (inner !== undefined) return inner.flatMap((each) => translate(each, path, value, jsonSchema));
    if (issue.discriminator !== undefined) return [unknownKind(issue, path, got)];
  }
  const expected = describeExpected(issue);
  if (got === undefined) {
    const message = `expected ${expected}, got nothing`;
    return [{ code: 'missing-key', path, message }];
  }
  const code = isTypeIssue(issue) ? 'wrong-type' : 'bad-value';
  const hint = issue.code === 'invalid_value' && typeof got === 'string' ? didYouMean(got, issue.values.map(String)) : '';
  return [{ code, path, message: `expected ${expected}, got ${show(got)}${hint}` }];
}

function unknownKey(key: string, path: Path, known: readonly string[]): Problem {
  const hint = didYouMean(key, known) || `; possible keys: ${known.join(', ')}`;
  return { code: 'unknown-key', path: [...path, key], at: 'key', message: `unknown key "${key}"${hint}` };
}

function unknownKind(issue: UnionIssue, path: Path, got: unknown): Problem {
  const options = (issue.options ?? []).map(String);
  const expected = `expected one of ${options.join(', ')}`;
  if (got === undefined) return { code: 'missing-key', path, message: `${expected}, got nothing` };
  return { code: 'unknown-fault', path, message: `${expected}, got ${show(got)}${didYouMean(String(got), options)}` };
}

/**
 * The issues of the alternative that was probably meant: its own type is right, and something inside it is wrong. Without such an
 * alternative, the message of the union is used.
 */
function nearestBranch({ errors, message }: UnionIssue): readonly Issue[] | undefined {
  const fitting = errors.filter((branch) => !branch.some(isOfAnotherKind));
  const [nearest] = [...fitting].sort((a, b) => a.length - b.length);
  if (nearest === undefined) return undefined;
  const inside = nearest.some(({ path, code }) => path.length > 0 || code === 'unrecognized_keys');
  return inside || !message.startsWith(expectedPrefix) ? nearest : undefined;
}

function isTypeIssue({ code }: Issue): boolean {
  return code === 'invalid_type' || code === 'invalid_union';
}

function isOfAnotherKind(issue: Issue): boolean {
  return issue.path.length === 0 && (isTypeIssue(issue) || issue.code === 'invalid_value');
}

function describeExpected(issue: Issue): string {
  if (issue.message.startsWith(expectedPrefix)) return issue.message.slice(expectedPrefix.length);
  switch (issue.code) {
    case 'invalid_type':
      return typeNames[issue.expected] ?? issue.expected;
    case 'invalid_value': {
      const values = issue.values.map(String);
      return `${values.length === 1 ? '' : 'one of '}${values.join(', ')}`;
    }
    case 'too_small':
      return `${describeSize(issue.origin)} ${issue.inclusive === false ? 'above' : 'of at least'} ${issue.minimum}`;
    case 'too_big':
      return `${describeSize(issue.origin)} of at most ${issue.maximum}`;
    default:
      return `something else (${issue.message})`;
  }
}

const typeNames: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a map',
  record: 'a map',
};

function describeSize(origin: string): string {
  if (origin === 'string') return 'a string with a length';
  if (origin === 'array') return 'a list with a length';
  return origin === 'int' ? 'a whole number' : 'a number';
}
