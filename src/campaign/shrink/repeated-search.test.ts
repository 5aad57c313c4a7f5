/** The search for real processes, against models of a system whose runs fail by chance. */
import { describe, expect, it } from 'vitest';
import { drawUnit, type FaultStep, type Plan } from '../../core/index.ts';
import { aFinding, historyOf, nemesis, phase, smallPlan } from '../test-support/plans.ts';
import { withoutIdleTime } from './real-reductions.ts';
import { RepeatedSearch } from './repeated-search.ts';
import { timelineOf } from './search.ts';

const kinds = ['pause', 'kill', 'power-cut'] as const;
const step = (i: number, atMs = 1500 + 2500 * i, forMs = 1200) =>
  ({ id: `f${i}`, kind: kinds[i % 3], target: `n${1 + (i % 5)}`, when: { atMs }, forMs }) as FaultStep;
const { script: _script, ...load } = smallPlan.load;
const original: Plan = {
  ...smallPlan,
  world: 'local',
  load,
  phases: { ...smallPlan.phases, safetyMs: 32_000 },
  faults: Array.from({ length: 12 }, (_, i) => step(i)),
};
const ids = (plan: Plan) => plan.faults.map(({ id }) => id);

type Conditions = { budgetMs?: number; interruptAfter?: number; foundAtMs?: number };

/** A run takes as long as its plan, and 3 s more. */
async function shrink(
  seed: number,
  chanceOf: (plan: Plan) => number,
  { budgetMs = 3_600_000, interruptAfter = Infinity, foundAtMs }: Conditions = {},
) {
  let now = 0;
  let runs = 0;
  const kept = new Set<object>();
  const outcomes = new Map<Plan, boolean[]>([[original, [true]]]);
  const failed = (plan: Plan) => {
    const begins = plan.faults.map(({ id, when }) => nemesis('fault-begin', 'atMs' in when ? when.atMs : 0, { id }));
    const events = historyOf(phase('safety', 0), ...begins, ...(foundAtMs === undefined ? [] : [phase('found', foundAtMs)]));
    const run = { finding: { ...aFinding, ...(foundAtMs !== undefined && { events: [events.length - 1] }) }, history: events };
    kept.add(run);
    return run;
  };
  const search = new RepeatedSearch(
    { plan: original, run: failed(original), fails: { count: 1, of: 1 } },
    {
      async runPlan(plan) {
        if (runs >= interruptAfter || now >= budgetMs) return 'not-run';
        runs += 1;
        now += plan.phases.safetyMs + 3000;
        const fails = drawUnit(seed, 'fails', runs) < chanceOf(plan);
        outcomes.set(plan, [...(outcomes.get(plan) ?? []), fails]);
        return fails ? failed(plan) : 'missed';
      },
      discard: (run) => expect(kept.delete(run)).toBe(true),
      timing: { roundMs: 100, failoverMs: [1000, 2000] },
      withRoles: (plan) => plan,
      budgetMs,
      now: () => now,
      interrupted: () => runs >= interruptAfter,
      progress: () => {},
    },
  );
  const { best, end } = await search.shrink();
  // Whatever happened: the count is true, and only the run of the result is left.
  const seen = outcomes.get(best.plan) ?? [];
  expect(best.fails).toEqual({ count: seen.filter(Boolean).length, of: seen.length });
  expect([...kept]).toEqual([best.run]);
  return { ...best, end, tried: [...outcomes.keys()].slice(1) };
}

const seeds = Array.from({ length: 30 }, (_, i) => i + 1);
const needs =
  (chance: number, ...needed: string[]) =>
  (plan: Plan) =>
    needed.every((id) => ids(plan).includes(id)) ? chance : 0;

describe('a search with repeated trials', () => {
  it('keeps the two faults that a certain failure needs, and removes time, clients and keys', async () => {
    const { plan, fails, end } = await shrink(1, needs(1, 'f2', 'f7'));
    expect({ faults: ids(plan), fails, end }).toEqual({ faults: ['f2', 'f7'], fails: { count: 10, of: 10 }, end: 'minimal' });
    expect([plan.phases.safetyMs, plan.load.concurrency, plan.workload.keyCount]).toEqual([5400, 1, 1]);
  });

  it('first drops the faults after the finding, and then tries none at all', async () => {
    const { tried } = await shrink(1, needs(1, 'f1'), { foundAtMs: 7000 });
    expect(tried.slice(0, 2).map(ids)).toEqual([['f0', 'f1', 'f2'], []]);
  });

  it('replaces many short faults by a long one', async () => {
    const downMs = (plan: Plan) => plan.faults.reduce((ms, { forMs = 0 }) => ms + forMs, 0);
    const { plan } = await shrink(1, (each) => (downMs(each) >= 3000 ? 1 : 0));
    expect(plan.faults).toMatchObject([{ forMs: 3000 }]);
  });

  it('removes all faults and most of the time if the failure needs none', async () => {
    const { plan } = await shrink(1, () => 1);
    expect([plan.faults, plan.phases.safetyMs]).toEqual([[], 1500]);
  });

  it('keeps the clients without which the failure is a matter of luck', async () => {
    const results = await Promise.all(seeds.map((seed) => shrink(seed, (plan) => needs(plan.load.concurrency < 5 ? 0.4 : 1, 'f3')(plan))));
    expect(results.map(({ plan }) => [ids(plan), plan.load.concurrency])).toEqual(seeds.map(() => [['f3'], 5]));
  });

  it('returns a smaller plan that it has given up if the larger one fails less often', async () => {
    const runCounts = new Map<Plan, number>();
    // Both pass the runs that accept a plan. Then the smallest misses twice, and each other one goes on missing.
    const chanceOf = (plan: Plan): number => {
      const count = (runCounts.get(plan) ?? 0) + 1;
      runCounts.set(plan, count);
      const hasMissed = count > 5 && (plan.load.concurrency > 1 || count <= 7);
      return needs(hasMissed ? 0 : 1, 'f3')(plan);
    };
    const { plan, fails } = await shrink(1, chanceOf);
    expect({ clients: plan.load.concurrency, fails }).toEqual({ clients: 1, fails: { count: 8, of: 10 } });
  });

  it('shrinks a rare failure too', async () => {
    const results = await Promise.all(seeds.map((seed) => shrink(seed, needs(0.4, 'f5'), { budgetMs: 4 * 3_600_000 })));
    const sizes = results.map(({ plan }) => plan.faults.length).sort((a, b) => a - b);
    expect(sizes[seeds.length / 2]).toBe(1);
  });

  it('returns a plan that has failed, whenever it is interrupted', async () => {
    for (const interruptAfter of seeds) {
      const { plan, end } = await shrink(1, needs(1, 'f2', 'f7'), { interruptAfter });
      expect(end).toBe('interrupted');
      expect(ids(plan)).toEqual(expect.arrayContaining(['f2', 'f7']));
    }
  });

  it('leaves time to count the failures of the result', async () => {
    const { end, fails } = await shrink(1, needs(1, 'f2', 'f7'), { budgetMs: 400_000 });
    expect(end).toBe('budget');
    expect(fails.of).toBeGreaterThan(3);
  });
});

it('shortens only the times without a fault', () => {
  const plan = { ...original, faults: [step(0, 5000, 4000), step(1, 6000, 1000), step(2, 9500, 500), step(3, 20_000, 2000)] };
  const shorter = withoutIdleTime(plan, timelineOf([]));
  expect(shorter.faults).toEqual([step(0, 1000, 4000), step(1, 2000, 1000), step(2, 5500, 500), step(3, 7000, 2000)]);
  expect(shorter.phases.safetyMs).toBe(10_000);
});
