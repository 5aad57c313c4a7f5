/**
 * Makes the hosts follow the link table: the receiver of a cut link drops the packets of its sender, and counts those of the nodes' own
 * traffic for the fault. Rules name only addresses that belong to one node alone, so they cut neither the harness nor anybody else.
 */
import { networkInterfaces } from 'node:os';
import { type Clock, getOrInsert, type Link, type Ms, type NodeId, toError } from '../../core/index.ts';
import type { LinkTable } from '../../network/index.ts';
import type { Cut, Host, NodeCommands } from './host/index.ts';
import { MemberTraffic } from './member-traffic.ts';

/** Scenarios look at the effect of a partition while it lasts. */
const COUNT_EVERY_MS: Ms = 250;
/** The sockets are read at each count until a partition is proven, and then at one count in so many. */
const COUNTS_FOR_EACH_LOOK = 4;

/** Why these hosts cannot have partitions, as a sentence with the remedy. */
export function whyNoCuts(hosts: ReadonlyMap<NodeId, Host>): string | undefined {
  for (const [node, host] of hosts) {
    if (host.nftProblem !== undefined) return host.nftProblem;
    if (ownAddresses(node, hosts).length > 0) continue;
    const got = host.addresses.length === 0 ? 'has none' : `shares ${host.addresses.join(', ')} with this machine or another node`;
    const advice = 'Give each node a host or a network namespace, and run Faultline outside of them';
    return `partitions need an IP address that only ${node} has, but its host ${got}. ${advice}`;
  }
  return undefined;
}

function ownAddresses(node: NodeId, hosts: ReadonlyMap<NodeId, Host>): string[] {
  const ofOthers = [...hosts].flatMap(([other, { addresses }]) => (other === node ? [] : addresses));
  const taken = [...ofOthers, ...addressesOfHarness()];
  return hosts.get(node)?.addresses.filter((address) => !taken.includes(address)) ?? [];
}

function addressesOfHarness(): string[] {
  return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
}

export interface CutNode {
  readonly host: Host;
  /** Undefined without `pid`. */
  readonly commands: NodeCommands | undefined;
  readonly clientPort: number;
}

interface HostCutsOptions {
  readonly table: LinkTable;
  readonly nodes: ReadonlyMap<NodeId, CutNode>;
  readonly clock: Clock;
  failed(error: Error): void;
}

export class HostCuts {
  readonly #options: HostCutsOptions;
  readonly #traffic = new MemberTraffic();
  /** The addresses by which each node is cut. */
  readonly #addresses = new Map<NodeId, readonly string[]>();
  /** Those that several hosts have, like that of an engine's bridge. */
  readonly #sharedAddresses: readonly string[];
  /** By fault. */
  readonly #counters = new Map<string, { readonly name: string; readonly links: readonly Link[] }>();
  readonly #counts = new Map<NodeId, Readonly<Record<string, number>>>();
  /** The rules that each host was sent last, as JSON. */
  readonly #sent = new Map<NodeId, string>();
  /** Settles when the hosts have carried out all changes so far. They get them in order. */
  #changes: Promise<unknown> = Promise.resolve();
  #isCounting = false;
  #countsSinceLook = 0;

  static async open(options: HostCutsOptions): Promise<HostCuts> {
    const cuts = new HostCuts(options);
    await cuts.#lookAtSockets();
    return cuts;
  }

  private constructor(options: HostCutsOptions) {
    const hosts = new Map([...options.nodes].map(([node, { host }]) => [node, host]));
    this.#options = options;
    for (const [node, host] of hosts) {
      this.#addresses.set(node, ownAddresses(node, hosts));
      host.onRestart(() => this.#restarted(node, host));
    }
    const own = [...this.#addresses.values()].flat();
    this.#sharedAddresses = [...hosts.values()].flatMap(({ addresses }) => addresses.filter((address) => !own.includes(address)));
    options.table.onChange((begun) => this.#update(begun === undefined));
    options.table.countOutside((fault) => {
      const packets = this.#packetsOf(fault);
      return { seen: packets, affected: packets };
    });
  }

  /** Resolves when the rules of the table are active on all hosts, and the counts of ended faults are complete. */
  async settled(): Promise<void> {
    await this.#changes;
  }

  /** Set if the run had partitions, and the traffic between nodes may have passed them. A sentence with the remedy. */
  get doubt(): string | undefined {
    const { nodes } = this.#options;
    const { unknownDial } = this.#traffic;
    const isBypassed = [...nodes.keys()].some((node) => this.#traffic.isBypassed(node));
    const isProven = [...this.#counters.keys()].some((fault) => this.#packetsOf(fault) > 0);
    if (this.#counters.size === 0 || (isProven && !isBypassed)) return undefined;
    const seen = isProven ? 'Some partitions' : 'The partitions';
    const reason = unknownDial === undefined ? '' : `: ${unknownDial}`;
    return `${seen} stopped no traffic of the nodes themselves${reason}. Let the nodes dial the addresses of each other's hosts`;
  }

  whyUncut(links: readonly Link[]): string | undefined {
    return this.#traffic.isUntraced || this.#hasBypass(links) ? this.#traffic.unknownDial : undefined;
  }

  #hasBypass(links: readonly Link[]): boolean {
    return links.some(({ from, to }) => this.#traffic.isBypassed(from) || this.#traffic.isBypassed(to));
  }

  #packetsOf(fault: string): number {
    const counter = this.#counters.get(fault);
    if (counter === undefined || this.#hasBypass(counter.links)) return 0;
    return [...this.#counts.values()].reduce((sum, counts) => sum + (counts[counter.name] ?? 0), 0);
  }

  /** An engine may give a container the address that a stopped one had. */
  #restarted(node: NodeId, host: Host): void {
    const taken = [...this.#sharedAddresses, ...addressesOfHarness()];
    const own = host.addresses.filter((address) => !taken.includes(address));
    for (const [other, addresses] of this.#addresses) {
      const kept = addresses.filter((address) => !own.includes(address));
      this.#addresses.set(other, kept);
    }
    this.#addresses.set(node, own);
    // A network that has outlived the container may still have rules that have ended meanwhile.
    this.#sent.set(node, 'unknown');
    this.#update(false);
  }

  #update(hasEnded: boolean): void {
    const changed = [...this.#options.nodes].flatMap(([node, { host }]) => {
      const cuts = this.#cutsOf(node);
      const text = JSON.stringify(cuts);
      if (text === (this.#sent.get(node) ?? '[]')) return [];
      this.#sent.set(node, text);
      return [{ node, host, cuts }];
    });
    if (changed.length === 0) return;
    const change = async ({ node, host, cuts }: (typeof changed)[number]): Promise<void> => {
      await host.setCuts(cuts);
      if (hasEnded) await this.#count(node, host);
    };
    this.#changes = this.#changes.then(() => Promise.all(changed.map(change))).catch((error) => this.#options.failed(toError(error)));
    this.#countSoon();
  }

  #cutsOf(node: NodeId): Cut[] {
    const { table, nodes } = this.#options;
    return table.cuts().flatMap(({ fault, links: all }) => {
      const links = all.filter(({ from, to }) => nodes.has(from) && nodes.has(to));
      const senders = links.filter(({ to }) => to === node).map(({ from }) => from);
      const receivers = links.filter(({ from }) => from === node).map(({ to }) => to);
      const toEndpoints = receivers.flatMap((receiver) => this.#traffic.endpointsOf(receiver));
      if (senders.length + toEndpoints.length === 0) return [];
      return {
        counter: getOrInsert(this.#counters, fault, () => ({ name: `f${this.#counters.size + 1}`, links })).name,
        from: senders.flatMap((sender) => this.#addresses.get(sender) ?? []),
        counted: this.#traffic.counted,
        fromEndpoints: senders.flatMap((sender) => this.#traffic.endpointsOf(sender)),
        toEndpoints,
      };
    });
  }

  #countSoon(): void {
    const { nodes, table, clock, failed } = this.#options;
    const cutNodes = () => [...nodes].filter(([node]) => (this.#sent.get(node) ?? '[]') !== '[]');
    if (this.#isCounting || cutNodes().length === 0) return;
    this.#isCounting = true;
    const countAll = async (): Promise<void> => {
      await this.#changes;
      await Promise.all(cutNodes().map(([node, { host }]) => this.#count(node, host)));
      this.#countsSinceLook += 1;
      const isUnproven = table.cuts().some(({ fault }) => this.#counters.has(fault) && this.#packetsOf(fault) === 0);
      if (isUnproven || this.#countsSinceLook >= COUNTS_FOR_EACH_LOOK) await this.#lookAtSockets();
      this.#isCounting = false;
      this.#countSoon();
    };
    clock.timer(COUNT_EVERY_MS, () => void countAll().catch((error) => failed(toError(error))));
  }

  /** Two readings may overtake each other, and counters only rise. */
  async #count(node: NodeId, host: Host): Promise<void> {
    const read = Object.entries(await host.readCounters());
    const before = this.#counts.get(node) ?? {};
    this.#counts.set(node, { ...before, ...Object.fromEntries(read.map(([name, count]) => [name, Math.max(count, before[name] ?? 0)])) });
  }

  async #lookAtSockets(): Promise<void> {
    const views = [...this.#options.nodes].map(async ([node, { host, commands, clientPort }]) => {
      const sockets = await host.sockets(commands);
      return { node, clientPort, sockets, addresses: this.#addresses.get(node) ?? [], published: host.published };
    });
    this.#traffic.learn(await Promise.all(views));
    this.#countsSinceLook = 0;
    this.#update(false);
  }
}
