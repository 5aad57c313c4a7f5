/** How sentences name the operations of keys, in place of the transactions that stand for them. */
import type { Json } from '../../../src/core/index.ts';
import { NONE } from '../columns.ts';
import { keyInWords, plain, Words } from '../words.ts';
import type { Translation } from './as-transactions.ts';
import type { Condition } from './conditions.ts';
import type { KeyHistory, KeyOperation } from './history.ts';

export function nameOf({ events }: KeyHistory, { invoke }: KeyOperation): string {
  return `#${events[invoke]?.index ?? invoke}`;
}

export function keyOf({ key }: KeyOperation): string {
  return key.name === '' ? 'the register' : keyInWords(key.name);
}

function valueInWords(value: unknown): string {
  return value === null || value === undefined ? 'nil' : plain(value as Json);
}

/** The call as the client made it, with its answer: `read x = 1`, `cas x from 1 to 2`. */
export function describeOperation({ events }: KeyHistory, operation: KeyOperation): string {
  const { invoke, change, conditions } = operation;
  const { f = '', value } = events[invoke] ?? {};
  const key = keyOf(operation);
  if (f === 'cas' && Array.isArray(value)) {
    const [first] = conditions;
    const found = change === undefined && first !== undefined ? `, which found ${conditionInWords(first)}` : '';
    return `cas ${key} from ${valueInWords(value[0])} to ${valueInWords(value[1])}${found}`;
  }
  if (f === 'delete') return `delete ${key}`;
  if (change?.kind === 'append') return `append ${valueInWords(change.value)} to ${key}`;
  return `${f} ${key} = ${valueInWords((change ?? conditions[0])?.value)}`;
}

/** `wrote x = 1`. */
export function didChange(operation: KeyOperation): string {
  const { change } = operation;
  if (change?.value === null) return `deleted ${keyOf(operation)}`;
  if (change?.kind === 'append') return `appended ${valueInWords(change.value)} to ${keyOf(operation)}`;
  return `wrote ${keyOf(operation)} = ${valueInWords(change?.value)}`;
}

/** `read x = 1`, or for another operation than a read, `found 1 in x`. */
export function didFind({ events }: KeyHistory, reader: KeyOperation, condition: Condition): string {
  const isRead = reader.change === undefined && events[reader.invoke]?.f !== 'cas';
  return isRead ? `read ${keyOf(reader)} = ${valueInWords(condition.value)}` : `found ${conditionInWords(condition)} in ${keyOf(reader)}`;
}

/** `#4's write of 3`. */
export function writeInWords(history: KeyHistory, write: KeyOperation): string {
  if (write.change?.value === null) return `${nameOf(history, write)}'s delete`;
  return `${nameOf(history, write)}'s ${write.change?.kind === 'append' ? 'append' : 'write'} of ${valueInWords(write.change?.value)}`;
}

function conditionInWords({ kind, value }: Condition): string {
  if (kind === 'is') return valueInWords(value);
  if (kind === 'is-not') return `another value than ${valueInWords(value)}`;
  return { empty: 'no text', 'not-empty': 'some text', text: 'a text or nil' }[kind];
}

/** The hidden steps of a translation are never shown, so their words do not matter. */
export class KeyWords extends Words {
  readonly #translation: Translation;

  constructor(translation: Translation) {
    super(translation.transactions);
    this.#translation = translation;
  }

  override transaction(transaction: number): string {
    const operation = this.#translation.operations[transaction];
    return operation === undefined ? '' : nameOf(this.#translation.readsFrom.history, operation);
  }

  override key(step: number): string {
    const operation = this.#operationOf(step);
    return operation === undefined ? '' : keyOf(operation);
  }

  override element(element: number): string {
    return this.write(this.history.elements.write.get(element));
  }

  override write(write: number): string {
    const operation = this.#operationOf(write);
    return operation === undefined ? '' : writeInWords(this.#translation.readsFrom.history, operation);
  }

  override did(step: number): string {
    const { history, happened } = this.#translation.readsFrom;
    const { steps, transactions } = this.history;
    const operation = this.#operationOf(step);
    if (operation === undefined) return '';
    if (steps.element.get(step) !== NONE) return didChange(operation);
    const reads = happened.get(operation)?.reads.filter(({ source }) => source !== undefined);
    const read = reads?.[step - transactions.firstStep.get(steps.transaction.get(step))];
    return read === undefined ? '' : didFind(history, operation, read.observation.condition);
  }

  #operationOf(step: number): KeyOperation | undefined {
    return this.#translation.operations[this.history.steps.transaction.get(step)];
  }
}
