/**
 * What a world adds if it gives each node a machine of its own: an address, and a place where its processes run. Without it, all nodes
 * share the harness's loopback interface, and all their traffic passes the proxies.
 */
import type { Socket } from 'node:net';
import type {
  Address,
  Done,
  Endpoint,
  Link,
  Listening,
  NodeCommand,
  NodeId,
  ProgramCommand,
  ResolvedService,
  ResolvedSystem,
  ThreadId,
  UsedImage,
} from '../../core/index.ts';
import type { LinkTable } from '../../network/index.ts';
import type { Cluster } from '../cluster.ts';
import type { NodeUser } from './node-user.ts';
import type { PortPool } from './ports.ts';

/** A link, with the port or the Unix socket that `from` has dialled. */
export type PortLink = Link & { readonly port: number | string };

export interface Machines {
  /** Builds the network. Called once, when the proxies are open and before any node starts. */
  connect(wiring: Wiring, done: Done): void;
  /** Called when the proxy of a client thread has opened, before the thread learns its address. */
  proxyOpened(): void;
  /** The address on which the node's programs listen, and at which the harness dials them. */
  hostOf(node: NodeId): string;
  /** How a proxy dials a port of the node on behalf of `dialler`. */
  route(dialler: Endpoint, node: NodeId, port: number): Address;
  /** Finds the node or client thread that opened this connection to a shared listener. */
  diallerOf(socket: Socket): Endpoint | undefined;
  /** Called when the ports of a node's process are known. Calls back when they can be dialled. */
  listens(node: NodeId, ports: Required<Listening>, done: () => void): void;
  /** The address at which clients dial the node; undefined if each must dial its proxy. `use`: see `ClientContext`. */
  clientAddress(node: NodeId, use: 'connect' | 'address'): Address | undefined;
  readonly client: NonNullable<Cluster['client']>;
  /** Keeps the node's machine running until `release` is called. When nobody holds it any more, all its processes end. */
  hold(node: NodeId, command: NodeCommand, done: (error: Error | undefined, release?: () => void) => void): void;
  /**
   * The command that runs this one on the node's machine, as the nodes' user. The caller must hold the machine for it. The variables of
   * a command with an image are in the result, under other names.
   */
  wrap(node: NodeId, command: NodeCommand): ProgramCommand;
  /** What the node's latest command with an image runs in. */
  containerOf(node: NodeId): Container | undefined;
  /** Returns a path by which the harness and the nodes, and nobody else, can still open this temporary file once it is deleted. */
  readonly expose: (file: string) => string;
  /** Whether a command has started this process on the node's machine, directly or not. */
  runs(node: NodeId, pid: number): boolean;
  /** The TCP ports on which the node's programs listen. */
  openPorts(node: NodeId): number[];
  /** The connections between nodes that are open, or for TCP were closed in the last minute, if their port is still open. */
  connections(protocol: 'tcp' | 'unix'): Promise<PortLink[]>;
  /** Called when a power cut has ended the node's processes. Its machine gets a new boot id. */
  lostPower(node: NodeId): void;
  close(done: () => void): void;
}

export interface Container {
  readonly image: Omit<UsedImage, 'nodes'>;
  readonly stopSignal: string | undefined;
  /** The command that runs this one beside the node's program, with its variables. Undefined while the node's machine does not run. */
  exec(command: ProgramCommand): ProgramCommand | undefined;
  /** Why a power cut would affect none of its data; undefined if it would. `heldFile`: the file of an operation that its disk holds. */
  whyNoData(heldFile: string | undefined): Promise<string | undefined>;
  /** The folders beside its disk to which it has written what may be meant to last. */
  unaffected(): Promise<string[]>;
  /** The time limit of its health check, if it has one. */
  readonly healthTimeoutMs?: number | undefined;
}

/** Begins the last line of a container that could not be set up. That is no failure of the node. */
export const CONTAINER_FAILED = 'faultline could not set up the container';

export interface MachinesOptions {
  readonly nodes: readonly NodeId[];
  readonly system: ResolvedSystem;
  readonly table: LinkTable;
  userOf(node: NodeId): NodeUser | undefined;
  /** A temporary folder of the run. */
  readonly folder: string;
  /** Another one, which is never on a disk of a node. */
  readonly scratch: string;
  dataFolderOf(node: NodeId): string;
  /** Where the node's programs write their assertions. */
  assertionsFolderOf(node: NodeId): string;
  /** See `ClusterObserver`. */
  dialled?(thread: ThreadId, node: NodeId): void;
  /** Called when the network or a machine fails. The run cannot continue then. */
  failed(error: Error): void;
}

export interface Wiring {
  readonly proxyPorts: readonly ProxyPort[];
  /** See `Proxies`. */
  dialledPorts(dialler: Endpoint, target: Endpoint): readonly DialledPort[];
  /** The ports that are reserved for the node and its sidecars. */
  reserved(node: NodeId): readonly number[];
  /** The port of the node that has this name in `ProxyPort`. */
  portOf(node: NodeId, name: string): number | undefined;
  readonly portPool: PortPool;
}

/** A port of the harness's loopback interface that leads to a port of a node. */
export interface ProxyPort {
  readonly port: number;
  readonly node: NodeId;
  /** A sidecar, or a port that the system declares. Undefined for the node's peer port. */
  readonly name: string | undefined;
  /** The only node that dials it. Absent for a shared listener, which everybody dials. */
  readonly dialler?: NodeId;
}

/** A port of the harness's loopback interface at which the connections of one dialler to one node arrive. */
export interface DialledPort {
  readonly port: number;
  /** Whether others dial it too, so that only the source address shows the dialler. */
  readonly isShared: boolean;
  /** Whether its connections carry frames, which still pass in one direction while the other is cut. */
  readonly isFramed: boolean;
}

/**
 * The names of the ports that get proxies besides the peer port: those of sidecars, and the declared ones, each port once. A node that
 * declares none gets them for each other port at which it may be dialled.
 */
export function otherPortNames({ nodes: { ports, sidecars = [] }, layout }: ResolvedService): string[] {
  const seen = new Set([ports?.peer, ...sidecars.map((name) => ports?.[name])]);
  const declared = Object.entries(ports ?? {}).filter(([, port]) => port !== undefined && !seen.has(port) && seen.add(port));
  const dialled = ports === undefined ? layout.dialledPorts.filter((name) => name !== 'peer') : [];
  return [...sidecars, ...declared.map(([name]) => name), ...dialled];
}
