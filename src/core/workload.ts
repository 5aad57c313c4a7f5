import type { About } from './about.ts';
import type { Checker, SequentialModel } from './checker.ts';
import { badInput } from './error.ts';
import type { InvariantPlan } from './invariants.ts';
import type { Json } from './json.ts';
import type { Completion, Operation } from './operation.ts';
import type { Plan, WorkloadPlan } from './plan.ts';

/** The most client threads that a run can have. */
const CLIENTS_MAX = 1000;

/** Draws for one operation, keyed by (seed, client, ordinal): the k-th draw of an operation never depends on another operation. */
export interface Draw {
  unit(): number;
  integer(from: number, to: number): number;
  item<T>(items: readonly T[]): T;
  weighted(weights: Readonly<Record<string, number>>): string;
}

/** The input for the argument of an operation. */
export interface OperationContext {
  /** Client thread, from 0. */
  readonly client: number;
  /** How many operations this client has done before, from 0. */
  readonly ordinal: number;
  /** The key of the operation; empty if it has none. */
  readonly key: string;
  /** A text that is unique in the run: `c3.17`. */
  readonly unique: string;
  /** An integer that is unique in the run: 17003 for that operation. */
  readonly serial: number;
  /** What the workload's `remember` last returned for this client; undefined at first. */
  readonly memory: Json | undefined;
  /** The value that this client last read or wrote under the key; undefined if there is none. */
  readonly lastSeen: Json | undefined;
  /** Makes random choices: `unit()`, `integer(from, to)`, `item(items)` and `weighted(weights)`. */
  readonly draw: Draw;
  /** Draws another key in the way that `key` was drawn, for an operation with several keys. */
  drawKey(): string;
}

/** One kind of operation. Its name is used in the history. */
export interface OperationKind {
  /** Relative weight: how often it is drawn, compared with the other kinds. */
  readonly weight: number;
  /** The operation changes nothing. Only such an operation has certainly failed if there was no answer. */
  readonly readOnly?: true;
  /** The operation changes something, and its answer has a value: a dequeue. Of other changes only their success is known. */
  readonly answers?: true;
  /** The operation concerns the whole system and has no key. */
  readonly keyless?: true;
  /** In a system with services: the one to which it is sent. Default: the first that takes clients. */
  readonly service?: string;
  /** Its argument. Default: null. */
  value?(context: OperationContext): Json;
  /**
   * The value under the key after the operation has succeeded with this argument and this answer. Absent: for a read-only operation, the
   * value that was read; for others, unknown.
   */
  leaves?(value: Json, answer: Json): Json;
  /** The keys that the operation touches with this argument, besides its own key. They are read at the end too. */
  keys?(value: Json): readonly string[];
  /**
   * Returns the argument or the answer with `rename` applied to each key in it. With `--attach`, this adds the run's prefix to an argument,
   * and takes it off an answer. An operation that has `keys` or is `keyless` needs it there.
   */
  renameKeys?(data: Json, rename: RenameKey): Json;
  /**
   * The operation concerns keys that it does not name, like a listing or a compaction. With `--attach`, a read-only one must be among the
   * system's `scopedOperations`, and any other is never sent.
   */
  readonly coversAllKeys?: true;
  /** Whether the operation changes nothing with this argument. It is then treated like a `readOnly` one. Needs `answers`. */
  onlyReads?(value: Json): boolean;
  /**
   * The values in this answer that other operations wrote: no initial values, and none of its own writes. A run in which no operation
   * observed any misses a goal. Default: the answer, or the reads of a list of `['r' | 'w' | 'append', key, value]`; null, 0 and [] are initial.
   */
  observed?(value: Json, answer: Json): readonly Json[];
  /** For a final read that succeeded: the argument with which it is sent again, as to drain a queue. Undefined if it is done. */
  again?(value: Json, answer: Json): Json | undefined;
}

export type RenameKey = (key: string) => string;

/** The operations that clients send, and the checkers that check them. */
export interface Workload {
  /** Selects it in a suite and with `--workload`. */
  readonly name: string;
  /** The property that it tests, in one sentence. */
  readonly description: string;
  readonly about?: About;
  /** The model that `linearizability` checks the history against: the name of one of porcupine-wasm's, or your own. */
  readonly model?: string | SequentialModel;
  /** Names of Faultline's checkers, or your own checkers. */
  readonly checkers: readonly (string | Checker)[];
  /** The kinds of operation, by the name that the history has as `f`. */
  readonly operations: Readonly<Record<string, OperationKind>>;
  /** Returns the name of the next operation. Default: drawn by weight. */
  next?(context: OperationContext): string;
  /** Returns what a client keeps for its later operations, such as its position in a log. It is called after each operation of the client. */
  remember?(memory: Json | undefined, operation: Operation, completion: Completion): Json;
  /** Operations that are sent at the end, for every used key and to every node. Default: the read-only ones. */
  readonly final?: readonly string[];
  /** Instead of `final`, for operations with an argument: returns what is sent to every node at the end, to read these keys. */
  finalReads?(keys: readonly string[]): readonly FinalRead[];
  /** Returns a final read that a client sends to its home node before the others, such as one that continues from its `memory`. */
  finalReadOf?(memory: Json | undefined): FinalRead;
  /** Returns the key of the next operation. Default: one of `keyCount` keys, which are replaced by others during the run. */
  key?(context: Pick<OperationContext, 'client' | 'ordinal' | 'draw'>): string;
  /** Keys in use at one time. Default: 5. */
  readonly keyCount?: number;
  /** After this number of its own operations, a client continues with the next keys. Default: 60. */
  readonly operationsPerRotation?: number;
  /**
   * Instead of that rotation, all clients use the same keys. A key is replaced when this many operations have touched it, not counting those
   * that failed or only read. A suite that sets `operationsPerRotation` gets the rotation.
   */
  readonly changesPerKey?: number;
  /**
   * For draws that depend on the plan, or on what other clients have drawn. Called once in each run; the result replaces these fields for all
   * its clients.
   */
  forRun?(plan: Plan): Pick<Workload, 'operations' | 'key' | 'next' | 'remember'>;
  /** For a system that is only eventually consistent: the time without load or faults before the final reads. Default: 0. */
  readonly settleMs?: number;
  /** For the workload that is made of a system's `actions`. */
  readonly invariants?: readonly InvariantPlan[];
  /** For the same workload: the actions that only read, by their form. Their answers do not end a downtime. */
  readonly lookups?: readonly string[];
}

/** An operation of the workload. `key` is absent if the operation is keyless. Default of `value`: null. */
export interface FinalRead {
  readonly f: string;
  readonly key?: string;
  readonly value?: Json;
}

/** The argument of a `watch`. `from`: the first revision to return. `reopen`: a stream that is open must not be used. */
export type WatchRequest = {
  readonly from: number;
  readonly reopen?: true;
  /** In a final read: how many answers in a row got no further. */
  readonly idle?: number;
};

/** The workload's part of a plan, with its default values. */
export function workloadDefaults({ name, operations, keyCount = 5, operationsPerRotation = 60, invariants }: Workload): WorkloadPlan {
  const mix = Object.fromEntries(Object.entries(operations).map(([f, { weight }]) => [f, weight]));
  return { name, keyCount, operationsPerRotation, mix, ...(invariants && { invariants }) };
}

/** The part of a plan that makes clients share their keys. It is empty if `chosen` asks for a rotation. */
export function keySharing({ changesPerKey }: Workload, chosen: Partial<WorkloadPlan>): Pick<WorkloadPlan, 'changesPerKey'> {
  const isShared = chosen.operationsPerRotation === undefined;
  return isShared && changesPerKey !== undefined ? { changesPerKey } : {};
}

export interface DrawContext {
  readonly plan: WorkloadPlan;
  /** Client thread, from 0. */
  readonly client: number;
  /** How many operations this client has done before, from 0. */
  readonly ordinal: number;
  readonly draw: Draw;
  /** Returns the value that this client last read or wrote under a key. */
  lastSeen(key: string): Json | undefined;
  readonly memory?: Json | undefined;
  /** Absent: the client rotates its keys by itself. */
  readonly sharedKeys?: { draw(draw: Draw): string } | undefined;
}

/**
 * Draws a client's next operation. `onKey`: the key to use instead of a drawn one. Throws an error for bad input if the mix contains an
 * operation that the workload does not have.
 */
export function drawOperation(workload: Workload, context: DrawContext, onKey?: string): Operation {
  const { client, ordinal, draw, memory } = context;
  const drawn = workload.next === undefined ? drawName(workload, context) : undefined;
  const drawKey = (): string => workload.key?.(context) ?? context.sharedKeys?.draw(draw) ?? activeKey(context);
  const key = onKey ?? drawKey();
  const unique = `c${client}.${ordinal}`;
  const serial = ordinal * CLIENTS_MAX + client;
  const operation: OperationContext = { client, ordinal, key, unique, serial, memory, lastSeen: context.lastSeen(key), draw, drawKey };
  const f = drawn ?? workload.next?.(operation) ?? '';
  const kind = requireOperationKind(workload, f);
  return asOperation(f, kind, key, kind.value?.(operation) ?? null);
}

/** The operations at the end that read what the system holds. By default first those with a key, key by key, then those without. */
export function finalOperations(workload: Workload, keys: readonly string[]): Operation[] {
  if (workload.finalReads !== undefined) return workload.finalReads(keys).map((read) => finalOperation(workload, read));
  const { operations } = workload;
  const names = workload.final ?? Object.keys(operations).filter((f) => operations[f]?.readOnly === true);
  const kinds = names.map((f) => ({ f, kind: requireOperationKind(workload, f) }));
  const onKeys = kinds.filter(({ kind }) => kind.keyless !== true);
  const onNone = kinds.filter(({ kind }) => kind.keyless === true);
  return [
    ...keys.flatMap((key) => onKeys.map(({ f, kind }) => asOperation(f, kind, key, null))),
    ...onNone.map(({ f, kind }) => asOperation(f, kind, '', null)),
  ];
}

export function finalOperation(workload: Workload, { f, key = '', value = null }: FinalRead): Operation {
  return asOperation(f, requireOperationKind(workload, f), key, value);
}

/** The final read that continues this one; undefined if there is none. */
export function continuation({ operations }: Workload, operation: Operation, completion: Completion): Operation | undefined {
  const value = completion.type === 'ok' ? operations[operation.f]?.again?.(operation.value, completion.value) : undefined;
  return value === undefined ? undefined : { ...operation, value };
}

/** The value of the key that a completed operation shows; undefined if it shows none. */
export function revealed({ operations }: Workload, { f, value }: Operation, completion: Completion): Json | undefined {
  if (completion.type === 'info') return undefined;
  if (completion.type === 'fail') return completion.seen;
  const kind = operations[f];
  return kind?.readOnly === true ? completion.value : kind?.leaves?.(value, completion.value);
}

/** The keys that an operation touches besides its own. */
export function otherKeys({ operations }: Workload, { f, value }: Operation): readonly string[] {
  return operations[f]?.keys?.(value) ?? [];
}

function asOperation(f: string, kind: OperationKind, key: string, value: Json): Operation {
  const { answers, keyless } = kind;
  const readOnly = kind.readOnly === true || kind.onlyReads?.(value) === true;
  return { f, ...(keyless === true ? {} : { key }), value, readOnly, ...(answers === true ? { answers } : {}) };
}

function drawName(workload: Workload, { plan: { mix }, draw }: DrawContext): string {
  const stranger = Object.keys(mix).find((f) => !Object.hasOwn(workload.operations, f));
  if (stranger !== undefined) throw unknownOperation(workload, stranger);
  return draw.weighted(Object.keys(mix).length === 0 ? workloadDefaults(workload).mix : mix);
}

function requireOperationKind(workload: Workload, f: string): OperationKind {
  const kind = Object.hasOwn(workload.operations, f) ? workload.operations[f] : undefined;
  if (kind === undefined) throw unknownOperation(workload, f);
  return kind;
}

function unknownOperation({ name, operations }: Workload, f: string): Error {
  const known = Object.keys(operations).join(', ');
  return badInput(
    'unknown-operation',
    `The mix of workload ${name} must name its operations (${known}), got "${f}"; correct or remove it.`,
  );
}

/**
 * Chooses the key of an operation. `keyCount` keys are active at a time. Each is replaced by a new one after `operationsPerRotation`
 * operations of the client, so that the history of a key stays short and checking stays fast. The keys are not replaced at the same time:
 * each is shifted by its share of a rotation, so at any moment some keys are new and some are old.
 */
function activeKey({ plan, ordinal, draw }: DrawContext): string {
  const slot = draw.integer(0, plan.keyCount - 1);
  const shift = Math.floor((slot * plan.operationsPerRotation) / plan.keyCount);
  const set = Math.floor((ordinal + shift) / plan.operationsPerRotation);
  return `k${set * plan.keyCount + slot}`;
}
