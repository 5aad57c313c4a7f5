/**
 * From a history that was read to its verdict. The commands come here through `reading`, which also judges the records.
 */
import { canonical } from './canonical.ts';
import { type ColumnHistory, eventAt } from './columns/index.ts';
import { withoutDrains } from './drains.ts';
import type { CheckOptions, CheckResult } from './evidence.ts';
import { ParseError } from './formats/event.ts';
import type { RecordedHistory } from './formats/records.ts';
import type { Located } from './formats/times.ts';
import { HistoryError, type HistoryEvent, partition } from './history.ts';
import type { Model } from './model.ts';
import { fileModels, isBuiltIn } from './models/index.ts';
import { withSeparateRegisters } from './models/multi-register.ts';
import { withInit } from './models/operation.ts';
import { checkReadings } from './readings.ts';
import { checkRecorded, type Decide, firstLateNil, handlesNil, type NilReads, nilReadsOf, nilReadsWarning } from './recorded.ts';

export interface ParsedCheckOptions extends CheckOptions {
  /** The initial value, if the user gave one. The model has it already. */
  readonly init?: unknown;
  /** Default: see `nilReadsOf`. */
  readonly nil?: NilReads | undefined;
}

export interface ParsedCheck<History> {
  /** The model and the history that the result refers to. */
  readonly model: Model;
  readonly history: History;
  readonly result: CheckResult;
  readonly operations: number;
  readonly warnings: readonly string[];
  /** For an invalid history: the option that would explain its first read. */
  readonly hint: string | undefined;
}

interface Reading extends Located {
  readonly result: CheckResult;
  readonly ignored: readonly number[];
}

type Check = (history: Located) => Reading;

const defaultTimeMs = 60_000;

/** All readings share the time budget. Throws ParseError for a history that does not fit the model. */
export function checkParsed(given: Model, parsed: RecordedHistory, options: ParsedCheckOptions = {}): ParsedCheck<Located> {
  return decideParsed(given, parsed, options, undefined);
}

/** The same rules of reading, for any property that `decide` checks. */
export function decideParsed(
  given: Model,
  parsed: RecordedHistory,
  options: ParsedCheckOptions,
  decide: Decide | undefined,
): ParsedCheck<Located> {
  const { init, nil, timeMs = defaultTimeMs, ...budgets } = options;
  const model = modelFor(given, parsed, init);
  let spentMs = 0;
  let check: Check = ({ events, lines }) => {
    const started = performance.now();
    try {
      const rules = { ...budgets, timeMs: Math.max(0, timeMs - spentMs), nil: nilReadsOf(init, nil), decide };
      const { history, ...checked } = checkRecorded(model, events, rules);
      spentMs += Math.round(performance.now() - started);
      return { ...checked, events: history, lines };
    } catch (error) {
      throw asParseError(error, model, { events, lines });
    }
  };
  if (nil === undefined && parsed.isJepsen !== true) check = withMissingKeys(check, model);
  if (isBuiltIn(model) && (model.collection ?? 'set') !== 'set')
    check = withDrains(check, model.collection === 'stack' ? 'pop' : 'dequeue');
  if (startsWithZeroValue(model)) check = withDeletesToZero(check, model.init);
  const rules = { check, verdictOf: (reading: Reading) => reading.result.verdict, undecided, nil, handlesNil: handlesNil(model) };
  const { result: reading, warnings: remarks } = checkReadings(parsed, rules);
  const { events, lines, result, ignored } = reading;
  return {
    model,
    history: { events, lines },
    result,
    operations: parsed.events.reduce((count, { process, type }) => count + Number(typeof process === 'number' && type === 'invoke'), 0),
    warnings: [...remarks, ...nilReadsWarning(ignored, nameByLine(lines))],
    hint: init === undefined ? initHint(model, result, events.length, (event) => events[event] as HistoryEvent) : undefined,
  };
}

/** The same for the result of `readLongFile`. Undefined if the history must be read as events, also to report an error. */
export function checkParsedColumns(
  given: Model,
  read: ColumnHistory,
  options: ParsedCheckOptions = {},
): ParsedCheck<ColumnHistory> | undefined {
  const { init, nil, ...budgets } = options;
  const { columns, lines } = read;
  const model = modelFor(given, { events: [], init: read.init }, init);
  if (nil === 'nothing' && !handlesNil(model)) return undefined;
  try {
    const checked = checkRecorded(model, columns, { ...budgets, nil: nilReadsOf(init, nil) });
    if (checked === undefined) return undefined;
    if (checked.result.verdict === 'invalid' && startsWithZeroValue(model) && columns.functions.includes('delete')) return undefined;
    const mayHideLoss = checked.result.verdict === 'valid' && checked.ignored.length > 0 && nil === undefined && read.isJepsen !== true;
    if (mayHideLoss && firstLateNil(model, lines.length, (event) => eventAt(columns, event)) !== undefined) return undefined;
    let operations = 0;
    for (let i = 0; i < lines.length; i += 1) if ((columns.process[i] as number) >= 0 && columns.type[i] === 0) operations += 1;
    return {
      model,
      history: { ...read, columns: checked.history },
      result: checked.result,
      operations,
      warnings: [...read.warnings, ...nilReadsWarning(checked.ignored, nameByLine(lines))],
      hint: init === undefined ? initHint(model, checked.result, lines.length, (event) => eventAt(columns, event)) : undefined,
    };
  } catch (error) {
    if (error instanceof HistoryError) return undefined;
    throw error;
  }
}

/** Whether lines tell the events apart. A JSON array may be one line. */
export function hasSeveralLines(lines: ArrayLike<number>): boolean {
  for (let i = 1; i < lines.length; i += 1) if (lines[i] !== lines[0]) return true;
  return false;
}

export function nameByLine(lines: ArrayLike<number>): (event: number) => string {
  return hasSeveralLines(lines) ? (event) => `line ${lines[event]}` : (event) => `event ${event}`;
}

function modelFor(model: Model, { events, init: formatInit }: Pick<RecordedHistory, 'events' | 'init'>, init: unknown): Model {
  // The initial value of a format is that of each key, so it applies only to `kv`.
  if (model.name === 'kv' && init === undefined && formatInit !== undefined) return withInit(model, formatInit);
  // Transactions with keys come from a run, which checks each group of registers alone.
  const hasGroups = model.name === 'multi-register' && events.some(({ f, key }) => f === 'txn' && key !== undefined);
  return hasGroups ? withSeparateRegisters(model, events) : model;
}

function undecided(reading: Reading, reason: string): Reading {
  const partitions = reading.result.partitions.map(({ key, operations, configurations }) => ({
    key,
    verdict: 'unknown' as const,
    operations,
    configurations,
  }));
  return { ...reading, result: { verdict: 'unknown', reason, partitions } };
}

/** Only in Jepsen's formats is it the convention that nil says nothing once there is an initial value. */
function withMissingKeys(check: Check, model: Model): Check {
  return ({ events, lines }) => {
    const ignoring = check({ events, lines });
    if (ignoring.result.verdict !== 'valid' || ignoring.ignored.length === 0) return ignoring;
    const late = firstLateNil(model, events.length, (event) => events[event] as HistoryEvent);
    if (late === undefined) return ignoring;
    const found = `the read of null in ${nameByLine(lines)(late)} follows a write, so the history is invalid if the key was missing`;
    return undecided({ ...ignoring, ignored: [] }, `${found}; use --nil value if it was, or --nil nothing if the read has no result`);
  };
}

function withDrains(check: Check, take: string): Check {
  return (history) => {
    if (!history.events.some(({ f }) => f === 'drain')) return check(history);
    for (const placement of ['complete', 'invoke'] as const) {
      const strict = check(withoutDrains(history, take, placement));
      if (strict.result.verdict === 'valid') return strict;
    }
    const loose = check(withoutDrains(history, take, 'concurrent'));
    if (loose.result.verdict !== 'valid') return loose;
    return undecided(loose, `the verdict depends on when a drain took each element; record each ${take} as an operation`);
  };
}

function startsWithZeroValue({ name, init }: Model): boolean {
  return name === 'kv' && (init === '' || init === 0);
}

/** A delete leaves null. But a client that reads a key which was never written as "" or 0, as in Go, reads a deleted one like that too. */
function withDeletesToZero(check: Check, zero: unknown): Check {
  return ({ events, lines }) => {
    const toNull = check({ events, lines });
    if (toNull.result.verdict !== 'invalid' || !events.some(({ f }) => f === 'delete')) return toNull;
    if (events.some(({ type, f, value }) => type === 'ok' && f === 'get' && value === null)) return toNull;
    const toZero = check({ events: events.map((event) => (event.f === 'delete' ? { ...event, f: 'put', value: zero } : event)), lines });
    if (toZero.result.verdict === 'invalid') return toZero;
    return undecided(toNull, `the history is invalid unless a deleted key reads as ${canonical(zero)}; record a missing key as null`);
  };
}

/** Suggestions are based on this many events. */
const sampleEvents = 10_000;

function asParseError(error: unknown, model: Model, { events, lines }: Located): unknown {
  // A counter or a bank has left its range.
  if (error instanceof RangeError && isBuiltIn(model) && ['counter', 'bank'].includes(model.name))
    return new ParseError('bad-operation', error.message, lines[0] ?? 1, 1);
  // A user's model may assume the values of its own workload.
  if (error instanceof Error && !(error instanceof HistoryError) && !isBuiltIn(model))
    return new ParseError(
      'bad-operation',
      `the model ${model.name} failed on an operation of this history: ${error.message}`,
      lines[0] ?? 1,
      1,
    );
  if (!(error instanceof HistoryError)) return error;
  const sample = events.slice(0, error.event + sampleEvents);
  const fitting = Object.values(fileModels).filter((other) => other.name !== model.name && accepts(other, sample));
  const hint = fitting.length === 0 ? '' : `; the operations fit --model ${fitting.map(({ name }) => name).join(' or ')}`;
  const message = hasSeveralLines(lines) ? error.message.replace(/^event \d+: /, '') : error.message;
  return new ParseError(error.code, message + hint, lines[error.event] ?? 1, 1);
}

function accepts(model: Model, events: readonly HistoryEvent[]): boolean {
  try {
    partition(model, model.collection === undefined || model.collection === 'set' ? events : events.filter(({ f }) => f !== 'drain'));
    return true;
  } catch (error) {
    if (error instanceof HistoryError) return false;
    throw error;
  }
}

/** If the first success on an invalid key is a read of a value that no call has mentioned, the key may have begun with that value. */
function initHint(model: Model, { partitions }: CheckResult, length: number, at: (event: number) => HistoryEvent): string | undefined {
  const invalid = partitions.find(({ verdict }) => verdict === 'invalid');
  if (invalid === undefined || model.partition !== undefined || !isBuiltIn(model)) return undefined;
  const mentioned = new Set([canonical(model.init), 'null']);
  const open = new Set<number | string>();
  for (let event = 0; event < Math.min(length, sampleEvents); event += 1) {
    const { process, type, f, key = '', value } = at(event);
    if (type === 'invoke' && typeof process === 'number' && key === invalid.key) {
      open.add(process);
      mentioned.add(canonical(value));
    } else if (open.delete(process) && type === 'ok') {
      const seen = canonical(f === 'cas' && Array.isArray(value) ? value[0] : value);
      if (!['read', 'get', 'cas'].includes(f) || mentioned.has(seen) || seen.length > 200) return undefined;
      const word = /^\w+$/.test(seen) ? seen : `'${seen.replaceAll("'", "'\\''")}'`;
      return `The first ${f} saw ${seen} before any write had succeeded. If that is the initial value, use --init ${word}.`;
    }
  }
  return undefined;
}
