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
  /** An arbiter votes, and has no data. */
  readonly arbiterOnly?: boolean;
  readonly votes?: number;
  /** With 0, it never becomes the primary. */
  readonly priority?: number;
  readonly secondaryDelaySecs?: number;
}

/** By the errors of `replSetGetStatus`. */
const rolesOutside: Readonly<Record<string, string>> = { InvalidReplicaSetConfig: 'removed', NotYetInitialized: 'startup' };

/** `dbHash` would lock the database: it would wait for open transactions, and abort new ones meanwhile. */
const checksum = [{ $group: { _id: null, sum: { $sum: { $mod: [{ $toHashedIndexKey: '$$ROOT' }, 2 ** 31 - 1] } } } }];

export async function fetchMemberStatus(database: Db, state: RunState): Promise<Json> {
  const { role, term, host } = await fetchOwnState(database);
  if (role !== 'primary' && role !== 'secondary') return { role, term, data: null };
  try {
    const members = await storedMembers(database);
    const voting = members.filter(({ newlyAdded, votes }) => newlyAdded !== true && votes !== 0);
    const voters = voting.map((member) => memberNode(member, state) ?? member.host);
    const { priority, secondaryDelaySecs = 0 } = members.find((member) => member.host === host) ?? {};
    const limits = { ...(priority === 0 && { canLead: false }), ...(secondaryDelaySecs > 0 && { isDelayed: true }) };
    const [total] = await database.collection(collectionName).aggregate(checksum).toArray();
    return { role, term, voters, ...limits, data: String(total?.['sum'] ?? 0) };
  } catch (cause) {
    // The role has changed meanwhile.
    if (Object(cause).name === 'MongoServerError' && isOutage(cause)) return { role, term, data: null };
    throw cause;
  }
}

async function fetchOwnState(database: Db): Promise<{ readonly role: string; readonly term: number | null; readonly host?: string }> {
  try {
    const { members, term } = await database.admin().replSetGetStatus();
    const { stateStr, name } = members.find(({ self }: Document) => self);
    return { role: stateStr.toLowerCase(), term, host: name };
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
  const { role, term, voters, canLead } = body;
  return {
    role: String(role),
    leads: role === 'primary',
    ...(typeof term === 'number' && term >= 0 && { epoch: term }),
    ...(Array.isArray(voters) && { voters: voters.map(String) }),
    ...(canLead === false && { canLead }),
    ...(!keepsCurrentData(body) && { hasReplica: false }),
  };
}

/** Members that cannot show their data do not agree. */
export function converged(bodies: ReadonlyMap<NodeId, Json>): boolean {
  const compared = new Map([...bodies].filter(([, body]) => keepsCurrentData(body)));
  const haveData = [...compared.values()].every((body) => isJsonObject(body) && body['data'] !== null);
  return compared.size > 0 && haveData && sameStatus('data')(compared);
}

/** An arbiter has no data, and a delayed member stays behind on purpose, often for hours. */
function keepsCurrentData(body: Json): boolean {
  return !isJsonObject(body) || (body['role'] !== 'arbiter' && body['isDelayed'] !== true);
}
