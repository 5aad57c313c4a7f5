/** What the schedules of `fault-sequences` are built from: named draws, and shared endings. */
import {
  drawInteger,
  drawItem,
  drawOrder,
  drawUnit,
  type FaultSpec,
  type FaultStep,
  fromSteps,
  type JsonObject,
  type Ms,
  type NodeId,
  type Script,
  type Target,
  type Timing,
  triggerRole,
  type When,
} from '../../core/index.ts';
import type { FaultSupport } from '../fault-needs.ts';

export interface SequenceRequest {
  readonly seed: number;
  /** At least three. */
  readonly nodes: readonly NodeId[];
  readonly timing: Timing;
  readonly support: FaultSupport;
  /** The names of the random faults that are possible. Sequences use no others. */
  readonly randomFaults: readonly string[];
  /** Distinguishes the draws of this sequence from those of the others in its plan. */
  readonly ordinal: number;
  /** When the first fault begins. */
  readonly atMs: Ms;
  /** The steps are named f1, f2 and so on, from this number. */
  readonly firstNumber: number;
}

type SequenceStep = FaultStep & { readonly forMs: Ms };

/** Builds the steps of one sequence. Each draw has a name, which is used once in a sequence. */
export class Sequence {
  readonly request: SequenceRequest;
  #nextNumber: number;

  constructor(request: SequenceRequest) {
    this.request = request;
    this.#nextNumber = request.firstNumber;
  }

  /** Schedules a fault. Later steps can refer to the result. */
  *add(spec: FaultSpec, when: When, forMs: Ms): Script<SequenceStep> {
    // Without a leader, the step soon targets another node, because the next steps wait for it.
    const resolveWithinMs = Math.ceil(this.request.timing.failoverMs[1] / 4);
    const id = `f${this.#nextNumber}`;
    this.#nextNumber += 1;
    const step: SequenceStep = { ...spec, id, when, forMs, resolveWithinMs };
    yield* fromSteps([step]);
    return step;
  }

  /**
   * The n-th message that matches, from the beginning of a step. If there are not so many, the
   * fault begins without it.
   */
  onMessage(after: FaultStep, match: JsonObject, occurrence: number): When {
    const { roundMs, failoverMs } = this.request.timing;
    const withinMs = Math.round(Math.min(failoverMs[1], 6 * roundMs));
    return { event: 'frame', match, occurrence, after: after.id, withinMs };
  }

  /**
   * One of the ways to take a node away. A leader that restarts may hand over at once; what `hold`
   * keeps arrives after the next election.
   */
  loss(name: string, target: Target): FaultSpec {
    const { randomFaults } = this.request;
    const stops = (['kill', 'power-cut', 'pause', 'restart'] as const).filter((kind) => randomFaults.includes(kind));
    const held: FaultSpec = { kind: 'hold', from: target, to: 'nodes' };
    const ways = [
      isolated(target),
      isolated(target),
      ...stops.map((kind) => ({ kind, target })),
      ...(target === 'leader' ? [held, held] : []),
    ];
    return this.draw(`${name} way`, ways);
  }

  /** A partition in two, in which a leader may keep some followers. */
  split(): FaultSpec {
    const { nodes } = this.request;
    return { kind: 'partition', shape: 'halves', target: this.order('halves', nodes).slice(0, Math.floor(nodes.length / 2)) };
  }

  randomFault(name: string): FaultSpec {
    const { seed, nodes, support } = this.request;
    const randomFault = support.randomFaults.get(name);
    if (randomFault === undefined) throw new TypeError(`Expected a random fault of ${support.system}, got "${name}".`);
    return randomFault.draw(seed, `sequence ${this.request.ordinal}`, nodes, support.leader);
  }

  /** A duration of about one of these multiples of the longest failover. */
  failovers(name: string, factors: readonly number[]): Ms {
    const factor = this.draw(`${name} failovers`, factors) * (0.85 + 0.3 * this.unit(`${name} spread`));
    return Math.ceil(this.request.timing.failoverMs[1] * factor);
  }

  draw<T>(name: string, table: readonly T[]): T {
    return drawItem(table, this.request.seed, 'sequence', this.request.ordinal, name);
  }

  integer(name: string, from: number, to: number): number {
    return drawInteger(from, to, this.request.seed, 'sequence', this.request.ordinal, name);
  }

  unit(name: string): number {
    return drawUnit(this.request.seed, 'sequence', this.request.ordinal, name);
  }

  order<T>(name: string, items: readonly T[]): T[] {
    return drawOrder(items, this.request.seed, 'sequence', this.request.ordinal, name);
  }
}

/** The node has caught up after one message or after many, so small counts are more likely. */
const returnCounts = [1, 2, 2, 3, 3, 4, 5, 6, 8, 12];
/** The delay of a node that returns, as a share of the shortest failover. */
const slownessShares = [0.02, 0.1, 0.3];

/**
 * When `absence` ends, its node is slow, so that its return takes longer. One of its first messages
 * sets off the next fault.
 */
export function* interruptReturn(sequence: Sequence, absence: SequenceStep): Script {
  const { timing, randomFaults } = sequence.request;
  const node = `@${absence.id}`;
  const latencyMs = Math.ceil(timing.failoverMs[0] * sequence.draw('slowness', slownessShares));
  // One disk call may last until another node leads.
  const stallMs = 2 * timing.failoverMs[1];
  const ways: FaultSpec[] = [
    { kind: 'delay', from: 'nodes', to: node, latencyMs },
    { kind: 'delay', from: node, to: 'nodes', latencyMs },
  ];
  if (randomFaults.includes('slow-disk')) {
    ways.push({ kind: 'slow-disk', target: node, latencyMs });
    ways.push({ kind: 'slow-disk', target: node, latencyMs: stallMs });
  }
  const onReturn: When = { atMs: absence.forMs, after: absence.id };
  const forMs = sequence.failovers('slow', [1, 2]);
  const slow = yield* sequence.add(sequence.draw('slow', ways), onReturn, forMs);
  const count = sequence.draw('messages', returnCounts);
  yield* interrupt(sequence, absence, sequence.onMessage(slow, { from: node }, count));
}

/**
 * The leader is lost; or, less often, the node that the procedure is about, or the sender of the
 * message, restarts.
 */
export function* interrupt(sequence: Sequence, cause: FaultStep, when: When): Script {
  const victims = ['leader', 'leader', 'leader', 'leader', `@${cause.id}`, triggerRole];
  const victim = sequence.draw('victim', victims);
  if (victim !== 'leader') return yield* restartAtOnce(sequence, victim, when);
  const isSplit = sequence.draw('replaced', [true, false, false, false, false]);
  const spec = isSplit ? sequence.split() : sequence.loss('interruption', victim);
  const loss = yield* sequence.add(spec, when, sequence.failovers('interruption', [1, 1.5, 2]));
  if (!sequence.draw('restart', [true, false, false])) return;
  // A node that restarts has only its disk to go on with.
  const afterMs = Math.round(loss.forMs * sequence.unit('restart time'));
  const restarted = sequence.draw('restarted', [`@${cause.id}`, `!@${loss.id}`, 'one']);
  yield* restartAtOnce(sequence, restarted, { atMs: afterMs, after: loss.id });
}

/**
 * How long a node is down, as a share of the time between two rounds of messages: the others do not
 * notice it.
 */
const downShares = [0.05, 0.05, 0.5];

export function* restartAtOnce(sequence: Sequence, target: Target, when: When): Script {
  const { timing, randomFaults } = sequence.request;
  const drawn = sequence.draw('restart kind', ['kill', 'power-cut'] as const);
  const kind = randomFaults.includes(drawn) ? drawn : 'kill';
  const forMs = Math.ceil(timing.roundMs * sequence.draw('down', downShares));
  yield* sequence.add({ kind, target }, when, forMs);
}

export function isolated(target: Target): FaultSpec {
  return { kind: 'partition', shape: 'isolate', target };
}
