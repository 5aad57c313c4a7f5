import { describe, expect, it } from 'vitest';
import { type CampaignRecord, campaignFormat, type RunSummary } from '../core/index.ts';
import type { StoredCampaign } from '../store/index.ts';
import { chooseCampaigns, outstandingRuns } from './choose-campaigns.ts';
import { mergeCampaigns } from './merge.ts';
import { runOf } from './test-support/histories.ts';

let file = 0;

function stored(minute: number, more: Partial<CampaignRecord> = {}, runs: readonly RunSummary[] = [runOf('kv', minute)]): StoredCampaign {
  file += 1;
  const record: CampaignRecord = {
    format: campaignFormat,
    definition: 'def',
    plannedCount: runs.length + (more.left?.length ?? 0),
    left: [],
    build: '0.1.0+x',
    kind: 'run',
    suite: 'nightly',
    startedAt: `2026-11-21T06:${minute}:00.000Z`,
    selection: 'abc',
    entries: [{ name: 'kv', planned: { all: runs.length, here: runs.length + (more.left?.length ?? 0) } }],
    summary: { outcome: 'pass', exitCode: 0, runs },
    ...more,
  };
  return { record, file: `/r/${file}.campaign.json`, root: '/r', readRuns: () => record.summary.runs };
}

const passed = (runs: readonly RunSummary[]) => ({ summary: { outcome: 'pass', exitCode: 0, runs } }) as const;

const shard = (minute: number, index: number, count: number, more: Partial<CampaignRecord> = {}) =>
  stored(minute, { shard: { index, count }, entries: [{ name: 'kv', planned: { all: count, here: 1 } }], ...more });

describe('chooseCampaigns chooses', () => {
  it('the newest campaign of a suite in each results folder', () => {
    const old = stored(10, {}, [runOf('kv', 1, { outcome: 'violation' })]);
    const elsewhere = { ...stored(11), root: '/other' };
    const newest = stored(12);
    const chosen = chooseCampaigns([old, newest, elsewhere]);
    expect(chosen.lineages.flat()).toEqual(expect.arrayContaining([newest, elsewhere]));
    expect(chosen.older).toEqual([old]);
  });

  it('the newest campaign of each shard, in order, and none with another number of shards', () => {
    const again = shard(30, 2, 2);
    const chosen = chooseCampaigns([shard(20, 2, 2), again, shard(21, 1, 2), shard(10, 3, 3), stored(15)]);
    expect(chosen.lineages.flat().map(({ record }) => record.shard?.index)).toEqual([1, 2]);
    expect(chosen.lineages[1]?.[0]).toBe(again);
    expect([chosen.older.length, chosen.missing]).toEqual([3, []]);
  });

  it('campaigns of different suites, and of `sim` and `run`', () => {
    const all = [stored(10), stored(11, { suite: 'other' }), stored(12, { kind: 'sim' })];
    expect(chooseCampaigns(all).lineages).toHaveLength(3);
  });

  it('no shards of different builds or selections', () => {
    const mixed = (more: Partial<CampaignRecord>) => () => chooseCampaigns([shard(10, 1, 2), shard(11, 2, 2, more)]);
    expect(mixed({ selection: 'def' })).toThrow('they select different runs');
    expect(mixed({ selection: 'def', build: '0.2.0+y' })).toThrow('(builds 0.2.0+y and 0.1.0+x)');
    expect(mixed({ definition: 'other' })).toThrow('the suite or the options differ');
  });
});

describe('the merged result', () => {
  it('is inconclusive if a shard left runs out, or is missing', () => {
    const empty = { left: [{ plan: 'kv', seed: 7 }], leftBecause: 'it was interrupted', plannedCount: 1, ...passed([]) };
    const left = mergeCampaigns(chooseCampaigns([shard(10, 1, 2), shard(11, 2, 2, empty)]));
    expect([left.summary.outcome, left.reasons]).toEqual(['inconclusive', ['nightly: shard 2/2 left 1 run out: it was interrupted']]);
    const missing = mergeCampaigns(chooseCampaigns([shard(10, 1, 2)]));
    expect([missing.summary.exitCode, missing.reasons]).toEqual([2, ['nightly: shard 2/2 is missing: its runs are not checked']]);
  });

  it('is inconclusive if there are no runs', () => {
    const none = stored(10, { entries: [] }, []);
    const { summary, reasons } = mergeCampaigns(chooseCampaigns([none]));
    expect([summary.outcome, reasons]).toEqual(['inconclusive', ['there are no runs: nothing is checked']]);
  });

  it('is refused if an entry has different expectations or limits in two campaigns', () => {
    const control = stored(11, { suite: 'controls', entries: [{ name: 'kv', planned: { all: 1, here: 1 }, expect: {} }] });
    const real = stored(10, {}, [runOf('kv', 1, { outcome: 'violation', checkers: { linearizability: { verdict: 'invalid' } } })]);
    for (const both of [
      [control, real],
      [real, control],
    ])
      expect(() => mergeCampaigns(chooseCampaigns(both))).toThrow(expect.objectContaining({ code: 'merge-mismatch', exitCode: 254 }));
    const limited = (minute: number, p99Ms: number) => ({
      ...stored(minute, { entries: [{ name: 'kv', planned: { all: 1, here: 1 }, limits: { p99Ms } }] }),
      root: `/r${minute}`,
    });
    expect(() => mergeCampaigns(chooseCampaigns([limited(10, 5), limited(11, 5000)]))).toThrow('"kv"');
    expect(() => mergeCampaigns(chooseCampaigns([limited(10, 5), limited(11, 5)]))).not.toThrow();
    const none = { latencyMs: [], recoveryMs: [], availabilityDuringFaults: [], cpuOfOthers: [], cpuWaiting: [] };
    const figures = { world: 'local', okCount: [1], ...none };
    const ratios = { latency: 1.6, p99: 1.5, recovery: 2, downtime: 1.5, ok: 0.8, availabilityDuringFaults: 0.95, named: [] };
    const compared = (minute: number, p99Ms: number) => {
      const entry = { name: 'kv', planned: { all: 2, here: 1 }, limits: { baseline: { file: `/${minute}/b.json`, ...ratios } } };
      return shard(minute, minute - 9, 2, { entries: [{ ...entry, baseline: { ...figures, p99Ms: [p99Ms] } }] });
    };
    expect(() => mergeCampaigns(chooseCampaigns([compared(10, 5), compared(11, 5)]))).not.toThrow();
    // The shards have different baselines.
    expect(() => mergeCampaigns(chooseCampaigns([compared(10, 5), compared(11, 5000)]))).toThrow('"kv"');
  });

  it('is broken if the harness failed in one campaign, even if all runs passed', () => {
    const error = { code: 'not-deterministic', message: 'Seed 7 was run twice and came out differently.' };
    const broken = stored(10, { summary: { outcome: 'broken', exitCode: 255, runs: [runOf('kv', 1)], error } });
    expect(mergeCampaigns(chooseCampaigns([broken])).summary).toMatchObject({ outcome: 'broken', exitCode: 255, error });
  });

  it('counts vacuous seeds of `sim` over all campaigns', () => {
    const vacuous = runOf('kv', 99, { outcome: 'inconclusive', vacuous: true, checkers: { vacuity: { verdict: 'unknown' } } });
    const seeds = (count: number) => Array.from({ length: count }, (_, i) => runOf('kv', i));
    const outcomeWith = (good: number) => {
      const entries = [{ name: 'kv', planned: { all: good + 1, here: good + 1 } }];
      return mergeCampaigns(chooseCampaigns([stored(10, { kind: 'sim', entries }, [...seeds(good), vacuous])])).summary.outcome;
    };
    expect([outcomeWith(19), outcomeWith(18)]).toEqual(['pass', 'inconclusive']);
  });

  it('ignores `expected` of a run if its entry expects no violation', () => {
    const entries = [{ name: 'kv', planned: { all: 1, here: 1 } }];
    const run = runOf('kv', 1, { outcome: 'violation', expected: true });
    expect(mergeCampaigns(chooseCampaigns([stored(10, { entries }, [run])])).summary.outcome).toBe('violation');
  });
});

describe('shards of `sim`', () => {
  const rerun = 'npx faultline sim --shard {shard}/{count} --results {results}';
  const part = (minute: number, index: number, runs: readonly RunSummary[], more: Partial<CampaignRecord> = {}) =>
    stored(minute, { kind: 'sim', suite: 'sim', shard: { index, count: 40 }, rerun, entries: entriesWith(2), ...more }, runs);
  const entriesWith = (here: number) => [{ name: 'kv', planned: { all: 80, here } }];
  const simulated = (seed: number, digest = `d${seed}`) => runOf('kv', seed, { digest });
  const killed = (minute: number, index: number) =>
    part(minute, index, [], {
      left: [1, 2].map((i) => ({ plan: 'kv', seed: index * 2 + i })),
      leftBecause: 'it did not finish',
      plannedCount: 2,
      ...passed([]),
    });
  const whole = (minute: number, index: number) => part(minute, index, [simulated(index * 2 + 1), simulated(index * 2 + 2)]);
  const merge = (...campaigns: StoredCampaign[]) => mergeCampaigns(chooseCampaigns(campaigns));

  it('that are missing or did not finish are named together, with the command that runs them', () => {
    const there = Array.from({ length: 40 }, (_, i) => i + 1).filter((index) => ![3, 17, 18, 19, 40].includes(index));
    const merged = merge(...there.map((index) => whole(10, index)), killed(11, 18));
    expect([merged.summary.outcome, merged.summary.runs.length]).toEqual(['inconclusive', 70]);
    expect(merged.reasons).toEqual([
      'sim: shards 3, 17, 19, 40 of 40 are missing: their runs are not checked',
      'sim: shard 18/40 left 2 runs out: it did not finish',
    ]);
    expect(merged.rerun).toHaveLength(1);
    expect(merged.rerun[0]).toMatch(/^for i in 3 17 18 19 40; do npx faultline sim --shard \$i\/40 --results \S+; done$/);
    const ofSlurm = { rerun: 'sbatch --array={shards} job.sh # {missing} of {count}' };
    expect(merge(part(10, 1, [simulated(1), simulated(2)], ofSlurm)).rerun).toEqual(['sbatch --array=2-40 job.sh # 39 of 40']);
  });

  it('are not run again if they stopped at a violation', () => {
    const found = part(10, 1, [simulated(3)], {
      left: [{ plan: 'kv', seed: 4 }],
      leftBecause: 'it stopped at the first violation',
      plannedCount: 2,
    });
    const stopped = { ...found, record: { ...found.record, summary: { outcome: 'violation', exitCode: 1 } as const } };
    expect(merge(stopped, ...Array.from({ length: 39 }, (_, i) => whole(10, i + 2))).rerun).toEqual([]);
  });

  it('count once if they ran twice, and complete each other', () => {
    const all = Array.from({ length: 40 }, (_, i) => i + 1);
    for (const attempts of [
      [killed(11, 7), whole(12, 7)],
      [whole(11, 7), killed(12, 7)],
      [whole(11, 7), whole(12, 7)],
    ]) {
      const merged = merge(...all.filter((index) => index !== 7).map((index) => whole(10, index)), ...attempts);
      expect([merged.summary.outcome, merged.summary.runs.length, merged.reasons, merged.rerun]).toEqual(['pass', 80, [], []]);
    }
  });

  it('are a failure of the harness if a seed has two results', () => {
    const { summary } = merge(whole(10, 1), part(11, 1, [simulated(3), simulated(4, 'other')]));
    expect(summary).toMatchObject({ outcome: 'broken', exitCode: 255, error: { code: 'not-deterministic' }, runs: [{}, {}] });
    expect(summary.error?.message).toContain('Seed 4 ran twice and came out differently (digests d4 and other)');
  });
});

describe('campaigns that continue each other', () => {
  const entries = (all: number, here: number) => [{ name: 'kv', planned: { all, here } }];
  const begun = (runs: readonly RunSummary[], more: Partial<CampaignRecord> = {}) =>
    stored(10, { entries: entries(3, runs.length + (more.left?.length ?? 0)), ...more }, runs);
  const continued = (minute: number, runs: readonly RunSummary[], more: Partial<CampaignRecord> = {}) =>
    stored(minute, { continues: true, entries: entries(3, runs.length), ...more }, runs);
  const merge = (...campaigns: StoredCampaign[]) => mergeCampaigns(chooseCampaigns(campaigns));
  const seeds = (merged: ReturnType<typeof merge>) => merged.summary.runs.map(({ seed }) => seed);

  it('count back to the newest campaign that ran the whole suite', () => {
    const old = stored(10, { startedAt: '2026-11-21T05:10:00.000Z' }, [runOf('kv', 9, { outcome: 'violation' })]);
    const chosen = chooseCampaigns([old, begun([runOf('kv', 1)]), continued(12, [runOf('kv', 2)])]);
    expect(chosen.lineages.map((lineage) => lineage.map(({ record }) => record.startedAt.slice(14, 16)))).toEqual([['10', '12']]);
    expect(chosen.older).toEqual([old]);
  });

  it('replace runs that were left out or inconclusive', () => {
    const base = begun([runOf('kv', 1), runOf('kv', 2, { outcome: 'inconclusive' })], {
      left: [{ plan: 'kv', seed: 3 }],
      leftBecause: 'x',
    });
    const one = merge(base, continued(11, [runOf('kv', 3)]));
    expect([one.summary.outcome, seeds(one), one.reasons]).toEqual(['inconclusive', [1, 2, 3], []]);
    const both = merge(base, continued(11, [runOf('kv', 3)]), continued(12, [runOf('kv', 2)]));
    expect([both.summary.outcome, seeds(both)]).toEqual(['pass', [1, 2, 3]]);
  });

  it('replace neither a violation nor a pass', () => {
    const bad = merge(begun([runOf('kv', 1), runOf('kv', 2, { outcome: 'violation' })]), continued(11, [runOf('kv', 2)]));
    expect([bad.summary.outcome, seeds(bad)]).toEqual(['violation', [1, 2, 2]]);
    const worse = merge(begun([runOf('kv', 1)]), continued(11, [runOf('kv', 1, { outcome: 'broken' })]));
    expect([worse.summary.outcome, seeds(worse)]).toEqual(['broken', [1, 1]]);
  });

  it('are no longer broken once the broken run has passed', () => {
    const error = { code: 'guard-failed', message: 'The guard was not ready.' };
    const broken = runOf('kv', 2, { outcome: 'broken' });
    const base = begun([runOf('kv', 1), broken], { summary: { outcome: 'broken', exitCode: 255, runs: [runOf('kv', 1), broken], error } });
    expect(merge(base).summary).toMatchObject({ outcome: 'broken', error });
    const { summary } = merge(base, continued(11, [runOf('kv', 2)]));
    expect([summary.outcome, summary.error]).toEqual(['pass', undefined]);
  });

  it('are refused if the suite changed in between, or if another suite has another build', () => {
    expect(() => merge(begun([runOf('kv', 1)]), continued(11, [runOf('kv', 1)], { definition: 'new' }))).toThrow(
      'the suite, the options or',
    );
    const other = { ...stored(12, { suite: 'other', build: '0.2.0+y' }), root: '/other' };
    expect(() => merge(begun([runOf('kv', 1)]), other)).toThrow('they are of different builds');
  });

  it('count together with the newest campaign of each part that ran later', () => {
    const part = (minute: number, options: string, seed: number) => stored(minute, { part: options }, [runOf('kv', seed)]);
    const complete = begun([runOf('kv', 1, { outcome: 'violation' })]);
    const merged = merge(complete, part(11, '--grep a', 2), part(12, '--grep a', 3), part(13, '--grep b', 4));
    expect([merged.summary.outcome, seeds(merged), merged.summary.part]).toEqual(['violation', [1, 3, 4], undefined]);
    const parts = merge(part(11, '--grep a', 2), part(13, '--grep b', 4));
    expect([parts.summary.outcome, parts.summary.part]).toEqual(['pass', '--grep a; --grep b']);
  });

  it('do not pass if a limit was deferred to runs that are missing', () => {
    const few = [{ name: 'kv', planned: { all: 5, here: 1 }, limits: { coverage: { faultsInForce: 0.5 } } }];
    const merged = merge(stored(10, { entries: few, shard: { index: 1, count: 1 } }));
    expect([merged.summary.outcome, merged.summary.exitCode]).toEqual(['inconclusive', 2]);
    expect(merged.reasons[0]).toContain('not all of its runs are here');
  });
});

describe('outstandingRuns', () => {
  it('has runs that did not pass the last time, and runs that were left out', () => {
    const first = stored(10, { left: [{ plan: 'kv', seed: 4 }] }, [
      runOf('kv', 1, { outcome: 'violation' }),
      runOf('kv', 2, { outcome: 'broken' }),
      runOf('kv', 3, { outcome: 'violation', expected: true }),
    ]);
    expect(outstandingRuns([first]).map(({ seed }) => seed)).toEqual([1, 2, 4]);
    const second = stored(11, { continues: true, left: [{ plan: 'kv', seed: 2 }] }, [runOf('kv', 1), runOf('kv', 4)]);
    expect(outstandingRuns([second, first]).map(({ seed }) => seed)).toEqual([2]);
  });

  it('has a seed if one of its runs failed, and every run of an entry if one of its limits does not hold', () => {
    const twice = stored(10, {}, [runOf('kv', 1, { outcome: 'violation' }), runOf('kv', 1), runOf('kv', 2)]);
    expect(outstandingRuns([twice])).toEqual([{ plan: 'kv', seed: 1 }]);
    for (const state of ['failed', 'unmeasured'] as const) {
      const gate = [{ limit: 'p99', entry: 'kv', state, measured: 'x', allowed: 'y' }] as const;
      const short = stored(10, { summary: { outcome: 'violation', exitCode: 1, runs: [runOf('kv', 1), runOf('other', 1)], gate } });
      expect(outstandingRuns([short])).toEqual([{ plan: 'kv', seed: 1 }]);
    }
  });
});

describe('shards with skipped scenarios', () => {
  const skipped = (index: number) =>
    shard(10 + index, index, 2, passed([runOf('kv', index, { onlyScenario: { name: 'a', isRequired: false } })]));

  it('are inconclusive only if nothing else ran', () => {
    const { summary, reasons } = mergeCampaigns(chooseCampaigns([skipped(1), skipped(2)]));
    expect([summary.exitCode, reasons]).toEqual([2, ['every scenario was skipped, so nothing was tested']]);
    expect(mergeCampaigns(chooseCampaigns([skipped(1), shard(12, 2, 2)])).summary.exitCode).toBe(0);
  });
});
