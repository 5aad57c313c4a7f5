/**
 * Learns from the sockets on the hosts how the nodes reach each other. A dropped packet proves a partition only if it is of their own
 * traffic: a monitor's or the kernel's packets are dropped too, while the nodes may talk past the rules, through translated addresses.
 *
 * A node's connection leads to another node if it dials that node's address, or a port that the engine publishes for it, or if that node
 * has accepted a connection from the same source port. In the last two cases the dialled address is an endpoint of that node, and the
 * hosts that dial it cut it.
 */
import { type Address, addTo, type NodeId } from '../../core/index.ts';
import { type CountedPackets, isLoopback, type Socket } from './host/index.ts';

/** What a host has shown at one time. */
export interface HostView {
  readonly node: NodeId;
  readonly clientPort: number;
  /** Those that belong to the node alone. */
  readonly addresses: readonly string[];
  readonly published: readonly Address[];
  readonly sockets: readonly Socket[];
}

type Connection = Socket & { readonly remote: Address };

interface NodeView extends HostView {
  readonly listening: ReadonlySet<number>;
  readonly dialled: readonly Connection[];
  readonly accepted: readonly Connection[];
}

export class MemberTraffic {
  /** The ports on which nodes accept the connections that come from other nodes' own addresses. */
  readonly #memberPorts = new Set<number>();
  readonly #listeningPorts = new Set<number>();
  readonly #udpPorts = new Set<number>();
  readonly #endpoints = new Map<NodeId, Address[]>();
  /** The nodes that another node is known to dial. */
  readonly #reached = new Set<NodeId>();
  /** The nodes that have accepted a connection on a member port from an address that is no node's. */
  readonly #reachedByOthers = new Set<NodeId>();
  /** A sentence about the first address that a node dials, and that is not known to lead to a node. */
  #unknownDial: string | undefined;

  learn(hosts: readonly HostView[]): void {
    const views = hosts.map(sortSockets);
    for (const view of views) {
      const others = views.filter((other) => other !== view);
      for (const port of view.listening) this.#listeningPorts.add(port);
      for (const socket of view.sockets) if (isUdpOfNode(socket, others)) this.#udpPorts.add(socket.local.port);
      for (const connection of view.dialled) this.#follow(connection, view, others);
    }
    for (const { node, accepted, clientPort } of views) {
      const isOfOthers = ({ local, remote }: Connection): boolean =>
        local.port !== clientPort && this.#memberPorts.has(local.port) && !isLoopback(remote.host) && !isOfNodes(remote.host, views);
      if (accepted.some(isOfOthers)) this.#reachedByOthers.add(node);
    }
  }

  /** Of the packets between the nodes' addresses, those that prove a partition. */
  get counted(): CountedPackets {
    const udpPorts = [...this.#udpPorts];
    if (this.#reached.size > 0 || this.#unknownDial !== undefined)
      return { tcpPorts: [...this.#memberPorts], udpPorts, anyConnection: false };
    // No node dials anything outside its host. Its connections are too short to be seen, or a program beside it makes them.
    return { tcpPorts: [...this.#listeningPorts], udpPorts, anyConnection: true };
  }

  endpointsOf(node: NodeId): readonly Address[] {
    return this.#endpoints.get(node) ?? [];
  }

  /** Whether the nodes seem to dial this one only by a way that no rule cuts, although they dial others directly. */
  isBypassed(node: NodeId): boolean {
    return this.#unknownDial !== undefined && this.#reachedByOthers.has(node) && !this.#reached.has(node);
  }

  /** Whether the nodes dial something, but nothing that is known to lead to a node. */
  get isUntraced(): boolean {
    return this.#unknownDial !== undefined && this.#reached.size === 0;
  }

  /** Like `n1 dials 10.0.0.1:2380, which is no address of a node`. */
  get unknownDial(): string | undefined {
    return this.#unknownDial;
  }

  #follow(connection: Connection, from: NodeView, others: readonly NodeView[]): void {
    const { remote, isOwn } = connection;
    const direct = others.find(({ addresses }) => addresses.includes(remote.host));
    if (direct !== undefined) {
      // Without `pid`, any program may have dialled, so such a connection narrows nothing.
      if (isOwn === true) this.#reach(direct.node, remote.port);
      return;
    }
    const isKnown = (endpoints: readonly Address[]): boolean => endpoints.some((each) => isSameAddress(each, remote));
    if (isLoopback(remote.host) || from.addresses.includes(remote.host) || isKnown(from.published)) return;
    if ([...this.#endpoints.values()].some(isKnown)) return;
    for (const other of others) {
      const otherEnd = other.accepted.find((accepted) => isOtherEnd(accepted, connection, from, other, others));
      if (otherEnd === undefined && !isKnown(other.published)) continue;
      addTo(this.#endpoints, other.node, remote);
      if (isOwn === true) this.#reach(other.node, otherEnd?.local.port);
      return;
    }
    if (isOwn === true) this.#unknownDial ??= `${from.node} dials ${formatAddress(remote)}, which is no address of a node`;
  }

  #reach(node: NodeId, port: number | undefined): void {
    this.#reached.add(node);
    if (port !== undefined) this.#memberPorts.add(port);
  }
}

/** Leaves out the connections that are known to be of other programs. */
function sortSockets(view: HostView): NodeView {
  const tcp = view.sockets.filter(({ protocol }) => protocol === 'tcp');
  const listening = new Set(tcp.filter(({ remote }) => remote === undefined).map(({ local }) => local.port));
  const connections = tcp.filter((socket): socket is Connection => socket.remote !== undefined && socket.isOwn !== false);
  return {
    ...view,
    listening,
    dialled: connections.filter(({ local }) => !listening.has(local.port)),
    accepted: connections.filter(({ local }) => listening.has(local.port)),
  };
}

function isUdpOfNode({ protocol, remote, isOwn }: Socket, others: readonly NodeView[]): boolean {
  return protocol === 'udp' && isOwn !== false && (remote === undefined || isOfNodes(remote.host, others));
}

/**
 * Translation in the kernel keeps the source port. If it has changed the source address, the connection looks like one of a client, so
 * those on the port of clients prove nothing.
 */
function isOtherEnd(accepted: Connection, dialled: Connection, from: NodeView, to: NodeView, others: readonly NodeView[]): boolean {
  const { host, port } = accepted.remote;
  if (port !== dialled.local.port) return false;
  if (from.addresses.includes(host)) return true;
  return accepted.local.port !== to.clientPort && !isLoopback(host) && !isOfNodes(host, others);
}

function isOfNodes(host: string, views: readonly HostView[]): boolean {
  return views.some(({ addresses }) => addresses.includes(host));
}

function isSameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}

function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
