import { describe, expect, it } from 'vitest';
import { drawInteger, drawItem, type ScenarioResult } from '../../core/index.ts';
import type { Excuses } from '../../run/record/downtime.ts';
import { type MeasuredRun, measureRun } from '../../run/record/figures.ts';
import { faultReport, TestHistory } from '../test-support/histories.ts';

/** A load from 1 s to 20 s. */
const load = () => new TestHistory().phase(0, 'set-up').phase(1000, 'safety').phase(20_000, 'heal');

function measure(history: TestHistory, excuses: Excuses = {}, more: Partial<MeasuredRun> = {}) {
  const service = { excuses, isDeclined: (_: string, error: string) => error === 'precondition-failed', unsentCount: undefined };
  return measureRun({ history: history.sorted(), faults: [faultReport('f1')], results: {}, ratePerSecond: 100, service, ...more });
}

const downtimeMs = (history: TestHistory, excuses?: Excuses) => measure(history, excuses).downtime?.ms;

interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  /** How long a write waits in the outage before it fails. */
  readonly failsAfterMs: number;
}

/** A write is due every 20 ms, and is skipped if all clients wait. Outside the outages, it takes 1 ms. */
function historyOf(clientCount: number, outages: readonly Outage[]): TestHistory {
  const history = load();
  const freeAtMs = Array.from({ length: clientCount }, () => 0);
  for (let atMs = 1000; atMs < 19_000; atMs += 20) {
    const client = freeAtMs.findIndex((ms) => ms <= atMs);
    if (client === -1) continue;
    const outage = outages.find(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs);
    const failsAtMs = atMs + (outage?.failsAfterMs ?? Number.POSITIVE_INFINITY);
    const servedAtMs = (outage?.toMs ?? atMs) + 1;
    if (failsAtMs < servedAtMs) history.operation('put', atMs, failsAtMs, 'info', 'timeout');
    else history.operation('put', atMs, servedAtMs);
    freeAtMs[client] = Math.min(failsAtMs, servedAtMs);
  }
  return history;
}

describe('the downtime', () => {
  it('is the length of the longest outage, for any number of clients', () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const outages = [2000, 8000, 14_000].map((earliestMs): Outage => {
        const fromMs = earliestMs + 20 * drawInteger(0, 50, seed, 'from', earliestMs);
        const toMs = fromMs + 20 * drawInteger(1, 150, seed, 'length', earliestMs);
        return { fromMs, toMs, failsAfterMs: drawItem([2, 100, 500, 5000], seed, 'fails', earliestMs) };
      });
      const expected = Math.max(...outages.map(({ fromMs, toMs }) => toMs + 1 - fromMs));
      for (const clientCount of [1, 2, drawInteger(3, 200, seed, 'clients')]) {
        expect(downtimeMs(historyOf(clientCount, outages)), `seed ${seed}, ${clientCount} clients`).toBe(expected);
      }
    }
  });

  it('is not ended by a read or a failure, but by a write that is declined', () => {
    const outage = () => load().operation('put', 2000, 6000).operation('get', 2500, 2501).operation('put', 2600, 2601, 'fail', 'refused');
    expect(downtimeMs(outage())).toBe(4000);
    expect(downtimeMs(outage().operation('cas', 2900, 3000, 'fail', 'precondition-failed'))).toBe(3000);
  });

  it('does not include the time in which no write was waiting or had failed', () => {
    expect(downtimeMs(load().operation('put', 2000, 2010).operation('put', 9000, 9030))).toBe(30);
    expect(measure(load().operation('get', 2000, 9000)).downtime).toBeNull();
  });

  it('covers only the load, and is a lower bound if the load ends first', () => {
    const history = load().operation('put', 100, 900).operation('put', 19_500, 25_000);
    expect(measure(history).downtime).toMatchObject({ ms: 500, isCutShort: true });
  });

  it('leaves out excused times, each once, and shows them apart', () => {
    const history = load().operation('put', 2000, 8000).lag(3500, 4500).operation('put', 10_000, 14_000);
    const excuses = { withoutMajority: [{ fromMs: 1500, toMs: 4000 }], known: [{ fromMs: 10_000, toMs: 14_000 }] };
    expect(measure(history, excuses).downtime).toEqual({
      ms: 3500,
      fromMs: 2000,
      toMs: 8000,
      excused: { withoutMajorityMs: 2000, knownMs: 4000 },
    });
  });

  it('leaves a known crash out of a recovery too, which is also kept whole', () => {
    const history = load().fault('f1', 2000, 3000).operation('put', 2500, 4000).lag(3200, 3400);
    const { recovery } = measure(history, { known: [{ fromMs: 2100, toMs: 3300 }] });
    expect(recovery).toMatchObject({ longestMs: 600, count: 1, besideKnown: { wholeMs: 800, othersMs: null } });
  });

  it('names its scenario and its fault, and each scenario has its own downtime and recovery', () => {
    const played = (scenario: string, fromMs: number, toMs: number): ScenarioResult => ({
      scenario,
      state: 'tested',
      detail: '',
      spans: [{ fromMs, toMs }],
    });
    // The outage begins just before its scenario, with a write that was on its way.
    const history = load().operation('put', 2000, 2050).fault('f1', 5000, 6000).operation('put', 4990, 6300);
    const faults = [{ ...faultReport('f1'), beganAtMs: 5000, endedAtMs: 6000 }];
    const figures = measure(history, {}, { faults, scenarios: [played('first', 1000, 5000), played('second', 5000, 7000)] });
    expect(figures.downtime).toMatchObject({ ms: 1310, scenario: 'second', fault: { id: 'f1', kind: 'kill' } });
    expect(figures.scenarios).toEqual([
      { scenario: 'first', downtimeMs: 50, recoveryMs: null },
      { scenario: 'second', downtimeMs: 1310, recoveryMs: 300 },
    ]);
  });

  it('is a lower bound for a scenario from which the system never recovered, and so is its recovery', () => {
    const history = load().fault('f1', 2000, 2100).operation('put', 2050, 2130).fault('f2', 3000, 3100).operation('put', 3050);
    const scenarios: ScenarioResult[] = [{ scenario: 'storm', state: 'tested', detail: '', spans: [{ fromMs: 1000, toMs: 20_000 }] }];
    const figures = measure(history, {}, { faults: [faultReport('f1'), faultReport('f2')], scenarios });
    expect(figures.scenarios).toEqual([
      { scenario: 'storm', downtimeMs: 16_950, recoveryMs: 16_900, cutShort: ['downtimeMs', 'recoveryMs'] },
    ]);
  });
});

it('background latency is a fault for availability and latency, but not for recovery', () => {
  const history = load().fault('f2', 1500, 20_000).operation('put', 2000, 2010).fault('f1', 3000, 4000).operation('put', 4100, 4200);
  const faults = [faultReport('f1'), faultReport('f2')];
  const asFault = measure(history, {}, { faults });
  const asBackground = measure(history, {}, { faults, background: new Set(['f2']) });
  expect(asFault.recovery.longestMs).toBeNull();
  expect(asBackground.recovery).toMatchObject({ longestMs: 200, isBesideLatency: true });
  expect(asBackground).toMatchObject({ duringFaults: asFault.duringFaults, p99Ms: asFault.p99Ms });
  expect(asBackground.duringFaults.asked).toBe(2);
});
