import type { Candidate, OperationReference, Partition } from './history.ts';
import type { Model } from './model.ts';
import { nothingReached, type Reached } from './reached.ts';
import type { Contradiction } from './tier1/first-conflict.ts';

/** Why a partition is invalid, as data. Every operation here, except those in `open`, was called before `event`. */
export interface Evidence {
  /**
   * The first event that cannot be explained: the completion of `operation`. All events before it can, for some choice of which open
   * operations failed. If the budget was too small to find the first (`order` is empty then), an event that certainly cannot be explained.
   */
  readonly event: number;
  readonly operation: OperationReference;
  /** The longest order that explains the events before, with the state after each operation; only its last `orderLimit` operations. */
  readonly order: readonly (OperationReference & { readonly state: unknown })[];
  /** Number of operations omitted from the start of that order. */
  readonly orderOmitted: number;
  /** States that are possible at `event` in any order, and the operation that last changed the state. At most `statesLimit`. */
  readonly states: readonly { readonly state: unknown; readonly lastChange: OperationReference | null }[];
  readonly statesOmitted: number;
  /** Whether every possible state is listed; otherwise the listed states are examples. */
  readonly statesComplete: boolean;
  /** Operations that are open at `event`, including those of unknown outcome; `ordered`: the operation is in `order`. */
  readonly open: readonly (OperationReference & { readonly ordered: boolean })[];
  /** Number of open operations omitted beyond `openLimit`. The latest calls are kept. */
  readonly openOmitted: number;
  /** If tier 1 decided: the few operations that contradict each other by themselves. */
  readonly contradiction?: Contradiction;
}

const orderLimit = 200;
const openLimit = 200;

/** Budgets of one check, for all partitions together. If a budget is spent, the verdict is `unknown`, never a wrong one. */
export interface CheckOptions {
  /** Default 60,000. */
  readonly timeMs?: number;
  /** For the search and its states. Default 1 GiB; at most 4 GiB can be used. */
  readonly memoryBytes?: number;
  /** Called with an estimate before events are turned into objects, which `memoryBytes` does not count. It may throw to end the check. */
  readonly reserve?: (bytes: number) => void;
  /** Configurations tried for each partition. Unlike a time limit, it gives the same verdict on every machine. Default: no limit. */
  readonly configurations?: number;
}

export interface CheckResult {
  /** `invalid` if any partition is invalid, else `unknown` if any is unknown. */
  readonly verdict: Verdict;
  /** In order of their first operation. */
  readonly partitions: readonly PartitionResult[];
  readonly reason?: string;
}

/** Translates evidence found in a part of a history to positions in the whole history. */
export function evidenceAt(evidence: Evidence, positionOf: (event: number) => number): Evidence {
  const moved = <Reference extends OperationReference>(reference: Reference): Reference => ({
    ...reference,
    invoke: positionOf(reference.invoke),
    complete: reference.complete === null ? null : positionOf(reference.complete),
  });
  const { event, operation, order, states, open, contradiction } = evidence;
  return {
    ...evidence,
    event: positionOf(event),
    operation: moved(operation),
    order: order.map(moved),
    states: states.map(({ state, lastChange }) => ({ state, lastChange: lastChange === null ? null : moved(lastChange) })),
    open: open.map(moved),
    ...(contradiction === undefined ? {} : { contradiction: { ...contradiction, operations: contradiction.operations.map(moved) } }),
  };
}

/** Replays the reached orders to get their states, until the deadline; if that takes too long, the evidence has no order and no states. */
export function evidence<State>(
  model: Model<State>,
  partition: Partition,
  at: number,
  reached: Reached,
  apart: boolean,
  deadline: number,
): Evidence {
  const { candidates, events } = partition;
  const failed = events[at] as Partition['events'][number];
  const longest = replay(model, candidates, reached.longest, deadline);
  // The longest order is nearly always one of the orders in `reached.states`, too.
  const ends = reached.states.flatMap((steps) => (steps === reached.longest ? longest : replay(model, candidates, steps, deadline)) ?? []);
  if (longest === undefined || ends.length < reached.states.length) {
    return evidence(model, partition, at, nothingReached, false, Number.POSITIVE_INFINITY);
  }
  const open = openAt(partition, at).filter((index) => index !== failed.candidate);
  const shown = new Set(open.slice(-openLimit));
  const ordered = new Set(reached.longest.filter((index) => shown.has(index)));
  return {
    event: failed.event,
    operation: reference(candidates[failed.candidate] as Candidate),
    order: longest.order,
    orderOmitted: reached.longest.length - longest.order.length,
    states: ends.map(({ state, lastChange }) => ({ state, lastChange: lastChange === undefined ? null : reference(lastChange) })),
    statesOmitted: reached.stateCount - reached.states.length,
    statesComplete: apart && reached.complete,
    open: [...shown].map((index) => ({ ...reference(candidates[index] as Candidate), ordered: ordered.has(index) })),
    openOmitted: Math.max(0, open.length - openLimit),
  };
}

/** Steps between two checks of the deadline. */
const stepsAtOnce = 64;

interface Replayed {
  /** The last steps, at most `orderLimit`, because each state may be as large as the history. */
  readonly order: readonly (OperationReference & { readonly state: unknown })[];
  readonly state: unknown;
  readonly lastChange: Candidate | undefined;
}

/** Computes the model's original states, because the search may have joined several that behave alike. Undefined if it takes too long. */
function replay<State>(
  model: Model<State>,
  candidates: readonly Candidate[],
  steps: readonly number[],
  deadline: number,
): Replayed | undefined {
  let state = model.init;
  let lastChange: Candidate | undefined;
  const order: (OperationReference & { readonly state: unknown })[] = [];
  for (let position = 0; position < steps.length; position += 1) {
    if (position % stepsAtOnce === stepsAtOnce - 1 && performance.now() >= deadline) return undefined;
    const candidate = candidates[steps[position] as number] as Candidate;
    const next = model.step(state, candidate.operation);
    if (next === undefined) {
      throw new Error(`porcupine-wasm: the model '${model.name}' is not consistent: its classes join states that an operation tells apart`);
    }
    state = next;
    if (!candidate.observes) lastChange = candidate;
    if (position >= steps.length - orderLimit) order.push({ ...reference(candidate), state });
  }
  return { order, state, lastChange };
}

function openAt({ events }: Partition, at: number): number[] {
  const open = new Set<number>();
  for (let event = 0; event < at; event += 1) {
    const { candidate, isReturn } = events[event] as Partition['events'][number];
    if (isReturn) open.delete(candidate);
    else open.add(candidate);
  }
  return [...open];
}

function reference({ invoke, complete, unknown }: Candidate): OperationReference {
  return { invoke, complete: complete ?? null, unknown };
}

export type Verdict = 'valid' | 'invalid' | 'unknown';

export interface PartitionResult {
  readonly key: string;
  readonly verdict: Verdict;
  /** Why the verdict is `unknown`: which budget was spent and where. */
  readonly reason?: string;
  readonly operations: number;
  readonly configurations: number;
  /** Only if the verdict is `invalid`. Computed on first access, with the same budgets again. */
  readonly evidence?: Evidence;
}

/** Holds a function that finds the evidence, later the evidence itself. Neither enumerated nor copied. */
const source: unique symbol = Symbol('evidence, or how to find it');

interface WithSource {
  [source]: Evidence | (() => Evidence);
}

/** Shared by all results: a separate accessor would give each result its own hidden class. */
const lazily: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: WithSource) {
    const found = this[source];
    if (typeof found !== 'function') return found;
    const evidence = found();
    this[source] = evidence;
    return evidence;
  },
};

/** Evidence costs more than most verdicts, so it is computed on first access, and only once. */
export function invalidResult(key: string, operations: number, configurations: number, find: () => Evidence): PartitionResult {
  const result = { key, verdict: 'invalid' as const, operations, configurations };
  Object.defineProperty(result, source, { value: find, writable: true });
  return Object.defineProperty(result, 'evidence', lazily);
}
