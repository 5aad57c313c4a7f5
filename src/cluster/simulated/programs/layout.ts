/** The ports and folders of simulated nodes, and what `launch` is told about them. */

import type { NodeId, NodeLaunch, Plan, ServiceLayout, SimulationPlan } from '../../../core/index.ts';
import { defined, nodesWithJobs } from '../../../core/index.ts';
import type { StartOptions } from '../../cluster.ts';
import type { EventLoop } from '../event-loop.ts';
import type { Journal } from '../journal.ts';

const FIRST_NODE_PORT = 10_000;
const PORTS_PER_NODE = 10;
/** Client threads dial these ports, one for each pair of a thread and a node. */
export const FIRST_CLIENT_ALIAS = 20_000;
const ROOT_FOLDER = '/faultline';

/** What all simulated processes of one run share. */
export interface ProgramWorld {
  readonly seed: number;
  readonly plan: SimulationPlan;
  readonly loop: EventLoop;
  readonly journal: Journal;
}

/** `alias` is the port at which the other nodes dial this one. */
export function simulatedPorts(nodes: readonly NodeId[], node: NodeId): NodeLaunch['ports'] & { readonly alias: number } {
  const first = FIRST_NODE_PORT + PORTS_PER_NODE * (nodes.indexOf(node) + 1);
  return { client: first, peer: first + 1, status: first + 2, alias: first + 3 };
}

/** The distance from a node's `alias` to the alias of each of its ports. */
export const aliasOffsets = { peer: 0, client: 1, status: 2 } as const;

export function addressesOf(nodes: readonly NodeId[], port: keyof typeof aliasOffsets = 'peer'): Record<NodeId, string> {
  return Object.fromEntries(nodes.map((node) => [node, `${LOOPBACK}:${simulatedPorts(nodes, node).alias + aliasOffsets[port]}`]));
}

export function loopbackHosts(nodes: readonly NodeId[]): Record<NodeId, string> {
  return Object.fromEntries(nodes.map((node) => [node, LOOPBACK]));
}

export function dataFolderOf(node: NodeId, root: string = ROOT_FOLDER): string {
  return `${root}/${node}/data`;
}

export function launchOf(
  { seed, system }: Plan,
  { dialledPorts }: ServiceLayout,
  node: NodeId,
  { boot, state, args, config, variant }: StartOptions & Pick<NodeLaunch, 'boot' | 'state'>,
  root: string = ROOT_FOLDER,
): NodeLaunch {
  const nodes = nodesWithJobs(system);
  const addresses = addressesOf(nodes);
  const clientAddresses = addressesOf(nodes, 'client');
  const { alias: _, ...ports } = simulatedPorts(nodes, node);
  return {
    node,
    boot,
    seed,
    addresses,
    ports,
    args,
    config,
    state,
    sidecars: {},
    ...defined({ variant }),
    host: LOOPBACK,
    hosts: loopbackHosts(nodes),
    dataFolder: dataFolderOf(node, root),
    notesFolder: `${root}/${node}/notes`,
    traceFile: `${root}/${node}/trace.jsonl`,
    ...(dialledPorts.includes('client') && {
      otherPorts: { clientPeers: clientAddresses, clientAddresses, statusAddresses: addressesOf(nodes, 'status') },
    }),
    peers: Object.fromEntries(Object.entries(addresses).filter(([peer]) => peer !== node)),
  };
}

export const LOOPBACK = '127.0.0.1';
