/** What a cluster does differently for nodes that run an image. Callbacks for other nodes are called at once. */
import { connect } from 'node:net';
import { Deadline, type Done, FaultlineError, getOrInsert, type Ms, type NodeId, serviceOf, type UsedImage } from '../../core/index.ts';
import type { NodeDeath } from '../cluster.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { callBack } from './drive.ts';
import { CONTAINER_FAILED, type PortLink } from './machines.ts';
import type { Proxies } from './proxies.ts';

/** Many images expose ports that they never open, so each pause between two looks is longer by this factor. */
const PORTS_POLL = { firstMs: 100, factor: 1.1 } as const;
/** Others find a port closed for about this long after it has opened. */
const DIAL_AGAIN_MS: Ms = 10;
/** After this time, a first start says for which port it waits. */
const NOTICE_AFTER_MS: Ms = 3000;

export class NodeContainers {
  readonly #parts: ClusterParts;
  readonly #proxies: Proxies;
  /** For each server whose port has not opened yet, the function that ends `refuseUntilOpen`. */
  readonly #refusals = new Map<NodeId, () => void>();
  /** The nodes that have been ready with their present volumes. */
  readonly #initialized = new Set<NodeId>();
  /** The folders of each node that were out of the reach of its last power cut. */
  readonly #unaffected = new Map<NodeId, readonly string[]>();
  /** The declared ports that each node has opened in its first start. */
  readonly #opened = new Map<NodeId, Set<number>>();
  readonly #startPeriods = new Map<NodeId, Deadline>();

  constructor(parts: ClusterParts, proxies: Proxies) {
    this.#parts = parts;
    this.#proxies = proxies;
  }

  /** To be called at each start of a node's program, also by `restart`. */
  beginStartPeriod(node: NodeId, ms: Ms): void {
    const { system, runClock } = this.#parts;
    if (serviceOf(system, node).layout.healthTimeoutMs === undefined) return;
    this.#startPeriods.set(node, new Deadline(runClock, { setting: 'readyTimeout', ms }));
  }

  endStartPeriod(node: NodeId): void {
    this.#startPeriods.delete(node);
  }

  startPeriodOf(node: NodeId): Deadline | undefined {
    return this.#startPeriods.get(node);
  }

  /** A proxy accepts before it dials its target. Entrypoints that wait with `nc -z` would take that for a server that has started. */
  refuseUntilOpen(node: NodeId): void {
    const { system, clock, hosts } = this.#parts;
    const { nodes, layout } = serviceOf(system, node);
    const port = nodes.ports?.client;
    if (layout.life === undefined || port === undefined || !this.isServer(node) || this.#refusals.has(node)) return;
    let cancel: () => void;
    const dial = (): void => {
      const socket = connect({ host: hosts[node], port }, () => this.endRefusal(node));
      cancel = () => socket.destroy();
      socket.once('error', () => {
        const timer = clock.timer(DIAL_AGAIN_MS, dial);
        cancel = () => clock.cancel(timer);
      });
    };
    this.#proxies.setListening(node, port, false);
    this.#refusals.set(node, () => {
      cancel();
      this.#proxies.setListening(node, port, true);
    });
    dial();
  }

  /** To be called when the node is ready, and when it has ended. */
  endRefusal(node: NodeId): void {
    this.#refusals.get(node)?.();
    this.#refusals.delete(node);
  }

  /** To be called at each start of a node. A port that stays closed may be slow or wrong, and only the user knows which. */
  explainWait(node: NodeId): void {
    const { system, runClock, localNodes, machines } = this.#parts;
    const { name, nodes, layout } = serviceOf(system, node);
    const port = nodes.ports?.client;
    if (layout.life?.assumesPort !== true || layout.runs !== 'server' || port === undefined) return;
    runClock.timer(NOTICE_AFTER_MS, () => {
      const localNode = localNodes.get(node);
      if (localNode?.state() !== 'starting' || localNode.boot() > 1 || machines?.openPorts(node).includes(port)) return;
      const advice = `If ${name} serves on another one, give it \`ports\`; if on none, \`worker: true\``;
      process.stderr.write(`faultline: waiting for ${node} to open port ${port}. ${advice}\n`);
    });
  }

  /** Whether the node must listen on its client port. A node that was taken for a worker must, once it has opened that port. */
  isServer(node: NodeId): boolean {
    const { nodes, layout } = serviceOf(this.#parts.system, node);
    const hasOpened = nodes.ports !== undefined && this.#opened.get(node)?.has(nodes.ports.client) === true;
    return layout.runs === 'server' || (layout.life?.assumesPort === true && hasOpened);
  }

  /** The links to ports that neither the image nor the description declares. No proxy carries them, so resets miss them. */
  async undeclaredLinks(protocol: 'tcp' | 'unix'): Promise<PortLink[]> {
    const { system, machines } = this.#parts;
    if (machines === undefined || system.services.every(({ layout }) => layout.life === undefined)) return [];
    const links = await machines.connections(protocol);
    return links.filter(({ to, port }) => {
      const { nodes, layout } = serviceOf(system, to);
      return layout.life !== undefined && !Object.values<number | string>(nodes.ports ?? {}).includes(port);
    });
  }

  /** A port that a running server should have open, but has not. A watcher like nodemon outlives the program that it has started. */
  closedPort(node: NodeId): number | undefined {
    const { nodes, layout } = serviceOf(this.#parts.system, node);
    if (layout.life === undefined || !this.isServer(node) || nodes.ports === undefined) return undefined;
    const open = this.#parts.machines?.openPorts(node);
    const published = layout.life.publishedPorts.filter((port) => this.#opened.get(node)?.has(port));
    return [nodes.ports.client, ...published].find((port) => open?.includes(port) === false);
  }

  /** Syncs the disk of a node that is ready for the first time, because entrypoints fill a new volume without syncs. */
  whenDurable(node: NodeId, done: Done): void {
    const { machines, disks } = this.#parts;
    if (machines?.containerOf(node) === undefined || this.#initialized.has(node)) return done();
    this.#initialized.add(node);
    this.#followPorts(node);
    callBack(disks.sync(node), done);
  }

  /** The port that made the node ready may be that of a side program. So its first start lasts until the last of its ports opens. */
  #followPorts(node: NodeId): void {
    const { system, runClock, localNodes, machines, disks, readyTimeoutMs } = this.#parts;
    const { nodes, layout } = serviceOf(system, node);
    if (layout.life === undefined || layout.runs === 'job' || machines === undefined) return;
    const opened = getOrInsert(this.#opened, node, () => new Set(machines.openPorts(node)));
    const deadline = new Deadline(runClock, { setting: 'readyTimeout', ms: readyTimeoutMs });
    const look = (pauseMs: Ms): void => {
      const awaited = Object.values(nodes.ports ?? {}).filter((port) => port !== undefined && !opened.has(port));
      if (awaited.length === 0 || localNodes.get(node)?.boot() !== 1 || deadline.isExpired()) return;
      const found = machines.openPorts(node).filter((port) => awaited.includes(port));
      for (const port of found) opened.add(port);
      // The run learns from `failure` that the disks have failed.
      if (found.length > 0) disks.sync(node).catch(() => {});
      runClock.timer(pauseMs, () => look(pauseMs * PORTS_POLL.factor));
    };
    look(PORTS_POLL.firstMs);
  }

  /** To be called when a node's data is gone. */
  forget(node: NodeId): void {
    this.#initialized.delete(node);
  }

  /** The error says why a power cut of these nodes would affect no data, and so would only seem to test their recovery. */
  requireData(nodes: readonly NodeId[], done: Done): void {
    const { machines, disks } = this.#parts;
    for (const node of nodes)
      void machines
        ?.containerOf(node)
        ?.unaffected()
        .then((folders) => this.#unaffected.set(node, folders));
    if (nodes.some((node) => machines?.containerOf(node) === undefined)) return done();
    callBack(Promise.all(nodes.map((node) => machines?.containerOf(node)?.whyNoData(disks.heldFile?.(node)))), (error, reasons = []) =>
      done(error ?? (reasons.includes(undefined) ? undefined : new FaultlineError('no-data', [...new Set(reasons)].join('; ')))),
    );
  }

  unaffectedFolders(): ReadonlyMap<NodeId, readonly string[]> {
    return new Map([...this.#unaffected].filter(([, folders]) => folders.length > 0));
  }

  images(): UsedImage[] | undefined {
    const used = new Map<string, UsedImage & { readonly nodes: NodeId[] }>();
    for (const node of this.#parts.nodes) {
      const image = this.#parts.machines?.containerOf(node)?.image;
      if (image !== undefined) getOrInsert(used, JSON.stringify(image), () => ({ ...image, nodes: [] })).nodes.push(node);
    }
    return used.size === 0 ? undefined : [...used.values()];
  }
}

/** The error that breaks the run if this exit is no crash, because the container was not set up. */
export function whyNoCrash({ node, lastLines }: NodeDeath): Error | undefined {
  const ours = lastLines.find((line) => line.startsWith(CONTAINER_FAILED));
  return ours === undefined ? undefined : new FaultlineError('namespaces-failed', `${node}: ${ours}`);
}
