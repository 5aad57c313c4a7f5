/**
 * An explanation names the wrong answer and the operations of its anomaly. They need not contradict each other by themselves: if the older
 * write overlaps the missed one, for example, only a third operation shows which came first. This finds such further operations.
 */
import { check, type Model } from 'porcupine-wasm';
import type { ClientEvent } from '../../src/core/index.ts';
import type { NamedOperations } from './anomaly.ts';
import type { EventSource } from './event-source.ts';
import { type KeyOperations, never } from './key-operations.ts';
import { TEXT_OPERATIONS_MAX } from './lost-write.ts';

/** The further operations are sought among this many that began last before the wrong answer; then among the next number. */
const CANDIDATE_COUNTS = [8, 32, 128];
/** The search must not depend on time, so each of its checks is bounded in this way. A check that is not decided proves nothing. */
const CONFIGURATIONS_MAX = 5000;
/** More operations than this explain nothing to a reader. */
const FURTHER_MAX = 6;

/** The operations that complete the proof, in the order of their calls; undefined if no short proof was found. */
export function completeProof(
  model: Model,
  source: EventSource,
  operations: KeyOperations,
  { kind, answer, missed, wrote, witness }: NamedOperations,
): readonly number[] | undefined {
  const named = [answer, missed, wrote, witness].filter((each) => each !== undefined);
  const proof = new Proof(model, source, operations, missed === undefined ? 0 : operations.invoke(missed));
  if (proof.holds(named)) return [];
  // What is seen after a stale read does not prove it.
  const last = kind === 'lost-write' ? (witness ?? answer) : answer;
  const earlier: number[] = [];
  const most = Math.max(...CANDIDATE_COUNTS);
  const end = operations.at(Math.max(operations.complete(last), operations.complete(answer)));
  for (let each = end - 1; each >= 0 && earlier.length < most; each -= 1)
    if (!named.includes(each) && (operations.isOk(each) || operations.sees(each))) earlier.push(each);
  for (const count of CANDIDATE_COUNTS) {
    const candidates = earlier.slice(0, count);
    if (!proof.holds([...named, ...candidates])) continue;
    const further = fewest(candidates.reverse(), (kept) => proof.holds([...named, ...kept]));
    return further.length > FURTHER_MAX ? undefined : further;
  }
  return undefined;
}

/** Removes ever smaller parts of the list, as long as the rest suffices. */
function fewest(all: readonly number[], suffices: (kept: readonly number[]) => boolean): readonly number[] {
  let kept = all;
  for (let size = Math.ceil(all.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let from = 0; from < kept.length; ) {
      const rest = kept.toSpliced(from, size);
      if (suffices(rest)) kept = rest;
      else from += size;
    }
  return kept;
}

class Proof {
  readonly #model: Model;
  readonly #source: EventSource;
  readonly #operations: KeyOperations;
  /** The event with which the missed write began. */
  readonly #missedAt: number;
  readonly #origins = new Map<number, readonly number[]>();

  constructor(model: Model, source: EventSource, operations: KeyOperations, missedAt: number) {
    this.#model = model;
    this.#source = source;
    this.#operations = operations;
    this.#missedAt = missedAt;
  }

  /**
   * Whether no order explains these operations. Leaving out the write of a value that one of them saw would make that true cheaply, so
   * such writes are added, as ones that may take effect at any time.
   */
  holds(cited: readonly number[]): boolean {
    const operations = this.#operations;
    const isCited = new Set(cited);
    // Of the writes of one value that ended before the missed write began, one stands for all.
    const isRepresented = (write: number): boolean =>
      operations.effect(write) !== 'append' &&
      operations.isOk(write) &&
      operations.complete(write) < this.#missedAt &&
      cited.some((each) => operations.isOk(each) && operations.leaves(each, operations.written[write] as number));
    const origins = new Set(cited.flatMap((each) => this.#originsOf(each)).filter((write) => !isCited.has(write) && !isRepresented(write)));
    const events = [...[...isCited].flatMap((each) => this.#eventsOf(each)), ...[...origins].map((each) => this.#optional(each))];
    const history = events.sort((a, b) => a.position - b.position).map(({ event }) => event);
    return check(this.#model, history, { configurations: CONFIGURATIONS_MAX }).verdict === 'invalid';
  }

  /** The writes that may have left what the operation saw, or a part of it. */
  #originsOf(operation: number): readonly number[] {
    const operations = this.#operations;
    const known = this.#origins.get(operation);
    if (known !== undefined || !operations.sees(operation)) return known ?? [];
    const seen = operations.seen[operation] as number;
    const text = operations.hasAppends ? operations.valueOf(seen) : undefined;
    const isPart = (write: number): boolean => {
      const part = operations.valueOf(operations.written[write] as number) ?? '';
      if (typeof text !== 'string' || typeof part !== 'string') return false;
      return operations.effect(write) === 'append' ? text.includes(part) : text.startsWith(part);
    };
    const end = operations.at(operations.complete(operation));
    const origins: number[] = [];
    for (let each = text === undefined ? 0 : Math.max(0, end - TEXT_OPERATIONS_MAX); each < end; each += 1)
      if (operations.writes(each) && !operations.isFailed(each) && (operations.leaves(each, seen) || isPart(each))) origins.push(each);
    this.#origins.set(operation, origins);
    return origins;
  }

  /** Each operation gets a process of its own, since one without a completion keeps its process busy. */
  #eventsOf(operation: number): PlacedEvent[] {
    const positions = [this.#operations.invoke(operation), this.#operations.complete(operation)].filter((position) => position !== never);
    return positions.map((position) => ({ position, event: { ...this.#source.event(position), process: operation } }));
  }

  /** The invocation alone, before all other events. A compare-and-swap becomes a plain write, so that it needs no write before it. */
  #optional(write: number): PlacedEvent {
    const operations = this.#operations;
    const position = -1;
    const event = { ...this.#source.event(operations.invoke(write)), process: write };
    if (operations.effect(write) !== 'swap') return { position, event };
    const value = operations.valueOf(operations.written[write] as number);
    return { position, event: { ...event, f: this.#model.name === 'kv' ? 'put' : 'write', value } };
  }
}

interface PlacedEvent {
  readonly position: number;
  readonly event: ClientEvent;
}
