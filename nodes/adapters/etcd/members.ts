/**
 * Changes of etcd's members. A removed member exits, and its id is barred for good. So a node can only return empty, as a new member:
 * it joins as a learner, and is promoted when it has caught up.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type {
  ClusterAfterRun,
  ControlledCluster,
  Json,
  JsonObject,
  NodeId,
  NodeLaunch,
  RunState,
  ServiceFault,
} from '../../../src/core/index.ts';
import { messageOf } from '../../../src/core/index.ts';
import { askQuorum, type Endpoint, isRefusalOfLearner, type ProbedNode, post, refusedIf, unavailable } from './gateway.ts';

/** `name` is absent until the member has started. */
type Member = { readonly ID: string; readonly name?: string; readonly peerURLs: string[]; readonly isLearner?: boolean };

/** The latest replacement of a node. */
interface Replacement {
  readonly oldId: string;
  isEmptied: boolean;
}

/** What a run knows about the learner that never starts. */
interface UnusedLearner {
  /** Set from when it was seen until it is removed. */
  id: string | undefined;
  /** The additions without an answer. Each may still be committed. */
  openAdditions: number;
  additionCount: number;
  /** etcd allows only one learner, so changes that overlap share it, and both remove it. */
  latest?: { readonly member: Promise<Member>; readonly fromMs: number } | undefined;
}

/** The address of the learner that never starts. Faultline recognizes its own member by it. */
const UNUSED_URL = 'http://127.0.0.1:1';
/** etcd drops a change of members while another one is open. A later change does not wait for an addition that may be lost. */
const SHARED_MS = 40;
const SHARED_REMOVAL_MS = 200;
const LIST_PATH = '/v3/cluster/member/list';

export const memberChange: ServiceFault = {
  description: 'adds a member that never starts and has no vote, and removes it again',
  isInstant: true,
  mayOverlap: true,
  timeoutMs: 15_000,
  begin: addAndRemoveLearner,
};

export const leadershipTransfer: ServiceFault = {
  description: 'makes the leader hand over to another voter',
  purpose: 'leadership',
  mayOverlap: true,
  begin: transferLeadership,
};

export const memberReplacement: ServiceFault = {
  description: 'removes a node from the members, empties it, adds it as a learner, and promotes it',
  purpose: 'membership',
  isolates: true,
  rebuilds: true,
  mayOverlap: true,
  minNodes: 3,
  begin: { control: removeVoter },
  end: { control: restoreVoter },
};

/** The names of the voters, as this node knows them. A learner does not tell. */
export async function readVoters(node: ProbedNode): Promise<{ readonly voters?: string[] }> {
  const nodesById = node.state?.['nodesById'] as ReadonlyMap<string, NodeId> | undefined;
  const nameOf = ({ ID, name }: Member): string | undefined => (nodesById === undefined ? name : (nodesById.get(ID) ?? ID));
  try {
    const voters = membersIn(await post(node, LIST_PATH)).filter(({ isLearner }) => !isLearner);
    return { voters: voters.flatMap((member) => nameOf(member) ?? []).sort() };
  } catch (cause) {
    // Nothing of a run promotes the learner of an attached cluster, so its status must do without voters.
    if (nodesById !== undefined && isRefusalOfLearner(messageOf(cause))) return {};
    throw cause;
  }
}

/** The members of an attached cluster have other names than its nodes, so each node is asked for its id. */
export async function learnMemberIds(cluster: ClusterAfterRun): Promise<void> {
  const nodesById = new Map<string, NodeId>();
  for (const node of cluster.nodes) {
    const { header } = await post(endpointOf(cluster, node), '/v3/maintenance/status');
    nodesById.set(String(Object(header).member_id), node);
  }
  cluster.state['nodesById'] = nodesById;
}

/** An emptied node must join the cluster instead of founding one. A node that has data ignores the flag. */
export function joinFlags({ node, state }: Pick<NodeLaunch, 'node' | 'state'>): string[] {
  return replacementKey(node) in state ? ['--initial-cluster-state', 'existing'] : [];
}

function replacementKey(node: NodeId): string {
  return `replacementOf ${node}`;
}

/** The voters take turns. */
async function transferLeadership(node: ProbedNode): Promise<Json> {
  const { state = {} } = node;
  const turn = Number(state['transferCount'] ?? 0);
  state['transferCount'] = turn + 1;
  const { header, ...list } = await askQuorum(node, LIST_PATH, {}).catch(refusedIf(400, 412));
  const others = membersIn(list).filter(({ ID, isLearner }) => !isLearner && ID !== Object(header).member_id);
  const successor = others[turn % others.length];
  if (successor === undefined) throw unavailable('there is no other voter');
  // 400 and 412: the node no longer leads, or the successor no longer votes.
  await askQuorum(node, '/v3/maintenance/transfer-leadership', { targetID: successor.ID }).catch(refusedIf(400, 412));
  return { to: successor.name ?? successor.ID };
}

async function addAndRemoveLearner(node: ProbedNode): Promise<Json> {
  const learner = unusedLearnerOf(node.state ?? {});
  const { latest } = learner;
  const lagMs = performance.now() - (latest?.fromMs ?? 0);
  if (latest !== undefined && lagMs < SHARED_MS) return removeSharedLearner(node, await latest.member, lagMs, learner);
  const own = { member: provideLearner(node, learner), fromMs: performance.now() };
  learner.latest = own;
  try {
    const { ID } = await own.member;
    await removeUnusedLearner(node, ID, learner);
    return { removed: [ID] };
  } finally {
    if (learner.latest === own) learner.latest = undefined;
  }
}

/** The removal comes as much later as this change has begun later. etcd usually drops it, so it does not wait for long. */
async function removeSharedLearner(node: Endpoint, { ID }: Member, lagMs: number, learner: UnusedLearner): Promise<Json> {
  await delay(lagMs);
  const signal = AbortSignal.any([node.signal, AbortSignal.timeout(SHARED_REMOVAL_MS)]);
  await change({ ...node, signal }, 'remove', { ID });
  if (learner.id === ID) learner.id = undefined;
  return { removed: [ID] };
}

/** An earlier change may have been interrupted before it could remove its member. */
async function provideLearner(node: Endpoint, learner: UnusedLearner): Promise<Member> {
  return (await findUnusedLearner(node)) ?? (await addUnusedLearner(node, learner));
}

async function addUnusedLearner(node: Endpoint, learner: UnusedLearner): Promise<Member> {
  learner.openAdditions += 1;
  try {
    learner.additionCount += 1;
    const member = await addLearner(node, UNUSED_URL, distinctUrl(learner.additionCount));
    learner.openAdditions -= 1;
    return member;
  } catch (cause) {
    if (Object(cause).status !== 503) learner.openAdditions -= 1;
    throw cause;
  }
}

/** etcd derives the id of a member from its addresses and the current second, so a further address allows many learners in a second. */
function distinctUrl(count: number): string {
  return `http://127.1.${(count >> 8) % 256}.${count % 256}:1`;
}

async function removeUnusedLearner(node: Endpoint, ID: string, learner: UnusedLearner): Promise<void> {
  learner.id = ID;
  await change(node, 'remove', { ID });
  learner.id = undefined;
}

/** Removes the learner of a run that was killed. If that fails, `cleanUp` tries again. */
export async function removeEarlierLearner(cluster: ClusterAfterRun): Promise<void> {
  for (const node of cluster.nodes) {
    const endpoint = endpointOf(cluster, node);
    const found = await findUnusedLearner(endpoint).catch(() => undefined);
    if (found !== undefined) return removeUnusedLearner(endpoint, found.ID, unusedLearnerOf(cluster.state)).catch(() => {});
  }
}

/** etcd allows only one learner, so ours would keep the owner of the cluster from adding one. */
export async function cleanUp(cluster: ClusterAfterRun, node: NodeId): Promise<void> {
  const learner = unusedLearnerOf(cluster.state);
  const mayBeLeft = (): boolean => learner.id !== undefined || learner.openAdditions > 0;
  const endpoint = endpointOf(cluster, node);
  try {
    if (mayBeLeft()) {
      await Promise.allSettled(cluster.nodes.map((each) => awaitProposals(cluster, each)));
      await awaitProposals(cluster, node);
    }
    const found = await findUnusedLearner(endpoint);
    if (found !== undefined) await removeUnusedLearner(endpoint, found.ID, learner);
  } catch (cause) {
    if (mayBeLeft()) throw new Error(describeLeftLearner(learner), { cause });
  }
}

/**
 * Writes an entry that changes nothing. It follows what the node has proposed before, so those changes are then applied or lost for good.
 * A linearizable read would not wait for entries that are not committed yet.
 */
function awaitProposals(cluster: ClusterAfterRun, node: NodeId): Promise<unknown> {
  const key = Buffer.from(`${cluster.keyPrefix}faultline-filler`).toString('base64');
  return askQuorum(endpointOf(cluster, node), '/v3/kv/deleterange', { key });
}

function describeLeftLearner({ id }: UnusedLearner): string {
  const what = `Faultline's learner ${UNUSED_URL} may be left in the cluster.`;
  if (id === undefined) return `${what} If \`etcdctl member list\` shows it, remove it: etcdctl member remove ID`;
  return `${what} Remove it: etcdctl member remove ${BigInt(id).toString(16)}`;
}

function unusedLearnerOf(state: RunState): UnusedLearner {
  state['unusedLearner'] ??= { id: undefined, openAdditions: 0, additionCount: 0 } satisfies UnusedLearner;
  return state['unusedLearner'] as UnusedLearner;
}

/** Ours never starts, so it is never promoted. */
async function findUnusedLearner(node: Endpoint): Promise<Member | undefined> {
  const member = await findMember(node, UNUSED_URL);
  return member?.isLearner === true && !member.name ? member : undefined;
}

async function removeVoter(cluster: ControlledCluster): Promise<Json> {
  const [target = ''] = cluster.targets;
  const leader = leaderEndpoint(cluster);
  // A linearizable read would keep the change from a partitioned leader.
  const member = await findMember(leader, peerUrlOf(cluster, target));
  if (member === undefined) throw unavailable(`the leader does not know ${target} as a member`);
  cluster.state[replacementKey(target)] = { oldId: member.ID, isEmptied: false } satisfies Replacement;
  await change(leader, 'remove', { ID: member.ID });
  return { removed: member.ID };
}

/** Goes on from wherever the replacement stands. */
async function restoreVoter(cluster: ControlledCluster): Promise<void> {
  const [target = ''] = cluster.targets;
  const replacement = cluster.state[replacementKey(target)] as Replacement | undefined;
  if (replacement === undefined) return;
  const leader = leaderEndpoint(cluster);
  const url = peerUrlOf(cluster, target);
  // After a linearizable read, the node has applied all committed changes.
  await askQuorum(leader, '/v3/kv/range', { key: 'AA==' });
  let member = await findMember(leader, url);
  if (member?.ID === replacement.oldId) {
    // An unanswered removal could still take effect after the fault has ended, so it is completed.
    await change(leader, 'remove', { ID: member.ID });
    member = undefined;
  }
  if (member !== undefined && !member.isLearner) return;
  if (!replacement.isEmptied) await cluster.rebuild(target);
  replacement.isEmptied = true;
  // etcd allows only one learner.
  const unused = await findMember(leader, UNUSED_URL);
  if (unused !== undefined) await change(leader, 'remove', { ID: unused.ID });
  member ??= await addLearner(leader, url);
  if (!cluster.isUp(target)) await startLearner(cluster, target, member);
  await change(leader, 'promote', { ID: member.ID });
}

/** An empty node takes its id from the first peer that answers, and exits if that peer does not list it. */
async function startLearner(cluster: ControlledCluster, target: NodeId, { ID }: Member): Promise<void> {
  for (const peer of cluster.nodes.filter((node) => node !== target && cluster.isUp(node))) {
    const known = await findMember(endpointOf(cluster, peer), peerUrlOf(cluster, target));
    if (known?.ID !== ID) throw unavailable(`${peer} does not know yet that ${target} is a learner`);
  }
  await cluster.start(target);
  if (!cluster.isUp(target)) throw unavailable(`${target} has not joined yet`);
}

function leaderEndpoint(cluster: ControlledCluster): Endpoint {
  const leader = cluster.leader?.();
  if (leader === undefined) throw unavailable('no node leads');
  return endpointOf(cluster, leader);
}

export function endpointOf(cluster: ClusterAfterRun, node: NodeId): Endpoint {
  return { host: cluster.hosts[node] ?? '', ports: cluster.ports(node), signal: cluster.signal };
}

function peerUrlOf({ addresses }: ControlledCluster, node: NodeId): string {
  return `http://${addresses[node]}`;
}

async function findMember(node: Endpoint, url: string): Promise<Member | undefined> {
  // A learner refuses the request, with a status that depends on the version.
  const answer = await askQuorum(node, LIST_PATH, {}).catch(refusedIf(400, 412));
  return membersIn(answer).find(({ peerURLs }) => peerURLs.includes(url));
}

function membersIn({ members = [] }: JsonObject): Member[] {
  return members as Member[];
}

async function addLearner(node: Endpoint, ...peerURLs: string[]): Promise<Member> {
  const { member } = await change(node, 'add', { peerURLs, isLearner: true });
  return member as Member;
}

/**
 * etcd refuses if a concurrent change came first, if a learner has not caught up, or if a member was added in the same second: the new
 * one would get the removed member's id.
 */
function change(node: Endpoint, action: 'add' | 'remove' | 'promote', body: JsonObject): Promise<JsonObject> {
  return askQuorum(node, `/v3/cluster/member/${action}`, body).catch(refusedIf(400, 404, 412));
}
