import { drawInteger, drawUnit } from '../random.ts';
import type { Ms } from '../time.ts';
import { affectsService, type FaultDescription, type FaultFamily, hard, type LinkFault, soft } from './description.ts';

export const messages: FaultFamily = {
  title: 'Messages and connections',
  about: {
    property: 'The system is safe on any network, and serves again once the network works.',
    broken: 'Two leaders, a write applied twice, or a stall after the heal.',
    proof:
      'The links count the messages that they affected. One affected link is enough: other links may have had no messages. A `reset` lists under `broken` who had dialled whom, and on how many connections a request was open or a reply lost.',
    cannotSee:
      "Errors in the kernel's TCP stack. Messages are changed only if Faultline knows the framing. HTTP/1 matches responses to requests by their order. So a lost request or response silences the rest of its connection (if the whole link is cut, the connection stalls and loses nothing), and `reorder` and `corrupt` do not apply to it. For `loses` of a `reset`, a request is any chunk of bytes from the side that dialled, and its reply the first bytes that come back, whatever they mean. Nodes on standard streams, and simulated nodes over `Env`, have no connections: `loses` is refused, and `orderly` changes nothing.",
    from: "Jepsen's packet faults. There the kernel causes them below TCP, so a program only notices latency, as with `packet-loss`; here `drop`, `duplicate` and `reorder` act on complete messages of a protocol.",
  },
};

export const links = {
  from: { holds: 'links' },
  to: { holds: 'links' },
  bothWays: { holds: 'flag', optional: true, about: 'Also affects the links from `to` to `from`; `between: [a, b]` sets all three' },
} as const;
export const match = { holds: 'match', optional: true } as const;
const probability = { holds: 'share', optional: true, about: 'Share of the messages, 0 to 1; default all' } as const;

const betweenNodes = { from: 'nodes', to: 'nodes' } as const;

export const delay: FaultDescription<LinkFault<'delay'>> = {
  family: messages,
  does: 'delays each message by a latency, plus up to a jitter',
  goals: [affectsService('delays', 'has delayed messages')],
  fields: {
    ...links,
    match,
    latencyMs: { holds: 'duration', about: 'The delay of each message' },
    jitterMs: { holds: 'duration', optional: true, about: 'Maximum additional delay' },
  },
  drawn: {
    delay: soft('delays the messages between nodes, with jitter', (seed, id) => ({
      kind: 'delay',
      ...betweenNodes,
      latencyMs: drawInteger(20, 120, seed, 'latency', id),
      jitterMs: drawInteger(20, 100, seed, 'jitter', id),
    })),
    'slow-clients': soft('delays the requests of clients, so that some arrive after the client has given up', (seed, id) => ({
      kind: 'delay',
      from: 'clients',
      to: 'nodes',
      latencyMs: drawInteger(0, 300, seed, 'latency', id),
      jitterMs: drawInteger(100, 2000, seed, 'jitter', id),
    })),
  },
  detail: ({ latencyMs }) => ` ${latencyMs} ms`,
};

export const drop: FaultDescription<LinkFault<'drop'>> = {
  family: messages,
  does: 'drops all messages, or a share of them',
  goals: [affectsService('lost messages', 'loses messages')],
  fields: {
    ...links,
    match,
    probability,
    packets: { holds: 'flag', optional: true, about: 'Drops TCP and UDP packets instead of messages; only in the world namespaces' },
  },
  detail: ({ packets, probability = 1 }) => (packets === true ? ` ${Math.round(100 * probability)} % of the packets` : ''),
  drawn: {
    drop: soft('drops a share of the messages between nodes', (seed, id) => ({
      kind: 'drop',
      ...betweenNodes,
      probability: drawShare(0.1, 0.4, seed, id),
    })),
    'lost-answers': soft('drops a share of the answers to clients, which may repeat their requests', (seed, id) => ({
      kind: 'drop',
      from: 'nodes',
      to: 'clients',
      match: { type: 'response' },
      probability: drawShare(0.1, 0.4, seed, id),
    })),
    'packet-loss': {
      ...soft('drops a share of the packets between nodes, of any TCP or UDP program; only in the world namespaces', (seed, id) => ({
        kind: 'drop',
        ...betweenNodes,
        probability: drawShare(0.05, 0.3, seed, id),
        packets: true,
      })),
      isOnRequest: true,
    },
  },
};

export const duplicate: FaultDescription<LinkFault<'duplicate'>> = {
  family: messages,
  does: 'delivers messages twice',
  goals: [affectsService('duplicates', 'has duplicate messages')],
  fields: { ...links, match, probability },
  drawn: {
    duplicate: soft('delivers a share of the messages between nodes twice', (seed, id) => ({
      kind: 'duplicate',
      ...betweenNodes,
      probability: drawShare(0.2, 0.6, seed, id),
    })),
  },
};

export const reorder: FaultDescription<LinkFault<'reorder'>> = {
  family: messages,
  does: 'delivers messages after others that were sent up to the given time later',
  goals: [affectsService('reordering', 'has reordered messages')],
  fields: {
    ...links,
    match,
    probability,
    withinMs: { holds: 'duration', about: 'Messages that are sent up to this much later may arrive first' },
  },
  drawn: {
    reorder: soft('reorders a share of the messages between nodes', (seed, id) => ({
      kind: 'reorder',
      ...betweenNodes,
      probability: drawShare(0.2, 0.5, seed, id),
      withinMs: drawInteger(30, 150, seed, 'within', id),
    })),
  },
};

export const corrupt: FaultDescription<LinkFault<'corrupt'>> = {
  family: messages,
  does: "changes a byte in messages; messages of Faultline's nodes have a checksum, so the receiver drops the changed ones",
  goals: [affectsService('corrupt messages', 'has corrupt messages')],
  fields: { ...links, match, probability },
  drawn: {
    corrupt: soft('changes a byte in a share of the messages between nodes', (seed, id) => ({
      kind: 'corrupt',
      ...betweenNodes,
      probability: drawShare(0.05, 0.2, seed, id),
    })),
  },
};

export const hold: FaultDescription<LinkFault<'hold'>> = {
  family: messages,
  does: 'holds messages, and delivers them when the fault ends',
  goals: [affectsService('held messages', 'has held messages')],
  fields: {
    ...links,
    match,
    count: {
      holds: 'count',
      optional: true,
      about: 'Maximum number of held messages on each link; a held piece of a stream stalls only its own connection',
    },
    distinct: {
      holds: 'flag',
      optional: true,
      about: 'Holds only the first message of each length, so that the connections of a pool stall at different statements',
    },
  },
  isolates: true,
  stallsConnections: true,
  drawn: {
    hold: hard('holds all messages from one node to the others, and delivers them when the fault ends', 2, () => ({
      kind: 'hold',
      from: 'one',
      to: 'nodes',
    })),
  },
  aimAt: (spec, target) => ({ ...spec, from: target }),
};

const resetOfAll: LinkFault<'reset'> = { kind: 'reset', ...betweenNodes };
const resetOfOne: LinkFault<'reset'> = { kind: 'reset', from: 'one', to: 'nodes' };

export const reset: FaultDescription<LinkFault<'reset'> & { readonly holdMs?: Ms }> = {
  family: messages,
  does: 'breaks the connections once, or the one that carries the next request or reply',
  goals: [
    {
      of: 'link',
      test: 'resets (RST)',
      event: 'is broken with RST while a request is open',
      rule: { kind: 'reset', loses: 'request' },
      isMetBy: ({ orderly }, { requestsOpen }) => orderly !== true && requestsOpen > 0,
    },
    {
      of: 'link',
      test: 'closes (FIN)',
      event: 'is closed with FIN while a request is open',
      rule: { kind: 'reset', loses: 'request', orderly: true },
      isMetBy: ({ orderly }, { requestsOpen }) => orderly === true && requestsOpen > 0,
    },
    {
      of: 'link',
      test: 'lost replies',
      event: 'is broken so that only the reply is lost',
      rule: { kind: 'reset', loses: 'reply' },
      isMetBy: (_, { repliesLost }) => repliesLost > 0,
    },
    { of: 'recovery' },
  ],
  fields: {
    ...links,
    orderly: { holds: 'flag', optional: true, about: 'Both sides get FIN instead of RST, as when a pooler or a load balancer closes' },
    loses: {
      holds: 'choice',
      among: ['request', 'reply'],
      optional: true,
      about: 'Waits while the step lasts, and breaks only the connection on which this arrives, without delivering it',
    },
    keeps: {
      holds: 'share',
      optional: true,
      about:
        'With `loses: reply`: this share of the chunk still arrives, so the reply ends in its middle. Later chunks, and those sent unasked, then count as replies too',
    },
    skip: {
      holds: 'count or zero',
      optional: true,
      about: 'With `loses`: this many requests or replies pass before each loss; default 0',
    },
    count: { holds: 'count', optional: true, about: 'With `loses`: maximum number of losses on each link; default 1' },
    holdMs: { holds: 'duration', optional: true, about: 'First holds what `from` sends for this long, so that the reset loses it' },
  },
  detail({ orderly, holdMs, loses, keeps }) {
    const ending = orderly === true ? ' with FIN' : '';
    if (keeps !== undefined) return `${ending} in the middle of a reply`;
    const lost = loses !== undefined ? ` losing a ${loses}` : holdMs === undefined ? '' : ' losing replies';
    return `${ending}${lost}`;
  },
  isInstant: true,
  picksConnections: true,
  drawn: {
    reset: {
      ...soft('breaks the connections between nodes once; on real processes, half of the times with FIN', () => resetOfAll),
      drawReal: (seed, id) => withEitherEnding(resetOfAll, seed, id),
    },
    resets: {
      ...hard('breaks the connections of one node after the other, every few heartbeats; with FIN like `reset`', 2, () => resetOfOne),
      drawReal: (seed, id) => withEitherEnding(resetOfOne, seed, id),
      isBurst: true,
    },
  },
};

/** Drivers treat the two endings differently: lib/pq repeats a statement after FIN, but not after RST. */
function withEitherEnding(spec: LinkFault<'reset'>, seed: number, id: string): LinkFault<'reset'> {
  return drawUnit(seed, 'orderly', id) < 0.5 ? { ...spec, orderly: true } : spec;
}

function drawShare(from: number, to: number, seed: number, id: string): number {
  return Math.round((from + (to - from) * drawUnit(seed, 'share', id)) * 100) / 100;
}
