import { describe, expect, it } from 'vitest';
import { measureRun } from '../../run/record/figures.ts';
import { faultReport, TestHistory } from '../test-support/histories.ts';

const measure = (history: TestHistory, faults = [faultReport('f1'), faultReport('f2')]) =>
  measureRun({ history: history.sorted(), faults, results: {}, ratePerSecond: 100 });
/** A load from 1 s to 10 s. */
const load = () => new TestHistory().phase(0, 'set-up').phase(1000, 'safety').phase(10_000, 'heal');

describe('the figures of a run', () => {
  it('are measured in the load phase only', () => {
    const history = load().operation('put', 500, 900).operation('put', 2000, 2010).operation('get', 11_000, 14_000);
    expect(measure(history)).toMatchObject({ okCount: 1, settledCount: 1, overallP99Ms: 10 });
  });

  it('are measured until the majority phase begins', () => {
    const history = new TestHistory()
      .phase(0, 'safety')
      .phase(1000, 'core')
      .phase(2000, 'heal')
      .operation('put', 10, 20)
      .operation('put', 1100, 1900);
    expect(measure(history)).toMatchObject({ okCount: 1, settledCount: 1, overallP99Ms: 10 });
  });

  it('count an operation that the system refused for its data as answered, but no other failure', () => {
    const history = load()
      .fault('f1', 2000, 4000)
      .operation('put', 2100, 2110)
      .operation('cas', 2200, 2210, 'fail')
      .operation('cas', 2300, 2310, 'fail', 'precondition-failed')
      .operation('put', 2400, 2410, 'fail', 'no-leader')
      .operation('get', 2500, 3500, 'fail', 'timeout')
      .operation('put', 2600, 3600, 'info', 'timeout')
      .operation('put', 2700)
      .operation('put', 5000, 5010);
    expect(measure(history).duringFaults).toEqual({ answered: 3, asked: 7, p99Ms: null, p99AtLeastMs: 10 });
  });

  it('ignore faults that were idle or missing', () => {
    const history = load().fault('f1', 2000, 4000).operation('put', 2100, 2110);
    for (const state of ['idle', 'missing'] as const) {
      const figures = measure(history, [faultReport('f1', state)]);
      expect(figures).toMatchObject({ duringFaults: { asked: 0 }, recovery: { count: 0, longestMs: null } });
    }
    expect(measure(history, [faultReport('f1', 'merged')]).duringFaults.asked).toBe(1);
  });

  it('have the 99 % quantile of the operations that ended ok, by nearest rank', () => {
    const history = load();
    for (let i = 1; i <= 200; i += 1) history.operation('get', 2000 + i, 2000 + 2 * i);
    history.operation('put', 3000, 9000, 'fail', 'timeout');
    expect(measure(history).p99Ms).toBe(198);
    expect(measure(load()).p99Ms).toBeNull();
  });
});

describe('latency', () => {
  it('outside faults does not include operations during a fault or the recovery from it', () => {
    const history = load()
      .operation('put', 1500, 1510)
      .operation('get', 1990, 2400) // Open when the fault began.
      .fault('f1', 2000, 3000)
      .operation('get', 2500, 2900)
      .operation('get', 3010, 3200) // Before the first write after it.
      .operation('put', 3020, 3500)
      .operation('get', 3600, 3620);
    // Of so few, the second slowest shows: 10 and 20 ms outside, and 410 and 480 ms at the top of the others.
    expect(measure(history)).toMatchObject({ settledCount: 2, p99AtLeastMs: 10, duringFaults: { p99AtLeastMs: 410 } });
  });

  it('is the only figure that counts the calm end of a load', () => {
    const history = load().fault('f1', 2000, 3000).operation('put', 1500, 1510).operation('put', 2900, 4500).operation('put', 5000, 5010);
    const service = { excuses: {}, isDeclined: () => false, unsentCount: undefined, calmFromMs: 4000 };
    const figures = measureRun({
      history: history.operation('put', 6000, 6010).sorted(),
      faults: [faultReport('f1')],
      results: {},
      ratePerSecond: 1,
      service,
    });
    expect(figures).toMatchObject({
      settledCount: 2,
      okCount: 2,
      downtime: { ms: 1100 },
      recovery: { count: 0, cutShort: { longestMs: 1000 } },
    });
  });

  it('has one lower quartile for reads and writes, with and without faults', () => {
    const history = load().fault('f1', 2000, 5000);
    for (let i = 1; i <= 8; i += 1) history.operation('get', 2000 + i, 2000 + 2 * i).operation('put', 6000 + i, 6000 + 10 * i);
    // 2 ms and 18 ms.
    expect(measure(history)).toMatchObject({ latencyMs: 6 });
    expect(measure(load().operation('get', 2000, 2010))).toMatchObject({ latencyMs: 10 });
  });

  it('has no lower quartile for a closed loop, where each operation waits for the previous one', () => {
    const history = load().operation('get', 2000, 2010).sorted();
    expect(measureRun({ history, faults: [], results: {}, ratePerSecond: 0 })).toMatchObject({ latencyMs: null, overallP99Ms: 10 });
  });
});

describe('the time to recover', () => {
  const recovery = (history: TestHistory) => measure(history).recovery;

  it('lasts from the end of the last overlapping fault to the next write that ended ok', () => {
    const history = load()
      .fault('f1', 2000, 3000)
      .fault('f2', 2500, 4000)
      .operation('put', 3100, 3200)
      .operation('get', 4010, 4020)
      .operation('put', 3900, 4250);
    expect(recovery(history)).toEqual({ longestMs: 250, count: 1, cutShort: { longestMs: null, count: 0 } });
  });

  it('is cut short by the next fault or the end of the load', () => {
    const interrupted = load().fault('f1', 2000, 3000).fault('f2', 3400, 5000).operation('put', 4000, 5100);
    expect(recovery(interrupted)).toEqual({ longestMs: 100, count: 1, cutShort: { longestMs: 400, count: 1 } });
    const never = load().fault('f1', 2000, 3000).operation('put', 2500, 12_000);
    expect(recovery(never)).toEqual({ longestMs: null, count: 0, cutShort: { longestMs: 7000, count: 1 } });
  });

  it('is not measured for a fault that lasts until the heal', () => {
    expect(recovery(load().fault('f1', 2000, 10_000))).toMatchObject({ count: 0, cutShort: { count: 0 } });
  });
});

describe('a harness that was late', () => {
  it('removes overlapping operations from latency and availability', () => {
    const history = load()
      .fault('f1', 2000, 6000)
      .lag(3000, 3500)
      .operation('put', 2900, 3600)
      .operation('put', 3100, 3200, 'info', 'timeout')
      .operation('put', 3499)
      .operation('put', 3501, 3511);
    expect(measure(history)).toMatchObject({
      okCount: 2,
      overallP99Ms: 10,
      duringFaults: { answered: 1, asked: 1 },
      lag: { ms: 500, operations: 3 },
    });
  });

  it('has measured no recovery if it was late for all of its time', () => {
    const history = load().fault('f1', 2000, 3000).lag(2900, 3700).operation('put', 3500, 3600);
    expect(measure(history).recovery).toEqual({ longestMs: null, count: 0, cutShort: { longestMs: null, count: 0 } });
  });

  it('reduces the time to recover by each late moment once', () => {
    const history = load().fault('f1', 2000, 3000).lag(3100, 3300).lag(3200, 3400).operation('put', 3500, 3600);
    expect(measure(history)).toMatchObject({ recovery: { longestMs: 300 }, lag: { ms: 300 } });
  });

  it('removes operations that were never answered', () => {
    const history = load().fault('f1', 2000, 3000).operation('put', 2500).lag(8000, 8100);
    expect(measure(history)).toMatchObject({ duringFaults: { asked: 0 }, lag: { operations: 1 } });
  });
});

it('the figures name the rules that were evaluated', () => {
  const results = { 'raft-safety': { verdict: 'valid', findings: [], rules: { a: 3, b: 0 } } } as const;
  expect(measureRun({ history: load().sorted(), faults: [], results, ratePerSecond: 100 }).rules).toEqual(['a']);
});

it('does not take an operation that the workload calls read-only for the recovery', () => {
  const history = load().fault('f1', 2000, 3000).operation('cas', 3010, 3020).operation('put', 3500, 3600).sorted();
  expect(
    measureRun({ history, faults: [faultReport('f1')], results: {}, ratePerSecond: 100, isReadOnly: (f) => f === 'cas' }).recovery
      .longestMs,
  ).toBe(600);
});
