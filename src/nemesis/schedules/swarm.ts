/**
 * Chooses the mix of schedules for one seed. A run with every fault at once rarely reaches rare
 * states; a run with a few kinds of fault, for a long time, does (Groce et al., "Swarm Testing",
 * 2012).
 */
import { drawnFaultsMax, type FaultStep, fromSteps, type Schedule, type Script, unroll } from '../../core/index.ts';
import { ambush } from './ambush.ts';
import { backgroundFaults } from './background-faults.ts';
import { faultSequences } from './fault-sequences.ts';
import { faultSubset } from './fault-subset.ts';
import { lastingFaults } from './lasting-faults.ts';
import { lateMessages } from './late-messages.ts';
import { maintenance } from './maintenance.ts';
import { inOrder, stepStartMs } from './steps.ts';
import { hasFixedPace, isLeftOpen, isPossible, rankRandomFaults, type SwarmRequest, servesLongEnough } from './swarm-request.ts';

/** What the load and the limits of a plan must be fitted to. */
export interface SwarmResult {
  /** The faults before ambushes and maintenance replaced some of their times. */
  readonly timed: readonly FaultStep[];
  /** Whether the cluster may hardly ever serve while faults are active. */
  readonly isHarsh: boolean;
}

/** Throws like `faultSubset`. */
export const swarm: Schedule<SwarmRequest, SwarmResult> = {
  name: 'swarm',
  description:
    'Gives each seed its own mix of faults and scenarios, so that many seeds reach rare states. ' +
    'A cluster has this with `--explore swarm` or `pct`, and in some seeds of `deep`.',
  *run(request: SwarmRequest): Script<SwarmResult> {
    const drawn = drawMix(request);
    const isHarsh = request.nodes.length < 3 || !servesLongEnough(drawn.timed, request);
    const eased = isHarsh ? drawWithMildEnd(request) : undefined;
    const { steps, timed } = eased ?? drawn;
    yield* fromSteps(steps);
    return { timed, isHarsh };
  },
};

interface Mix extends Pick<SwarmResult, 'timed'> {
  readonly steps: readonly FaultStep[];
}

function drawMix(request: SwarmRequest): Mix {
  const sequences = unroll(faultSequences.run(request));
  if (sequences.length > 0) return { steps: sequences, timed: sequences };

  const { seed, support } = request;
  const timed = unroll(independentFaults(request));
  const script = ambush.run({ ...request, script: fromSteps(timed) });
  const randomFaults = rankRandomFaults(request).map(({ name }) => name);
  return { steps: unroll(maintenance.run({ script, seed, randomFaults, support })), timed };
}

function* independentFaults(request: SwarmRequest): Script {
  const subset = faultSubset.run(request);
  if (hasFixedPace(request.kept)) return yield* subset;
  const prolonged = lastingFaults.run({ ...request, script: subset });
  const steps = unroll(backgroundFaults.run({ ...request, script: prolonged }));
  const atMs = Math.min(...steps.map(stepStartMs));
  const late = steps.length < drawnFaultsMax ? unroll(lateMessages.run({ ...request, atMs })) : [];
  yield* fromSteps(late.length === 0 ? steps : inOrder([...late, ...steps]));
}

/**
 * Clients that give up an operation after fewer failovers than this complete nothing that they
 * began during an outage.
 */
const timeoutFailoversMin = 2;
/**
 * The time that a cluster gets for serving after it has recovered, and the largest share of the
 * phase for both together.
 */
const closingServesMs = 700;
const closingShareMax = 0.4;

/**
 * If faults would leave the clients nothing to complete, they end earlier, and the phase closes
 * with a slightly slow network: the recovered cluster is then tested under load. Undefined if that
 * is not needed or not allowed.
 */
function drawWithMildEnd(request: SwarmRequest): Mix | undefined {
  const { nodes, kept, timing, timeLimitMs, operationTimeoutMs, calmNetwork } = request;
  const isTimeoutShort = operationTimeoutMs < timeoutFailoversMin * timing.failoverMs[1];
  if (nodes.length >= 3 && !isTimeoutShort) return undefined;
  const randomFault = nodes.length === 1 ? 'slow-clients' : 'delay';
  if (!isLeftOpen(kept) || calmNetwork || !isPossible(randomFault, request)) return undefined;

  const neededMs = 1.5 * timing.failoverMs[1] + closingServesMs;
  const forMs = Math.round(Math.min(timeLimitMs * closingShareMax, neededMs));
  const atMs = timeLimitMs - forMs;
  const { steps, timed } = drawMix({ ...request, timeLimitMs: atMs });
  if (steps.length === 0 || steps.length >= drawnFaultsMax) return undefined;
  const closing: FaultStep = {
    id: `f${steps.length + 1}`,
    kind: 'delay',
    from: nodes.length === 1 ? 'clients' : 'nodes',
    to: 'nodes',
    latencyMs: Math.ceil(timing.roundMs / 10),
    when: { atMs },
    forMs,
  };
  return { steps: [...steps, closing], timed: [...timed, closing] };
}
