/**
 * Makes the router follow the link table: nftables drops every packet on a cut link, whatever its port and protocol, and counts it for the
 * fault. A TCP connection stalls in both directions while either of its links is cut, as in the proxies. The sender gets no
 * error: a client could take "unreachable" for proof that its request was never sent. A fault may also drop a random share of the packets.
 *
 * A connection to a proxy ends at the router, whose kernel would complete the handshake during a cut. So its SYN is dropped as well, and
 * the dialler's connect timeout can fire. The proxy itself stalls the connections that are open.
 */
import { type Endpoint, getOrInsert, type Link, type NodeId } from '../../core/index.ts';
import type { LinkTable } from '../../network/index.ts';
import type { DialledPort, Wiring } from '../local/index.ts';
import { type Addresses, LOOPBACK } from './addresses.ts';
import { blackholeRules } from './blackholes.ts';
import { runNft } from './tools.ts';

/** The chains that send all packets of the router to the chain `cuts`. The harness's own connections are those of clients. */
export const cutChains = `
  chain cuts {}
  chain forwarded { type filter hook forward priority 0; jump cuts; }
  chain received { type filter hook input priority 0; jump cuts; }
  chain sent { type filter hook output priority 0; jump cuts; }`;

const SHARE_STEPS = 10_000;

interface Router extends Pick<Wiring, 'dialledPorts'> {
  /** The name of the nftables table. */
  readonly rules: string;
  readonly addresses: Addresses;
  /** The ports of the proxies that lead to each node. */
  readonly proxyPorts: readonly { readonly node: NodeId; readonly port: number }[];
}

export interface Cuts {
  /** To be called when `dialledPorts` has changed. */
  update(): void;
  stop(): void;
}

export function followCuts(table: LinkTable, router: Router, failed: (error: unknown) => void): Cuts {
  const { rules, addresses, proxyPorts, dialledPorts } = router;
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
  return {
    update: () => attempt(update),
    stop() {
      isOver = true;
      stop();
    },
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
        ...dialRule(links, `counter name ${counter}`),
      ];
    });
    const next = [
      ...blackholeRules(table.blackholes(), { rules, counterOf, pairsOf }),
      ...counting,
      ...rule(onlyReversed(all), 'meta l4proto tcp drop'),
      ...rule(all, 'drop'),
      ...dialRule(all, 'drop'),
      ...table.losses().flatMap(losing),
    ].join('\n');
    if (next === activeRules) return;
    runNft(`flush chain ip ${rules} cuts\n${next}\n`);
    activeRules = next;
  }

  /** Selects the SYNs to proxies that these cut links stop. A handshake needs both directions, so either end may be the dialler. */
  function dialRule(links: readonly Link[], action: string): string[] {
    const dials = new Set([...links, ...onlyReversed(links)].flatMap(stoppedDials));
    if (dials.size === 0) return [];
    const selection = `ip daddr ${LOOPBACK} tcp flags & (syn | ack) == syn ip saddr . tcp dport { ${[...dials].join(', ')} }`;
    return [`add rule ip ${rules} cuts ${selection} ${action}`];
  }

  /** Frames pass a one-way cut in the other direction, so they still need their connection. */
  function stoppedDials({ from, to }: Link): string[] {
    const isCutBothWays = table.isCut([{ from, to }]) && table.isCut([{ from: to, to: from }]);
    const stopped = dialledPorts(from, to).filter(({ isFramed }) => isCutBothWays || !isFramed);
    return stopped.flatMap((dialled) => sourcesOf(from, dialled).map((source) => `${source} . ${dialled.port}`));
  }

  /** A client dials its own proxy within the router's loopback interface. */
  function sourcesOf(dialler: Endpoint, { isShared }: DialledPort): string[] {
    return isShared || addresses.nodes.includes(dialler) ? addresses.allOf(dialler) : [LOOPBACK];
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
