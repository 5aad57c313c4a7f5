/** Most drivers hang on a silent connection, so a default run leaves that scenario out, and its pass says how to run it. */
import { type Goal, goal, testOfScenarios, turnsIn } from '../core/index.ts';
import { linksToReset, silentConnections } from '../scenarios/index.ts';
import type { ScenarioRunner } from './runner.ts';
import { hasGroup, SILENT_OPTIONS } from './selection.ts';

/** The verdict knows the run's command, and so completes the advice of this goal. */
export const SILENT_GOAL_ID: string = `${silentConnections.name}-left-out`;

/** Empty unless the run has the scenarios for applications without this one, and `--scenario` could run it. */
export function leftOutSilentGoals({ view, run: { system } }: ScenarioRunner): Goal[] {
  const { name } = silentConnections;
  const isLeftOut = hasGroup(view.plan, 'application') && turnsIn(view.plan) === undefined && !view.allows('blackhole');
  // A module may have a fault or a scenario of its own with one of these names.
  const isOurs = view.describeKind('blackhole').isOfLinks && !system.catalog.scenarios?.some((scenario) => scenario.name === name);
  if (!isLeftOut || !isOurs || !view.tolerates('blackhole') || linksToReset(view).length === 0) return [];
  const text = {
    id: SILENT_GOAL_ID,
    what: `the scenario ${name} is triggered`,
    test: testOfScenarios([name]),
    lack: 'a default run leaves it out',
    advice: `For silent connections, use ${SILENT_OPTIONS}`,
    required: false,
    hasRemedy: true,
    isShared: true,
  } as const;
  return [goal(text, false)];
}
