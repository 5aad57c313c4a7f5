/**
 * The services that nodes can send requests to, as in Maelstrom: three key-value stores of different consistency, and a source of
 * timestamps. They never fail and are never partitioned.
 */
import { DrawSequence, getOrInsert, type Json, type JsonObject } from '../../../src/core/index.ts';
import { canonical, stringifyKept } from './exact-json.ts';

/** Returns the body of the reply, without `in_reply_to`. */
export type Service = (caller: string, body: JsonObject) => JsonObject;

/** `seq-kv` answers from one of this many latest states. */
const STATES_KEPT = 32;
const LWW_REPLICAS = 2;

export function openServices(seed: number): ReadonlyMap<string, Service> {
  return new Map([
    ['lin-kv', linearizableStore()],
    ['seq-kv', sequentialStore(createServiceDraw(seed, 'seq-kv'))],
    ['lww-kv', lastWriteWinsStore(createServiceDraw(seed, 'lww-kv'))],
    ['lin-tso', timestampOracle()],
  ]);
}

/** Returns an integer from 0 to `count - 1`. */
type Draw = (count: number) => number;

function createServiceDraw(seed: number, service: string): Draw {
  const draws = new DrawSequence(seed, 'service', service);
  let ordinal = 0;
  return (count) => {
    ordinal += 1;
    return Math.floor(draws.unit(ordinal) * count);
  };
}

interface Outcome {
  readonly reply: JsonObject;
  /** The key's new value. Absent if the request writes nothing. */
  readonly written?: Json;
}

/** What a request does to a key with this value; undefined stands for a key that does not exist. */
function execute(body: JsonObject, current: Json | undefined, mayCreate = true): Outcome {
  const { type, value = null, from = null, to = null } = body;
  const absent = { reply: failure(20, 'key does not exist') };
  if (type === 'read') return current === undefined ? absent : { reply: { type: 'read_ok', value: current } };
  if (type === 'write') return { reply: { type: 'write_ok' }, written: value };
  if (type !== 'cas') return { reply: unsupported('read, write or cas', type) };
  const swapped = { reply: { type: 'cas_ok' }, written: to };
  if (current === undefined) return mayCreate && body['create_if_not_exists'] === true ? swapped : absent;
  if (canonical(current) === canonical(from)) return swapped;
  return { reply: failure(22, `current value ${stringifyKept(current)} is not ${stringifyKept(from)}`) };
}

function canonicalBodyKey(body: JsonObject): string {
  return canonical(body['key'] ?? null);
}

function linearizableStore(): Service {
  const values = new Map<string, Json>();
  return (_caller, body) => {
    const key = canonicalBodyKey(body);
    const { reply, written } = execute(body, values.get(key));
    if (written !== undefined) values.set(key, written);
    return reply;
  };
}

/**
 * A request is tried on a random state between the last one that its caller saw and the newest. If it changes nothing there, that is the
 * answer. Otherwise it is executed on the newest state.
 */
function sequentialStore(draw: Draw): Service {
  const values = new Map<string, Json>();
  /** For each of the latest states, oldest first: the key of the request that made it, and the value that the key had before. */
  const undo: { readonly key: string; readonly before: Json | undefined }[] = [];
  const seen = new Map<string, number>();
  let newest = 0;
  return (caller, body) => {
    const key = canonicalBodyKey(body);
    const oldest = Math.max(seen.get(caller) ?? 0, newest - undo.length);
    const state = oldest + draw(newest - oldest + 1);
    const change = undo.slice(undo.length - (newest - state)).find((each) => each.key === key);
    const old = change === undefined ? values.get(key) : change.before;
    const tried = execute(body, old);
    if (tried.written === undefined || (old !== undefined && canonical(tried.written) === canonical(old))) {
      seen.set(caller, state);
      return tried.reply;
    }
    const { reply, written } = execute(body, values.get(key));
    if (undo.push({ key, before: values.get(key) }) >= STATES_KEPT) undo.shift();
    if (written !== undefined) values.set(key, written);
    newest += 1;
    seen.set(caller, newest);
    return reply;
  };
}

/** Each request goes to a random replica. As in Maelstrom, the replicas never exchange their values, and a cas creates no key. */
function lastWriteWinsStore(draw: Draw): Service {
  const replicas = new Map<number, Map<string, Json>>();
  return (_caller, body) => {
    const values = getOrInsert(replicas, draw(LWW_REPLICAS), () => new Map());
    const key = canonicalBodyKey(body);
    const { reply, written } = execute(body, values.get(key), false);
    if (written !== undefined) values.set(key, written);
    return reply;
  };
}

function timestampOracle(): Service {
  let next = 0;
  return (_caller, { type }) => {
    if (type !== 'ts') return unsupported('ts', type);
    next += 1;
    return { type: 'ts_ok', ts: next - 1 };
  };
}

function unsupported(expected: string, type: Json | undefined): JsonObject {
  return failure(10, `expected the type ${expected}, got ${stringifyKept(type ?? null)}`);
}

function failure(code: number, text: string): JsonObject {
  return { type: 'error', code, text };
}
