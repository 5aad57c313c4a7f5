/** Which plans to try: draws the plan of a seed, by a strategy. */

export { possibleRandomFaults } from '../../nemesis/index.ts';
export { drawDeepPlan } from './deep.ts';
export { drawLocalPlan, drawPlan, type ExploreStrategy, type SeedStrategies, strategyOfSeed, variationOf } from './draw-plan.ts';
export type { Fixed } from './kept.ts';
export { deepSeedOf, laterSeedOfSameKind, longScenarioOf, type SeedShares, seedSharesOf } from './seed-shares.ts';
