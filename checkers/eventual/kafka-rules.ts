/** The rules for Kafka-style logs, and how proofs cite their operations. */

import type { Poll } from './kafka-consumers.ts';
import type { Send } from './kafka-operations.ts';
import type { Citation } from './model.ts';
import { shown } from './values.ts';

export const kafkaRules = {
  'conflicting-offset': {
    holds: 'All sends and polls agree on the message at an offset.',
    anomaly: 'inconsistent offsets',
    title: 'two messages had the same offset',
    why: 'Consumers see different logs, or one message has overwritten another.',
  },
  'lost-send': {
    holds: 'An acknowledged message is polled if later ones are. It is in the final polls, like every message that was polled before.',
    anomaly: 'lost write',
    title: 'an acknowledged message was lost',
    restsOnSettle: true,
    why: 'The producer was told that the message was stored, and consumers do not get it.',
  },
  'missing-send': {
    holds: 'The final polls of every node return each message that was acknowledged or polled before.',
    anomaly: 'divergence',
    title: 'a message did not reach every node',
    isLiveness: true,
    why: 'After the faults have ended and the nodes have had time to recover, all of them must serve the same log.',
  },
  'duplicate-send': {
    holds: 'A message that was sent once has one offset.',
    anomaly: 'duplicate',
    title: 'a message was stored at two offsets',
    why: 'Consumers would process it twice.',
  },
  'unexpected-poll': {
    holds: 'A poll returns only messages whose send had begun and did not fail, and whose transaction can have committed before.',
    title: 'a poll returned a message that was not sent',
    why: 'The system invented data, or showed a send that it had refused or not yet committed.',
  },
  'poll-skip': {
    holds: 'A poll returns the messages from its offset on without leaving one out.',
    title: 'a poll skipped a message',
    why: 'The consumer continues after the gap, and never processes the message.',
  },
  'nonmonotonic-poll': {
    holds: 'The offsets that a poll returns increase, beginning no lower than its own.',
    anomaly: 'nonmonotonic poll',
    title: 'a poll went backwards',
    why: 'The consumer gets messages again, or out of order.',
  },
  'nonmonotonic-send': {
    holds: 'The sends of one client to one node get increasing offsets.',
    anomaly: 'nonmonotonic send',
    title: 'a later send got a lower offset',
    why: "Consumers see the producer's messages out of order.",
  },
  'committed-offset-ahead': {
    holds: 'A listed offset does not lie beyond the first message that no commit covers, nor beyond the end of the log.',
    title: 'a committed offset was ahead of all commits',
    why: 'A consumer that resumes there skips messages that nobody has processed.',
  },
  'committed-offset-lost': {
    holds: 'In the end, a node lists the offset of the last commit that it acknowledged, or that of a concurrent or later commit, or more.',
    anomaly: 'lost write',
    title: 'a committed offset was lost',
    restsOnSettle: true,
    why: 'A consumer that resumes there processes messages again, although their commit was acknowledged.',
  },
} as const;
export type KafkaRule = keyof typeof kafkaRules;

export function citeSend({ operation, message, offset }: Send): Citation {
  return [operation, `send ${shown(message)}${offset === undefined ? '' : ` = offset ${offset}`}`];
}

const MESSAGES_SHOWN_MAX = 6;

/** `around`: the position of the message that matters, if the poll is too long to be shown whole. */
export function citePoll({ operation, from, previous, messages }: Poll, around = 0): Citation {
  const first = Math.max(0, Math.min(around - MESSAGES_SHOWN_MAX / 2, messages.length - MESSAGES_SHOWN_MAX));
  const end = first + MESSAGES_SHOWN_MAX;
  const pairs = messages.slice(first, end).map(([offset, message]) => `${offset}: ${shown(message)}`);
  const all = [...(first > 0 ? ['…'] : []), ...pairs, ...(end < messages.length ? ['…'] : [])];
  return [operation, `poll${from === undefined || previous !== undefined ? '' : ` from ${from}`} = {${all.join(', ')}}`];
}
