/**
 * The fields of all events. The JSON Schema in docs/ and the messages about malformed events come from here. `readEvent` in trace.ts accepts
 * the same events of a full trace, faster.
 */

import { z } from 'zod';
import type { Json, JsonObject, TraceEvent } from '../../src/core/index.ts';
import type { EventKind } from './declaration.ts';
import { messageTypes } from './trace.ts';

/** What is wrong with the event, beginning with the field. Undefined if nothing is, or if no rule knows the event's name. */
export function problemIn(event: TraceEvent): string | undefined {
  schemas ??= new Map(Object.entries(eventSchemas()));
  const isForeign =
    event.event === 'send' && (event['routed'] === true || (typeof event['type'] === 'string' && !messageTypes.has(event['type'])));
  const schema = isForeign ? undefined : schemas.get(event.event);
  const [issue] = schema?.safeParse(event, { reportInput: true }).error?.issues ?? [];
  if (issue === undefined) return undefined;
  const field = issue.path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${String(step)}`)).join('');
  const got = issue.path.reduce<Json | undefined>((value, step) => (value as JsonObject | undefined)?.[step as string], event);
  return `field "${field.slice(1)}" of "${event.event}": expected ${issue.message}, got ${got === undefined ? 'nothing' : shorten(JSON.stringify(got))}`;
}

/** The JSON Schema of one line of a trace. It lacks the conditions between fields, such as equal lengths. */
export function traceJsonSchema(): JsonObject {
  const convert = (schema: z.ZodType): JsonObject => {
    const { $schema: _, ...converted } = z.toJSONSchema(schema, { io: 'input' });
    return JSON.parse(JSON.stringify(converted, (key, value) => (key === 'maximum' ? undefined : value))) as JsonObject;
  };
  const ordinal = z.int().min(1);
  const envelope = z.object({
    node: z.string(),
    boot: ordinal.describe('1 for the first start of the process, then one more for each start.'),
    seq: ordinal.describe('1 for the first event of a boot, then one more for each event, over all groups.'),
    at: z.number().describe('Milliseconds of a monotonic clock.'),
    event: z.string().describe('Events and messages with other names than those below are ignored.'),
  });
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'An event of a trace that raft-safety checks',
    ...convert(envelope),
    allOf: Object.entries(eventSchemas()).map(([name, schema]) => ({
      if: { properties: { event: { const: name }, ...(name === 'send' && { type: { enum: [...messageTypes] } }) } },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: convert(schema),
    })),
  };
}

const SHOWN_CHARS_MAX = 60;

/** Built on first use: a run of a full trace without a malformed event never needs them. */
let schemas: ReadonlyMap<string, z.ZodType> | undefined;

function shorten(text: string): string {
  return text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text;
}

function eventSchemas(): Record<EventKind, z.ZodType> {
  const { count, index, text, flag, list, object, event, term } = schemaParts();
  const role = z.enum(['follower', 'pre-candidate', 'candidate', 'leader'], 'follower, pre-candidate, candidate or leader');
  const columns = { terms: list(count), hashes: list(text) };
  const isEven = ({ terms, hashes }: { terms: unknown[]; hashes: unknown[] }): boolean => terms.length === hashes.length;
  const uneven = { path: ['hashes'], error: 'as many as "terms"' };
  const snapshot = { term, index, entryTerm: count, hash: text, stateHash: text };
  const record = z.discriminatedUnion(
    'kind',
    [
      object({ kind: z.literal('vote'), term, votedFor: text.nullable() }),
      object({ kind: z.literal('entries'), firstIndex: count, ...columns }).refine(isEven, uneven),
      object({ kind: z.literal('truncate'), fromIndex: count }),
      object({ kind: z.literal('snapshot'), index, term, hash: text }),
      object({ kind: z.literal('reset') }),
    ],
    'the kind vote, entries, truncate, snapshot or reset',
  );
  const messageFields: Readonly<Record<string, z.ZodType>> = {
    'vote-reply': object({ granted: flag }),
    'append-reply': object({ success: flag, matchIndex: count }),
    'snapshot-reply': object({ success: flag, matchIndex: count }),
    'read-index-reply': object({ readIndex: count.nullable() }),
  };
  const byMessage = Object.entries(messageFields).map(([type, fields]) => {
    const { required, properties } = z.toJSONSchema(fields, { io: 'input' });
    // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
    return { if: { properties: { type: { const: type } } }, then: { required, properties } };
  });

  return {
    ...storageEventSchemas(),
    boot: event('The state recovered from disk. terms and hashes list the log after the snapshot.', {
      term,
      votedFor: text.nullable(),
      lastIndex: count,
      lastHash: text,
      ...columns,
      voters: list(text),
      snapshot: object({ index, term, hash: text, stateHash: text }).nullish(),
    })
      .refine(isEven, uneven)
      .refine(({ lastIndex, hashes, snapshot }) => (snapshot ? lastIndex >= snapshot.index + hashes.length : lastIndex === hashes.length), {
        path: ['lastIndex'],
        error: 'the index of the last entry in "hashes"',
      })
      .refine(({ lastHash, hashes, snapshot }) => (hashes.at(-1) ?? snapshot?.hash ?? lastHash) === lastHash, {
        path: ['lastHash'],
        error: 'the hash of the last entry',
      }),
    members: event('The node now counts among these members, which the entry at index decided.', {
      term,
      index: count,
      voters: list(text),
      formerVoters: list(text).nullable(),
      learners: list(text),
    }),
    role: event('The node has this role in this term.', { term, role }),
    lead: event('The node won an election: its voters, if known, and the end of its log.', {
      term,
      votes: list(text).nullable(),
      lastIndex: count,
      lastHash: text,
    }),
    term: event('The node entered a term.', { term }),
    lease: event('The leader answers reads alone for this long.', { term, leaseMs: z.number('a number from 0').min(0, 'a number from 0') }),
    append: event('Entries were appended in memory.', {
      term,
      role,
      firstIndex: index,
      terms: list(count).min(1, 'at least one entry'),
      hashes: list(text),
    }).refine(isEven, uneven),
    truncate: event('The entries from fromIndex on are removed in memory.', { term, fromIndex: count }),
    commit: event('The commit index advances. matches: the indexes that a leader counted, if known.', {
      term,
      role,
      index: count,
      entryTerm: count,
      hash: text,
      matches: z.record(text, count, 'indexes by node').nullable(),
      leader: text.nullable(),
    }),
    apply: event('An entry was applied. effect is false for a duplicate of a request.', {
      term,
      index: count,
      entryTerm: count,
      hash: text,
      session: text.nullable(),
      sequence: count.nullable(),
      effect: flag,
      stateHash: text.nullable(),
    }),
    compact: event('The node made a durable snapshot of its state at index.', snapshot),
    install: event("The node replaced its state by a leader's snapshot.", { ...snapshot, leader: text }),
    'read-begin': event('A read has arrived.', { term, id: text }),
    read: event('A read is answered. readIndex is null if no leader confirmed it.', {
      term,
      role,
      readIndex: count.nullable(),
      appliedIndex: count,
    }),
    reply: event('A write is acknowledged to its client.', { term, index: count, entryTerm: count }),
    persist: event('After an fsync: the records that became durable, in order.', { records: list(record) }),
    send: event('Before a message is sent.', { to: text, type: text, term })
      .loose()
      .superRefine((message, context) => {
        const fields = Object.hasOwn(messageFields, message.type) ? messageFields[message.type] : undefined;
        for (const { path, message: expected } of fields?.safeParse(message).error?.issues ?? [])
          context.addIssue({ code: 'custom', path, message: expected });
      })
      .meta({ description: 'Before a message is sent.', allOf: byMessage }),
  };
}

function storageEventSchemas() {
  const { count, index, text, list, object, event, term } = schemaParts();
  const candidate = z.union([text, z.number(), z.null()], 'a string, a number or null').optional();
  const entries = list(object({ index, term, digest: text }));
  return {
    'store-open': event('First event of each start: what the stores hold. A field that is left out is not known.', {
      term,
      votedFor: candidate,
      entries: entries.refine((all) => steps(all).every((step) => step > 0), 'ascending indexes').nullish(),
      snapshot: object({ index: count, term }).nullish(),
    }),
    'store-term': event('After a term, or a vote in it, is durable.', { term, votedFor: candidate }),
    'store-entries': event('After entries are durable. A different entry at a stored index replaces the log from there on.', {
      entries: entries.refine((all) => steps(all).every((step) => step === 1), 'consecutive indexes').nullable(),
    }),
    'store-delete': event('Before a prefix or a suffix of the log is deleted. toIndex is inclusive.', {
      fromIndex: count,
      toIndex: z.number('a number from 0').min(0, 'a number from 0').nullish(),
    }),
    'store-snapshot': event("Before a snapshot is saved, the node's own or a leader's: its last entry.", { index: count, term }),
    'state-apply': event('After an entry, or a batch that ends in it, is applied.', {
      index,
      term: term.nullish(),
      digest: text.nullish(),
      stateHash: text.nullish(),
    }),
    'state-restore': event('The state machine is replaced by a snapshot.', { index: count.nullish(), stateHash: text.nullish() }),
  };
}

function schemaParts() {
  const count = z.int('a whole number from 0').min(0, 'a whole number from 0');
  const index = z.int('a whole number from 1').min(1, 'a whole number from 1');
  const text = z.string('a string');
  const flag = z.boolean('true or false');
  const list = <Item extends z.ZodType>(item: Item) => z.array(item, 'a list');
  const object = <Shape extends z.ZodRawShape>(shape: Shape) => z.object(shape, 'an object');
  const group = z.union([text, count], 'a string or a whole number').nullish();
  const event = <Shape extends z.ZodRawShape>(description: string, shape: Shape) => object({ ...shape, group }).describe(description);
  const term = count;
  return { count, index, text, flag, list, object, event, term };
}

function steps(entries: readonly { index: number }[]): number[] {
  return entries.slice(1).map(({ index }, at) => index - (entries[at]?.index ?? 0));
}
