/**
 * Correct objects, one for each model, that simulated clients call: their operations, their answers, and how an answer can be falsified.
 * They share no code with src/models.
 */
import type { HistoryEvent } from '../history.ts';
import type { ModelName } from './brute-force.ts';
import { below, pick, type RandomNumber } from './random-number.ts';

export interface Request {
  readonly f: string;
  readonly value: unknown;
}

export type Done = Pick<HistoryEvent, 'type' | 'value' | 'seen' | 'error'>;

export interface SimulatedObject {
  start(init: unknown): unknown;
  /** `values`: number of different values to draw from. */
  draw(random: RandomNumber, values: number): Request;
  apply(random: RandomNumber, state: unknown, request: Request): { readonly state: unknown; readonly done: Done };
  /** A completion that may be wrong; undefined if there is none for this event. */
  falsify(random: RandomNumber, values: number, event: HistoryEvent): HistoryEvent | undefined;
}

type DrawValue = (random: RandomNumber, values: number) => unknown;

const number: DrawValue = (random, values) => below(random, values);

// Equal objects with their keys in different orders, strings that are the beginning of others, and a value that appends reject. Half of the
// histories have only texts: then an append is possible in every state, which the search uses for optimizations.
const mixed: DrawValue = (random, values) => {
  if (values % 2 === 0) return pick(random, [null, 'a', 'ab', 'ba']);
  const n = below(random, values);
  return [null, 'a', 'ab', random() < 0.5 ? { x: 1, y: 2 } : { y: 2, x: 1 }, n][n % 5];
};

const register: SimulatedObject = cell(['read', 'read', 'write'], number);
const casRegister: SimulatedObject = cell(['read', 'read', 'write', 'cas'], number);
const kv: SimulatedObject = cell(['get', 'get', 'put', 'append', 'cas', 'delete'], mixed);

function cell(mix: readonly string[], drawValue: DrawValue): SimulatedObject {
  return {
    start: (init) => init,
    draw(random, values) {
      const f = pick(random, mix);
      if (f === 'cas') return { f, value: [drawValue(random, values), drawValue(random, values)] };
      if (f === 'append') return { f, value: random() < 0.5 ? 'a' : 'b' };
      return { f, value: f === 'put' || f === 'write' ? drawValue(random, values) : null };
    },
    apply(random, state, { f, value }) {
      const ok = (next: unknown, answer: unknown = value): { state: unknown; done: Done } => ({
        state: next,
        done: { type: 'ok', value: answer },
      });
      if (f === 'get' || f === 'read') return ok(state, state);
      if (f === 'put' || f === 'write') return ok(value);
      if (f === 'delete') return ok(null);
      if (f === 'append') {
        if (state === null || typeof state === 'string') return ok(`${state ?? ''}${value}`);
        return { state, done: { type: 'fail', value, error: 'not-a-string' } };
      }
      const [expected, next] = value as [unknown, unknown];
      return sameText(expected, state) ? ok(next) : { state, done: failedCas(random, value, state) };
    },
    falsify: (random, values, event) => falsifyCell(random, values, event, drawValue),
  };
}

function falsifyCell(random: RandomNumber, values: number, event: HistoryEvent, drawValue: DrawValue): HistoryEvent | undefined {
  if (event.type === 'ok' && (event.f === 'read' || event.f === 'get')) {
    return { ...event, value: random() < 0.2 ? `${event.value}a` : drawValue(random, values) };
  }
  if (event.f === 'cas' && event.type === 'fail') {
    return random() < 0.5 ? { ...event, seen: drawValue(random, values) } : { ...event, error: 'refused' };
  }
  return event.f === 'cas' && event.type === 'ok' ? { ...event, type: 'fail' } : undefined;
}

function failedCas(random: RandomNumber, value: unknown, current: unknown): Done {
  const seen = random() < 0.5 ? { seen: current } : {};
  return { type: 'fail', value, ...(random() < 0.5 ? { error: 'precondition-failed' } : {}), ...seen };
}

function sameText(a: unknown, b: unknown): boolean {
  const text = (value: unknown): string => JSON.stringify(value, value !== null && typeof value === 'object' ? ['x', 'y'] : null);
  return text(a) === text(b);
}

interface VersionedState {
  readonly version: number;
  readonly value: unknown;
}

const versionedRegister: SimulatedObject = {
  start: (init): VersionedState => ({ version: 0, value: init }),
  draw: casRegister.draw,
  apply(random, state, request: Request) {
    const { version, value } = state as VersionedState;
    const shown = [random() < 0.2 ? null : version, value];
    if (request.f === 'read') return { state, done: { type: 'ok', value: version === 0 && value === null ? null : shown } };
    const [expected, next] = request.f === 'cas' ? (request.value as [unknown, unknown]) : [value, request.value];
    if (expected !== value) return { state, done: failedCas(random, request.value, shown) };
    const answer = random() < 0.5 ? [version + 1, next] : random() < 0.5 ? request.value : null;
    return { state: { version: version + 1, value: next }, done: { type: 'ok', value: answer } };
  },
  falsify(random, values, event) {
    const versions = [null, 0, 1, 2, 3, 4];
    if (event.type === 'ok' && event.f === 'read') {
      const [version, value] = (event.value ?? [0, null]) as [number | null, unknown];
      const shown = random() < 0.5 ? [pick(random, versions), value] : [version, below(random, values)];
      return { ...event, value: shown };
    }
    if (event.f === 'cas' && event.type === 'fail') {
      const seen = [pick(random, versions), below(random, values)];
      return random() < 0.5 ? { ...event, seen } : { ...event, error: 'refused' };
    }
    if (event.f === 'write' && event.type === 'ok') {
      const written = Array.isArray(event.value) ? event.value[1] : event.value;
      return written === null ? undefined : { ...event, value: [pick(random, versions), written] };
    }
    return event.f === 'cas' && event.type === 'ok' ? { ...event, type: 'fail' } : undefined;
  },
};

const set: SimulatedObject = {
  start: (init) => init ?? [],
  draw(random, values) {
    const f = pick(random, ['add', 'add', 'remove', 'read', 'read']);
    return { f, value: f === 'read' ? null : below(random, values) };
  },
  apply(random, state, { f, value }) {
    const items = state as readonly unknown[];
    // Sets have no order, so a read may return its elements in any order.
    if (f === 'read') return { state, done: { type: 'ok', value: random() < 0.5 ? items : [...items].reverse() } };
    const others = items.filter((item) => item !== value);
    return { state: f === 'add' ? [...others, value] : others, done: { type: 'ok', value } };
  },
  falsify: falsifyArray,
};

const counter: SimulatedObject = {
  start: (init) => init ?? 0,
  draw(random, values) {
    const f = pick(random, ['add', 'add', 'read']);
    // With an odd number of values, the counter is never decreased.
    const least = values % 2 === 0 ? -1 : 0;
    return { f, value: f === 'read' ? null : least + below(random, values) };
  },
  apply(_, state, { f, value }) {
    const next = f === 'add' ? Number(state) + Number(value) : state;
    return { state: next, done: { type: 'ok', value: f === 'add' ? value : state } };
  },
  falsify(random, values, event) {
    if (event.f !== 'read' || event.type !== 'ok') return undefined;
    const value = random() < 0.1 ? null : Number(event.value) + pick(random, [-1, 1]) * (1 + below(random, values));
    return { ...event, value };
  },
};

const log: SimulatedObject = {
  start: (init) => init ?? [],
  draw(random, values) {
    const f = pick(random, ['append', 'append', 'read']);
    if (f === 'append') return { f, value: below(random, values) };
    return { f, value: random() < 0.7 ? null : below(random, 4) };
  },
  apply(random, state, { f, value }) {
    const entries = state as readonly unknown[];
    if (f === 'read') return { state, done: { type: 'ok', value: entries.slice(Number(value ?? 0)) } };
    const answer = random() < 0.5 ? [entries.length, value] : random() < 0.5 ? value : null;
    return { state: [...entries, value], done: { type: 'ok', value: answer } };
  },
  falsify(random, values, event) {
    if (event.f === 'read') return falsifyArray(random, values, event);
    if (event.type !== 'ok' || event.value === null) return undefined;
    const entry = Array.isArray(event.value) ? event.value[1] : event.value;
    return { ...event, value: [below(random, 4), entry] };
  },
};

/** Adds, removes, repeats or changes an element, or swaps two. */
function falsifyArray(random: RandomNumber, values: number, event: HistoryEvent): HistoryEvent | undefined {
  if (event.f !== 'read' || event.type !== 'ok') return undefined;
  const items = (event.value ?? []) as readonly unknown[];
  const at = below(random, items.length);
  switch (below(random, 5)) {
    case 0:
      return { ...event, value: [...items, below(random, values)] };
    case 1:
      return { ...event, value: items.filter((_, i) => i !== at) };
    case 2:
      return items.length === 0 ? undefined : { ...event, value: [...items, items[at]] };
    case 3:
      return items.length === 0 ? undefined : { ...event, value: items.with(at, below(random, values)) };
    default:
      return items.length < 2 ? undefined : { ...event, value: [items[1], items[0], ...items.slice(2)] };
  }
}

const queue: SimulatedObject = container('enqueue', 'dequeue', () => 0);
const popStack: SimulatedObject = container('push', 'pop', (items) => items.length - 1);
const priorityQueue: SimulatedObject = container('enqueue', 'dequeue', (items) => items.indexOf(Math.min(...(items as number[]))));

function container(put: string, take: string, next: (items: readonly unknown[]) => number): SimulatedObject {
  return {
    start: (init) => init ?? [],
    draw(random, values) {
      // There are more takes than puts, so the container stays small: otherwise the possible orders of concurrent puts multiply.
      const f = random() < 0.4 ? put : take;
      return { f, value: f === put ? below(random, values) : null };
    },
    apply(_, state, { f, value }) {
      const items = state as readonly unknown[];
      if (f === put) return { state: [...items, value], done: { type: 'ok', value } };
      if (items.length === 0) return { state, done: { type: 'ok', value: null } };
      const at = next(items);
      return { state: items.filter((_item, i) => i !== at), done: { type: 'ok', value: items[at] } };
    },
    falsify(random, values, event) {
      if (event.f !== take || event.type !== 'ok') return undefined;
      return { ...event, value: pick(random, [null, below(random, values), below(random, values)]) };
    },
  };
}

/** Names of holders; null means no name. */
const names = [null, null, 'n1', 'n2'];

const mutex: SimulatedObject = {
  start: (init) => (init === null ? [] : [init]),
  draw: (random) => ({ f: pick(random, ['acquire', 'release']), value: pick(random, names) }),
  apply(_, state, { f, value }) {
    const holders = state as readonly unknown[];
    if (f === 'acquire' && holders.length === 0) return { state: [value], done: { type: 'ok', value } };
    const isIts = holders.length === 1 && (value === null || holders[0] === null || holders[0] === value);
    if (f === 'release' && isIts) return { state: [], done: { type: 'ok', value } };
    return { state, done: { type: 'fail', value, error: 'not now' } };
  },
  falsify: (_, __, event) => (event.type === 'fail' ? { ...event, type: 'ok' } : undefined),
};

interface Granted {
  readonly newest: number | null;
  readonly isHeld: boolean;
}

const lease: SimulatedObject = {
  start: (init): Granted => ({ newest: init as number | null, isHeld: false }),
  draw(random) {
    const f = pick(random, ['acquire', 'release']);
    return { f, value: f === 'release' && random() < 0.7 ? below(random, 6) : null };
  },
  apply(random, state, { f, value }) {
    const { newest, isHeld } = state as Granted;
    if (f === 'acquire') {
      const token = (newest ?? -1) + 1 + below(random, 2);
      return { state: { newest: token, isHeld: true }, done: { type: 'ok', value: token } };
    }
    const isNewest = isHeld && (value === null || value === newest);
    return isNewest
      ? { state: { newest, isHeld: false }, done: { type: 'ok', value } }
      : { state, done: { type: 'fail', value, error: 'stale' } };
  },
  falsify(random, _, event) {
    if (event.f === 'release') return event.type === 'fail' ? { ...event, type: 'ok' } : undefined;
    return event.type === 'ok' ? { ...event, value: below(random, 7) } : undefined;
  },
};

type Access = readonly [kind: string, register: string | number, value: unknown];

const registers = ['x', 'y', 1];

const multiRegister: SimulatedObject = {
  start: (init) => init ?? {},
  draw(random, values) {
    const draw = random();
    // Transactions of one access, to the key that all events have.
    if (draw < 0.1) return { f: 'read', value: null };
    if (draw < 0.2) return { f: 'write', value: below(random, values) };
    return { f: 'txn', value: Array.from({ length: 1 + below(random, 3) }, () => drawAccess(random, values)) };
  },
  apply(random, state, { f, value }) {
    const held = state as Record<string, unknown>;
    if (f === 'read') return { state, done: { type: 'ok', value: held['x'] ?? null } };
    if (f === 'write') return { state: { ...held, x: value }, done: { type: 'ok', value } };
    if (random() < 0.15) {
      // The transaction needed another value of this register.
      const [, register] = pick(random, value as Access[]);
      const seen = [['r', String(register), held[register] ?? null]];
      return { state, done: { type: 'fail', value, ...(random() < 0.8 ? { error: 'precondition-failed' } : {}), seen } };
    }
    const next = { ...held };
    const answers = (value as Access[]).map(([kind, register, item]): Access => {
      if (kind.startsWith('w')) next[register] = item;
      return [kind, register, next[register] ?? null];
    });
    return { state: next, done: { type: 'ok', value: answers } };
  },
  falsify(random, values, event) {
    if (event.type === 'fail') {
      const [access] = (event.seen ?? []) as Access[];
      return access === undefined ? undefined : { ...event, seen: [['r', access[1], below(random, values)]] };
    }
    if (event.type !== 'ok' || event.f === 'write') return undefined;
    if (event.f === 'read') return { ...event, value: below(random, values) };
    const accesses = event.value as Access[];
    const at = below(random, accesses.length);
    const [kind, register] = accesses[at] as Access;
    if (kind.startsWith('w')) return undefined;
    return { ...event, value: accesses.with(at, [kind, register, pick(random, [null, below(random, values)])]) };
  },
};

function drawAccess(random: RandomNumber, values: number): Access {
  const register = pick(random, registers);
  if (random() < 0.5) return [pick(random, ['r', 'read']), register, null];
  return [pick(random, ['w', 'write']), register, random() < 0.1 ? null : below(random, values)];
}

export const simulatedObjects: Readonly<Record<ModelName, SimulatedObject>> = {
  register,
  'cas-register': casRegister,
  'versioned-register': versionedRegister,
  kv,
  set,
  counter,
  queue,
  stack: popStack,
  'priority-queue': priorityQueue,
  mutex,
  lease,
  'multi-register': multiRegister,
  log,
};
