import {
  type AttemptResult,
  badInput,
  type Client,
  type ClientContext,
  type Connection,
  type Identity,
  isJsonObject,
  isOperationError,
  type Json,
  type JsonObject,
  type NodeId,
  type Operation,
  type OperationError,
  type Request,
  type Response,
  transactionOf,
} from '../core/index.ts';
import { SEQUENCE_HEADER, SESSION_HEADER } from './api.ts';

/** The workloads that the key-value store can serve besides `kv`. */
export const keyValueWorkloads: readonly string[] = ['register', 'set', 'queue', 'counter', 'lock', 'fenced-lock', 'txn'];

/** For a client that carries something from one answer to its next request. */
interface Exchanges {
  change(request: Request): Request;
  note(response: Response): void;
}

/** A client thread of the key-value store: one connection to each node it talks to, one attempt at a time. */
export function createKeyValueClient(context: Omit<ClientContext, 'config'> & Partial<ClientContext>, exchanges?: Exchanges): Client {
  const connections = new Map<NodeId, Connection>();
  let attempts = 0;
  let current: NodeId | undefined;

  function connectionTo(node: NodeId): Connection {
    const known = connections.get(node);
    if (known?.open) return known;
    known?.close();
    const connection = context.connect(node);
    connections.set(node, connection);
    return connection;
  }

  return {
    attempt(node, operation, identity, done) {
      attempts += 1;
      const attempt = attempts;
      current = node;
      const request = keyValueRequest(operation, identity);
      connectionTo(node).send(exchanges?.change(request) ?? request, (reply) => {
        if (attempt !== attempts) return;
        current = undefined;
        if (reply.ok) exchanges?.note(reply.response);
        done(reply.ok ? keyValueResult(operation, reply.response) : { type: 'error', error: reply.error });
      });
    },
    abandon() {
      attempts += 1;
      if (current === undefined) return;
      connections.get(current)?.close();
      connections.delete(current);
      current = undefined;
    },
    close() {
      attempts += 1;
      for (const connection of connections.values()) connection.close();
      connections.clear();
    },
  };
}

/** The store's name for each step of a transaction. A list is one of its queues. */
const stepNames = { r: 'get', w: 'put', append: 'enqueue', add: 'add' } as const;

/** The request that carries out an operation of one of these workloads. */
export function keyValueRequest(operation: Operation, identity: Identity): Request {
  const path = `/kv/${encodeURIComponent(operation.key ?? '')}`;
  // Computed names in a literal would cost several times as much.
  const headers: Record<string, string> = {};
  headers[SESSION_HEADER] = identity.session;
  headers[SEQUENCE_HEADER] = String(identity.sequence);
  const steps = transactionOf(operation)?.steps.map(([f, key, value]) => ({ f: stepNames[f], key, value }));
  if (steps !== undefined) return { method: 'POST', path: '/txn', headers, body: { if: [], do: steps } };
  switch (operation.f) {
    case 'get':
    case 'read':
      return { method: 'GET', path };
    case 'put':
    case 'write':
      return { method: 'PUT', path, headers, body: { value: operation.value } };
    case 'append':
      return { method: 'POST', path: `${path}/append`, headers, body: { value: operation.value } };
    case 'delete':
      return { method: 'DELETE', path, headers };
    case 'cas': {
      const [expected, value] = Array.isArray(operation.value) ? operation.value : [];
      return { method: 'POST', path: `${path}/cas`, headers, body: { expected: expected ?? null, value: value ?? null } };
    }
    case 'txn':
      return { method: 'POST', path: '/txn', headers, body: conditionalOf(accessesOrEmpty(operation.value)) };
    case 'acquire':
    case 'release': {
      const { f, value } = operation;
      const body = isJsonObject(value) ? value : typeof value === 'number' ? { token: value } : { holder: value };
      return { method: 'POST', path: `${path}/${f}`, headers, body };
    }
    case 'add':
    case 'remove':
    case 'enqueue':
    case 'dequeue': {
      const { f, key = '', value } = operation;
      return { method: 'POST', path: '/command', headers, body: { f, key, value } };
    }
    case 'broadcast':
      return keyValueRequest({ ...operation, f: 'enqueue' }, identity);
    default:
      throw badInput(
        'unsupported-workload',
        `the key-value client knows get, read, put, write, append, delete, cas, txn, add, remove, enqueue, dequeue, acquire and release, not ${operation.f}`,
      );
  }
}

/** A part of a `txn`, as Jepsen writes it: `['w', key, value]`, or `['r', key, null]`, or `['r', key, value]` if the key must have it. */
type Access = readonly [kind: string, key: string, value: Json];

function accessesOrEmpty(value: Json): readonly Access[] {
  return Array.isArray(value) ? (value as readonly Access[]) : [];
}

function conditionalOf(accesses: readonly Access[]): JsonObject {
  return {
    if: accesses.flatMap(([kind, key, value]) => (kind === 'r' && value !== null ? [{ key, value }] : [])),
    do: accesses.map(([kind, key, value]) => (kind === 'r' ? { f: 'get', key } : { f: 'put', key, value })),
  };
}

/** The accesses with the values that the reads returned. That a transaction succeeded proves the values that it required. */
function fillReadValues(accesses: readonly Access[], answers: Json | undefined): Json | undefined {
  if (!Array.isArray(answers) || answers.length !== accesses.length) return undefined;
  return accesses.map(([kind, key, value], i) => [kind, key, value ?? (kind === 'r' ? (answers[i] as Json) : null)]);
}

/** The read that shows why a transaction was refused. */
function refutationOf(seen: Json | undefined): Json | undefined {
  return isJsonObject(seen) ? [['r', seen['key'] ?? '', seen['value'] ?? null]] : undefined;
}

/** What the answer to `keyValueRequest` means for the operation. */
export function keyValueResult(operation: Operation, response: Response): AttemptResult {
  const body = isJsonObject(response.body) ? response.body : {};
  if (response.status === 200) {
    const seen = seenIn(operation, body['value']);
    if (!operation.readOnly && operation.answers !== true) return { type: 'ok', value: operation.value };
    return seen === undefined ? { type: 'error', error: 'malformed' } : { type: 'ok', value: seen };
  }
  const { leader } = body;
  const seen = operation.f === 'txn' ? refutationOf(body['seen']) : body['seen'];
  return {
    type: 'error',
    error: classifyHttpError(response.status, body['error']),
    ...(seen === undefined ? {} : { seen }),
    ...(typeof leader === 'string' ? { hint: leader } : {}),
  };
}

/** Undefined if the value of the response does not fit the operation. */
function seenIn(operation: Operation, value: Json | undefined): Json | undefined {
  const transaction = transactionOf(operation);
  if (transaction === undefined) return operation.f === 'txn' ? fillReadValues(accessesOrEmpty(operation.value), value) : value;
  return Array.isArray(value) && value.length === transaction.steps.length ? transaction.answer(value) : undefined;
}

function classifyHttpError(status: number, code: unknown): OperationError {
  if (isOperationError(code)) return code;
  if (status === 413) return 'too-large';
  return status >= 400 && status < 500 ? 'bad-request' : 'internal';
}
