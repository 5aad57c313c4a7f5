import { describe, expect, it } from 'vitest';
import type { CheckerResult, Finding, GatedEntry, GateLimits, Outcome, Plan, RunFigures, RunSummary } from '../../core/index.ts';
import { distinctFindings } from '../../findings/index.ts';
import { describeCampaign } from '../../report/index.ts';
import { faultReport, goodFigures, runOf, violationOf } from '../test-support/histories.ts';
import { baselineOf } from './baseline.ts';
import { checkCampaign, Gate } from './gate.ts';

function resultOf(entries: readonly GatedEntry[], runs: readonly RunSummary[]) {
  const gate = new Gate(entries);
  const outcomes: Outcome[] = runs.map((run) => gate.add(run).outcome);
  return checkCampaign(gate, outcomes);
}

/** All planned runs of an entry are in this shard. */
const unsharded = (all: number) => ({ all, here: all });
const limited = (limits: GateLimits, runs: readonly RunSummary[], planned = unsharded(runs.length)) =>
  resultOf([{ name: 'kv', planned, limits }], runs);
const withFigures = (seed: number, figures: Partial<RunFigures>) => runOf('kv', seed, { figures: { ...goodFigures, ...figures } });
const downFor = (ms: number): Partial<RunFigures> => ({ downtime: { ms, fromMs: 0, toMs: ms, excused: {} } });
const limit = (result: ReturnType<typeof resultOf>, name: string) => result.gate?.find((each) => each.limit === name);

describe('the limits of a gate', () => {
  it.each<[string, GateLimits, Partial<RunFigures>, string, string]>([
    [
      'availability-during-faults',
      { availabilityDuringFaults: 0.95 },
      { duringFaults: { answered: 94_999, asked: 100_000, p99Ms: 900 } },
      '94.99 %',
      'at least 95 %',
    ],
    ['p99', { p99Ms: 500 }, { p99Ms: 812 }, '812 ms', 'at most 500 ms'],
    [
      'p99-during-faults',
      { p99DuringFaultsMs: 1000 },
      { duringFaults: { answered: 96, asked: 100, p99Ms: 1200 } },
      '1,200 ms',
      'at most 1,000 ms',
    ],
    ['recovery', { recoveryMs: 1000 }, { recovery: { ...goodFigures.recovery, longestMs: 1001 } }, '1,001 ms', 'at most 1,000 ms'],
    ['downtime', { downtimeMs: 1000 }, downFor(1001), '1,001 ms', 'at most 1,000 ms'],
    ['min-ok', { minOk: 1000 }, { okCount: 999 }, '999 operations', 'at least 1,000 operations'],
  ])('%s holds for good runs, and one bad run of three fails it', (name, limits, bad, measured, allowed) => {
    const good = limited(limits, [withFigures(1, {}), withFigures(2, {})]);
    expect(good).toMatchObject({ outcome: 'pass', exitCode: 0 });
    expect(limit(good, name)).toMatchObject({ state: 'met', entry: 'kv', allowed });
    const failed = limited(limits, [withFigures(1, {}), withFigures(2, bad), withFigures(3, {})]);
    expect(failed).toMatchObject({ outcome: 'violation', violated: 'limit', exitCode: 1 });
    expect(limit(failed, name)).toMatchObject({ state: 'failed', measured, allowed, note: 'worst: seed 2' });
    expect(limit(failed, 'no-violation')).toMatchObject({ state: 'met', measured: '0 in 3 runs' });
  });

  it('apply to the figures of checkers, at both ends', () => {
    const figures = { messages: { min: 2, max: 30 }, stableMs: { max: 600 } };
    const measured = (messages: number, stableMs: number) => limited({ figures }, [withFigures(1, { ofCheckers: { messages, stableMs } })]);
    expect([measured(2, 600), measured(30, 0)].map(({ outcome }) => outcome)).toEqual(['pass', 'pass']);
    expect([measured(1.5, 1), measured(30.5, 1)].map(({ violated }) => violated)).toEqual(['limit', 'limit']);
    expect(measured(10, 601).reason).toContain('stableMs of kv: 601 ms measured, at most 600 ms allowed');
  });

  it('are inconclusive for a figure that no checker reports', () => {
    const result = limited({ figures: { toString: { max: 1 } } }, [withFigures(1, { ofCheckers: { messages: 0 } })]);
    expect(result.outcome).toBe('inconclusive');
    expect(limit(result, 'figure')).toMatchObject({ figure: 'toString', state: 'unmeasured' });
  });

  it('hold for a value equal to the limit', () => {
    const limits = { availabilityDuringFaults: 0.96, p99Ms: 200, recoveryMs: 300, minOk: 1000 };
    expect(limited(limits, [runOf('kv', 1)]).outcome).toBe('pass');
  });

  it('are inconclusive if there was nothing to measure', () => {
    const nothing = {
      duringFaults: { answered: 0, asked: 0, p99Ms: null },
      p99Ms: null,
      recovery: { ...goodFigures.recovery, longestMs: null, count: 0 },
    };
    const result = limited({ availabilityDuringFaults: 0.5, p99Ms: 1, recoveryMs: 1 }, [withFigures(1, nothing)]);
    expect(result).toMatchObject({ outcome: 'inconclusive', exitCode: 2 });
    expect(result.gate?.slice(1).map(({ state }) => state)).toEqual(['unmeasured', 'unmeasured', 'unmeasured']);
  });

  it('count a recovery that was cut short only if it had already exceeded the limit', () => {
    const cut = (longestMs: number) => withFigures(1, { recovery: { longestMs: 100, count: 1, cutShort: { longestMs, count: 1 } } });
    expect(limited({ recoveryMs: 500 }, [cut(499)]).outcome).toBe('pass');
    expect(limited({ recoveryMs: 500 }, [cut(501)]).violated).toBe('limit');
  });

  it.each<[number, number, number | null, Outcome]>([
    [20, 400, null, 'pass'],
    [20, 900, null, 'inconclusive'],
    [100, 900, 100, 'pass'],
    [600, 900, null, 'violation'],
    [600, 900, 100, 'violation'],
  ])('judge a recovery of %d ms, or %d ms with a known crash, beside one of %s ms', (longestMs, wholeMs, othersMs, outcome) => {
    const recovery = { ...goodFigures.recovery, longestMs, besideKnown: { wholeMs, othersMs } };
    expect(limited({ recoveryMs: 500 }, [withFigures(1, { recovery })]).outcome).toBe(outcome);
  });

  it('are unmeasured if more than 5 % of the runs had nothing to measure', () => {
    const nothing = withFigures(99, { recovery: { ...goodFigures.recovery, longestMs: null, count: 0 } });
    const among = (good: number) => limited({ recoveryMs: 1000 }, [...Array.from({ length: good }, (_, i) => runOf('kv', i)), nothing]);
    expect(among(1)).toMatchObject({ outcome: 'inconclusive', exitCode: 2 });
    expect(limit(among(1), 'recovery')?.note).toContain('1 of 2 runs had nothing to measure: a recovery needs a fault');
    expect([among(18).outcome, among(19).outcome]).toEqual(['inconclusive', 'pass']);
    // One run exceeds the limit, whatever the others measured.
    expect(limited({ recoveryMs: 200 }, [runOf('kv', 1), nothing]).violated).toBe('limit');
  });

  it('are deferred to `merge` by a shard without runs of the entry', () => {
    const limits = { p99Ms: 1, recoveryMs: 1, minOk: 1, coverage: { rules: 1, faultsInForce: 0.5 } };
    const result = limited(limits, [], { all: 4, here: 0 });
    expect(result.gate?.slice(1).map(({ state }) => state)).toEqual(['deferred', 'deferred', 'deferred', 'deferred', 'deferred']);
  });

  it('do not say that no fault was planned, if the only run was stopped', () => {
    const { figures: _, ...stopped } = violationOf('kv', 1, 'linearizability');
    const result = limited({ coverage: { faultsInForce: 0.8 } }, [stopped]);
    expect(limit(result, 'coverage-faults')).toMatchObject({ state: 'unmeasured', note: 'no run finished' });
  });

  it('are unmeasured for broken runs', () => {
    const { figures: _figures, ...broken } = runOf('kv', 1, { outcome: 'broken' });
    const result = limited({ minOk: 10 }, [broken]);
    expect(result).toMatchObject({ outcome: 'broken', exitCode: 255 });
    expect(limit(result, 'min-ok')).toMatchObject({ state: 'unmeasured', note: 'no run finished' });
  });

  it('have a note on times that were left out because the harness was late', () => {
    const result = limited({ p99Ms: 500, minOk: 1 }, [withFigures(1, { lag: { ms: 1500, operations: 12 } })]);
    expect(limit(result, 'p99')?.note).toBe('seed 1; left out: 1.5 s in which Faultline stalled, with 12 operations');
    expect(limit(result, 'min-ok')?.note).toBe('seed 1');
  });

  it.each([
    ['p99', { p99Ms: 500 }],
    ['min-ok', { minOk: 5000 }],
    ['figure', { figures: { delivered: { min: 10 } } }],
  ] as const)('are unmeasured if %s is missed on a busy machine, and fail on any other', (name, limits) => {
    const slow = (seed: number, others: number, by = 1) =>
      withFigures(seed, { p99Ms: 900 * by, okCount: 100 / by, ofCheckers: { delivered: 4 / by }, cpu: { others, waiting: 0.31 } });
    const idle = limited(limits, [slow(1, 0.1)]);
    expect(idle.violated).toBe('limit');
    expect(limit(idle, name)?.note).toBe('seed 1; the machine was not busy: other programs used 10 % of the CPU (pressure 31 %)');
    const busy = limited(limits, [slow(1, 0.2)]);
    expect(busy).toMatchObject({ outcome: 'inconclusive', exitCode: 2 });
    expect(limit(busy, name)?.note).toBe('seed 1; the machine was busy: other programs used 20 % of the CPU (pressure 31 %)');
    // A worse run on a busy machine does not excuse the other one.
    const both = limited(limits, [slow(1, 0.8, 2), slow(2, 0.1)]);
    expect(limit(both, name)).toMatchObject({ state: 'failed', note: expect.stringContaining('seed 2') });
  });

  it('are met on a busy machine if they hold', () => {
    expect(limited({ p99Ms: 1000 }, [withFigures(1, { p99Ms: 900, cpu: { others: 0.8, waiting: 0.31 } })]).outcome).toBe('pass');
  });

  it('do not hide a violation, and fail even if a run is inconclusive', () => {
    expect(limited({ minOk: 5000 }, [violationOf('kv', 1, 'linearizability')])).toMatchObject({ outcome: 'violation', exitCode: 1 });
    expect(limited({ minOk: 5000 }, [runOf('kv', 1, { outcome: 'inconclusive' })])).toMatchObject({
      outcome: 'violation',
      violated: 'limit',
      exitCode: 1,
    });
  });

  it('do not apply to a skipped scenario', () => {
    const skipped = runOf('kv', 1, { onlyScenario: { name: 'a', isRequired: false } });
    expect(limited({ minOk: 1e9 }, [skipped])).toMatchObject({ outcome: 'pass', gate: [{ limit: 'no-violation' }] });
  });

  it('are not called met if there are none', () => {
    const result = limited({}, [runOf('kv', 1)]);
    const words = describeCampaign({ summary: { ...result, runs: [runOf('kv', 1)] }, reasons: [] });
    expect(words).toBe('Nothing wrong was found in 1 run; the gate sets no limit');
  });

  it('are absent if the suite requires nothing', () => {
    expect(resultOf([{ name: 'kv', planned: unsharded(1) }], [runOf('kv', 1)])).toEqual({
      outcome: 'pass',
      exitCode: 0,
      downtime: goodFigures.downtime,
      unsentCount: 0,
    });
  });
});

describe('coverage', () => {
  it('is measured over all runs of the entry', () => {
    const runs = [withFigures(1, { rules: ['a', 'b'] }), withFigures(2, { rules: ['b', 'c'] })];
    expect(limit(limited({ coverage: { rules: 3 } }, runs), 'coverage-rules')).toMatchObject({ state: 'met', measured: '3 rules' });
    expect(limited({ coverage: { rules: 4 } }, runs).violated).toBe('limit');
  });

  it('counts active faults, without those that were merged', () => {
    const faults = [faultReport('a'), faultReport('b', 'idle'), faultReport('c', 'merged'), faultReport('d')];
    const share = (faultsInForce: number) => limited({ coverage: { faultsInForce } }, [runOf('kv', 1, { faults })]);
    expect(limit(share(0.66), 'coverage-faults')).toMatchObject({ state: 'met', measured: '66.66 % (2 of 3 faults)' });
    expect(share(0.67).violated).toBe('limit');
    expect(limited({ coverage: { faultsInForce: 0.1 } }, [runOf('kv', 1, { faults: [] })]).outcome).toBe('inconclusive');
  });

  it('does not count faults of the majority phase, which are always active', () => {
    const faults = [faultReport('a', 'idle'), { ...faultReport('core-n3'), ofCore: true } as const];
    const result = limited({ coverage: { faultsInForce: 0.5 } }, [runOf('kv', 1, { faults })]);
    expect(limit(result, 'coverage-faults')).toMatchObject({ state: 'failed', measured: '0 % (0 of 1 fault)' });
    expect(limited({ coverage: { faultsInForce: 0.5 } }, [runOf('kv', 1, { faults: faults.slice(1) })]).outcome).toBe('inconclusive');
  });

  it('is left to merge where other shards hold the rest', () => {
    const result = limited({ coverage: { rules: 3, faultsInForce: 0.5 } }, [runOf('kv', 1)], { all: 4, here: 1 });
    expect(result.outcome).toBe('pass');
    expect(result.gate?.slice(1).map(({ state }) => state)).toEqual(['deferred', 'deferred']);
    const reached = limited({ coverage: { rules: 2 } }, [runOf('kv', 1)], { all: 4, here: 1 });
    expect(limit(reached, 'coverage-rules')?.state).toBe('met');
  });
});

describe('an expected violation', () => {
  const control = (planned = unsharded(2), checkers?: readonly string[]): GatedEntry => ({
    name: 'control',
    planned,
    expect: checkers === undefined ? {} : { checkers },
  });

  it('is not a crash of a node, unless the entry names `crashes`', () => {
    const died = violationOf('control', 1, 'crashes');
    expect(new Gate([control(unsharded(1))]).add(died).outcome).toBe('violation');
    expect(new Gate([control(unsharded(1), ['crashes'])]).add(died).outcome).toBe('pass');
    const both = { ...died, checkers: { ...died.checkers, linearizability: { verdict: 'invalid' } } } as const;
    expect(new Gate([control(unsharded(1))]).add(both).outcome).toBe('pass');
    // A violation without a failed checker: the stored run was edited.
    expect(new Gate([control(unsharded(1), ['linearizability'])]).add({ ...died, checkers: {} }).outcome).toBe('violation');
  });

  it('is not a consequence of a crash, unless the entry names it', () => {
    const dead = violationOf('control', 1, 'liveness', 'crashes');
    const result = resultOf([control(unsharded(1))], [dead]);
    expect(result.outcome).toBe('violation');
    expect(limit(result, 'expected-violation')?.note).toContain('expect: { violation: [liveness, crashes] }');
    expect(resultOf([control(unsharded(1), ['liveness', 'crashes'])], [dead]).outcome).toBe('pass');
    expect(resultOf([control(unsharded(1))], [violationOf('control', 1, 'liveness')]).outcome).toBe('pass');
  });

  it.each<[string, Partial<Finding>[], Outcome]>([
    ['a wrong answer before the crash', [{ events: [3] }], 'pass'],
    ['wrong answers before and after it', [{ events: [12] }, { events: [3] }], 'pass'],
    ['a wrong answer after it', [{ events: [3, 12] }], 'violation'],
    ['work that the dead node never did', [{ events: [3], about: { title: 'undone', isLiveness: true } }], 'violation'],
  ])('beside a crash and %s', (_, found, outcome) => {
    const invalid = (findings: Partial<Finding>[]): CheckerResult => ({
      verdict: 'invalid',
      reason: 'wrong',
      findings: findings.map((finding) => ({ rule: 'wrong', message: 'It is wrong.', ...finding })),
    });
    const results = { own: invalid(found), crashes: invalid([{ evidence: { event: 10 } }]) };
    const findings = distinctFindings(results, { system: {} as Plan['system'] });
    expect(resultOf([control(unsharded(1))], [{ ...violationOf('control', 1, 'own', 'crashes'), findings }]).outcome).toBe(outcome);
  });

  it.each<[string, string, string, Outcome]>([
    ['n1', 'n2', 'n1', 'pass'],
    ['n2', 'n1', 'n1', 'pass'],
    ['n2', 'n2', 'n1', 'violation'],
    ['n1', 'n1', 'n2', 'violation'],
  ])('beside a crash of n2, with writes at %s and %s that a read at %s misses', (first, last, reader, outcome) => {
    const call = (f: string, node: string, invoke: number) => ({ f, node, invoke, fromNs: invoke, toNs: invoke + 1, outcome: 'ok' });
    const order = [call('write', first, 1), call('write', last, 3)];
    const anomaly = { kind: 'lost-write', missed: call('write', last, 3), wrote: null };
    const evidence = { type: 'linearizability', operation: call('read', reader, 12), order, anomaly };
    const invalid = (finding: Finding): CheckerResult => ({ verdict: 'invalid', reason: 'wrong', findings: [finding] });
    const results = {
      own: invalid({ rule: 'not-linearizable', message: 'It is lost.', events: [3, 12], evidence }),
      crashes: invalid({ rule: 'node-died', message: 'It died.', evidence: { event: 10, dependents: ['n2'] } }),
    };
    const findings = distinctFindings(results, { system: {} as Plan['system'] });
    expect(resultOf([control(unsharded(1))], [{ ...violationOf('control', 1, 'own', 'crashes'), findings }]).outcome).toBe(outcome);
  });

  it('is a pass with a note if one run finds it', () => {
    const gate = new Gate([control()]);
    const runs = [runOf('control', 1), violationOf('control', 2, 'linearizability')].map((run) => gate.add(run));
    expect(runs.map(({ outcome, run }) => [outcome, run.outcome, run.expected])).toEqual([
      ['pass', 'pass', undefined],
      ['pass', 'violation', true],
    ]);
    const result = checkCampaign(
      gate,
      runs.map(({ outcome }) => outcome),
    );
    expect(result).toMatchObject({ outcome: 'pass', exitCode: 0 });
    expect(limit(result, 'expected-violation')).toMatchObject({
      state: 'met',
      measured: 'found in 1 of 2 runs',
      note: 'seed 2, by linearizability',
    });
    expect(limit(result, 'no-violation')?.state).toBe('met');
  });

  it('fails the gate if no run finds it, even if a run is inconclusive', () => {
    for (const outcome of ['pass', 'inconclusive'] as const) {
      const result = resultOf([control()], [runOf('control', 1, { outcome }), runOf('control', 2)]);
      expect(result).toMatchObject({ outcome: 'violation', violated: 'limit', exitCode: 1 });
      expect(limit(result, 'expected-violation')).toMatchObject({ state: 'failed', measured: 'found in 0 of 2 runs' });
    }
  });

  it('names the other checkers that a run of a control has failed', () => {
    const run = {
      ...violationOf('control', 4, 'crashes'),
      checkers: { crashes: { verdict: 'invalid' }, set: { verdict: 'invalid' } },
    } as const;
    expect(limit(resultOf([control(unsharded(1), ['crashes'])], [run]), 'expected-violation')?.note).toBe(
      'seed 4 had a violation by crashes, set; if the bug explains all of it, write `expect: { violation: [crashes, set] }`',
    );
  });

  it('does not hide violations of other entries or by other checkers', () => {
    const other = resultOf(
      [control(unsharded(1)), { name: 'kv', planned: unsharded(1) }],
      [violationOf('control', 1, 'x'), violationOf('kv', 1, 'x')],
    );
    expect(other).toMatchObject({ outcome: 'violation', exitCode: 1 });
    expect(limit(other, 'no-violation')).toMatchObject({ state: 'failed', measured: '1 in 2 runs', note: 'kv seed 1' });
    const entry = control(unsharded(1), ['linearizability']);
    expect(resultOf([entry], [violationOf('control', 1, 'linearizability')]).outcome).toBe('pass');
    expect(resultOf([entry], [violationOf('control', 1, 'linearizability', 'crashes')]).outcome).toBe('violation');
    expect(resultOf([entry], [violationOf('control', 1, 'crashes')]).outcome).toBe('violation');
  });

  it('is unmeasured or deferred until all runs were carried out', () => {
    expect(limit(resultOf([control()], [runOf('control', 1)]), 'expected-violation')?.state).toBe('unmeasured');
    expect(limit(resultOf([control({ all: 3, here: 1 })], [runOf('control', 1)]), 'expected-violation')?.state).toBe('deferred');
  });

  it('is unmeasured if runs were broken', () => {
    const broken = (seed: number) => runOf('control', seed, { outcome: 'broken' });
    const result = resultOf([control()], [broken(1), broken(2)]);
    expect(result).toMatchObject({ outcome: 'broken', exitCode: 255 });
    expect(limit(result, 'expected-violation')).toMatchObject({ state: 'unmeasured', note: '0 of its 2 runs were carried out' });
    expect(limit(resultOf([control()], [broken(1), runOf('control', 2)]), 'expected-violation')?.state).toBe('unmeasured');
  });

  it('does not hide a broken run', () => {
    expect(resultOf([control()], [runOf('control', 1, { outcome: 'broken' }), violationOf('control', 2, 'x')]).outcome).toBe('broken');
  });

  it('has no limits, because the speed of a system with a bug means nothing', () => {
    const result = resultOf([{ ...control(unsharded(1)), limits: { minOk: 1_000_000 } }], [violationOf('control', 1, 'x')]);
    expect(result.outcome).toBe('pass');
    expect(limit(result, 'min-ok')).toBeUndefined();
  });
});

describe('a baseline', () => {
  const baseline = { file: 'b.json', latency: 1.5, p99: 2, recovery: 2, downtime: 1.5, ok: 0.6, availabilityDuringFaults: 0.9, named: [] };
  /** Five runs of each of two seeds, whose latencies vary a little. */
  const storedRuns = [1, 2].flatMap((seed) => [10, 11, 12, 11, 10].map((latencyMs) => withFigures(seed, { latencyMs })));
  const stored = baselineOf(storedRuns, 'local');
  const compareWith = (against: typeof stored, runs: readonly RunSummary[], planned = unsharded(runs.length)) =>
    resultOf([{ name: 'kv', planned, limits: { baseline }, ...(against === undefined ? {} : { baseline: against }) }], runs);
  const compare = (...runs: readonly Partial<RunFigures>[]) =>
    compareWith(
      stored,
      runs.map((figures, i) => withFigures(i + 1, { latencyMs: 11, ...figures })),
    );

  it('is met by runs like those that it was measured from', () => {
    const result = compare({}, { latencyMs: 15 });
    expect(result.outcome).toBe('pass');
    expect(limit(result, 'baseline-latency')).toMatchObject({
      state: 'met',
      measured: '13 ms',
      note: '1.2 times as long as the baseline: 10 ms to 12 ms',
    });
  });

  it('says how many of its runs it has compared', () => {
    const noteOf = (runCount: number) => limit(compare(...Array(runCount).fill({})), 'baseline-latency')?.note;
    expect(noteOf(200)).not.toContain('measured in');
    expect(noteOf(201)).toContain('measured in 200 runs, spread evenly over all 201');
    expect(noteOf(10_001)).toContain('measured in 200 runs, spread evenly over the first 10000');
  });

  it('fails if most runs are slower than the ratio allows, but not for one slow run', () => {
    expect(compare({ latencyMs: 200 }, { latencyMs: 16 }, { latencyMs: 15 }).outcome).toBe('pass');
    const slower = compare({ latencyMs: 17 }, { latencyMs: 18 }, { latencyMs: 10 });
    expect(slower.violated).toBe('limit');
    expect(limit(slower, 'baseline-latency')).toMatchObject({ state: 'failed', measured: '17 ms', allowed: 'at most 16.5 ms' });
  });

  it('does not fail for a difference below the floor', () => {
    const quick = baselineOf(
      [1, 2, 3].map((seed) => withFigures(seed, { latencyMs: 0.5 })),
      'local',
    );
    expect(compareWith(quick, [withFigures(1, { latencyMs: 1.5 })]).outcome).toBe('pass');
    expect(compareWith(quick, [withFigures(1, { latencyMs: 1.6 })]).violated).toBe('limit');
    // 70.7 ms is more than twice the stored 33.7 ms, but the difference is below the floor.
    const recovery = (longestMs: number) => withFigures(1, { recovery: { ...goodFigures.recovery, longestMs } });
    expect(compareWith(baselineOf([recovery(33.7)], 'local'), [recovery(70.7)]).outcome).toBe('pass');
  });

  it('allows differences as large as those between its own runs', () => {
    const varied = baselineOf(
      [1, 2, 3, 4, 5].map((seed) => withFigures(seed, { okCount: seed * 100 })),
      'local',
    );
    const okOf = (okCount: number) => limit(compareWith(varied, [withFigures(1, { okCount })]), 'baseline-ok')?.state;
    expect([okOf(120), okOf(80)]).toEqual(['met', 'failed']);
  });

  it('fails a downtime that is clearly longer, and names the longest', () => {
    expect(compare(downFor(640)).outcome).toBe('pass');
    const result = compare(downFor(900), downFor(1600), downFor(100));
    expect(limit(result, 'baseline-downtime')).toMatchObject({ state: 'failed', measured: '900 ms' });
    expect(result.downtime).toMatchObject({ ms: 1600 });
  });

  it('of an earlier release only mentions the figures that it lacks', () => {
    const { downtimeMs: _, ...older } = stored ?? expect.unreachable();
    const slow = { ...downFor(9000), recovery: { ...goodFigures.recovery, longestMs: 9000 } };
    const besideLatency = compareWith(older, [withFigures(1, { ...slow, recovery: { ...slow.recovery, isBesideLatency: true } })]);
    expect(besideLatency.outcome).toBe('pass');
    expect(besideLatency.notTested).toContain('recovery and downtime against the baseline');
    expect(limit(compareWith(older, [withFigures(1, slow)]), 'baseline-recovery')?.state).toBe('failed');
  });

  it('compares a recovery beside a known crash only if there is no other, and the baseline has one', () => {
    const delayed = (othersMs: number | null) => [
      withFigures(1, { ...downFor(100), recovery: { ...goodFigures.recovery, longestMs: 9000, besideKnown: { wholeMs: 9500, othersMs } } }),
    ];
    const baseline = stored ?? expect.unreachable();
    expect(limit(compareWith(baseline, delayed(10)), 'baseline-recovery')?.state).toBe('met');
    expect(limit(compareWith(baseline, delayed(null)), 'baseline-recovery')?.state).toBe('failed');
    expect(compareWith({ ...baseline, recoveryMs: baseline.recoveryMs.map(() => null) }, delayed(null)).outcome).toBe('pass');
  });

  it('allows more time if other programs used more CPU than during the baseline', () => {
    const stateAt = (latencyMs: number, others: number) =>
      limit(compare({ latencyMs, cpu: { others, waiting: null } }), 'baseline-latency')?.state;
    expect([stateAt(20, 0), stateAt(20, 0.5), stateAt(27, 0.5)]).toEqual(['failed', 'met', 'unmeasured']);
  });

  it('applies the ratio twice if it has too few runs to show how they vary', () => {
    const once = baselineOf([withFigures(1, { latencyMs: 10 })], 'local');
    const stateOf = (latencyMs: number) => limit(compareWith(once, [withFigures(1, { latencyMs })]), 'baseline-latency')?.state;
    expect([stateOf(22), stateOf(23)]).toEqual(['met', 'failed']);
  });

  it('is unmeasured on a busy machine, even if it was measured on one', () => {
    const cpu = { others: 0.75, waiting: null };
    const starved = compare({ latencyMs: 50, cpu });
    expect(starved.outcome).toBe('inconclusive');
    expect(limit(starved, 'baseline-latency')?.note).toContain('the machine was busy: other programs used 75 % of the CPU');
    const before = baselineOf([withFigures(1, { cpu: { others: 0.7, waiting: null } })], 'local');
    expect(compareWith(before, [withFigures(1, { latencyMs: 50, cpu })]).outcome).toBe('inconclusive');
  });

  it('is unmeasured if it or the runs lack a figure', () => {
    const without = (figures: Partial<RunFigures>) => baselineOf([withFigures(1, figures)], 'local');
    const noRecovery = { recovery: { ...goodFigures.recovery, longestMs: null } };
    expect(limit(compareWith(without(noRecovery), [withFigures(1, {})]), 'baseline-recovery')?.state).toBe('unmeasured');
    expect(limit(compare({ p99Ms: null }), 'baseline-p99')?.state).toBe('unmeasured');
    expect(limit(compare({ p99Ms: null, settledCount: 99 }), 'baseline-p99')).toBeUndefined();
    const neither = compareWith(without(noRecovery), [withFigures(1, noRecovery)]);
    expect([limit(neither, 'baseline-recovery'), neither.outcome]).toEqual([undefined, 'pass']);
    // The suite names this figure, so it is required.
    const limits = { baseline: { ...baseline, named: ['recovery' as const] } };
    const entry = { name: 'kv', planned: unsharded(1), limits, baseline: without(noRecovery) };
    const named = resultOf([entry as GatedEntry], [withFigures(1, noRecovery)]);
    expect([limit(named, 'baseline-recovery')?.state, named.outcome]).toEqual(['unmeasured', 'inconclusive']);
    // No run can have fewer than 0 operations.
    expect(limit(compareWith(without({ okCount: 0 }), [withFigures(1, { okCount: 0 })]), 'baseline-ok')?.state).toBe('unmeasured');
    expect(compareWith(undefined, [withFigures(1, {})]).outcome).toBe('inconclusive');
  });

  it('is left to merge where other shards hold the rest', () => {
    expect(limit(compareWith(stored, [runOf('kv', 1)], { all: 2, here: 1 }), 'baseline-ok')?.state).toBe('deferred');
  });
});
