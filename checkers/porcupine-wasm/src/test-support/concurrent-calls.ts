import type { HistoryEvent } from '../history.ts';
import { below, pick, type RandomNumber } from './random-number.ts';

interface OpenCall {
  readonly f: string;
  /** The argument; after the operation took effect, its later answer. */
  value: unknown;
  isDone: boolean;
}

interface CallsShape {
  readonly operations: number;
  readonly processes: number;
  /** Share of operations of unknown outcome. */
  readonly unknown: number;
}

/** Calls of concurrent clients: `draw` returns the next call, `takeEffect` applies it at a moment between its call and its return. */
function concurrentCalls(
  random: RandomNumber,
  shape: CallsShape,
  draw: () => { readonly f: string; readonly value: unknown },
  takeEffect: (call: OpenCall) => void,
): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  const open = new Map<number, OpenCall>();
  const names = Array.from({ length: shape.processes }, (_, i) => i);
  let invoked = 0;
  const happen = (call: OpenCall): void => {
    takeEffect(call);
    call.isDone = true;
  };
  while (invoked < shape.operations || open.size > 0) {
    const thread = below(random, shape.processes);
    const process = names[thread] as number;
    const call = open.get(process);
    if (call === undefined) {
      if (invoked === shape.operations) continue;
      invoked += 1;
      const drawn = draw();
      open.set(process, { ...drawn, isDone: false });
      events.push({ process, type: 'invoke', ...drawn });
    } else if (random() < shape.unknown) {
      if (!call.isDone && random() < 0.5) happen(call);
      // Sometimes not even `info` is recorded.
      if (random() < 0.7) events.push({ process, type: 'info', f: call.f, value: null, error: 'timeout' });
      open.delete(process);
      names[thread] = process + shape.processes;
    } else if (!call.isDone && random() < 0.5) {
      happen(call);
    } else {
      if (!call.isDone) happen(call);
      events.push({ process, type: 'ok', f: call.f, value: call.value });
      open.delete(process);
    }
  }
  return events;
}

export interface ContainerShape extends CallsShape {
  readonly model: 'queue' | 'stack' | 'priority-queue';
  /** Share of operations that add an element. */
  readonly puts: number;
  /** Share of puts that repeat an earlier element. */
  readonly repeated: number;
  /** Number of events to falsify. */
  readonly lies: number;
  readonly init?: readonly number[];
}

/** A possible history of concurrent clients of a correct container, with mostly different elements; then some events are falsified. */
export function containerHistory(random: RandomNumber, shape: ContainerShape): HistoryEvent[] {
  const [put, take] = shape.model === 'stack' ? ['push', 'pop'] : ['enqueue', 'dequeue'];
  const items: number[] = [...(shape.init ?? [])];
  // A priority queue compares its elements, so they are shuffled rather than ascending.
  const fresh = Array.from({ length: shape.operations }, (_, i) => i + 1);
  for (let i = fresh.length - 1; i > 0; i -= 1) {
    const other = below(random, i + 1);
    [fresh[i], fresh[other]] = [fresh[other] as number, fresh[i] as number];
  }
  const known: number[] = [...items];
  const draw = (): { f: string; value: number | null } => {
    const isPut = random() < shape.puts;
    const isRepeated = known.length > 0 && random() < shape.repeated;
    const value = !isPut ? null : isRepeated ? pick(random, known) : (fresh.pop() ?? 0);
    if (value !== null) known.push(value);
    return { f: isPut ? put : take, value };
  };
  const events = concurrentCalls(random, shape, draw, (call) => {
    if (call.f === put) items.push(Number(call.value));
    else call.value = next(shape.model, items);
  });
  for (let i = 0; i < shape.lies; i += 1) lieAboutTake(random, events, take, known);
  return events;
}

function next(model: ContainerShape['model'], items: number[]): number | null {
  const at = model === 'queue' ? 0 : model === 'stack' ? items.length - 1 : items.indexOf(Math.min(...items));
  return items.splice(at, 1)[0] ?? null;
}

/** Changes the answer of a take, swaps two events, or turns a success into a failure. */
function lieAboutTake(random: RandomNumber, events: HistoryEvent[], take: string, known: readonly number[]): void {
  const at = below(random, events.length);
  const event = events[at];
  const following = events[at + 1];
  if (event === undefined) return;
  if (event.type === 'ok' && random() < 0.05) events[at] = { ...event, type: 'fail', error: 'refused' };
  else if (event.type === 'ok' && event.f === take && random() < 0.6) {
    events[at] = { ...event, value: random() < 0.25 ? null : random() < 0.05 ? 0 : (pick(random, [...known, 0]) ?? null) };
  } else if (following !== undefined && following.process !== event.process) {
    events[at] = following;
    events[at + 1] = event;
  }
}

export interface UniqueSetShape extends CallsShape {
  /** Shares of adds and of removes; the rest are reads. */
  readonly adds: number;
  readonly removes: number;
  /** Share of adds and removes that repeat an earlier element. */
  readonly repeated: number;
  /** Number of events to falsify. */
  readonly lies: number;
  readonly init?: readonly number[];
}

/**
 * A possible history of concurrent clients of a correct set, with elements mostly added once and removed once; then some events are
 * falsified.
 */
export function uniqueSetHistory(random: RandomNumber, shape: UniqueSetShape): HistoryEvent[] {
  const items = new Set<number>(shape.init ?? []);
  const known = [...items];
  let removable = [...items];
  const draw = (): { f: string; value: number | null } => {
    const drawn = random();
    const isRepeated = known.length > 0 && random() < shape.repeated;
    if (drawn < shape.adds) {
      const value = isRepeated ? pick(random, known) : 2 + known.length;
      if (!isRepeated) {
        known.push(value);
        removable.push(value);
      }
      return { f: 'add', value };
    }
    if (drawn > shape.adds + shape.removes || (removable.length === 0 && !isRepeated)) return { f: 'read', value: null };
    const value = isRepeated ? pick(random, known) : pick(random, removable);
    removable = removable.filter((item) => item !== value);
    return { f: 'remove', value };
  };
  const events = concurrentCalls(random, shape, draw, (call) => {
    if (call.f === 'add') items.add(Number(call.value));
    else if (call.f === 'remove') items.delete(Number(call.value));
    else call.value = [...items];
  });
  for (let i = 0; i < shape.lies; i += 1) lieAboutRead(random, events, known);
  return events;
}

/** Adds or removes an element in the answer of a read, swaps two events, or turns a success into a failure. */
function lieAboutRead(random: RandomNumber, events: HistoryEvent[], known: readonly number[]): void {
  const at = below(random, events.length);
  const event = events[at];
  const following = events[at + 1];
  if (event === undefined) return;
  if (event.type === 'ok' && event.f === 'read') {
    const seen = event.value as number[];
    const element = random() < 0.1 || known.length === 0 ? 1 : pick(random, known);
    events[at] = { ...event, value: seen.includes(element) ? seen.filter((item) => item !== element) : [...seen, element] };
  } else if (event.type === 'ok' && random() < 0.05) events[at] = { ...event, type: 'fail', error: 'refused' };
  else if (following !== undefined && following.process !== event.process) {
    events[at] = following;
    events[at + 1] = event;
  }
}
