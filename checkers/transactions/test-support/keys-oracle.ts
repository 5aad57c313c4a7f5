/**
 * Sequential and causal consistency by their definitions: tries every set of operations that happened and every order of them, and computes
 * the values. It shares no code with the checker.
 */
import type { ParsedEvent } from 'porcupine-wasm';
import type { Draw } from './histories.ts';

type Value = string | number | null;

export interface Call {
  process: number;
  f: 'get' | 'put' | 'append' | 'delete' | 'cas';
  key: string;
  /** What it writes or appends. */
  value: Value;
  expected: Value;
  /** `refused`: a compare-and-swap found another value. `fail`: it did nothing. */
  outcome: 'ok' | 'refused' | 'fail' | 'info';
  /** What a get returned, or what a refused compare-and-swap says that it found. */
  seen?: Value;
  isFinal?: true;
}

interface Done {
  readonly call: Call;
  /** Undefined if it wrote nothing. */
  readonly left: Value | undefined;
  readonly past: ReadonlySet<Call>;
}

/** The calls of a process are in their order, and the final reads come last. */
export function holdsByDefinition(calls: readonly Call[], level: 'sequential' | 'causal'): boolean {
  const answered = calls.filter(({ outcome }) => outcome === 'ok' || outcome === 'refused');
  const unknown = calls.filter(({ outcome, f }) => outcome === 'info' && f !== 'get');
  const precedes = (a: Call, b: Call): boolean =>
    a.outcome !== 'info' && calls.indexOf(a) < calls.indexOf(b) && (a.process === b.process || (b.isFinal === true && a.isFinal !== true));
  const extend = (done: readonly Done[], rest: readonly Call[]): boolean => {
    if (rest.every(({ outcome }) => outcome === 'info')) return true;
    return rest.some((call) => {
      if (rest.some((other) => precedes(other, call))) return false;
      const before = done.filter((each) => precedes(each.call, call));
      const writes = done.filter((each) => each.call.key === call.key && each.left !== undefined);
      const isBlind = call.f === 'put' || call.f === 'delete';
      const sources = isBlind ? [undefined] : level === 'sequential' ? [writes.at(-1)] : [undefined, ...writes];
      return sources.some((source) => {
        const past = new Set([...before, ...(source ? [source] : [])].flatMap((each) => [each.call, ...each.past]));
        const newer = writes.slice(source === undefined ? 0 : writes.indexOf(source) + 1);
        if (!isBlind && newer.some((each) => past.has(each.call))) return false;
        const result = run(call, source?.left ?? null);
        const others = rest.filter((each) => each !== call);
        return result !== 'impossible' && extend([...done, { call, left: result.left, past }], others);
      });
    });
  };
  return extend([], [...answered, ...unknown]);
}

function run({ f, value, expected, outcome, seen }: Call, found: Value): { left?: Value } | 'impossible' {
  if (f === 'get') return found === seen ? {} : 'impossible';
  if (f === 'put' || f === 'delete') return { left: value };
  if (f === 'append') return typeof found === 'number' ? 'impossible' : { left: `${found ?? ''}${value}` };
  if (outcome !== 'refused') return found === expected ? { left: value } : 'impossible';
  return found !== expected && (seen === undefined || seen === found) ? {} : 'impossible';
}

/** Up to ten calls to replicas that exchange their values at random. Some histories repeat values, and some have a wrong answer. */
export function randomCalls(draw: Draw): Call[] {
  const keys = ['x', 'y'].slice(0, 1 + Math.min(1, draw(4)));
  const kinds = [
    ['get', 'put', 'put', 'put'],
    ['get', 'put', 'put', 'cas'],
    ['get', 'put', 'put', 'append', 'append', 'delete', 'cas'],
  ][draw(3)] as Call['f'][];
  const repeats = draw(3) === 0;
  const isCareless = draw(4) === 0;
  /** By key: the position of its value in `held`. */
  const replicas = Array.from({ length: 2 + draw(2) }, () => new Map<string, number>());
  const held: Value[] = [null];
  const pick = <Item>(items: readonly Item[]): Item => items[draw(items.length)] as Item;
  const calls: Call[] = [];
  for (let count = 4 + draw(6); calls.length < count; ) {
    // Most anomalies need a client that does two things in a row, and reads that follow the writes.
    const last = calls.at(-1);
    const process = last !== undefined && draw(2) === 0 ? last.process : draw(replicas.length);
    const replica = replicas[process] as Map<string, number>;
    const key = last?.process === process && draw(3) > 0 ? (keys.find((each) => each !== last.key) ?? last.key) : pick(keys);
    if (draw(2) === 0) replica.set(key, Math.max(isCareless ? 0 : (replica.get(key) ?? 0), pick(replicas).get(key) ?? 0));
    const found = isCareless && draw(6) === 0 ? pick(held) : (held[replica.get(key) ?? 0] ?? null);
    const f = draw(count) < calls.length - 1 ? 'get' : pick(kinds);
    const fresh = repeats ? pick(['a', 'b', 'ab', '', 1]) : 'abcdefghi'.charAt(calls.length);
    const value = f === 'delete' ? null : f === 'append' ? String(fresh) : fresh;
    const expected = draw(3) > 0 ? found : pick(held);
    const call: Call = { process, f, key, value, expected, outcome: f === 'cas' && expected !== found ? 'refused' : 'ok' };
    if (f === 'get' || (call.outcome === 'refused' && draw(2) === 0)) call.seen = found;
    const result = run(call, found);
    if (draw(7) === 0) call.outcome = draw(4) === 0 ? 'fail' : 'info';
    if (
      result !== 'impossible' &&
      result.left !== undefined &&
      (call.outcome === 'ok' || (call.outcome === 'fail' ? isCareless : draw(3) > 0))
    )
      replica.set(key, held.push(result.left) - 1);
    calls.push(call);
  }
  if (draw(6) > 0) return calls;
  const key = pick(keys);
  const seen = held[pick(replicas).get(key) ?? 0] ?? null;
  return [...calls, { process: draw(5), f: 'get', key, value: null, expected: null, outcome: 'ok', seen, isFinal: true }];
}

/** The calls of different processes overlap, except the final reads. */
export function eventsOfCalls(calls: readonly Call[], draw: Draw): ParsedEvent[] {
  const events: ParsedEvent[] = [];
  const open = new Map<number, ParsedEvent>();
  const completeIf = (isDue: (process: number) => boolean): void => {
    for (const [process, completion] of open) if (isDue(process) && open.delete(process)) events.push(completion);
  };
  for (const { process, f, key, value, expected, outcome, seen, isFinal } of calls) {
    completeIf((other) => other === process || isFinal === true || draw(2) === 0);
    const call = { process, f, key, value: f === 'cas' ? [expected, value] : f === 'get' ? null : value, ...(isFinal && { final: true }) };
    events.push({ ...call, type: 'invoke' });
    if (outcome === 'refused')
      open.set(process, { ...call, type: 'fail', error: 'precondition-failed', ...(seen !== undefined && { seen }) });
    else open.set(process, { ...call, type: outcome, ...(f === 'get' && outcome === 'ok' && { value: seen }) });
  }
  completeIf(() => true);
  return events;
}
