/** The operations of a history of keys, and an index of their writes. */
import type { Effect, Model, ParsedEvent } from 'porcupine-wasm';
import { asCandidate, asOperation, Numbering, pair, words } from 'porcupine-wasm/internal/reading';
import { addTo, getOrInsert } from '../../../src/core/index.ts';
import { type Change, type Condition, holds, isSameCondition, meets } from './conditions.ts';
import { type Call, finalPhaseOf } from './final-reads.ts';

/** An operation that may have had an effect, or that says something about the value of its key. */
export interface KeyOperation {
  /** Its place in `operations`. */
  readonly id: number;
  readonly key: Key;
  readonly process: number;
  /** Positions of its events. */
  readonly invoke: number;
  readonly complete: number | undefined;
  /** It may have happened at any time after the earlier operations of its process, or never. */
  readonly isUnknown: boolean;
  /** What it found, if it happened. */
  readonly conditions: Condition[];
  readonly change: Change | undefined;
  /** Those that have been asked for. Each is made once, so that a choice can name it. */
  readonly observations: Observation[];
}

export interface Key {
  readonly name: string;
  /** In the order of invocation. */
  readonly writes: KeyOperation[];
  readonly writesByValue: Map<number, KeyOperation[]>;
  readonly appendsByText: Map<string, KeyOperation[]>;
  readonly appendedLengths: Set<number>;
}

/** An operation has found a value that meets the condition. */
export interface Observation {
  readonly reader: KeyOperation;
  readonly condition: Condition;
  /** Undefined for a condition that most writes meet, because those lists would be quadratic. */
  readonly sources: readonly Source[] | undefined;
}

/** Where an observed value may come from. */
export interface Source {
  /** Undefined for the initial value. */
  readonly write: KeyOperation | undefined;
  /** For an append: what it must have found. */
  readonly needs?: Condition;
}

export class KeyHistory {
  readonly model: Model;
  readonly events: readonly ParsedEvent[];
  /** In the order of invocation. */
  readonly operations: KeyOperation[] = [];
  /** Operations that certainly had no effect, with the change that they asked for. */
  readonly failedWrites: KeyOperation[] = [];
  /** These reads follow every operation that was answered before the position `finalFrom`. */
  readonly finalReads: Set<KeyOperation> = new Set();
  readonly finalFrom: number;
  /** The final reads that a run has repeated until they agreed, or until its deadline. */
  readonly awaitedReads: readonly KeyOperation[];
  /** Whether the final reads differ, although no run has waited for lagging nodes. They then count as ordinary reads. */
  readonly isUnsettled: boolean;
  readonly keys: Map<string, Key> = new Map();
  readonly #values = new Numbering();

  /** Throws HistoryError for events that do not fit the model. */
  constructor(model: Model, events: readonly ParsedEvent[]) {
    this.model = model;
    this.events = events;
    const calls = pair(events);
    const { start, isUnsettled, outdated, awaited } = finalPhaseOf(model, events, calls);
    this.isUnsettled = isUnsettled;
    for (const call of calls) if (!outdated.has(call)) this.#add(call);
    for (const key of this.keys.values()) this.#demandTexts(key);
    this.finalFrom = this.#findFinalReads(start);
    this.awaitedReads = [...this.finalReads].filter(({ invoke }) => awaited.has(invoke));
  }

  observationOf(reader: KeyOperation, condition: Condition): Observation {
    const known = reader.observations.find((each) => isSameCondition(each.condition, condition));
    if (known !== undefined) return known;
    const isListed = condition.kind === 'is' || condition.kind === 'empty';
    const observation = { reader, condition, sources: isListed ? this.#findSources(reader, condition) : undefined };
    reader.observations.push(observation);
    return observation;
  }

  sourcesOf({ reader, condition, sources }: Observation): readonly Source[] {
    return sources ?? this.#findSources(reader, condition);
  }

  /** Undefined if the write cannot have left a value that meets the condition. */
  asSource(write: KeyOperation | undefined, condition: Condition): Source | undefined {
    const fit = write?.change === undefined ? holds(condition, this.model.init) : meets(write.change, condition);
    if (fit === false) return undefined;
    return fit === true ? { write } : { write, needs: fit };
  }

  #findSources(reader: KeyOperation, condition: Condition): Source[] {
    const { key } = reader;
    const sources: Source[] = [];
    for (const write of [undefined, ...(condition.kind === 'is' ? this.#writesEndingIn(key, condition.value) : key.writes)]) {
      const source = write === reader ? undefined : this.asSource(write, condition);
      if (source !== undefined) sources.push(source);
    }
    return sources;
  }

  #writesEndingIn({ writesByValue, appendsByText, appendedLengths }: Key, value: unknown): readonly KeyOperation[] {
    const writes = this.#values.has(value) ? (writesByValue.get(this.#values.of(value)) ?? []) : [];
    if (typeof value !== 'string' || appendsByText.size === 0) return writes;
    const suffixes = [...appendedLengths].filter((length) => length <= value.length).map((length) => value.slice(value.length - length));
    return [...writes, ...suffixes.flatMap((suffix) => appendsByText.get(suffix) ?? [])].sort((a, b) => a.id - b.id);
  }

  #add(call: Call): void {
    const { model, operations } = this;
    const { invoke, complete, invocation } = call;
    const recorded = asOperation(call);
    const key = getOrInsert(this.keys, invocation.key ?? '', () => emptyKey(invocation.key ?? ''));
    const operationWith = (change: Change | undefined, conditions: Condition[], isUnknown: boolean): KeyOperation => {
      const process = Number(invocation.process);
      return { id: operations.length, key, process, invoke, complete, isUnknown, conditions, change, observations: [] };
    };
    if (recorded.outcome === 'fail') {
      const asked = model.interpret?.({ f: recorded.f, input: recorded.input, value: recorded.input, outcome: 'unknown' });
      const change = asked && changeOf(model.effect?.(asked));
      if (change !== undefined) this.failedWrites.push(operationWith(change, [], false));
    }
    const candidate = asCandidate(model, call, recorded);
    if (candidate === undefined) return;
    const effect = model.effect?.(candidate.operation);
    const change = changeOf(effect);
    const operation = operationWith(change, conditionsOf(effect, recorded.seen), candidate.unknown);
    operations.push(operation);
    if (change === undefined) return;
    key.writes.push(operation);
    if (change.kind === 'set') return addTo(key.writesByValue, this.#values.of(change.value), operation);
    addTo(key.appendsByText, change.value, operation);
    key.appendedLengths.add(change.value.length);
  }

  /** An append succeeds only on a text. That says something only if its key can hold other values. */
  #demandTexts({ writes, appendsByText }: Key): void {
    if (appendsByText.size === 0) return;
    const text = { kind: 'text' } as const;
    if ([undefined, ...writes].every((write) => this.asSource(write, text) !== undefined)) return;
    for (const { change, conditions } of writes) if (change?.kind === 'append') conditions.push(text);
  }

  /** `phase`: the position at which the final reads of a run begin, or -1. Returns `finalFrom`. */
  #findFinalReads(phase: number): number {
    const { events, finalReads } = this;
    for (const operation of this.operations) {
      const { invoke, complete = invoke, change } = operation;
      const isFinal = (phase !== -1 && invoke > phase) || isMarkedFinal(events[invoke]) || isMarkedFinal(events[complete]);
      if (isFinal && change === undefined) finalReads.add(operation);
    }
    return [...finalReads].reduce((first, { invoke }) => Math.min(first, invoke), phase === -1 ? events.length : phase);
  }
}

function emptyKey(name: string): Key {
  return { name, writes: [], writesByValue: new Map(), appendsByText: new Map(), appendedLengths: new Set() };
}

function changeOf(effect: Effect | undefined): Change | undefined {
  if (effect?.kind === 'append') return effect;
  return effect?.kind === 'write' || effect?.kind === 'swap' ? { kind: 'set', value: effect.value ?? null } : undefined;
}

/** Only a compare-and-swap that failed although it saw its expected value has no effect in its model. */
function conditionsOf(effect: Effect | undefined, seen: unknown): Condition[] {
  if (effect === undefined) return (['is', 'is-not'] as const).map((kind) => ({ kind, value: seen }));
  if (effect.kind === 'swap') return [{ kind: 'is', value: effect.expected }];
  if (effect.kind === 'read') return [{ kind: 'is', value: effect.value }];
  return effect.kind === 'differs' ? [{ kind: 'is-not', value: effect.value }] : [];
}

function isMarkedFinal(event: ParsedEvent | undefined): boolean {
  const final = event?.final;
  return Boolean(final) && typeof final !== 'object' && words.true.test(String(final).trim());
}
