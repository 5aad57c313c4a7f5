import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { FaultlineError, isJsonObject, type RunningCluster, type System } from '../../../src/core/index.ts';
import { defineSystem, majority } from '../../../src/system/index.ts';
import { client } from './client.ts';
import { ask, isServing, serverOf } from './commands.ts';
import { cleanUp, learnServerIds, memberRemoval, memberReplacement, noteServerIds, readVoters } from './members.ts';
import { plans } from './plans.ts';
import { defaultConfig, ports, prepareRejoin, propertiesOf, SYNC_LIMIT, setUp } from './settings.ts';
import { snapshot } from './snapshot.ts';

/** A small heap and a quick start. The performance data would be a file in /tmp that is named by the process id, which all nodes share. */
const javaOptions = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

/** An unmodified ZooKeeper ensemble. Each key is a znode. */
export const zookeeper: System = defineSystem({
  name: 'zookeeper',
  description: 'Apache ZooKeeper: the unmodified server of your distribution, with a znode for each key.',
  logPatterns: [/java\.lang\.(?:Assertion|StackOverflow)Error/],
  config: defaultConfig,
  ports,
  version: (settings) => java(settings, [], 'org.apache.zookeeper.version.VersionInfoMain'),
  // ZooKeeper replaces its epoch files by a rename, and does not sync their directory.
  fileSystem: 'ext4',
  setUp,
  bootstrap,
  prepare,
  cleanUp,
  launch(launch) {
    const { dataFolder, config, args } = launch;
    prepareRejoin(launch);
    const options = [...propertiesOf(config), ...args];
    return java(config, options, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', join(dataFolder, 'zoo.cfg'));
  },
  // A server answers this even without a quorum.
  ready: async (node) => (await ask(node, 'ruok')) === 'imok',
  async status(node) {
    const answer = await ask(node, 'srvr');
    const field = (name: string): string | undefined => new RegExp(`^${name}: (.*)$`, 'm').exec(answer)?.[1];
    // The upper half of a zxid is the epoch of the leader that proposed it.
    const epoch = Number(BigInt(field('Zxid') ?? 0) >> 32n);
    const voters = await readVoters(node, node.state ?? {});
    return { mode: field('Mode') ?? 'looking', epoch, znodes: Number(field('Node count') ?? 0), ...(voters.length > 0 && { voters }) };
  },
  // A server tells its data only to a session, and opening one is a write. The final reads compare the values.
  converged(bodies) {
    const serving = [...bodies.values()].filter(isJsonObject).filter(({ mode }) => mode !== 'looking');
    return serving.length === bodies.size && new Set(serving.map(({ znodes }) => znodes)).size === 1;
  },
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const role = String(body['mode']);
    const leads = role === 'leader';
    return {
      role,
      leads,
      ...(leads && { epoch: Number(body['epoch']) }),
      ...(Array.isArray(body['voters']) && { voters: body['voters'].map(String) }),
    };
  },
  snapshotPattern: /Getting a snapshot from leader/,
  whoServes: majority,
  keyConsistency: ({ beforeReads }) => (beforeReads === 'zxid' ? 'sequential' : 'linearizable'),
  tolerates: (kind) => !['bit-rot', 'truncated-file', 'disk-loss'].includes(kind),
  timing: ({ tickMs }) => ({ roundMs: tickMs / 2, failoverMs: [SYNC_LIMIT * tickMs, 2 * SYNC_LIMIT * tickMs] }),
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove'],
  sharedData: 'the root znode, which it overwrites before each read',
  defaultWorkload: 'register',
  otherWorkloads: ['kv', 'set'],
  faults: { snapshot, 'member-removal': memberRemoval, 'member-replacement': memberReplacement },
  defaultFaults: [
    'partition-leader',
    'partition-halves',
    'kill-leader',
    'power-cut',
    'power-cut-all',
    'delay',
    'hold',
    'slow-disk',
    'snapshot',
    'member-removal',
    'member-replacement',
  ],
  drawSettings: (draw) => ({
    snapshotCount: draw('snapshot', [defaultConfig.snapshotCount, 1000, 200]),
    syncBatchSize: draw('syncBatchSize', [0, 1]),
  }),
  durable: true,
  plans,
  client,
});

/** ZooKeeper does not sync its first snapshot, but needs it for a restart. Once a node serves, that snapshot survives power cuts. */
async function bootstrap(cluster: RunningCluster): Promise<void> {
  noteServerIds(cluster);
  await awaitService(cluster);
}

async function prepare(cluster: RunningCluster): Promise<void> {
  await awaitService(cluster);
  await learnServerIds(cluster);
}

async function awaitService(cluster: RunningCluster): Promise<void> {
  const { nodes, signal } = cluster;
  for (const node of nodes) while (!(await isServing(serverOf(cluster, node)))) await delay(100, undefined, { signal });
}

function java(
  { binary, classPath }: typeof defaultConfig,
  options: readonly string[],
  ...main: string[]
): { file: string; args: string[] } {
  const [jar = ''] = classPath.split(':');
  if (jar.endsWith('.jar') && !existsSync(jar))
    throw new FaultlineError(
      'node-not-spawned',
      `Expected ZooKeeper in ${jar}, but it is not installed. On Debian: apt-get install zookeeper. Or change the setting classPath.`,
    );
  return { file: binary, args: [...javaOptions, ...options, '-cp', classPath, ...main] };
}
