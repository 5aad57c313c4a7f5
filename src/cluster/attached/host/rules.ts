/** The texts that pass between us and a host's network stack: our nftables table, its counters, and the host's addresses. */
import { isIP, SocketAddress } from 'node:net';
import { type Address, FaultlineError } from '../../../core/index.ts';
import type { CountedPackets, Cut } from './types.ts';

/** agent.sh names it too. */
export const TABLE = 'inet faultline';
/** Keeps the name of a counter from being a keyword of nft. */
const COUNTER_PREFIX = 'cut_';

/**
 * One transaction that replaces our rules and keeps the counters. All cuts count a packet before any drops it. The hook comes before address
 * translation, so it also sees packets for a container behind a published port.
 */
export function writeRules(cuts: readonly Cut[]): string {
  const counting = cuts.flatMap((cut) => {
    if (!/^\w{1,24}$/.test(cut.counter)) throw badCut(`a counter's name of up to 24 letters, digits and underscores`, cut.counter);
    const name = COUNTER_PREFIX + cut.counter;
    return [`add counter ${TABLE} ${name}`, ...rulesFor(cut, `counter name ${name}`)];
  });
  return [
    `add table ${TABLE}`,
    `add chain ${TABLE} cuts { type filter hook prerouting priority -300; policy accept; }`,
    `add chain ${TABLE} sent { type filter hook postrouting priority -300; policy accept; }`,
    `flush chain ${TABLE} cuts`,
    `flush chain ${TABLE} sent`,
    ...counting,
    ...cuts.flatMap(({ counted: _, ...cut }) => rulesFor(cut, 'drop')),
  ].join('\n');
}

function rulesFor({ from, counted, fromEndpoints = [], toEndpoints = [] }: Cut, action: string): string[] {
  const narrowings = counted === undefined ? [''] : matchPackets(counted).map((match) => ` ${match}`);
  const received = matchSenders(from).flatMap((sender) => narrowings.map((narrowing) => sender + narrowing));
  received.push(...fromEndpoints.map((endpoint) => matchEndpoint(endpoint, 'saddr', 'sport')));
  const sent = toEndpoints.map((endpoint) => matchEndpoint(endpoint, 'daddr', 'dport'));
  return [
    ...received.map((match) => `add rule ${TABLE} cuts ${match} ${action}`),
    ...sent.map((match) => `add rule ${TABLE} sent ${match} ${action}`),
  ];
}

function matchSenders(from: readonly string[]): string[] {
  const addresses = [...new Set(from.map(normalizeAddress))];
  const families = { ip: addresses.filter((each) => isIP(each) === 4), ip6: addresses.filter((each) => isIP(each) === 6) };
  return Object.entries(families)
    .filter(([, members]) => members.length > 0)
    .map(([family, members]) => `${family} saddr { ${members.join(', ')} }`);
}

/** No packet has two of these matches. */
function matchPackets({ tcpPorts, udpPorts, anyConnection }: CountedPackets): string[] {
  if (!anyConnection) return [...matchPorts('tcp', tcpPorts), ...matchPorts('udp', udpPorts)];
  const handshakes = matchPorts('tcp', tcpPorts).map((match) => `tcp flags & syn != 0 ${match}`);
  return ['tcp flags & (syn | rst) == 0', ...handshakes, ...matchPorts('udp', udpPorts)];
}

function matchPorts(protocol: 'tcp' | 'udp', ports: readonly number[]): string[] {
  if (ports.length === 0) return [];
  const set = `{ ${ports.join(', ')} }`;
  return [`${protocol} dport ${set}`, `${protocol} sport ${set} ${protocol} dport != ${set}`];
}

function matchEndpoint({ host, port }: Address, addressField: string, portField: string): string {
  const address = normalizeAddress(host);
  return `${isIP(address) === 4 ? 'ip' : 'ip6'} ${addressField} ${address} tcp ${portField} ${port}`;
}

/** The shortest spelling. An IPv4 address in IPv6 notation becomes IPv4, as it is in packets. */
export function normalizeAddress(address: string): string {
  if (isIP(address) === 0 || address.includes('%')) throw badCut('an IP address', address);
  if (isIP(address) === 4) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}

function badCut(expected: string, found: string): FaultlineError {
  return new FaultlineError('bad-cut', `a partition needs ${expected}, but got ${JSON.stringify(found)}`);
}

/** Reads the output of `nft list counters`. */
export function parseCounters(lines: readonly string[]): Record<string, number> {
  const matches = lines.join('\n').matchAll(new RegExp(`counter ${COUNTER_PREFIX}(\\w+) \\{\\s*packets (\\d+)`, 'g'));
  return Object.fromEntries([...matches].map(([, name, packets]) => [name, Number(packets)]));
}

/** Reads the output of the agent's `list_addresses`, and leaves loopback out. */
export function parseAddresses(lines: readonly string[]): string[] {
  const addresses = lines
    .map((line) => (/^[0-9a-f]{32}$/.test(line) ? line.replace(/.{4}(?!$)/g, '$&:') : line))
    .filter((address) => isIP(address) !== 0)
    .map(normalizeAddress);
  return [...new Set(addresses)].filter((address) => !isLoopback(address));
}

export function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.');
}
