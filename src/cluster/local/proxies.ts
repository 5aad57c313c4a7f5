import { connect, type Socket } from 'node:net';
import {
  type Address,
  type Connection,
  type Endpoint,
  FaultlineError,
  forAll,
  formatAddress,
  getOrInsert,
  type Link,
  type Listening,
  type Ms,
  type NodeId,
  type ResolvedSystem,
  type SentFrame,
  serviceOf,
  type ThreadId,
} from '../../core/index.ts';
import {
  type Credentials,
  createClientConnection,
  http1,
  type FaultProxy as LinkProxy,
  type LinkTable,
  type Listener,
  lengthPrefixed,
  openListener,
  openProxy,
  stream,
} from '../../network/index.ts';
import type { DialledPort, ProxyPort } from './machines.ts';
import { type Machines, otherPortNames } from './machines.ts';
import type { PortPool } from './ports.ts';

/** One proxy for each pair that communicates. Those whose addresses nodes get open at the start, the others at their first connection. */
export interface Proxies {
  /** The addresses at which this node must dial every other node, or its client port. They never change while the cluster is open. */
  peers(dialler: NodeId, port?: 'client'): Readonly<Record<NodeId, string>>;
  /** One address for each node, at which every node can dial it, or its sidecar of this name. They never change while the cluster is open. */
  addresses(sidecar?: string): Readonly<Record<NodeId, string>>;
  /** The ports behind `peers` and `addresses`. */
  ports(): ProxyPort[];
  /** The ports at which a node, or a client that opens its own connections, can dial the target now. None if the target is no node. */
  dialledPorts(dialler: Endpoint, target: Endpoint): DialledPort[];
  connect(thread: ThreadId, node: NodeId): Connection;
  /** For a client that opens its own connections, in a protocol that the proxy does not parse. */
  address(thread: ThreadId, node: NodeId, done: (address: Address) => void, dialler?: 'program'): void;
  /** See `Cluster`. */
  wasAskedSince(node: NodeId, sinceMs: Ms): boolean;
  /** For each pair of this node and a peer: the number of refused connections so far, and the reason of the last one. */
  refusals(node: NodeId): readonly Refusals[];
  /** While a node has no process, the addresses at which programs dial it refuse connections. At first no node has one. */
  setRunning(node: NodeId, isRunning: boolean): void;
  /** For a node with declared ports, until the next `setRunning`: whether others can connect to this one. */
  setListening(node: NodeId, port: number, isListening: boolean): void;
  /** Called when a node loses power. Its messages that have not arrived yet never arrive. */
  losePower(node: NodeId): void;
  close(done: () => void): void;
}

export interface Refusals {
  readonly dialler: NodeId;
  readonly target: NodeId;
  readonly count: number;
  readonly reason: string | undefined;
}

interface ProxiesOptions {
  readonly nodes: readonly NodeId[];
  readonly system: ResolvedSystem;
  credentialsOf(node: NodeId): Credentials;
  readonly table: LinkTable;
  readonly portPool: PortPool;
  readonly machines?: Machines | undefined;
  /** For nodes on other hosts. Default: 127.0.0.1. */
  hostOf?(node: NodeId): string | undefined;
  /** Called when bytes of the node for this thread arrive, unless they may have waited for a full buffer. */
  heard(thread: ThreadId, node: NodeId): void;
  /** The current ports of the node. Undefined while it is not ready. */
  ports(node: NodeId): Required<Listening> | undefined;
  /** The port for the node's peers. It is used before the node is ready, because the node may need its peers to become ready. */
  peerPort(node: NodeId): number | undefined;
  /** The port on which a sidecar of the node listens, or the declared port of this name. */
  sidecarPort(node: NodeId, sidecar: string): number | undefined;
  /** Finds the node or client thread that opened a connection to a shared listener. */
  diallerOf(socket: Socket): Endpoint | undefined;
  /** Called with each message that a node has sent, whatever happens to it on the way. Never for a stream. */
  sent(link: Link, frame: SentFrame): void;
  /** Called when a listener fails. The run cannot continue then. */
  failed(error: Error): void;
}

export function openProxies(options: ProxiesOptions, done: (error: Error | undefined, proxies: Proxies) => void): void {
  const { nodes, system, table } = options;
  const listeners = createListeners(options.portPool);
  const clients = createClientProxies(options, listeners);
  /** Nodes dial the proxies of these ports themselves; the others only through a shared listener. */
  const directPorts: readonly (string | undefined)[] = system.services.some(({ layout }) => layout.dialledPorts.includes('client'))
    ? [undefined, 'client']
    : [undefined];
  const sharedListeners: SharedListener[] = [];
  /** The proxies between nodes, by sidecar, dialler and target. */
  const betweenNodes = new Map<string, LinkProxy>();
  /** The connections that wait for one of those to open. */
  const waitingCallers = new Map<string, Socket[]>();

  const proxies: Proxies = {
    peers: (dialler, port) => Object.fromEntries(pairsOf(dialler, port).map(([node, { address }]) => [node, formatAddress(address)])),
    addresses: (sidecar) =>
      Object.fromEntries(
        sharedListeners
          .filter((sharedListener) => sharedListener.sidecar === sidecar)
          .map(({ node, listener }) => [node, formatAddress(listener.address)]),
      ),
    ports: () => [
      ...sharedListeners.map(({ node, sidecar, listener }) => ({ port: listener.address.port, node, name: sidecar })),
      ...nodes.flatMap((dialler) =>
        directPorts.flatMap((name) => pairsOf(dialler, name).map(([node, { address }]) => ({ port: address.port, node, name, dialler }))),
      ),
    ],
    dialledPorts: (dialler, target) => [
      ...dialledSharedPorts(options, sharedListeners, { dialler, target }),
      ...dialledPairPorts(options, betweenNodes, directPorts, { dialler, target }),
      ...clients.dialledPorts(dialler, target),
    ],
    connect: clients.connect,
    address: clients.address,
    wasAskedSince: (node, sinceMs) =>
      listeners.proxies.some((proxy) => proxy.target === node && !nodes.includes(proxy.dialler) && proxy.hasAskedSince(sinceMs)),
    refusals: (node) =>
      listeners.proxies
        .filter(({ dialler, target }) => nodes.includes(dialler) && (dialler === node || target === node))
        .map(({ dialler, target, statistics }) => {
          return { dialler, target, count: statistics.refusedConnections, reason: statistics.lastRefusal };
        }),
    setRunning: listeners.setRunning,
    setListening(target, port, isListening) {
      for (const { node, sidecar = 'peer', listener } of sharedListeners)
        if (node === target && options.sidecarPort(node, sidecar) === port) listener.setRefusing(!isListening);
    },
    losePower(node) {
      for (const proxy of listeners.proxies) proxy.losePower(node);
    },
    close(closed) {
      clients.dropCallers();
      for (const caller of [...waitingCallers.values()].flat()) caller.destroy();
      listeners.close(closed);
    },
  };
  const doors = nodes.flatMap((node): Door[] =>
    [undefined, ...otherPortNames(serviceOf(system, node))].map((sidecar) => ({ node, sidecar })),
  );
  openPeers();

  function pairsOf(dialler: NodeId, port: string | undefined): [NodeId, LinkProxy][] {
    return nodes.flatMap((node) => {
      const proxy = betweenNodes.get(pairKey(port, dialler, node));
      return proxy === undefined || !isToldOf(system, dialler, node) ? [] : [[node, proxy]];
    });
  }

  function openPeers(): void {
    const pairs = doors.flatMap(({ node: target, sidecar }) =>
      nodes.filter((dialler) => isToldOf(system, dialler, target)).map((dialler) => ({ dialler, target, sidecar })),
    );
    let left = pairs.length;
    let failure: Error | undefined;
    if (left === 0) return openSharedListeners(undefined);
    for (const pair of pairs)
      openPair(pair, directPorts.includes(pair.sidecar), (error) => {
        failure ??= error;
        left -= 1;
        if (left === 0) openSharedListeners(failure);
      });
  }

  function openPair({ dialler, target, sidecar }: Pair, isGate: boolean, opened: Opened<LinkProxy>): void {
    const framing = isFramed(options, { dialler, target, sidecar }) ? lengthPrefixed : stream;
    const { describeFrame: describe } = serviceOf(system, target).observation;
    const link = { from: dialler, to: target };
    const sent = (payload: Uint8Array): void => {
      const frame = describe(payload);
      if (frame !== undefined) options.sent(link, frame);
    };
    const peer = { dialler, target, framing, describe, sent };
    const targetAddress = () => dialAddress(options, dialler, target, { sidecar });
    listeners.open({ ...peer, table, targetAddress, onError: options.failed }, isGate, (error, proxy) => {
      if (proxy !== undefined) betweenNodes.set(pairKey(sidecar, dialler, target), proxy);
      opened(error, proxy);
    });
  }

  /** A node may learn the address of a service that it does not need, such as that of a webhook. Its proxy opens when it first dials. */
  function passToPair(caller: Socket, pair: Pair): void {
    const key = pairKey(pair.sidecar, pair.dialler, pair.target);
    const known = betweenNodes.get(key);
    if (known !== undefined) return known.take(caller);
    caller.on('error', () => {});
    if (getOrInsert(waitingCallers, key, () => []).push(caller) > 1) return;
    openPair(pair, false, (error, proxy) => {
      if (error !== undefined) return options.failed(error);
      for (const each of waitingCallers.get(key) ?? []) if (!each.destroyed) proxy?.take(each);
      waitingCallers.delete(key);
    });
  }

  function openSharedListeners(failure: Error | undefined): void {
    let left = doors.length;
    let failed = failure;
    if (left === 0 || failed !== undefined) return void setImmediate(() => done(failed, proxies));
    for (const { node: target, sidecar } of doors) {
      const pass = (caller: Socket): void => {
        const dialler = options.diallerOf(caller);
        if (dialler === target) return passDirectly(caller, dialAddress(options, dialler, target, { sidecar }));
        if (dialler !== undefined && !nodes.includes(dialler)) return clients.pass(caller, dialler, { node: target, sidecar });
        // A connection of a process that is not a node would avoid the faults.
        if (dialler === undefined) caller.resetAndDestroy();
        else passToPair(caller, { dialler, target, sidecar });
      };
      const openOn: OpenOn<Listener> = (port, opened) => openListener({ port, accept: pass, onError: options.failed }, opened);
      listeners.openGate(target, openOn, (error, listener) => {
        if (listener !== undefined) sharedListeners.push({ node: target, sidecar, listener });
        else failed ??= notOpened('the others', target, error);
        left -= 1;
        if (left === 0) done(failed, proxies);
      });
    }
  }
}

function dialledSharedPorts(options: ProxiesOptions, listeners: readonly SharedListener[], ends: Ends): DialledPort[] {
  const ofTarget = listeners.filter(({ node }) => node === ends.target);
  return ofTarget.map(({ sidecar, listener }) => ({
    port: listener.address.port,
    isShared: true,
    isFramed: isFramed(options, { ...ends, sidecar }),
  }));
}

function dialledPairPorts(
  options: ProxiesOptions,
  betweenNodes: ReadonlyMap<string, LinkProxy>,
  names: readonly Door['sidecar'][],
  ends: Ends,
): DialledPort[] {
  return names.flatMap((sidecar) => {
    const port = betweenNodes.get(pairKey(sidecar, ends.dialler, ends.target))?.address.port;
    return port === undefined ? [] : { port, isShared: false, isFramed: isFramed(options, { ...ends, sidecar }) };
  });
}

/** Other protocols are a stream: if their bytes were read as frames, the proxy could wait forever for the rest of a frame. */
function isFramed({ nodes, system, credentialsOf }: ProxiesOptions, { dialler, target, sidecar }: Pair): boolean {
  const service = serviceOf(system, target);
  const isOfPeers = sidecar === undefined && nodes.includes(dialler) && service === serviceOf(system, dialler);
  return isOfPeers && service.nodes.framed === true && credentialsOf(target).ca === undefined;
}

/** A node gets addresses of its own for the others of its service, the nodes of the services that it needs, and those that it can know by a host name. */
function isToldOf(system: ResolvedSystem, dialler: NodeId, target: NodeId): boolean {
  const from = serviceOf(system, dialler);
  const to = serviceOf(system, target);
  return dialler !== target && (from === to || to.nodes.aliases !== undefined || from.layout.needs.includes(to.name));
}

/** The proxies of client threads. Each opens when it is first needed. */
function createClientProxies(options: ProxiesOptions, listeners: ReturnType<typeof createListeners>) {
  const { credentialsOf, table, machines } = options;
  const isEncrypted = (node: NodeId): boolean => credentialsOf(node).ca !== undefined;
  const clientProxies = new Map<string, PendingConnection>();
  /** Connections of clients that wait at a shared listener until their proxy is open. */
  const callers = new Set<Socket>();

  return { connect: connectTo, address, dialledPorts, pass, dropCallers };

  function connectTo(thread: ThreadId, node: NodeId): Connection {
    const credentials = credentialsOf(node);
    const direct = machines?.clientAddress(node, 'connect');
    if (direct === undefined) return connectWhenOpen(clientProxyOf(thread, node, 'connect'), credentials);
    // A node's own address differs from run to run, so its certificate names its host.
    const host = isEncrypted(node) && direct.host !== LOOPBACK ? node : direct.host;
    return createClientConnection({ address: { ...direct, host }, refused: () => false }, credentials);
  }

  function address(thread: ThreadId, node: NodeId, done: (address: Address) => void, dialler?: 'program'): void {
    // The router cannot tell for which thread a program dials, so a program needs the proxy whenever `connect` does.
    const direct = machines?.clientAddress(node, dialler === 'program' ? 'connect' : 'address');
    if (direct !== undefined) return void setImmediate(done, direct);
    const state = clientProxyOf(thread, node, 'address');
    const answer = (): void => {
      if (state.proxy !== undefined) done(state.proxy.address);
    };
    if (state.proxy === undefined) state.waiting.push(answer);
    else setImmediate(answer);
  }

  /** Without the proxy of `connect`: our own connections have no connect timeout, and would only resume later after a cut. */
  function dialledPorts(thread: ThreadId, node: NodeId): DialledPort[] {
    const port = clientProxies.get(clientKey(thread, node, 'address'))?.proxy?.address.port;
    return port === undefined ? [] : [{ port, isShared: false, isFramed: false }];
  }

  function pass(caller: Socket, thread: ThreadId, door: Door): void {
    const state = clientProxyOf(thread, door.node, 'address', door);
    if (state.proxy !== undefined) return state.proxy.take(caller);
    caller.on('error', () => {});
    callers.add(caller);
    state.waiting.push(() => {
      if (callers.delete(caller) && !caller.destroyed) state.proxy?.take(caller);
    });
  }

  function dropCallers(): void {
    for (const caller of callers) caller.destroy();
  }

  /** `door`: where the proxy leads, if not to the node's client port. */
  function clientProxyOf(thread: ThreadId, node: NodeId, use: ClientUse, door?: Door): PendingConnection {
    const key = clientKey(thread, node, use, door);
    const known = clientProxies.get(key);
    if (known !== undefined) return known;
    const state: PendingConnection = { proxy: undefined, waiting: [] };
    clientProxies.set(key, state);
    const targetAddress = () => dialAddress(options, thread, node, door);
    const framing = use === 'connect' && !isEncrypted(node) ? http1 : stream;
    const heard = (): void => {
      // A driver that dials the nodes itself also hears from them in the background.
      if (door === undefined && state.proxy?.statistics.stalls === 0) options.heard(thread, node);
    };
    // Our own connections ask the proxy whether a reset was a refusal.
    const link = { dialler: thread, target: node, framing, table, targetAddress, heard, onError: options.failed };
    listeners.open(link, use === 'address', (error, proxy) => {
      if (error !== undefined) return options.failed(error);
      state.proxy = proxy;
      machines?.proxyOpened();
      for (const ready of state.waiting.splice(0)) ready();
    });
    return state;
  }
}

/** Opens and closes everything that listens. `close` also closes what opens after it is called, and such an opening never calls back. */
function createListeners(portPool: PortPool) {
  const proxies: LinkProxy[] = [];
  const opened: Gate[] = [];
  /** The listeners that refuse connections while their node has no process. */
  const gates: { readonly node: NodeId; readonly listener: Gate }[] = [];
  const running = new Set<NodeId>();
  let opening = 0;
  let closing: (() => void) | undefined;

  return {
    proxies,
    openGate,
    open(what: Parameters<typeof openProxy>[0], isGate: boolean, then: Opened<LinkProxy>): void {
      const conclude: Opened<LinkProxy> = (cause, proxy) => {
        if (proxy !== undefined) proxies.push(proxy);
        then(cause === undefined ? undefined : notOpened(what.dialler, what.target, cause), proxy);
      };
      if (isGate) openGate(what.target, (port, done) => openProxy({ ...what, port }, done), conclude);
      else openProxy(what, counted(conclude));
    },
    setRunning(node: NodeId, isRunning: boolean): void {
      if (isRunning) running.add(node);
      else running.delete(node);
      for (const gate of gates) if (gate.node === node) gate.listener.setRefusing(!isRunning);
    },
    close(closed: () => void): void {
      closing = closed;
      closeAll();
    },
  };

  /** Opens a listener that is unbound while its node has no process. Its port is reserved, so nobody else takes it meanwhile. */
  function openGate<T extends Gate>(node: NodeId, openOn: OpenOn<T>, then: Opened<T>): void {
    const done = counted(then);
    portPool.take(1, (none, [port]) => {
      if (port === undefined) return done(none);
      openOn(port, (error, listener) => {
        if (listener !== undefined) gates.push({ node, listener });
        listener?.setRefusing(!running.has(node));
        done(error, listener);
      });
    });
  }

  function counted<T extends Gate>(then: Opened<T>): Opened<T> {
    opening += 1;
    return (error, listener) => {
      opening -= 1;
      if (listener !== undefined) opened.push(listener);
      if (closing === undefined) then(error, listener);
      else closeAll();
    };
  }

  function closeAll(): void {
    if (opening === 0) forAll(opened.splice(0), (listener, closed) => listener.close(closed), closing ?? (() => {}));
  }
}

/** Where a proxy dials the port behind a door, on behalf of `dialler`. Without a door: the node's client port. */
function dialAddress(options: ProxiesOptions, dialler: Endpoint, node: NodeId, door?: Pick<Door, 'sidecar'>): Address | undefined {
  const { ports, peerPort, sidecarPort, machines } = options;
  const port = door === undefined ? ports(node)?.client : door.sidecar === undefined ? peerPort(node) : sidecarPort(node, door.sidecar);
  return port === undefined ? undefined : (machines?.route(dialler, node, port) ?? { host: options.hostOf?.(node) ?? LOOPBACK, port });
}

type Gate = Pick<Listener, 'setRefusing' | 'close'>;

/** What others dial: the port of each node for its peers, and those of its sidecars. Further declared ports count as sidecars. */
interface Door {
  readonly node: NodeId;
  readonly sidecar: string | undefined;
}

interface Pair extends Pick<Door, 'sidecar'> {
  readonly dialler: NodeId;
  readonly target: NodeId;
}

type Ends = Pick<Pair, 'dialler' | 'target'>;

function pairKey(sidecar: string | undefined, dialler: NodeId, target: NodeId): string {
  return `${sidecar ?? ''}/${dialler}>${target}`;
}

function clientKey(thread: ThreadId, node: NodeId, use: ClientUse, door?: Door): string {
  return `${thread}>${node} ${use}${door === undefined ? '' : `/${door.sidecar ?? ''}`}`;
}

type Opened<T> = (error: Error | undefined, opened?: T) => void;
type OpenOn<T> = (port: number, done: Opened<T>) => void;

/** How a client reaches a node: with a connection of ours, or by dialling an address itself. */
type ClientUse = 'connect' | 'address';

/** The listener at the address that all nodes know of one node. */
interface SharedListener extends Door {
  readonly listener: Listener;
}

/** A node that dials itself: no fault affects that. */
function passDirectly(caller: Socket, address: Address | undefined): void {
  caller.on('error', () => caller.destroy());
  if (address === undefined) return void caller.resetAndDestroy();
  const target = connect({ ...address, noDelay: true });
  target.on('error', () => caller.resetAndDestroy());
  target.on('close', () => caller.destroy());
  caller.on('close', () => target.destroy());
  caller.pipe(target).pipe(caller);
}

const LOOPBACK = '127.0.0.1';

function notOpened(dialler: string, target: string, cause: Error | undefined): FaultlineError {
  const message = `The proxy from ${dialler} to ${target} must listen on a port of ${LOOPBACK}; got: ${cause?.message}.`;
  return new FaultlineError('proxy-not-opened', `${message} Too many open files? Raise the limit with ulimit -n.`, { cause });
}

/** A client's proxy, which may still be opening. */
interface PendingConnection {
  proxy: LinkProxy | undefined;
  /** Called once the proxy is open. */
  readonly waiting: (() => void)[];
}

/** A connection that can be used at once. Requests that are sent before the proxy is open wait until it is. */
function connectWhenOpen(state: PendingConnection, credentials: Credentials): Connection {
  let connection: Connection | undefined = state.proxy === undefined ? undefined : createClientConnection(state.proxy, credentials);
  let closed = false;
  return {
    send(request, done) {
      if (connection !== undefined) return connection.send(request, done);
      state.waiting.push(() => {
        if (closed || state.proxy === undefined) return;
        connection ??= createClientConnection(state.proxy, credentials);
        connection.send(request, done);
      });
    },
    close() {
      closed = true;
      connection?.close();
    },
    get open() {
      return !closed && (connection?.open ?? true);
    },
  };
}
