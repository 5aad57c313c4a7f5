/**
 * What an operator does to a replica set. No change of members uses `force`, which may undo majority writes. No fault has the purpose
 * `snapshot`, because lag never causes an initial sync: only an empty member makes one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Db } from 'mongodb';
import {
  type ClusterAfterRun,
  type ControlledCluster,
  type Json,
  messageOf,
  type NodeId,
  type RunState,
  type ServiceFault,
} from '../../../src/core/index.ts';
import { isOutage, onServer, port, type Server, serverOf } from './driver.ts';
import { type Member, memberNode, storedMembers } from './status.ts';

/** A change waits this long for a majority. Afterwards it may still take effect. */
const CHANGE_MS = 3000;
/** A paused server does not keep that limit. */
const ANSWER_MS = 5000;
const CHECKPOINT_MS = 15_000;
/** A successor must win its election and catch up before it accepts a change. */
const SUCCESSOR_MS = 5000;
const POLL_MS = 100;
const STEP_DOWN_SECONDS = 3;

/** The errors of a change that comes too early, has lost a race with another one, or has not reached a majority in time. */
const passingErrors = new Set([
  'ConfigurationInProgress',
  'ConflictingOperationInProgress',
  'CurrentConfigNotCommittedYet',
  'ExceededTimeLimit',
  'MaxTimeMSExpired',
  'NewReplicaSetConfigurationIncompatible',
  'NodeNotFound',
]);

/** A member of an attached replica set, with the settings that its owner has given it. */
interface Removal {
  readonly member: Member;
  /** Its place among the members, by which scripts often name it. */
  readonly position: number;
  /** Beside an arbiter, MongoDB may refuse a new member that can be elected: it could win before it has the committed writes. */
  readonly needsTwoSteps: boolean;
  isUndone: boolean;
}

/** It stands in for `compact`, which has nothing to free in files as small as those of a run. */
export const checkpoint: ServiceFault = {
  description: 'makes a server write a checkpoint of its data files',
  purpose: 'compaction',
  isInstant: true,
  mayOverlap: true,
  timeoutMs: 2 * CHECKPOINT_MS,
  async begin(server) {
    const { ok } = await request(server, (database) => database.admin().command({ fsync: 1 }), CHECKPOINT_MS);
    return { ok };
  },
};

export const leadershipTransfer: ServiceFault = {
  description: 'makes the primary step down in favour of a secondary that has caught up',
  purpose: 'leadership',
  mayOverlap: true,
  timeoutMs: 2 * ANSWER_MS,
  begin: requestStepDown,
};

export const memberRemoval: ServiceFault = {
  description: 'removes a member from the replica set, and adds it again with its data',
  purpose: 'membership',
  mayOverlap: true,
  isolates: true,
  minNodes: 3,
  begin: { control: (cluster) => remove(cluster, { mustEmpty: false }) },
  end: { control: addAgain },
};

export const memberReplacement: ServiceFault = {
  ...memberRemoval,
  description: 'removes a member from the replica set, deletes its data, and adds it again, so that it makes an initial sync',
  rebuilds: true,
  begin: { control: (cluster) => remove(cluster, { mustEmpty: true }) },
};

async function remove(cluster: ControlledCluster, { mustEmpty }: { readonly mustEmpty: boolean }): Promise<Json> {
  const [target = ''] = cluster.targets;
  cluster.state['mustEmptyMember'] = mustEmpty;
  // A primary cannot remove itself.
  const primary = requirePrimary(cluster) === target ? await stepDown(cluster, target) : requirePrimary(cluster);
  const isTarget = (member: Member): boolean => memberNode(member, cluster.state) === target;
  const version = await reconfigure(serverOf(cluster, primary), (members) => {
    if (cluster.keyPrefix !== undefined) noteRemoval(cluster, target, members);
    return members.filter((member) => !isTarget(member));
  });
  return { removed: target, version };
}

function noteRemoval({ state }: ControlledCluster, target: NodeId, members: readonly Member[]): void {
  // The member may not have its own settings back yet.
  if (removalOf(state, target)?.isUndone === false) return;
  const position = members.findIndex((member) => memberNode(member, state) === target);
  const member = members[position];
  if (member === undefined) throw refusal(`the primary does not know ${target} as a member`);
  const isBesideArbiter = members.some((other) => other !== member && other.arbiterOnly === true);
  if (member.arbiterOnly === true && isBesideArbiter) throw refusal(`MongoDB may refuse to add ${target} again, as a second arbiter`);
  const needsTwoSteps = isBesideArbiter && member.priority !== 0;
  state[removalKey(target)] = { member, position, needsTwoSteps, isUndone: false } satisfies Removal;
}

/** Resolves to the successor, once it accepts writes. */
async function stepDown(cluster: ControlledCluster, node: NodeId): Promise<NodeId> {
  const { state, signal } = cluster;
  const hello = (asked: NodeId) => request(serverOf(cluster, asked), (database) => database.command({ hello: 1 }));
  await requestStepDown(serverOf(cluster, node));
  for (let waitedMs = 0; waitedMs < SUCCESSOR_MS; waitedMs += POLL_MS) {
    await delay(POLL_MS, undefined, { signal });
    const { primary: host } = await hello(node);
    const successor = host === undefined ? node : (memberNode({ host }, state) ?? node);
    if (successor !== node && (await hello(successor))['isWritablePrimary'] === true) return successor;
  }
  throw refusal(`${node} has stepped down, but has no successor yet`);
}

async function requestStepDown(primary: Server): Promise<Json> {
  const command = { replSetStepDown: STEP_DOWN_SECONDS, secondaryCatchUpPeriodSecs: STEP_DOWN_SECONDS - 1 };
  const { ok } = await request(primary, (database) => database.admin().command(command));
  return { ok };
}

/** Goes on from wherever the change stands. */
async function addAgain(cluster: ControlledCluster): Promise<Json> {
  const { state } = cluster;
  const [target = ''] = cluster.targets;
  if (cluster.keyPrefix !== undefined) {
    const removal = removalOf(state, target);
    if (removal === undefined || removal.isUndone) return null;
    await cluster.start(target);
    return { added: target, version: await undoRemoval(serverOf(cluster, requirePrimary(cluster)), removal) };
  }
  const isTarget = (member: Member): boolean => memberNode(member, state) === target;
  const stored = (await request(serverOf(cluster, requirePrimary(cluster)), storedMembers)).find(isTarget);
  if (stored?.newlyAdded === true) throw refusal(`${target} does not vote yet`);
  if (stored === undefined && state['mustEmptyMember'] === true) await cluster.rebuild(target);
  // From here on, the target may become a voter at any time.
  state['mustEmptyMember'] = false;
  await cluster.start(target);

  // Even if the target is still a member, a new version is needed: it overrules a removal whose outcome is unknown.
  const version = await reconfigure(serverOf(cluster, requirePrimary(cluster)), (members, next) => {
    if (members.some(isTarget)) return members;
    // With an id that is used again, others could credit an emptied member with the writes that it had before.
    return [...members, { _id: cluster.nodes.length + next, host: `${target}:${port}` }];
  });
  return { added: target, version };
}

/**
 * Gives an attached set its member back, and resolves to the new version. After the first of two steps it rejects with a refusal, and a later
 * call goes on.
 */
async function undoRemoval(primary: Server, removal: Removal): Promise<number> {
  const { member, position, needsTwoSteps } = removal;
  const isRemoved = ({ host }: Member): boolean => host === member.host;
  const stored = (await request(primary, storedMembers)).find(isRemoved);
  if (needsTwoSteps && stored?.newlyAdded === true) throw refusal(`${member.host} does not vote yet`);
  const isFirstStep = needsTwoSteps && stored === undefined;
  const added = isFirstStep ? { ...member, priority: 0 } : member;
  // Even if it is still a member, a new version is needed: it overrules a removal whose outcome is unknown.
  const version = await reconfigure(primary, (members) => members.filter((each) => !isRemoved(each)).toSpliced(position, 0, added));
  if (isFirstStep) throw refusal(`${member.host} does not have its priority yet`);
  removal.isUndone = true;
  return version;
}

/** Adds each member again whose removal has not ended. Only the primary accepts that. */
export async function cleanUp(cluster: ClusterAfterRun, node: NodeId): Promise<void> {
  const removals = cluster.nodes.flatMap((each) => removalOf(cluster.state, each) ?? []);
  for (const removal of removals.filter(({ isUndone }) => !isUndone)) {
    try {
      await undoRemoval(serverOf(cluster, node), removal);
    } catch (cause) {
      throw new Error(describeRepair(removal), { cause });
    }
  }
}

/** The commands are right however far the change has come. */
function describeRepair({ member, needsTwoSteps }: Removal): string {
  const host = JSON.stringify(member.host);
  const added = JSON.stringify(needsTwoSteps ? { ...member, priority: 0 } : member);
  const add = `if (!rs.conf().members.some((m) => m.host === ${host})) rs.add(${added})`;
  const awaitVote = 'while (rs.status().votingMembersCount < rs.conf().members.filter((m) => m.votes > 0).length) sleep(500)';
  const raise = `c = rs.conf(); c.members.find((m) => m.host === ${host}).priority = ${member.priority}; rs.reconfig(c)`;
  const commands = needsTwoSteps ? [add, awaitVote, raise] : [add];
  return `${member.host} may be left out of the replica set. Add it in mongosh at the primary: ${commands.join('; ')}`;
}

function removalOf(state: RunState, node: NodeId): Removal | undefined {
  return state[removalKey(node)] as Removal | undefined;
}

function removalKey(node: NodeId): string {
  return `removalOf ${node}`;
}

/** Resolves to the version of the new configuration, once a majority has it. */
function reconfigure(primary: Server, change: (members: Member[], version: number) => Member[]): Promise<number> {
  return request(primary, async (database) => {
    const { config } = await database.admin().command({ replSetGetConfig: 1 });
    const version = config.version + 1;
    const replSetReconfig = { ...config, version, members: change(config.members, version) };
    await database.admin().command({ replSetReconfig, maxTimeMS: CHANGE_MS });
    return version;
  });
}

function requirePrimary(cluster: ControlledCluster): NodeId {
  const primary = cluster.leader?.();
  if (primary === undefined) throw refusal('there is no primary');
  return primary;
}

/** Rejects with a refusal if other faults explain the failure. */
async function request<T>(server: Server, act: (database: Db) => Promise<T>, limitMs = ANSWER_MS): Promise<T> {
  const timeout = delay(limitMs, undefined, { ref: false }).then(() => Promise.reject(refusal(`${server.node} did not answer in time`)));
  try {
    return await Promise.race([onServer(server, act), timeout]);
  } catch (cause) {
    const { name, codeName } = Object(cause);
    // A probe that fails closes the shared driver, so the driver's own errors are of many kinds.
    const isOfDriver = String(name).startsWith('Mongo') && codeName === undefined;
    throw isOfDriver || isOutage(cause) || passingErrors.has(codeName) ? refusal(messageOf(cause)) : cause;
  }
}

function refusal(reason: string): Error {
  return Object.assign(new Error(reason), { status: 503 });
}
