/**
 * A run of one scenario: it is repeated at each of its places until the time limit, and after that until it is triggered. A shrunk plan
 * may name the place, and other scenarios that come before each repeat. With `endsAtEvidence`, the run may end sooner.
 */
import { checkRecovery, type Ms, restartsNodes, type ScenarioRef, type Script, sequenceOf, sleep, waitFor } from '../../core/index.ts';
import { causesFailovers } from '../../scenarios/index.ts';
import type { ScenarioRunner } from '../runner.ts';
import { isAt, type ScenarioCase } from '../scenario-case.ts';

/** The load before the first fault. It shows the links and the leader, and writes something that can be lost. */
const CALM_MS: Ms = 1000;
/** A worker on a timer may need this long to show its link. */
const PLACES_WAIT_MS: Ms = 2000;
/** Elections are partly chance. Any other scenario that has missed this often would miss again. */
const MISSED_ROUNDS_MAX = 3;
/** With `endsAtEvidence`, the load before the first fault ends after so many acknowledged writes. */
const CALM_WRITES = 20;
/** Quick attempts cost little, so they go on for this share of the time limit. */
const TIME_SHARE_MIN = 0.5;

export function* oneScenario(runner: ScenarioRunner, sequence: readonly ScenarioRef[]): Script {
  const { view, run, cases } = runner;
  const round = sequence.flatMap((ref) => cases.filter(({ scenario }) => scenario.name === ref.name).map((own) => ({ ref, own })));
  const last = round.at(-1)?.own;
  if (last === undefined) return;
  const needsWrites = cases.some(({ registration }) => causesFailovers(registration)) && view.clusters.length > 0;
  if (!(yield* runner.awaitStart(() => (needsWrites ? view.activity.writes.size > 0 : view.activity.isLoaded)))) return;
  yield* warmUp(runner);

  for (let roundCount = 0; ; roundCount += 1) {
    const faultCount = view.steps().length;
    const attemptCount = last.attempts.length;
    for (const { ref, own } of round) {
      for (const place of own.openPlaces().filter((each) => isAt(ref, each))) {
        if (run.hasViolation() || (roundCount > 0 && !wantsRepeat(runner, last, roundCount))) return;
        const isFirst = cases.every(({ attempts }) => attempts.length === 0);
        if (!isFirst && own.scenario.uses.some(restartsNodes)) yield* checkRecovery();
        if (!(yield* runner.play(own.scenario, place))) return;
        yield* runner.keepPace();
      }
    }
    const hasActed = view.steps().length > faultCount || (last.attempts[attemptCount]?.result?.fullSpeedCount ?? 0) > 0;
    if (last.registration?.isOnce === true || !hasActed) return;
  }
}

function* warmUp({ view, run, cases }: ScenarioRunner): Script {
  const hasPlaces = (): boolean => cases.every((own) => own.openPlaces().length > 0);
  if (sequenceOf(view.plan)?.endsAtEvidence !== true) {
    yield* sleep(CALM_MS);
    yield* waitFor(hasPlaces, { ms: PLACES_WAIT_MS });
    return;
  }
  const writeCount = (): number => run.clients?.count({ of: 'writes', sinceMs: 0, outcome: 'ok' }) ?? 0;
  yield* waitFor(() => writeCount() >= CALM_WRITES, { ms: CALM_MS });
  // The places of a scenario with a situation depend on no link, but only on what the nodes report of themselves.
  const needsOnlyReports = cases.every(({ scenario }) => scenario.situation !== undefined);
  const haveAllReported = (): boolean => view.plan.system.nodes.every((node) => view.epochOf(node) !== undefined);
  yield* waitFor(() => hasPlaces() || (needsOnlyReports && haveAllReported()), { ms: CALM_MS + PLACES_WAIT_MS });
}

function wantsRepeat({ view, endMs }: ScenarioRunner, own: ScenarioCase, roundCount: number): boolean {
  const mayEndEarly =
    sequenceOf(view.plan)?.endsAtEvidence === true && view.nowMs() >= endMs - (1 - TIME_SHARE_MIN) * view.plan.phases.safetyMs;
  if (mayEndEarly && hasEvidence(own)) return false;
  if (view.nowMs() < endMs) return true;
  if (own.statuses().some(({ result }) => result.state === 'tested')) return false;
  const dependsOnElections = own.attempts.some(({ result }) => result?.replicas !== undefined);
  return (dependsOnElections || roundCount < MISSED_ROUNDS_MAX) && view.nowMs() < endMs + (view.plan.aims?.overtimeMs ?? 0);
}

/** Whether the scenario was triggered wherever it can run, and has seen its situation there. */
function hasEvidence(own: ScenarioCase): boolean {
  const { scenario, view } = own;
  if (!own.statuses().every(({ result }) => result.state === 'tested' || result.state === 'unavailable')) return false;
  if (scenario.situation === undefined) return true;
  // Every other attempt has snapshots, or another order of the steps around a snapshot or a change of members.
  const alternates = view.reportsSnapshots() || view.systemFaults.some(({ purpose }) => purpose !== undefined);
  return own.openPlaces().every((place) => own.countSituationsAt(place) >= (alternates ? 2 : 1));
}
