import { describe, expect, it } from 'vitest';
import { collectReport } from '../../../data/index.ts';
import { openRun, shades } from '../../../story/run.ts';
import { makeLongRun } from '../../../test-support/runs/index.ts';
import { layoutForLoad, wholeRun } from './layout.ts';
import { fillBuckets, highestUsualRate, latencyScale, quantilesOf } from './load-series.ts';

describe('a run of which the page has a sample', () => {
  // Half of the operations fail, and each takes 2 ms.
  const run = openRun(collectReport(makeLongRun({ seconds: 800, operationsPerSecond: 200 })));
  const buckets = fillBuckets(run, run.columns.startMs.keys(), wholeRun(799_999), 100_000);

  it('has the rates of all its operations, by outcome', () => {
    expect(run.data.operations.omitted).toBeGreaterThan(50_000);
    expect(
      buckets.map(({ rates }) => [rates[shades.ok], rates[shades.fail], rates[shades.info]].map((rate = -1) => Math.round(rate))),
    ).toEqual(Array.from({ length: 8 }, () => [100, 100, 0]));
  });

  it('has its latencies on a scale of whole decades', () => {
    expect(buckets.flatMap(quantilesOf).map(Math.round)).toEqual(new Array(16).fill(2));
    const scale = latencyScale(run);
    expect(scale.decadesMs).toEqual([1, 10]);
    expect(scale.y(Math.sqrt(10))).toBeCloseTo(0.5);
  });

  it('has a lane for each kind of fault, without the faults that had no effect', () => {
    const { faultLaneNames, faultLanes } = layoutForLoad(run, 400);
    expect(faultLaneNames).toEqual(['pause']);
    expect(faultLanes).toEqual(run.data.faults.map(({ state }) => (state === 'idle' ? undefined : 0)));
  });
});

it('spaces the decades evenly, also below the fastest operation', () => {
  const scale = latencyScale(openRun(collectReport(makeLongRun({ seconds: 1, operationsPerSecond: 1000 }))));
  expect(scale.decadesMs).toEqual([0.1, 1, 10]);
  expect(scale.decadesMs.map(scale.y)).toEqual([1, 0.5, 0]);
});

it('takes quantiles only from enough successes', () => {
  const bucket = { fromMs: 0, rates: [] };
  expect(quantilesOf({ ...bucket, latenciesMs: [1, 2] })).toEqual([]);
  expect(quantilesOf({ ...bucket, latenciesMs: Array.from({ length: 200 }, (_, i) => 200 - i) })).toEqual([100, 198]);
});

it('lets a burst exceed the scale, and has a scale without any operation', () => {
  expect(highestUsualRate([...new Array(30).fill(50), 4000])).toBe(100);
  expect(highestUsualRate([0, 0, 30, 50])).toBe(50);
  expect(highestUsualRate([0, 0])).toBe(1);
});
