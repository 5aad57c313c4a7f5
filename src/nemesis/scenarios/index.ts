/** The registry of the scenarios that observe the run. `../generator.ts` says when each one runs. */
import { applicationScenarios, silentConnections } from '../dependencies/index.ts';
import { failoverScenarios } from '../failovers/index.ts';
import { drawnSchedules } from '../schedules/index.ts';
import { brokenLink } from './broken-link.ts';
import { diskWithData } from './disk-with-data.ts';
import { eachNode } from './each-node.ts';
import { eachRoundTrip } from './each-round-trip.ts';
import { eachService } from './each-service.ts';
import { loadDuringFaults } from './load-during-faults.ts';
import { longOutage } from './long-outage.ts';
import { majorityServes } from './majority-serves.ts';
import { pacedFaults } from './paced-faults.ts';
import { recovery } from './recovery.ts';
import { repeatedKills } from './repeated-kills.ts';
import { resetStorm } from './reset-storm.ts';
import { rollingPause } from './rolling-pause.ts';
import type { GoalPlace, GoalScenario, LiveScenario } from './scenario.ts';
import { serviceRounds } from './service-rounds.ts';
import { sleepingWorker } from './sleeping-worker.ts';
import { storedFaults } from './stored-faults.ts';
import { totalOutage } from './total-outage.ts';

/** A line here gives a scenario its goals, its attempts after the time limit, and its entry under `not tested`. */
export const goalScenarios: readonly GoalScenario<GoalPlace>[] = [
  eachService,
  diskWithData,
  longOutage,
  totalOutage,
  rollingPause,
  brokenLink,
  eachRoundTrip,
  ...applicationScenarios,
  silentConnections,
  eachNode,
  recovery,
  majorityServes,
];

/** The scenarios that have no goal of their own. Their faults meet the goals above. */
const scenariosWithoutGoals: readonly LiveScenario<never>[] = [
  serviceRounds,
  resetStorm,
  sleepingWorker,
  repeatedKills,
  pacedFaults,
  loadDuringFaults,
  storedFaults,
];

interface ScenarioGroup {
  readonly title: string;
  readonly introduction: string;
  readonly scenarios: readonly { readonly name: string; readonly description: string }[];
}

/** All scenarios, for `faultline list` and the manual. */
export const scenarioGroups: readonly ScenarioGroup[] = [
  {
    title: 'Failovers',
    introduction:
      'These are [the default of a cluster](failovers.md) that replaces its leader. A default run tries the possible ones in this order, and the last two at its end. Spare time goes to repeats. `--explore deep` varies the order. A pass lists those that never reached their situation under `not tested`.',
    scenarios: failoverScenarios,
  },
  {
    title: 'Drawn before the run',
    introduction: 'These are drawn from the seed, and their faults are steps of the plan.',
    scenarios: drawnSchedules,
  },
  {
    title: 'Chosen during the run',
    introduction: 'These follow what clients and links show.',
    scenarios: scenariosWithoutGoals,
  },
  {
    title: 'With goals',
    introduction:
      'These have [goals](goals.md), mostly for each service or link. The faults of any scenario or schedule can meet them, and a pass lists the open ones under `not tested`.',
    scenarios: goalScenarios.filter((scenario) => !applicationScenarios.includes(scenario)),
  },
  {
    title: 'For applications',
    introduction:
      'These are part of [the default of a system with services](applications.md#faults), and of a suite with `nemesis.scenarios: true` and no `interval`. They need a time limit of at least 20 s. Each has a goal at each service or link where it applies.',
    scenarios: applicationScenarios,
  },
];
