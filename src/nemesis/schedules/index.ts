/**
 * The schedules that observe nothing. Their faults depend only on the seed, and `unroll` turns them
 * into the steps of a plan before the run.
 */
import type { Schedule } from '../../core/index.ts';
import { ambush } from './ambush.ts';
import { backgroundFaults } from './background-faults.ts';
import { faultSequences } from './fault-sequences.ts';
import { faultSubset } from './fault-subset.ts';
import { interruptedCatchUp } from './interrupted-catch-up.ts';
import { interruptedChange } from './interrupted-change.ts';
import { lastingFaults } from './lasting-faults.ts';
import { lateMessages } from './late-messages.ts';
import { leaderExchange } from './leader-exchange.ts';
import { maintenance } from './maintenance.ts';
import { randomSchedule } from './random-faults.ts';
import { swarm } from './swarm.ts';
import { upgrade } from './upgrade.ts';

export { isAddedTask, maintenance } from './maintenance.ts';
export { drawMajority } from './majority-nodes.ts';
export { instantMs, randomSchedule, requireDrawable } from './random-faults.ts';
export { latestStartOf, servedMs, takesNodeAway } from './steps.ts';
export { swarm } from './swarm.ts';
export { drawFromTable, type KeptFaults, leastNodes, possibleRandomFaults, type SwarmRequest } from './swarm-request.ts';
export { upgrade } from './upgrade.ts';

/** For `faultline list scenarios`. */
export const drawnSchedules: readonly Omit<Schedule<never>, 'run'>[] = [
  randomSchedule,
  maintenance,
  upgrade,
  swarm,
  faultSubset,
  lastingFaults,
  backgroundFaults,
  lateMessages,
  ambush,
  faultSequences,
  interruptedChange,
  interruptedCatchUp,
  leaderExchange,
].map(({ name, description }) => ({ name, description }));
