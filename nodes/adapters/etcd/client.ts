import {
  type ClientContext,
  type Connection,
  isJsonObject,
  type Json,
  type JsonObject,
  type Operation,
  type Response,
  rowStepsOf,
  type System,
  type Timer,
} from '../../../src/core/index.ts';
import { type AttemptResult, error, type HttpRequest, httpClient, ok, transactionOf, valueAfter } from '../../../src/system/index.ts';
import { isRefusalOfLearner } from './gateway.ts';
import { afterRanges, rangesRequest } from './ranges.ts';
import { afterResponse, readRequest } from './transactions.ts';
import { decode, encode, encodeJson, keyIn, type Stored } from './values.ts';

/** How long a lease lasts without a renewal. It is the shortest time that etcd grants with its usual time-outs. */
export const LEASE_SECONDS = 2;
/** How often a client renews the leases of its locks. */
const RENEW_MS = 400;

const paths = {
  read: '/v3/kv/range',
  put: '/v3/kv/put',
  delete: '/v3/kv/deleterange',
  txn: '/v3/kv/txn',
  grant: '/v3/lease/grant',
  renew: '/v3/lease/keepalive',
  lock: '/v3/lock/lock',
  unlock: '/v3/lock/unlock',
} as const;

type Next = AttemptResult | { readonly next: HttpRequest };

/** A client of etcd's JSON gateway: for keys, for leases, and for etcd's own locks. */
export const client: System['client'] = httpClient((context) => {
  const locks = new HeldLocks(context);
  const isSerializable = context.config['serializableReads'] === true;
  return {
    request(operation) {
      const steps = rowStepsOf(operation);
      if (steps !== undefined) return rangesRequest(steps, isSerializable);
      const transaction = transactionOf(operation);
      return transaction === undefined ? firstRequest(operation, locks, isSerializable) : readRequest(transaction, isSerializable);
    },
    result(operation, { status, body }, request): Next {
      if (isJsonObject(body) && isRefusalOfLearner(body['message'])) return error('not-leader');
      // A request that failed may still take effect.
      if (status !== 200 || !isJsonObject(body)) return error('internal');
      const steps = rowStepsOf(operation);
      if (steps !== undefined) return afterRanges(steps, body, request);
      const transaction = transactionOf(operation);
      if (transaction !== undefined) return afterResponse(transaction, body, request);
      if (operation.f in ofLeases) return ofLeases[operation.f]?.(operation, body, request, locks) ?? error('internal');
      if (operation.readOnly === true) return ok(valueIn(body, operation.key));
      if (request.path === paths.put || request.path === paths.delete || body['succeeded'] === true) return ok(operation.value ?? null);
      return change(operation, keyIn(request.path === paths.read ? body : rangeIn(body)));
    },
    onClose: () => locks.close(),
  };
});

/** An element of a set has a key of its own, so that clients do not replace each other's sets: `KEY/ELEMENT`. */
function firstRequest({ f, key = '', value, readOnly }: Operation, locks: HeldLocks, serializable: boolean): HttpRequest {
  if (f === 'grant' || f === 'acquire') return { method: 'POST', path: paths.grant, body: { TTL: `${LEASE_SECONDS}` } };
  if (f === 'renew') return { method: 'POST', path: paths.renew, body: { ID: String(value) } };
  if (f === 'release') return { method: 'POST', path: paths.unlock, body: { key: locks.keyOf(key) } };
  if (f === 'write' || f === 'put') return { method: 'POST', path: paths.put, body: { key: encode(key), value: encodeJson(value) } };
  if (f === 'delete') return { method: 'POST', path: paths.delete, body: { key: encode(key) } };
  const element = encode(`${key}/${value}`);
  if (f === 'add') return { method: 'POST', path: paths.put, body: { key: element, value: encodeJson(value) } };
  if (f === 'remove') return { method: 'POST', path: paths.delete, body: { key: element } };
  // The character after "/" is "0": this reads the key, or the elements of the set.
  const all = { range_end: encode(`${key}0`), serializable };
  return { method: 'POST', path: paths.read, body: { key: encode(key), ...(readOnly === true ? all : {}) } };
}

const ofLeases: Readonly<Record<string, (operation: Operation, body: JsonObject, request: HttpRequest, locks: HeldLocks) => Next>> = {
  grant: (_, { ID }) => ok(ID),
  renew(_, { result }) {
    // etcd leaves out a zero: the lease has ended.
    return ok(isJsonObject(result) ? Number(result['TTL'] ?? 0) : 0);
  },
  acquire({ key = '' }, body, request, locks) {
    if (request.path === paths.grant) {
      const { ID: lease = '' } = body;
      locks.granted(key, String(lease));
      return { next: { method: 'POST', path: paths.lock, body: { name: encode(key), lease } } };
    }
    locks.acquired(key, String(body['key']));
    return ok();
  },
  release({ key = '' }, _body, _request, locks) {
    locks.released(key);
    return ok();
  },
};

interface HeldLock {
  readonly lease: string;
  /** etcd's key for the ownership; undefined while the client still waits for the lock. */
  readonly ownership?: string;
}

/** The locks of one client thread. It renews their leases in the background, as etcd's own client does, on a connection of its own. */
class HeldLocks {
  readonly #context: ClientContext;
  readonly #locks = new Map<string, HeldLock>();
  #connection: Connection | undefined;
  #timer: Timer | undefined;
  #turn = 0;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  keyOf(lock: string): string {
    return this.#locks.get(lock)?.ownership ?? '';
  }

  granted(lock: string, lease: string): void {
    this.#locks.set(lock, { lease });
    this.#timer ??= this.#context.clock.timer(RENEW_MS, () => this.#renew());
  }

  acquired(lock: string, ownership: string): void {
    const { lease = '' } = this.#locks.get(lock) ?? {};
    this.#locks.set(lock, { lease, ownership });
  }

  released(lock: string): void {
    this.#locks.delete(lock);
  }

  close(): void {
    this.#locks.clear();
    if (this.#timer !== undefined) this.#context.clock.cancel(this.#timer);
    this.#connection?.close();
  }

  #renew(): void {
    const { clock, connect, nodes } = this.#context;
    this.#timer = this.#locks.size === 0 ? undefined : clock.timer(RENEW_MS, () => this.#renew());
    // A request without an answer is given up, and another node is asked.
    this.#connection?.close();
    this.#turn += 1;
    const connection = connect(nodes[this.#turn % nodes.length] ?? '');
    this.#connection = connection;
    const leases = [...this.#locks.values()].map(({ lease }) => lease);
    const renewNext = (): void => {
      const lease = leases.shift();
      if (lease !== undefined)
        connection.send({ method: 'POST', path: paths.renew, body: { ID: lease } }, () => connection.open && renewNext());
    };
    renewNext();
  }
}

/** Writes the new value, provided that the key is unchanged since it was read. If it is not, etcd answers with its present value. */
function change(operation: Operation, { value: present, revision }: Stored): Next {
  const after = valueAfter(operation, present);
  if ('type' in after) return after;
  const key = encode(operation.key ?? '');
  const compare = { key, target: 'MOD', result: 'EQUAL', mod_revision: revision };
  const put = { key, value: encodeJson(after.value) };
  const body = { compare: [compare], success: [{ requestPut: put }], failure: [{ requestRange: { key } }] };
  return { next: { method: 'POST', path: paths.txn, body } };
}

/** The value of the key, or a list of the elements if it is a set. */
function valueIn(body: JsonObject, key: string | undefined): Json {
  const kvs = Array.isArray(body['kvs']) ? body['kvs'].filter(isJsonObject) : [];
  const isSet = kvs.some((stored) => decode(stored['key']) !== key);
  return isSet ? kvs.map((stored) => keyIn({ kvs: [stored] }).value) : keyIn(body).value;
}

/** The range that the failed transaction has read instead. */
function rangeIn({ responses }: Response['body'] & JsonObject): JsonObject {
  const [response] = Array.isArray(responses) ? responses : [];
  const range = isJsonObject(response) ? response['response_range'] : undefined;
  return isJsonObject(range) ? range : {};
}
