/**
 * Knossos takes the value of a write from its `ok`, where a client may add a version that the store has chosen. But many writes return the
 * previous value, and a stale read of that must not become valid. So the value of an `ok` replaces that of its call only if a read of the
 * key returns it, and neither a call nor the initial state explains that read. Such a history is invalid as it stands, so a valid one
 * never changes.
 */
import { canonical, equal } from '../canonical.ts';
import { inLines } from '../formats/answers.ts';
import type { RecordedHistory } from '../formats/records.ts';
import type { HistoryEvent, ParsedEvent } from '../history.ts';

const writes: readonly string[] = ['write', 'put', 'cas'];
const reads: readonly string[] = ['read', 'get'];

/** A write whose `ok` has another value. The numbers are positions in the history. */
interface Completed {
  readonly invoke: number;
  readonly complete: number;
  readonly call: HistoryEvent;
  readonly value: unknown;
}

type EventAt = (position: number) => HistoryEvent;

/** Returns `read` itself if no value is replaced. */
export function withCompletedValues(read: RecordedHistory, init: unknown): RecordedHistory {
  const { events, replaced } = replaceValues(read.events, init);
  if (replaced.length === 0) return read;
  const where = inLines(replaced.map(({ complete }) => read.lines[complete]));
  const warning = `the value of an ok replaces that of its call, because a read returns it and no call wrote it (${where})`;
  const completed = { ...read, events, warnings: [...read.warnings, warning] };
  const byTime = read.doubts?.byTime;
  if (byTime === undefined) return completed;
  return { ...completed, doubts: { ...read.doubts, byTime: { ...byTime, events: replaceValues(byTime.events, init).events } } };
}

function replaceValues(recorded: readonly ParsedEvent[], init: unknown): { events: ParsedEvent[]; replaced: Completed[] } {
  const at = (position: number): ParsedEvent => recorded[position] as ParsedEvent;
  const replaced = completedValues(recorded.length, at, init);
  const events = [...recorded];
  for (const { invoke, complete, value } of replaced) {
    events[invoke] = { ...at(invoke), value };
    events[complete] = { ...at(complete), value };
  }
  return { events, replaced };
}

/** The writes whose value is replaced, each with the new one. */
export function completedValues(length: number, at: EventAt, init: unknown): Completed[] {
  const differing = differingWrites(length, at);
  if (differing.length === 0) return [];
  const unexplained = unexplainedReads(length, at, init);
  return differing.flatMap((write) => {
    const { f, key = '', value: argument } = write.call;
    const choose = (called: unknown, returned: unknown): unknown => (unexplained.get(key)?.has(canonical(returned)) ? returned : called);
    let value = argument;
    if (f !== 'cas') value = choose(argument, write.value);
    else if (isPair(argument) && isPair(write.value)) value = [choose(argument[0], write.value[0]), choose(argument[1], write.value[1])];
    return equal(value, argument) ? [] : [{ ...write, value }];
  });
}

function differingWrites(length: number, at: EventAt): Completed[] {
  const differing: Completed[] = [];
  for (const { invoke, complete, call, value } of successes(length, at)) {
    if (writes.includes(call.f) && (value ?? null) !== null && !equal(value, call.value)) differing.push({ invoke, complete, call, value });
  }
  return differing;
}

/** By key: the texts of the values that reads return although no call wrote them. An append makes values that no call names. */
function unexplainedReads(length: number, at: EventAt, init: unknown): Map<string, Set<string>> {
  const byKey = new Map<string, Set<string>>();
  for (const { call, value } of successes(length, at)) {
    if (!reads.includes(call.f) || (value ?? null) === null || equal(value, init)) continue;
    const { key = '' } = call;
    byKey.set(key, (byKey.get(key) ?? new Set<string>()).add(canonical(value)));
  }
  for (let position = 0; position < length; position += 1) {
    const { process, type, f, key = '', value } = at(position);
    if (typeof process !== 'number' || type !== 'invoke') continue;
    if (f === 'append') byKey.delete(key);
    else if (writes.includes(f)) byKey.get(key)?.delete(canonical(f === 'cas' && isPair(value) ? value[1] : value));
  }
  return byKey;
}

function* successes(length: number, at: EventAt): Generator<Completed> {
  const open = new Map<number, { readonly invoke: number; readonly call: HistoryEvent }>();
  for (let position = 0; position < length; position += 1) {
    const event = at(position);
    if (typeof event.process !== 'number') continue;
    const opened = open.get(event.process);
    if (event.type === 'invoke') open.set(event.process, { invoke: position, call: event });
    else open.delete(event.process);
    if (event.type === 'ok' && opened !== undefined) yield { ...opened, complete: position, value: event.value };
  }
}

function isPair(value: unknown): value is readonly [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}
