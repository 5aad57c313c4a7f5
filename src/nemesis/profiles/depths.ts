/** More time buys longer outages. The first round has the shortest, and each further depth follows it once. */
import {
  awaitWork,
  checkRecovery,
  drawItem,
  type FullScenario,
  type FullScenarioView,
  type Goal,
  goal,
  type Ms,
  nextOutageDepth,
  type Script,
  type ServiceView,
  sleep,
} from '../../core/index.ts';
import {
  dependenciesIn,
  dependencyDown,
  dependencyStall,
  gracefulStop,
  type Outage,
  SPLIT_MS,
  splitReplies,
  startWithoutDependency,
  TRUNCATION_MS,
  truncatedReplies,
} from '../../scenarios/index.ts';
import type { ScenarioRunner } from '../runner.ts';
import { failoverCases } from './failovers.ts';

/** No deeper outage begins after this many times the time limit. */
const OVERRUN_FACTOR = 1.5;

interface PlaceOfServices {
  readonly name: string;
  readonly services: readonly ServiceView[];
}

/** One outage that stands for the places of these names. */
type Shared<Place> = Place & { readonly sharedBy: readonly string[] };

/** The first two differ most, in case the time allows no more. */
const variants = [
  { scenario: dependencyDown, isIdle: true },
  { scenario: dependencyStall, isIdle: false },
  { scenario: dependencyDown, isIdle: false },
  { scenario: dependencyStall, isIdle: true },
] as const;

/** All dependencies share the first stall. Its connections stall one by one, so that calls get stuck on each link. */
export function stallOfFirstRound(runner: ScenarioRunner): Shared<Outage> | undefined {
  return joined(runner.placesOf(dependencyStall).filter(({ boundMs }) => boundMs === runner.view.outagesMs[0]));
}

/** Splits and truncations on all links at once. The splits begin a little earlier, so that a finding can tell them apart. */
export function* partialReplies(runner: ScenarioRunner): Script {
  const splits = runner.placesOf(splitReplies);
  for (const link of splits) yield* runner.play(splitReplies, link, { overlapsNext: true });
  if (splits.length > 0) yield* sleep(SPLIT_MS - TRUNCATION_MS);
  const together = runner.placesOf(truncatedReplies);
  const [first] = together;
  if (first !== undefined) yield* runner.play(truncatedReplies, { ...first, together }, { sharedBy: together.map(({ name }) => name) });
}

/** These follow the kills of the round. A run without further depths has time for only one group of dependencies. */
export function* outagesOfFirstRound(runner: ScenarioRunner): Script {
  const { view } = runner;
  const [boundMs = 0, ...deeper] = view.outagesMs;
  const groupCount = deeper.length === 0 ? 1 : Number.POSITIVE_INFINITY;
  for (const outage of sharedOutages(dependencyDown, boundMs, false, runner).slice(0, groupCount)) {
    if (!runner.run.hasViolation()) yield* playShared(dependencyDown, outage, runner);
  }
  for (const place of shared(runner.placesOf(startWithoutDependency), view).slice(0, groupCount)) {
    if (!runner.run.hasViolation()) yield* playShared(startWithoutDependency, place, runner);
  }
}

export function* deeperOutages(runner: ScenarioRunner): Script {
  const { view } = runner;
  const { phases, seed } = view.plan;
  for (const boundMs of view.outagesMs.slice(1)) {
    // Only a simulation has a depth that its time limit does not allow. Its seeds share the variants.
    const isSample = boundMs >= (nextOutageDepth(phases.safetyMs)?.outageMs ?? Number.POSITIVE_INFINITY);
    const chosen = variants.filter((_, index) => !isSample || index === seed % variants.length);
    for (const { scenario, isIdle } of chosen) {
      for (const outage of sharedOutages(scenario, boundMs, isIdle, runner)) {
        yield* awaitRecovery();
        if (runner.run.hasViolation() || (!isSample && view.nowMs() > OVERRUN_FACTOR * runner.endMs)) return;
        yield* playShared(scenario, outage, runner);
      }
    }
  }
}

/** One of the scenarios that fit into the rest of the time limit, at one place. Each later round ends with this. */
export function* furtherScenario(runner: ScenarioRunner): Script {
  const { view } = runner;
  const leftMs = runner.endMs - view.nowMs();
  if (!view.agenda.groups.includes('application') || leftMs <= 0 || runner.run.hasViolation()) return;
  const fitting = (scenario: FullScenario<Outage>): Script<unknown>[] =>
    runner.placesOf(scenario).flatMap((outage) => (outage.boundMs <= leftMs / 2 ? [runner.play(scenario, outage)] : []));
  const scripts = [
    partialReplies(runner),
    ...runner.placesOf(gracefulStop).map((place) => runner.play(gracefulStop, place)),
    ...runner.placesOf(startWithoutDependency).map((place) => runner.play(startWithoutDependency, place)),
    ...fitting(dependencyStall),
    ...fitting(dependencyDown),
    ...failoverCases(runner).flatMap(({ scenario }) => runner.placesOf(scenario).map((place) => runner.play(scenario, place))),
  ];
  yield* awaitRecovery();
  yield* drawItem(scripts, view.seed, 'further scenario', view.steps().length);
  yield* awaitWork();
}

/** Always open, so that a pass names the option that goes further. */
export function longerOutageGoals(runner: ScenarioRunner): Goal[] {
  const { view } = runner;
  const { aims, phases } = view.plan;
  if (aims === undefined || dependenciesIn(view).length === 0) return [];
  const next = nextOutageDepth(phases.safetyMs, aims.outagesMs?.at(-1));
  const hasOutages = runner.placesOf(dependencyStall).length + runner.placesOf(dependencyDown).length > 0;
  if (hasOutages && next === undefined) return [];
  const ofNextDepth =
    next && `For outages of ${Math.floor(next.outageMs / 1000)} s, also while idle, use --time-limit ${next.timeLimitMs / 60_000}m`;
  const hasGroup = view.agenda.groups.includes('application');
  const ofOptions = hasGroup ? 'Add kill and partition to the faults' : 'Use --scenario all';
  const text = {
    id: 'longer-outages',
    what: 'a dependency stays away for longer',
    test: hasOutages ? 'longer outages' : 'outages that outlast timeouts',
    lack: 'the options allow no longer outage',
    required: false,
    // The goal of the whole group has the remedy if the run lacks it.
    ...(hasGroup && { hasRemedy: true as const }),
    isShared: true,
    advice: (hasOutages && ofNextDepth) || ofOptions,
  } as const;
  return [goal(text, false)];
}

/** A long outage would be blamed for what the faults before it have broken, or would repair that. */
function* awaitRecovery(): Script {
  yield* awaitWork();
  yield* checkRecovery();
}

function sharedOutages(scenario: FullScenario<Outage>, boundMs: Ms, isIdle: boolean, runner: ScenarioRunner): Shared<Outage>[] {
  const places = runner.placesOf(scenario).filter((place) => place.boundMs === boundMs && place.isIdle === isIdle);
  return shared(places, runner.view);
}

/** Joins places that differ only in their service, as far as these services are independent. */
function shared<Place extends PlaceOfServices>(places: readonly Place[], view: FullScenarioView): Shared<Place>[] {
  const groups = independentGroups(
    places.flatMap(({ services }) => services),
    view,
  );
  return groups.flatMap((group) => joined(places.filter(({ services }) => services.some((service) => group.includes(service)))) ?? []);
}

function joined<Place extends PlaceOfServices>(places: readonly Place[]): Shared<Place> | undefined {
  const [first] = places;
  return first && { ...first, services: places.flatMap(({ services }) => services), sharedBy: places.map(({ name }) => name) };
}

export function playShared<Place extends PlaceOfServices>(
  scenario: FullScenario<Place>,
  place: Shared<Place>,
  runner: ScenarioRunner,
): Script<unknown> {
  return runner.play(scenario, place, { sharedBy: place.sharedBy });
}

/**
 * Dependencies that do not call each other can share one outage, which saves its time. A caller
 * must be up to notice one. The first group has those that need nothing.
 */
export function independentGroups(services: readonly ServiceView[], view: FullScenarioView): ServiceView[][] {
  const groups: ServiceView[][] = [];
  for (const service of services) {
    const isUnrelated = (other: ServiceView): boolean =>
      !view.callersOf(other).includes(service) && !view.callersOf(service).includes(other);
    const group = groups.find((members) => members.every(isUnrelated));
    if (group === undefined) groups.push([service]);
    else group.push(service);
  }
  return groups;
}
