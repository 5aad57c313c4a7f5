import { expect, it } from 'vitest';
import type { BugTable } from '../core/index.ts';
import { builtInSystems } from '../run/plan/systems.ts';
import { findSlowerBugs } from './bug-search.ts';
import { searchSeeds, type Trial } from './sim/seed-search.ts';
import { openBackwardsPool, seedOf, smallEntry } from './test-support/seeds.ts';
import type { SeedPool } from './workers/thread.ts';

const options = {
  ...({ systems: builtInSystems, strategy: 'swarm', trials: 2, seedsMax: 2, jobs: 2, openPool: openBackwardsPool } as const),
  signal: new AbortController().signal,
  ran: () => {},
};

it('a search ends at the first violation, and the nodes without a bug run the same seeds', async () => {
  const ended: Trial[] = [];
  const planted = [smallEntry('stale-read'), smallEntry('longer-log-wins')];
  const result = await searchSeeds({ ...options, planted, controls: [smallEntry()], ended: (trial) => ended.push(trial) });
  expect(result).toEqual({ controlSeeds: 4 });
  expect(ended.map(({ bug, seeds, found }) => [bug, seeds, found?.seed]).sort()).toEqual([
    [0, 1, 1],
    [0, 1, 3],
    [1, 2, undefined],
    [1, 2, undefined],
  ]);
});

it('with repetitions, a search goes on until a plan shows the bug with nearly every seed', async () => {
  const earliest = { checker: 'liveness', rule: 'stuck', unnoticed: true };
  /** By seed: how often the bug was seen again. */
  const again = [0, 3, 7, 5, 9, 10];
  const openPool = (): SeedPool => ({
    run: async ({ seed }) => seedOf(seed, 'violation', { earliest, again: again[seed] ?? 0 }),
    limit: () => {},
    close: async () => {},
  });
  const bestOf = async (seedsMax: number): Promise<(number | undefined)[][]> => {
    const trials: Trial[] = [];
    const request = { planted: [smallEntry('stale-read')], controls: [], trials: 1, seedsMax, repeats: 10, openPool };
    await searchSeeds({ ...options, ...request, ended: (trial) => trials.push(trial) });
    return trials.map(({ seeds, found }) => [seeds, found?.seed, found?.again]);
  };
  expect(await bestOf(5)).toEqual([[4, 4, 9]]);
  expect(await bestOf(3)).toEqual([[3, 2, 7]]);
});

it('a search ends if the nodes fail without a bug', async () => {
  const entries = { planted: [smallEntry('stale-read')], controls: [smallEntry('stale-read')] };
  const { failedControl } = await searchSeeds({ ...options, ...entries, ended: () => {} });
  expect(failedControl).toMatchObject({ control: 0, run: { outcome: 'violation' } });
});

it('a bug is slower if it takes ten times as many seeds as before, and more than luck explains', () => {
  const tableOf = (seeds: number | undefined, seedsMax = 500): BugTable => ({
    format: 1,
    build: '',
    startedAt: '',
    seedsMax,
    secondsMax: 60,
    searches: [{ world: 'simulated', strategy: 'swarm', controlSeeds: 10 }],
    bugs: [
      {
        system: 'raft',
        name: 'b',
        description: '',
        source: '',
        foundBy: [],
        results: [{ trials: 1, found: seeds === undefined ? 0 : 1, broken: 0, ...(seeds === undefined ? {} : { seeds, seconds: 1 }) }],
      },
    ],
  });
  expect(findSlowerBugs(tableOf(50), tableOf(1))).toEqual([]);
  expect(findSlowerBugs(tableOf(51), tableOf(1))).toEqual(['b (swarm) takes 51 seeds; it took 1 seed before']);
  expect(findSlowerBugs(tableOf(400), tableOf(40))).toEqual([]);
  expect(findSlowerBugs(tableOf(undefined), tableOf(40))).toHaveLength(1);
  expect(findSlowerBugs(tableOf(undefined, 30), tableOf(40))).toEqual([]);
  expect(findSlowerBugs({ ...tableOf(1), bugs: [] }, tableOf(1))).toBeUndefined();
});
