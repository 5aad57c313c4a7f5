/**
 * Changes of the voters by dynamic reconfiguration. A removed server goes on as a follower without a vote. Each change names the version of
 * the configuration that it replaces, so a delayed request cannot undo a later one.
 */
import type { ControlledCluster, Json, NodeId, ServiceFault } from '../../../src/core/index.ts';
import { inSession, isServing, type Server, serverOf, unavailable } from './commands.ts';
import type { Session } from './session.ts';
import { ports, SUPERUSER_LOGIN, serverId, serverLine } from './settings.ts';

/** How far the present change has come. */
type Stage = 'unchanged' | 'removing' | 'adding';

const REQUEST_TIMEOUT_MS = 4000;

const membership = { purpose: 'membership', isolates: true, minNodes: 3, begin: { control: beginRemoval } } as const;

export const memberRemoval: ServiceFault = {
  ...membership,
  description: 'removes a server from the ensemble, and adds it again with its data',
  end: { control: (cluster) => restoreVoter(cluster, { empties: false }) },
};

export const memberReplacement: ServiceFault = {
  ...membership,
  description: 'removes a server from the ensemble, empties it, and adds it again when it has caught up',
  rebuilds: true,
  end: { control: (cluster) => restoreVoter(cluster, { empties: true }) },
};

/** The voters in the answer to `conf`, or in the znode of the configuration. */
export function votersIn(configuration: string, nodes: readonly NodeId[]): NodeId[] {
  const ids = [...configuration.matchAll(/^server\.(\d+)=.*:participant/gm)].map(([, id]) => id);
  return nodes.filter((node) => ids.includes(serverId(nodes, node)));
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
  await atLeader(cluster, async (session, { voters, version }) => {
    if (!voters.includes(target)) await session.reconfigure({ joining: `${serverLine(cluster.hosts, target)};${ports.client}`, version });
  });
}

function remove(cluster: ControlledCluster, target: NodeId): Promise<void> {
  return atLeader(cluster, async (session, { voters, version }) => {
    setStage(cluster, 'removing');
    if (voters.includes(target)) await session.reconfigure({ leaving: serverId(cluster.nodes, target), version });
  });
}

function setStage({ state }: ControlledCluster, stage: Stage): void {
  state['memberChange'] = stage;
}

interface Configuration {
  readonly voters: readonly NodeId[];
  readonly version: bigint;
}

/** Opening a session is a write, so the configuration has all changes that were committed before. */
async function atLeader(cluster: ControlledCluster, act: (session: Session, configuration: Configuration) => Promise<void>): Promise<void> {
  const leader = cluster.leader?.();
  if (leader === undefined) throw unavailable('no server leads');
  await inSession(withTimeout(cluster, leader), async (session) => {
    await session.logIn(SUPERUSER_LOGIN);
    const configuration = (await session.get('/zookeeper/config'))?.data ?? '';
    const version = /^version=(\w+)/m.exec(configuration)?.[1];
    if (version === undefined) throw new Error(`expected a version in /zookeeper/config, got ${JSON.stringify(configuration)}`);
    await act(session, { voters: votersIn(configuration, cluster.nodes), version: BigInt(`0x${version}`) });
  });
}

function withTimeout(cluster: ControlledCluster, node: NodeId): Server {
  return { ...serverOf(cluster, node), signal: AbortSignal.any([cluster.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]) };
}
