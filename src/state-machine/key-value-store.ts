import { chainHash, isJsonObject, type Json, sameJson } from '../runtime/index.ts';
import { type ClientCommand, type ClockReading, isKey, type Transaction, type TransactionStep } from './command.ts';
import { JsonMap, MAX_VALUE_LENGTH } from './json-map.ts';
import { isLock, LockTable } from './lock-table.ts';
import type { StateMachine, WriteResult } from './state-machine.ts';

/** No key of a client is empty, so the items of the lock table have this one in snapshots. */
const LOCK_TABLE = '';

/** Keys with JSON values. A key without a value reads as null. A value may be a counter, a set, a queue or a lock. */
export class KeyValueStore implements StateMachine {
  readonly #values = new JsonMap();
  readonly #locks = new LockTable();

  get size(): number {
    return this.#values.size;
  }

  get hash(): string {
    return this.#locks.isEmpty ? this.#values.hash : chainHash(this.#values.hash, this.#locks.hash);
  }

  read(key: string): Json {
    return this.#values.get(key);
  }

  items(): Iterable<readonly [string, Json]> {
    return allItems(this.#values.snapshot(), this.#locks.snapshot());
  }

  load(key: string, value: Json): void {
    if (key !== LOCK_TABLE) this.#values.set(key, value);
    else if (Array.isArray(value)) this.#locks.load(String(value[0]), value[1] ?? null);
  }

  apply(command: ClientCommand): WriteResult {
    switch (command.kind) {
      case 'put':
        return this.#store(command.key, command.value);
      case 'delete':
        return this.#store(command.key, null);
      case 'cas': {
        const current = this.read(command.key);
        if (!sameJson(current, command.expected)) return { ok: false, error: 'precondition-failed', seen: current };
        return this.#store(command.key, command.value);
      }
      case 'append':
        return this.#append(command.key, command.value);
      case 'txn':
        return this.#transact(command.txn);
      case 'acquire':
        return this.#acquire(command);
      case 'renew':
        this.#freeExpired(command.clock);
        return this.#locks.renew(command.holder) ? { ok: true, value: null } : { ok: false, error: 'precondition-failed' };
      case 'release':
        return this.#release(command.key, command.owner);
      case 'custom':
        return this.#change(command.value);
    }
  }

  /** The answers of all steps; or an error, and then nothing has changed. */
  #transact({ if: conditions, do: steps }: Transaction): WriteResult {
    for (const { key, value } of conditions) {
      const current = this.read(key);
      if (!sameJson(current, value)) return { ok: false, error: 'precondition-failed', seen: { key, value: current } };
    }
    const before = new Map(steps.map(({ key }) => [key, this.read(key)]));
    const undo = (result: WriteResult): WriteResult => {
      for (const [key, value] of before) this.#store(key, value);
      return result;
    };
    const answers: Json[] = [];
    let length = 0;
    for (const step of steps) {
      const result = this.#carryOut(step);
      if (!result.ok) return undo(result);
      answers.push(result.value);
      length += JSON.stringify(result.value).length;
      if (length > MAX_VALUE_LENGTH) return undo({ ok: false, error: 'too-large' });
    }
    return { ok: true, value: answers };
  }

  #carryOut(step: TransactionStep): WriteResult {
    const { f, key, value = null } = step;
    switch (f) {
      case 'get':
        return { ok: true, value: this.read(key) };
      case 'put':
        return this.#store(key, value);
      case 'delete':
        return this.#store(key, null);
      case 'append':
        return typeof value === 'string' ? this.#append(key, value) : { ok: false, error: 'bad-request' };
      default:
        return this.#change({ f, key, value });
    }
  }

  #append(key: string, value: string): WriteResult {
    const current = this.read(key);
    if (current !== null && typeof current !== 'string') return { ok: false, error: 'not-a-string', seen: current };
    const stored = this.#store(key, (current ?? '') + value);
    return stored.ok ? { ok: true, value } : stored;
  }

  /** Applies `{ f, key, value }`, an operation on the counter, set or queue under the key. */
  #change(command: Json): WriteResult {
    const { f, key, value = null } = isJsonObject(command) ? command : {};
    if (!isKey(key)) return { ok: false, error: 'bad-request' };
    const change = changeStructure(this.read(key), f, value);
    if (!change.ok) return change;
    const stored = this.#store(key, change.next);
    return stored.ok ? { ok: true, value: change.answer } : stored;
  }

  /** Takes a lock that is free. The answer is its fencing token. */
  #acquire({ key, holder, ttlMs, clock }: Extract<ClientCommand, { kind: 'acquire' }>): WriteResult {
    this.#freeExpired(clock);
    const current = this.read(key);
    if (current !== null) return lockedBy(current);
    const token = this.#locks.grant(key, holder, ttlMs);
    if (token === undefined) return { ok: false, error: 'too-many-locks' };
    this.#values.set(key, { holder, token });
    return { ok: true, value: token };
  }

  /** Frees a lock of this holder, or with this token. */
  #release(key: string, owner: string | number): WriteResult {
    const current = this.read(key);
    if (!isLock(current) || (current.holder !== owner && current.token !== owner)) return lockedBy(current);
    this.#locks.released(current);
    return this.#store(key, null);
  }

  #freeExpired(clock: ClockReading): void {
    for (const [key, lock] of this.#locks.advance(clock)) if (sameJson(this.read(key), lock)) this.#values.set(key, null);
  }

  #store(key: string, value: Json): WriteResult {
    return this.#values.set(key, value) ? { ok: true, value } : { ok: false, error: 'bad-request' };
  }
}

/** The error of a lock that is not free, or not held by the client. */
function lockedBy(current: Json): WriteResult {
  return { ok: false, error: 'precondition-failed', seen: isLock(current) ? current.holder : current };
}

function* allItems(
  values: Iterable<readonly [string, Json]>,
  locks: Iterable<readonly [string, Json]>,
): Generator<readonly [string, Json]> {
  yield* values;
  for (const item of locks) yield [LOCK_TABLE, item];
}

/** Result of an operation: the new value and the answer, or the error and the current value that caused it. */
type Change = { readonly ok: true; readonly next: Json; readonly answer: Json } | { readonly ok: false; readonly error: 'bad-request' };

/**
 * Counters, sets and queues as values of a key-value store, so that a plain read shows them. The first operation on a key decides
 * which of them the key holds:
 *
 * - `add` of a number adds to a counter; `add` and `remove` of other values change a set
 * - `enqueue` adds an element to a queue; `dequeue` returns the first element, or null if there is none
 */
function changeStructure(current: Json, f: unknown, value: Json): Change {
  switch (f) {
    case 'add':
      return typeof value === 'number' ? count(current, value) : addTo(current, value);
    case 'remove': {
      const items = collectionItems(current);
      return items === undefined ? badRequest : changed(items.filter((item) => !sameJson(item, value)));
    }
    case 'enqueue': {
      const items = collectionItems(current);
      return items === undefined || value === null ? badRequest : changed([...items, value]);
    }
    case 'dequeue': {
      const items = collectionItems(current);
      if (items === undefined) return badRequest;
      const [first = null, ...others] = items;
      return { ...changed(others), answer: first };
    }
    default:
      return badRequest;
  }
}

const badRequest: Change = { ok: false, error: 'bad-request' };

function changed(next: Json): Extract<Change, { ok: true }> {
  return { ok: true, next: Array.isArray(next) && next.length === 0 ? null : next, answer: null };
}

function count(current: Json, value: number): Change {
  const sum = (typeof current === 'number' ? current : 0) + value;
  return (current === null || typeof current === 'number') && Number.isSafeInteger(sum) ? changed(sum) : badRequest;
}

function addTo(current: Json, value: Json): Change {
  const items = collectionItems(current);
  if (items === undefined) return badRequest;
  return changed(items.some((item) => sameJson(item, value)) ? items : [...items, value]);
}

/** An empty set or queue is stored as null, like a key that was never written. */
function collectionItems(current: Json): readonly Json[] | undefined {
  if (current === null) return [];
  return Array.isArray(current) ? current : undefined;
}
