import {
  type Client,
  type ClientContext,
  type Connection,
  type ErrorMeaning,
  isJsonObject,
  type NodeId,
  type Reply,
} from '../../src/core/index.ts';
import { createKeyValueClient } from '../../src/state-machine/index.ts';
import { GROUP_HEADER } from './node.ts';
import { type Configuration, Ring, ringPosition } from './ring.ts';
import { groupNames, type ShardSettings } from './settings.ts';

export const errors: Readonly<Record<string, ErrorMeaning>> = {
  'wrong-group': { definite: true, retry: true, meaning: 'the group does not own the key in its configuration' },
  'range-moving': { definite: true, retry: true, meaning: 'the group owns the key, but has not received all of its range yet' },
  'several-groups': { definite: true, retry: false, meaning: 'the keys of a transaction are in different groups' },
};

/**
 * The client of the key-value store with a cached map: the ring, and the leader of each group. It begins with the first configuration, and
 * learns newer ones only from refusals.
 */
export function createClient(context: ClientContext, { firstGroupCount, virtualNodes }: ShardSettings): Client {
  let map = { number: 1, ring: new Ring(groupNames(firstGroupCount), virtualNodes) };
  const leaders = new Map<string, NodeId>();
  let position = 0;
  let lastIdentity = '';
  /** The code of the last response, if it is one of `errors`. */
  let refusal: string | undefined;
  const owner = (): string => map.ring.ownerAt(position) ?? '';

  /** Returns whether the reply has brought a newer ring. */
  function learn(reply: Reply): boolean {
    const { error, ring } = reply.ok && isJsonObject(reply.response.body) ? reply.response.body : {};
    refusal = typeof error === 'string' && Object.hasOwn(errors, error) ? error : undefined;
    const told = ring as Configuration | undefined;
    if (told === undefined || told.number <= map.number) return false;
    map = { number: told.number, ring: new Ring(told.groups, told.virtualNodes) };
    return true;
  }

  /** Names the group in each request, and follows a redirect to another group at once. */
  function connect(node: NodeId): Connection {
    const connection = context.connect(node);
    const send: Connection['send'] = (request, done) => {
      const group = owner();
      connection.send({ ...request, headers: { ...request.headers, [GROUP_HEADER]: group } }, (reply) => {
        if (learn(reply) && (refusal === 'wrong-group' || owner() !== group) && connection.open) send(request, done);
        else done(reply);
      });
    };
    return {
      send,
      close: () => connection.close(),
      get open() {
        return connection.open;
      },
    };
  }

  const client = createKeyValueClient({ ...context, connect });
  return {
    ...client,
    attempt(node, operation, identity, done) {
      const isFirst = lastIdentity !== `${identity.session} ${identity.sequence}`;
      lastIdentity = `${identity.session} ${identity.sequence}`;
      position = ringPosition(operation.key ?? '');
      if (operation.readOnly)
        return client.attempt(node, operation, identity, (result) =>
          done(refusal === undefined ? result : { type: 'error', error: refusal }),
        );
      // The harness remembers one leader for all keys. The hint sends it to the leader of this key's group without a request.
      const leader = leaders.get(owner()) ?? node;
      if (isFirst && leader !== node) return done({ type: 'error', error: 'not-leader', hint: leader });
      leaders.delete(owner());
      client.attempt(node, operation, identity, (result) => {
        if (result.type === 'ok') leaders.set(owner(), node);
        done(refusal === undefined ? result : { type: 'error', error: refusal, hint: node });
      });
    },
  };
}
