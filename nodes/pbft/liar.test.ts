import { describe, expect, it } from 'vitest';
import type { Env, ProtocolNode } from '../../src/runtime/index.ts';
import { LIE_PATH, Liar } from './liar.ts';
import type { Message } from './messages.ts';

/** A liar with `double-votes` around a replica that does nothing, and what it has sent. */
function doubleVoter(node: string) {
  const sent: Message[] = [];
  const ignore = () => undefined;
  const env = {
    node,
    send: (_to: string, message: Message) => sent.push(message),
    signatures: { sign: (text: string) => `${node} ${text}` },
    trace: ignore,
    reply: ignore,
  } as unknown as Env<Message>;
  const liar = new Liar(env, 500, () => ({ message: ignore }) as unknown as ProtocolNode<Message>);
  liar.request(1, { method: 'POST', path: LIE_PATH, body: { begin: 'double-votes' } });
  return { liar, sent };
}

const prepare = (digest: string, slot = 1): Message => ({ type: 'prepare', view: 0, slot, digest, signature: '' });

describe('a replica with double votes', () => {
  it('agrees with each vote of each other replica', () => {
    const { liar, sent } = doubleVoter('n1');
    liar.message('n2', prepare('a'));
    liar.message('n3', prepare('a'));
    liar.message('n3', prepare('b'));
    liar.message('n3', prepare('b', 2));
    expect(sent.map(({ type }) => type)).toEqual(Array.from({ length: 4 }, () => ['prepare', 'commit']).flat());
  });

  it('does not exchange the same vote for ever with another one that lies so', () => {
    const first = doubleVoter('n1');
    const second = doubleVoter('n2');
    first.liar.message('n2', prepare('a'));
    for (let round = 0; round < 3; round += 1) {
      for (const message of first.sent.splice(0)) second.liar.message('n1', message);
      for (const message of second.sent.splice(0)) first.liar.message('n2', message);
    }
    expect(first.sent).toEqual([]);
  });
});
