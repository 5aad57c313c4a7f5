/** The request that each operation becomes, and what a reply to it must look like. */
import {
  type AttemptResult,
  badInput,
  brief,
  decodeInteger,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type Operation,
  sameJson,
} from '../../../src/core/index.ts';
import { errorNamed } from './errors.ts';
import { topologyOf } from './topologies.ts';
import { workloadSettings } from './workload-settings.ts';

/** The error of an operation whose reply is malformed begins with this, and goes on with the mistake. It is indefinite. */
export const malformedReply = 'malformed reply: ';

const NAME_CHARS_MAX = 40;

export interface Exchange {
  request(operation: Operation): JsonObject & { readonly type: string };
  /** The field of the reply that has the answer. Absent: the reply has no field of its own. */
  readonly answer?: Answer;
  /** The result if the node answers that the key does not exist. Default: an error that says nothing about the key. */
  readonly ifAbsent?: AttemptResult;
}

interface Answer {
  readonly field: string;
  /** What `read` accepts, in words. */
  readonly expected: string;
  /** Returns the operation's value in the history; undefined if the field is malformed. */
  read(value: Json, operation: Operation): Json | undefined;
}

const anything = (field: string): Answer => ({ field, expected: 'any value', read: (value) => value });
const list = (field: string): Answer => ({ field, expected: 'a list', read: parseNullableList });

const counter: Readonly<Record<string, Exchange>> = {
  add: { request: ({ value }) => ({ type: 'add', delta: value }) },
  read: {
    request: () => ({ type: 'read' }),
    answer: { field: 'value', expected: 'an integer', read: (value) => (isInteger(value) ? value : undefined) },
  },
};

/** By workload, then by the name of the operation. */
const exchanges: Readonly<Record<string, Readonly<Record<string, Exchange>>>> = {
  echo: { echo: { request: ({ value }) => ({ type: 'echo', echo: value }), answer: anything('echo') } },
  'unique-ids': { generate: { request: () => ({ type: 'generate' }), answer: anything('id') } },
  broadcast: {
    broadcast: { request: ({ value }) => ({ type: 'broadcast', message: value }) },
    read: { request: () => ({ type: 'read' }), answer: list('messages') },
  },
  'g-set': {
    add: { request: ({ value }) => ({ type: 'add', element: value }) },
    read: { request: () => ({ type: 'read' }), answer: list('value') },
  },
  'g-counter': counter,
  'pn-counter': counter,
  'lin-kv': {
    read: { request: ({ key }) => ({ type: 'read', key: Number(key) }), answer: anything('value'), ifAbsent: { type: 'ok', value: null } },
    write: { request: ({ key, value }) => ({ type: 'write', key: Number(key), value }) },
    cas: {
      request: ({ key, value }) => ({ type: 'cas', key: Number(key), from: itemOf(value, 0), to: itemOf(value, 1) }),
      ifAbsent: { type: 'error', error: 'precondition-failed', seen: null },
    },
  },
  'txn-list-append': { txn: transaction('a list or null', (read) => (parseNullableList(read) === undefined ? undefined : read)) },
  // Nobody writes 0. Many nodes answer it for an absent key, as Go's maps do, and Maelstrom lets that pass.
  'txn-rw-register': { txn: transaction('its value or null', (read) => (read === 0 ? null : read)) },
  kafka: {
    send: {
      request: ({ value }) => ({ type: 'send', key: itemOf(value, 0, 1), msg: itemOf(value, 0, 2) }),
      answer: {
        field: 'offset',
        expected: 'an integer',
        read: (offset, { value }) => (isInteger(offset) ? [['send', itemOf(value, 0, 1), [offset, itemOf(value, 0, 2)]]] : undefined),
      },
    },
    poll: {
      request: ({ value }) => ({ type: 'poll', offsets: itemOf(value, 0, 1) }),
      answer: { field: 'msgs', expected: 'a map from keys to lists of [offset, message]', read: readPolled },
    },
    'commit-offsets': { request: ({ value }) => ({ type: 'commit_offsets', offsets: value }) },
    'list-committed-offsets': {
      request: ({ value }) => ({ type: 'list_committed_offsets', keys: value }),
      answer: {
        field: 'offsets',
        expected: 'a map from keys to integers',
        read: (offsets) => (isJsonObject(offsets) && Object.values(offsets).every(isInteger) ? offsets : undefined),
      },
    },
  },
};

export const workloadNames: readonly string[] = Object.keys(exchanges);

/** Throws bad input for a workload that Maelstrom does not have. */
export function exchangesOf(workload: string): Readonly<Record<string, Exchange>> {
  const known = Object.hasOwn(exchanges, workload) ? exchanges[workload] : undefined;
  if (known !== undefined) return known;
  throw badInput('unsupported-workload', `expected a workload of Maelstrom (${workloadNames.join(', ')}), got "${workload}"`);
}

/** What a node must answer after `init`, before it gets any other message. */
export function setUpRequests(workload: string, nodes: readonly NodeId[], config: JsonObject): JsonObject[] {
  return workload === 'broadcast' ? [{ type: 'topology', topology: topologyOf(workloadSettings(config).topology, nodes) }] : [];
}

/** The result of an operation with this reply. Like Maelstrom, it refuses a reply with a field that the protocol does not declare. */
export function readReply({ request, answer, ifAbsent }: Exchange, operation: Operation, body: JsonObject): AttemptResult {
  if (body['type'] === 'error') {
    const error = errorNamed(body['code']);
    return (error === 'key-does-not-exist' ? ifAbsent : undefined) ?? { type: 'error', error };
  }
  const type = `${request(operation).type}_ok`;
  if (body['type'] !== type) return malformed(`its type must be "${type}" or "error"`);
  const stranger = Object.keys(body).find((field) => !['type', 'in_reply_to', 'msg_id', answer?.field].includes(field));
  if (answer !== undefined && body[answer.field] === undefined) return malformed(`${type} must have the field "${answer.field}"`);
  if (stranger !== undefined) return malformed(`${type} must not have the field "${brief(stranger, NAME_CHARS_MAX)}"`);
  if (answer === undefined) return { type: 'ok', value: operation.value };
  const value = answer.read(body[answer.field] ?? null, operation);
  return value === undefined ? malformed(`"${answer.field}" of ${type} must be ${answer.expected}`) : { type: 'ok', value };
}

function malformed(mistake: string): AttemptResult {
  return { type: 'error', error: `${malformedReply}${mistake}` };
}

/** `valueRead` returns the value of a read for the history; undefined if it is malformed. */
function transaction(expectedRead: string, valueRead: (value: Json) => Json | undefined): Exchange {
  const completed = (step: Json, asked: Json): Json | undefined => {
    if (itemOf(asked, 0) !== 'r') return sameJson(step, asked) ? step : undefined;
    if (!Array.isArray(step) || step.length !== 3 || !sameJson([step[0], step[1], null], asked)) return undefined;
    const value = valueRead(step[2]);
    return value === undefined ? undefined : [step[0], step[1], value];
  };
  return {
    request: ({ value }) => ({ type: 'txn', txn: value }),
    answer: {
      field: 'txn',
      expected: `the steps of the request in their order, each read with ${expectedRead}`,
      read(steps, { value }) {
        if (!Array.isArray(steps) || steps.length !== parseNullableList(value)?.length) return undefined;
        const all = steps.map((step, i) => completed(step, itemOf(value, i)));
        return all.every((step) => step !== undefined) ? all : undefined;
      },
    },
  };
}

function readPolled(msgs: Json): Json | undefined {
  if (!isJsonObject(msgs)) return undefined;
  const isRecord = (record: Json): boolean => Array.isArray(record) && record.length === 2 && isInteger(record[0]);
  if (!Object.values(msgs).every((records) => parseNullableList(records)?.every(isRecord) === true)) return undefined;
  return [['poll', Object.fromEntries(Object.entries(msgs).map(([key, records]) => [key, records ?? []]))]];
}

/** Maelstrom takes null for an empty list, which is how Go encodes a nil slice. */
function parseNullableList(value: Json): readonly Json[] | undefined {
  if (value === null) return [];
  return Array.isArray(value) ? value : undefined;
}

function isInteger(value: Json): boolean {
  return decodeInteger(value) !== undefined;
}

/** The item at this path in nested lists. */
function itemOf(value: Json, ...path: readonly number[]): Json {
  return path.reduce((within: Json, index) => parseNullableList(within)?.[index] ?? null, value);
}
