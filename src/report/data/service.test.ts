import { expect, it } from 'vitest';
import type { HistoryEvent } from '../../core/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { collectReport } from './index.ts';

const base = makeRun({ operationCount: 10, outcome: 'pass' });

/** Each `[from, to, outcome]` is one operation of a client of its own. */
function serviceUnder(operations: readonly (readonly [fromMs: number, toMs: number, type: 'ok' | 'fail' | 'info' | 'open'])[]) {
  const events = operations.flatMap(([fromMs, toMs, type], process) => [
    { ms: fromMs, process, type: 'invoke' },
    ...(type === 'open' ? [] : [{ ms: toMs, process, type, error: 'timeout' }]),
  ]);
  events.sort((a, b) => a.ms - b.ms);
  const history = events.map(
    ({ ms, ...event }, index) => ({ index, time: ms * 1e6, f: 'get', key: 'k', value: null, ...event }) as HistoryEvent,
  );
  const plan = { ...base.plan, load: { ...base.plan.load, concurrency: operations.length } };
  const { quiet, unserved } = collectReport({ ...base, plan, history, trace: [], monotonicStartMs: 0 }).service;
  return { quiet, unserved };
}

it('clients are unserved from the first call that waits until an operation succeeds', () => {
  const { quiet, unserved } = serviceUnder([
    [0, 10, 'ok'],
    [20, 900, 'fail'],
    [950, 960, 'ok'],
    [970, 980, 'ok'],
  ]);
  expect(quiet).toEqual([{ fromMs: 10, toMs: 960 }]);
  expect(unserved).toEqual([{ fromMs: 20, toMs: 960 }]);
});

it('calls that time out one after the other are one outage', () => {
  const { unserved } = serviceUnder([
    [0, 10, 'ok'],
    [20, 10_020, 'info'],
    [10_025, 20_025, 'info'],
    [20_030, 20_040, 'ok'],
    [20_050, 20_060, 'ok'],
  ]);
  expect(unserved).toEqual([{ fromMs: 20, toMs: 20_040 }]);
});

it.each([50, 500])('calls that fail at once, every %i ms, are one outage', (everyMs) => {
  const failures = Array.from({ length: 2000 / everyMs + 1 }, (_, i) => [50 + i * everyMs, 51 + i * everyMs, 'fail'] as const);
  const { unserved } = serviceUnder([[0, 10, 'ok'], ...failures, [2100, 2110, 'ok'], [2120, 2130, 'ok']]);
  expect(unserved).toEqual([{ fromMs: 50, toMs: 2110 }]);
});

it('a long time without calls is no outage if the next call succeeds', () => {
  const { unserved } = serviceUnder([
    [0, 10, 'ok'],
    [20, 900, 'fail'],
    [3000, 3010, 'ok'],
    [3020, 3030, 'ok'],
  ]);
  expect(unserved).toEqual([{ fromMs: 20, toMs: 900 }]);
});

it('clients are not unserved without requests; operations that never ended do not count', () => {
  const { quiet, unserved } = serviceUnder([
    [0, 10, 'ok'],
    [15, 15, 'open'],
    [2000, 2010, 'ok'],
    [2020, 2030, 'ok'],
  ]);
  expect(quiet).toEqual([{ fromMs: 10, toMs: 2010 }]);
  expect(unserved).toEqual([]);
});

it('short gaps are ignored', () => {
  expect(
    serviceUnder([
      [0, 10, 'ok'],
      [20, 150, 'ok'],
      [160, 170, 'ok'],
    ]),
  ).toEqual({ quiet: [], unserved: [] });
});
