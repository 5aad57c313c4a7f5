import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { FaultlineError, isJsonObject, type NodeLaunch, type RunningCluster, type System } from '../../../src/core/index.ts';
import { type Configured, defineSystem, majority } from '../../../src/system/index.ts';
import { client } from './client.ts';
import { plans } from './plans.ts';
import { SESSION_TIMEOUT_MS } from './session.ts';

const defaultConfig = {
  binary: 'java',
  /** ZooKeeper with its libraries, and a logger. */
  classPath: '/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar',
  tickMs: 200,
  beforeReads: 'write',
};

const ports = { client: 2181, peer: 3888, quorum: 2888 };
/** A server gives up a peer after this many ticks of silence. */
const SYNC_LIMIT = 10;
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
  launch: ({ dataFolder, config, args }) =>
    java(config, args, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', join(dataFolder, 'zoo.cfg')),
  // A server answers this even without a quorum.
  ready: async (node) => (await ask(node, 'ruok')) === 'imok',
  async status(node) {
    const answer = await ask(node, 'srvr');
    const field = (name: string): string | undefined => new RegExp(`^${name}: (.*)$`, 'm').exec(answer)?.[1];
    // The upper half of a zxid is the epoch of the leader that proposed it.
    const epoch = Number(BigInt(field('Zxid') ?? 0) >> 32n);
    return { mode: field('Mode') ?? 'looking', epoch, znodes: Number(field('Node count') ?? 0) };
  },
  // A server tells its data only to a session, and opening one is a write. The final reads compare the values.
  converged(bodies) {
    const serving = [...bodies.values()].filter(isJsonObject).filter(({ mode }) => mode !== 'looking');
    return serving.length === bodies.size && new Set(serving.map(({ znodes }) => znodes)).size === 1;
  },
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const role = String(body['mode']);
    return role === 'leader' ? { role, leads: true, epoch: Number(body['epoch']) } : { role, leads: false };
  },
  whoServes: majority,
  tolerates: (kind) => !['bit-rot', 'truncated-file', 'disk-loss'].includes(kind),
  timing: ({ tickMs }) => ({ roundMs: tickMs / 2, failoverMs: [SYNC_LIMIT * tickMs, 2 * SYNC_LIMIT * tickMs] }),
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove'],
  defaultWorkload: 'register',
  otherWorkloads: ['kv', 'set'],
  defaultFaults: ['partition-leader', 'partition-halves', 'kill-leader', 'power-cut', 'power-cut-all', 'delay', 'hold'],
  durable: true,
  plans,
  client,
});

async function setUp(
  { node, hosts, dataFolder, config }: Configured<NodeLaunch, typeof defaultConfig>,
  cluster: RunningCluster,
): Promise<void> {
  const settings = [
    `dataDir=${dataFolder}`,
    `clientPort=${ports.client}`,
    `tickTime=${config.tickMs}`,
    'initLimit=25',
    `syncLimit=${SYNC_LIMIT}`,
    `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
    // In KiB. By default the log grows by 64 MiB at a time.
    'preAllocSize=1024',
    'admin.enableServer=false',
    '4lw.commands.whitelist=ruok,srvr',
    'standaloneEnabled=false',
    ...cluster.nodes.map((each, i) => `server.${i + 1}=${hosts[each]}:${ports.quorum}:${ports.peer}`),
  ];
  const script = 'cd "$1" && echo "$2" > myid && printf "%s\\n" "$3" > zoo.cfg';
  await cluster.run(node, {
    file: 'sh',
    args: ['-c', script, 'sh', dataFolder, `${cluster.nodes.indexOf(node) + 1}`, settings.join('\n')],
  });
}

/** Waits until every node serves. Its first snapshot, which ZooKeeper does not sync but needs for a restart, then survives power cuts. */
async function bootstrap({ hosts, signal }: RunningCluster): Promise<void> {
  for (const host of Object.values(hosts))
    while (!(await ask({ host, signal }, 'srvr').catch(() => '')).includes('Mode: ')) await delay(100, undefined, { signal });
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

/** Sends one of ZooKeeper's four-letter commands. */
function ask({ host, signal }: { readonly host: string; readonly signal: AbortSignal }, command: string): Promise<string> {
  const socket = connect({ host, port: ports.client, signal });
  socket.write(command);
  return text(socket);
}
