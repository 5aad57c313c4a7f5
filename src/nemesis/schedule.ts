/**
 * A random schedule of faults, drawn from the seed as explicit steps before the run. Every requested random fault comes once before any comes
 * twice, in a new random order for each round. If the time is short, the rests between faults and, to a lesser degree, the faults
 * themselves are shortened so that the first round fits. Faults come one at a time, but sometimes a soft one (a lossy or slow network)
 * overlaps a hard one. All end some time before the phase does, so that the run shows whether the cluster recovers under load.
 */
import {
  badInput,
  drawnFaultsMax,
  drawOrder,
  drawUnit,
  type FaultStep,
  faultKindOf,
  type Ms,
  type NodeId,
  type RandomFault,
  randomFaults,
} from '../core/index.ts';
import { describeUnmet, type FaultSupport, faultUnavailable, unmetByRandomFault } from './fault-needs.ts';

export interface ScheduleRequest {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Names of `randomFaults`. */
  readonly randomFaults: readonly string[];
  /** Average time from the start of one fault to the start of the next. */
  readonly intervalMs: Ms;
  /** Average duration of a fault. */
  readonly durationMs: Ms;
  /** Minimum rest after a fault that leaves a majority. Default 500 ms: the cluster repairs most of the damage before the next fault. */
  readonly leastRestMs?: Ms;
  /** Length of the phase. */
  readonly safetyMs: Ms;
  /** The faults that the system supports. Absent: all faults are possible. */
  readonly support?: FaultSupport;
}

/**
 * Every step ends before `safetyMs` and has no unmet need. Throws `FaultlineError` for a random fault that is unknown, needs more nodes, or can
 * never come into force.
 */
export function drawSchedule(request: ScheduleRequest): FaultStep[] {
  const chosen = request.randomFaults.map((name) => choose(name, request));
  if (chosen.length === 0) return [];
  const order = createRounds(request.seed, chosen);
  for (const scale of scales) {
    const steps = layOut(request, order, scale);
    if (steps.length >= chosen.length) return withBursts(steps);
  }
  return withBursts(layOut(request, order, tightest));

  function withBursts(steps: readonly FaultStep[]): FaultStep[] {
    const strikesMax = Math.max(1, Math.floor(drawnFaultsMax / steps.length));
    return steps.flatMap((step, i) => {
      const { randomFault } = order(i);
      return randomFault.isBurst === true ? strikesOf(step, randomFault, request).slice(0, strikesMax) : step;
    });
  }
}

/** Throws like `drawSchedule`, for faults that are drawn while a run goes on. */
export function requireDrawable(request: ScheduleRequest): void {
  for (const name of request.randomFaults) choose(name, request);
}

/** In heartbeats. The longest strikes just outlast the usual election timeout. */
const strikeRounds = [2, 16] as const;
const gapRounds = [1, 4] as const;

/** Fills the time of the step. The first strike keeps its id. */
function strikesOf(step: FaultStep, randomFault: RandomFault, { seed, nodes, support }: ScheduleRequest): FaultStep[] {
  const roundMs = support?.roundMs() ?? instantMs;
  const endMs = endOf([step]);
  const strikes: FaultStep[] = [];
  for (let atMs = endMs - (step.forMs ?? 0); atMs < endMs; ) {
    const id = strikes.length === 0 ? step.id : `${step.id}-${strikes.length + 1}`;
    const drawMs = ([least, most]: readonly [number, number], what: string): Ms =>
      Math.ceil(roundMs * least * (most / least) ** drawUnit(seed, what, id));
    const spec = randomFault.draw(seed, id, nodes, support?.leader ?? true);
    const forMs = Math.min(endMs - atMs, faultKindOf(spec.kind)?.isInstant === true ? instantMs : drawMs(strikeRounds, 'strike'));
    strikes.push({ ...spec, id, when: { atMs }, forMs });
    atMs += forMs + drawMs(gapRounds, 'gap');
  }
  return strikes;
}

/** Time without faults before the first fault, and time to recover after the last; each at most a tenth of the phase. */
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

interface Scale {
  readonly rest: number;
  readonly duration: number;
}

interface Chosen {
  readonly name: string;
  readonly randomFault: RandomFault;
}

function choose(name: string, { nodes: { length: nodeCount }, support }: ScheduleRequest): Chosen {
  const known = support?.randomFaults ?? randomFaults;
  const randomFault = known.get(name);
  if (randomFault === undefined) {
    throw badInput('unknown-fault', `A fault should be one of ${[...known.keys()].join(', ')}; got "${name}".`);
  }
  if (nodeCount < randomFault.minNodes) {
    const advice = 'take it out or raise the number of nodes';
    throw badInput('too-few-nodes', `Fault ${name} needs at least ${randomFault.minNodes} nodes, got ${nodeCount}; ${advice}.`);
  }
  const unmet = support === undefined ? undefined : unmetByRandomFault(name, support);
  if (unmet !== undefined) throw badInput(faultUnavailable, `Fault ${name}: ${describeUnmet(unmet)}.`);
  return { name, randomFault };
}

function layOut(request: ScheduleRequest, order: (index: number) => Chosen, scale: Scale): FaultStep[] {
  const { seed, nodes, safetyMs } = request;
  const lastEndMs = safetyMs - Math.min(recoveryMs, safetyMs / 10);
  const steps: FaultStep[] = [];
  let atMs = Math.min(calmMs, Math.round(safetyMs / 10));
  let alone = true;
  while (steps.length < drawnFaultsMax) {
    const { randomFault } = order(steps.length);
    const next = order(steps.length + 1);
    const id = `f${steps.length + 1}`;
    const spec = randomFault.draw(seed, id, nodes, request.support?.leader ?? true);
    const isInstant = randomFault.isBurst !== true && faultKindOf(spec.kind, request.support?.faults)?.isInstant;
    const forMs = Math.round(isInstant ? instantMs : request.durationMs * scale.duration * vary(seed, 'duration', id));
    if (forMs <= 0 || atMs + forMs > lastEndMs) break;
    steps.push({ ...spec, id, when: { atMs }, forMs });
    // A fault that overlaps the one before is not overlapped again: at most two are in force at a time.
    const overlaps: boolean = alone && compatible(randomFault, next.randomFault) && drawUnit(seed, 'overlap', id) < overlapProbability;
    alone = !overlaps;
    atMs = overlaps ? Math.round(atMs + forMs * overlapAt) : Math.ceil(endOf(steps) + rest(request, randomFault, scale, id));
  }
  return steps;
}

/** Returns the random fault at each index: rounds of all random faults, each in its own order. */
function createRounds(seed: number, chosen: readonly Chosen[]): (index: number) => Chosen {
  const rounds: Chosen[][] = [];
  return (index) => {
    const round = Math.floor(index / chosen.length);
    rounds[round] ??= drawOrder(chosen, seed, 'round', round);
    return rounds[round][index % chosen.length] as Chosen;
  };
}

function compatible(a: RandomFault, b: RandomFault): boolean {
  return (a.weight === 'soft' && b.weight === 'hard') || (a.weight === 'hard' && b.weight === 'soft');
}

function rest(
  { seed, intervalMs, durationMs, leastRestMs = defaultRestMs }: ScheduleRequest,
  randomFault: RandomFault,
  scale: Scale,
  id: string,
): Ms {
  const drawn = Math.max(0, intervalMs - durationMs) * scale.rest * vary(seed, 'rest', id);
  return Math.max(randomFault.weight === 'fatal' ? fatalRestMs : leastRestMs, drawn);
}

function endOf(steps: readonly FaultStep[]): Ms {
  return Math.max(...steps.map((step) => ('atMs' in step.when ? step.when.atMs : 0) + (step.forMs ?? 0)));
}

/** A random factor from 0.7 to 1.3. */
function vary(seed: number, what: string, id: string): number {
  return 0.7 + 0.6 * drawUnit(seed, what, id);
}
