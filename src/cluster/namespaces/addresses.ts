/** The addresses of one cluster. Each cluster of a process has its own subnet, because the kernel still tracks the connections of the last one. */
import { type Endpoint, isClient, type NodeId } from '../../core/index.ts';

export const LOOPBACK = '127.0.0.1';
const FIRST_SUBNET = 100;
const SUBNET_COUNT = 100;
/** Nodes have the last bytes below that of the router. */
export const NODES_MAX = 253;
/** Client threads have the upper half of the subnet. */
const FIRST_CLIENT_BYTE = 128;

let clusterCount = 0;

export class Addresses {
  readonly nodes: readonly NodeId[];
  /** The second byte of all addresses. It also names the cluster's interfaces and its table of rules. */
  readonly id: number;

  /** The nodes that have chosen their address. */
  readonly #fixed: ReadonlyMap<NodeId, string>;

  constructor(nodes: readonly NodeId[], fixed: ReadonlyMap<NodeId, string> = new Map()) {
    this.nodes = nodes;
    this.#fixed = fixed;
    const id = (): number => FIRST_SUBNET + (clusterCount % SUBNET_COUNT);
    while ([...fixed.values()].some((address) => address.startsWith(`10.${id()}.`))) clusterCount += 1;
    this.id = id();
    clusterCount += 1;
  }

  /** All that is in the private network. */
  get subnets(): string[] {
    return [`10.${this.id}.0.0/16`, ...this.#fixed.values()];
  }

  /** The harness's own address. */
  get router(): string {
    return `10.${this.id}.0.${NODES_MAX + 1}`;
  }

  get clients(): string {
    return `10.${this.id}.${FIRST_CLIENT_BYTE}.0/17`;
  }

  node(node: NodeId): string {
    return this.#fixed.get(node) ?? `10.${this.id}.0.${this.#numberOf(node)}`;
  }

  /** What is sent to this address arrives at 127.0.0.1 of the node. */
  loopbackOf(node: NodeId): string {
    return `10.${this.id}.1.${this.#numberOf(node)}`;
  }

  /** A proxy dials from this local address, which the router replaces by the node's own. */
  standInFor(node: NodeId): string {
    return `127.${this.id}.0.${this.#numberOf(node)}`;
  }

  /** The router's interface to the node. */
  interfaceOf(node: NodeId): string {
    return `node${this.id}-${this.#numberOf(node)}`;
  }

  client(thread: Endpoint): string {
    const number = Number(thread.slice(1)) + 1;
    return `10.${this.id}.${FIRST_CLIENT_BYTE + Math.floor(number / 256)}.${number % 256}`;
  }

  /** All addresses under which the router sees a node or a client thread. */
  allOf(endpoint: Endpoint): string[] {
    if (this.nodes.includes(endpoint)) return [this.node(endpoint), this.loopbackOf(endpoint)];
    return isClient(endpoint) ? [this.client(endpoint)] : [];
  }

  ownerOf(address: string): Endpoint | undefined {
    const [first, second, third = 0, fourth = 0] = address.split('.').map(Number);
    if (first !== 10 || second !== this.id) return [...this.#fixed].find(([, own]) => own === address)?.[0];
    if (third >= FIRST_CLIENT_BYTE) return `c${(third - FIRST_CLIENT_BYTE) * 256 + fourth - 1}`;
    return third === 0 ? this.nodes[fourth - 1] : undefined;
  }

  #numberOf(node: NodeId): number {
    return this.nodes.indexOf(node) + 1;
  }
}
