/** A run of one scenario: it is repeated at each of its places until the time limit, and after that until it is triggered. */
import { checkRecovery, type Ms, restartsNodes, type Script, sleep, waitFor } from '../../core/index.ts';
import type { ScenarioRunner } from '../runner.ts';
import type { ScenarioCase } from '../scenario-case.ts';

/** The load before the first fault. It shows the links and the leader, and writes something that can be lost. */
const CALM_MS: Ms = 1000;
/** A worker on a timer may need this long to show its link. */
const PLACES_WAIT_MS: Ms = 2000;
/** Elections are partly chance. Any other scenario that has missed this often would miss again. */
const MISSED_ROUNDS_MAX = 3;

export function* oneScenario(runner: ScenarioRunner, own: ScenarioCase): Script {
  const { view, run } = runner;
  const { scenario, registration } = own;
  const needsWrites = registration?.group === 'failover' && view.clusters.length > 0;
  if (!(yield* runner.awaitStart(() => (needsWrites ? view.activity.writes.size > 0 : view.activity.isLoaded)))) return;
  yield* sleep(CALM_MS);
  yield* waitFor(() => own.openPlaces().length > 0, { ms: PLACES_WAIT_MS });

  for (let roundCount = 0; ; roundCount += 1) {
    const faultCount = view.steps().length;
    for (const place of own.openPlaces()) {
      if (run.hasViolation() || (roundCount > 0 && !wantsRepeat(runner, own, roundCount))) return;
      if (own.attempts.length > 0 && scenario.uses.some(restartsNodes)) yield* checkRecovery();
      if (!(yield* runner.play(scenario, place))) return;
      yield* runner.keepPace();
    }
    if (registration?.isOnce === true || view.steps().length === faultCount) return;
  }
}

function wantsRepeat({ view, endMs }: ScenarioRunner, own: ScenarioCase, roundCount: number): boolean {
  if (view.nowMs() < endMs) return true;
  if (own.standings().some(({ result }) => result.state === 'tested')) return false;
  const dependsOnElections = own.attempts.some(({ result }) => result?.replicas !== undefined);
  return (dependsOnElections || roundCount < MISSED_ROUNDS_MAX) && view.nowMs() < endMs + (view.plan.aims?.overtimeMs ?? 0);
}
