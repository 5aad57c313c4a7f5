/** The search for a scenario on real processes, against models of a system in which each repeat fails by chance. */
import { expect, it } from 'vitest';
import { drawUnit, type Plan } from '../../core/index.ts';
import type { FailedRun } from './repeated-search.ts';
import { searchScenarios } from './scenario-search.ts';
import { aFinding, historyOf, nemesis, phase, smallPlan } from './test-plans.ts';

const REPEAT_MS = 2000;
const USUAL_MS = 4 * REPEAT_MS;
const plans = ['a', 'b', 'c'].map((name): Plan => ({ ...smallPlan, name, phases: { ...smallPlan.phases, safetyMs: USUAL_MS } }));

interface Model {
  /** By the name of the plan: the chance that one repeat fails. */
  readonly chances: Readonly<Record<string, number>>;
  readonly seed?: number;
  readonly endsAtViolation?: boolean;
  readonly countUntilMs?: number;
  readonly loadMaxMs?: number;
  /** Whether the run with this number, from 1, has only another finding of the original run. */
  readonly isAside?: (name: string, number: number) => boolean;
}

async function search({
  chances,
  seed = 1,
  endsAtViolation = false,
  countUntilMs = Number.POSITIVE_INFINITY,
  isAside,
  loadMaxMs = Number.POSITIVE_INFINITY,
}: Model) {
  let nowMs = 0;
  const tried: string[] = [];
  const kept = new Set<object>();
  const best = await searchScenarios<FailedRun & { isLate: boolean }>({
    plans,
    loadMaxMs,
    countUntilMs,
    async runPlan({ name, phases }) {
      tried.push(name);
      const repeats = Array.from({ length: phases.safetyMs / REPEAT_MS }, (_, i) => drawUnit(seed, 'fails', tried.length, i));
      const index = repeats.findIndex((drawn) => drawn < (chances[name] ?? 0));
      const loadMs = endsAtViolation && index !== -1 ? (index + 1) * REPEAT_MS : phases.safetyMs;
      nowMs += loadMs;
      if (index === -1) return 'missed';
      const history = historyOf(phase('safety', 0), nemesis('fault-end', loadMs, { id: 'f1' }));
      const aside = isAside?.(name, tried.length) === true ? { isAside: true as const } : {};
      const run = { finding: aFinding, history, isLate: index >= repeats.length / 2, ...aside };
      kept.add(run);
      return run;
    },
    isLate: (run) => run.isLate,
    discard: (run) => expect(kept.delete(run)).toBe(true),
    now: () => nowMs,
    progress: () => {},
    missed: () => {},
  });
  expect([...kept]).toEqual(best === undefined ? [] : [best.run]);
  return { best, tried };
}

it('keeps the first scenario that always fails, and tries no other', async () => {
  const { best, tried } = await search({ chances: { b: 1, c: 1 } });
  expect(best).toMatchObject({ plan: plans[1], fails: { count: 10, of: 10 } });
  expect(new Set(tried)).toEqual(new Set(['a', 'b']));
});

it('counts at least three runs, and otherwise only while there is time', async () => {
  expect((await search({ chances: { a: 1 }, countUntilMs: 0 })).best?.fails).toEqual({ count: 3, of: 3 });
  expect((await search({ chances: { a: 1 }, countUntilMs: 5.5 * USUAL_MS })).best?.fails).toEqual({ count: 5, of: 5 });
});

it('gives a plan more repeats if its violation ends them', async () => {
  const { best, tried } = await search({ chances: { a: 1 }, endsAtViolation: true });
  expect(best?.plan.phases.safetyMs).toBe(3 * USUAL_MS);
  expect(tried).toHaveLength(10);
});

it('repeats a scenario that fails by chance until its test is dependable', async () => {
  const chance = 0.3;
  const seeds = Array.from({ length: 50 }, (_, i) => i + 1);
  const results = await Promise.all(seeds.map((seed) => search({ chances: { a: chance }, seed, countUntilMs: 12 * USUAL_MS })));
  const chancesOfRuns = results.map(({ best }) => 1 - (1 - chance) ** ((best?.plan.phases.safetyMs ?? 0) / REPEAT_MS));
  expect(chancesOfRuns.filter((each) => each > 0.98).length).toBeGreaterThanOrEqual(48);
});

it('counts a run that another finding has ended, but keeps one with the failure itself', async () => {
  const { best } = await search({ chances: { a: 1 }, isAside: (_, number) => number !== 2 });
  expect(best?.fails).toEqual({ count: 10, of: 10 });
  expect(best?.run).not.toHaveProperty('isAside');
});

it('does not take a scenario that shows only another finding', async () => {
  const { best } = await search({ chances: { a: 1, b: 1 }, isAside: (name) => name === 'a' });
  expect(best?.plan.name).toBe('b');
});

it('returns nothing if no scenario fails', async () => {
  expect(await search({ chances: {} })).toEqual({ best: undefined, tried: ['a', 'b', 'a', 'c'] });
});

it('lengthens no plan beyond the load of the given run', async () => {
  const loadMaxMs = USUAL_MS + REPEAT_MS;
  for (let seed = 1; seed <= 20; seed += 1) {
    const { best } = await search({ chances: { a: 0.3 }, seed, endsAtViolation: true, loadMaxMs });
    expect(best?.plan.phases.safetyMs ?? 0).toBeLessThanOrEqual(loadMaxMs);
  }
});
