/** The scenarios for applications: what a service meets when another one that it calls fails. `service-rounds` gives each its turn. */
import type { GoalPlace, GoalScenario } from '../scenarios/scenario.ts';
import { gracefulStop, startWithoutDependency } from './life-cycle.ts';
import { dependencyDown, dependencyStall } from './outages.ts';
import { splitReplies, truncatedReplies } from './partial-replies.ts';

export { deeperOutages, furtherScenario, longerOutageGoals, outagesOfFirstRound, stallOfFirstRound } from './depths.ts';
export { partialReplies, withSplitReplies } from './partial-replies.ts';
export { isBlackhole, silentConnections } from './silent-connections.ts';
export { dependencyStall, gracefulStop };

export const applicationScenarios: readonly GoalScenario<GoalPlace>[] = [
  splitReplies,
  truncatedReplies,
  dependencyStall,
  gracefulStop,
  dependencyDown,
  startWithoutDependency,
];
