/** Which seeds of a search have scenarios. The shares are fixed, so the run of a seed never depends on the results of others. */

import { fixedNodesOf, type ResolvedSystem, type WorldName, worldNamed } from '../../core/index.ts';

/**
 * - `real`: a cluster takes seconds to start, so most runs have many scenarios in a row.
 * - `real-with-long`: the same, but some seeds have one scenario that needs a whole run, if the system can have it.
 * - `whole-runs`: a simulated default run costs as much as twenty swarm runs, so it gets few of the seeds.
 * - `single-scenarios`: one scenario costs about as much as two swarm runs, so it gets more of them.
 */
export type SeedShares = 'real' | 'real-with-long' | 'whole-runs' | 'single-scenarios';

/** With single scenarios, one in this many seeds has one. */
const SINGLE_SCENARIO_PERIOD = 2;

/**
 * The seeds of `real-with-long` in the order of a search, by their remainder. Ten minutes have room for about three of them after the
 * default run. Those without a scenario are one of each kind of `real`, and the first of them has all other scenarios.
 */
const LONG_CYCLE: readonly { readonly remainder: number; readonly scenario?: string }[] = [
  { remainder: 1, scenario: 'overlapping-tasks' },
  { remainder: 2, scenario: 'file-points' },
  { remainder: 4 },
  { remainder: 5 },
  { remainder: 3 },
  { remainder: 0, scenario: 'file-points' },
];

const FOLLOW_UP_CYCLES = 100_000;

/** An application has no cluster to vary, and most of its scenarios need the links that a whole run has seen. */
export function seedSharesOf(system: ResolvedSystem, world: WorldName): SeedShares {
  const isCluster = fixedNodesOf(system) === undefined;
  if (worldNamed(world).realProcesses) return isCluster ? 'real-with-long' : 'real';
  return isCluster ? 'single-scenarios' : 'whole-runs';
}

/** The scenario that fills the run of this seed. If the system cannot have it, a search skips the seed, whose plan is then that of `real`. */
export function longScenarioOf(seed: number, shares: SeedShares): string | undefined {
  if (shares !== 'real-with-long') return undefined;
  return LONG_CYCLE.find(({ remainder }) => remainder === seed % LONG_CYCLE.length)?.scenario;
}

/** With `real-with-long`: a seed that has the same scenario, and that the search will not reach by itself. */
export function laterSeedOfSameKind(seed: number): number {
  return seed + LONG_CYCLE.length * FOLLOW_UP_CYCLES;
}

export function isSeedOfScenarios(seed: number, shares: SeedShares): boolean {
  switch (shares) {
    case 'real':
    case 'real-with-long':
      return seed % 3 !== 0;
    case 'whole-runs':
      return seed % 5 === 0;
    case 'single-scenarios':
      return seed % SINGLE_SCENARIO_PERIOD === 0;
  }
}

/** Whether the seed may have any scenario, and every fault of the system. Of the seeds with whole runs, half do. */
export function isSeedOfAllScenarios(seed: number, shares: SeedShares): boolean {
  switch (shares) {
    case 'real':
    case 'real-with-long':
      return seed % 3 === 1;
    case 'whole-runs':
      return seed % 10 === 0;
    case 'single-scenarios':
      return isSeedOfScenarios(seed, shares);
  }
}

/** The position of a seed among those with a single scenario. */
export function singleScenarioNumber(seed: number): number {
  return Math.floor(seed / SINGLE_SCENARIO_PERIOD);
}

/**
 * The seed for this round of a search, from 1. The search has begun with a default run. So among whole runs, the next seed with all
 * scenarios comes first, and the others follow in their order.
 */
export function deepSeedOf(firstSeed: number, round: number, shares: SeedShares): number {
  if (shares === 'single-scenarios') return firstSeed + round;
  if (shares === 'real-with-long') {
    const { length } = LONG_CYCLE;
    const cycle = Math.floor(firstSeed / length) + Math.ceil(round / length);
    return cycle * length + (LONG_CYCLE[(round - 1) % length]?.remainder ?? 0);
  }
  let distance = 1;
  while (!isSeedOfAllScenarios(firstSeed + distance, shares)) distance += 1;
  if (round === 1) return firstSeed + distance;
  return firstSeed + (round <= distance ? round - 1 : round);
}
