/**
 * A history of transactions on rows, in the form of Elle's `closed-predicate`. It has every write to every row, so a row that a predicate
 * read lacks also says something: the read saw a version of it that does not match.
 */
import { Numbering, words } from 'porcupine-wasm/internal/reading';
import { addTo, getOrInsert, isJsonObject, type Json } from '../../../src/core/index.ts';
import { NONE, PairTable } from '../columns.ts';
import { excerpt, RuleError, type TransactionEvent } from '../history.ts';
import { isSamePredicate, matches, type Predicate, parsePredicate } from './predicate.ts';

export interface Row {
  readonly id: number;
  /** As a key of an answer spells it. */
  readonly name: string;
  /** In the order of invocation, also those of failed transactions. */
  versions: Version[];
}

export interface Version {
  readonly id: number;
  readonly row: Row;
  readonly writer: RowTransaction;
  /** Null for a delete. */
  readonly value: Json;
  /** Its writer has not changed the row again. */
  isLast: boolean;
}

/** A row in an answer. To save memory, it is the version with that value, if that was invoked before the answer. */
export type Found = Pick<Version, 'row' | 'value'>;

export type RowStep =
  | { readonly f: 'insert' | 'w' | 'delete'; readonly version: Version }
  | { readonly f: 'r'; readonly row: Row; value?: Json }
  | { readonly f: 'rp'; readonly predicate: Predicate; found?: readonly Found[] };

export interface RowEvent {
  readonly transaction: RowTransaction;
  readonly type: TransactionEvent['type'];
  /** Its place in `events`. */
  readonly position: number;
  readonly index: number;
  readonly line: number | undefined;
}

export interface RowTransaction {
  readonly id: number;
  readonly process: number;
  readonly isInit: boolean;
  steps: readonly RowStep[];
  /** Positions in `events`. */
  readonly invoke: number;
  complete: number | undefined;
  outcome: 'ok' | 'fail' | 'info' | 'open';
  /** It must see the writes that were acknowledged before this position. */
  finalFrom: number | undefined;
}

const EXAMPLE = '[["rp", ["=", 2], {"x": 2}], ["insert", "y", 2], ["delete", "x"]]';

export class RowHistory {
  readonly events: RowEvent[] = [];
  readonly transactions: RowTransaction[] = [];
  readonly rows: Map<string, Row> = new Map();
  readonly versions: Version[] = [];
  readonly #open = new Map<number, RowTransaction>();
  readonly #values = new Numbering();
  readonly #rowsByValue = new Map<number, Row[]>();
  /** Numbers the pairs of a row and a value, for `#written`. */
  readonly #writes = new PairTable();
  readonly #written: Version[] = [];
  /** Equal predicates are one object. */
  readonly #predicates = new Map<string, Predicate>();
  readonly #rowsByPredicate = new Map<Predicate, readonly Row[]>();
  #finalFrom: number | undefined;
  #eventCount = 0;
  #at: Pick<RowEvent, 'index' | 'line'> = { index: 0, line: undefined };

  /** Throws RuleError. After that the history must not be used. */
  add({ process, type, f, value, final, index = this.#eventCount }: TransactionEvent, line?: number): void {
    this.#eventCount += 1;
    if (typeof process !== 'number') {
      if (f === 'phase' && isJsonObject(value) && value['name'] === 'final-reads') this.#finalFrom = this.events.length;
      return;
    }
    this.#at = { index, line };
    const transaction = type === 'invoke' ? this.#invoke(process, f === 'init', value) : this.#complete(process, type, value);
    this.events.push({ transaction, type, position: this.events.length, index, line });
    if (final && typeof final !== 'object' && words.true.test(String(final).trim())) transaction.finalFrom = transaction.invoke;
  }

  /** The rows that have a version which matches. The others are absent from every answer. Call it only after the last event. */
  rowsOf(predicate: Predicate): readonly Row[] {
    if (predicate.kind === '=') return this.#rowsByValue.get(this.#values.of(predicate.value)) ?? [];
    return getOrInsert(this.#rowsByPredicate, predicate, () =>
      [...this.rows.values()].filter(({ versions }) => versions.some(({ value }) => matches(predicate, value))),
    );
  }

  /** The version that has written this value, which is not null. */
  versionOf(row: Row, value: Json): Version | undefined {
    const [first] = row.versions;
    if (first?.value === value) return first;
    const pair = this.#writes.find(row.id, this.#values.of(value));
    return pair === NONE ? undefined : this.#written[pair];
  }

  #invoke(process: number, isInit: boolean, value: unknown): RowTransaction {
    const { transactions, events } = this;
    const open = this.#open.get(process);
    if (open !== undefined)
      this.#refuse('process-busy', `process ${process} invokes a transaction while that of ${this.#placeOf(open)} is open`);
    const last = transactions.at(-1);
    const overlaps = last !== undefined && (isInit ? !last.isInit : last.isInit && this.#open.size > 0);
    if (overlaps) this.#refuse('bad-operation', 'expected each init to end before the first transaction begins');
    const transaction: RowTransaction = {
      id: transactions.length,
      process,
      isInit,
      steps: [],
      invoke: events.length,
      complete: undefined,
      outcome: 'open',
      finalFrom: this.#finalFrom,
    };
    transactions.push(transaction);
    this.#open.set(process, transaction);
    this.#addSteps(transaction, value);
    return transaction;
  }

  #complete(process: number, type: 'ok' | 'fail' | 'info', value: unknown): RowTransaction {
    const transaction = this.#open.get(process);
    if (transaction === undefined)
      this.#refuse('completion-without-invoke', `${type} by process ${process}, which has no open transaction`);
    this.#open.delete(process);
    transaction.complete = this.events.length;
    transaction.outcome = type;
    // Some clients choose the steps only after the invocation.
    if (transaction.steps.length === 0) this.#addSteps(transaction, value);
    if (type === 'ok' && transaction.steps.some(({ f }) => f === 'r' || f === 'rp')) this.#addAnswers(transaction, value);
    return transaction;
  }

  #addSteps(transaction: RowTransaction, value: unknown): void {
    if (value === null || value === undefined) return;
    const items = transaction.isInit ? this.#rowsIn(value).map((initial) => ['insert', initial.row.name, initial.value]) : value;
    if (!Array.isArray(items))
      this.#refuse('bad-operation', `expected a transaction as a list of steps like ${EXAMPLE}, got ${excerpt(value)}`);
    transaction.steps = items.map((item) => this.#parseStep(transaction, item));
  }

  #parseStep(transaction: RowTransaction, item: unknown): RowStep {
    const [f, subject, value = null] = Array.isArray(item) && (item.length === 2 || item.length === 3) ? item : [];
    if (f === 'r') return { f, row: this.#rowNamed(subject) };
    if (f === 'insert' || f === 'w' || f === 'delete') {
      if (f !== 'delete' && value === null) this.#refuse('bad-operation', `expected a value other than null, got ${excerpt(item)}`);
      return { f, version: this.#addVersion(transaction, this.#rowNamed(subject), f === 'delete' ? null : value) };
    }
    if (f !== 'rp') this.#refuse('bad-operation', `expected a step like those of ${EXAMPLE}, got ${excerpt(item)}`);
    const predicate = parsePredicate(subject);
    const expected = 'a predicate true, ["=", value] or ["mod", divisor, remainder]';
    if (predicate === undefined) this.#refuse('bad-operation', `expected ${expected}, got ${excerpt(subject)}`);
    const name = predicate.kind === '=' ? `= ${this.#values.of(predicate.value)}` : String(predicate.written);
    return { f, predicate: getOrInsert(this.#predicates, name, () => predicate) };
  }

  #addVersion(writer: RowTransaction, row: Row, value: Json): Version {
    const earlier = value === null ? undefined : this.versionOf(row, value);
    if (earlier !== undefined) {
      const got = `got ${excerpt(value)} for row ${excerpt(row.name)} again, after ${this.#placeOf(earlier.writer)}`;
      this.#refuse(
        'duplicate-write',
        `expected each value to be written to a row only once, ${got}; give every attempt new rows or values`,
      );
    }
    const previous = row.versions.at(-1);
    if (previous?.writer === writer) previous.isLast = false;
    const version = { id: this.versions.length, row, writer, value, isLast: true };
    this.versions.push(version);
    // Most rows have one version, and the first push would reserve room for many.
    if (previous === undefined) row.versions = [version];
    else row.versions.push(version);
    if (value === null) return version;
    const valueNumber = this.#values.of(value);
    addTo(this.#rowsByValue, valueNumber, row);
    this.#written[this.#writes.add(row.id, valueNumber)] = version;
    return version;
  }

  #addAnswers(transaction: RowTransaction, value: unknown): void {
    const { steps } = transaction;
    const refuse = (): never =>
      this.#refuse(
        'bad-operation',
        `expected the steps that were invoked in ${this.#placeOf(transaction)}, with the values read, got ${excerpt(value)}`,
      );
    if (!Array.isArray(value) || value.length !== steps.length) return refuse();
    for (const [i, step] of steps.entries()) {
      const [f, subject, answer = null] = Array.isArray(value[i]) ? value[i] : [];
      if (f !== step.f) refuse();
      if (step.f === 'rp') {
        if (!isSamePredicate(parsePredicate(subject) ?? refuse(), step.predicate)) refuse();
        step.found = this.#rowsIn(answer);
      } else if (this.#rowNamed(subject) !== (step.f === 'r' ? step.row : step.version.row)) refuse();
      else if (step.f === 'r') step.value = answer;
    }
  }

  /** From an object, or a list of pairs. */
  #rowsIn(answer: unknown): Found[] {
    const pairs: unknown = isJsonObject(answer) ? Object.entries(answer) : answer;
    const isRow = (pair: unknown): boolean => Array.isArray(pair) && pair.length === 2 && (pair[1] ?? null) !== null;
    if (!Array.isArray(pairs) || !pairs.every(isRow))
      this.#refuse('bad-operation', `expected rows with their values, like {"x": 2} or {}, got ${excerpt(answer)}`);
    const found = pairs.map(([name, value]): Found => {
      const row = this.#rowNamed(name);
      return this.versionOf(row, value) ?? { row, value };
    });
    if (pairs === answer && new Set(found.map(({ row }) => row)).size < found.length)
      this.#refuse('bad-operation', `expected each row once, got ${excerpt(answer)}`);
    return found;
  }

  #rowNamed(given: unknown): Row {
    if (typeof given !== 'string' && typeof given !== 'number')
      this.#refuse('bad-operation', `expected the key of a row to be a text or a number, got ${excerpt(given)}`);
    const name = String(given);
    return this.rows.get(name) ?? getOrInsert(this.rows, name, () => ({ id: this.rows.size, name, versions: [] }));
  }

  #placeOf({ invoke }: RowTransaction): string {
    const { line, index } = this.events[invoke] ?? this.#at;
    return line === undefined ? `event ${index}` : `line ${line}`;
  }

  #refuse(code: string, message: string): never {
    throw new RuleError(code, message, this.#at);
  }
}
