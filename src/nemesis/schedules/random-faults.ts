/**
 * A random schedule of faults, drawn from the seed as explicit steps before the run. Every
 * requested random fault comes once before any comes twice, in a new random order for each round.
 * If the time is short, the rests between faults and, to a lesser degree, the faults themselves are
 * shortened so that the first round fits. Faults come one at a time, but sometimes a soft one (a
 * lossy or slow network) overlaps a hard one. All end some time before the phase does, so that the
 * run shows whether the cluster recovers under load.
 */
import {
  badInput,
  drawnFaultsMax,
  drawOrder,
  drawUnit,
  type FaultStep,
  faultKindOf,
  fromSteps,
  inject,
  type Ms,
  type NodeId,
  type RandomFault,
  randomFaults,
  type Schedule,
  type Script,
  sleep,
  unroll,
} from '../../core/index.ts';
import { describeUnmet, type FaultSupport, faultUnavailable, unmetByRandomFault } from '../fault-needs.ts';
import { stepStartMs } from './steps.ts';

export interface ScheduleRequest {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Names of `randomFaults`. */
  readonly randomFaults: readonly string[];
  /** Average time from the start of one fault to the start of the next. */
  readonly intervalMs: Ms;
  /** Average duration of a fault. */
  readonly durationMs: Ms;
  /**
   * Minimum rest after a fault that leaves a majority. Default 500 ms: the cluster repairs most of
   * the damage before the next fault.
   */
  readonly leastRestMs?: Ms;
  /** Length of the phase. */
  readonly timeLimitMs: Ms;
  /** The faults that the system supports. Absent: all faults are possible. */
  readonly support?: FaultSupport;
}

/** Every fault ends before `timeLimitMs` and has no unmet need. Throws like `requireDrawable`. */
export const randomSchedule: Schedule<ScheduleRequest> = {
  name: 'random-faults',
  description:
    'Injects the chosen faults in a random order, each once before any comes twice, mostly with rests ' +
    'between them. This is the default of a cluster without the failover scenarios.',
  *run(request: ScheduleRequest): Script {
    const chosen = request.randomFaults.map((name) => choose(name, request));
    if (chosen.length === 0) return;
    const order = createRounds(request.seed, chosen);
    const steps = fitFirstRound(request, order, chosen.length);
    const burstLengthMax = Math.max(1, Math.floor(drawnFaultsMax / steps.length));
    const withBursts = steps.flatMap((step, i) => {
      if (order(i).isBurst !== true) return step;
      return unroll(burst(step, order(i), request)).slice(0, burstLengthMax);
    });
    yield* fromSteps(withBursts);
  },
};

/**
 * Throws `FaultlineError` for a random fault that is unknown, needs more nodes, or can never take
 * effect.
 */
export function requireDrawable(request: FaultChoice): void {
  for (const name of request.randomFaults) choose(name, request);
}

type FaultChoice = Pick<ScheduleRequest, 'nodes' | 'randomFaults' | 'support'>;

function choose(name: string, { nodes, support }: FaultChoice): RandomFault {
  const known = support?.randomFaults ?? randomFaults;
  const randomFault = known.get(name);
  if (randomFault === undefined) {
    throw badInput('unknown-fault', `A fault should be one of ${[...known.keys()].join(', ')}; got "${name}".`);
  }
  if (nodes.length < randomFault.minNodes) {
    const advice = 'take it out or raise the number of nodes';
    throw badInput('too-few-nodes', `Fault ${name} needs at least ${randomFault.minNodes} nodes, got ${nodes.length}; ${advice}.`);
  }
  const unmet = support === undefined ? undefined : unmetByRandomFault(name, support);
  if (unmet !== undefined) throw badInput(faultUnavailable, `Fault ${name}: ${describeUnmet(unmet)}.`);
  return randomFault;
}

/** The random fault at each position of the schedule. */
type Order = (index: number) => RandomFault;

/** Each round has all random faults, in an order of its own. */
function createRounds(seed: number, chosen: readonly RandomFault[]): Order {
  const rounds: RandomFault[][] = [];
  return (index) => {
    const round = Math.floor(index / chosen.length);
    rounds[round] ??= drawOrder(chosen, seed, 'round', round);
    return rounds[round][index % chosen.length] as RandomFault;
  };
}

interface Scale {
  readonly rest: number;
  readonly duration: number;
}

/** Factors for rests and durations, tried in turn until the first round fits. */
const scales: readonly Scale[] = [
  { rest: 1, duration: 1 },
  { rest: 0.75, duration: 0.9 },
  { rest: 0.5, duration: 0.8 },
  { rest: 0.25, duration: 0.7 },
  { rest: 0, duration: 0.6 },
  { rest: 0, duration: 0.5 },
];
const tightest: Scale = { rest: 0, duration: 0.4 };

function fitFirstRound(request: ScheduleRequest, order: Order, roundLength: number): FaultStep[] {
  for (const scale of scales) {
    const steps = unroll(layOut(request, order, scale));
    if (steps.length >= roundLength) return steps;
  }
  return unroll(layOut(request, order, tightest));
}

/**
 * Time without faults before the first fault, and time to recover after the last; each at most a
 * tenth of the phase.
 */
const calmMs = 1500;
const recoveryMs = 1500;
const defaultRestMs = 500;
/** Minimum rest after a fault that leaves no majority: nodes must restart and elect a leader. */
const fatalRestMs = 2000;
/** An instant fault gets this duration, so that its effect can be observed. */
export const instantMs: Ms = 100;
const overlapProbability = 0.3;
/** An overlapping fault begins after this share of the first fault's duration. */
const overlapAt = 0.4;

function* layOut(request: ScheduleRequest, order: Order, scale: Scale): Script {
  const { seed, nodes, durationMs, timeLimitMs, support } = request;
  const lastEndMs = timeLimitMs - Math.min(recoveryMs, timeLimitMs / 10);
  let nowMs: Ms = Math.min(calmMs, Math.round(timeLimitMs / 10));
  let healedAtMs: Ms = 0;
  let overlaps: boolean = false;
  yield* sleep(nowMs);
  for (let index = 0; index < drawnFaultsMax; index += 1) {
    const id = `f${index + 1}`;
    const fault = order(index);
    const spec = fault.draw(seed, id, nodes, support?.leader ?? true);
    const isInstant = fault.isBurst !== true && faultKindOf(spec.kind, support?.faults)?.isInstant;
    const drawnMs = Math.round(durationMs * scale.duration * vary(seed, 'duration', id));
    const forMs = isInstant ? instantMs : drawnMs;
    if (forMs <= 0 || nowMs + forMs > lastEndMs) return;
    yield* inject(spec, { id, forMs });
    healedAtMs = Math.max(healedAtMs, nowMs + forMs);

    // A fault that overlaps the one before is not overlapped again: at most two are active.
    const mayOverlap: boolean = !overlaps && compatible(fault, order(index + 1));
    overlaps = mayOverlap && drawUnit(seed, 'overlap', id) < overlapProbability;
    const restedAtMs = Math.ceil(healedAtMs + drawRestMs(request, fault, scale, id));
    const nextMs: Ms = overlaps ? Math.round(nowMs + forMs * overlapAt) : restedAtMs;
    yield* sleep(nextMs - nowMs);
    nowMs = nextMs;
  }
}

function compatible(a: RandomFault, b: RandomFault): boolean {
  return (a.weight === 'soft' && b.weight === 'hard') || (a.weight === 'hard' && b.weight === 'soft');
}

function drawRestMs(request: ScheduleRequest, fault: RandomFault, scale: Scale, id: string): Ms {
  const { seed, intervalMs, durationMs, leastRestMs = defaultRestMs } = request;
  const drawnMs = Math.max(0, intervalMs - durationMs) * scale.rest * vary(seed, 'rest', id);
  return Math.max(fault.weight === 'fatal' ? fatalRestMs : leastRestMs, drawnMs);
}

/** A random factor from 0.7 to 1.3. */
function vary(seed: number, what: string, id: string): number {
  return 0.7 + 0.6 * drawUnit(seed, what, id);
}

/** In heartbeats. The longest faults of a burst just outlast the usual election timeout. */
const burstFaultRounds = [2, 16] as const;
const burstGapRounds = [1, 4] as const;

/** Fills the time of the step with short faults. The first one keeps the step's id. */
function* burst(step: FaultStep, fault: RandomFault, request: ScheduleRequest): Script {
  const { seed, nodes, support } = request;
  const roundMs = support?.roundMs() ?? instantMs;
  let leftMs: Ms = step.forMs ?? 0;
  yield* sleep(stepStartMs(step));
  for (let count = 1; leftMs > 0; count += 1) {
    const id = count === 1 ? step.id : `${step.id}-${count}`;
    const drawMs = ([least, most]: readonly [number, number], what: string): Ms =>
      Math.ceil(roundMs * least * (most / least) ** drawUnit(seed, what, id));
    const spec = fault.draw(seed, id, nodes, support?.leader ?? true);
    const isInstant = faultKindOf(spec.kind)?.isInstant === true;
    const forMs = Math.min(leftMs, isInstant ? instantMs : drawMs(burstFaultRounds, 'strike'));
    yield* inject(spec, { id, forMs });
    const untilNextMs = forMs + drawMs(burstGapRounds, 'gap');
    yield* sleep(untilNextMs);
    leftMs -= untilNextMs;
  }
}
