/**
 * The router's rules for `blackhole`. Each SYN marks its connection with the number of blackholes so
 * far, and the n-th blackhole drops only packets with a mark below n. So a new connection works,
 * even from the port of a silent one. No kernel acknowledges anything, and so keepalive and
 * TCP_USER_TIMEOUT end a silent connection as on a real network.
 */
import type { Link } from '../../core/index.ts';
import type { Blackhole, ProxySocket } from '../../network/index.ts';

interface Naming {
  /** The name of the nftables table. */
  readonly rules: string;
  counterOf(fault: string): string;
  /** The addresses of these links, as the elements of a set. */
  pairsOf(links: readonly Link[]): string;
}

export function blackholeRules(blackholes: readonly Blackhole[], { rules, counterOf, pairsOf }: Naming): string[] {
  if (blackholes.length === 0) return [];
  const addRule = `add rule ip ${rules} cuts meta l4proto tcp`;
  const dropping = blackholes.flatMap(({ fault, links, accepted, dialled }, index) => {
    const reversed = links.map(({ from, to }) => ({ from: to, to: from }));
    // NAT may have led a caller to the proxy, so only the reply direction has the proxy's port.
    const selections = {
      'ip saddr . ip daddr': pairsOf([...links, ...reversed]),
      'ct original ip saddr . ct original proto-src . ct reply proto-src': elementsOf(accepted),
      'ct original ip saddr . ct original proto-src . ct original proto-dst': elementsOf(dialled),
    };
    const counter = counterOf(fault);
    const given = Object.entries(selections).filter(([, elements]) => elements !== '');
    return [
      `add counter ip ${rules} ${counter}`,
      ...given.map(([key, elements]) => `${addRule} ct mark <= ${index} ${key} { ${elements} } counter name ${counter} drop`),
    ];
  });
  return [`${addRule} tcp flags & (syn | ack) == syn ct mark set ${blackholes.length}`, ...dropping];
}

function elementsOf(sockets: readonly ProxySocket[]): string {
  return sockets.map(({ source, targetPort }) => `${source.host} . ${source.port} . ${targetPort}`).join(', ');
}
