/** Faults that concern the bytes and packets of a TCP connection, whatever messages it carries. */
import { affectsService, type FaultDescription, type FaultFamily, type LinkFault, soft } from './description.ts';
import { links } from './messages.ts';

const connections: FaultFamily = {
  title: 'Split and silent connections',
  about: {
    property: 'A program reads a message in any number of parts, and replaces a connection that has gone silent.',
    broken: 'A wrong or lost value, or a service that hangs although a new connection would work.',
    proof: '`affected` counts the chunks that were split, or the connections that went silent plus their dropped packets.',
    cannotSee:
      'A reader that is busy for a few milliseconds gets both parts at once. TLS hides a split from the program. A `blackhole` affects only TCP between nodes.',
    from: "Toxiproxy's slicer, and firewalls and NAT gateways that forget a connection.",
  },
};

export const fragment: FaultDescription<LinkFault<'fragment'>> = {
  family: connections,
  does: 'delivers chunks of bytes in two parts, a few milliseconds apart',
  onlyWhere: 'on streams, not between nodes that exchange whole messages',
  goals: [affectsService('split messages', 'has split messages')],
  fields: links,
  needsStream: true,
  drawn: {
    fragment: {
      ...soft('delivers chunks of bytes between nodes in two parts', () => ({ kind: 'fragment', from: 'nodes', to: 'nodes' })),
      isOnRequest: true,
    },
  },
};

/** With their default settings, most drivers hang after this fault. So only a user who names it gets it. */
export const blackhole: FaultDescription<LinkFault<'blackhole'>> = {
  family: connections,
  does: 'drops every packet of the open connections, in both directions and for good, while new connections work; only in the world namespaces',
  onlyWhere: 'in `namespaces`',
  goals: [affectsService('blackholes', 'has silent connections'), { of: 'recovery' }],
  fields: links,
  stallsConnections: true,
  silencesConnections: true,
  picksConnections: true,
  drawn: {
    blackhole: {
      ...soft('silences the open connections of one node for good; only in the world namespaces', () => ({
        kind: 'blackhole',
        from: 'one',
        to: 'nodes',
      })),
      isOnRequest: true,
    },
  },
};
