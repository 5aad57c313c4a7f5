/**
 * Draws the plan of a seed for the simulation. `random` uses the entry unchanged. `swarm` draws nearly every setting that the user has not
 * fixed (see `kept.ts`). `pct` is a swarm plan whose links have priorities, and `deep.ts` explains `deep`.
 * The plan is complete: during the run, only values keyed by its
 * seed are drawn. No draw depends on the planted bug.
 */

import { lateCopiesMsOf, type Plan, type RunFigures, type Systems, sequenceOf, type WorldName } from '../../core/index.ts';
import { builtInSystems, type Expansion, resolvePlan } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { drawDeepPlan } from './deep.ts';
import { unhurried } from './draw-cluster.ts';
import { type Fixed, keptSettings } from './kept.ts';
import { randomPlan } from './random-plan.ts';
import { isSeedOfScenarios } from './seed-shares.ts';
import { swarmPlan } from './swarm-plan.ts';

/** The strategies, as named on the command line. */
export type ExploreStrategy = 'random' | 'swarm' | 'pct' | 'deep';

/** How the seeds of one entry are divided among strategies. */
export interface SeedStrategies {
  readonly usual: ExploreStrategy;
  /** For the seeds that `deep` gives to the scenarios. Default: `usual`. */
  readonly ofScenarios?: ExploreStrategy;
  /** Each of those seeds has one scenario. Default: it has a whole run. */
  readonly hasSingleScenarios?: true;
  /** This seed runs the entry unchanged. */
  readonly plainSeed?: number;
}

export function strategyOfSeed(strategies: SeedStrategies, seed: number): ExploreStrategy {
  const { usual, ofScenarios = usual, hasSingleScenarios, plainSeed } = strategies;
  if (seed === plainSeed) return 'random';
  return isSeedOfScenarios(seed, hasSingleScenarios ? 'single-scenarios' : 'whole-runs') ? ofScenarios : usual;
}

/** What a seed has drawn beyond the entry, for whose own settings the limits of a gate are written. */
export function variationOf(plan: Plan, entry: SuiteEntry): NonNullable<RunFigures['varied']> {
  const hasOtherLoad = sequenceOf(plan)?.askedBy === 'search' || (plan.swarmKinds !== undefined && leavesLoadOpen(entry));
  return { hasOtherLoad, lateCopiesMs: lateCopiesMsOf(plan) };
}

function leavesLoadOpen({ load, phases, open = [] }: SuiteEntry): boolean {
  const stated = [load.ratePerSecond, load.concurrency, phases.safetyMs];
  return stated.includes(undefined) || open.includes('timeLimit') || open.includes('faults');
}

/** A swarm plan for real processes: it has only faults that are possible there. Throws like `drawPlan`. */
export function drawLocalPlan(
  entry: SuiteEntry,
  seed: number,
  fixed: Fixed = {},
  systems: Systems = builtInSystems,
  world: WorldName = 'local',
): Expansion {
  return resolvePlan(swarmPlan(entry, seed, 'swarm', unhurried(keptSettings(entry, fixed), entry, seed, systems), systems, world), systems);
}

/** Throws `FaultlineError` if the entry names something unknown, or a system that cannot be simulated. */
export function drawPlan(
  entry: SuiteEntry,
  seed: number,
  strategy: ExploreStrategy,
  fixed: Fixed = {},
  systems: Systems = builtInSystems,
): Expansion {
  const own = keptSettings(entry, fixed);
  const kept = own.isMovable ? unhurried(own, entry, seed, systems) : own;
  switch (strategy) {
    case 'random':
      return resolvePlan(randomPlan(entry, seed, kept, systems), systems);
    case 'swarm':
    case 'pct':
      return resolvePlan(swarmPlan(entry, seed, strategy, kept, systems, 'simulated'), systems);
    case 'deep':
      return drawDeepPlan(entry, seed, fixed, systems, 'simulated');
  }
}
