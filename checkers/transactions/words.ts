/** How sentences name transactions, keys, values and steps. */
import type { Json } from '../../src/core/index.ts';
import { NONE } from './columns.ts';
import { excerpt, stepAsJson, type TransactionHistory } from './history.ts';

/** A longer list is shown by its end, where versions differ. */
const ELEMENTS_SHOWN = 8;

export class Words {
  protected readonly history: TransactionHistory;

  constructor(history: TransactionHistory) {
    this.history = history;
  }

  /** `T` and the index of the invocation. Writes that a history only implies have negative indexes, and are called `W1`, `W2`... */
  transaction(transaction: number): string {
    const { events, transactions } = this.history;
    const index = events.index[transactions.invocation.get(transaction)] ?? transaction;
    return index < 0 ? `W${-index}` : `T${index}`;
  }

  /** The transaction of a step. */
  owner(step: number): string {
    return this.transaction(this.history.steps.transaction.get(step));
  }

  key(step: number): string {
    return keyInWords(this.history.keyNames[this.history.steps.key.get(step)] ?? null);
  }

  element(element: number): string {
    return plain(this.history.valueOf(element));
  }

  /** The value of a write. */
  written(write: number): string {
    return this.element(this.history.steps.element.get(write));
  }

  version(version: number): string {
    const elements = this.history.elementsOf(version);
    const shown = elements.slice(-ELEMENTS_SHOWN).map((element) => this.element(element));
    if (this.history.model === 'rw-register') return shown[0] ?? 'nil';
    return `[${elements.length > shown.length ? '… ' : ''}${shown.join(' ')}]`;
  }

  /** `read x = [1 2]`, `append 3 to x`, `write x = 3`. */
  step(step: number): string {
    const { steps, model } = this.history;
    if (steps.element.get(step) !== NONE)
      return model === 'list-append'
        ? `append ${this.written(step)} to ${this.key(step)}`
        : `write ${this.key(step)} = ${this.written(step)}`;
    const version = steps.version.get(step);
    return version === NONE ? `read ${this.key(step)}` : `read ${this.key(step)} = ${this.version(version)}`;
  }

  /** The step that stands for this one in a finding. It differs if several steps are one of the client's. */
  leadOf(step: number): number {
    return step;
  }

  asJson(step: number): [string, Json, Json] {
    return stepAsJson(this.history, step);
  }

  /** The step in the past tense: `appended 3 to x`. */
  did(step: number): string {
    return this.step(step)
      .replace(/^append/, 'appended')
      .replace(/^write/, 'wrote');
  }

  /** `T4 appended 3 to x`. */
  clause(step: number): string {
    return `${this.owner(step)} ${this.did(step)}`;
  }

  /** `T4's append of 3`. */
  write(write: number): string {
    return `${this.owner(write)}'s ${this.history.model === 'list-append' ? 'append' : 'write'} of ${this.written(write)}`;
  }
}

export function keyInWords(name: Json): string {
  return typeof name === 'string' && /^[a-z]/i.test(name) ? plain(name) : `key ${plain(name)}`;
}

/** Quotes are left out only where a text cannot be taken for anything else. */
export function plain(value: Json): string {
  return typeof value === 'string' && /^(?!(?:nil|null|true|false)$)[a-z][\w.-]{0,39}$/i.test(value) ? value : excerpt(value);
}
