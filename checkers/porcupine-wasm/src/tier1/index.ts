/**
 * Tier 1: decides partitions without a search, in linear or nearly linear time. It detects by itself whether it applies; if it does not, it
 * returns undefined and the search decides. Depends on models, partitions and zones; uses the search only to show evidence.
 */

import { type Evidence, evidence } from '../evidence.ts';
import type { Partition } from '../history.ts';
import type { HostedKernel } from '../kernel.ts';
import type { Model } from '../model.ts';
import { nothingReached, type Reached } from '../reached.ts';
import { type Limits, search } from '../search.ts';
import { type ContainerConflict, type Elements, type LostTakes, readElements } from './elements.ts';
import { type Conflict, conflictToContradiction, type Decision, firstConflict, invalid } from './first-conflict.ts';
import { queueConflict, queueOrder } from './queue.ts';
import { readCell } from './read-cell.ts';
import { decideSet } from './set.ts';
import { priorityQueueConflict, priorityQueueOrder, stackConflict, stackOrder } from './stack.ts';
import { assemble, type Cell, linearizeZones, neverReturns, withZones, type ZoneMemory, zoneBytes } from './zones.ts';

export type { Effect } from '../model.ts';
export type { Decision } from './first-conflict.ts';

/** Undefined if tier 1 does not apply, or if it would need more memory. */
export function decide<State>(model: Model<State>, partition: Partition, memoryBytes: number): Decision | undefined {
  switch (model.collection) {
    case 'set':
      return decideSet(model.init, partition);
    case 'queue':
    case 'stack':
    case 'priority-queue':
      return decideContainer(model.collection, model.init, partition, memoryBytes);
    case undefined:
      return decideCell(model, partition, memoryBytes);
    default:
      return model.collection satisfies never;
  }
}

function decideCell<State>(model: Model<State>, partition: Partition, memoryBytes: number): Decision | undefined {
  const cell = readCell(model, partition);
  if (cell === undefined) return undefined;
  const { length } = partition.events;
  const count = partition.candidates.length;
  if (zoneBytes(count, cell.valueCount, length) > memoryBytes) return undefined;
  const tryZones = <T>(use: (zones: ZoneMemory) => T): { readonly result: T } | undefined =>
    withZones(count, cell.valueCount, length, (zones) => ({ result: use(zones) }));
  const checked = tryZones((zones) => findCellConflict(cell, length, zones));
  if (checked === undefined) return undefined;
  if (checked.result === undefined) return { verdict: 'valid' };
  const useZones = <T>(use: (zones: ZoneMemory) => T): T => {
    const found = tryZones(use);
    if (found === undefined) throw new Error('porcupine-wasm: there is not enough memory to check the same zones again');
    return found.result;
  };
  return invalid(
    length,
    checked.result,
    (until) => useZones((zones) => findCellConflict(cell, until, zones)),
    (until) => useZones((zones) => zoneOrder(cell, until, zones)),
  );
}

function findCellConflict(cell: Cell, until: number, zones: ZoneMemory): Conflict | undefined {
  const count = assemble(cell, until, zones.operations);
  if (typeof count !== 'number') return count;
  const verdict = zones.check(0, count, cell.valueCount, until);
  if (verdict.verdict === 'repeated') throw new Error('porcupine-wasm: the zone check was given a value that is written twice');
  return verdict.verdict === 'invalid' ? verdict.conflict : undefined;
}

function zoneOrder(cell: Cell, until: number, zones: ZoneMemory): number[] {
  const owners = new Int32Array(cell.invokes.length);
  const count = assemble(cell, until, zones.operations, owners);
  if (typeof count !== 'number') throw new Error('porcupine-wasm: the zone check gave two answers for the same events');
  return linearizeZones(zones.operations, count, cell.valueCount).map((operation) => owners[operation] as number);
}

/** Maximum number of events for which the search looks for more evidence. Longer histories get one order and its last state. */
const searchedEvents = 4_000;
/** Maximum number of events for which an order is shown at all; for longer histories the few contradicting operations are enough. */
const orderedEvents = 200_000;
/**
 * Limit of configurations for containers. They cost more: each has a state as large as the contents, and there is one for each order of
 * puts.
 */
const containerConfigurations = 5_000;

/** A decision that can find its own evidence. */
type ExplainableDecision =
  | { readonly verdict: 'valid' }
  | { readonly verdict: 'invalid'; evidence(hosted: HostedKernel, limits: Limits): Evidence };

/** Tier 1 for one partition; undefined if it does not apply. `evidence` takes the limits for finding the evidence. */
export function decideWithoutSearch<State>(
  model: Model<State>,
  partition: Partition,
  memoryBytes: number,
): ExplainableDecision | undefined {
  const decision = decide(model, partition, memoryBytes);
  if (decision?.verdict !== 'invalid') return decision;
  return { verdict: 'invalid', evidence: (hosted, limits) => explain(hosted, model, partition, decision, limits) };
}

/**
 * The same evidence as from the search, found by the search if that is cheap: within the limits, for a short history. Otherwise the one
 * order that tier 1 knows; the state after it is then only an example, and others may be possible.
 */
function explain<State>(
  hosted: HostedKernel,
  model: Model<State>,
  partition: Partition,
  decision: Decision & { verdict: 'invalid' },
  limits: Limits,
): Evidence {
  const { at, conflict } = decision;
  const contradiction = conflictToContradiction(conflict, partition);
  const withContradiction = contradiction.operations.length === 0 ? {} : { contradiction };
  const most = model.collection === undefined ? limits.configurations : Math.min(limits.configurations, containerConfigurations);
  const isShort = partition.events.length <= searchedEvents;
  const found = isShort ? search(hosted, model, partition, { ...limits, configurations: most }) : undefined;
  if (found?.verdict === 'invalid' && found.at === at) {
    return { ...evidence(model, partition, at, found.reached(), true, limits.deadline), ...withContradiction };
  }
  if (found !== undefined && found.verdict !== 'unknown') {
    const searched = found.verdict === 'valid' ? 'valid' : `invalid at event ${found.at}`;
    throw new Error(
      `porcupine-wasm: the model '${model.name}' is not consistent: by its effects invalid at event ${at}, by its steps ${searched}`,
    );
  }
  const order = partition.events.length <= orderedEvents ? decision.order : undefined;
  const reached: Reached = order === undefined ? nothingReached : { longest: order, states: [order], stateCount: 1, complete: false };
  return { ...evidence(model, partition, at, reached, false, limits.deadline), ...withContradiction };
}

type ContainerName = 'queue' | 'stack' | 'priority-queue';

interface Container {
  readonly put: string;
  readonly take: string;
  readonly conflict: (elements: Elements, end: number, lost: LostTakes) => ContainerConflict | undefined;
  readonly order: (elements: Elements, end: number) => number[];
  /** Whether elements are compared as numbers. */
  readonly isOfNumbers?: boolean;
}

const containers: Readonly<Record<ContainerName, Container>> = {
  queue: { put: 'enqueue', take: 'dequeue', conflict: queueConflict, order: queueOrder },
  stack: { put: 'push', take: 'pop', conflict: stackConflict, order: stackOrder },
  'priority-queue': { put: 'enqueue', take: 'dequeue', conflict: priorityQueueConflict, order: priorityQueueOrder, isOfNumbers: true },
};

/** Memory for each event in bytes: an upper estimate. */
const eventBytes = 400;

/**
 * Decides queues, stacks and priority queues whose elements are all different; queue.ts and stack.ts contain the proofs. The search decides
 * the rest: repeated elements that are taken, and takes of unknown outcome if the verdict depends on what they took. Undefined if this does
 * not apply, or if it would need more memory.
 */
function decideContainer(name: ContainerName, init: unknown, partition: Partition, memoryBytes: number): Decision | undefined {
  const initial = init ?? [];
  if (!Array.isArray(initial) || (partition.events.length + 2 * initial.length) * eventBytes > memoryBytes) return undefined;
  const { put, take, conflict, order, isOfNumbers } = containers[name];
  const elements = readElements(initial, put, take, partition);
  if (elements === undefined) return undefined;
  const { shift, lostTakes, values, putInvokes } = elements;
  if (isOfNumbers === true && values.some((value, i) => putInvokes[i] !== neverReturns && typeof value !== 'number')) return undefined;
  const decision = firstConflict(
    partition.events.length,
    (until) => conflict(elements, until + shift, 'of-none'),
    (until) => order(elements, until + shift),
  );
  if (decision.verdict === 'valid' || lostTakes.length === 0) return decision;
  // Takes of unknown outcome may explain what is impossible without them.
  const sure = conflict(elements, decision.at + 1 + shift, 'of-all');
  const { verdict, at, order: found } = decision;
  return sure === undefined ? undefined : { verdict, at, conflict: sure, order: found };
}
