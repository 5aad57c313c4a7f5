/** Reads the operations on Kafka-style logs, in Faultline's form and in Jepsen's, and sorts what they say by key. */

import { getOrInsert, type Integer, isJsonObject, type Json, type JsonObject, sameJson } from '../../src/core/index.ts';
import type { Poll, Polled } from './kafka-consumers.ts';
import { Consumers, type Position, positionAfter } from './kafka-consumers.ts';
import type { Model } from './model.ts';
import { HistoryError, type Operation, type OperationLog } from './operations.ts';
import { badValue, requireInteger, ValueMap } from './values.ts';

export interface Send {
  readonly operation: Operation;
  readonly message: Json;
  /** Undefined unless the send got an offset, and its operation is known to have taken effect. */
  offset: Integer | undefined;
}

/** A commit of an offset, or the answer of a listing, which may lack the key. */
export interface Offset<Value = Integer> {
  readonly operation: Operation;
  readonly offset: Value;
}

/** Each list is in order of invocation. */
export interface KeyOperations {
  readonly sends: Send[];
  /** Polls that returned messages, also in operations that then failed, and final polls. */
  readonly polls: Poll[];
  /** Without failed commits. */
  readonly commits: Offset[];
  readonly listings: Offset<Integer | undefined>[];
}

export interface KafkaOperations {
  readonly byKey: ReadonlyMap<string, KeyOperations>;
  /** The final polls that name no offsets. */
  readonly finalsWithoutOffsets: readonly Operation[];
  /** The first successful poll whose messages were not recorded. */
  readonly withoutResult: Operation | undefined;
}

/** Jepsen's operations that move a consumer. */
const repositioning = ['assign', 'subscribe', 'crash'];
export const kafkaVocabulary: Model['vocabulary'] = {
  operations: ['send', 'poll', 'txn', 'commit-offsets', 'list-committed-offsets', ...repositioning, 'debug-topic-partitions'],
  fields: { assign: /^seektobeginning$/, poll: /^rebalancelog$/, txn: /^rebalancelog$/ },
};
const none: readonly Polled[] = [];
const stepsExpected = 'steps like [["send", key, message]], [["poll"]] or [["poll", {key: offset}]]';

export function readKafkaOperations(log: OperationLog): KafkaOperations {
  const reader = new KafkaReader(log);
  for (const [key, operations] of log.byKey())
    for (const operation of operations) {
      if ((key ?? '') !== '')
        throw new HistoryError('bad-value', 'expected the keys of logs in the value, got a key field', operation.invoke);
      log.budget.spend(1);
      reader.read(operation);
    }
  reader.confirmOffsets();
  return reader;
}

class KafkaReader implements KafkaOperations {
  readonly byKey = new Map<string, KeyOperations>();
  readonly finalsWithoutOffsets: Operation[] = [];
  withoutResult: Operation | undefined;
  private readonly consumers: Consumers;
  /** The offsets that operations of unknown outcome had got. */
  private readonly unconfirmed = new Map<Send, Integer>();

  constructor(log: OperationLog) {
    this.consumers = new Consumers(log);
  }

  read(operation: Operation): void {
    const { f } = operation;
    if (f === 'send' || f === 'poll' || f === 'txn') this.readSteps(operation);
    else if (f === 'commit-offsets') this.readCommit(operation);
    else if (f === 'list-committed-offsets') this.readListing(operation);
    else if (repositioning.includes(f)) this.consumers.reposition(operation);
  }

  /** An operation of unknown outcome took effect if a successful poll returned a message that only it sent. */
  confirmOffsets(): void {
    if (this.unconfirmed.size === 0) return;
    const effective = new Set<Operation | null | undefined>();
    for (const { sends, polls } of this.byKey.values()) {
      const senders = new ValueMap<Operation | null>();
      for (const { message, operation } of sends) senders.set(message, senders.get(message) === undefined ? operation : null);
      for (const { operation, messages } of polls)
        if (operation.outcome === 'ok') for (const [, message] of messages) effective.add(senders.get(message));
    }
    for (const [send, offset] of this.unconfirmed) if (effective.has(send.operation)) send.offset = offset;
  }

  private of(key: string): KeyOperations {
    return getOrInsert(this.byKey, key, () => ({ sends: [], polls: [], commits: [], listings: [] }));
  }

  /** The completion of an operation that did not succeed may have the answers of its steps too. */
  private readSteps(operation: Operation): void {
    const { argument, answer, invoke, complete, outcome } = operation;
    // A history of completions alone has no arguments.
    const steps = isRepeatedPoll(argument, answer)
      ? (answer as Json[]).map(() => ['poll'])
      : (argument ?? answer ?? (outcome === 'ok' ? null : []));
    if (!Array.isArray(steps)) throw badValue(stepsExpected, argument, invoke);
    const answers = Array.isArray(answer) && answer.length === steps.length ? answer : undefined;
    let positions: Map<string, Position> | undefined;
    for (let i = 0; i < steps.length; i += 1) {
      const step = steps[i];
      const given = answers?.[i];
      if (!Array.isArray(step) || (step[0] !== 'send' && step[0] !== 'poll')) throw badValue(stepsExpected, steps, invoke);
      const result = Array.isArray(given) && given[0] === step[0] ? given : undefined;
      if (result === undefined && outcome === 'ok') throw badValue('the steps that were invoked, with their answers', answer, complete);
      if (step[0] === 'send') {
        this.readSend(operation, step, result);
        continue;
      }
      if (outcome === 'ok' && result?.length === 1) {
        this.withoutResult ??= operation;
        (positions ?? this.consumers.positionsFor(operation)).clear();
        continue;
      }
      const asked = argument === null ? undefined : pollMapOf(step, stepsExpected, invoke);
      // An unsuccessful completion may repeat the offsets of its call.
      const isAnswered = result !== undefined && (outcome === 'ok' || asked === undefined || hasMessages(result));
      const answered = (isAnswered ? pollMapOf(result, '[["poll", {key: [[offset, message], ...]}]]', complete) : undefined) ?? {};
      if (asked !== undefined) this.readPoll(operation, asked, answered);
      else {
        positions ??= this.consumers.positionsFor(operation);
        this.readNextPoll(operation, positions, answered);
      }
    }
  }

  private readSend(operation: Operation, step: readonly Json[], result: readonly Json[] | undefined): void {
    const { argument, answer, invoke, complete, outcome } = operation;
    const [, key, sent] = step;
    if (sent === undefined || typeof key === 'object') throw badValue('[["send", key, message]]', argument ?? answer, invoke);
    const got = result?.[2] ?? null;
    const isPair = Array.isArray(got) && got.length === 2 && (argument === null || !Array.isArray(sent) || !sameJson(got, sent));
    const isOfKey = result?.[1] === key || String(result?.[1]) === String(key);
    if (outcome === 'ok' && !(isOfKey && (isPair || sameJson(got, sent))))
      throw badValue('[["send", key, [offset, message]]]', answer, complete);
    const offset = isPair && outcome !== 'fail' && got[0] !== null ? requireInteger(got[0], 'the offset of a send', complete) : undefined;
    if (offset === -1 && outcome === 'ok') throw badValue('the offset of a send, or null if it is not known', offset, complete);
    const send = {
      operation,
      message: isPair && argument === null ? (got[1] ?? null) : sent,
      offset: outcome === 'ok' ? offset : undefined,
    };
    if (offset !== undefined && outcome !== 'ok') this.unconfirmed.set(send, offset);
    this.of(String(key)).sends.push(send);
  }

  private readPoll(operation: Operation, asked: JsonObject, answered: JsonObject): void {
    const { invoke, complete } = operation;
    for (const key in asked) {
      const messages = Object.hasOwn(answered, key) ? messagesOf(answered[key] ?? null, complete) : none;
      const from = requireInteger(asked[key], 'the offset of a poll', invoke);
      // An empty poll proves nothing, unless it is final.
      if (messages.length > 0 || operation.finalAt !== undefined)
        this.of(key).polls.push({ operation, from, previous: undefined, messages });
    }
    for (const key in answered) {
      const messages = Object.hasOwn(asked, key) ? none : messagesOf(answered[key] ?? null, complete);
      if (messages.length > 0) this.of(key).polls.push({ operation, from: undefined, previous: undefined, messages });
    }
  }

  /** A poll in Jepsen's form. */
  private readNextPoll(operation: Operation, positions: Map<string, Position>, answered: JsonObject): void {
    const rebalanced = this.consumers.rebalancedKeys(operation);
    for (const key of rebalanced) positions.delete(key);
    for (const key in answered) {
      const all = messagesOf(answered[key] ?? null, operation.complete);
      if (all.length === 0) continue;
      if (rebalanced.includes(key)) {
        for (const pair of all) this.of(key).polls.push({ operation, from: undefined, previous: undefined, messages: [pair] });
        continue;
      }
      const poll = { operation, from: positions.get(key)?.from, previous: positions.get(key)?.previous, messages: all };
      this.of(key).polls.push(poll);
      positions.set(key, positionAfter(poll));
    }
    if (operation.finalAt === undefined) return;
    this.finalsWithoutOffsets.push(operation);
    for (const [key, position] of positions)
      if (position.previous?.operation !== operation) this.of(key).polls.push({ operation, ...position, messages: none });
  }

  private readCommit(operation: Operation): void {
    const { argument, invoke, outcome } = operation;
    if (!isJsonObject(argument)) throw badValue('{key: offset} as the argument of commit-offsets', argument, invoke);
    if (outcome === 'fail') return;
    for (const key in argument)
      this.of(key).commits.push({ operation, offset: requireInteger(argument[key], 'a committed offset', invoke) });
  }

  private readListing(operation: Operation): void {
    const { argument, invoke, complete, outcome } = operation;
    // In a history of completions alone, the answer stands for the argument.
    const keys = isJsonObject(argument) && argument === operation.answer ? Object.keys(argument) : argument;
    if (!Array.isArray(keys)) throw badValue('a list of keys as the argument of list-committed-offsets', argument, invoke);
    const answer = (outcome === 'ok' ? operation.answer : null) ?? {};
    if (!isJsonObject(answer)) throw badValue('{key: offset} as the result of list-committed-offsets', answer, complete);
    for (const key of new Set([...keys.map(String), ...Object.keys(answer)])) {
      const listed = (Object.hasOwn(answer, key) ? answer[key] : null) ?? null;
      this.of(key).listings.push({
        operation,
        offset: listed === null ? undefined : requireInteger(listed, 'a committed offset', complete),
      });
    }
  }
}

/** Whether a successful poll returned no message of any key. */
export function isEmptyPoll({ answer, complete }: Operation): boolean {
  const polls = (answer as readonly (readonly Json[])[]).filter(([f]) => f === 'poll');
  return polls.every((step) =>
    Object.values(pollMapOf(step, 'a poll', complete) ?? {}).every((pairs) => messagesOf(pairs, complete).length === 0),
  );
}

/** Whether one poll in Jepsen's form was answered by several. */
function isRepeatedPoll(argument: Json, answer: Json): boolean {
  return Array.isArray(answer) && answer.length > 1 && sameJson(argument, [['poll']]);
}

function hasMessages([, answered]: readonly Json[]): boolean {
  return isJsonObject(answered) && Object.values(answered).every(Array.isArray);
}

function pollMapOf(step: readonly Json[], expected: string, position: number): JsonObject | undefined {
  const map = step[1] ?? undefined;
  if (map !== undefined && !isJsonObject(map)) throw badValue(expected, [step] as Json, position);
  return map;
}

function messagesOf(pairs: Json, position: number): readonly Polled[] {
  if (pairs === null) return none;
  if (!Array.isArray(pairs) || !pairs.every((pair) => Array.isArray(pair) && pair.length === 2))
    throw badValue('a list of [offset, message] for each key of a poll', pairs, position);
  if (pairs.every(([offset]) => Number.isSafeInteger(offset))) return pairs;
  return pairs.map(([offset, message]): Polled => [requireInteger(offset, 'the offset of a message', position), message]);
}
