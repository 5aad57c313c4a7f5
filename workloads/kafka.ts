/**
 * Producers and consumers of append-only logs. Each client is both. Its consumer resumes at the committed offset of a key, polls from
 * there, and commits what it got. The workload remembers the positions, so the client of a system only translates single requests.
 */
import {
  addIntegers,
  decodeInteger,
  type FinalRead,
  integerAsJson,
  isJsonObject,
  type Json,
  type JsonObject,
  type OperationContext,
  type Workload,
} from '../src/core/index.ts';
import { SETTLE_MS } from './eventual.ts';
import { renameInSteps, renameNames } from './rename-keys.ts';

/** What a client remembers: the offset of its next poll for each of its keys, and the offsets that it has yet to commit. */
type Consumer = { readonly positions: JsonObject; readonly uncommitted: JsonObject };

/** Keys that a consumer follows, and that one final poll reads. */
const KEYS_MAX = 12;
/** How often a consumer forgets its positions, as after a restart or a rebalance. */
const RESTART_SHARE = 1 / 64;

export const kafka: Workload = {
  name: 'kafka',
  description: 'Every key is an append-only log with offsets, which consumers poll and commit.',
  about: {
    property:
      'A client chooses evenly between sending and consuming. As a consumer, it polls its keys, after `list-committed-offsets` for a new key or a restart. A poll that returned messages is followed by `commit-offsets`. In the end every log is polled from 0 on every node. The mix cannot be changed.',
    broken:
      'A message that is lost, duplicated, skipped or out of order; two messages at one offset; a committed offset that is lost or too high.',
    cannotSee: 'Transactions, and how consumers of a group share keys.',
    from: "Maelstrom's kafka workload.",
  },
  checkers: ['kafka', 'statistics', 'performance'],
  operations: {
    send: {
      weight: 40,
      keyless: true,
      answers: true,
      value: (context) => [['send', maelstromLogKey(context), context.serial]],
      keys: (value) => [String(stepOf(value)[1])],
      renameKeys: renameInSteps,
      observed: () => [],
    },
    poll: {
      weight: 30,
      keyless: true,
      readOnly: true,
      value: ({ memory }) => [['poll', consumerState(memory).positions]],
      renameKeys: renameInSteps,
      observed: (_, answer) => Object.values(lastOffsets(answer)),
      again(value, answer) {
        // A server may limit the messages of all keys together, so only an empty answer shows that a log has ended.
        const [, asked] = stepOf(value);
        const positions = isJsonObject(asked) ? asked : {};
        const further = advanced(positions, lastOffsets(answer));
        return Object.keys(further).length === 0 ? undefined : [['poll', { ...positions, ...further }]];
      },
    },
    'commit-offsets': { weight: 25, keyless: true, value: ({ memory }) => consumerState(memory).uncommitted, renameKeys: renameNames },
    'list-committed-offsets': { weight: 5, keyless: true, readOnly: true, value: keysToList, renameKeys: renameNames, observed: () => [] },
  },
  next(context) {
    const { positions, uncommitted } = consumerState(context.memory);
    if (Object.keys(uncommitted).length > 0) return 'commit-offsets';
    if (context.draw.unit() < 0.5) return 'send';
    return Object.hasOwn(positions, maelstromLogKey(context)) && context.draw.unit() >= RESTART_SHARE ? 'poll' : 'list-committed-offsets';
  },
  remember(memory, { f, value }, completion): Consumer {
    const { positions, uncommitted } = consumerState(memory);
    if (f === 'commit-offsets') return { positions, uncommitted: {} };
    if (f === 'send' || completion.type !== 'ok') return { positions, uncommitted };
    if (f !== 'poll') return { positions: resumed(positions, Array.isArray(value) ? value : [], completion.value), uncommitted };
    const polled = lastOffsets(completion.value);
    return { positions: { ...positions, ...advanced(positions, polled) }, uncommitted: polled };
  },
  finalReads,
  settleMs: SETTLE_MS,
};

function consumerState(memory: Json | undefined): Consumer {
  return (memory as Consumer | undefined) ?? { positions: {}, uncommitted: {} };
}

/** Maelstrom's keys are digits. */
function maelstromLogKey({ key }: OperationContext): string {
  return key.replace(/^k/, '');
}

function stepOf(value: Json): readonly Json[] {
  return Array.isArray(value) && Array.isArray(value[0]) ? value[0] : [];
}

/** A new key, or after a restart all keys of the consumer. */
function keysToList(context: OperationContext): string[] {
  const keys = Object.keys(consumerState(context.memory).positions);
  return keys.includes(maelstromLogKey(context)) ? keys : [maelstromLogKey(context)];
}

/** Keys are numbers, which objects keep in ascending order: so the oldest keys are given up. */
function resumed(positions: JsonObject, keys: readonly Json[], answer: Json): JsonObject {
  const committed = isJsonObject(answer) ? answer : {};
  const listed = keys.map(String).map((key): [string, Json] => {
    const offset = decodeInteger(committed[key]) ?? 0;
    return [key, offset < 0 ? 0 : integerAsJson(offset)];
  });
  const others = Object.entries(positions).filter(([key]) => !keys.includes(key));
  return Object.fromEntries([...others, ...listed].slice(-KEYS_MAX));
}

/** The offset of the last message of each key in the answer of a poll. The checker reports malformed answers. */
function lastOffsets(answer: Json): JsonObject {
  const messages = stepOf(answer)[1];
  const entries = Object.entries(isJsonObject(messages) ? messages : {}).flatMap(([key, pairs]): [string, Json][] => {
    const offset = Array.isArray(pairs) ? decodeInteger(pairs.at(-1)?.[0]) : undefined;
    return offset === undefined ? [] : [[key, integerAsJson(offset)]];
  });
  return Object.fromEntries(entries);
}

/** The new positions of those keys in which a poll got further. */
function advanced(positions: JsonObject, polled: JsonObject): JsonObject {
  const entries = Object.entries(positions).flatMap(([key, position]): [string, Json][] => {
    const last = decodeInteger(polled[key]);
    return last === undefined || last < (decodeInteger(position) ?? 0) ? [] : [[key, integerAsJson(addIntegers(last, 1))]];
  });
  return Object.fromEntries(entries);
}

function finalReads(keys: readonly string[]): FinalRead[] {
  const groups = Array.from({ length: Math.ceil(keys.length / KEYS_MAX) }, (_, i) => keys.slice(i * KEYS_MAX, (i + 1) * KEYS_MAX));
  return groups.flatMap((group) => [
    { f: 'poll', value: [['poll', Object.fromEntries(group.map((key) => [key, 0]))]] },
    { f: 'list-committed-offsets', value: group },
  ]);
}
