/** The base of most swarm plans: a random schedule of a few kinds of fault, at a drawn pace. */
import {
  drawItem,
  type FaultSpec,
  type FaultStep,
  faultKindOf,
  fromSteps,
  type Ms,
  type RandomFault,
  type Schedule,
  type Script,
  type Target,
  unroll,
} from '../../core/index.ts';
import { randomSchedule, requireDrawable, type ScheduleRequest } from './random-faults.ts';
import { aimedAt, takesAnyOneNode } from './steps.ts';
import {
  boundedDurationMs,
  drawFromTable,
  durationFactors,
  type RankedFault,
  rankRandomFaults,
  type SwarmRequest,
  servesLongEnough,
} from './swarm-request.ts';
import { varyFault } from './vary-fault.ts';

/**
 * Uses the first attempt under which a majority can serve for long enough, or the last one if none
 * allows it (a single node and only crashes requested). Throws `FaultlineError` if the cluster is
 * too small for every requested random fault.
 */
export const faultSubset: Schedule<SwarmRequest> = {
  name: 'fault-subset',
  description:
    'Repeats a few kinds of fault at a random pace, sometimes always on the leader or on the ' +
    'same node. Every swarm run without fault sequences has this.',
  *run(request: SwarmRequest): Script {
    const { nodes, kept, support } = request;
    const ranked = rankRandomFaults(request);
    const neededCount = kept.every ? new Set(kept.only).size : 1;
    if (ranked.length < neededCount) {
      // The error names the requested fault that is impossible, or needs a larger cluster.
      requireDrawable({ nodes, randomFaults: kept.only ?? [], support });
      return;
    }
    let steps: FaultStep[] = [];
    for (const attempt of drawSubsetAttempts(ranked, request)) {
      steps = drawSteps(attempt, request);
      if (servesLongEnough(steps, request)) break;
    }
    yield* fromSteps(steps);
  },
};

interface Attempt {
  readonly faults: readonly RankedFault[];
  /** A factor for the drawn duration. */
  readonly stretch: number;
}

const stretches = [1, 2, 4];

/** The faults as drawn, the same plus one that a cluster works through, and those for longer. */
function drawSubsetAttempts(ranked: readonly RankedFault[], request: SwarmRequest): Attempt[] {
  const chosen = drawSubset(ranked, request);
  const bearable = ranked.find((fault) => !chosen.includes(fault) && isBearable(fault, request));
  const faults = bearable === undefined ? chosen : [...chosen, bearable];
  return [{ faults: chosen, stretch: 1 }, ...stretches.map((stretch) => ({ faults, stretch }))];
}

const faultCounts = [1, 2, 2, 3, 3, 4, 5, 6, 8];

function drawSubset(ranked: readonly RankedFault[], request: SwarmRequest): readonly RankedFault[] {
  const { seed, kept, calmNetwork } = request;
  if (kept.every) return ranked;
  const drawn = ranked.slice(0, drawFromTable(seed, 'flavours', faultCounts));
  if (!calmNetwork) return drawn;
  const ofNetwork = drawn.filter(({ randomFault }) => !('target' in sample(randomFault, request)));
  return drawn.filter((fault) => !ofNetwork.slice(1).includes(fault));
}

/**
 * Whether a cluster can work while the fault lasts. An instant fault does not count, because it has
 * no duration.
 */
function isBearable({ randomFault }: RankedFault, request: SwarmRequest): boolean {
  const kind = faultKindOf(sample(randomFault, request).kind, request.support.faults);
  return randomFault.weight === 'soft' && kind?.isInstant !== true;
}

function sample(randomFault: RandomFault, { seed, nodes }: SwarmRequest): FaultSpec {
  return randomFault.draw(seed, 'kind', nodes, true);
}

function drawSteps({ faults, stretch }: Attempt, request: SwarmRequest): FaultStep[] {
  const { seed, nodes, timeLimitMs, support } = request;
  const target = drawFixedTarget(request);
  const pace = drawPace(request, stretch, target !== undefined);
  const randomFaults = faults.map(({ name }) => name);
  const schedule: ScheduleRequest = { seed, nodes, randomFaults, timeLimitMs, support, ...pace };
  return unroll(randomSchedule.run(schedule)).map((drawn) => {
    const step = varyFault(drawn, request);
    if (target === undefined || !takesAnyOneNode(step, support.faults)) return step;
    return aimedAt(step, target, support.faults);
  });
}

/**
 * In one plan of three, each fault of one node targets the leader, directly after the last one, and
 * for little longer than a failover. So leaders fail while logs still differ. One plan in six
 * targets a single node instead, which never has time to recover.
 */
const fixedTargetChoices = ['leader', 'leader', 'one', undefined, undefined, undefined] as const;
const rapidDurationFactors = [0.7, 1, 1.5, 2];

/** The target of all faults of a single node; undefined if each fault chooses its own. */
function drawFixedTarget({ seed, nodes, kept, support }: SwarmRequest): Target | undefined {
  if (nodes.length < 3 || kept.every) return undefined;
  const choice = drawFromTable(seed, 'hunt', fixedTargetChoices);
  if (choice === undefined) return undefined;
  return choice === 'leader' && support.leader ? 'leader' : [drawItem(nodes, seed, 'hunted')];
}

const rests: readonly Ms[] = [0, 0, 200, 500, 1000, 2000];
/** Without a rest, a leader fails before it has repaired what its predecessor left behind. */
const leastRests: readonly Ms[] = [0, 0, 500];

interface Pace {
  readonly intervalMs: Ms;
  readonly durationMs: Ms;
  readonly leastRestMs?: Ms;
}

function drawPace(request: SwarmRequest, stretch: number, isRapid: boolean): Pace {
  const { seed, kept, timing, timeLimitMs, calmNetwork } = request;
  const factor = drawFromTable(seed, 'duration', isRapid ? rapidDurationFactors : durationFactors);
  const preferredMs = timing.failoverMs[1] * factor * (calmNetwork ? 0.5 : 1);
  const drawnMs = boundedDurationMs(preferredMs, timeLimitMs, stretch);
  const durationMs = kept.durationMs ?? Math.min(drawnMs, kept.intervalMs ?? drawnMs);
  // A suite that states the interval may also have limits for the recovery between faults.
  if (kept.intervalMs !== undefined) return { durationMs, intervalMs: kept.intervalMs };
  if (isRapid) return { durationMs, intervalMs: durationMs, leastRestMs: 0 };
  return {
    durationMs,
    intervalMs: durationMs + drawFromTable(seed, 'rest', rests),
    leastRestMs: drawFromTable(seed, 'least-rest', leastRests),
  };
}
