/** Pairs the events of a history into operations, and tells which of them are final reads. */
import { fieldNames, plainName } from 'porcupine-wasm/internal/reading';
import { addTo, decodeInteger, isJsonObject, type Json } from '../../src/core/index.ts';
import { furtherData } from '../recorded/index.ts';
import { Budget } from './budget.ts';

/** An event of a run or of a file. */
export interface OperationEvent {
  readonly index?: number;
  /** In nanoseconds. Those since 1970 exceed 2^53, and so may be a string. */
  readonly time?: number | string;
  readonly process: number | string;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  readonly key?: string;
  readonly value?: unknown;
  readonly node?: string;
  readonly error?: string;
  /** The mark of a final read. */
  readonly final?: unknown;
}

/** The `complete` of an operation that never completed. It is a small integer, which V8 stores without an allocation. */
export const NEVER: number = 2 ** 30 - 1;

export interface Operation {
  readonly f: string;
  readonly key: string | undefined;
  readonly process: number;
  readonly argument: Json;
  /** Positions among the events of the history, which decide what came first. */
  readonly invoke: number;
  complete: number;
  outcome: 'ok' | 'fail' | 'info' | 'open';
  /** The value of the completion. */
  answer: Json;
  node: string | undefined;
  error: string | undefined;
  /** For a final read, the node that it was sent to, or its process if the history names no nodes. */
  finalAt: string | undefined;
}

/** A history that the model cannot interpret. That is a mistake of its recorder, and no violation by the system. */
export class HistoryError extends Error {
  readonly code: string;
  /** The position of the event. */
  readonly position: number;

  constructor(code: string, message: string, position: number) {
    super(message);
    this.code = code;
    this.position = position;
  }
}

export class OperationLog {
  count = 0;
  /** The `f` of the operations. */
  readonly names: Set<string> = new Set();
  /** The history has the phases of a run, or marks its final reads. If it then lacks a final read, no other read takes its place. */
  declaresFinalReads = false;
  /** The nodes that were sent a final read. */
  readonly finalNodes: Set<string> = new Set();
  /** Models spend it in their loops. */
  budget: Budget = new Budget();
  /** The fields that the user has declared irrelevant. */
  readonly skippedFields: Set<string> = new Set();
  /** The fields within values that the model has not read, each with the position of an event that has it. */
  readonly ignoredFields: Map<string, number> = new Map();
  /** Events of the operations of consumers and watchers, which may have further fields. */
  private readonly details = new Map<Operation, object>();
  private readonly operations = new Map<string | undefined, Operation[]>();
  private readonly open = new Map<number, Operation>();
  private readonly indexes: number[] = [];
  private readonly lines: (number | undefined)[] = [];
  private readonly times: number[] = [];
  private isFinalPhase = false;

  add(event: OperationEvent, line?: number): void {
    const position = this.indexes.length;
    this.indexes.push(event.index ?? position);
    this.lines.push(line);
    this.times.push(typeof event.time === 'number' ? event.time : Number(decodeInteger(event.time)));
    const operation = this.pair(event, position);
    if (operation?.invoke === position) addTo(this.operations, operation.key, operation);
  }

  /** Returns the operation that the event invokes or completes. The log itself keeps it only while it is open. */
  pair(event: OperationEvent, position: number): Operation | undefined {
    if (typeof event.process !== 'number') {
      this.notePhase(event);
      return undefined;
    }
    return event.type === 'invoke' ? this.invoke(event, event.process, position) : this.complete(event, event.process, position);
  }

  keys(): (string | undefined)[] {
    return [...this.operations.keys()];
  }

  /** The operations of each key, in order of invocation. */
  byKey(): Iterable<readonly [key: string | undefined, operations: readonly Operation[]]> {
    return this.operations;
  }

  /** The number by which the history itself calls the event at this position. */
  indexAt(position: number): number {
    return this.indexes[position] ?? position;
  }

  lineAt(position: number): number | undefined {
    return this.lines[position];
  }

  /** In nanoseconds; NaN if the event has no time. */
  timeAt(position: number): number {
    return this.times[position] ?? Number.NaN;
  }

  /** A further field of an operation of a consumer or watcher. `name` matches the letters of its name in lower case. */
  detailOf(operation: Operation, name: RegExp): unknown {
    const event = this.details.get(operation);
    return event === undefined
      ? undefined
      : Object.entries(event).find(([field]) => name.test(field.toLowerCase().replace(/[^a-z]/g, '')))?.[1];
  }

  private notePhase({ f, value }: OperationEvent): void {
    if (f !== 'phase' || !isJsonObject(value)) return;
    this.declaresFinalReads = true;
    this.isFinalPhase = value['name'] === 'final-reads';
  }

  private invoke(event: OperationEvent, process: number, position: number): Operation {
    const { f, key, node } = event;
    if (this.open.has(process))
      throw new HistoryError('process-busy', `process ${process} invokes ${f} while another of its operations is open`, position);
    const operation: Operation = {
      f,
      key,
      process,
      argument: (event.value ?? null) as Json,
      invoke: position,
      complete: NEVER,
      outcome: 'open',
      answer: null,
      node,
      error: undefined,
      finalAt: undefined,
    };
    if (this.isFinalPhase || isMarkedFinal(event, position)) this.markFinal(operation);
    if (hasDetails(event)) this.details.set(operation, event);
    this.open.set(process, operation);
    this.count += 1;
    this.names.add(f);
    return operation;
  }

  private complete(event: OperationEvent, process: number, position: number): Operation {
    const operation = this.open.get(process);
    if (operation?.f !== event.f || (event.type === 'ok' && (event.key ?? operation.key) !== operation.key))
      throw new HistoryError('completion-of-another', `process ${process} completes a ${event.f} that it did not invoke`, position);
    this.open.delete(process);
    operation.complete = position;
    operation.outcome = event.type === 'invoke' ? 'open' : event.type;
    operation.answer = (event.value ?? null) as Json;
    operation.node = event.node ?? operation.node;
    operation.error = event.error ?? (event.type === 'fail' && event.f === 'dequeue' ? this.errorInFields(event) : undefined);
    // If another node has answered, the one that was asked has still not shown its state.
    if (operation.finalAt !== undefined && event.type === 'ok') operation.finalAt = event.node ?? operation.finalAt;
    if (operation.finalAt === undefined && isMarkedFinal(event, position)) this.markFinal(operation);
    if (hasDetails(event)) this.details.set(operation, { ...this.details.get(operation), ...event });
    return operation;
  }

  /** A failed dequeue without an error found the queue empty, so a field such as `reason` counts as its error. */
  private errorInFields(event: OperationEvent): string | undefined {
    const told = furtherData(event).filter(([name]) => !this.skippedFields.has(name) && fieldNames.reason.test(plainName(name)));
    return told.length === 0
      ? undefined
      : told.map(([, value]) => (typeof value === 'object' ? JSON.stringify(value) : String(value))).join(', ');
  }

  private markFinal(operation: Operation): void {
    this.declaresFinalReads = true;
    operation.finalAt = readerOf(operation);
    if (operation.node !== undefined) this.finalNodes.add(operation.node);
  }
}

/** In a history that names no nodes, each process stands for one. */
export function readerOf({ node, process }: Operation): string {
  return node ?? `process ${process}`;
}

function hasDetails(event: OperationEvent): boolean {
  const { f } = event;
  if (f === 'watch' || f === 'list') return Object.keys(event).some((field) => field.length >= 'prefix'.length && /prefix/i.test(field));
  return f === 'assign' || ((f === 'poll' || f === 'txn') && Object.keys(event).some(isAboutRebalance));
}

function isAboutRebalance(field: string): boolean {
  return field.length >= 'rebalancelog'.length && /^rebalance/i.test(field);
}

/** Tables and languages without booleans have other spellings of true and false. */
function isMarkedFinal({ final: mark = null }: OperationEvent, position: number): boolean {
  if (mark === null || typeof mark === 'boolean') return mark === true;
  const word = typeof mark === 'object' ? undefined : /^(?:(true|t|yes|y|1)|false|f|no|n|0|)$/i.exec(String(mark).trim());
  if (word) return word[1] !== undefined;
  throw new HistoryError('bad-field', `expected final to be true or false, got ${JSON.stringify(mark).slice(0, 60)}`, position);
}

export function noneIsFinal(f: string): string {
  return `no ${f} is marked as final, with :final? true or "final": true`;
}

/**
 * Why the final reads of one key do not show the state of every node; undefined if they do. `isComplete`: whether a successful read ends
 * the reading at its node. A node that refers its readers to the leader has no state of its own to show.
 */
export function gapInFinalReads(
  log: OperationLog,
  reads: readonly Operation[],
  isComplete: (read: Operation) => boolean = () => true,
): string | undefined {
  const finals = reads.filter(({ finalAt }) => finalAt !== undefined);
  if (finals.length === 0) return log.declaresFinalReads ? 'there is no final read' : noneIsFinal('read');
  const silent = new Set([...log.finalNodes, ...finals.map(({ finalAt }) => finalAt)]);
  const complete = finals.filter((read) => read.outcome === 'ok' && isComplete(read));
  if (complete.length === 0) return 'no final read succeeded';
  for (const { finalAt } of [...complete, ...finals.filter(({ error }) => error === 'not-leader')]) silent.delete(finalAt);
  const [first] = silent;
  return first === undefined ? undefined : `no final read succeeded at ${first}${silent.size > 1 ? ` and ${silent.size - 1} more` : ''}`;
}
