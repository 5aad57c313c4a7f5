/** Simulated stores with lagging replicas, each with optional mistakes, and clients that run the real workloads on them. */
import {
  type Completion,
  continuation,
  type Draw,
  drawOperation,
  drawUnit,
  finalOperation,
  finalOperations,
  type HistoryEvent,
  type Json,
  type Operation,
  otherKeys,
  type Plan,
  type WatchRequest,
  type Workload,
  workloadDefaults,
} from '../../../src/core/index.ts';
import { workloads } from '../../../workloads/index.ts';

const nodes = ['n1', 'n2', 'n3'];
const CLIENTS = 4;
const STEPS = 500;
/** Compactions are rare. */
const WATCH_STEPS = 2500;

export function drawOf(seed: number): Draw {
  let count = 0;
  const unit = () => drawUnit(seed, 'test', count++);
  const integer = (from: number, to: number) => from + Math.floor(unit() * (to - from + 1));
  const item = <T>(items: readonly T[]) => items[integer(0, items.length - 1)] as T;
  return { unit, integer, item, weighted: (weights) => item(Object.keys(weights)) };
}

interface Context {
  readonly draw: Draw;
  /** True at one call in ten, if the store has this mistake. */
  errs(mistake: string): boolean;
  /** The part of a growing list that a node has received. At the end, that is all of it. */
  received<T>(node: string, list: readonly T[]): T[];
}
type Store = (node: string, operation: Operation) => Json;

function lists<T>(): (key: string | undefined) => T[] {
  const all = new Map<string | undefined, T[]>();
  return (key) => all.get(key) ?? (all.set(key, []).get(key) as T[]);
}

/** Sets and counters: a read folds the updates that its node has. */
function updates({ errs, received }: Context, fold: (values: Json[]) => Json): Store {
  const of = lists<{ value: Json; notAt?: string }>();
  return (node, { f, key, value }) => {
    if (f === 'read') return fold(received(node, of(key)).flatMap((update) => (update.notAt === node ? [] : [update.value])));
    if (errs('drops')) return value;
    of(key).push({ value, ...(errs('misses a node') ? { notAt: 'n1' } : {}) });
    if (errs('repeats')) of(key).push({ value });
    if (errs('invents')) of(key).push({ value: 1_000_000_001 });
    return value;
  };
}

function ids({ errs }: Context): Store {
  let next = 2n ** 62n;
  return () => `${errs('repeats') ? next : ++next}n`;
}

function queues({ draw, errs, received }: Context): Store {
  const of = lists<Json>();
  return (node, { f, key, value }) => {
    const queue = of(key);
    if (f === 'enqueue') return errs('drops') ? value : queue.push(value);
    const count = received(node, queue).length;
    if (count === 0) return null;
    if (errs('invents')) return 'invented';
    const position = draw.integer(0, count - 1);
    return (errs('repeats') ? queue[position] : queue.splice(position, 1)[0]) ?? null;
  };
}

/** Offsets have gaps and exceed 2^53. A commit overwrites the offset. */
function logs({ draw, errs, received }: Context, mistake: string | undefined): Store {
  const of = lists<{ offset: bigint; message: Json }>();
  const ends = new Map<string, bigint>();
  const committed = new Map<string, Json>();
  const send = (key: string, message: Json): string => {
    const offset = (ends.get(key) ?? 2n ** 60n) + BigInt(errs('reuses offsets') ? 0 : draw.integer(1, 3));
    ends.set(key, offset);
    if (!errs('drops')) of(key).push({ offset, message });
    return `${offset}n`;
  };
  const poll = (node: string, key: string, from: Json): Json[] => {
    const start = errs('rewinds') ? 0n : BigInt(String(from).replace('n', ''));
    const log = received(node, mistake === 'misses a node' && node === 'n1' ? of(key).slice(0, -1) : of(key));
    const messages = log.filter(({ offset }) => offset >= start && !errs('skips')).slice(0, draw.integer(1, 5));
    return messages.map(({ offset, message }) => [`${offset}n`, message]);
  };
  const listed = (key: string): Json | undefined =>
    mistake === 'lists the end' ? `${ends.get(key) ?? 2n ** 60n}n` : mistake === 'forgets commits' ? undefined : committed.get(key);
  return (node, { f, value }) => {
    if (f === 'list-committed-offsets') return Object.fromEntries((value as string[]).map((key) => [key, listed(key) ?? null]));
    if (f === 'commit-offsets') {
      for (const [key, offset] of Object.entries(value as object)) committed.set(key, offset);
      return value;
    }
    const [[, first, message]] = value as [[string, string, Json]];
    // The messages of one key may fill an answer.
    const limited = (polled: [string, Json[]][]) =>
      draw.unit() < 0.5 ? polled : polled.filter(([, pairs]) => pairs.length > 0).slice(0, 1);
    if (f === 'poll')
      return [['poll', Object.fromEntries(limited(Object.entries(first).map(([key, from]) => [key, poll(node, key, from)])))]];
    if (errs('repeats')) send(first, message);
    if (errs('invents')) send(first, 'invented');
    return [['send', first, [send(first, message), message]]];
  };
}

/** Revisions have gaps. A node lags, and a compaction keeps the change at its own revision. */
function changes({ draw, errs, received }: Context, mistake: string | undefined): Store {
  type Change = [revision: number, key: string, value: Json];
  const log: Change[] = [];
  let revision = 0;
  let compacted = 0;
  const stateOf = (known: readonly Change[]) => [...new Map(known.map((change) => [change[1], change])).values()];
  const write = (key: string, value: Json): number => {
    revision += errs('reuses revisions') ? 0 : draw.integer(2, 3);
    const at = errs('lowers revisions') ? revision + 100 : revision;
    if (!errs('drops')) log.push([at, key, value]);
    log.sort((a, b) => a[0] - b[0]);
    return at;
  };
  const watch = (node: string, from: number): Json => {
    if (errs('forgets history') && from < revision) return { compacted: revision };
    if (from < compacted && mistake !== 'hides compactions') return { compacted };
    const start = Math.max(errs('rewinds') ? from - 6 : from, compacted);
    const isDropped = ([at, , value]: Change) => mistake === 'compacts deletes' && at === compacted && value === null;
    const known = received(node, mistake === 'stalls' && node === 'n1' ? log.slice(0, 20) : log);
    const events = known.filter((change) => change[0] >= start && !isDropped(change) && !errs('skips')).slice(0, draw.integer(1, 20));
    if (errs('reorders')) events.reverse();
    if (errs('repeats events')) events.push(...events.slice(-1));
    return { events: events.map(([at, key, value]) => [at, key, node === 'n1' && errs('differs') ? 'other' : value]) };
  };
  return (node, { f, key = '', value }) => {
    if (f === 'watch') return watch(node, (value as WatchRequest).from);
    if (f === 'compact') compacted = Math.max(compacted, value as number);
    const state = stateOf(f === 'list' && mistake === 'lists old values' ? log.slice(0, -3) : log).filter((last) => last[2] !== null);
    if (f === 'list') return { revision, entries: state };
    if (f === 'compact' || (f === 'delete' && !state.some((last) => last[1] === key))) return null;
    if (errs('repeats')) write(key, value);
    if (errs('invents')) write(key, 'invented');
    if (errs('invents deletes')) write(key, null);
    return write(key, value);
  };
}

function storeOf(workload: string, context: Context, mistake: string | undefined): Store {
  if (workload === 'kafka') return logs(context, mistake);
  if (workload === 'watch') return changes(context, mistake);
  if (workload === 'total-queue') return queues(context);
  if (workload === 'unique-ids') return ids(context);
  return updates(context, workload.endsWith('counter') ? (deltas) => (deltas as number[]).reduce((a, b) => a + b, 0) : (all) => all);
}

/** A history as a run records it. `unknownShare` of the changes end unknown, and as many fail. A queue that `redelivers` keeps the element of such a dequeue. */
export function simulatedHistory(name: string, seed: number, mistake?: string, unknownShare = 0.05): HistoryEvent[] {
  const named = workloads.get(name) as Workload;
  const plan = { ...workloadDefaults(named), operationsPerRotation: 30 };
  const workload = {
    ...named,
    ...named.forRun?.({ workload: plan, system: { nodes }, load: { concurrency: CLIENTS } } as unknown as Plan),
  };
  const draw = drawOf(seed);
  let isSettled = false;
  const context: Context = {
    draw,
    errs: (which) => which === mistake && draw.unit() < 0.1,
    received: (_, list) => list.slice(0, Math.max(0, list.length - (isSettled ? 0 : draw.integer(0, 3)))),
  };
  const store = storeOf(name, context, mistake);
  const history: HistoryEvent[] = [];
  const keys = new Set<string>();
  const record = (event: object) => history.push({ index: history.length, time: history.length * 1e6, ...event } as HistoryEvent);
  const phase = (phaseName: string) => record({ process: 'nemesis', type: 'info', f: 'phase', value: { name: phaseName } });

  /** Yields between invocation, effect and completion. */
  function* perform(process: number, node: string, operation: Operation): Generator<void, Completion> {
    const { f, key, value, readOnly } = operation;
    const event = { process, f, ...(key === undefined ? {} : { key }), node, value };
    for (const each of key === undefined ? otherKeys(workload, operation) : [key]) keys.add(each);
    record({ ...event, type: 'invoke' });
    yield;
    const luck = isSettled ? 1 : draw.unit();
    const type = luck < 0.05 ? 'fail' : luck < 0.05 + unknownShare && !readOnly ? 'info' : 'ok';
    const staysQueued = f === 'dequeue' && mistake === 'redelivers';
    const hasEffect = type === 'ok' || (type === 'info' ? draw.unit() < 0.5 && !staysQueued : mistake === 'applies failures');
    const answer = hasEffect ? store(node, operation) : null;
    yield;
    const completion: Completion =
      type === 'ok' ? { type, value: readOnly || operation.answers ? answer : value } : { type, error: 'internal' };
    record({ ...event, ...completion });
    return completion;
  }

  const memories: (Json | undefined)[] = [];
  const client = function* (number: number): Generator<void> {
    let memory: Json | undefined;
    for (let ordinal = 0, process = number; history.length < (name === 'watch' ? WATCH_STEPS : STEPS); ordinal += 1) {
      const operation = drawOperation(workload, { plan, client: number, ordinal, draw, memory, lastSeen: () => undefined });
      const completion = yield* perform(process, nodes[number % nodes.length] ?? '', operation);
      memory = workload.remember?.(memory, operation, completion);
      memories[number] = memory;
      if (completion.type === 'info') process += CLIENTS;
    }
  };
  const finalReader = function* (node: string, process: number): Generator<void> {
    const own = memories.flatMap((memory, number) => (nodes[number % nodes.length] === node && workload.finalReadOf?.(memory)) || []);
    for (const first of [...own.map((read) => finalOperation(workload, read)), ...finalOperations(workload, [...keys])])
      for (let next: Operation | undefined = first; next !== undefined; )
        next = continuation(workload, next, yield* perform(process, node, next));
  };
  const interleave = (running: Generator<void>[]) => {
    while (running.length > 0) {
      const position = draw.integer(0, running.length - 1);
      if (running[position]?.next().done) running.splice(position, 1);
    }
  };
  phase('safety');
  interleave(Array.from({ length: CLIENTS }, (_, number) => client(number)));
  isSettled = true;
  phase('final-reads');
  interleave(nodes.map((node, i) => finalReader(node, 1000 + i)));
  return history;
}
