/**
 * Makes the hosts follow the link table: the receiver of a cut link drops the packets of its sender, and counts them for the fault. Rules
 * name only addresses that belong to one node alone, so they cut neither the harness nor anybody else.
 */
import { networkInterfaces } from 'node:os';
import { type Attachment, type Clock, getOrInsert, type Ms, type NodeId, toError } from '../../core/index.ts';
import type { LinkTable } from '../../network/index.ts';
import type { Host } from './host/index.ts';
import { refusal } from './target.ts';

/** Scenarios look at the effect of a partition while it lasts. */
const COUNT_EVERY_MS: Ms = 250;

type Addresses = ReadonlyMap<NodeId, readonly string[]>;

/** The addresses by which each node is cut. Throws if a host cannot have partitions. */
export function addressesToCut({ file }: Attachment, hosts: ReadonlyMap<NodeId, Host>): Addresses {
  const ofHarness = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  const without = 'To run without partitions, name the other faults, like --nemesis kill,pause.';
  const addresses = new Map<NodeId, string[]>();
  for (const [node, host] of hosts) {
    if (host.nftProblem !== undefined) throw refusal(`${file}: ${host.nftProblem} ${without}`);
    const ofOthers = [...hosts].flatMap(([other, { addresses }]) => (other === node ? [] : addresses));
    const own = host.addresses.filter((address) => !ofHarness.includes(address) && !ofOthers.includes(address));
    if (own.length === 0) {
      const got = host.addresses.length === 0 ? 'has none' : `shares ${host.addresses.join(', ')} with this machine or another node`;
      const advice = 'Give each node a host or a network namespace, and run Faultline outside of them.';
      throw refusal(`${file}: partitions need an IP address that only ${node} has, but its host ${got}. ${advice} ${without}`);
    }
    addresses.set(node, own);
  }
  return addresses;
}

interface HostCutsOptions {
  readonly table: LinkTable;
  readonly hosts: ReadonlyMap<NodeId, Host>;
  readonly addresses: Addresses;
  readonly clock: Clock;
  failed(error: Error): void;
}

export class HostCuts {
  readonly #options: HostCutsOptions;
  /** By fault. */
  readonly #counterNames = new Map<string, string>();
  readonly #counts = new Map<NodeId, Readonly<Record<string, number>>>();
  /** The rules that each host was sent last, as JSON. */
  readonly #sent = new Map<NodeId, string>();
  /** Settles when the hosts have carried out all changes so far. They get them in order. */
  #changes: Promise<unknown> = Promise.resolve();
  #isCounting = false;

  constructor(options: HostCutsOptions) {
    this.#options = options;
    options.table.onChange((begun) => this.#update(begun === undefined));
    options.table.countOutside((fault) => {
      const name = this.#counterNames.get(fault) ?? '';
      const packets = [...this.#counts.values()].reduce((sum, counts) => sum + (counts[name] ?? 0), 0);
      return { seen: packets, affected: packets };
    });
  }

  /** Resolves when the rules of the table are active on all hosts, and the counts of ended faults are complete. */
  async settled(): Promise<void> {
    await this.#changes;
  }

  #update(hasEnded: boolean): void {
    const { table, hosts, addresses } = this.#options;
    const changed = [...hosts].flatMap(([node, host]) => {
      const cuts = table.cuts().flatMap(({ fault, links }) => {
        const from = links.flatMap((link) => (link.to === node ? (addresses.get(link.from) ?? []) : []));
        return from.length === 0 ? [] : [{ counter: this.#counterOf(fault), from }];
      });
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

  #countSoon(): void {
    const { hosts, clock, failed } = this.#options;
    const cutHosts = () => [...hosts].filter(([node]) => (this.#sent.get(node) ?? '[]') !== '[]');
    if (this.#isCounting || cutHosts().length === 0) return;
    this.#isCounting = true;
    const countAll = async (): Promise<void> => {
      await this.#changes;
      await Promise.all(cutHosts().map(([node, host]) => this.#count(node, host)));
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

  #counterOf(fault: string): string {
    return getOrInsert(this.#counterNames, fault, () => `f${this.#counterNames.size + 1}`);
  }
}
