/** Which plans to try: draws the plan of a seed, by a strategy. */

export { possibleRandomFaults } from '../../nemesis/index.ts';
export { drawDeepPlan, drawLocalPlan, drawPlan, type ExploreStrategy, type Fixed } from './draw-plan.ts';
