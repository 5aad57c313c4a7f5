import type { Done, Listening, NodeId, NodeLaunch, ResolvedSystem, ServiceNodes } from '../../core/index.ts';
import type { Machines } from './machines.ts';
import type { PortPool } from './ports.ts';
import type { Proxies } from './proxies.ts';

type Addresses = Readonly<Record<NodeId, string>>;

/**
 * Where the nodes listen, and where they dial each other. Nodes of a system that declares its ports dial each other's own addresses. All
 * other nodes get ports from the pool, and dial proxies.
 */
export class NodeAddresses {
  readonly hosts: Addresses;
  readonly #nodes: readonly NodeId[];
  readonly #declared: ServiceNodes['ports'];
  readonly #sidecars: readonly string[];
  readonly #reserved = new Map<NodeId, { ports: Required<Listening>; sidecars: Map<string, number> }>();

  constructor(nodes: readonly NodeId[], system: ResolvedSystem, machines: Machines | undefined) {
    const { ports, sidecars = [] } = system.services[0].nodes;
    this.hosts = Object.fromEntries(nodes.map((node) => [node, machines?.hostOf(node) ?? '127.0.0.1']));
    this.#nodes = nodes;
    this.#declared = ports;
    this.#sidecars = sidecars;
  }

  /** Gives each node a port for clients, one for peers, one for its status, and one for each sidecar. */
  reserve(pool: PortPool, done: Done): void {
    pool.take(this.#nodes.length * (3 + this.#sidecars.length), (error, found) => {
      if (error !== undefined) return done(error);
      const free = [...found];
      const take = (): number => free.pop() ?? 0;
      for (const node of this.#nodes) {
        const { client = take(), peer = take(), status = this.#declared?.client ?? take() } = this.#declared ?? {};
        this.#reserved.set(node, { ports: { client, peer, status }, sidecars: new Map(this.#sidecars.map((name) => [name, take()])) });
      }
      done();
    });
  }

  ports(node: NodeId): Required<Listening> {
    return this.#reserved.get(node)?.ports ?? { client: 0, peer: 0, status: 0 };
  }

  /** The port on which a sidecar of the node listens, or the declared port of this name. */
  namedPort(node: NodeId, name: string): number | undefined {
    return this.#declared?.[name] ?? this.#reserved.get(node)?.sidecars.get(name);
  }

  /** The ports of the node and of its sidecars. */
  allPorts(node: NodeId): number[] {
    return [...Object.values(this.ports(node)), ...this.#sidecars.flatMap((name) => this.namedPort(node, name) ?? [])];
  }

  /** The address at which every node can dial each node, or its sidecar of this name. */
  shared(proxies: Proxies, sidecar?: string): Addresses {
    if (this.#declared === undefined) return proxies.addresses(sidecar);
    return Object.fromEntries(this.#nodes.map((node) => [node, `${this.hosts[node]}:${this.namedPort(node, sidecar ?? 'peer')}`]));
  }

  peers(proxies: Proxies, dialler: NodeId): Addresses {
    if (this.#declared === undefined) return proxies.peers(dialler);
    return Object.fromEntries(Object.entries(this.shared(proxies)).filter(([other]) => other !== dialler));
  }

  sidecars(proxies: Proxies, node: NodeId): NodeLaunch['sidecars'] {
    const describe = (name: string) => ({ port: this.namedPort(node, name) ?? 0, addresses: this.shared(proxies, name) });
    return Object.fromEntries(this.#sidecars.map((name) => [name, describe(name)]));
  }
}
