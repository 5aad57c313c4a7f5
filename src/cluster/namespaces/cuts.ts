/**
 * Makes the router follow the link table: nftables drops every packet on a cut link, whatever its port and protocol, and counts it for the
 * fault. A TCP connection stalls in both directions while either of its links is cut, as in the proxies. The sender gets no
 * error: a client could take "unreachable" for proof that its request was never sent. A fault may also drop a random share of the packets.
 */
import { getOrInsert, type Link, type NodeId } from '../../core/index.ts';
import type { LinkTable } from '../../network/index.ts';
import type { Addresses } from './addresses.ts';
import { blackholeRules } from './blackholes.ts';
import { runNft } from './tools.ts';

/** The chains that send all packets of the router to the chain `cuts`. The harness's own connections are those of clients. */
export const cutChains = `
  chain cuts {}
  chain forwarded { type filter hook forward priority 0; jump cuts; }
  chain received { type filter hook input priority 0; jump cuts; }
  chain sent { type filter hook output priority 0; jump cuts; }`;

const SHARE_STEPS = 10_000;

interface Router {
  /** The name of the nftables table. */
  readonly rules: string;
  readonly addresses: Addresses;
  /** The ports of the proxies that lead to each node. */
  readonly proxyPorts: readonly { readonly node: NodeId; readonly port: number }[];
}

/** Returns a function that ends it. */
export function followCuts(table: LinkTable, { rules, addresses, proxyPorts }: Router, failed: (error: unknown) => void): () => void {
  /** By fault. */
  const counters = new Map<string, string>();
  /** The faults that drop only a share. Each has a second counter, for all packets. */
  const partial = new Set<string>();
  const counts = new Map<string, { seen: number; affected: number }>();
  let activeRules = '';
  let isOver = false;

  const stop = table.onChange(() => attempt(update));
  table.countOutside((fault) => {
    const counter = counters.get(fault);
    if (counter !== undefined)
      attempt(() => {
        const affected = read(counter);
        counts.set(fault, { affected, seen: partial.has(fault) ? read(`${counter}seen`) : affected });
      });
    return counts.get(fault) ?? { seen: 0, affected: 0 };
  });
  return () => {
    isOver = true;
    stop();
  };

  function attempt(act: () => void): void {
    try {
      if (!isOver) act();
    } catch (error) {
      failed(error);
    }
  }

  function read(counter: string): number {
    const listing = runNft(`list counter ip ${rules} ${counter}`);
    return Number(/packets (\d+)/.exec(listing)?.[1] ?? 0);
  }

  function update(): void {
    const cuts = table.cuts();
    const all = cuts.flatMap(({ links }) => links);
    const rule = (links: readonly Link[], action: string): string[] =>
      links.length === 0 ? [] : [`add rule ip ${rules} cuts ip saddr . ip daddr { ${pairsOf(links)} } ${action}`];
    const counting = cuts.flatMap(({ fault, links }) => {
      const counter = counterOf(fault);
      return [
        `add counter ip ${rules} ${counter}`,
        ...rule(links, `counter name ${counter}`),
        ...rule(onlyReversed(links), `meta l4proto tcp counter name ${counter}`),
      ];
    });
    const next = [
      ...blackholeRules(table.blackholes(), { rules, counterOf, pairsOf }),
      ...counting,
      ...rule(onlyReversed(all), 'meta l4proto tcp drop'),
      ...rule(all, 'drop'),
      ...table.losses().flatMap(losing),
    ].join('\n');
    if (next === activeRules) return;
    runNft(`flush chain ip ${rules} cuts\n${next}\n`);
    activeRules = next;
  }

  /** If a connection passes a proxy, its packets are lost between the proxy and the node that has dialled. */
  function losing({ fault, links, share }: ReturnType<LinkTable['losses']>[number]): string[] {
    const viaProxy = (dialler: string, target: string): string[] =>
      proxyPorts.flatMap(({ node, port }) => (node === target ? `${addresses.node(dialler)} . ${port}` : []));
    const selections = {
      'ip saddr . ip daddr': pairsOf(links),
      'ip saddr . tcp dport': links.flatMap(({ from, to }) => viaProxy(from, to)).join(', '),
      'ip daddr . tcp sport': links.flatMap(({ from, to }) => viaProxy(to, from)).join(', '),
    };
    const counter = counterOf(fault);
    partial.add(fault);
    const action = `counter name ${counter}seen numgen random mod ${SHARE_STEPS} lt ${Math.ceil(share * SHARE_STEPS)} counter name ${counter} drop`;
    const given = Object.entries(selections).filter(([, set]) => set !== '');
    return [
      `add counter ip ${rules} ${counter}`,
      `add counter ip ${rules} ${counter}seen`,
      ...given.map(([key, set]) => `add rule ip ${rules} cuts ${key} { ${set} } ${action}`),
    ];
  }

  function counterOf(fault: string): string {
    return getOrInsert(counters, fault, () => `fault${counters.size}`);
  }

  function pairsOf(links: readonly Link[]): string {
    const pairs = links.flatMap(({ from, to }) => addresses.allOf(from).flatMap((a) => addresses.allOf(to).map((b) => `${a} . ${b}`)));
    return [...new Set(pairs)].join(', ');
  }
}

/** The opposite directions of these links, unless they are among them. */
function onlyReversed(links: readonly Link[]): Link[] {
  const known = new Set(links.map(({ from, to }) => `${from}>${to}`));
  return links.filter(({ from, to }) => !known.has(`${to}>${from}`)).map(({ from, to }) => ({ from: to, to: from }));
}
