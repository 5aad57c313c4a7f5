import { isJsonObject, type Json } from './json.ts';

/** An endpoint of the system: `n1`, `n2`... */
export type NodeId = string;
/** A client thread, as the links name it: `c0`, `c1`... It keeps its name when its process number changes. */
export type ThreadId = string;
/** Where a directed link can start or end. */
export type Endpoint = NodeId | ThreadId;

/** One request of a client, which may take several attempts. */
export interface Operation {
  readonly f: string;
  readonly key?: string;
  /** Argument: the value written, `[expected, new]` of a cas, null for a read. */
  readonly value: Json;
  /** Set by the workload. Only a read-only operation is `fail` after a time-out. */
  readonly readOnly: boolean;
  /** The completion has a value although the operation is not read-only. */
  readonly answers?: true;
}

/** How an operation ended. `fail`: it certainly had no effect. `info`: it is unknown whether it had one. */
export type Completion =
  | { readonly type: 'ok'; readonly value: Json }
  | { readonly type: 'fail'; readonly error: OperationError; readonly seen?: Json }
  | { readonly type: 'info'; readonly error: OperationError };

/**
 * How one attempt ended, as the system reports it. `hint` is the node that the system names as leader. `node` is the node that answered, for
 * a driver that chooses nodes itself.
 */
export type AttemptResult = (
  | { readonly type: 'ok'; readonly value: Json; readonly node?: NodeId }
  | { readonly type: 'error'; readonly error: OperationError; readonly seen?: Json; readonly hint?: NodeId; readonly node?: NodeId }
) & { readonly detail?: CallDetail };

/** What the history keeps about an operation besides its outcome, mostly for the actions of an application. */
export type CallDetail = {
  /** In both events of a read that follows a scenario: when that read-back began, on the clock of the history. */
  readonly readBackSinceMs?: number;
  /** `POST /orders at api-1: 201`, for each attempt of each step. */
  readonly steps?: readonly string[];
  /** If a step has `retry`: how many steps were acknowledged after an attempt with an unknown outcome. */
  readonly retried?: number;
  /** The step that failed only reads, and all steps that write were acknowledged. */
  readonly isWritten?: true;
  /** The paths to which acknowledged steps were redirected, unless they expect a path. `*` stands for each segment with a digit. */
  readonly redirects?: readonly string[];
  /** The shapes of answers that differ from the first one of their step, like `200 with {error, ok=false}`. */
  readonly shapes?: readonly string[];
  /** By field of the answers: the number of its value, in the order in which the run saw them. Left out if it is 0. */
  readonly variants?: Readonly<Record<string, number>>;
  /** The call was refused after a GET, HEAD or OPTIONS with its id may have been carried out. */
  readonly followsRead?: true;
  /** The call was refused with a 5xx. The service has promised that it had no effect, but has not served it. */
  readonly isServerError?: true;
  /** Why an answer was wrong. */
  readonly violation?: string;
  /** The message of an assertion that has failed. */
  readonly assertion?: string;
};

/** In the `variants` of a call, this number stands for all further values. */
export const VARIANTS_MAX = 16;

/**
 * All client errors. `definite`: the attempt certainly had no effect. `retry`: another attempt of the same operation makes sense. An
 * indefinite error makes the whole operation `info` unless a later attempt ends `ok`.
 */
export const operationErrors: Readonly<Record<CommonError, ErrorMeaning>> = {
  refused: { definite: true, retry: true, meaning: 'the connection was refused before a byte was sent' },
  'not-leader': { definite: true, retry: true, meaning: 'the node does not lead, and did not accept the operation' },
  'no-leader': { definite: true, retry: true, meaning: 'the node knows no leader, and did not accept the operation' },
  'temporarily-unavailable': {
    definite: true,
    retry: true,
    meaning: 'the node is overloaded, starting or stopping, and did not accept the operation',
  },
  'precondition-failed': { definite: true, retry: false, meaning: 'a compare-and-swap found another value' },
  'rolled-back': { definite: true, retry: false, meaning: 'the transaction was aborted, as after a conflict or a deadlock' },
  'not-a-string': { definite: true, retry: false, meaning: 'append to a value that is not a string' },
  'bad-request': { definite: true, retry: false, meaning: 'the system could not read the request' },
  'too-large': { definite: true, retry: false, meaning: 'the request is over the size limit' },
  'too-many-sessions': { definite: true, retry: false, meaning: 'the session table is full' },
  timeout: { definite: false, retry: true, meaning: 'no answer in time' },
  reset: { definite: false, retry: true, meaning: 'the connection broke after bytes were sent' },
  'leadership-lost': { definite: false, retry: true, meaning: 'the leader that accepted it no longer leads' },
  'stale-sequence': { definite: false, retry: false, meaning: 'a newer request of the session was already applied' },
  'answer-too-long': { definite: false, retry: false, meaning: 'the request was applied before, and its answer was too long to keep' },
  malformed: { definite: false, retry: true, meaning: 'the answer could not be read' },
  internal: { definite: false, retry: true, meaning: 'the system failed while it processed the request' },
};

export interface ErrorMeaning {
  /** The attempt certainly had no effect. */
  readonly definite: boolean;
  /** Another attempt of the same operation makes sense. */
  readonly retry: boolean;
  readonly meaning: string;
}

/** One of `operationErrors`, or an error that the system under test has defined. */
export type OperationError = CommonError | (string & Record<never, never>);

export type CommonError =
  | 'refused'
  | 'not-leader'
  | 'no-leader'
  | 'temporarily-unavailable'
  | 'precondition-failed'
  | 'rolled-back'
  | 'not-a-string'
  | 'bad-request'
  | 'too-large'
  | 'too-many-sessions'
  | 'timeout'
  | 'reset'
  | 'leadership-lost'
  | 'stale-sequence'
  | 'answer-too-long'
  | 'malformed'
  | 'internal';

export function isOperationError(code: unknown): code is CommonError {
  return typeof code === 'string' && Object.hasOwn(operationErrors, code);
}

/** A client's event. Events are ordered as in the file; `time` (whole nanoseconds since the start) is only information for people. */
export interface ClientEvent {
  readonly index: number;
  readonly time: number;
  /** Not used again after one of its operations ended `info`: the thread continues as `process + concurrency`. */
  readonly process: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  readonly key?: string;
  /** The value of the invocation, except that a read has the value that it returned. */
  readonly value: Json;
  /** The node of the attempt that completed the operation (or of the first attempt). Absent if a driver chose the node and did not say which. */
  readonly node?: NodeId;
  readonly error?: string;
  /** The value that a failed compare-and-swap found. */
  readonly seen?: Json;
  readonly detail?: CallDetail;
}

/** An action of the nemesis, or the start of a phase. It is never an invocation, and checkers of operations ignore it. */
export interface NemesisEvent {
  readonly index: number;
  readonly time: number;
  readonly process: 'nemesis';
  readonly type: 'info';
  readonly f: NemesisEventName;
  /**
   * `phase`: `{name}`, and for `set-up` `{monotonicMs}`: CLOCK_MONOTONIC at time zero, the clock of trace events. `fault-begin`: `{id,
   * kind, target}` resolved. `fault-end`: `{id, state, effect}`. `lag`: `{fromMs, toMs}`, and `isOutside: true` if the system does not
   * promise to survive a pause.
   */
  readonly value: Json;
}

export type NemesisEventName = 'phase' | 'fault-begin' | 'fault-end' | 'lag' | 'node-died' | 'node-rebuilt';
export type HistoryEvent = ClientEvent | NemesisEvent;

/** `safety` is the load phase, and `core` the majority phase. */
export type PhaseName = 'set-up' | 'safety' | 'core' | 'heal' | 'convergence' | 'final-reads' | 'stop';

export function isClientEvent(event: HistoryEvent): event is ClientEvent {
  return event.process !== 'nemesis';
}

/** Whether the event is of a read that follows a scenario. Such a read is checked like any other, but is no part of the load. */
export function isReadBack(event: HistoryEvent): boolean {
  return isClientEvent(event) && event.detail?.readBackSinceMs !== undefined;
}

/** An operation, made of its two events. `completion` is absent if the operation never completed. */
export interface OperationRecord {
  readonly invocation: ClientEvent;
  readonly completion?: ClientEvent;
}

/** Pairs invocations with completions, in order of invocation. A process has at most one open operation. */
export function pairOperations(events: Iterable<HistoryEvent>): OperationRecord[] {
  const records: { invocation: ClientEvent; completion?: ClientEvent }[] = [];
  const open = new Map<number, { invocation: ClientEvent; completion?: ClientEvent }>();
  for (const event of events) {
    if (!isClientEvent(event)) continue;
    if (event.type === 'invoke') {
      const record = { invocation: event };
      records.push(record);
      open.set(event.process, record);
    } else {
      const record = open.get(event.process);
      if (record === undefined) continue;
      record.completion = event;
      open.delete(event.process);
    }
  }
  return records;
}

/**
 * CLOCK_MONOTONIC, in milliseconds, at the zero of the history's times, from the first phase of a run on real processes. It is 0 for a
 * simulated run, where both clocks start at zero.
 */
export function monotonicStartOf(history: Iterable<HistoryEvent>): number {
  for (const event of history) {
    if (isClientEvent(event) || event.f !== 'phase' || !isJsonObject(event.value)) continue;
    const { monotonicMs } = event.value;
    if (typeof monotonicMs === 'number') return monotonicMs;
  }
  return 0;
}
