/**
 * The private network: each node has a network namespace, joined by a veth pair to that of the harness, which routes between them.
 *
 * A service that declares its ports uses the nodes' own addresses. If the plan needs proxies, the router redirects these ports to them.
 *
 * Any other service was written for a shared loopback interface, and keeps that view: its programs listen on 127.0.0.1, and dial each other
 * there. Each port belongs to one node or proxy, so NAT can carry the connection to its owner. If the plan needs no proxies, the port of
 * a proxy leads directly to the proxy's target.
 */
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { addTo, type Listening, type NodeId, type ResolvedSystem, serviceOf, withNetworks } from '../../core/index.ts';
import type { MachinesOptions, Wiring } from '../local/index.ts';
import { type Addresses, LOOPBACK } from './addresses.ts';
import { type Cuts, cutChains, followCuts } from './cuts.ts';
import { openResolver, RESOLVER } from './resolver.ts';
import { awaitNft, type Holder, runNft, runTool, startHolder, toolPath } from './tools.ts';
import type { Traffic } from './traffic.ts';

/** That of the loopback interface: a program that dials 127.0.0.1 sends packets of this size. */
const MTU = 65_535;
/** Ports that the kernel chooses. The harness and each node have a range of their own, so that each such port has one owner. */
const ROUTER_PORTS = [32_768, 44_999] as const;
const NODE_PORTS = [45_000, 65_535] as const;

/** Below /proc/sys/net. A new namespace inherits some settings from the host, so these are set even if they are the defaults. */
const commonSettings = {
  'ipv4/conf/all/route_localnet': 1,
  'ipv4/conf/all/rp_filter': 0,
  'ipv4/conf/default/rp_filter': 0,
  'ipv4/conf/all/arp_ignore': 0,
  'ipv4/conf/default/arp_ignore': 0,
  'ipv4/tcp_tw_reuse': 1,
};

/** Not every kernel has these. */
const optionalSettings = {
  // A dial during a partition is repeated each second, without backing off.
  'ipv4/tcp_syn_linear_timeouts': 127,
  // Linux 6.15: a stalled connection retransmits each second too, so it resumes soon after the heal, however long the partition was.
  'ipv4/tcp_rto_max_ms': 1000,
  // The times after which a connection gives up are then about this many seconds: as long as possible, and as usual once it is closed.
  'ipv4/tcp_retries2': 255,
  'ipv4/tcp_orphan_retries': 100,
  // The same for the two sides of a handshake, as usual. With the default counts, a dial would give up after 7 s.
  'ipv4/tcp_syn_retries': 127,
  'ipv4/tcp_synack_retries': 63,
  // After a partition, NAT must not take the packets of a connection for invalid.
  'netfilter/nf_conntrack_tcp_be_liberal': 1,
};

export interface Network {
  /** A process in the node's network and UTS namespaces. */
  pidOf(node: NodeId): number;
  /** The port of the harness's loopback interface that leads to the node's client port. Only for a system without declared ports. */
  clientPortOf(node: NodeId): number | undefined;
  listens(node: NodeId, ports: Required<Listening>): Promise<void>;
  /** Rejects if a part cannot be built. `close` removes the others. */
  build(wiring: Wiring): Promise<void>;
  /** Lets the active cuts cover a proxy that has opened after `build`. */
  proxyOpened(): void;
  close(): Promise<void>;
}

/** What the nodes' namespaces and the rules of NAT are made from. */
interface Layout extends Wiring, Pick<MachinesOptions, 'nodes' | 'system'> {
  readonly addresses: Addresses;
  readonly traffic: Traffic;
  /** The name of the router's table. */
  readonly rules: string;
  /** The nodes that declare no ports. */
  readonly onLoopback: readonly NodeId[];
  readonly listening: ReadonlyMap<NodeId, Required<Listening>>;
  readonly clientPorts: ReadonlyMap<NodeId, number>;
  /** Undefined if no node has a container. */
  readonly resolverPort: number | undefined;
}

interface NetworkOptions extends MachinesOptions {
  isRunning(node: NodeId): boolean;
}

export function createNetwork(options: NetworkOptions, addresses: Addresses, traffic: Traffic, failed: (error: unknown) => void): Network {
  const { nodes, system, table, folder, isRunning } = options;
  const onLoopback = nodes.filter((node) => serviceOf(system, node).nodes.ports === undefined);
  const rules = `faultline${addresses.id}`;
  const holders = new Map<NodeId, Holder>();
  const clientPorts = new Map<NodeId, number>();
  const listening = new Map<NodeId, Required<Listening>>();
  /** What `close` must do, in the order in which it was built. */
  const undo: (() => void)[] = [];
  /** The nodes whose new ports are not in the router's rules yet. One update runs at a time. */
  const outdated = new Set<NodeId>();
  let updates = Promise.resolve();
  let wired: Layout | undefined;
  let cuts: Cuts | undefined;

  return {
    pidOf: (node) => holders.get(node)?.pid ?? 0,
    clientPortOf: (node) => clientPorts.get(node),
    async listens(node, ports) {
      if (!onLoopback.includes(node) || isDeepStrictEqual(listening.get(node), ports)) return;
      listening.set(node, ports);
      outdated.add(node);
      updates = updates.then(updateLoopback);
      await updates;
    },
    async build(wiring) {
      if (onLoopback.length > 0) await reserveClientPorts(wiring);
      // The nodes' interfaces get the router's defaults when they are created.
      configure({ ...commonSettings, 'ipv4/ip_forward': 1, 'ipv4/ip_local_port_range': ROUTER_PORTS.join(' ') });
      const resolverPort = nodes.some((node) => hasImage(system, node)) ? await startResolver() : undefined;
      const layout: Layout = {
        ...wiring,
        nodes,
        system,
        addresses,
        traffic,
        rules,
        onLoopback,
        listening,
        clientPorts,
        resolverPort,
      };
      wired = layout;
      for (const node of nodes) holders.set(node, startNode(layout, node, failed));
      const started = Promise.all([...holders.values()].map(({ ready }) => ready));
      started.catch(() => {});
      runNft(routerRules(layout));
      undo.push(() => runNft(`delete table ip ${rules}`));
      cuts = followCuts(table, layout, failed);
      undo.push(cuts.stop);
      configure(optionalSettings, { isOptional: true });
      nameHosts();
      await started;
      joinNodes();
    },
    proxyOpened: () => cuts?.update(),
    async close() {
      await updates.catch(() => {});
      for (const step of undo.splice(0).reverse()) {
        try {
          step();
        } catch {
          // What is left ends with the harness's namespaces.
        }
      }
      await Promise.all([...holders.values()].map((holder) => holder.end()));
    },
  };

  async function startResolver(): Promise<number> {
    const namesByAddress = new Map(nodes.map((node) => [addresses.node(node), reverseNameOf(system, node)]));
    const names = { nodesByName: nodesByName(system, nodes), addressOf: (node: NodeId) => addresses.node(node), namesByAddress, isRunning };
    const resolver = await openResolver(names, failed);
    undo.push(resolver.close);
    return resolver.port;
  }

  async function updateLoopback(): Promise<void> {
    const layout = wired;
    if (layout === undefined || outdated.size === 0) return;
    const chains = [...outdated].map(
      (node) => `flush chain ip ${rules} ${nodeChainName(nodes, node)}\ntable ip ${rules} { ${loopbackChain(layout, node)}\n}\n`,
    );
    outdated.clear();
    await awaitNft(chains.join(''));
  }

  async function reserveClientPorts({ portPool }: Wiring): Promise<void> {
    const ports = await new Promise<readonly number[]>((resolve, reject) =>
      portPool.take(nodes.length, (error, found) => (error === undefined ? resolve(found) : reject(error))),
    );
    for (const [i, node] of nodes.entries()) clientPorts.set(node, ports[i] ?? 0);
  }

  function joinNodes(): void {
    const { router, clients } = addresses;
    const own = [`address add ${router}/32 dev lo`, `route add local ${clients} dev lo`];
    const toNodes = nodes.flatMap((node) => {
      const device = addresses.interfaceOf(node);
      return [
        `link set ${device} addrgenmode none`,
        `link set ${device} up`,
        `route add ${addresses.node(node)} dev ${device} src ${router}`,
        `route add ${addresses.loopbackOf(node)} via ${addresses.node(node)} dev ${device} src ${router}`,
      ];
    });
    // The interfaces and their routes end with the nodes' namespaces.
    undo.push(() => runTool('ip', ['-force', '-batch', '-'], `${own.toReversed().join('\n').replaceAll(' add ', ' delete ')}\n`));
    runTool('ip', ['-force', '-batch', '-'], `${[...own, ...toNodes].join('\n')}\n`);
  }

  /** Mounts a file over /etc/hosts, for the harness and the nodes. The host's own names stay known. */
  function nameHosts(): void {
    const file = join(folder, 'hosts');
    writeFileSync(file, `${hostLines(system, addresses)}${readFileSync('/etc/hosts', 'utf8')}`);
    chmodSync(file, 0o644);
    runTool('mount', ['--bind', file, '/etc/hosts']);
    undo.push(() => runTool('umount', ['--lazy', '/etc/hosts']));
  }
}

/** The nodes' part of /etc/hosts. In the container of a node, the names of several nodes are left to the resolver, which rotates them. */
export function hostLines(system: ResolvedSystem, addresses: Addresses, container?: NodeId): string {
  const byName = nodesByName(system, addresses.nodes);
  const lines = addresses.nodes.map((node) => {
    const isListed = (name: string): boolean =>
      container === undefined ||
      !hasImage(system, container) ||
      byName.get(name.toLowerCase())?.length === 1 ||
      (node === container && name === hostnameOf(system, node));
    const names = nodeHostnames(system, node).filter(isListed);
    const line = (name: string): string => `${addresses.node(node)} ${name}\n`;
    if (serviceOf(system, node).layout.naming === undefined) return line(names.join(' '));
    // As under Docker, each name is its own canonical name. The first line answers reverse lookups.
    const isOfOther = container !== undefined && container !== node;
    return [...new Set(isOfOther ? [reverseNameOf(system, node), ...names] : names)].map(line).join('');
  });
  return `${lines.join('')}${addresses.router} faultline\n`;
}

function nodeHostnames(system: ResolvedSystem, node: NodeId): string[] {
  const { nodes, layout } = serviceOf(system, node);
  const names = new Set([hostnameOf(system, node), node, containerNameOf(system, node), ...(nodes.aliases ?? [])]);
  return withNetworks([...names], layout.naming);
}

function containerNameOf(system: ResolvedSystem, node: NodeId): string {
  const { nodes = [], naming } = serviceOf(system, node).layout;
  return naming?.containers[nodes.indexOf(node)] ?? node;
}

/** Docker answers a reverse lookup with CONTAINER.NETWORK. */
function reverseNameOf(system: ResolvedSystem, node: NodeId): string {
  const network = serviceOf(system, node).layout.naming?.networks[0];
  return network === undefined ? hostnameOf(system, node) : `${containerNameOf(system, node)}.${network}`;
}

function nodesByName(system: ResolvedSystem, nodes: readonly NodeId[]): Map<string, NodeId[]> {
  const byName = new Map<string, NodeId[]>();
  for (const node of nodes)
    for (const name of new Set(nodeHostnames(system, node).map((each) => each.toLowerCase()))) addTo(byName, name, node);
  return byName;
}

/** An image that only a module's `launch` names is not known when the network is built. */
function hasImage(system: ResolvedSystem, node: NodeId): boolean {
  return serviceOf(system, node).nodes.image !== undefined;
}

export function hostnameOf(system: ResolvedSystem, node: NodeId): string {
  return serviceOf(system, node).nodes.hostname ?? node;
}

function startNode(layout: Layout, node: NodeId, failed: (error: unknown) => void): Holder {
  const { nodes, addresses, system } = layout;
  const sharesLoopback = layout.onLoopback.length > 0;
  const settings = { ...commonSettings, 'ipv4/ip_unprivileged_port_start': 0, ...(sharesLoopback ? ownPortRange(nodes, node) : {}) };
  const rules = [
    ...(sharesLoopback ? [nodeRules(layout, node)] : []),
    ...(hasImage(system, node) ? [resolverRules(layout, node)] : []),
  ].join('\n');
  const set = ([name, value]: [string, string | number]): string => `echo ${value} > /proc/sys/net/${name}`;
  const script = [
    'hostname "$NAME" 2> /dev/null || printf %s "$NAME" > /proc/sys/kernel/hostname',
    ...Object.entries(settings).map(set),
    'echo "$LINKS" | ip -batch -',
    ...(rules === '' ? [] : ['nft "$RULES"']),
    ...Object.entries(optionalSettings).map((setting) => `{ ${set(setting)}; } 2> /dev/null || true`),
  ].join('\n');
  const links = [
    'link set lo up',
    `link add eth0 mtu ${MTU} type veth peer name ${addresses.interfaceOf(node)} mtu ${MTU} netns ${process.pid}`,
    `address add ${addresses.node(node)}/32 dev eth0`,
    'link set eth0 up',
    // Some programs find their own address by the default route.
    ...(hasImage(system, node) ? ['default'] : addresses.subnets).map(
      (subnet) => `route add ${subnet} via ${addresses.router} dev eth0 onlink`,
    ),
  ];
  return startHolder({
    what: `the network of ${node}`,
    prefix: [toolPath('unshare'), '--net', '--uts', '--'],
    script,
    failed,
    variables: { NAME: hostnameOf(system, node), LINKS: links.join('\n'), RULES: rules },
  });
}

function ownPortRange(nodes: readonly NodeId[], node: NodeId): Record<string, string> {
  const [lowest, highest] = NODE_PORTS;
  const size = Math.floor((highest + 1 - lowest) / nodes.length);
  const first = lowest + size * nodes.indexOf(node);
  return { 'ipv4/ip_local_port_range': `${first} ${first + size - 1}` };
}

/** Programs may trust only callers from 127.0.0.1, so the caller's address is replaced too. */
function nodeRules({ onLoopback, addresses, proxyPorts, reserved }: Layout, node: NodeId): string {
  const dialled = proxyPorts.filter(({ dialler = node }) => dialler === node).map(({ port }) => port);
  const foreign = [...dialled, ...onLoopback.filter((other) => other !== node).flatMap(reserved)];
  const toRouter = foreign.length === 0 ? '' : `ip daddr ${LOOPBACK} tcp dport { ${foreign.join(', ')} } dnat to ${addresses.router};`;
  return `table ip faultline {
      chain dialled { type nat hook output priority -100; ${toRouter} }
      chain leaving { type nat hook postrouting priority 100; oifname eth0 ip saddr 127.0.0.0/8 snat to ${addresses.node(node)}; }
      chain arriving { type nat hook prerouting priority -100; ip daddr ${addresses.loopbackOf(node)} dnat to ${LOOPBACK}; }
      chain accepted { type nat hook input priority 100; iifname eth0 ip daddr ${LOOPBACK} snat to ${LOOPBACK}; }
    }`;
}

function resolverRules({ addresses, resolverPort }: Layout, node: NodeId): string {
  return `table ip resolver {
      chain dialled { type nat hook output priority -100; ip daddr ${RESOLVER} udp dport 53 dnat to ${addresses.router}:${resolverPort}; }
      chain leaving { type nat hook postrouting priority 100; oifname eth0 ip saddr 127.0.0.0/8 snat to ${addresses.node(node)}; }
    }`;
}

function routerRules(layout: Layout): string {
  const { nodes, addresses, traffic, rules, onLoopback } = layout;
  const { router, clients } = addresses;
  const chains = [...onLoopback.map((node) => loopbackChain(layout, node)), `chain proxies {\n${proxyRules(layout)}\n}`];
  const toOwners = (address: string): string[] => onLoopback.map((node) => `ip daddr ${address} jump ${nodeChainName(nodes, node)}`);
  const toProxies = onLoopback.length === 0 ? [] : [`ip daddr ${router} meta l4proto tcp dnat to ${LOOPBACK}`];
  const ofNodes = [...toOwners(router), ...toProxies, ...(traffic.proxiesPeers ? ['jump proxies'] : [])];
  const ofHarness = [...toOwners(LOOPBACK), ...(traffic.proxiesClients ? [`ip saddr ${clients} jump proxies`] : [])];
  return `table ip ${rules} {
      ${cutChains}
      ${chains.join('\n')}
      chain arriving { type nat hook prerouting priority -100;\n${ofNodes.join('\n')}\n}
      chain dialled { type nat hook output priority -100;\n${ofHarness.join('\n')}\n}
      chain leaving {
        type nat hook postrouting priority 100;
        ${nodes.map((node) => `ip saddr ${addresses.standInFor(node)} snat to ${addresses.node(node)}`).join('\n')}
        ip saddr 127.0.0.0/8 ip daddr { ${addresses.subnets.join(', ')} } snat to ${router}
      }
    }\n`;
}

/** Leads each declared port to its shared listener. */
function proxyRules({ onLoopback, addresses, proxyPorts, portOf }: Layout): string {
  return proxyPorts
    .filter(({ node, dialler }) => dialler === undefined && !onLoopback.includes(node))
    .map(({ node, name, port }) => {
      const own = portOf(node, name ?? 'peer');
      return `ip daddr ${addresses.node(node)} tcp dport ${own} dnat to ${LOOPBACK}:${port}`;
    })
    .join('\n');
}

/** Leads the ports of 127.0.0.1 that belong to this node to it. */
function loopbackChain(layout: Layout, node: NodeId): string {
  const { nodes, addresses, traffic, listening, clientPorts, proxyPorts, reserved, portOf } = layout;
  const known = listening.get(node);
  const there = addresses.loopbackOf(node);
  const own = new Set([...reserved(node), ...Object.values(known ?? {})]);
  const shortcuts = (traffic.proxiesPeers ? [] : proxyPorts.filter((proxy) => proxy.node === node)).flatMap(({ name, port }) => {
    const target = portOf(node, name ?? 'peer') ?? known?.[(name ?? 'peer') as keyof Listening];
    // The router cannot send a node's packet back to it, so a node that dials itself still passes the shared listener.
    return target === undefined ? [] : [`ip saddr != ${addresses.node(node)} tcp dport ${port} dnat to ${there}:${target}`];
  });
  return [
    `chain ${nodeChainName(nodes, node)} {`,
    `tcp dport { ${[...own].join(', ')} } dnat to ${there}`,
    ...(known === undefined ? [] : [`tcp dport ${clientPorts.get(node)} dnat to ${there}:${known.client}`]),
    ...shortcuts,
    '}',
  ].join('\n');
}

function nodeChainName(nodes: readonly NodeId[], node: NodeId): string {
  return `node${nodes.indexOf(node) + 1}`;
}

function configure(settings: Readonly<Record<string, string | number>>, { isOptional = false } = {}): void {
  for (const [name, value] of Object.entries(settings)) {
    const file = `/proc/sys/net/${name}`;
    if (!isOptional || existsSync(file)) writeFileSync(file, `${value}`);
  }
}
