/** Reads `LinearizabilityEvidence`, and the looser forms of it that users' checkers may write. */
import { type AnomalyKind, anomalyKinds, isJsonObject, type Json, type JsonObject, type WhyNot } from '../../core/index.ts';

/** An answer that no order of the operations explains. An `event` is the index of one of an operation's events in the history. */
export interface WrongAnswer {
  /** Whether the finding's rule is linearizability itself. */
  readonly isOwnRule: boolean;
  /** Undefined if no kind of anomaly is certain. */
  readonly kind: AnomalyKind | undefined;
  /** `stuck` is the operation that fits into no order, and the others are those of `Anomaly`. `answer` is `stuck` by default. */
  readonly events: Readonly<Record<'stuck' | 'answer' | 'missed' | 'wrote' | 'witness', number | undefined>>;
  /** The events of the further operations that the proof needs; undefined if it needs some that are not known. */
  readonly further: readonly number[] | undefined;
  readonly stuck: Call | undefined;
  readonly answer: Call | undefined;
  readonly missed: Call | undefined;
  readonly wrote: Call | undefined;
  /** The key to which the answered value was written, if nobody wrote it to the key of the answer. */
  readonly otherKey: string | undefined;
  /** Whether the value that was read had been written before the missed write was called, or is the initial value. */
  readonly isOlder: boolean;
  /** Undefined if the evidence has no order. */
  readonly search: Search | undefined;
  readonly smallest: Proof | undefined;
}

/** What the evidence says about an operation; see `OperationView`. */
export interface Call {
  readonly f: string | undefined;
  readonly node: string | undefined;
  readonly input: Json;
  readonly output: Json;
  readonly seen: Json | undefined;
  readonly isFailed: boolean;
  readonly fromNs: number | undefined;
  readonly toNs: number | undefined;
}

/** How far the search for an order came; see `Contradiction`. */
interface Search {
  readonly order: readonly { readonly event: number; readonly state: Json | undefined; readonly call: Call | undefined }[];
  readonly omitted: number;
  readonly open: readonly number[];
  readonly whyNot: readonly WhyNot[];
  /** Empty if some possible states are unknown. */
  readonly states: readonly Json[];
}

/** See `SmallestProof`. */
interface Proof {
  readonly events: readonly number[];
  readonly of: number | undefined;
  readonly complete: boolean;
  readonly forgotten: readonly string[];
}

/** The fields that a diagram of the operations replaces. */
export const drawnFields: readonly string[] = [
  ...['operation', 'stuck', 'event', 'anomaly', 'whyNot', 'smallest', 'order', 'orderOmitted'],
  ...['open', 'openOmitted', 'concurrent', 'concurrentOmitted', 'states', 'statesOmitted', 'statesComplete'],
];

export function parseWrongAnswer(fields: JsonObject, rule: string | undefined): WrongAnswer | undefined {
  const { operation, anomaly, order, smallest } = fields;
  const isOwnRule = rule === 'not-linearizable';
  if (!isOwnRule && [operation, anomaly, order, smallest].every((field) => field === undefined)) return undefined;
  const { kind, answer, missed, wrote, witness, further, elsewhere } = objectOf(anomaly);
  const { key: otherKey, write: writeElsewhere } = objectOf(elsewhere);
  const stuck = parseEventIndex(fields['stuck'] ?? operation ?? fields['event']);
  const writtenAt = numberOrUndefined(objectOf(wrote)['complete']);
  const missedAt = numberOrUndefined(objectOf(missed)['invoke']);
  return {
    isOwnRule,
    kind: anomalyKinds.find((each) => each === kind),
    events: {
      stuck,
      answer: parseEventIndex(answer) ?? stuck,
      missed: parseEventIndex(missed),
      wrote: parseEventIndex(wrote ?? writeElsewhere),
      witness: parseEventIndex(witness),
    },
    further: further === null ? undefined : parseEventIndexes(further),
    stuck: callOf(operation),
    answer: callOf(answer ?? operation),
    missed: callOf(missed),
    wrote: callOf(wrote),
    otherKey: typeof otherKey === 'string' ? otherKey : undefined,
    isOlder: wrote === null || wrote === undefined || (writtenAt !== undefined && missedAt !== undefined && writtenAt < missedAt),
    search: Array.isArray(order) ? searchOf(fields) : undefined,
    smallest: smallest === undefined ? undefined : parseProof(objectOf(smallest)),
  };
}

function callOf(value: Json | undefined): Call | undefined {
  if (!isJsonObject(value)) return undefined;
  const { f, node, input = null, output = null, seen, outcome, fromNs, toNs } = value;
  return {
    f: f === undefined ? undefined : String(f),
    node: typeof node === 'string' && node !== '' ? node : undefined,
    input,
    output,
    seen,
    isFailed: outcome === 'fail',
    fromNs: numberOrUndefined(fromNs),
    toNs: numberOrUndefined(toNs),
  };
}

function searchOf({ order, orderOmitted, concurrent, open, whyNot, states, statesComplete }: JsonObject): Search {
  return {
    order: jsonListOrEmpty(order).flatMap((step) => {
      const event = parseEventIndex(step);
      return event === undefined ? [] : [{ event, state: objectOf(step)['state'], call: callOf(step) }];
    }),
    omitted: numberOrUndefined(orderOmitted) ?? 0,
    open: parseEventIndexes(concurrent ?? open),
    whyNot: jsonListOrEmpty(whyNot).flatMap((item): WhyNot[] => {
      const invoke = parseEventIndex(item);
      const { next, state = null } = objectOf(item);
      return invoke !== undefined && (next === 'impossible' || next === 'no-help') ? [{ invoke, next, state }] : [];
    }),
    states: (statesComplete === false ? [] : jsonListOrEmpty(states)).map((item) => {
      const { state = item } = objectOf(item);
      return state;
    }),
  };
}

function parseProof({ operations, originalOperations, complete, forgotten }: JsonObject): Proof {
  return {
    events: parseEventIndexes(operations),
    of: numberOrUndefined(originalOperations),
    complete: complete === true,
    forgotten: jsonListOrEmpty(forgotten).filter((item) => typeof item === 'string'),
  };
}

/** Our checker writes `invoke`. A user's checker may name an operation by a number, or by one of the other fields. */
const eventFields: readonly string[] = ['invoke', 'invokeIndex', 'index', 'op', 'event', 'complete', 'operation'];

function parseEventIndex(value: Json | undefined): number | undefined {
  return isJsonObject(value) ? parseEventIndexes(eventFields.map((name) => value[name] ?? null))[0] : numberOrUndefined(value);
}

function parseEventIndexes(value: Json | undefined): number[] {
  return jsonListOrEmpty(value).flatMap((item) => parseEventIndex(item) ?? []);
}

function jsonListOrEmpty(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? value : [];
}

function objectOf(value: Json | undefined): JsonObject {
  return isJsonObject(value) ? value : {};
}

function numberOrUndefined(value: Json | undefined): number | undefined {
  return typeof value === 'number' ? value : undefined;
}
