/** What the scenarios of a run add to its verdict: a result for each scenario and place, their goals, and remarks. */
import { adviceFor, describeReasons, FAILOVER_NODES_MIN } from '../agenda/index.ts';
import {
  ADVICE_TO_RUN_ALONE,
  drawnFaultsMax,
  formatDuration,
  type Goal,
  goal,
  isMet,
  messageOf,
  type ScenarioResult,
  type ScenarioSelection,
  sequenceOf,
  servicesOf,
  soleScenarioOf,
  testOfScenarios,
  testOfSituation,
} from '../core/index.ts';
import { causesFailovers } from '../scenarios/index.ts';
import { kindsWithGoals } from './allowed-faults.ts';
import { lackingFaultRemarks, leftOutGoals, leftOutResults } from './left-out.ts';
import { longerOutageGoals } from './profiles/depths.ts';
import type { RunView } from './run-view.ts';
import type { ScenarioRunner } from './runner.ts';
import { describeMiss, type Obstacle, type PlaceStatus, rankStatus, type ScenarioCase } from './scenario-case.ts';

export interface ScenarioVerdict {
  readonly goals: readonly Goal[];
  readonly results: readonly ScenarioResult[];
  readonly remarks: readonly string[];
}

type CaseStatus = PlaceStatus & { readonly of: ScenarioCase };

/** The scenarios of a migrated plan may take other steps than they did, and so miss the bug for which the plan was kept. */
const fixIsUnproven = goal(
  {
    what: 'a pass of this plan proves a fix',
    test: 'the fix',
    lack: 'the plan is of an earlier release, and its scenarios may take other steps now',
    advice: "A pass of an earlier release's plan proves no fix: run it where the bug is, and keep the plan.json of that run",
    required: false,
    hasRemedy: true,
    isShared: true,
  },
  false,
);

/** To be called at the end of the run. */
export function judgeScenarios(runner: ScenarioRunner): ScenarioVerdict {
  const { run } = runner;
  const { aims } = run.plan;
  const ofPlan = aims?.isMigrated === true ? [fixIsUnproven] : [];
  const statuses = runner.cases.flatMap((each) => finalStatuses(each, run).map((status) => ({ ...status, of: each })));
  const remarks = [...runner.remarks, ...scheduleRemarks(runner), ...lackingFaultRemarks(runner)];
  const sole = soleScenarioOf(run.plan);
  if (sole !== undefined) {
    const bestFirst = statuses.toSorted((a, b) => rankStatus(b) - rankStatus(a));
    const own = bestFirst.filter(({ result }) => result.scenario === sole.name);
    const drawnFrom = sequenceOf(run.plan)?.drawnFrom;
    return {
      goals:
        drawnFrom === undefined
          ? [...ofPlan, ...goalsOfOne(sole, own), ...situationGoals(own, 'alone')]
          : [...ofPlan, ...goalsOfDrawn(drawnFrom, own), ...situationGoals(own, 'among others')],
      results: bestFirst.map(({ result }) => result),
      remarks,
    };
  }

  const goals = byKind(statuses, runner).flatMap((status) => status.goal ?? []);
  // A run that chooses no faults has run no scenario, though its schedule may have met their goals.
  const listed = aims === undefined ? [] : statuses.filter(({ goal, result }) => goal !== undefined || result.state === 'tested');
  const wasInterrupted = runner.cases.some(({ attempts }) => attempts.some(({ result }) => result === undefined));
  return {
    goals: [...ofPlan, ...goals, ...situationGoals(listed, 'among others'), ...longerOutageGoals(runner), ...leftOutGoals(runner)],
    results: [...listed.map(({ result }) => result), ...leftOutResults(runner)],
    remarks: run.hasViolation() || wasInterrupted ? remarks : [...remarks, ...moduleRemarks(listed)],
  };
}

/** They are never required: the steps have run, and a correct system may leave no room for the situation. */
function situationGoals(statuses: readonly CaseStatus[], played: 'alone' | 'among others'): Goal[] {
  const names = new Set(statuses.map(({ result }) => result.scenario));
  return [...names].flatMap((name) => {
    const situations = statuses.flatMap(({ result }) => (result.scenario === name ? (result.situation ?? []) : []));
    const situation = situations.find(({ isSeen }) => isSeen) ?? situations[0];
    if (situation === undefined) return [];
    const { registration } = statuses.find(({ result }) => result.scenario === name)?.of ?? {};
    const remedy = registration?.adviceOnSituation?.(situation.lack ?? '');
    const text = {
      id: `${name}/situation`,
      what: `in the scenario ${name}, ${situation.what}`,
      test: testOfSituation(name),
      lack: `the steps of ${name} ran, but ${situation.lack}`,
      ...(played === 'alone'
        ? { advice: remedy ?? 'A higher rate or more clients may help', hasRemedy: true as const }
        : { advice: remedy ?? ADVICE_TO_RUN_ALONE }),
      required: false,
      isShared: true,
    } as const;
    return [goal(text, situation.isSeen && 'seen in the record')];
  });
}

/** The goals that scenarios declare, in the order in which a run pursues them. */
export function declaredStatuses(runner: ScenarioRunner): CaseStatus[] {
  const cases = runner.cases.filter(({ scenario }) => scenario.goal !== undefined);
  return byKind(
    cases.flatMap((each) => each.statuses().map((status) => ({ ...status, of: each }))),
    runner,
  );
}

/** The goal of the recovery has no kind and follows the others, because their faults may hide it again. */
function byKind(statuses: readonly CaseStatus[], { run }: ScenarioRunner): CaseStatus[] {
  const kinds = [...kindsWithGoals(run), undefined];
  const position = ({ kind, of }: CaseStatus): number => (of.scenario.goal === undefined ? kinds.length : kinds.indexOf(kind));
  return statuses.toSorted((a, b) => position(a) - position(b));
}

/** A scenario of ours that has no place is left out, unless the user has selected it. */
function finalStatuses(own: ScenarioCase, run: RunView): PlaceStatus[] {
  const { registration, view } = own;
  try {
    const statuses = own.statuses();
    if (statuses.length > 0 || (registration !== undefined && !view.isAlone)) return statuses;
    return [own.statusWithoutPlace(causesFailovers(registration) && run.clusters.length === 0 ? whyNoFailover(view) : undefined)];
  } catch (error) {
    if (registration !== undefined) throw error;
    return [own.statusWithoutPlace({ lack: messageOf(error), advice: 'Correct the scenario' })];
  }
}

/** Why no service of the run gets a failover scenario. */
function whyNoFailover({ plan, agenda }: ScenarioRunner['view']): Obstacle {
  if (servicesOf(plan.system).some(({ nodes }) => nodes.length >= FAILOVER_NODES_MIN))
    return { lack: describeReasons(['no-failover']), advice: adviceFor(['no-failover'], agenda, plan) };
  if (plan.system.services === undefined) return { lack: 'the cluster has fewer than three nodes', advice: 'Use --nodes 3 or more' };
  return { lack: 'no service has three or more nodes', advice: 'If a service is replicated, give it `replicas: 3` or more' };
}

/** The only required goal of a single scenario is that it was triggered at some place. The best status comes first. */
function goalsOfOne({ name, isRequired }: ScenarioSelection, statuses: readonly CaseStatus[]): Goal[] {
  const [best] = statuses;
  if (best === undefined) throw new TypeError(`Expected a result of the scenario ${name}.`);
  const { result } = best;
  const text = {
    id: name,
    what: `the scenario ${name} is triggered`,
    test: testOfScenarios([name]),
    lack: describeMiss(result),
    advice: result.advice ?? 'Raise the time limit',
    required: isRequired,
    hasRemedy: true as const,
  };
  const ofPlaces = statuses.length === 1 || result.state !== 'tested' ? [] : statuses.flatMap((status) => status.goal ?? []);
  return [goal(text, result.state === 'tested' && result.detail), ...ofPlaces.map((each) => ({ ...each, required: false }))];
}

/** Each seed of a search triggers at most one of the scenarios, so the seeds meet these goals for each other. */
function goalsOfDrawn(names: readonly string[], statuses: readonly CaseStatus[]): Goal[] {
  const ofNames = names.map((name) => {
    const result = statuses.find((status) => status.result.scenario === name)?.result;
    const text = {
      id: `${name}/cluster`,
      what: `the scenario ${name} is triggered`,
      test: testOfScenarios([name]),
      advice: 'Try more seeds, or run --scenario all',
      required: false,
      hasRemedy: true,
      isShared: true,
    } as const;
    if (result === undefined) return goal({ ...text, lack: 'the seed has another scenario', isForOtherSeeds: true }, false);
    return goal({ ...text, lack: describeMiss(result) }, result.state === 'tested' && result.detail);
  });
  // A whole run of the same search has a goal for each place instead, such as each fault of the system.
  const met = statuses.flatMap((status) => status.goal ?? []).filter(isMet);
  const ofPlaces = met.filter((each) => !ofNames.some(({ id }) => id === each.id));
  return [...ofNames, ...ofPlaces.map((each) => ({ ...each, required: false }))];
}

/** Says why a module's scenario is listed as not tested, which that line has no room for. */
function moduleRemarks(statuses: readonly CaseStatus[]): string[] {
  const missed = statuses.filter(
    ({ of, result }) => of.registration === undefined && result.state !== 'tested' && result.state !== 'no-time',
  );
  const firsts = missed.filter((status) => missed.find(({ of }) => of === status.of) === status);
  return firsts.map(({ result }) => `${describeMiss(result)}. ${result.advice}`);
}

function scheduleRemarks({ run }: ScenarioRunner): string[] {
  const { faults, faultsDrawn, aims, phases } = run.plan;
  const added = new Set(aims?.added);
  const drawn = faultsDrawn === true ? faults.filter(({ id }) => !added.has(id)) : [];
  if (drawn.length < drawnFaultsMax) return [];
  const lastMs = Math.max(...drawn.map(({ when }) => ('atMs' in when ? when.atMs : 0)));
  const when = `after ${formatDuration(lastMs)} of ${formatDuration(phases.safetyMs)}`;
  return [
    `the faults ended ${when}, because a drawn schedule has at most ${drawnFaultsMax}. Raise \`nemesis.interval\`, or use the scenarios`,
  ];
}
