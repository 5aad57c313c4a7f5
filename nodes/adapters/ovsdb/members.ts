/**
 * Changes of OVSDB's members and of its leader. A server that has left can never return, so a node comes back empty, with a new id at its
 * old address. It then asks to join by itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ControlledCluster, Json, NodeId, RunState, ServiceFault } from '../../../src/core/index.ts';
import { ask, database, type JsonRpcConnection, refusedIf } from './json-rpc.ts';

/** A leader that is asked to remove itself answers only when it has left. */
const ANSWER_MS = 3000;
/** The time for a removal to reach the other nodes, and for their statuses to reach Faultline. */
const REPORTED_MS = 200;

/** The latest replacement of a node. */
interface Replacement {
  readonly oldId: string;
  isEmptied: boolean;
}

interface Server {
  /** The first digits of its UUID. */
  readonly id: string;
  /** Undefined if Faultline has not given the server its address. */
  readonly node: NodeId | undefined;
}

export const memberReplacement: ServiceFault = {
  description: 'removes a node from the members, empties it, and lets it join again',
  purpose: 'membership',
  isolates: true,
  rebuilds: true,
  mayOverlap: true,
  minNodes: 3,
  begin: { control: removeVoter },
  end: { control: restoreVoter },
};

export const leadershipTransfer: ServiceFault = {
  description: 'makes the leader hand over to another voter',
  purpose: 'leadership',
  mayOverlap: true,
  begin: ({ host, ports }) =>
    ask({ host, port: ports['status'] ?? 0 }, (control) =>
      control.ask('cluster/failure-test', ['transfer-leadership']).catch(refusedIf(/unknown test scenario/)),
    ),
};

export function socketOf(node: NodeId): string {
  return `${node}.sock`;
}

export function addressOf(node: NodeId): string {
  return `unix:${socketOf(node)}`;
}

/** From the answer to `cluster/status`. Undefined if the node knows no members yet, or if they have addresses of their own. */
export function votersIn(status: string): NodeId[] | undefined {
  const nodes = serversIn(status).map(({ node }) => node);
  return nodes.length > 0 && nodes.every((node) => node !== undefined) ? nodes.sort() : undefined;
}

export function wasEmptied(node: NodeId, state: RunState): boolean {
  return keyOf(node) in state;
}

function keyOf(node: NodeId): string {
  return `replacementOf ${node}`;
}

function serversIn(status: string): Server[] {
  const lines = [...status.matchAll(/^ {4}.* \((\w+) at (\S+)\)/gm)];
  return lines.map(([, id = '', address = '']) => ({ id, node: /^unix:(.+)\.sock$/.exec(address)?.[1] }));
}

async function removeVoter(cluster: ControlledCluster): Promise<Json> {
  const [target = ''] = cluster.targets;
  const server = (await readServers(cluster)).find(({ node }) => node === target);
  if (server === undefined) throw unavailable(`the leader does not know ${target} as a member`);
  cluster.state[keyOf(target)] = { oldId: server.id, isEmptied: false } satisfies Replacement;
  await askLeader(cluster, 'cluster/kick', [database, server.id]);
  return { removed: server.id };
}

/** Goes on from wherever the replacement stands. An unanswered removal could still take effect, so it is completed. */
async function restoreVoter(cluster: ControlledCluster): Promise<void> {
  const [target = ''] = cluster.targets;
  const replacement = cluster.state[keyOf(target)] as Replacement | undefined;
  if (replacement === undefined) return;
  if (!replacement.isEmptied) {
    const isListed = (await readServers(cluster)).some(({ id }) => id === replacement.oldId);
    if (isListed) await askLeader(cluster, 'cluster/kick', [database, replacement.oldId]);
    await sleep(REPORTED_MS);
    await cluster.rebuild(target);
    replacement.isEmptied = true;
  }
  await cluster.start(target);
}

async function readServers(cluster: ControlledCluster): Promise<Server[]> {
  return serversIn(String(await askLeader(cluster, 'cluster/status', [database])));
}

/** The leader may fail or change at any time, so every failure is a refusal. */
async function askLeader(cluster: ControlledCluster, method: string, params: readonly string[]): Promise<Json> {
  const leader = cluster.leader?.();
  if (leader === undefined) throw unavailable('no node leads');
  const address = { host: cluster.hosts[leader] ?? '', port: cluster.ports(leader)['status'] ?? 0 };
  const askInTime = (control: JsonRpcConnection): Promise<Json> => {
    const timer = setTimeout(() => control.close(), ANSWER_MS);
    return control.ask(method, params).finally(() => clearTimeout(timer));
  };
  return ask(address, askInTime).catch(({ message }: Error) => {
    throw unavailable(`${method} at ${leader} failed: ${message.trim()}`);
  });
}

function unavailable(reason: string): Error {
  return Object.assign(new Error(reason), { status: 503 });
}
