import { expect, it } from 'vitest';
import type { HistoryEvent, ScenarioResult } from '../../core/index.ts';
import { EndedScenarios } from './ended-scenarios.ts';

const scenario = (name: string, fromMs: number, toMs: number, state = 'tested') =>
  ({ scenario: name, state, detail: 'it injected no fault', spans: [{ fromMs, toMs }] }) as ScenarioResult;

function watch(scenarios: readonly ScenarioResult[]) {
  const history: HistoryEvent[] = [];
  const add = (atMs: number, event: object) => history.push({ index: history.length, time: atMs * 1e6, ...event } as HistoryEvent);
  add(0, { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'safety' } });
  const ended = new EndedScenarios({
    history,
    isReadOnly: () => false,
    mask: (text) => text,
    scenariosEndedBy(untilMs, except) {
      const news = scenarios.filter((each) => !except.has(each.scenario) && each.spans.every(({ toMs }) => toMs <= untilMs));
      return news.length === 0
        ? undefined
        : { scenarios: news, faults: [], service: { excuses: {}, isDeclined: () => false, unsentCount: undefined } };
    },
  });
  return {
    write: (atMs: number, type: string) => add(atMs, { process: 0, type, f: 'write', key: 'k', value: 1 }),
    listAt(atMs: number) {
      add(atMs, { process: 1, type: 'invoke', f: 'read', key: 'k', value: null });
      return ended.list(false).map(({ name, downtime }) => [name, downtime?.ms]);
    },
  };
}

it('counts the part of an outage that lies before its scenario', () => {
  const run = watch([scenario('a', 20_000, 22_000)]);
  run.write(19_500, 'invoke');
  run.write(21_500, 'ok');
  expect(run.listAt(24_000)).toEqual([['a', 2000]]);
});

it('waits until the outage of a scenario has ended', () => {
  const run = watch([scenario('a', 1000, 5000)]);
  run.write(1000, 'invoke');
  expect(run.listAt(7000)).toEqual([]);
  run.write(8000, 'ok');
  expect(run.listAt(8100)).toEqual([['a', 7000]]);
});

it('leaves a scenario that was not triggered to the verdict', () => {
  const run = watch([scenario('a', 1000, 2000, 'not-triggered'), scenario('b', 2000, 3000)]);
  expect(run.listAt(5000)).toEqual([['b', undefined]]);
});
