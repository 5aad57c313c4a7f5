/** Where the nodes of a service listen and are dialled, and the placeholders that tell them. */
import type { NodeId, NodeLaunch, Systems } from '../core/index.ts';
import type { ServiceDefinition, ServiceLaunch } from '../system/index.ts';
import { fill, namesIn } from './templates.ts';

/** The placeholders in the command of a probe. */
export const probePlaceholders: readonly string[] = ['port', 'peerPort', 'statusPort', 'host', 'node'];
/** The placeholders for a node itself. */
export const nodePlaceholders: readonly string[] = [...probePlaceholders, 'data', 'address', 'peerAddress', 'statusAddress', 'peers'];
/** The placeholders for each service that a node needs, like `{db.url}`. */
export const neededPlaceholders: readonly string[] = ['url', 'address', 'host', 'port', 'addresses'];

/** What the names and paths in a description refer to. */
export interface Place {
  /** The folder of the description. */
  readonly folder: string;
  readonly shipped: Systems;
}

export interface NeededService {
  readonly name: string;
  readonly nodes: readonly NodeId[];
  urlAt(address: string): string;
}

/** Whether the nodes of this service listen for clients. */
export function hasPort({ use, launch, ports, command, env = {}, files, image, exposed, worker }: ServiceDefinition): boolean {
  if (worker !== undefined) return !worker;
  const isComputed = [command, ...Object.values(env)].some((part) => typeof part === 'function');
  return (use ?? launch ?? ports ?? image ?? exposed) !== undefined || isComputed || namesIn([command, env, files]).includes('port');
}

/** The URL of a service's node at this address. */
export function serviceUrl({ use, speaks = use, url }: ServiceDefinition, shipped: Systems, address: string): string {
  const ofShipped = shipped.get(speaks ?? '')?.services[0].clients.url;
  return fill(url ?? ofShipped ?? 'http://{address}', splitAddress(address));
}

export function splitAddress(address: string): { readonly address: string; readonly host: string; readonly port: string } {
  const [host = '', port = ''] = address.split(':');
  return { address, host, port };
}

/** The values of the placeholders for one node. `replicas`: all nodes of its service. */
export function placeholderValues(
  launch: NodeLaunch,
  replicas: readonly NodeId[],
  needed: readonly NeededService[],
): ServiceLaunch['values'] {
  const { node, ports, host, dataFolder, addresses, peers, otherPorts } = launch;
  const ofNeeded = needed.flatMap(({ name, nodes, urlAt }) => {
    const all = nodes.map((each) => otherPorts?.clientPeers[each] ?? '');
    const [first = ''] = all;
    const parts = { ...splitAddress(first), url: urlAt(first), addresses: all.join(',') };
    return Object.entries(parts).map(([part, value]) => [`${name}.${part}`, value]);
  });
  return {
    port: `${ports.client}`,
    peerPort: `${ports.peer}`,
    statusPort: `${ports.status}`,
    host,
    node,
    data: dataFolder,
    address: otherPorts?.clientAddresses[node] ?? '',
    peerAddress: addresses[node] ?? '',
    statusAddress: otherPorts?.statusAddresses[node] ?? '',
    peers: replicas.flatMap((each) => (each === node ? [] : (peers[each] ?? []))).join(','),
    ...Object.fromEntries(ofNeeded),
  };
}
