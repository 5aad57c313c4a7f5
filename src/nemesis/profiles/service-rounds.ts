/**
 * The default faults of a system with services. A round has three parts: resets, the faults that a
 * process survives, and restarts. Restarts come last, so that they repair nothing unnoticed.
 */
import {
  type ChosenFault,
  type FullScenarioView,
  inject,
  type LinkView,
  type Ms,
  restartsNodes,
  type Schedule,
  type Script,
  sleep,
} from '../../core/index.ts';
import {
  dependencyStall,
  gracefulStop,
  hasSleptThroughTruncations,
  isWorthRepeating,
  linksOf,
  repeatedKills,
  resetStorm,
  rollingPause,
  silentConnections,
  sleepingWorker,
  splitReplies,
  truncatedReplies,
} from '../../scenarios/index.ts';
import { asScenario, underLoad } from '../combinators.ts';
import type { ScenarioRunner } from '../runner.ts';
import { instantMs } from '../schedules/index.ts';
import { deeperOutages, furtherScenario, outagesOfFirstRound, partialReplies, playShared, stallOfFirstRound } from './depths.ts';
import { failoversOfServices } from './failovers.ts';
import { awaitLoad, type FaultAtService, faultDurationMs, faultsAtServices } from './faults-at-services.ts';
import { Stalls } from './stalls.ts';

const ROUND_MAX_MS: Ms = 20_000;
/** Truncated replies break connections too, so they replace this much of the other resets. */
const TRUNCATIONS_CREDIT_MS: Ms = 1000;

interface Part {
  readonly faults: readonly ChosenFault[];
  /** Its share of a round that has all three parts. */
  readonly share: number;
  run(slot: Slot, runner: ScenarioRunner): Script;
}

/** One part in one round. */
interface Slot {
  readonly faults: readonly ChosenFault[];
  readonly lengthMs: Ms;
  /** The round takes as long as it needs. In any other, faults are shortened or left out to fit. */
  readonly isWholeRound: boolean;
  readonly stalls: Stalls;
}

export const serviceRounds: Schedule<ScenarioRunner> = {
  name: 'service-rounds',
  description:
    'The default of a system with services: resets, then a partition and a pause of each service, then its kills. The first round also has the scenarios for applications, and later ones repeat some of them. A longer time limit gives longer outages, and more rounds.',

  *run(runner) {
    const { view } = runner;
    // Blackholes have a scenario, unless they are the system's own fault of this name.
    const isBlackhole = ({ kind }: ChosenFault): boolean => kind === 'blackhole' && view.describeKind(kind).isOfLinks;
    const parts = splitRoundParts(view.chosenFaults.filter((fault) => !isBlackhole(fault)));
    let isFirstRound = true;
    const roundMs = Math.min(runner.endMs, ROUND_MAX_MS);
    const shareSum = parts.reduce((sum, { share }) => sum + share, 0);
    const stalls = new Stalls(runner);
    let isWholeRound = view.pursuesGoals;
    yield* awaitLoad(runner);
    yield* failoversOfServices(runner);
    do {
      const fromMs = view.nowMs();
      for (const { faults, share, run } of parts) {
        yield* run({ faults, lengthMs: (roundMs / shareSum) * share, isWholeRound, stalls }, runner);
      }
      if (isWholeRound) yield* outagesOfFirstRound(runner);
      if (isFirstRound) for (const place of runner.placesOf(silentConnections)) yield* runner.play(silentConnections, place);
      yield* isWholeRound ? deeperOutages(runner) : furtherScenario(runner);
      isWholeRound = false;
      isFirstRound = false;
      yield* runner.keepPace(fromMs + instantMs);
    } while (view.nowMs() + roundMs / 4 < runner.endMs);
  },
};

function splitRoundParts(faults: readonly ChosenFault[]): Part[] {
  const resets = faults.filter(({ kind }) => kind === 'reset');
  const restarts = faults.filter(({ kind }) => restartsNodes(kind));
  const partitions = faults.filter(({ kind }) => kind === 'partition');
  const others = faults.filter((fault) => ![...resets, ...restarts, ...partitions].includes(fault));
  const parts = [
    { faults: resets, share: 0.35, run: resetLinks },
    // A service that was partitioned has work waiting, so the pause that follows finds it busy.
    { faults: [...partitions, ...others], share: 0.35, run: stallServices },
    { faults: restarts, share: 0.3, run: visitServices },
  ];
  return parts.filter((part) => part.faults.length > 0);
}

function* resetLinks({ lengthMs, isWholeRound }: Slot, runner: ScenarioRunner): Script {
  const { view } = runner;
  const hasTruncations = isWholeRound && view.agenda.groups.includes('application');
  const stormMs = hasTruncations ? lengthMs - TRUNCATIONS_CREDIT_MS : lengthMs;
  const untilMs = Math.min(runner.endMs, view.nowMs() + stormMs);
  for (const place of runner.placesOf(resetStorm)) yield* runner.play(resetStorm, { ...place, untilMs });
  if (!isWholeRound) return;
  // Truncated replies would count as lost ones, although they affect only a worker's first round trips.
  const sleeping = runner.placesOf(sleepingWorker);
  yield* partialReplies(runner);
  for (const link of sleeping) yield* runner.play(sleepingWorker, link, { prelude: splitMeanwhile(link, runner) });
  for (const link of runner.placesOf(truncatedReplies)) {
    if (hasSleptThroughTruncations(link, view)) yield* runner.play(truncatedReplies, link);
  }
}

/** A worker on a timer may have slept through the splits, so they go on while the resets wait for it. */
function* splitMeanwhile({ from, to }: LinkView, runner: ScenarioRunner): Script {
  if (runner.placesOf(splitReplies).length === 0) return;
  yield* asScenario(splitReplies.name, inject({ kind: 'fragment', from: to.name, to: from.name }));
}

function* stallServices(slot: Slot, runner: ScenarioRunner): Script {
  yield* visitServices(slot, runner);
  if (slot.isWholeRound) yield* slot.stalls.repeat();
}

/** Each pair of a fault and a service gets an equal share of the time: half for the fault, and half for its repeats. */
function* visitServices({ faults, lengthMs, isWholeRound, stalls }: Slot, runner: ScenarioRunner): Script {
  const { view } = runner;
  const pairs = faultsAtServices(faults, view);
  const endMs = view.nowMs() + lengthMs;
  const halfShareMs = lengthMs / pairs.length / 2;
  for (const pair of pairs) {
    if (isWholeRound) yield* wholeFault(pair, stalls, runner);
    else yield* shortenedFault(pair, Math.max(instantMs, halfShareMs), view);
    const repeats = { ...pair, name: pair.service.name, untilMs: view.nowMs() + halfShareMs, isWholeRound };
    if (isWorthRepeating(pair.fault)) yield* runner.play(repeatedKills, repeats);
    if (!isWholeRound && view.nowMs() >= endMs) return;
  }
}

function* wholeFault({ service, fault }: FaultAtService, stalls: Stalls, runner: ScenarioRunner): Script {
  const { view } = runner;
  const isPause = fault.kind === 'pause' && !fault.isBurst;
  const rolling = runner.placesOf(rollingPause).find((place) => place.service === service);
  if (isPause && rolling !== undefined) {
    yield* runner.play(rollingPause, rolling);
    return;
  }

  // A scenario takes the place of the usual fault, unless that has more to show: a failover, or the only downtime of the service.
  const forMs = faultDurationMs(service, fault, view);
  const scenario = scenarioFor({ service, fault }, runner);
  const showsMore = service.nodes.length > 1 || forMs > view.usualDurationMs || linksOf(service, view).length === 0;
  if (scenario === undefined || showsMore) yield* stalls.asStall({ service, fault }, forMs) ?? underLoad(fault.drawAt(service), forMs);
  if (scenario !== undefined) yield* scenario;
}

/** All dependencies stall together when the last one is due, instead of a partition of each. A stop signal goes with each first kill. */
function scenarioFor({ service, fault }: FaultAtService, runner: ScenarioRunner): Script<unknown> | undefined {
  const { view } = runner;
  if (runner.run.hasViolation() || fault !== view.chosenFaults.find(({ kind }) => kind === fault.kind)) return undefined;
  const stall = stallOfFirstRound(runner);
  if (fault.kind === 'partition' && stall?.services.includes(service) === true) {
    const last = faultsAtServices([fault], view).findLast((pair) => stall.services.includes(pair.service));
    return last?.service === service ? playShared(dependencyStall, stall, runner) : sleep(0);
  }
  const stop = runner.placesOf(gracefulStop).find((place) => place === service);
  return fault.kind === 'kill' && stop !== undefined ? runner.play(gracefulStop, stop) : undefined;
}

function shortenedFault({ service, fault }: FaultAtService, maxMs: Ms, view: FullScenarioView): Script {
  const forMs = Math.round(Math.min(faultDurationMs(service, fault, view), maxMs));
  return underLoad(fault.drawAt(service), forMs);
}
