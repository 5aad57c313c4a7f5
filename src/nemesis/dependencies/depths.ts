/** More time buys longer outages. The first round has the shortest, and each further depth follows it once. */
import {
  awaitWork,
  checkRecovery,
  drawItem,
  type Goal,
  goal,
  type Ms,
  nextOutageDepth,
  type Script,
  type ServicePlan,
} from '../../core/index.ts';
import { play } from '../combinators.ts';
import type { RunView } from '../run-view.ts';
import type { GoalScenario } from '../scenarios/scenario.ts';
import { dependenciesIn, independentGroups } from './callers.ts';
import { gracefulStop, startWithoutDependency } from './life-cycle.ts';
import { dependencyDown, dependencyStall, type Outage } from './outages.ts';
import { partialReplies } from './partial-replies.ts';

/** No deeper outage begins after this many times the time limit. */
const OVERRUN_FACTOR = 1.5;

/** The first two differ most, in case the time allows no more. */
const variants = [
  { scenario: dependencyDown, isIdle: true },
  { scenario: dependencyStall, isIdle: false },
  { scenario: dependencyDown, isIdle: false },
  { scenario: dependencyStall, isIdle: true },
] as const;

/** All dependencies share the first stall. Its connections stall one by one, so that calls get stuck on each link. */
export function stallOfFirstRound(view: RunView): Outage | undefined {
  const [first] = dependencyStall.places(view);
  return first && { ...first, services: dependenciesIn(view) };
}

/** These follow the kills of the round. A run without further depths has time for only one group of dependencies. */
export function* outagesOfFirstRound(view: RunView): Script {
  const [boundMs = 0, ...deeper] = view.plan.aims?.outagesMs ?? [];
  const groupCount = deeper.length === 0 ? 1 : Number.POSITIVE_INFINITY;
  for (const outage of sharedOutages(dependencyDown, boundMs, false, view).slice(0, groupCount)) {
    if (!view.hasViolation()) yield* play(dependencyDown, outage, view);
  }
  for (const place of shared(startWithoutDependency.places(view), view).slice(0, groupCount)) {
    if (!view.hasViolation()) yield* play(startWithoutDependency, place, view);
  }
}

export function* deeperOutages(view: RunView): Script {
  const { aims, phases, seed } = view.plan;
  for (const boundMs of aims?.outagesMs?.slice(1) ?? []) {
    // Only a simulation has a depth that its time limit does not allow. Its seeds share the variants.
    const isSample = boundMs >= (nextOutageDepth(phases.safetyMs)?.outageMs ?? Number.POSITIVE_INFINITY);
    const chosen = variants.filter((_, index) => !isSample || index === seed % variants.length);
    for (const { scenario, isIdle } of chosen) {
      for (const outage of sharedOutages(scenario, boundMs, isIdle, view)) {
        yield* awaitRecovery();
        if (view.hasViolation() || (!isSample && view.elapsedMs() > OVERRUN_FACTOR * phases.safetyMs)) return;
        yield* play(scenario, outage, view);
      }
    }
  }
}

/** One of the scenarios that fit into the rest of the time limit, at one place. Each later round ends with this. */
export function* furtherScenario(view: RunView): Script {
  const { aims, phases, seed } = view.plan;
  const leftMs = phases.safetyMs - view.elapsedMs();
  if (aims?.outagesMs === undefined || leftMs <= 0 || view.hasViolation()) return;
  const fitting = (scenario: GoalScenario<Outage>): Script[] =>
    scenario.places(view).flatMap((outage) => (outage.boundMs <= leftMs / 2 ? [play(scenario, outage, view)] : []));
  const scripts = [
    partialReplies(view),
    ...gracefulStop.places(view).map((place) => play(gracefulStop, place, view)),
    ...startWithoutDependency.places(view).map((place) => play(startWithoutDependency, place, view)),
    ...fitting(dependencyStall),
    ...fitting(dependencyDown),
  ];
  yield* awaitRecovery();
  yield* drawItem(scripts, seed, 'further scenario', view.decided().faults.length);
  yield* awaitWork();
}

/** Always open, so that a pass names the option that goes further. */
export function longerOutageGoals(view: RunView): Goal[] {
  const { aims, phases } = view.plan;
  if (aims === undefined || dependenciesIn(view).length === 0) return [];
  const next = nextOutageDepth(phases.safetyMs, aims.outagesMs?.at(-1));
  const hasOutages = dependencyStall.places(view).length + dependencyDown.places(view).length > 0;
  if (hasOutages && next === undefined) return [];
  const ofNextDepth =
    next && `For outages of ${Math.floor(next.outageMs / 1000)} s, also while idle, use --time-limit ${next.timeLimitMs / 60_000}m`;
  const ofDefault = 'For longer outages, use the default faults and time limit, or `nemesis.scenarios: true` in a suite';
  const text = {
    id: 'longer-outages',
    what: 'a dependency stays away for longer',
    test: hasOutages ? 'longer outages' : 'outages that outlast timeouts',
    lack: 'the options allow no longer outage',
    required: false,
    hasRemedy: true,
    isShared: true,
    advice: (hasOutages && ofNextDepth) || ofDefault,
  } as const;
  return [goal(text, false)];
}

/** A long outage would be blamed for what the faults before it have broken, or would repair that. */
function* awaitRecovery(): Script {
  yield* awaitWork();
  yield* checkRecovery();
}

function sharedOutages(scenario: GoalScenario<Outage>, boundMs: Ms, isIdle: boolean, view: RunView): Outage[] {
  const places = scenario.places(view).filter((place) => place.boundMs === boundMs && place.isIdle === isIdle);
  return shared(places, view);
}

/** Joins places that differ only in their service, as far as these services are independent. */
function shared<Place extends { readonly services: readonly ServicePlan[] }>(places: readonly Place[], view: RunView): Place[] {
  const [first] = places;
  if (first === undefined) return [];
  const all = places.flatMap(({ services }) => services);
  return independentGroups(all, view).map((services) => ({ ...first, services }));
}
