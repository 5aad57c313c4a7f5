/** Rules that compare a completion with its call, once the keys of all events are known. */
import { equal } from '../canonical.ts';
import type { ParsedEvent } from '../history.ts';
import { excerpt, isWrite, ParseError, valueAfterCall } from './event.ts';
import { isFields, type Mapped, plainName, roleOf } from './fields.ts';
import { fieldNames, words } from './spellings.ts';

/** Operations that return false if they did nothing, like `compareAndSet`, `tryLock` and `offer`. */
const refusable: ReadonlySet<string> = new Set(['cas', 'acquire', 'release', 'enqueue', 'push', 'transfer']);

export function isRefusable(f: unknown): boolean {
  return typeof f === 'string' && refusable.has(f);
}

/** A flag as languages without booleans, and tables, write it. */
export function isFalse(flag: unknown): boolean {
  return flag === false || flag === 0 || (typeof flag === 'string' && words.false.test(flag));
}

/** Whether a result is, or has a field with, a word such as "timeout" or "rejected". */
export function saysFailure(result: unknown): boolean {
  if (isFields(result)) return Object.values(result).some(saysFailure);
  return typeof result === 'string' && (words.failure.test(result) || words.denial.test(result));
}

/** Whether an error says that a queue is empty, as a sentence or as a name such as `ErrQueueEmpty`. */
export function saysEmpty(error: string): boolean {
  const spaced = error.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();
  const meaningful = spaced.split(/[^a-z\d]+/).filter((word) => !words.filler.test(word));
  return words.empty.test(meaningful.join(' '));
}

/** Whether the value of an error field is one, and not a language's way to write that there is none. */
export function isError(error: unknown): boolean {
  return Boolean(error) && !isFalse(error) && !words.noError.test(excerpt(error));
}

/** The error, result or status with which a record of the type `ok` says that its operation failed. */
export function denialIn({ record, fields, others }: Mapped): unknown {
  const { error, output, input, value } = fields;
  if (isError(error)) return error;
  const statuses = others.filter((name) => roleOf(name) === 'type').map((name) => record[name]);
  return [output, ...statuses].find((word) => typeof word === 'string' && word !== (input ?? value) && saysFailure(word));
}

/** Jepsen's clients may add an error to an operation that took effect nevertheless. */
export function mayReportFailure(name: string, isJepsen: boolean): boolean {
  const plain = plainName(name);
  return fieldNames.success.test(plain) || fieldNames.failure.test(plain) || (!isJepsen && fieldNames.error.test(plain));
}

/** Whether a field of an `ok` says that the operation failed. */
export function reportsFailure(name: string, value: unknown, isJepsen: boolean): boolean {
  if ((value ?? '') === '' || !mayReportFailure(name, isJepsen)) return false;
  const plain = plainName(name);
  if (fieldNames.success.test(plain)) return isFalse(value);
  return fieldNames.failure.test(plain) ? value === true || value === 'true' : isError(value);
}

/** Whether the result of a change says more than that it succeeded, like a counter's new total. */
export function saysMoreThanSuccess(f: unknown, argument: unknown, result: unknown): boolean {
  if (result === argument || (result ?? null) === null || (result === true && f !== 'remove')) return false;
  if (typeof result === 'string') return !words.success.test(result);
  return !repeatsFields(argument, result) && !equal(result, argument ?? null);
}

/** The usual result of a transfer. This is much faster than `equal`, which makes a text of each value. */
function repeatsFields(argument: unknown, result: unknown): boolean {
  if (!isFields(argument) || !isFields(result)) return false;
  for (const name in result) if (result[name] !== argument[name]) return false;
  return true;
}

/**
 * Throws ParseError for a completion that contradicts its call. For built-in models, an `ok` with the result false becomes a `fail`, in
 * place. Returns the warnings.
 */
export function reconcileAnswers(events: ParsedEvent[], lines: readonly number[], isBuiltIn: boolean): string[] {
  const calls = new Map<number | string, ParsedEvent>();
  const refused: number[] = [];
  events.forEach((event, i) => {
    const { process, type, f, key, value } = event;
    if (type === 'invoke') calls.set(process, event);
    const call = type === 'ok' && typeof process === 'number' ? calls.get(process) : undefined;
    if (call === undefined) return;
    const line = lines[i] ?? 1;
    if (key !== undefined && key !== (call.key ?? '')) {
      const message = `process ${process} completes ${f} of the key ${excerpt(key)}, but the key of its call is ${excerpt(call.key)}`;
      throw new ParseError('completion-of-another', `${message}; record the same key in both events`, line, 1);
    }
    if (call.value === null && isWrite(f) && typeof value !== 'object')
      throw new ParseError('value-after-call', valueAfterCall(value), line, 1);
    if (!isBuiltIn || value === call.value) return;
    if (value === false && refusable.has(f)) {
      events[i] = { ...event, type: 'fail', value: call.value, ...(f === 'cas' ? { error: 'precondition-failed' } : {}) };
      refused.push(line);
    } else if (f === 'cas' ? !confirmsCas(call.value, value) : value === false && (isWrite(f) || f === 'append')) {
      const message = `expected the ok of ${f} to repeat its argument or to be true, got ${excerpt(value)}`;
      throw new ParseError('unclear-result', `${message}; record an operation without effect with the type fail`, line, 1);
    }
  });
  return refused.length === 0 ? [] : [`an ok with the result false is read as a fail (${inLines(refused)})`];
}

function confirmsCas(argument: unknown, result: unknown): boolean {
  if (result === null || result === true || !Array.isArray(argument)) return true;
  if (Array.isArray(result)) return !result.includes(false) || argument.includes(false);
  if (argument.some((item) => equal(item, result))) return true;
  return isFields(result) ? !Object.values(result).includes(false) : /^(?:ok|true|success)$/i.test(String(result));
}

export function inLines(lines: readonly (number | undefined)[]): string {
  return lines.length === 1 ? `line ${lines[0]}` : `${lines.length} times, first in line ${lines[0]}`;
}
