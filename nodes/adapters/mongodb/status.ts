/** What a server says about itself. It also answers while it is removed, empty or recovering, although it then refuses most commands. */
import type { Db, Document } from 'mongodb';
import { isJsonObject, type Json, type NodeId, type Observation, type RunningCluster, type RunState } from '../../../src/core/index.ts';
import { sameStatus } from '../../../src/system/index.ts';
import { collectionName, isOutage, onServer, serverOf } from './driver.ts';

export interface Member {
  readonly _id: number;
  readonly host: string;
  /** It does not vote until the primary has seen it finish its initial sync. */
  readonly newlyAdded?: boolean;
}

/** By the errors of `replSetGetStatus`. */
const rolesOutside: Readonly<Record<string, string>> = { InvalidReplicaSetConfig: 'removed', NotYetInitialized: 'startup' };

/** `dbHash` would lock the database: it would wait for open transactions, and abort new ones meanwhile. */
const checksum = [{ $group: { _id: null, sum: { $sum: { $mod: [{ $toHashedIndexKey: '$$ROOT' }, 2 ** 31 - 1] } } } }];

export async function fetchMemberStatus(database: Db, state: RunState): Promise<Json> {
  const { role, term } = await fetchRoleAndTerm(database);
  if (role !== 'primary' && role !== 'secondary') return { role, term, data: null };
  try {
    const members = (await storedMembers(database)).filter(({ newlyAdded }) => newlyAdded !== true);
    const voters = members.flatMap((member) => memberNode(member, state) ?? []);
    const [total] = await database.collection(collectionName).aggregate(checksum).toArray();
    // A part of the voters would give a wrong majority.
    return { role, term, ...(voters.length === members.length && { voters }), data: String(total?.['sum'] ?? 0) };
  } catch (cause) {
    // The role has changed meanwhile.
    if (Object(cause).name === 'MongoServerError' && isOutage(cause)) return { role, term, data: null };
    throw cause;
  }
}

async function fetchRoleAndTerm(database: Db): Promise<{ readonly role: string; readonly term: number | null }> {
  try {
    const { members, term } = await database.admin().replSetGetStatus();
    const { stateStr } = members.find(({ self }: Document) => self);
    return { role: stateStr.toLowerCase(), term };
  } catch (cause) {
    const role = rolesOutside[Object(cause).codeName];
    if (role === undefined) throw cause;
    return { role, term: null };
  }
}

/** `replSetGetConfig` would hide `newlyAdded`. */
export async function storedMembers({ client }: Db): Promise<readonly Member[]> {
  const config = await client.db('local').collection('system.replset').findOne();
  return config?.['members'] ?? [];
}

/** The members of an attached replica set know each other by other addresses than those of the attach file, so each is asked for its own. */
export async function learnMembers(cluster: RunningCluster): Promise<void> {
  const nodesByHost = new Map<string, NodeId>();
  for (const node of cluster.nodes) {
    const hello = await onServer(serverOf(cluster, node), (database) => database.command({ hello: 1 })).catch(() => undefined);
    if (hello?.['me'] !== undefined) nodesByHost.set(hello['me'], node);
  }
  cluster.state['nodesByHost'] = nodesByHost;
}

/** Undefined for a member that the attach file does not name. Where Faultline starts the nodes, their names are their host names. */
export function memberNode({ host }: Pick<Member, 'host'>, state: RunState): NodeId | undefined {
  const nodesByHost = state['nodesByHost'] as ReadonlyMap<string, NodeId> | undefined;
  return nodesByHost === undefined ? host.slice(0, host.lastIndexOf(':')) : nodesByHost.get(host);
}

export function readStatus(body: Json): Observation | undefined {
  if (!isJsonObject(body)) return undefined;
  const { role, term, voters } = body;
  return {
    role: String(role),
    leads: role === 'primary',
    ...(typeof term === 'number' && term >= 0 && { epoch: term }),
    ...(Array.isArray(voters) && { voters: voters.map(String) }),
  };
}

/** Members that cannot show their data do not agree. */
export function converged(bodies: ReadonlyMap<NodeId, Json>): boolean {
  return [...bodies.values()].every((body) => isJsonObject(body) && body['data'] !== null) && sameStatus('data')(bodies);
}
