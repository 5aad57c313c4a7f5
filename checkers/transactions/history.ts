/**
 * A history of transactions, stored in columns while its events arrive. Transactions, steps, keys, elements and versions are numbers from 0.
 *
 * An element is a value under a key. A version is what a read returned. The versions of a key form a tree: its root is the empty state, and
 * each other version is its parent plus one element. So a list is stored once, however often it is read. The versions of a register are the
 * children of its root.
 */
import { words } from 'porcupine-wasm/internal/reading';
import { addTo, isJsonObject, type Json } from '../../src/core/index.ts';
import { Column, NONE, PairTable } from './columns.ts';

export type TransactionModel = 'list-append' | 'rw-register';

/** An event in Elle's form. The value is a list of steps: `["r", key, value]`, `["append", key, value]` or `["w", key, value]`. */
export interface TransactionEvent {
  /** A number for a client. Events of other processes, such as the nemesis, are ignored. */
  readonly process: number | string;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f?: string;
  readonly value?: unknown;
  /** Default: its position among the events. */
  readonly index?: number;
  /** True for a transaction that reads the state after all faults have ended. */
  readonly final?: unknown;
}

/**
 * Marks an `info` whose transaction is known to have committed, with these reads. Like any of unknown outcome, it may have done so at any
 * later time. A symbol, because the events of a file may have any field.
 */
export const hasCommitted: unique symbol = Symbol('has committed');

export interface MarkedEvent extends TransactionEvent {
  readonly [hasCommitted]?: true;
}

/**
 * A read whose answer fits several versions of its key, like a value that was written twice. It is no step, and only the search
 * for a snapshot or serial order sees it.
 */
export interface OpenRead {
  readonly key: number;
  /** Whether the answer fits the element. NONE stands for the initial state. */
  fits(element: number): boolean;
}

/** The history breaks a rule of the workload, so no verdict can be inferred from it. */
export class RuleError extends Error {
  readonly code: string;
  /** Undefined if the events came without lines. */
  readonly line: number | undefined;
  readonly index: number;

  constructor(code: string, message: string, at: { readonly line: number | undefined; readonly index: number }) {
    super(message);
    this.code = code;
    this.line = at.line;
    this.index = at.index;
  }
}

export const outcomes = ['open', 'ok', 'fail', 'info'] as const;
export const OPEN = 0;
export const OK = 1;
export const FAIL = 2;
const INFO = 3;

export class TransactionHistory {
  readonly model: TransactionModel;

  /** The events of clients, in order. A line is NONE if there is none. */
  readonly events: { readonly transaction: Column; readonly line: Column; readonly index: number[] } = {
    transaction: new Column(),
    line: new Column(),
    index: [],
  };

  /** In the order of invocation. `invocation` and `completion` are positions in `events`; the steps are `firstStep` to `endStep - 1`. */
  readonly transactions: Readonly<Record<'client' | 'outcome' | 'invocation' | 'completion' | 'firstStep' | 'endStep', Column>> = {
    client: new Column(),
    outcome: new Column(),
    invocation: new Column(),
    completion: new Column(),
    firstStep: new Column(),
    endStep: new Column(),
  };

  /** A write has an `element`, and an answered read a `version`. `previous` is the transaction's last step before it on the same key. */
  readonly steps: Readonly<Record<'transaction' | 'key' | 'element' | 'version' | 'previous', Column>> = {
    transaction: new Column(),
    key: new Column(),
    element: new Column(),
    version: new Column(),
    previous: new Column(),
  };

  /** `write` is the step that wrote the element; `version` is the first version that ends with it. Each may be NONE. */
  readonly elements: Readonly<Record<'write' | 'version', Column>> = { write: new Column(), version: new Column() };

  /** `read` is the first step that returned the version or one of its descendants. */
  readonly versions: Readonly<Record<'parent' | 'element' | 'length' | 'firstChild' | 'nextSibling' | 'read', Column>> = {
    parent: new Column(),
    element: new Column(),
    length: new Column(),
    firstChild: new Column(),
    nextSibling: new Column(),
    read: new Column(),
  };

  /** The root version of each key. */
  readonly roots: Column = new Column();
  readonly keyNames: Json[] = [];
  /** The process number of each client. */
  readonly processes: number[] = [];
  /** The position in `events` at which a run's final reads begin; NONE if the history marks none. */
  finalReadsFrom: number = NONE;
  /** The transactions that a file marks as final reads. */
  readonly markedFinal: Set<number> = new Set();
  readonly markedCommitted: Set<number> = new Set();
  /** By transaction. They come before its writes. */
  readonly openReads: Map<number, OpenRead[]> = new Map();

  private readonly codes = new Codes();
  private readonly keyOfCode = new Map<number, number>();
  private readonly lastStepOfKey = new Column();
  private readonly elementTable = new PairTable();
  /** The code of each version's last value, and the children that are not the first of their parent. */
  private readonly versionCode = new Column();
  private readonly branches = new PairTable();
  private readonly branchVersion = new Column();
  private readonly clientOfProcess = new Map<number, number>();
  private readonly openOfClient = new Column();
  private readonly initialCode: number | undefined;
  private eventCount = 0;

  /** `init`: a value of registers that means the same as null. */
  constructor(model: TransactionModel, init: Json = null) {
    this.model = model;
    this.initialCode = init === null ? undefined : this.codes.of(init);
  }

  get size(): number {
    return this.transactions.client.length;
  }

  /** Throws RuleError. After that the history must not be used. */
  add(event: MarkedEvent, line: number = NONE): void {
    const { process, type, f, value, final, index = this.eventCount } = event;
    this.eventCount += 1;
    if (typeof process !== 'number') {
      if (f === 'phase' && isJsonObject(value) && value['name'] === 'final-reads') this.finalReadsFrom = this.events.line.length;
      return;
    }
    this.events.line.push(line);
    this.events.index.push(index);
    const client = this.clientOf(process);
    const transaction = type === 'invoke' ? this.invoke(client, value) : this.complete(client, type, value);
    this.events.transaction.push(transaction);
    if (final && typeof final !== 'object' && words.true.test(String(final).trim())) this.markedFinal.add(transaction);
    if (type !== 'info' || event[hasCommitted] !== true) return;
    this.markedCommitted.add(transaction);
    this.addAnswers(transaction, value);
  }

  addOpenRead(transaction: number, keyName: Json, fits: OpenRead['fits']): void {
    addTo(this.openReads, transaction, { key: this.keyOf(keyName), fits });
  }

  valueOf(element: number): Json {
    return this.codes.valueOf(this.elementTable.second.get(element));
  }

  /** The transaction that wrote the element, or NONE. */
  writerOf(element: number): number {
    const write = this.elements.write.get(element);
    return write === NONE ? NONE : this.steps.transaction.get(write);
  }

  /** The elements of a version, the oldest first. */
  elementsOf(version: number): number[] {
    const { parent, element } = this.versions;
    const found: number[] = [];
    for (let at = version; parent.get(at) !== NONE; at = parent.get(at)) found.push(element.get(at));
    return found.reverse();
  }

  stepsOf(transaction: number): number[] {
    const first = this.transactions.firstStep.get(transaction);
    return Array.from({ length: this.transactions.endStep.get(transaction) - first }, (_, offset) => first + offset);
  }

  /** `line 7`, or `event 6` if there are no lines. */
  placeOf(position: number): string {
    const line = this.events.line.get(position);
    return line === NONE ? `event ${this.events.index[position]}` : `line ${line}`;
  }

  private clientOf(process: number): number {
    const known = this.clientOfProcess.get(process);
    if (known !== undefined) return known;
    this.clientOfProcess.set(process, this.processes.length);
    this.processes.push(process);
    return this.openOfClient.push(NONE);
  }

  private invoke(client: number, value: unknown): number {
    const { transactions } = this;
    const open = this.openOfClient.get(client);
    if (open !== NONE) {
      const place = this.placeOf(transactions.invocation.get(open));
      this.refuse('process-busy', `process ${this.processes[client]} invokes a transaction while that of ${place} is open`);
    }
    const transaction = transactions.client.push(client);
    transactions.outcome.push(OPEN);
    transactions.invocation.push(this.events.line.length - 1);
    transactions.completion.push(NONE);
    transactions.firstStep.push(0);
    transactions.endStep.push(0);
    this.openOfClient.set(client, transaction);
    this.addSteps(transaction, this.listOfSteps(value));
    return transaction;
  }

  private complete(client: number, type: string, value: unknown): number {
    const { outcome, completion, firstStep, endStep } = this.transactions;
    const transaction = this.openOfClient.get(client);
    const code = type === 'ok' ? OK : type === 'fail' ? FAIL : type === 'info' ? INFO : NONE;
    if (code === NONE) this.refuse('bad-field', `expected type to be "invoke", "ok", "fail" or "info", got ${excerpt(type)}`);
    if (transaction === NONE)
      this.refuse('completion-without-invoke', `${type} by process ${this.processes[client]}, which has no open transaction`);
    this.openOfClient.set(client, NONE);
    outcome.set(transaction, code);
    completion.set(transaction, this.events.line.length - 1);
    // Some clients choose the steps only after the invocation.
    if (firstStep.get(transaction) === endStep.get(transaction)) this.addSteps(transaction, this.listOfSteps(value));
    if (code === OK) this.addAnswers(transaction, value);
    return transaction;
  }

  private listOfSteps(value: unknown): readonly unknown[] {
    if (value === null || value === undefined) return [];
    if (Array.isArray(value)) return value;
    return this.refuse('bad-operation', `expected a transaction as a list of steps like ${this.example()}, got ${excerpt(value)}`);
  }

  private addSteps(transaction: number, list: readonly unknown[]): void {
    const { steps, lastStepOfKey } = this;
    const first = steps.key.length;
    for (const item of list) {
      const isWrite = this.isWrite(item);
      const key = this.keyOf((item as Step)[1]);
      const step = steps.transaction.push(transaction);
      steps.key.push(key);
      steps.element.push(isWrite ? this.addWrite(step, key, (item as Step)[2]) : NONE);
      steps.version.push(NONE);
      steps.previous.push(lastStepOfKey.get(key) >= first ? lastStepOfKey.get(key) : NONE);
      lastStepOfKey.set(key, step);
    }
    this.transactions.firstStep.set(transaction, first);
    this.transactions.endStep.set(transaction, steps.key.length);
  }

  /** Refuses anything but a read or a write of the model. */
  private isWrite(item: unknown): boolean {
    const f: unknown = Array.isArray(item) && (item.length === 3 || item.length === 2) ? item[0] : undefined;
    if (f === 'r' || f === 'read') return false;
    const model = f === 'append' ? 'list-append' : f === 'w' || f === 'write' ? 'rw-register' : undefined;
    if (model === this.model) return true;
    const remedy = model === undefined ? '' : `; that is a step of the model ${model}`;
    return this.refuse('bad-operation', `expected a step like those of ${this.example()}, got ${excerpt(item)}${remedy}`);
  }

  private keyOf(name: unknown): number {
    if (name === null || name === undefined) this.refuse('bad-operation', 'expected a key in each step, got null');
    const code = this.codes.of(name);
    const known = this.keyOfCode.get(code);
    if (known !== undefined) return known;
    this.keyOfCode.set(code, this.keyNames.length);
    this.keyNames.push(name as Json);
    this.lastStepOfKey.push(NONE);
    return this.roots.push(this.addVersion(NONE, NONE, 0, NONE));
  }

  private addWrite(step: number, key: number, value: unknown): number {
    const code = this.codes.of(value ?? null);
    if (value === null || value === undefined || code === this.initialCode) {
      const got = `got a write of ${excerpt(value ?? null)} to key ${excerpt(this.keyNames[key])}`;
      this.refuse('bad-operation', `expected written values to differ from the initial one, ${got}`);
    }
    const element = this.elementOf(key, code);
    const writer = this.writerOf(element);
    if (writer !== NONE) {
      const place = this.placeOf(this.transactions.invocation.get(writer));
      const got = `got ${excerpt(value)} for key ${excerpt(this.keyNames[key])} again, after ${place}`;
      this.refuse('duplicate-write', `expected each value to be written to a key only once, ${got}; give every attempt new values`);
    }
    this.elements.write.set(element, step);
    return element;
  }

  private elementOf(key: number, code: number): number {
    const element = this.elementTable.add(key, code);
    if (element === this.elements.write.length) {
      this.elements.write.push(NONE);
      this.elements.version.push(NONE);
    }
    return element;
  }

  private addAnswers(transaction: number, value: unknown): void {
    const { steps } = this;
    const first = this.transactions.firstStep.get(transaction);
    const count = this.transactions.endStep.get(transaction) - first;
    const list = this.listOfSteps(value);
    // A transaction without reads needs no answer.
    if (list.length === 0 && this.stepsOf(transaction).every((step) => steps.element.get(step) !== NONE)) return;
    if (list.length !== count) this.refuseAnswer(transaction, value);
    for (let offset = 0; offset < count; offset += 1) {
      const step = first + offset;
      const item = list[offset] as Step;
      const key = steps.key.get(step);
      const element = steps.element.get(step);
      const isSame = this.isWrite(item) === (element !== NONE) && (item[1] === this.keyNames[key] || this.keyOf(item[1]) === key);
      if (!isSame) this.refuseAnswer(transaction, value);
      if (element === NONE) steps.version.set(step, this.versionOf(step, key, item[2]));
      else if (this.codes.of(item[2] ?? null) !== this.elementTable.second.get(element)) this.refuseAnswer(transaction, value);
    }
  }

  private versionOf(read: number, key: number, value: unknown): number {
    let version = this.roots.get(key);
    if (value === null || value === undefined) return version;
    if (this.model === 'rw-register') {
      const code = this.codes.of(value);
      return code === this.initialCode ? version : this.childOf(version, code, key, read);
    }
    if (!Array.isArray(value))
      this.refuse('bad-operation', `expected a read of key ${excerpt(this.keyNames[key])} to return a list or null, got ${excerpt(value)}`);
    for (const item of value) {
      // Nearly always the list continues as in earlier reads, and then its value needs no look-up.
      const first = this.versions.firstChild.get(version);
      const isUsual = first !== NONE && this.codes.valueOf(this.versionCode.get(first)) === item;
      version = isUsual ? first : this.childOf(version, this.codes.of(item ?? null), key, read);
    }
    return version;
  }

  private childOf(parent: number, code: number, key: number, read: number): number {
    const first = this.versions.firstChild.get(parent);
    return first !== NONE && this.versionCode.get(first) === code ? first : this.otherChildOf(parent, code, key, read);
  }

  private otherChildOf(parent: number, code: number, key: number, read: number): number {
    const { firstChild, nextSibling } = this.versions;
    const first = firstChild.get(parent);
    const branch = first === NONE ? NONE : this.branches.add(parent, code);
    if (branch !== NONE && branch < this.branchVersion.length) return this.branchVersion.get(branch);
    const element = this.elementOf(key, code);
    const child = this.addVersion(parent, element, code, read);
    if (this.elements.version.get(element) === NONE) this.elements.version.set(element, child);
    if (first === NONE) {
      firstChild.set(parent, child);
    } else {
      this.branchVersion.push(child);
      nextSibling.set(child, nextSibling.get(first));
      nextSibling.set(first, child);
    }
    return child;
  }

  private addVersion(parent: number, element: number, code: number, read: number): number {
    const { versions } = this;
    versions.element.push(element);
    versions.length.push(parent === NONE ? 0 : versions.length.get(parent) + 1);
    versions.firstChild.push(NONE);
    versions.nextSibling.push(NONE);
    versions.read.push(read);
    this.versionCode.push(code);
    return versions.parent.push(parent);
  }

  private example(): string {
    return this.model === 'list-append' ? '[["append", "x", 2], ["r", "x", [1, 2]]]' : '[["w", "x", 2], ["r", "y", 1]]';
  }

  private refuseAnswer(transaction: number, value: unknown): never {
    const place = this.placeOf(this.transactions.invocation.get(transaction));
    return this.refuse('bad-operation', `expected the steps that were invoked in ${place}, with the values read, got ${excerpt(value)}`);
  }

  private refuse(code: string, message: string): never {
    const position = this.events.line.length - 1;
    const line = this.events.line.get(position);
    throw new RuleError(code, message, { line: line === NONE ? undefined : line, index: this.events.index[position] ?? position });
  }
}

/** A step in Elle's form. `keeps`: which elements of a read to include. */
export function stepAsJson(history: TransactionHistory, step: number, keeps = (_element: number): boolean => true): [string, Json, Json] {
  const { steps, model } = history;
  const key = history.keyNames[steps.key.get(step)] ?? null;
  if (steps.element.get(step) !== NONE) return [model === 'list-append' ? 'append' : 'w', key, history.valueOf(steps.element.get(step))];
  if (steps.version.get(step) === NONE) return ['r', key, null];
  const values = history
    .elementsOf(steps.version.get(step))
    .filter(keeps)
    .map((element) => history.valueOf(element));
  return ['r', key, model === 'list-append' ? values : (values[0] ?? null)];
}

type Step = readonly [f: unknown, key: unknown, value: unknown];

/** A 32-bit code for each key or value. A small natural number is its own code, and everything else gets a negative one. */
class Codes {
  private readonly ofScalars = new Map<unknown, number>();
  private readonly ofTexts = new Map<unknown, number>();
  private readonly values: Json[] = [];

  of(value: unknown): number {
    return typeof value === 'number' && value >= 0 && (value | 0) === value ? value | 0 : this.lookUp(value);
  }

  valueOf(code: number): Json {
    return code >= 0 ? code : (this.values[-1 - code] ?? null);
  }

  private lookUp(value: unknown): number {
    const isScalar = typeof value !== 'object' || value === null;
    const codes = isScalar ? this.ofScalars : this.ofTexts;
    const name = isScalar ? value : JSON.stringify(value, this.sortFields);
    const known = codes.get(name);
    if (known !== undefined) return known;
    const code = -this.values.push(value as Json);
    codes.set(name, code);
    return code;
  }

  private readonly sortFields = (_: string, value: unknown): unknown => {
    return isJsonObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  };
}

const EXCERPT_LENGTH = 80;

export function excerpt(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= EXCERPT_LENGTH ? text : `${text.slice(0, EXCERPT_LENGTH)}…`;
}
