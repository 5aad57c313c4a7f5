import { type Json, type MemberHash, SetHash } from '../runtime/index.ts';
import { SnapshotMap } from './snapshot-map.ts';

/** Maximum length of a value as text. A message and a record on disk must have room for it. */
export const MAX_VALUE_LENGTH: number = 2 * 1024 * 1024;

interface Stored {
  readonly value: Json;
  readonly hash: MemberHash;
}

/** JSON values by key, with their hash. A key without a value reads as null. */
export class JsonMap {
  readonly #values = new SnapshotMap<Stored>();
  /** Hash of all values. It does not depend on the order of the writes. */
  readonly #hash = new SetHash();

  get size(): number {
    return this.#values.size;
  }

  get hash(): string {
    return this.#hash.hex;
  }

  get(key: string): Json {
    return this.#values.get(key)?.value ?? null;
  }

  /** Returns false, and changes nothing, if the value is too long. */
  set(key: string, value: Json): boolean {
    const text = typeof value === 'string' || Number.isSafeInteger(value) ? (value as string | number) : JSON.stringify(value);
    if (typeof text === 'string' && text.length > MAX_VALUE_LENGTH) return false;
    const old = this.#values.get(key);
    if (old !== undefined) this.#hash.remove(old.hash);
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, { value, hash: this.#hash.add(text === value ? 'value' : 'json', key, text) });
    return true;
  }

  keys(): Iterable<string> {
    return this.#values.keys();
  }

  /** The values as they are now, however long reading them takes. An item that changes after it was read may come twice. */
  snapshot(): Iterable<readonly [key: string, value: Json]> {
    return unwrapStoredEntries(this.#values.snapshot());
  }
}

function* unwrapStoredEntries(stored: Iterable<readonly [string, Stored]>): Generator<readonly [string, Json]> {
  for (const [key, { value }] of stored) yield [key, value];
}
