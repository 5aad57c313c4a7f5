import {
  type Done,
  defined,
  type Listening,
  type NodeId,
  type NodeLaunch,
  type ResolvedSystem,
  type ServiceNodes,
  serviceOf,
} from '../../core/index.ts';
import type { Machines } from './machines.ts';
import type { PortPool } from './ports.ts';
import type { Proxies } from './proxies.ts';

type Addresses = Readonly<Record<NodeId, string>>;

/**
 * Where the nodes listen, and where they dial each other. A node that declares its ports is dialled at its own address. All other nodes get
 * ports from the pool, and are dialled through proxies.
 */
export class NodeAddresses {
  readonly hosts: Addresses;
  readonly #nodes: readonly NodeId[];
  readonly #system: ResolvedSystem;
  readonly #reserved = new Map<NodeId, { ports: Required<Listening>; sidecars: Map<string, number> }>();

  constructor(nodes: readonly NodeId[], system: ResolvedSystem, machines: Machines | undefined) {
    this.hosts = Object.fromEntries(nodes.map((node) => [node, machines?.hostOf(node) ?? '127.0.0.1']));
    this.#nodes = nodes;
    this.#system = system;
  }

  /** Gives each node a port for clients, one for peers, one for its status, and one for each sidecar. */
  reserve(pool: PortPool, done: Done): void {
    const count = this.#nodes.reduce((sum, node) => sum + 3 + (this.#of(node).sidecars?.length ?? 0), 0);
    pool.take(count, (error, found) => {
      if (error !== undefined) return done(error);
      const free = [...found];
      const take = (): number => free.pop() ?? 0;
      for (const node of this.#nodes) {
        const { ports, sidecars = [] } = this.#of(node);
        const { client = take(), peer = take(), status = ports?.client ?? take() } = ports ?? {};
        this.#reserved.set(node, { ports: { client, peer, status }, sidecars: new Map(sidecars.map((name) => [name, take()])) });
      }
      done();
    });
  }

  ports(node: NodeId): Required<Listening> {
    return this.#reserved.get(node)?.ports ?? { client: 0, peer: 0, status: 0 };
  }

  /** The port on which a sidecar of the node listens, or the declared port of this name. */
  namedPort(node: NodeId, name: string): number | undefined {
    return this.#of(node).ports?.[name] ?? this.#reserved.get(node)?.sidecars.get(name);
  }

  /** The ports of the node and of its sidecars. */
  allPorts(node: NodeId): number[] {
    return [...Object.values(this.ports(node)), ...(this.#of(node).sidecars ?? []).flatMap((name) => this.namedPort(node, name) ?? [])];
  }

  /** The address at which every node can dial each node, or its port of this name. */
  shared(proxies: Proxies, port?: string): Addresses {
    return this.#withDeclared(proxies.addresses(port), this.#nodes, port);
  }

  peers(proxies: Proxies, dialler: NodeId, port?: 'client'): Addresses {
    const others = this.#nodes.filter((node) => node !== dialler);
    return this.#withDeclared(proxies.peers(dialler, port), others, port);
  }

  otherPorts(proxies: Proxies, node: NodeId): NodeLaunch['otherPorts'] {
    const clientPeers = this.peers(proxies, node, 'client');
    return { clientPeers, clientAddresses: this.shared(proxies, 'client'), statusAddresses: this.shared(proxies, 'status') };
  }

  sidecars(proxies: Proxies, node: NodeId): NodeLaunch['sidecars'] {
    const describe = (name: string) => ({ port: this.namedPort(node, name) ?? 0, addresses: this.shared(proxies, name) });
    return Object.fromEntries((this.#of(node).sidecars ?? []).map((name) => [name, describe(name)]));
  }

  #withDeclared(proxied: Addresses, nodes: readonly NodeId[], port = 'peer'): Addresses {
    const addressOf = (node: NodeId): string | undefined =>
      this.#of(node).ports === undefined ? proxied[node] : `${this.hosts[node]}:${this.namedPort(node, port) ?? this.ports(node).status}`;
    return defined(Object.fromEntries(nodes.map((node) => [node, addressOf(node)]))) as Addresses;
  }

  #of(node: NodeId): ServiceNodes {
    return serviceOf(this.#system, node).nodes;
  }
}
