/** Observes which nodes are connected, whether or not their connections pass a proxy. */
import type { NodeId } from '../../core/index.ts';
import { connectionsIn, loadConnections, openPortsIn, type PortLink, unixSocketsAround } from '../local/index.ts';
import type { Addresses } from './addresses.ts';

/** A process in the network namespace of each node. */
type Pids = ReadonlyMap<NodeId, number>;

export async function tcpLinks(pids: Pids, addresses: Addresses): Promise<PortLink[]> {
  const loading = [...pids].map(async ([node, pid]) => ({ node, table: await loadConnections(pid) }));
  const tables = await Promise.all(loading);
  const open = new Map(tables.map(({ node, table }) => [node, openPortsIn(table)]));
  // Only the side that has closed a connection first remembers it, and that may be either one.
  const candidates = tables.flatMap(({ node, table }) =>
    connectionsIn(table).map(({ ownPort, host, port }) => {
      const other = addresses.ownerOf(host) ?? '';
      return open.get(node)?.includes(ownPort) ? { from: other, to: node, port: ownPort } : { from: node, to: other, port };
    }),
  );
  return candidates.filter(({ from, to, port }) => from !== to && open.has(from) && open.get(to)?.includes(port));
}

/** Containers can have sockets of their own at the same path. A closed connection leaves no trace. */
export function unixLinks(pids: Pids): PortLink[] {
  const all = [...pids].map(([node, pid]) => ({ node, ...unixSocketsAround(pid) }));
  return all.flatMap(({ node: from, dialled, listening: own }) =>
    all.flatMap(({ node: to, listening }) =>
      listening.filter((path) => dialled.includes(path) && !own.includes(path)).map((port) => ({ from, to, port })),
    ),
  );
}
