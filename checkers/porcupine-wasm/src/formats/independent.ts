import type { ParsedEvent } from '../history.ts';
import { errorAtField, excerpt, isPair, isReadOfKey, KeyKinds, unitAt } from './event.ts';
import { needsValue } from './operations.ts';
import type { Located } from './times.ts';

/**
 * Jepsen's `independent` tests have one object for each key and write `[key value]` for a value. Returns the events with key and value
 * apart, or undefined if the history is not such a test. `independent` is the user's word on that.
 */
export function splitIndependent(history: Located, independent: boolean | undefined, isJepsen: boolean): ParsedEvent[] | undefined {
  const { events, lines } = history;
  if (!(independent ?? isIndependent(events, isJepsen))) {
    const late = independent === undefined ? events.findIndex(isReadOfKey) : -1;
    if (late === -1) return undefined;
    const message = `expected no pair [key value], since the calls before have none, got ${excerpt(events[late]?.value)}`;
    throw errorAtField(unitAt(lines[late]), 'value', 'late-tuple', message);
  }
  const kinds = new KeyKinds();
  return events.map((event, i) => {
    if (typeof event.process !== 'number') return event;
    const pair = splitKeyAndValue(event);
    if (pair !== undefined) return { ...event, key: kinds.nameOf(pair[0], unitAt(lines[i]), 'value'), value: pair[1] ?? null };
    // An operation belongs to the key of its call, and the value of a failure or of an unknown outcome carries no information.
    if (event.type === 'fail' || event.type === 'info') return event;
    const expected = `expected the value to be a pair ${event.f === 'cas' ? '[key [old new]]' : '[key value]'}, as in the other calls`;
    const message = `${expected}, got ${excerpt(event.value)}; if the pairs are ordinary values, use --independent no`;
    throw errorAtField(unitAt(lines[i]), 'value', 'not-a-tuple', message);
  });
}

/** A reader that keeps no events decides by this many, and gives up if a later call contradicts them. */
export const decidingEvents = 1000;

/**
 * The first read decides: it is called with `[key nil]`, or with nothing. Without a read, the first call decides in Jepsen's own formats;
 * in the others, events can have a `key` and values are often arrays.
 */
export function isIndependent(events: readonly ParsedEvent[], isJepsen: boolean): boolean {
  let looksKeyed: boolean | undefined;
  for (const event of events) {
    if (typeof event.process !== 'number' || event.type !== 'invoke') continue;
    if (event.key !== undefined) return false;
    const [key = null, value] = splitKeyAndValue(event) ?? [];
    if (needsValue('ok', event.f) && (value === null || event.value === null)) return key !== null;
    const isKeyed = typeof key !== 'object' && (event.f !== 'cas' || isPair(value));
    if (event.f === 'txn') return isKeyed && Array.isArray(value);
    if (isJepsen && isKeyed && event.f === 'cas' && looksKeyed !== false) return true;
    looksKeyed ??= isKeyed;
  }
  return isJepsen && looksKeyed === true;
}

/** A cas may be flat: `[key old new]`. */
export function splitKeyAndValue({ f, value }: Pick<ParsedEvent, 'f' | 'value'>): readonly [unknown, unknown] | undefined {
  if (f === 'cas' && Array.isArray(value) && value.length === 3) return [value[0], value.slice(1)];
  return isPair(value) ? value : undefined;
}
