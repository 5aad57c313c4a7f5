/**
 * Where a file can be read in several ways, each is checked, and a verdict stands only if it does not depend on the choice. These rules are
 * the same for every checker, so a check is a parameter.
 */
import { canonical } from './canonical.ts';
import type { Verdict } from './evidence.ts';
import { inLines } from './formats/answers.ts';
import { excerpt, linesDecide, ParseError } from './formats/event.ts';
import type { Fields } from './formats/fields.ts';
import { needsValue } from './formats/operations.ts';
import type { Doubts, RecordedHistory } from './formats/records.ts';
import type { Located } from './formats/times.ts';
import type { ParsedEvent } from './history.ts';
import type { NilReads } from './recorded.ts';

type Check<Result> = (history: Located) => Result;

export interface ReadingRules<Result> {
  /** Throws ParseError for a history that does not fit the model. */
  readonly check: Check<Result>;
  verdictOf(result: Result): Verdict;
  /** The result with the verdict `unknown`, and without findings. */
  undecided(result: Result, reason: string): Result;
  /** As the user gave it. */
  readonly nil?: NilReads | undefined;
  /** Whether `check` itself ignores reads of nil if `nil` is `nothing`. */
  readonly handlesNil?: boolean;
  /** Whether a history that is valid as one object stands, whatever field may be its key. */
  readonly trustsOneObject?: boolean;
}

/** Throws ParseError if the user must say what a field means. */
export function checkReadings<Result>(parsed: RecordedHistory, rules: ReadingRules<Result>): { result: Result; warnings: string[] } {
  const { byTime, valuelessLines, keyFields = [], resultFields = [], lacksInvocations, incomplete } = parsed.doubts ?? {};
  const { nil, verdictOf, undecided } = rules;
  let { check } = rules;
  if (nil === 'nothing' && rules.handlesNil !== true) check = withoutNilReads(check);
  if (lacksInvocations === true) check = withEarlyInvocations({ ...rules, check });
  if (valuelessLines !== undefined && nil !== 'value') check = withValuelessReads({ ...rules, check }, valuelessLines);
  for (const field of resultFields) check = withResultField({ ...rules, check }, field);
  for (const field of keyFields) check = withKeyField({ ...rules, check }, field);
  const ordered = byTime === undefined ? check(parsed) : inBothOrders(rules, check(byTime), check(parsed));
  const result = withSpelledNumbers(rules, ordered, parsed.doubts?.spelled);
  return {
    result: incomplete === undefined || verdictOf(result) === 'invalid' ? result : undecided(result, incomplete),
    warnings: parsed.warnings.map((text) => (byTime === undefined ? text : text.replace(linesDecide, 'both orders were checked'))),
  };
}

function isNilRead({ type, f, value }: ParsedEvent): boolean {
  return type === 'ok' && value === null && needsValue(type, f);
}

function withoutNilReads<Result>(check: Check<Result>): Check<Result> {
  return ({ events, lines }) => check({ events: events.map((event) => (isNilRead(event) ? { ...event, type: 'info' } : event)), lines });
}

/** Each invocation lies between the previous completion of its process and its own. The latest places forbid most, and the earliest least. */
function withEarlyInvocations<Result>({ check, verdictOf, undecided }: ReadingRules<Result>): Check<Result> {
  return (history) => {
    const late = check(history);
    if (verdictOf(late) !== 'invalid') return late;
    const lastCompletions = new Map<unknown, number>();
    const ranked = history.events.map((event, position) => {
      const rank = event.type === 'invoke' ? (lastCompletions.get(event.process) ?? -1) + 0.5 : position;
      if (event.type !== 'invoke') lastCompletions.set(event.process, position);
      return { event, line: history.lines[position] ?? 1, rank };
    });
    ranked.sort((a, b) => a.rank - b.rank);
    const early = check({ events: ranked.map(({ event }) => event), lines: ranked.map(({ line }) => line) });
    if (verdictOf(early) === 'invalid') return early;
    return undecided(late, 'the history is invalid if its operations ran one after the other, but it has no invocations that show this');
  };
}

/** JavaScript omits a value that is undefined, and Go one that is 0, so a read without a value proves no violation. */
function withValuelessReads<Result>(rules: ReadingRules<Result>, valuelessLines: readonly number[]): Check<Result> {
  const { check, verdictOf, undecided, nil } = rules;
  const valueless = new Set<number | undefined>(valuelessLines);
  return ({ events, lines }) => {
    const asNull = check({ events, lines });
    if (verdictOf(asNull) !== 'invalid') return asNull;
    const isValueless = ({ type, value }: ParsedEvent, i: number): boolean => type === 'ok' && value === null && valueless.has(lines[i]);
    const without = check({ events: events.map((event, i) => (isValueless(event, i) ? { ...event, type: 'info' } : event)), lines });
    if (verdictOf(without) === 'invalid' || nil === 'nothing') return without;
    return undecided(
      asNull,
      `the history is invalid only if a read without a value saw null (${inLines(valuelessLines)}); if it did, use --nil value`,
    );
  };
}

function withResultField<Result>({ check, verdictOf }: ReadingRules<Result>, field: string): Check<Result> {
  return ({ events, lines }) => {
    const asNull = check({ events, lines });
    if (verdictOf(asNull) !== 'invalid') return asNull;
    const answered = events.map((event) =>
      event.type === 'ok' && needsValue('ok', event.f) ? { ...event, value: (event as object as Fields)[field] ?? null } : event,
    );
    try {
      if (verdictOf(check({ events: answered, lines })) === 'invalid') return asNull;
    } catch (error) {
      // The model has no such results.
      if (error instanceof ParseError) return asNull;
      throw error;
    }
    const found = `every read has the value null, which is invalid, unless the field ${excerpt(field)} is the result`;
    throw new ParseError('ambiguous-field', `${found}; use --field output=${field}, or --field output= if they saw null`, lines[0] ?? 1, 1);
  };
}

function withKeyField<Result>({ check, verdictOf, undecided, trustsOneObject }: ReadingRules<Result>, field: string): Check<Result> {
  return ({ events, lines }) => {
    const merged = check({ events, lines });
    const one = verdictOf(merged);
    if (one === 'unknown' || (one === 'valid' && trustsOneObject === true)) return merged;
    const keyed = events.map((event) =>
      event.type === 'invoke' ? { ...event, key: canonical((event as object as Fields)[field]) } : event,
    );
    const several = verdictOf(check({ events: keyed, lines }));
    if (one === several || (one === 'valid' && several === 'unknown')) return merged;
    const found = `no call has a key: the history is ${one} as one object, and ${several} with the field ${excerpt(field)} as the key`;
    const message = `${found}; use --field key=${field}, or --field key= for one object`;
    if (several === 'unknown') return undecided(merged, message);
    throw new ParseError('ambiguous-field', message, lines[0] ?? 1, 1);
  };
}

function inBothOrders<Result>({ verdictOf, undecided }: ReadingRules<Result>, byTime: Result, byLines: Result): Result {
  if (verdictOf(byTime) === verdictOf(byLines)) return byTime;
  const found = `the history is ${verdictOf(byLines)} in the order of its lines, and ${verdictOf(byTime)} in the order of its times`;
  return undecided(byLines, `${found}; use --order time if the times come from one clock, as in joined client logs, or else --order lines`);
}

function withSpelledNumbers<Result>(rules: ReadingRules<Result>, asNumbers: Result, spelled: Doubts['spelled']): Result {
  const verdict = rules.verdictOf(asNumbers);
  if (spelled === undefined || verdict === 'unknown') return asNumbers;
  try {
    if (rules.verdictOf(checkReadings(spelled.history, rules).result) === verdict) return asNumbers;
  } catch (error) {
    // The model needs numbers.
    if (error instanceof ParseError) return asNumbers;
    throw error;
  }
  const found = `the history is ${verdict} only if the cells ${spelled.cells} are the same value`;
  return rules.undecided(asNumbers, `${found}; write each number in one way, or a text as a JSON string`);
}
