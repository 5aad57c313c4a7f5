/**
 * The default faults of a system with services. A round has three parts: resets, the faults that a
 * process survives, and restarts. Restarts come last, so that they repair nothing unnoticed.
 */
import { drawnFaultsMax, type Ms, pursuesGoals, restartsNodes, type Script, sleep } from '../../core/index.ts';
import { play, underLoad } from '../combinators.ts';
import {
  deeperOutages,
  dependencyStall,
  furtherScenario,
  gracefulStop,
  isBlackhole,
  outagesOfFirstRound,
  partialReplies,
  silentConnections,
  stallOfFirstRound,
  withSplitReplies,
} from '../dependencies/index.ts';
import { linksOf, type RunView } from '../run-view.ts';
import { instantMs } from '../schedules/index.ts';
import { type AllowedFault, allowedFaults, drawAt, usualDurationMs } from './allowed-faults.ts';
import { repeatedKills } from './repeated-kills.ts';
import { resetStorm } from './reset-storm.ts';
import { rollingPause } from './rolling-pause.ts';
import type { LiveScenario } from './scenario.ts';
import { awaitLoad, durationAt, type ServiceTurn, turnsOf } from './service-turns.ts';
import { linksOfSleepingWorkers, sleepingWorker } from './sleeping-worker.ts';

const ROUND_MAX_MS: Ms = 20_000;
/** Truncated replies break connections too, so they replace this much of the other resets. */
const TRUNCATIONS_CREDIT_MS: Ms = 1000;
/** The rounds leave the other faults of a plan for open goals. */
const FAULTS_MAX = drawnFaultsMax * 0.8;

interface Part {
  readonly faults: readonly AllowedFault[];
  /** Its share of a round that has all three parts. */
  readonly share: number;
  run(slot: Slot, view: RunView): Script;
}

/** One part in one round. */
interface Slot {
  readonly faults: readonly AllowedFault[];
  readonly lengthMs: Ms;
  /** The round takes as long as it needs. In any other, faults are shortened or left out to fit. */
  readonly isWholeRound: boolean;
}

export const serviceRounds: LiveScenario<{ readonly untilMs: Ms }> = {
  name: 'service-rounds',
  description:
    'The default of a system with services: resets, then a partition and a pause of each service, then its kills. The first round also has the scenarios for applications, and later ones repeat some of them. A longer time limit gives longer outages, and more rounds.',

  *run({ untilMs }, view) {
    const parts = partsOf(allowedFaults(view).filter((fault) => !isBlackhole(fault, view)));
    let isFirstRound = true;
    const roundMs = Math.min(untilMs, ROUND_MAX_MS);
    const shareSum = parts.reduce((sum, { share }) => sum + share, 0);
    let isWholeRound = pursuesGoals(view.plan);
    yield* awaitLoad(view);
    do {
      const fromMs = view.elapsedMs();
      for (const { faults, share, run } of parts) {
        yield* run({ faults, lengthMs: (roundMs / shareSum) * share, isWholeRound }, view);
      }
      if (isWholeRound) yield* outagesOfFirstRound(view);
      if (isFirstRound) for (const place of silentConnections.places(view)) yield* play(silentConnections, place, view);
      yield* isWholeRound ? deeperOutages(view) : furtherScenario(view);
      isWholeRound = false;
      isFirstRound = false;
      // A very long run rests between rounds, so that its faults last until its end.
      const usedShare = Math.min(1, view.decided().faults.length / FAULTS_MAX);
      const nextMs = Math.max(fromMs + instantMs, usedShare * untilMs);
      yield* sleep(nextMs - view.elapsedMs());
    } while (view.elapsedMs() + roundMs / 4 < untilMs);
  },
};

function partsOf(faults: readonly AllowedFault[]): Part[] {
  const resets = faults.filter(({ kind }) => kind === 'reset');
  const restarts = faults.filter(({ kind }) => restartsNodes(kind));
  const partitions = faults.filter(({ kind }) => kind === 'partition');
  const others = faults.filter((fault) => ![...resets, ...restarts, ...partitions].includes(fault));
  const parts = [
    { faults: resets, share: 0.35, run: resetLinks },
    // A service that was partitioned has work waiting, so the pause that follows finds it busy.
    { faults: [...partitions, ...others], share: 0.35, run: visitServices },
    { faults: restarts, share: 0.3, run: visitServices },
  ];
  return parts.filter((part) => part.faults.length > 0);
}

function* resetLinks({ lengthMs, isWholeRound }: Slot, view: RunView): Script {
  const hasTruncations = isWholeRound && view.plan.aims?.outagesMs !== undefined;
  const stormMs = hasTruncations ? lengthMs - TRUNCATIONS_CREDIT_MS : lengthMs;
  const untilMs = Math.min(view.plan.phases.safetyMs, view.elapsedMs() + stormMs);
  yield* play(resetStorm, { untilMs }, view);
  if (!isWholeRound) return;
  // Truncated replies would count as lost ones, although they strike only a worker's first round trips.
  const sleeping = linksOfSleepingWorkers(view);
  yield* partialReplies(view);
  for (const link of sleeping) yield* withSplitReplies(link, play(sleepingWorker, link, view), view);
}

/** Half of a turn's time is for its fault, and half for the repeats. */
function* visitServices({ faults, lengthMs, isWholeRound }: Slot, view: RunView): Script {
  const turns = turnsOf(faults, view);
  const endMs = view.elapsedMs() + lengthMs;
  const halfTurnMs = lengthMs / turns.length / 2;
  for (const turn of turns) {
    if (isWholeRound) yield* wholeFault(turn, view);
    else yield* shortenedFault(turn, Math.max(instantMs, halfTurnMs), view);
    yield* play(repeatedKills, { ...turn, untilMs: view.elapsedMs() + halfTurnMs, isWholeRound }, view);
    if (!isWholeRound && view.elapsedMs() >= endMs) return;
  }
}

function* wholeFault({ service, fault }: ServiceTurn, view: RunView): Script {
  const isPause = fault.kind === 'pause' && fault.isBurst !== true;
  const rolling = rollingPause.places(view).find((place) => place.service === service);
  if (isPause && rolling !== undefined) return yield* play(rollingPause, rolling, view);

  // A scenario takes the place of the usual fault, unless that has more to show: a failover, or the only downtime of the service.
  const forMs = durationAt(service, fault, view);
  const scenario = scenarioOfTurn({ service, fault }, view);
  const showsMore = service.nodes.length > 1 || forMs > usualDurationMs(view) || linksOf(service, view).length === 0;
  if (scenario === undefined || showsMore) yield* underLoad(drawAt(service, fault, view), forMs);
  if (scenario !== undefined) yield* scenario;
}

/** The shared stall stands for the partition of each dependency, and comes in the turn of the last. A stop signal goes with each first kill. */
function scenarioOfTurn({ service, fault }: ServiceTurn, view: RunView): Script | undefined {
  if (view.hasViolation() || fault !== allowedFaults(view).find(({ kind }) => kind === fault.kind)) return undefined;
  const stall = stallOfFirstRound(view);
  if (fault.kind === 'partition' && stall?.services.includes(service) === true) {
    const last = turnsOf([fault], view).findLast((turn) => stall.services.includes(turn.service));
    return last?.service === service ? play(dependencyStall, stall, view) : sleep(0);
  }
  const stop = gracefulStop.places(view).find((place) => place.service === service);
  return fault.kind === 'kill' && stop !== undefined ? play(gracefulStop, stop, view) : undefined;
}

function shortenedFault({ service, fault }: ServiceTurn, maxMs: Ms, view: RunView): Script {
  const forMs = Math.round(Math.min(durationAt(service, fault, view), maxMs));
  return underLoad(drawAt(service, fault, view), forMs);
}
