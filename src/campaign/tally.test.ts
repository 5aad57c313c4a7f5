import { describe, expect, it } from 'vitest';
import type { SeedResult } from './sim/seed-runner.ts';
import { CampaignTally, KIND_CAMPAIGN_SEEDS_MIN, KIND_PLANNED_SEEDS_MIN, rulesOfSim } from './tally.ts';
import { faultOf, seedOf } from './test-support/seeds.ts';

function tallyOf(results: readonly SeedResult[]): CampaignTally {
  const tally = new CampaignTally(rulesOfSim);
  for (const { run, failure } of results) tally.add({ run, outcome: run.outcome }, failure);
  return tally;
}

function seeds(count: number, make: (seed: number) => SeedResult): SeedResult[] {
  return Array.from({ length: count }, (_, i) => make(i + 1));
}

const vacuousUpTo =
  (vacuous: number) =>
  (seed: number): SeedResult =>
    seed <= vacuous ? seedOf(seed, 'inconclusive', { vacuous: true }) : seedOf(seed, 'pass');

describe('a campaign', () => {
  it.each([
    ['passes if all seeds pass', ['pass', 'pass'], 'pass'],
    ['is inconclusive for one inconclusive seed', ['pass', 'inconclusive'], 'inconclusive'],
    ['is broken for one broken seed', ['inconclusive', 'broken', 'pass'], 'broken'],
    ['is a violation for one violation, whatever the others', ['broken', 'violation', 'inconclusive'], 'violation'],
    ['of no seeds passes', [], 'pass'],
  ] as const)('%s', (_, outcomes, expected) => {
    expect(tallyOf(outcomes.map((outcome, i) => seedOf(i + 1, outcome))).result(0).outcome).toBe(expected);
  });

  it('passes with up to 5 % of vacuous seeds', () => {
    expect(tallyOf(seeds(100, vacuousUpTo(5))).result(0)).toEqual({ outcome: 'pass', reasons: [] });
    const over = tallyOf(seeds(100, vacuousUpTo(6))).result(0);
    expect(over.outcome).toBe('inconclusive');
    expect(over.reasons.join()).toContain('6 of 100 seeds are vacuous');
  });

  it('does not let vacuous seeds hide a violation', () => {
    const results = [...seeds(99, vacuousUpTo(50)), seedOf(100, 'violation')];
    expect(tallyOf(results).result(0).outcome).toBe('violation');
  });

  it('names a few vacuous seeds, each with the shortest reason', () => {
    const reasons = ['fault f1 (kill) never became active: "busy; try later"', '3 of 4 faults met no traffic'];
    const reason = `the run proves nothing: ${reasons.join('; ')}`;
    const run = {
      ...seedOf(3, 'inconclusive', { vacuous: true }).run,
      checkers: { vacuity: { verdict: 'unknown', reason, reasons } },
    } as const;
    expect(tallyOf([seedOf(1, 'pass'), { ...seedOf(3, 'inconclusive'), run }]).vacuous).toEqual([
      { seed: 3, reason: '3 of 4 faults met no traffic' },
    ]);
    expect(tallyOf(seeds(9, vacuousUpTo(9))).vacuous.map(({ seed }) => seed)).toEqual([1, 2, 3, 4, 5]);
  });

  it('counts violations, and names why seeds are inconclusive', () => {
    const tally = tallyOf([seedOf(1, 'pass'), seedOf(2, 'inconclusive'), seedOf(3, 'violation'), seedOf(4, 'violation')]);
    expect(tally.violationCount).toBe(2);
    expect(tally.result(0).reasons.join()).toContain('seed 2');
  });

  it('is inconclusive if an interrupt left seeds out', () => {
    const result = tallyOf([seedOf(1, 'pass')]).result(9);
    expect(result.outcome).toBe('inconclusive');
    expect(result.reasons.join()).toContain('9 seeds were not run');
  });

  it('lists a few of many failures and counts the rest', () => {
    const failure = { code: 'x', message: 'gone' };
    const { reasons } = tallyOf(seeds(30, (seed) => seedOf(seed, 'broken', { failure }))).result(0);
    expect(reasons).toHaveLength(6);
    expect(reasons.at(-1)).toContain('25 more seeds are broken');
  });
});

describe('a kind of fault that never took effect', () => {
  const many = KIND_CAMPAIGN_SEEDS_MIN;
  const withFault = (state: Parameters<typeof faultOf>[1], planned: number) => (seed: number) =>
    seedOf(seed, 'pass', { faults: seed <= planned ? [faultOf('bit-rot', state)] : [faultOf('kill', 'in-force')] });

  it('makes a long campaign inconclusive, with its name as the reason', () => {
    const { outcome, reasons } = tallyOf(seeds(many, withFault('idle', many / 2))).result(0);
    expect(outcome).toBe('inconclusive');
    expect(reasons.join()).toContain('no bit-rot fault ever took effect');
  });

  it.each([
    ['was active once', seeds(many, (seed) => withFault(seed === 7 ? 'in-force' : 'idle', many / 2)(seed))],
    ['was hardly ever planned', seeds(many, withFault('idle', KIND_PLANNED_SEEDS_MIN - 1))],
    ['had only a short campaign', seeds(many - 1, withFault('idle', many / 2))],
  ])('does not count if it %s', (_, results) => {
    expect(tallyOf(results).result(0).outcome).toBe('pass');
  });

  it('is counted by state, once for each seed', () => {
    const faults = [faultOf('kill', 'in-force'), faultOf('kill', 'merged'), faultOf('drop', 'idle'), faultOf('kill', 'missing')];
    expect(tallyOf([seedOf(1, 'pass', { faults })]).faults()).toEqual([
      { kind: 'drop', seeds: 1, inForce: 0, idle: 1, merged: 0, missing: 0 },
      { kind: 'kill', seeds: 1, inForce: 1, idle: 0, merged: 1, missing: 1 },
    ]);
  });
});
