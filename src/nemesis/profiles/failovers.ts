/** The order of the failover scenarios at one service. */
import { checkRecovery, formatSeconds, hasAllScenarios, type Ms, restartsNodes, type Script, type ServiceView } from '../../core/index.ts';
import type { Replicas } from '../replicas.ts';
import type { ScenarioRunner } from '../runner.ts';
import type { ScenarioCase } from '../scenario-case.ts';
import { databaseRound } from './databases.ts';

/** The time for the closing scenarios, in the longest failovers, and at most as a share of the time limit. */
const CLOSING_FAILOVERS = 4;
const CLOSING_SHARE_MAX = 0.25;
/** A service of an application gets one round, and at most this time for it, or the time limit if that is longer. */
const SERVICE_ROUND_MAX_MS: Ms = 60_000;

/** Each scenario once, then repeats in random order, and the closing ones at the end of the time limit. */
export function* failoverRounds(runner: ScenarioRunner, service: ServiceView): Script {
  const { view } = runner;
  const cluster = runner.replicasOf(service.name);
  const all = failoverCases(runner);
  const round = all.filter(({ registration }) => registration?.isClosing !== true);
  const hasTime = (): boolean => {
    const closingMs = Math.min(CLOSING_FAILOVERS * cluster.longMs, CLOSING_SHARE_MAX * view.plan.phases.safetyMs);
    return view.nowMs() < runner.endMs - closingMs;
  };

  if (!(yield* runner.awaitStart(() => view.activity.acknowledgedAtMs.size > 0))) return;
  if (!(yield* runner.settle(cluster))) return noteEnd(runner);
  // A search begins with a default run, so here those scenarios come first that such a run lacks.
  const hasAll = hasAllScenarios(view.agenda);
  if (hasAll && !(yield* databaseRound(runner))) return noteEnd(runner);
  for (let roundCount = 0; hasTime(); roundCount += 1) {
    for (const each of roundCount === 0 ? firstRound(round, cluster, runner) : laterRound(round, cluster)) {
      const isDue = hasTime() || (hasAll && roundCount === 0);
      if (!isDue || each.obstacleAt(service) !== undefined) continue;
      const options = roundCount > 0 ? { prelude: vary(cluster, runner) } : {};
      if (!(yield* runner.play(each.scenario, service, options))) return noteEnd(runner);
      yield* runner.keepPace();
    }
  }
  if (!hasAll && !(yield* databaseRound(runner))) return noteEnd(runner);
  for (const each of all.filter((closing) => !round.includes(closing))) {
    if (each.obstacleAt(service) === undefined && !(yield* runner.play(each.scenario, service))) return;
  }
}

/** One round for each replicated service. It is added to the time limit, which the other scenarios of an application need. */
export function* failoversOfServices(runner: ScenarioRunner): Script {
  const { view, run } = runner;
  if (view.activity.acknowledgedAtMs.size === 0) return;
  for (const service of view.clusters) {
    const fromMs = view.nowMs();
    const untilMs = fromMs + Math.max(SERVICE_ROUND_MAX_MS, view.plan.phases.safetyMs);
    for (const each of failoverCases(runner)) {
      if (view.nowMs() >= untilMs || run.hasViolation() || each.obstacleAt(service) !== undefined) continue;
      if (each.scenario.usesAnyFault === true || each.scenario.uses.some(restartsNodes)) yield* checkRecovery();
      if (!(yield* runner.play(each.scenario, service))) break;
    }
    runner.endMs += view.nowMs() - fromMs;
  }
}

export function failoverCases({ cases }: ScenarioRunner): ScenarioCase[] {
  return cases.filter(({ registration }) => registration?.group === 'failover');
}

/**
 * A run that leaves its goals to other seeds has an order of its own, so that a search reaches all
 * scenarios even on a slow system. The first one finds out whether the cluster fails over.
 */
function firstRound(round: readonly ScenarioCase[], cluster: Replicas, { view }: ScenarioRunner): readonly ScenarioCase[] {
  return view.pursuesGoals ? round : [...round.slice(0, 1), ...cluster.shuffled(round.slice(1))];
}

/** A random order, which begins with the scenarios that have never run to their end. */
function laterRound(round: readonly ScenarioCase[], cluster: Replicas): ScenarioCase[] {
  const rank = ({ attempts }: ScenarioCase): number => (attempts.some(({ result }) => result?.lack === undefined) ? 1 : 0);
  return cluster.shuffled(round).toSorted((a, b) => rank(a) - rank(b));
}

/** A repeated scenario may meet a slow node, or one of the chosen faults. */
function* vary(cluster: Replicas, { view }: ScenarioRunner): Script {
  const variation = cluster.oneOf(['none', 'latency', 'fault']);
  if (variation === 'latency') yield* cluster.delay(0.1, [cluster.oneOf(cluster.nodes)]);
  if (variation === 'fault') yield* cluster.startBriefly(cluster.oneOf(view.chosenFaults).name);
}

function noteEnd(runner: ScenarioRunner): void {
  const { remarks, view } = runner;
  runner.hasStoppedServing = true;
  remarks.add(
    `the failover scenarios ended at ${formatSeconds(view.activity.loadFromMs + view.nowMs())}, because the cluster took no writes`,
  );
}
