import { expect, it } from 'vitest';
import type { ClientEvent, Json } from '../../src/core/index.ts';
import { describeFinding } from '../../src/findings/index.ts';
import { checkHistory } from './index.ts';

type Call = readonly [f: string, key: string, value: Json, outcome?: 'fail'];

/** One client makes the calls in turn. */
function findingOf(...calls: readonly Call[]) {
  const events = calls.flatMap(([f, key, value, outcome = 'ok'], i) => [
    { index: 2 * i, time: 0, process: 0, type: 'invoke', f, key, value: f === 'get' ? null : value },
    { index: 2 * i + 1, time: 0, process: 0, type: outcome, f, key, value },
  ]);
  const [finding] = checkHistory(events as ClientEvent[], 'kv').findings;
  return { headline: finding && describeFinding(finding), message: finding?.message };
}

it.each([
  ['put', 'left', 'x'],
  ['append', 'left', 'x'],
  ['cas', 'left', [null, 'x']],
])('a value that a %s wrote to another key is told with that key', (f, key, value) => {
  const { headline, message } = findingOf([f, key, value], ['get', 'right', 'x']);
  expect(headline).toBe('Garbage read: a read of right saw a value that was written to key left');
  expect(message).toContain('Nobody wrote that value to this key, but it was written to key "left"');
});

it('a write to another key that failed, or came later, is no explanation', () => {
  const read: Call = ['get', 'right', 'x'];
  for (const { headline, message } of [findingOf(['put', 'left', 'x', 'fail'], read), findingOf(read, ['put', 'left', 'x'])]) {
    expect(headline).toBe('Garbage read: a read of right saw a value that nobody wrote to that key');
    expect(message).toContain('Nobody ever wrote "x" to this key.');
  }
});

it('of many keys with the same anomaly, the earliest keeps its finding', () => {
  const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
  const calls = [...keys.map((key): Call => ['put', key, 'old']), ...keys.map((key): Call => ['put', key, 'new'])];
  const events = [...calls, ...keys.toReversed().map((key): Call => ['get', key, 'old'])].flatMap(([f, key, value], i) => [
    { index: 2 * i, time: 0, process: 0, type: 'invoke', f, key, value: f === 'get' ? null : value },
    { index: 2 * i + 1, time: 0, process: 0, type: 'ok', f, key, value },
  ]);
  const { findings } = checkHistory(events as ClientEvent[], 'kv');
  expect(findings.map(({ key }) => key).sort()).toEqual(keys.slice(20));
});
