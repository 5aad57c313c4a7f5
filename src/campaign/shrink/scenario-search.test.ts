/** The search for a scenario on real processes, against models of a system in which each repeat fails by chance. */
import { expect, it } from 'vitest';
import { drawUnit, type Plan } from '../../core/index.ts';
import { aFinding, historyOf, nemesis, phase, smallPlan } from '../test-support/plans.ts';
import type { FailedRun } from './repeated-search.ts';
import { searchScenarios } from './scenario-search.ts';

const REPEAT_MS = 2000;
const USUAL_MS = 4 * REPEAT_MS;
const plans = ['a', 'b', 'c'].map((name): Plan => ({ ...smallPlan, name, phases: { ...smallPlan.phases, safetyMs: USUAL_MS } }));

interface Model {
  /** By the name of the plan: the chance that one repeat fails. */
  readonly chances: Readonly<Record<string, number>>;
  readonly seed?: number;
  /** The number of the run, from 1, in which only the last repeat fails. */
  readonly lateRun?: number;
  /** The number of a run in which no repeat fails. */
  readonly missingRun?: number;
  readonly endsAtViolation?: boolean;
  readonly loadMaxMs?: number;
  /** Whether the run with this number, from 1, has only another finding of the original run. */
  readonly isAside?: (name: string, number: number) => boolean;
}

async function search({
  chances,
  seed = 1,
  lateRun,
  missingRun,
  endsAtViolation = false,
  isAside,
  loadMaxMs = Number.POSITIVE_INFINITY,
}: Model) {
  const tried: string[] = [];
  const missed: [missed: string, best: string | undefined][] = [];
  const kept = new Set<object>();
  const best = await searchScenarios<FailedRun & { isLate: boolean; safetyMs: number }>({
    plans,
    loadMaxMs,
    async runPlan({ name, phases }) {
      tried.push(name);
      const repeats = Array.from({ length: phases.safetyMs / REPEAT_MS }, (_, i) => drawUnit(seed, 'fails', tried.length, i));
      const index = tried.length === lateRun ? repeats.length - 1 : repeats.findIndex((drawn) => drawn < (chances[name] ?? 0));
      const loadMs = endsAtViolation && index !== -1 ? (index + 1) * REPEAT_MS : phases.safetyMs;
      if (index === -1 || tried.length === missingRun) return 'missed';
      const history = historyOf(phase('safety', 0), nemesis('fault-end', loadMs, { id: 'f1' }));
      const aside = isAside?.(name, tried.length) === true ? { isAside: true as const } : {};
      const run = { finding: aFinding, history, isLate: index >= repeats.length / 4, safetyMs: phases.safetyMs, ...aside };
      kept.add(run);
      return run;
    },
    isLate: (run) => run.isLate,
    discard: (run) => expect(kept.delete(run)).toBe(true),
    progress: () => {},
    missed: (plan, best) => missed.push([plan.name, best?.plan.name]),
  });
  expect([...kept]).toEqual(best === undefined ? [] : [best.run]);
  return { best, tried, missed };
}

it('keeps the first scenario that always fails, and tries no other', async () => {
  const { best, tried } = await search({ chances: { b: 1, c: 1 } });
  expect(best).toMatchObject({ plan: plans[1], fails: { count: 3, of: 3 } });
  expect(new Set(tried)).toEqual(new Set(['a', 'b']));
});

it('ends when the first scenario has failed, and two further runs gain nothing', async () => {
  const { best, tried } = await search({ chances: { a: 1, b: 1 } });
  expect(best).toMatchObject({ plan: plans[0], fails: { count: 3, of: 3 } });
  expect(tried).toEqual(['a', 'a', 'a']);
});

it.each([
  [1, 3],
  [2, 3],
  [3, 4],
])('gives a plan more repeats if run %i fails late, and keeps a run of that plan', async (lateRun, runCount) => {
  const { best } = await search({ chances: { a: 1 }, lateRun });
  expect(best).toMatchObject({ run: { safetyMs: 3 * USUAL_MS }, fails: { count: runCount, of: runCount } });
});

it('counts ten runs of a plan that misses now and then, and names it after each miss of another', async () => {
  const { best, missed } = await search({ chances: { a: 1 }, missingRun: 2, loadMaxMs: USUAL_MS });
  expect(best?.fails).toEqual({ count: 9, of: 10 });
  expect(missed.at(-1)).toEqual(['c', 'a']);
});

it('gives a plan more repeats if its violation ends them', async () => {
  const { best, tried } = await search({ chances: { a: 1 }, endsAtViolation: true });
  expect(best?.plan.phases.safetyMs).toBe(3 * USUAL_MS);
  expect(tried).toHaveLength(3);
});

it('repeats a scenario that fails by chance until its test is dependable', async () => {
  const chance = 0.3;
  const seeds = Array.from({ length: 50 }, (_, i) => i + 1);
  const results = await Promise.all(seeds.map((seed) => search({ chances: { a: chance }, seed })));
  const chancesOfRuns = results.map(({ best }) => 1 - (1 - chance) ** ((best?.plan.phases.safetyMs ?? 0) / REPEAT_MS));
  expect(chancesOfRuns.filter((each) => each > 0.98).length).toBeGreaterThanOrEqual(48);
});

it('counts a run that another finding has ended, but keeps one with the failure itself', async () => {
  const { best } = await search({ chances: { a: 1 }, isAside: (_, number) => number !== 2 });
  expect(best?.fails).toEqual({ count: 3, of: 3 });
  expect(best?.run).not.toHaveProperty('isAside');
});

it('goes on until a run of the longer plan has the failure itself', async () => {
  const { best } = await search({ chances: { a: 1 }, endsAtViolation: true, isAside: (_, number) => number > 1 && number < 5 });
  expect(best).toMatchObject({ run: { safetyMs: 3 * USUAL_MS }, fails: { count: 5, of: 5 } });
});

it('does not take a scenario that shows only another finding', async () => {
  const { best } = await search({ chances: { a: 1, b: 1 }, isAside: (name) => name === 'a' });
  expect(best?.plan.name).toBe('b');
});

it('returns nothing if no scenario fails', async () => {
  expect(await search({ chances: {} })).toMatchObject({ best: undefined, tried: ['a', 'b', 'a', 'c'] });
});

it('lengthens no plan beyond the load of the given run', async () => {
  const loadMaxMs = USUAL_MS + REPEAT_MS;
  for (let seed = 1; seed <= 20; seed += 1) {
    const { best } = await search({ chances: { a: 0.3 }, seed, endsAtViolation: true, loadMaxMs });
    expect(best?.plan.phases.safetyMs ?? 0).toBeLessThanOrEqual(loadMaxMs);
  }
});
