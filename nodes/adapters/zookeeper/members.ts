/**
 * Changes of the voters by dynamic reconfiguration. A removed server goes on as a follower without a vote. Each change names the version of
 * the configuration that it replaces, so a delayed request cannot undo a later one.
 */
import type { ClusterAfterRun, ControlledCluster, Json, NodeId, RunningCluster, RunState, ServiceFault } from '../../../src/core/index.ts';
import { ask, inSession, isServing, type Server, serverOf, unavailable } from './commands.ts';
import type { Session } from './session.ts';
import { ports, SUPERUSER_LOGIN, serverId, serverLine } from './settings.ts';

/** How far the present change has come. */
type Stage = 'unchanged' | 'removing' | 'adding';

/** A server of an attached ensemble, whose id and addresses are not those that Faultline would give it. */
interface Removal {
  readonly id: string;
  /** Its line in the configuration. */
  readonly line: string;
  isUndone: boolean;
}

const REQUEST_TIMEOUT_MS = 4000;

const membership = { purpose: 'membership', isolates: true, minNodes: 3, begin: { control: beginRemoval } } as const;

export const memberRemoval: ServiceFault = {
  ...membership,
  description: 'removes a server from the ensemble, and adds it again with its data',
  mayOverlap: true,
  end: { control: (cluster) => restoreVoter(cluster, { empties: false }) },
};

export const memberReplacement: ServiceFault = {
  ...membership,
  description: 'removes a server from the ensemble, empties it, and adds it again when it has caught up',
  rebuilds: true,
  end: { control: (cluster) => restoreVoter(cluster, { empties: true }) },
};

/** What a run knows about the servers. */
interface Ensemble {
  readonly nodesById: ReadonlyMap<string, NodeId>;
  /** Only if a server does not answer `conf`: the nodes that were no observers at the start. */
  readonly fixedVoters?: readonly NodeId[];
}

/** For nodes that Faultline starts. */
export function noteServerIds({ nodes, state }: RunningCluster): void {
  state['ensemble'] = { nodesById: new Map(nodes.map((node) => [serverId(nodes, node), node])) } satisfies Ensemble;
}

/** The servers of an attached ensemble have ids of their own, which they tell only while they serve. */
export async function learnServerIds(cluster: RunningCluster): Promise<void> {
  const nodesById = new Map<string, NodeId>();
  const participants: NodeId[] = [];
  for (const node of cluster.nodes) {
    const server = serverOf(cluster, node);
    if (!(await ask(server, 'srvr')).includes('Mode: observer')) participants.push(node);
    const id = idIn(await ask(server, 'conf'));
    if (id !== undefined) nodesById.set(id, node);
  }
  const knowsAll = nodesById.size === cluster.nodes.length;
  cluster.state['ensemble'] = (knowsAll ? { nodesById } : { nodesById, fixedVoters: participants }) satisfies Ensemble;
}

/** The voters as this server knows them. It tells none while it has no quorum. */
export async function readVoters(server: Server, state: RunState): Promise<string[]> {
  const ensemble = state['ensemble'] as Ensemble | undefined;
  if (ensemble === undefined) return [];
  if (ensemble.fixedVoters !== undefined) return [...ensemble.fixedVoters];
  return votersIn(await ask(server, 'conf'), ensemble.nodesById);
}

/** The voters in the answer to `conf`. The attach file may not name all of them. */
export function votersIn(configuration: string, nodesById: ReadonlyMap<string, NodeId>): string[] {
  return [...voterLines(configuration).keys()].map((id) => nodesById.get(id) ?? `server.${id}`).sort();
}

function idIn(answerToConf: string): string | undefined {
  return /^serverId=(\d+)/m.exec(answerToConf)?.[1];
}

/** By the ids of the servers. */
function voterLines(configuration: string): ReadonlyMap<string, string> {
  return new Map([...configuration.matchAll(/^server\.(\d+)=.*:participant.*/gm)].map(([line, id = '']) => [id, line]));
}

async function beginRemoval(cluster: ControlledCluster): Promise<Json> {
  const [target = ''] = cluster.targets;
  setStage(cluster, 'unchanged');
  await remove(cluster, target);
  return { removed: target };
}

/** Goes on from wherever the change stands. */
async function restoreVoter(cluster: ControlledCluster, { empties }: { readonly empties: boolean }): Promise<void> {
  const [target = ''] = cluster.targets;
  const stage = (cluster.state['memberChange'] ?? 'unchanged') as Stage;
  if (stage === 'unchanged') return;
  if (stage === 'removing') {
    // An unanswered removal could still take effect after the fault has ended, so it is completed.
    await remove(cluster, target);
    if (empties) await cluster.rebuild(target);
    setStage(cluster, 'adding');
  }
  if (!cluster.isUp(target)) await cluster.start(target);
  // A voter without data could help to elect a leader that lacks committed writes.
  if (!(await isServing(withTimeout(cluster, target)))) throw unavailable(`${target} has not caught up yet`);
  const line = `${serverLine(cluster.hosts, target)};${ports.client}`;
  await add(leaderOf(cluster), removalOf(cluster, target) ?? { id: serverId(cluster.nodes, target), line, isUndone: false });
}

/** Adds each server again whose removal has not ended. Any server passes that on to the leader. */
export async function cleanUp(cluster: ClusterAfterRun, node: NodeId): Promise<void> {
  const removals = cluster.nodes.flatMap((each) => removalOf(cluster, each) ?? []);
  for (const removal of removals.filter(({ isUndone }) => !isUndone)) {
    try {
      await add(withTimeout(cluster, node), removal);
    } catch (cause) {
      throw new Error(`Server ${removal.id} may be left out of the ensemble. Add it in zkCli.sh: reconfig -add ${removal.line}`, { cause });
    }
  }
}

async function add(server: Server, removal: Removal): Promise<void> {
  await asSuperuser(server, async (session, { voters, version }) => {
    if (!voters.has(removal.id)) await session.reconfigure({ joining: removal.line, version });
  });
  removal.isUndone = true;
}

async function remove(cluster: ControlledCluster, target: NodeId): Promise<void> {
  const isAttached = cluster.keyPrefix !== undefined;
  const id = isAttached ? (removalOf(cluster, target)?.id ?? (await askForId(cluster, target))) : serverId(cluster.nodes, target);
  await asSuperuser(leaderOf(cluster), async (session, { voters, version }) => {
    const line = voters.get(id);
    if (isAttached && line !== undefined) cluster.state[removalKey(target)] = { id, line, isUndone: false } satisfies Removal;
    if (isAttached && removalOf(cluster, target) === undefined) throw unavailable(`${target} is no voter`);
    setStage(cluster, 'removing');
    if (line !== undefined) await session.reconfigure({ leaving: id, version });
  });
}

async function askForId(cluster: ControlledCluster, node: NodeId): Promise<string> {
  const answer = await ask(withTimeout(cluster, node), 'conf').catch(() => '');
  const id = idIn(answer);
  if (id === undefined) throw unavailable(`${node} has not answered the command conf with its id`);
  return id;
}

function removalOf({ state }: ClusterAfterRun, node: NodeId): Removal | undefined {
  return state[removalKey(node)] as Removal | undefined;
}

function removalKey(node: NodeId): string {
  return `removalOf ${node}`;
}

function setStage({ state }: ControlledCluster, stage: Stage): void {
  state['memberChange'] = stage;
}

interface Configuration {
  /** The line of each voter, by its id. */
  readonly voters: ReadonlyMap<string, string>;
  readonly version: bigint;
}

/** Opening a session is a write, so the configuration has all changes that were committed before. */
async function asSuperuser(server: Server, act: (session: Session, configuration: Configuration) => Promise<void>): Promise<void> {
  await inSession(server, async (session) => {
    await session.logIn(SUPERUSER_LOGIN);
    const configuration = (await session.get('/zookeeper/config'))?.data ?? '';
    const version = /^version=(\w+)/m.exec(configuration)?.[1];
    if (version === undefined) throw new Error(`expected a version in /zookeeper/config, got ${JSON.stringify(configuration)}`);
    await act(session, { voters: voterLines(configuration), version: BigInt(`0x${version}`) });
  });
}

function leaderOf(cluster: ControlledCluster): Server {
  const leader = cluster.leader?.();
  if (leader === undefined) throw unavailable('no server leads');
  return withTimeout(cluster, leader);
}

function withTimeout(cluster: ClusterAfterRun, node: NodeId): Server {
  return { ...serverOf(cluster, node), signal: AbortSignal.any([cluster.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]) };
}
