import type { HistoryEvent } from '../history.ts';
import type { ModelName } from './brute-force.ts';
import type { RandomNumber } from './random-number.ts';
import { type Done, type Request, type SimulatedObject, simulatedObjects } from './simulated-objects.ts';

export { type RandomNumber, randomFrom } from './random-number.ts';

export interface Shape {
  readonly model: ModelName;
  readonly operations: number;
  readonly processes: number;
  /** Share of operations of unknown outcome. */
  readonly unknown: number;
  /** Number of different values; few values repeat. */
  readonly values: number;
  /** Number of events to falsify. */
  readonly lies: number;
  /** Share of observations that see the state before the last change; default: none. */
  readonly stale?: number;
  /** The initial state as JSON. Default: null. */
  readonly init?: unknown;
  /** The key of every operation; default: none. */
  readonly key?: string;
}

interface Open extends Request {
  /** The later completion; undefined until the operation has taken effect. */
  done: Done | undefined;
}

/** A possible history of concurrent clients of a correct object; then some events are falsified. Without these it is linearizable. */
export function randomHistory(random: RandomNumber, shape: Shape): HistoryEvent[] {
  const object = simulatedObjects[shape.model];
  const key = shape.key === undefined ? {} : { key: shape.key };
  const events: HistoryEvent[] = [];
  const open = new Map<number, Open>();
  const names = Array.from({ length: shape.processes }, (_, i) => i);
  let state: unknown = object.start(shape.init ?? null);
  let before = state;
  let invoked = 0;
  const takeEffect = (call: Open): void => {
    const result = object.apply(random, state, call);
    call.done = result.done;
    if (result.state !== state) before = state;
    else if (shape.stale !== undefined && random() < shape.stale) {
      const stale = object.apply(random, before, call);
      if (stale.state === before) call.done = stale.done;
    }
    state = result.state;
  };
  while (invoked < shape.operations || open.size > 0) {
    const thread = Math.floor(random() * shape.processes);
    const process = names[thread] as number;
    const call = open.get(process);
    if (call === undefined) {
      if (invoked === shape.operations) continue;
      invoked += 1;
      const { f, value } = object.draw(random, shape.values);
      open.set(process, { f, value, done: undefined });
      events.push({ process, type: 'invoke', f, ...key, value });
    } else if (random() < shape.unknown) {
      // The operation may or may not have taken effect; sometimes not even `info` is recorded.
      if (call.done === undefined && random() < 0.5) takeEffect(call);
      if (random() < 0.7) events.push({ process, type: 'info', f: call.f, ...key, value: call.value, error: 'timeout' });
      open.delete(process);
      names[thread] = process + shape.processes;
    } else if (call.done === undefined && random() < 0.5) {
      takeEffect(call);
    } else {
      if (call.done === undefined) takeEffect(call);
      events.push({ process, f: call.f, ...key, ...(call.done as Done) });
      open.delete(process);
    }
  }
  for (let i = 0; i < shape.lies; i += 1) lie(random, shape, object, events);
  return events;
}

/** Attempts to find an event that can be falsified. */
const liesTried = 10;

function lie(random: RandomNumber, shape: Shape, object: SimulatedObject, events: HistoryEvent[]): void {
  for (let i = 0; i < liesTried; i += 1) if (falsified(random, shape, object, events)) return;
}

function falsified(random: RandomNumber, shape: Shape, object: SimulatedObject, events: HistoryEvent[]): boolean {
  const i = Math.floor(random() * events.length);
  const event = events[i];
  const next = events[i + 1];
  if (event === undefined) return false;
  if (random() < 0.3 && next !== undefined && next.process !== event.process) {
    events[i] = next;
    events[i + 1] = event;
    return true;
  }
  const falsehood = object.falsify(random, shape.values, event);
  if (falsehood !== undefined) events[i] = falsehood;
  else if (event.type === 'ok' && random() < 0.2) events[i] = { ...event, type: 'fail', error: 'refused' };
  else return false;
  return true;
}
