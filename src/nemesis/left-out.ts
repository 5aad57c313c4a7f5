/** What a verdict says about the scenarios that the agenda leaves out, and about the faults that a selected one lacks. */
import { adviceFor, describeReasons, registrationOf } from '../agenda/index.ts';
import {
  type AgendaItem,
  type Goal,
  goal,
  type LeftOutItem,
  type LeftOutReason,
  type ScenarioGroup,
  type ScenarioResult,
  scenarioGroupNames,
  selectedItem,
  testOfScenarios,
} from '../core/index.ts';
import { groups, silentConnections } from '../scenarios/index.ts';
import type { ScenarioRunner } from './runner.ts';
import type { Obstacle } from './scenario-case.ts';

/** The verdict knows the run's command, and so completes the advice of this goal. */
export const SILENT_GOAL_ID: string = goalIdOf(silentConnections.name);

/** A goal for each single scenario that is left out, and one for each group that suits the system. None of them is required. */
export function leftOutGoals(runner: ScenarioRunner): Goal[] {
  const { agenda } = runner.view;
  // A run without any scenarios only names the groups.
  const hasScenarios = agenda.groups.some((group) => group !== 'coverage');
  const single = hasScenarios ? leftOutItems(runner).filter((item) => agenda.groups.some((group) => isIn(group, item))) : [];
  const suitable = scenarioGroupNames.filter((group) => group !== 'coverage' && agenda.items.some((item) => isIn(group, item)));
  return [...single.map((item) => scenarioGoal(item, runner)), ...suitable.map((group) => groupGoal(group, runner))];
}

export function leftOutResults(runner: ScenarioRunner): ScenarioResult[] {
  return leftOutItems(runner).map(({ scenario, reasons }) => {
    const { lack, advice } = obstacleOf(reasons, runner);
    return { scenario, state: reasons.includes('no-failover') ? 'unavailable' : 'not-selected', detail: lack, advice, spans: [] };
  });
}

/** A scenario that has run without one of its faults may miss the bug that it is for. */
export function lackingFaultRemarks({ cases, view }: ScenarioRunner): string[] {
  const played = cases.filter(({ attempts, registration }) => attempts.length > 0 && registration !== undefined);
  const lacking = played.flatMap(({ scenario: { name } }) => {
    const { lacks = [] } = selectedItem(view.agenda, name) ?? {};
    return lacks.map((lack) => ({ ...lack, name }));
  });
  const whyByFault = new Map(lacking.map(({ fault, why }) => [fault, why]));
  return [...whyByFault].map(([fault, why]) => {
    const names = lacking.filter((each) => each.fault === fault).map(({ name }) => name);
    return `${names.join(', ')} ran without ${fault}: ${why}`;
  });
}

/** Without those that are cases of the runner, which have results of their own, and those that could run nowhere. */
function leftOutItems(runner: ScenarioRunner): LeftOutItem[] {
  const { cases, view } = runner;
  const isCase = (name: string): boolean => cases.some(({ scenario }) => scenario.name === name);
  const leftOut = view.agenda.items.filter((item): item is LeftOutItem => item.state === 'left-out' && !isCase(item.scenario));
  return leftOut.filter((item) => !view.agenda.groups.some((group) => isIn(group, item)) || wouldHavePlace(item, runner));
}

function wouldHavePlace(item: LeftOutItem, { view }: ScenarioRunner): boolean {
  const scenario = registrationOf(item.scenario)?.scenario;
  if (scenario === undefined || !scenario.uses.every(view.tolerates)) return false;
  return scenario.places?.({ ...view, allows: () => true }).length !== 0;
}

function scenarioGoal({ scenario, reasons }: LeftOutItem, runner: ScenarioRunner): Goal {
  const text = {
    id: goalIdOf(scenario),
    what: `the scenario ${scenario} is triggered`,
    test: testOfScenarios([scenario]),
    ...obstacleOf(reasons, runner),
    required: false,
    hasRemedy: true,
    isShared: true,
  } as const;
  return goal(text, false);
}

/** It is met if the run has the group, so that one seed of a campaign makes up for the others. */
function groupGoal(group: ScenarioGroup, runner: ScenarioRunner): Goal {
  const { agenda, plan } = runner.view;
  const { title } = groups[group];
  const reasonsOfItems = agenda.items.flatMap((item) => (isIn(group, item) && item.state === 'left-out' ? [item.reasons] : []));
  const [fewestReasons = []] = reasonsOfItems.toSorted((a, b) => a.length - b.length);
  const isSelected = agenda.groups.includes(group);
  // A plan that was written or shrunk for one situation needs no such advice.
  const needsAdvice = plan.isShrunk !== true && (plan.faultsDrawn === true || plan.faults.length === 0);
  const text = {
    id: `${group}-scenarios`,
    what: `the run has ${title}`,
    test: title,
    ...(isSelected ? { lack: '', advice: 'Use --scenario all' } : obstacleOf(fewestReasons, runner)),
    required: false,
    isShared: true as const,
    ...(needsAdvice && { hasRemedy: true as const }),
  };
  return goal(text, isSelected && 'its options select them');
}

function obstacleOf(reasons: readonly LeftOutReason[], { view, run }: ScenarioRunner): Obstacle {
  const ofWorld = reasons.includes('no-partition') ? run.whyImpossible?.('partition') : undefined;
  return { lack: describeReasons(reasons), advice: ofWorld ?? adviceFor(reasons, view.agenda, view.plan) };
}

function isIn(group: ScenarioGroup, { scenario }: AgendaItem): boolean {
  return registrationOf(scenario)?.group === group;
}

function goalIdOf(scenario: string): string {
  return `${scenario}-left-out`;
}
