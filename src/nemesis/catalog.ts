/** The scenarios and schedules, for `faultline list` and the manual. */
import { defined, type ScenarioGroup } from '../core/index.ts';
import { registry } from '../scenarios/index.ts';
import { loadDuringFaults } from './profiles/load-during-faults.ts';
import { pacedFaults } from './profiles/paced-faults.ts';
import { serviceRounds } from './profiles/service-rounds.ts';
import { storedFaults } from './replay.ts';
import { drawnSchedules } from './schedules/index.ts';

interface Section {
  readonly title: string;
  readonly introduction: string;
  /** Precedes each description in a list without sections. */
  readonly label?: string;
  readonly scenarios: readonly { readonly name: string; readonly description: string; readonly situation?: string }[];
}

export const scenarioGroups: readonly Section[] = [
  {
    title: 'Failovers',
    introduction:
      'These are [the default of a cluster](../guides/suites.md) that replaces its leader. A default run tries the possible ones in this order, and the last two at its end. Spare time goes to repeats. `--explore deep` varies the order, or in simulation gives each its own seeds. A pass lists under `not tested` those that were not triggered, and those whose [situation](../guides/suites.md#situations) was not seen.',
    scenarios: scenariosInGroup('failover'),
  },
  {
    title: 'For databases',
    introduction:
      'These are for a system without services, and most need [a few lines in its module](../guides/snapshots-and-members.md). A default run has `member-returns`, `busy-snapshots`, `snapshot-catch-up`, `candidate-restarts`, `outdated-snapshot` and `full-speed`, and `unsynced-ack` if it has no failovers. Their time is added to its time limit. `--scenario all` and `--budget` have all of them. A suite that names its `faults` beside `scenarios: true` has none.',
    scenarios: scenariosInGroup('database'),
  },
  {
    title: 'For applications',
    introduction:
      'These are part of [the default of a system with services](../guides/applications.md#faults), and of a suite with `nemesis.scenarios: true` and no `interval`. There they need a time limit of at least 20 s. Each has a goal at each service or link where it applies.',
    scenarios: scenariosInGroup('application'),
  },
  {
    title: 'For coverage',
    introduction:
      'These bring each kind of fault to each service or link. The faults of any scenario or schedule can meet their [goals](../concepts.md), and a pass lists the open ones under `not tested`.',
    scenarios: scenariosInGroup('coverage'),
  },
  {
    title: 'Schedules',
    introduction: 'These choose the other generated faults. They are no test cases, so `--scenario` does not take them.',
    label: 'A schedule, not for --scenario. ',
    scenarios: [...drawnSchedules, serviceRounds, pacedFaults, loadDuringFaults, storedFaults],
  },
];

function scenariosInGroup(wanted: ScenarioGroup): Section['scenarios'] {
  return registry.flatMap(({ scenario: { name, description = '', situation }, group }) =>
    group === wanted ? { name, description, ...defined({ situation }) } : [],
  );
}
