/**
 * Changes which servers hold the replicas of the stream, and so the voters of its Raft group. A server
 * deletes a replica that it loses, so a member always returns empty.
 *
 * No request adds a chosen server. JetStream picks one when the number of replicas rises, or when a
 * replica is removed. Removing a whole server would not do: newer versions bar it for five minutes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ClusterAfterRun,
  type ControlledCluster,
  type Json,
  majorityOf,
  type NodeId,
  type ServiceFault,
} from '../../../src/core/index.ts';
import { addressOf, asOperator, type Connection, refusal, replicaCount, stream } from './connection.ts';
import { updateDescription } from './faults.ts';
import { fetchReport } from './status.ts';

const REQUEST_TIMEOUT_MS = 1000;
const POLL_MS = 100;
/** How long a change may take to show. */
const APPLY_MS = 2000;
/** How long it may take if the servers must first elect a leader. */
const ELECTION_MS = 12_000;

export const memberReplacement: ServiceFault = {
  description: 'takes the replica of the stream from a node, and later gives it an empty one',
  purpose: 'membership',
  isolates: true,
  minNodes: 3,
  begin: { control: removeTarget },
  end: { control: restoreTarget },
};

/** The stream's group, as its leader sees it. */
interface Members {
  /** The leader is the first. */
  readonly voters: readonly NodeId[];
  /** The followers that are offline or have not caught up. */
  readonly behind: readonly NodeId[];
  /** The number of replicas in the stream's configuration. */
  readonly wantedCount: number;
}

async function removeTarget(cluster: ControlledCluster): Promise<Json> {
  const [target = ''] = cluster.targets;
  const { voters } = await atMetaLeader(cluster, readMembers);
  if (!voters.includes(target)) throw refusal(`${target} has no replica`);
  await demandOthersCurrent(cluster, target);
  cluster.state['isReplacing'] = true;
  await requestRemoval(cluster, target);
  const isGone = (now: Members): boolean => !now.voters.includes(target);
  if (await becomesTrue(cluster, isGone, APPLY_MS)) return { removed: target };

  const hasSpare = cluster.nodes.length > voters.length;
  // While the others replace a removed leader, it is seen neither to be gone nor to stay.
  if (!hasSpare && (await becomesTrue(cluster, (now) => !isGone(now), POLL_MS))) await shrinkWithout(cluster, target);
  if (!(await becomesTrue(cluster, isGone, ELECTION_MS))) throw refusal(`${target} still has its replica`);
  await cluster.start(target);
  return { removed: target };
}

/** Without a spare server, newer versions can only shrink the group. They then drop the replica that is furthest behind. */
async function shrinkWithout(cluster: ControlledCluster, target: NodeId): Promise<void> {
  await cluster.kill(target);
  const isOnlyOneBehind = ({ behind }: Members): boolean => behind.length === 1 && behind[0] === target;
  if (!(await becomesTrue(cluster, isOnlyOneBehind, ELECTION_MS))) throw refusal(`the others do not serve without ${target}`);
  await setReplicaCount(cluster, replicaCount(cluster.nodes) - 1);
}

/** Each call makes one change, and refuses until the target has a current replica. */
async function restoreTarget(cluster: ControlledCluster): Promise<void> {
  if (cluster.state['isReplacing'] !== true) return;
  const [target = ''] = cluster.targets;
  const fullCount = replicaCount(cluster.nodes);
  await cluster.start(target);
  // Changes of the stream are applied in order, so no earlier one is still open after this one.
  await atMetaLeader(cluster, updateDescription);
  const { voters, wantedCount } = await atMetaLeader(cluster, readMembers);
  if (wantedCount < fullCount) {
    await setReplicaCount(cluster, fullCount);
  } else if (voters.length < fullCount) {
    // Only a change of the number makes JetStream look for a server.
    await setReplicaCount(cluster, voters.length);
    await setReplicaCount(cluster, fullCount);
  } else if (!voters.includes(target)) {
    const follower = voters.at(-1) ?? '';
    await demandOthersCurrent(cluster, follower);
    await requestRemoval(cluster, follower);
  }
  const isBack = (now: Members): boolean => now.voters.length === fullCount && now.voters.includes(target) && !now.behind.includes(target);
  if (!(await becomesTrue(cluster, isBack, APPLY_MS))) throw refusal(`${target} has no current replica yet`);
  cluster.state['isReplacing'] = false;
}

/** Gives the stream its number of replicas again if a replacement has not ended. JetStream chooses their servers. */
export async function cleanUp(cluster: ClusterAfterRun, node: NodeId): Promise<void> {
  if (cluster.state['isReplacing'] !== true) return;
  const fullCount = replicaCount(cluster.nodes);
  const isRestored = await asOperator(addressOf(cluster, node, 'client'), async (connection) => {
    await updateDescription(connection);
    const { voters, wantedCount } = await readMembers(connection);
    if (voters.length === fullCount && wantedCount === fullCount) return true;
    // Only a change of the number makes JetStream look for a server.
    if (wantedCount === fullCount) await connection.manager.streams.update(stream, { num_replicas: voters.length });
    await connection.manager.streams.update(stream, { num_replicas: fullCount });
    // The next call would remove a replica that does not show yet.
    await sleep(APPLY_MS, undefined, { signal: cluster.signal });
    return false;
  }).catch(() => false);
  if (!isRestored)
    throw new Error(`The stream ${stream} may lack a replica. Restore it: nats stream edit ${stream} --replicas ${fullCount}`);
}

/** A removal deletes a copy of the data, so a careful operator first looks at the other copies. */
async function demandOthersCurrent(cluster: ControlledCluster, leaving: NodeId): Promise<void> {
  const areCurrent = ({ behind }: Members): boolean => behind.every((node) => node === leaving);
  if (!(await becomesTrue(cluster, areCurrent, APPLY_MS))) throw refusal(`a replica beside that of ${leaving} is not current`);
}

/** The answer proves nothing: without a spare server it is an error, yet older versions remove the replica. */
async function requestRemoval(cluster: ControlledCluster, peer: NodeId): Promise<void> {
  const subject = `$JS.API.STREAM.PEER.REMOVE.${stream}`;
  await atMetaLeader(cluster, ({ nats }) => nats.request(subject, JSON.stringify({ peer }), { timeout: REQUEST_TIMEOUT_MS }));
}

async function setReplicaCount(cluster: ControlledCluster, count: number): Promise<void> {
  await atMetaLeader(cluster, ({ manager }) => manager.streams.update(stream, { num_replicas: count }));
}

async function becomesTrue(cluster: ControlledCluster, condition: (members: Members) => boolean, withinMs: number): Promise<boolean> {
  const deadline = performance.now() + withinMs;
  while (performance.now() < deadline) {
    const members = await atMetaLeader(cluster, readMembers).catch(() => undefined);
    if (members !== undefined && condition(members)) return true;
    await sleep(POLL_MS, undefined, { signal: cluster.signal });
  }
  return false;
}

async function readMembers({ manager }: Connection): Promise<Members> {
  const { cluster, config } = await manager.streams.info(stream);
  if (cluster?.leader === undefined) throw refusal('the stream has no leader');
  const followers = cluster.replicas ?? [];
  return {
    voters: [cluster.leader, ...followers.map(({ name }) => name)],
    behind: followers.filter(({ current, offline }) => !current || offline).map(({ name }) => name),
    wantedCount: config.num_replicas,
  };
}

/** Requests go straight to the server that decides them, so that no partition delivers one after the fault has ended. */
async function atMetaLeader<Result>(cluster: ControlledCluster, act: (connection: Connection) => Promise<Result>): Promise<Result> {
  const { nodes } = cluster;
  const named = await Promise.all(nodes.map((node) => askForMetaLeader(cluster, node)));
  const leader = nodes.find((node) => named.filter((name) => name === node).length >= majorityOf(nodes.length));
  if (leader === undefined) throw refusal('no majority of the servers follows one leader');
  return asOperator(addressOf(cluster, leader, 'client'), act);
}

async function askForMetaLeader(cluster: ControlledCluster, node: NodeId): Promise<NodeId | undefined> {
  if (!cluster.isUp(node)) return undefined;
  const address = addressOf(cluster, node, 'status');
  const report = await fetchReport(address, AbortSignal.timeout(REQUEST_TIMEOUT_MS)).catch(() => undefined);
  return report?.meta_cluster?.leader;
}
