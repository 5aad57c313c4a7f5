import { describe, expect, it } from 'vitest';
import { checkHistory } from '../../checkers/linearizability/index.ts';
import type { ClientEvent, Json } from '../../src/core/index.ts';
import { describeFinding } from '../../src/findings/index.ts';

type Event = readonly [process: number, type: ClientEvent['type'], f: string, value: Json, seen?: Json];

function headlineOf(...events: Event[]): string {
  const history = events.map(([process, type, f, value, seen], index): ClientEvent => {
    const failure = type === 'fail' ? { error: 'precondition-failed', seen: seen ?? null } : {};
    return { index, time: index * 1e6, process, type, f, key: 'k3', value, node: `n${process + 1}`, ...failure };
  });
  return describeFinding(checkHistory(history, 'kv').findings[0] ?? expect.fail('the history is linearizable'));
}

const write = (f: string, value: Json): Event[] => [
  [1, 'invoke', f, value],
  [1, 'ok', f, value],
];
const read = (value: Json): Event[] => [
  [2, 'invoke', 'get', null],
  [2, 'ok', 'get', value],
];
const called: Event = [0, 'invoke', 'cas', ['b', 'c']];
const failed = (seen: Json): Event => [0, 'fail', 'cas', ['b', 'c'], seen];

/** OVSDB applies a transaction, applies it again, and reports the result of the second time. */
describe('a cas that took effect and was reported as failed', () => {
  const tookEffect = /^Aborted read: a failed cas of k3 took effect, and a client saw "c"/;

  it('is the headline, and not the loss of the write that it replaced', () => {
    const replaced = [...write('put', 'b'), called, ...read('c'), ...write('append', ' d'), ...read('c d')];
    expect(headlineOf(...replaced, failed('c d'))).toBe('Aborted read: a failed cas of k3 took effect, and a client saw "c" at n3');
  });

  it('is the headline if only its own answer shows it', () => {
    expect(headlineOf(...write('put', 'b'), called, failed('c'))).toMatch(tookEffect);
    expect(headlineOf(...write('append', 'b'), called, failed('c'))).toMatch(tookEffect);
  });

  it('is the headline after a stale read of the same key', () => {
    const stale = [...write('append', 'a'), ...write('put', 'b'), ...read('a'), ...read('b')];
    expect(headlineOf(...stale, called, failed('c'), ...read('c'))).toMatch(tookEffect);
  });

  it('is not claimed if another write explains the value', () => {
    const lost = [...write('put', 'c'), called, failed('c'), ...write('put', 'b'), ...write('append', ' d'), ...read('c d')];
    expect(headlineOf(...lost)).toMatch(/^Lost write: key k3 lost a write/);
  });
});
