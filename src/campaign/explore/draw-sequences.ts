/**
 * Sequences of faults that depend on each other. Independent faults rarely fall into the few milliseconds in which a cluster is in the
 * middle of something: a change that an operator asked for, or a node that catches up. In a sequence, the first fault starts such a
 * procedure, and the next one interrupts it after a drawn number of messages. Counting messages needs no knowledge of the protocol, and fits
 * every speed of network and disks (after Gao et al., "CrashFuzz", ICSE 2023, which crashes nodes during recovery).
 */
import {
  drawInteger,
  drawItem,
  drawnFaultsMax,
  drawOrder,
  drawUnit,
  type FaultSpec,
  type FaultStep,
  type JsonObject,
  type Ms,
  majorityOf,
  type NodeId,
  type StepTiming,
  type Target,
  type Timing,
  triggerRole,
  type When,
} from '../../core/index.ts';
import type { FaultSupport } from '../../nemesis/index.ts';

export interface SequencesRequest {
  readonly seed: number;
  /** At least three. */
  readonly nodes: readonly NodeId[];
  readonly timing: Timing;
  readonly support: FaultSupport;
  /** The names of the random faults that are possible. Sequences use no others. */
  readonly randomFaults: readonly string[];
  /** All faults begin and end between these times. */
  readonly fromMs: Ms;
  readonly toMs: Ms;
  /** The steps are named f1, f2 and so on, from this number. */
  readonly firstNumber: number;
}

/** Whether these random faults are enough for every kind of sequence. */
export function allowsSequences(randomFaults: readonly string[]): boolean {
  return ['partition-leader', 'kill', 'hold', 'delay'].every((name) => randomFaults.includes(name));
}

/** Time between two sequences, as a multiple of the longest failover. With 0, the next one meets what the last one left behind. */
const restFactors = [0, 0.5, 0.5, 1];
/** A sequence that does not fit into the remaining time is drawn again, this many times at most. */
const TRIES_MAX = 4;

/**
 * One sequence after the other, for as long as they fit. The fault that ends last stays for the rest of the time, at least for a failover:
 * a run must also show that the cluster serves during a fault.
 */
export function drawSequences(request: SequencesRequest): FaultStep[] {
  const { seed, timing, fromMs, toMs, firstNumber } = request;
  const kinds = ownFaultsOf(request).length === 0 ? [interruptedCatchUp, exchange] : sequenceKinds;
  const steps: Step[] = [];
  let atMs = fromMs;
  for (let ordinal = 0, tries = 0; tries < TRIES_MAX; ordinal += 1) {
    const sequence = new Sequence(request, ordinal, firstNumber + steps.length);
    drawItem(kinds, seed, 'sequence', ordinal)(sequence, atMs);
    if (sequence.endMs + timing.failoverMs[1] > toMs || firstNumber + steps.length + sequence.steps.length > drawnFaultsMax) {
      tries += 1;
      continue;
    }
    steps.push(...sequence.steps);
    atMs = Math.round(sequence.endMs + timing.failoverMs[1] * sequence.draw('rest', restFactors));
  }
  const endsMs = steps.map((step) => latestStartOf(step, steps) + step.forMs);
  const endMs = Math.max(...endsMs);
  const last = endsMs.indexOf(endMs);
  return steps.map((step, i) => (i === last ? { ...step, forMs: step.forMs + toMs - endMs } : step));
}

const sequenceKinds = [
  interruptedChange,
  interruptedChange,
  interruptedCatchUp,
  interruptedCatchUp,
  interruptedCatchUp,
  exchange,
  exchange,
];

/** The system's own faults, like a change of members. Each is a request, and starts something when it begins, and again when it ends. */
function ownFaultsOf({ randomFaults, support }: SequencesRequest): string[] {
  return randomFaults.filter((name) => Object.hasOwn(support.faults, name));
}

/** A procedure of a few round trips is over after about this many messages to each node. */
const CHANGE_MESSAGES_MAX = 8;

/** An operator asks for something, or undoes it, and a node is lost before that is done. */
function interruptedChange(sequence: Sequence, atMs: Ms): void {
  const { request } = sequence;
  const { faults } = request.support;
  // Those that take a node out of service have more steps, and are drawn more often.
  const names = ownFaultsOf(request).flatMap((name) => (faults[name]?.isolates === true ? [name, name, name] : [name]));
  const name = sequence.draw('change', names);
  const isInstant = faults[name]?.isInstant === true;
  const isUndone = !isInstant && sequence.draw('undone', [true, false]);
  const forMs = isInstant ? request.timing.roundMs : sequence.failovers('change', isUndone ? [0.5, 1] : [1, 2]);
  const change = sequence.add(sequence.randomFault(name), { atMs }, forMs);
  if (isUndone) return interruptReturn(sequence, change);
  const count = sequence.integer('messages', 1, CHANGE_MESSAGES_MAX * (request.nodes.length - 1));
  interrupt(sequence, change, sequence.onMessage(change, { from: `!@${change.id}` }, count));
}

/** A node misses what the others do, and a node is lost while it catches up. A former leader may also have to give up what it did alone. */
function interruptedCatchUp(sequence: Sequence, atMs: Ms): void {
  const isLeader = sequence.draw('leader', [true, false]);
  const spec = isLeader ? isolated('leader') : sequence.loss('absence', 'follower');
  interruptReturn(sequence, sequence.add(spec, { atMs }, sequence.failovers('absence', isLeader ? [1, 1.3, 2] : [0.5, 1, 2])));
}

/** The node has caught up after one message or after many, so small counts are more likely. */
const returnCounts = [1, 2, 2, 3, 3, 4, 5, 6, 8, 12];
/** The delay of a node that returns, as a share of the shortest failover. */
const slownessShares = [0.02, 0.1, 0.3];

/** When `absence` ends, its node is slow, so that its return takes longer. One of its first messages sets off the next fault. */
function interruptReturn(sequence: Sequence, absence: Step): void {
  const { timing, randomFaults } = sequence.request;
  const node = `@${absence.id}`;
  const latencyMs = Math.ceil(timing.failoverMs[0] * sequence.draw('slowness', slownessShares));
  // One disk call may last until another node leads.
  const stallMs = 2 * timing.failoverMs[1];
  const ways: FaultSpec[] = [
    { kind: 'delay', from: 'nodes', to: node, latencyMs },
    { kind: 'delay', from: node, to: 'nodes', latencyMs },
    ...(randomFaults.includes('slow-disk')
      ? [latencyMs, stallMs].map((ms) => ({ kind: 'slow-disk', target: node, latencyMs: ms }) as const)
      : []),
  ];
  const slow = sequence.add(sequence.draw('slow', ways), { atMs: absence.forMs, after: absence.id }, sequence.failovers('slow', [1, 2]));
  interrupt(sequence, absence, sequence.onMessage(slow, { from: node }, sequence.draw('messages', returnCounts)));
}

/** The leader is lost; or, less often, the node that the procedure is about, or the sender of the message, restarts. */
function interrupt(sequence: Sequence, cause: Step, when: When): void {
  const victim = sequence.draw('victim', ['leader', 'leader', 'leader', 'leader', `@${cause.id}`, triggerRole]);
  if (victim !== 'leader') return restartAtOnce(sequence, victim, when);
  const spec = sequence.draw('replaced', [true, false, false, false, false]) ? sequence.split() : sequence.loss('interruption', victim);
  const loss = sequence.add(spec, when, sequence.failovers('interruption', [1, 1.5, 2]));
  if (!sequence.draw('restart', [true, false, false])) return;
  // A node that restarts has only its disk to go on with.
  const afterMs = Math.round(loss.forMs * sequence.unit('restart time'));
  restartAtOnce(sequence, sequence.draw('restarted', [`@${cause.id}`, `!@${loss.id}`, 'one']), { atMs: afterMs, after: loss.id });
}

/**
 * A node that has given up on the leader returns at the instant at which the leader is lost, so an election begins without the usual wait.
 * Often clients were held meanwhile, so that the node has missed nothing and can win; and often the nodes that it needs have just restarted.
 */
function exchange(sequence: Sequence, atMs: Ms): void {
  const { nodes } = sequence.request;
  const [node = '', ...others] = sequence.order('nodes', nodes);
  const forMs = sequence.failovers('absence', [1, 1.2]);
  const { roundMs } = sequence.request.timing;
  const isIdle = sequence.draw('idle', [true, true, false]);
  if (isIdle) sequence.add({ kind: 'hold', from: 'clients', to: 'nodes' }, { atMs }, forMs + 2 * roundMs);
  const leftMs = atMs + roundMs;
  const deaf: FaultSpec = { kind: 'partition', shape: 'one-way', target: [node], direction: 'in' };
  sequence.add(sequence.draw('absence kind', [isolated([node]), deaf]), { atMs: leftMs }, forMs);
  const when = { atMs: leftMs + forMs };
  const spec = sequence.draw('loss kind', [true, false]) ? isolated('leader') : sequence.loss('loss', 'leader');
  sequence.add(spec, when, sequence.failovers('loss', [0.7, 1, 1.5]));
  if (sequence.draw('restart', [true, true, true, false])) restartAtOnce(sequence, others.slice(0, majorityOf(nodes.length) - 1), when);
}

/** How long a node is down, as a share of the time between two rounds of messages: the others do not notice it. */
const downShares = [0.05, 0.05, 0.5];

function restartAtOnce(sequence: Sequence, target: Target, when: When): void {
  const { timing, randomFaults } = sequence.request;
  const kind = randomFaults.includes('power-cut') ? sequence.draw('restart kind', ['kill', 'power-cut'] as const) : 'kill';
  sequence.add({ kind, target }, when, Math.ceil(timing.roundMs * sequence.draw('down', downShares)));
}

function isolated(target: Target): FaultSpec {
  return { kind: 'partition', shape: 'isolate', target };
}

type Step = FaultStep & { readonly forMs: Ms };

/** The steps of one sequence, and its draws. Each draw has a name, which is used once in a sequence. */
class Sequence {
  readonly request: SequencesRequest;
  readonly steps: Step[] = [];
  /** The latest time at which a step ends, if each finds its target. */
  endMs: Ms = 0;
  readonly #ordinal: number;
  readonly #firstNumber: number;

  constructor(request: SequencesRequest, ordinal: number, firstNumber: number) {
    this.request = request;
    this.#ordinal = ordinal;
    this.#firstNumber = firstNumber;
  }

  add(spec: FaultSpec, when: When, forMs: Ms): Step {
    // Without a leader, the step soon strikes another node, because the next steps wait for it.
    const resolveWithinMs = Math.ceil(this.request.timing.failoverMs[1] / 4);
    const timing = { id: `f${this.#firstNumber + this.steps.length}`, when, forMs, resolveWithinMs } satisfies StepTiming;
    const step = { ...spec, ...timing };
    this.steps.push(step);
    this.endMs = Math.max(this.endMs, latestStartOf(step, this.steps) + forMs);
    return step;
  }

  /** The n-th message that matches, from the beginning of a step. If there are not so many, the fault begins without it. */
  onMessage(after: Step, match: JsonObject, occurrence: number): When {
    const { roundMs, failoverMs } = this.request.timing;
    return { event: 'frame', match, occurrence, after: after.id, withinMs: Math.round(Math.min(failoverMs[1], 6 * roundMs)) };
  }

  /** One of the ways to take a node away. A leader that restarts may hand over at once; what `hold` keeps arrives after the next election. */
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
    return randomFault.draw(seed, `sequence ${this.#ordinal}`, nodes, support.leader);
  }

  /** A duration of about one of these multiples of the longest failover. */
  failovers(name: string, factors: readonly number[]): Ms {
    const factor = this.draw(`${name} failovers`, factors) * (0.85 + 0.3 * this.unit(`${name} spread`));
    return Math.ceil(this.request.timing.failoverMs[1] * factor);
  }

  draw<T>(name: string, table: readonly T[]): T {
    return drawItem(table, this.request.seed, 'sequence', this.#ordinal, name);
  }

  integer(name: string, from: number, to: number): number {
    return drawInteger(from, to, this.request.seed, 'sequence', this.#ordinal, name);
  }

  unit(name: string): number {
    return drawUnit(this.request.seed, 'sequence', this.#ordinal, name);
  }

  order<T>(name: string, items: readonly T[]): T[] {
    return drawOrder(items, this.request.seed, 'sequence', this.#ordinal, name);
  }
}

/** When a step begins at the latest, if it finds its target: one that waits for a message begins when it gives the message up. */
export function latestStartOf({ when }: FaultStep, steps: readonly FaultStep[]): Ms {
  const before = when.after === undefined ? undefined : steps.find(({ id }) => id === when.after);
  return (before === undefined ? 0 : latestStartOf(before, steps)) + ('atMs' in when ? when.atMs : (when.withinMs ?? 0));
}
