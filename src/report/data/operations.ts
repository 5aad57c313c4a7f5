import { type ClientEvent, defined, type HistoryExcerpt, type Json, type JsonObject, roundMs } from '../../core/index.ts';
import type { OperationSample } from './operation-sample.ts';
import { absent, columnNames, lowerBound, type OperationColumns, outcomeCodes, shorten } from './report-data.ts';

const VALUE_CHARS_MAX = 400;
const NAME_CHARS_MAX = 160;
/** Limit for all values together, and for all keys together. New texts beyond it are counted and shown as left out. */
const TABLE_CHARS_MAX = 20_000_000;
const LEFT_OUT = '… (left out: the report holds no more texts)';

/** Matches invocations with completions, column by column, as they are read. */
export class OperationCollector {
  readonly #columns = Object.fromEntries(columnNames.map((name) => [name, [] as number[]])) as Record<
    (typeof columnNames)[number],
    number[]
  >;
  readonly #names = new Table();
  readonly #keys = new Table();
  readonly #nodes = new Table();
  readonly #errors = new Table();
  readonly #values = new Table();
  readonly #attemptLists = new Table();
  readonly #open = new Map<number, number>();
  /** By process: its open operation, if that is left out. A finding may still cite its completion. */
  readonly #skipped = new Map<number, ClientEvent>();
  readonly #sample: OperationSample | undefined;
  #omitted = 0;

  /** Without a sample, every operation is kept. */
  constructor(sample?: OperationSample) {
    this.#sample = sample;
  }

  add(event: ClientEvent): void {
    if (event.type === 'invoke') this.#invoke(event);
    else this.#complete(event);
  }

  /** Adds an attempt that was not answered `ok`, as `notes.jsonl` holds it. Other notes are ignored. Called after the last event. */
  addAttempt({ invocation, node, error }: JsonObject): void {
    if (typeof invocation !== 'number' || typeof node !== 'string' || typeof error !== 'string') return;
    const { invokeIndex, attempts } = this.#columns;
    const row = lowerBound(invokeIndex, invocation);
    if (invokeIndex[row] !== invocation) return;
    const before = this.#attemptLists.texts[attempts[row] ?? absent];
    if (before?.endsWith('…') === true) return;
    const list = `${before === undefined ? '' : `${before}, `}${before !== undefined && before.length > NAME_CHARS_MAX ? '…' : `${node}: ${error}`}`;
    attempts[row] = this.#attemptLists.index(list);
  }

  finish(): OperationColumns {
    return {
      ...this.#columns,
      count: this.#columns.startUs.length,
      omitted: this.#omitted,
      ...defined({ sampling: this.#sample?.finish() }),
      valuesOmitted: this.#values.omitted + this.#keys.omitted,
      names: this.#names.texts,
      keys: this.#keys.texts,
      nodes: this.#nodes.texts,
      errors: this.#errors.texts,
      attemptLists: this.#attemptLists.texts,
      values: this.#values.texts,
    };
  }

  #invoke(event: ClientEvent): void {
    if (this.#sample?.keeps(event.index, event.time / 1_000_000) === false) {
      this.#omitted += 1;
      this.#open.delete(event.process);
      this.#skipped.set(event.process, event);
      return;
    }
    this.#skipped.delete(event.process);
    this.#append(event);
  }

  #append(event: ClientEvent): void {
    const columns = this.#columns;
    this.#open.set(event.process, columns.startUs.length);
    columns.startUs.push(Math.round(event.time / 1000));
    columns.durationUs.push(absent);
    columns.outcome.push(outcomeCodes.open);
    columns.process.push(event.process);
    columns.f.push(this.#names.index(shorten(event.f, NAME_CHARS_MAX)));
    columns.key.push(event.key === undefined ? absent : this.#keys.index(shorten(event.key, NAME_CHARS_MAX)));
    columns.node.push(event.node === undefined ? absent : this.#nodes.index(event.node));
    columns.error.push(absent);
    columns.input.push(this.#value(event.value));
    columns.output.push(absent);
    columns.invokeIndex.push(event.index);
    columns.completionIndex.push(absent);
    columns.attempts.push(absent);
  }

  /** Adds an operation that was left out at first, at its place in the order of invocation. */
  #insert(invocation: ClientEvent): void {
    const row = lowerBound(this.#columns.invokeIndex, invocation.index);
    this.#omitted -= 1;
    this.#append(invocation);
    for (const column of Object.values(this.#columns)) column.splice(row, 0, column.pop() ?? absent);
    for (const [process, open] of this.#open) if (open >= row) this.#open.set(process, open + 1);
    this.#open.set(invocation.process, row);
  }

  #complete(event: ClientEvent): void {
    const skipped = this.#skipped.get(event.process);
    this.#skipped.delete(event.process);
    if (skipped !== undefined && this.#sample?.isCited(event.index) === true) this.#insert(skipped);
    const row = this.#open.get(event.process);
    if (row === undefined) return;
    this.#open.delete(event.process);
    const columns = this.#columns;
    columns.durationUs[row] = Math.max(0, Math.round(event.time / 1000) - (columns.startUs[row] ?? 0));
    columns.outcome[row] = outcomeCodes[event.type as 'ok' | 'fail' | 'info'];
    columns.completionIndex[row] = event.index;
    if (event.node !== undefined) columns.node[row] = this.#nodes.index(event.node);
    if (event.error !== undefined) columns.error[row] = this.#errors.index(shorten(event.error, NAME_CHARS_MAX));
    const output = this.#value(event.seen === undefined ? event.value : event.seen);
    if (output !== columns.input[row]) columns.output[row] = output;
  }

  #value(value: Json): number {
    // A long string is cut before it is quoted: it may be a megabyte, and there may be many.
    const cut = typeof value === 'string' && value.length > VALUE_CHARS_MAX ? shorten(value, VALUE_CHARS_MAX) : value;
    return this.#values.index(shorten(JSON.stringify(cut) ?? 'null', 2 * VALUE_CHARS_MAX));
  }
}

/** A history file may have no times, or times in any unit. So each event is given its position in the excerpt as its millisecond. */
export interface DrawnHistory extends Omit<HistoryExcerpt, 'events'> {
  readonly operations: OperationColumns;
}

export function collectHistory({ events, ...excerpt }: HistoryExcerpt): DrawnHistory {
  const collector = new OperationCollector();
  for (const [position, event] of events.entries()) collector.add({ ...event, time: position * 1_000_000 });
  return { ...excerpt, operations: collector.finish() };
}

/** End of the last operation that ended. */
export function lastTimeMs(operations: OperationColumns): number {
  let lastUs = 0;
  for (let row = 0; row < operations.count; row += 1) {
    lastUs = Math.max(lastUs, (operations.startUs[row] ?? 0) + Math.max(0, operations.durationUs[row] ?? 0));
  }
  return roundMs(lastUs / 1000);
}

/** Distinct texts in order of first appearance. */
class Table {
  readonly texts: string[] = [];
  readonly #indexes = new Map<string, number>();
  #chars = 0;
  omitted = 0;

  index(text: string): number {
    const known = this.#indexes.get(text);
    if (known !== undefined) return known;
    if (this.#chars + text.length > TABLE_CHARS_MAX && text !== LEFT_OUT) {
      this.omitted += 1;
      return this.index(LEFT_OUT);
    }
    const index = this.texts.length;
    this.texts.push(text);
    this.#chars += text.length;
    this.#indexes.set(text, index);
    return index;
  }
}
