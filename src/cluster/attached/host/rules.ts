/** The texts that pass between us and a host's network stack: our nftables table, its counters, and the host's addresses. */
import { isIP, SocketAddress } from 'node:net';
import { FaultlineError } from '../../../core/index.ts';
import type { Cut } from './types.ts';

/** agent.sh names it too. */
const TABLE = 'inet faultline';
/** Keeps the name of a counter from being a keyword of nft. */
const COUNTER_PREFIX = 'cut_';

/**
 * One transaction that replaces our rules and keeps the counters. All cuts count a packet before any drops it. The hook comes before address
 * translation, so it also sees packets for a container behind a published port.
 */
export function writeRules(cuts: readonly Cut[]): string {
  const counting = cuts.flatMap(({ counter, from }) => {
    if (!/^\w{1,24}$/.test(counter)) throw badCut(`a counter's name of up to 24 letters, digits and underscores`, counter);
    const name = COUNTER_PREFIX + counter;
    return [`add counter ${TABLE} ${name}`, ...rulesFor(from, `counter name ${name}`)];
  });
  const all = cuts.flatMap(({ from }) => from);
  return [
    `add table ${TABLE}`,
    `add chain ${TABLE} cuts { type filter hook prerouting priority -300; policy accept; }`,
    `flush chain ${TABLE} cuts`,
    ...counting,
    ...rulesFor(all, 'drop'),
  ].join('\n');
}

function rulesFor(from: readonly string[], action: string): string[] {
  const addresses = [...new Set(from.map(normalizeAddress))];
  const families = { ip: addresses.filter((each) => isIP(each) === 4), ip6: addresses.filter((each) => isIP(each) === 6) };
  return Object.entries(families)
    .filter(([, members]) => members.length > 0)
    .map(([family, members]) => `add rule ${TABLE} cuts ${family} saddr { ${members.join(', ')} } ${action}`);
}

/** The shortest spelling. An IPv4 address in IPv6 notation becomes IPv4, as it is in packets. */
function normalizeAddress(address: string): string {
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
  return [...new Set(addresses)].filter((address) => address !== '::1' && !address.startsWith('127.'));
}
