/**
 * Keys whose writes are read before others replace them. A failover loses the latest writes, and the
 * next write to such a key would hide that. So a written key waits until several other keys were
 * written, is then read, and only then is written again. If the read misses the write, the key
 * stays as it is, so that the final reads tell a lost write from a stale read.
 */
import { type Completion, type Json, type Operation, sameJson } from '../../core/index.ts';

/** The keys of ordinary clients count from `k0`. */
const FIRST_KEY_NUMBER = 1000;
/** So many of the latest writes are too recent for the read that frees their keys. */
const RECENT_COUNT = 20;
/** With a mix that has few reads, the oldest keys are written again unread, so that the final reads stay few. */
const UNREAD_MAX = 100;
/** From here on, a key is used again even if a read has missed its write. */
const KEYS_MAX = 200;
/** The deletes of several absences. */
const RETIRED_MAX = 30;

export class KeyPool {
  /** The key of the last acknowledged write of any client, so it may lie outside the pool. */
  newest: string = `k${FIRST_KEY_NUMBER}`;
  /** The oldest write comes first. */
  readonly #unread: string[] = [];
  readonly #beingRead = new Set<string>();
  readonly #free: string[] = [];
  readonly #retired: string[] = [];
  readonly #values = new Map<string, Json | undefined>();
  #keyCount = 0;
  #recentReadCount = 0;

  /** The key for an operation of this kind. `completed` or `retire` must follow. `needsValue`: a new key would not do. */
  take({ readOnly }: Pick<Operation, 'readOnly'>, needsValue = false): string {
    return readOnly ? this.#takeForRead() : this.#takeForWrite(needsValue);
  }

  /** The operation has deleted its key, which is not written again for a long time. */
  retire({ key = '' }: Operation): void {
    this.newest = key;
    this.#values.set(key, null);
    this.#retired.push(key);
    this.#unread.push(...this.#retired.splice(0, this.#retired.length - RETIRED_MAX));
  }

  /** `value`: what the operation has shown the key to hold. */
  completed(operation: Operation, completion: Completion, value: Json | undefined): void {
    const { key = '', readOnly } = operation;
    if (!readOnly) {
      this.noteWrite(operation, completion);
      this.#values.set(key, value);
      this.#unread.push(key);
      return;
    }
    if (!this.#beingRead.delete(key)) return;
    if (completion.type !== 'ok') return void this.#unread.unshift(key);
    const written = this.#values.get(key);
    if (written !== undefined && !sameJson(written, value ?? null) && this.#keyCount < KEYS_MAX) return;
    this.#values.set(key, value);
    this.#free.push(key);
  }

  /** Ordinary clients count too: they may be the only ones that reach a new leader while the old one still answers reads. */
  noteWrite({ key, readOnly }: Operation, { type }: Completion): void {
    if (!readOnly && type === 'ok' && key !== undefined) this.newest = key;
  }

  /** What a key holds when it is taken for a write. */
  lastSeen(key: string): Json | undefined {
    return this.#values.get(key);
  }

  #takeForRead(): string {
    const key = this.#unread.length > RECENT_COUNT ? this.#unread.shift() : undefined;
    if (key === undefined) return this.#nextRecent();
    this.#beingRead.add(key);
    return key;
  }

  /** Other reads go through the recent writes, so that a loss shows soon after the fault that caused it. */
  #nextRecent(): string {
    this.#recentReadCount += 1;
    return this.#unread.at(-1 - (this.#recentReadCount % RECENT_COUNT)) ?? this.newest;
  }

  #takeForWrite(needsValue: boolean): string {
    const used = this.#free.shift() ?? (needsValue || this.#unread.length > UNREAD_MAX ? this.#unread.shift() : undefined);
    if (used !== undefined) return used;
    this.#keyCount += 1;
    return `k${FIRST_KEY_NUMBER + this.#keyCount - 1}`;
  }
}
