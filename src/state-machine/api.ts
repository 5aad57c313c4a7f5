import { isJsonObject, type Json, type JsonObject, orUndefined, type Request, type Response } from '../runtime/index.ts';
import {
  type ClientCommand,
  type ClockReading,
  isKey,
  isLockTtl,
  isSequence,
  isSession,
  isTransaction,
  isValue,
  MAX_KEY_LENGTH,
  MAX_LOCK_TTL_MS,
  MAX_SESSION_LENGTH,
  MAX_TRANSACTION_STEPS,
  MAX_VALUE_DEPTH,
  type Requester,
} from './command.ts';
import type { WriteResult } from './state-machine.ts';

/** Header names of exactly-once writes. */
export const SESSION_HEADER = 'faultline-session';
export const SEQUENCE_HEADER = 'faultline-sequence';

export type Call =
  /** `stale`: the client is content with what the node itself has, however old. `after`: once the node has applied this index. */
  | { readonly kind: 'read'; readonly key: string; readonly stale: boolean; readonly after?: number }
  | { readonly kind: 'write'; readonly command: ClientCommand }
  | { readonly kind: 'bad'; readonly response: Response };

/** The clock of the node that takes a request: its `Env`. */
export interface LeaderClock {
  readonly node: string;
  readonly boot: number;
  now(): number;
}

/**
 * Parses a client's request into a call, or into a response that explains why the request is invalid. Without `clock` (pass the node's
 * `env`), no lock ever expires.
 */
export function parseRequest(request: Request, clock?: LeaderClock): Call {
  const { method, path } = request;
  if (path === '/txn' || path === '/command' || path === '/renew') return parseWhole(request, clock);
  const match = /^\/kv\/([^/?]+)(?:\/(cas|append|acquire|release)|(\?stale=true)|\?after=(\d{1,15}))?$/.exec(path);
  if (match === null)
    return bad(
      404,
      'not-found',
      `${path}: known are /status, /kv/{key}, /kv/{key}/(cas|append|acquire|release), /renew, /txn and /command`,
    );
  const key = decodeKey(match[1] ?? '');
  if (key === undefined) return bad(400, 'bad-request', `the key must be 1 to ${MAX_KEY_LENGTH} characters, percent-encoded`);
  const action = match[2];
  const stale = match[3] !== undefined;
  const after = match[4] === undefined ? undefined : Number(match[4]);
  if (action === undefined && method === 'GET')
    return after === undefined ? { kind: 'read', key, stale } : { kind: 'read', key, stale, after };
  if (stale || after !== undefined) return bad(405, 'method-not-allowed', 'only GET can be stale');
  const by = parseRequester(request.headers ?? {});
  if (by === undefined) return badRequester;
  if (action === undefined && method === 'DELETE') return { kind: 'write', command: { kind: 'delete', key, by } };
  const expectedMethod = action === undefined ? 'PUT' : 'POST';
  if (method !== expectedMethod)
    return bad(405, 'method-not-allowed', `${method} ${path}: use ${action === undefined ? 'GET, PUT or DELETE' : 'POST'}`);
  if (action === 'acquire' || action === 'release') return parseLock(action, key, request.body, by, clock);
  return parseWrite(action, key, request.body, by);
}

/** HTTP status of the errors that do not come from a conflict with the stored state. All others get 409. */
const errorStatuses: Readonly<Record<string, number>> = { 'too-many-sessions': 503, 'bad-request': 400, 'too-large': 413 };

/** The response that answers a write. */
export function writeResponse(result: WriteResult, index: number): Response {
  if (result.ok) return { status: 200, body: { value: result.value, index } };
  const body: Record<string, Json> = { error: result.error };
  if (result.seen !== undefined) body['seen'] = result.seen;
  return { status: errorStatuses[result.error] ?? 409, body };
}

/** An error response with a readable message. */
export function errorResponse(status: number, error: string, message: string, more: JsonObject = {}): Response {
  return { status, body: { error, message, ...more } };
}

/** Parses a command whose body is all of it: a transaction, the renewal of a holder's locks, or a `custom` command. */
function parseWhole({ method, path, headers = {}, body }: Request, clock: LeaderClock | undefined): Call {
  if (method !== 'POST') return bad(405, 'method-not-allowed', `${method} ${path}: use POST`);
  const by = parseRequester(headers);
  if (by === undefined) return badRequester;
  if (body === undefined || !isValue(body))
    return bad(400, 'bad-request', `the body must be a JSON value, nested at most ${MAX_VALUE_DEPTH} deep, with finite numbers`);
  if (path === '/command') return { kind: 'write', command: { kind: 'custom', value: body, by } };
  if (path === '/renew') {
    const holder = isJsonObject(body) ? body['holder'] : undefined;
    return isKey(holder) ? { kind: 'write', command: { kind: 'renew', holder, clock: readLeaderClock(clock), by } } : badHolder;
  }
  return isTransaction(body) ? { kind: 'write', command: { kind: 'txn', txn: body, by } } : badTransaction;
}

function parseLock(
  action: 'acquire' | 'release',
  key: string,
  body: Json | undefined,
  by: Requester | null,
  clock: LeaderClock | undefined,
): Call {
  const { holder, ttlMs = null, token } = isJsonObject(body) ? body : {};
  if (action === 'release') {
    const owner = isKey(holder) ? holder : typeof token === 'number' && Number.isSafeInteger(token) ? token : undefined;
    return owner === undefined ? badHolder : { kind: 'write', command: { kind: 'release', key, owner, by } };
  }
  if (!isKey(holder)) return badHolder;
  if (ttlMs !== null && !isLockTtl(ttlMs))
    return bad(400, 'bad-request', `"ttlMs" must be a whole number of milliseconds from 1 to ${MAX_LOCK_TTL_MS}`);
  return { kind: 'write', command: { kind: 'acquire', key, holder, ttlMs, clock: readLeaderClock(clock), by } };
}

function readLeaderClock(clock: LeaderClock | undefined): ClockReading {
  return clock === undefined ? { source: '', ms: 0 } : { source: `${clock.node}.${clock.boot}`, ms: Math.floor(clock.now()) };
}

function parseWrite(action: string | undefined, key: string, body: Json | undefined, by: Requester | null): Call {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return bad(
      400,
      'bad-request',
      `the body must be a JSON object, ${action === 'cas' ? 'like {"expected": 1, "value": 2}' : 'like {"value": 1}'}`,
    );
  const { value, expected } = body as JsonObject;
  if (value === undefined || !isValue(value))
    return bad(400, 'bad-request', `"value" must be a JSON value, nested at most ${MAX_VALUE_DEPTH} deep, with finite numbers`);
  if (action === undefined) return { kind: 'write', command: { kind: 'put', key, value, by } };
  if (action === 'append') {
    if (typeof value !== 'string') return bad(400, 'bad-request', '"value" must be a string to append');
    return { kind: 'write', command: { kind: 'append', key, value, by } };
  }
  if (expected === undefined || !isValue(expected))
    return bad(400, 'bad-request', '"expected" must be a JSON value (null for a key that is not there)');
  return { kind: 'write', command: { kind: 'cas', key, expected, value, by } };
}

/** Who sent a request, from its headers. Null if they do not say it, undefined if they are invalid. */
export function parseRequester(headers: Readonly<Record<string, string>>): Requester | null | undefined {
  const session = headers[SESSION_HEADER];
  const sequence = headers[SEQUENCE_HEADER];
  if (session === undefined && sequence === undefined) return null;
  const number = sequence !== undefined && /^\d{1,16}$/.test(sequence) ? Number(sequence) : undefined;
  return isSession(session) && isSequence(number) ? { session, sequence: number } : undefined;
}

function decodeKey(encoded: string): string | undefined {
  const key = encoded.includes('%') ? orUndefined(() => decodeURIComponent(encoded)) : encoded;
  return isKey(key) ? key : undefined;
}

const badRequester: Call = bad(
  400,
  'bad-request',
  `${SESSION_HEADER} (1 to ${MAX_SESSION_LENGTH} characters) and ${SEQUENCE_HEADER} (1 or more) must come together`,
);

const badHolder: Call = bad(
  400,
  'bad-request',
  `the body must have a "holder" (1 to ${MAX_KEY_LENGTH} characters), like {"holder": "c1"}; a release may have the "token" of the lock instead`,
);

const badTransaction: Call = bad(
  400,
  'bad-request',
  `the body must be like {"if": [{"key": "a", "value": 1}], "do": [{"f": "put", "key": "a", "value": 2}, {"f": "get", "key": "b"}]}, with at most ${MAX_TRANSACTION_STEPS} items in each list`,
);

function bad(status: number, error: string, message: string): Call {
  return { kind: 'bad', response: errorResponse(status, error, message) };
}
