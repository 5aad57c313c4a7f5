import type { Model, Operation } from './model.ts';

/** One event. The order of the array is the order of events. */
export interface HistoryEvent {
  /** The client. Events of a process that is not a number (Jepsen's nemesis) are not operations and are ignored. */
  readonly process: number | string;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  readonly key?: string;
  /** The argument; for the completion of a read, the value that it saw. */
  readonly value?: unknown;
  readonly error?: string;
  /** The value that a failed compare-and-swap found. */
  readonly seen?: unknown;
  readonly time?: number;
}

/** An event with the additional fields of its text. */
export interface ParsedEvent extends HistoryEvent {
  readonly index?: number;
  readonly node?: string;
  /** The mark of a final read, as it was written. */
  readonly final?: unknown;
}

/** An operation, identified by the positions of its events in the history. `complete` is null if it has no completion. */
export interface OperationReference {
  readonly invoke: number;
  readonly complete: number | null;
  readonly unknown: boolean;
}

/** A malformed history, which cannot be checked. `event` is a position in the array. */
export class HistoryError extends Error {
  override readonly name: string = 'HistoryError';
  readonly code: 'completion-without-invoke' | 'process-busy' | 'bad-operation' | 'bad-event';
  readonly event: number;

  constructor(code: HistoryError['code'], message: string, event: number) {
    super(message);
    this.code = code;
    this.event = event;
  }
}

/** An operation in the form that the search uses. */
export interface Candidate {
  /** As returned by the model's `interpret`. */
  readonly operation: Operation;
  /** It may have happened at any time after its call, or never. */
  readonly unknown: boolean;
  readonly observes: boolean;
  /** Positions in the history. `complete` is absent if the operation has no completion. */
  readonly invoke: number;
  readonly complete?: number;
}

/** Operations that are checked separately from all others: by default those of one key. */
export interface Partition {
  readonly key: string;
  /** In order of invocation. */
  readonly candidates: readonly Candidate[];
  /** Calls, and the returns of operations of known outcome, in order of events. */
  readonly events: readonly { readonly candidate: number; readonly isReturn: boolean; readonly event: number }[];
  /** Number of operations of this key in the history, including those that carry no information. */
  readonly operations: number;
}

/** Pairs events to operations, interprets them with the model, and splits them by key. */
export function partition<State>(model: Model<State>, history: readonly HistoryEvent[]): Partition[] {
  const partitions = new Map<string, MutablePartition>();
  // For each relevant event: its partition, and its candidate's index + 1, negative for a return.
  const parts: MutablePartition[] = new Array(history.length);
  const positions = new Int32Array(history.length);
  for (const call of pair(history)) {
    const recorded = asOperation(call);
    const part = partitionAt(partitions, model.partition === undefined ? (call.invocation.key ?? '') : model.partition(recorded));
    part.operations += 1;
    const candidate = asCandidate(model, call, recorded);
    if (candidate === undefined) continue;
    const position = part.candidates.push(candidate);
    parts[call.invoke] = part;
    positions[call.invoke] = position;
    if (call.complete === undefined || candidate.unknown) continue;
    parts[call.complete] = part;
    positions[call.complete] = -position;
  }
  for (let event = 0; event < positions.length; event += 1) {
    const position = positions[event] as number;
    if (position !== 0) parts[event]?.events.push({ candidate: Math.abs(position) - 1, isReturn: position < 0, event });
  }
  return [...partitions.values()];
}

interface MutablePartition {
  readonly key: string;
  readonly candidates: Candidate[];
  readonly events: { candidate: number; isReturn: boolean; event: number }[];
  operations: number;
}

function partitionAt(partitions: Map<string, MutablePartition>, key: string): MutablePartition {
  const known = partitions.get(key);
  if (known !== undefined) return known;
  const part = { key, candidates: [], events: [], operations: 0 };
  partitions.set(key, part);
  return part;
}

export interface Call {
  readonly invoke: number;
  readonly invocation: HistoryEvent;
  complete?: number | undefined;
  completion?: HistoryEvent | undefined;
}

export function pair(history: readonly HistoryEvent[]): Call[] {
  const calls: Call[] = [];
  const open = new Map<number, Call>();
  for (let i = 0; i < history.length; i += 1) {
    const event = history[i];
    // Events that a caller removed leave an empty position, so that the other positions stay the same.
    if (event === undefined || !isClients(event, i)) continue;
    const call = open.get(event.process);
    if (event.type === 'invoke') {
      if (call !== undefined) throw processBusy(event.process, call, i);
      // Both properties exist from the start: an object that gains properties later costs twice as much.
      const opened: Call = { invoke: i, invocation: event, complete: undefined, completion: undefined };
      calls.push(opened);
      open.set(event.process, opened);
    } else {
      if (call === undefined) throw withoutInvoke(event, i);
      call.complete = i;
      call.completion = event;
      open.delete(event.process);
    }
  }
  return calls;
}

/**
 * Whether the event is a client's, not a nemesis's. Throws HistoryError for malformed events, which untyped programs may pass: an unknown
 * type must not count as a failure, nor a client whose number is a string as a nemesis.
 */
export function isClients(event: HistoryEvent, position: number): event is HistoryEvent & { readonly process: number } {
  const wrong = (expected: string, got: unknown): HistoryError =>
    new HistoryError(
      'bad-event',
      `event ${position}: expected ${expected}, got ${typeof got === 'string' ? `"${got}"` : String(got)}`,
      position,
    );
  const given: unknown = event;
  if (typeof given !== 'object' || given === null) throw wrong('an event', given);
  const { process, type } = event;
  if (typeof process === 'string' && !digits.test(process)) return false;
  if (typeof process !== 'number' || Number.isNaN(process)) throw wrong('process to be a number, or a name such as "nemesis"', process);
  if (type !== 'invoke' && type !== 'ok' && type !== 'fail' && type !== 'info')
    throw wrong('type to be "invoke", "ok", "fail" or "info"', type);
  return true;
}

/** A process with such a name is a client, not a nemesis. */
const digits = /^\d+$/;

export function processBusy(process: number, call: Call, event: number): HistoryError {
  const what = `process ${process} invokes an operation (event ${event}) while its ${call.invocation.f} of event ${call.invoke} is open`;
  return new HistoryError('process-busy', `${what}; a process has at most one open operation`, event);
}

export function withoutInvoke(event: HistoryEvent, position: number): HistoryError {
  const what = `event ${position} is the ${event.type} of a ${event.f} by process ${event.process}, which has no open operation`;
  return new HistoryError('completion-without-invoke', `${what}; every completion needs an invoke before it`, position);
}

export function asOperation({ invocation, completion }: Call): Operation {
  const { f, key } = invocation;
  const outcome = completion === undefined || completion.type === 'info' ? 'unknown' : completion.type === 'ok' ? 'ok' : 'fail';
  const input = invocation.value ?? null;
  const value = outcome === 'ok' ? (completion?.value ?? null) : input;
  const operation: { -readonly [Name in keyof Operation]: Operation[Name] } =
    key === undefined ? { f, input, value, outcome } : { f, key, input, value, outcome };
  if (completion?.error !== undefined) operation.error = completion.error;
  if (completion?.seen !== undefined) operation.seen = completion.seen;
  return operation;
}

export function asCandidate<State>(model: Model<State>, call: Call, recorded: Operation): Candidate | undefined {
  const operation = interpret(model, call, recorded);
  if (operation === undefined) return undefined;
  const unknown = recorded.outcome === 'unknown';
  const observes = model.observes?.(operation) ?? false;
  // An observation without an answer carries no information.
  if (unknown && observes) return undefined;
  const { invoke, complete } = call;
  return complete === undefined ? { operation, unknown, observes, invoke } : { operation, unknown, observes, invoke, complete };
}

function interpret<State>(model: Model<State>, call: Call, recorded: Operation): Operation | undefined {
  if (model.interpret === undefined) return recorded.outcome === 'fail' ? undefined : recorded;
  try {
    return model.interpret(recorded);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new HistoryError('bad-operation', `event ${call.invoke}: ${error.message}`, call.invoke);
  }
}

/** A history of up to this many operations may be an example, like those of Knossos and Elle, that reads only initial values. */
export const exampleOperationsLimit = 20;
