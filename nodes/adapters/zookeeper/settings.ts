/** The adapter's settings, and the files `zoo.cfg` and `myid` that follow from them. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId, NodeLaunch, RunningCluster } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';
import { SESSION_TIMEOUT_MS } from './session.ts';

export const defaultConfig = {
  /** The Java runtime, to which `--node-arg=-Dzookeeper.forceSync=no` would pass an option. */
  binary: 'java',
  /** ZooKeeper with its libraries, and a logger (Debian: `zookeeper`). Version 3.8 is tested. */
  classPath: '/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar',
  /** `tickTime`, the unit of ZooKeeper's timeouts. */
  tickMs: 200,
  /**
   * What a client sends before each read: `write`, `sync` or `nothing`. ZooKeeper promises a linearizable read only after a write. `zxid`
   * sends nothing, but avoids a server that is behind the client, as ZooKeeper's own client does. Such reads are checked as sequential.
   */
  beforeReads: 'write',
  /** A node that gets all writes, like `n3`. A client then has one session for its writes, and another for its reads. */
  writesAt: '',
  /** `snapCount`: after at most so many transactions, a server writes a snapshot and begins a new log file. */
  snapshotCount: 100_000,
  /** `maxBatchSize`: how many transactions a server writes before it syncs its log. 0 keeps the default. */
  syncBatchSize: 0,
};

export const ports = { client: 2181, peer: 3888, quorum: 2888 };
/** A server gives up a peer after this many ticks of silence. */
export const SYNC_LIMIT = 10;
/** A server also writes a snapshot and begins a new log file before its log exceeds this size. */
export const LOG_SIZE_MAX_KIB = 2048;
/** Only the superuser may change the members. `skipACL` would also turn off the ACLs of an application. */
export const SUPERUSER_LOGIN = 'super:faultline';

type Launch = Pick<Configured<NodeLaunch, typeof defaultConfig>, 'node' | 'hosts' | 'dataFolder' | 'config'>;

export async function setUp(launch: Launch, cluster: RunningCluster): Promise<void> {
  const { node, dataFolder } = launch;
  const script = 'cd "$1" && echo "$2" > myid && printf %s "$3" > zoo.cfg';
  await cluster.run(node, { file: 'sh', args: ['-c', script, 'sh', dataFolder, serverId(cluster.nodes, node), initialSettings(launch)] });
}

/**
 * A removed server stores a configuration without itself, with which it refuses to start. ZooKeeper's manual gives a joining server a list
 * of the members and itself, which is the initial configuration here.
 */
export function prepareRejoin(launch: Launch): void {
  const { node, hosts, dataFolder } = launch;
  const file = join(dataFolder, 'zoo.cfg');
  const dynamicFile = /^dynamicConfigFile=(.*)$/m.exec(readIfPresent(file))?.[1];
  const members = dynamicFile === undefined ? '' : readIfPresent(dynamicFile);
  // A lost or empty file is not repaired, because that would hide a failure of ZooKeeper.
  const isRemoved = members.startsWith('server.') && !members.includes(serverLine(hosts, node));
  if (isRemoved) writeFileSync(file, initialSettings(launch), { flush: true });
}

function readIfPresent(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function initialSettings({ hosts, dataFolder, config }: Launch): string {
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
    '4lw.commands.whitelist=ruok,srvr,conf',
    'standaloneEnabled=false',
    'reconfigEnabled=true',
    ...Object.keys(hosts).map((each) => serverLine(hosts, each)),
  ];
  return `${settings.join('\n')}\n`;
}

/** Settings for the command line, where a user's options can replace them. Those in `zoo.cfg` would replace the user's. */
export function propertiesOf({ snapshotCount, syncBatchSize }: typeof defaultConfig): string[] {
  const digest = createHash('sha1').update(SUPERUSER_LOGIN).digest('base64');
  return [
    `-Dzookeeper.snapCount=${snapshotCount}`,
    ...(syncBatchSize > 0 ? [`-Dzookeeper.maxBatchSize=${syncBatchSize}`] : []),
    `-Dzookeeper.snapSizeLimitInKb=${LOG_SIZE_MAX_KIB}`,
    `-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`,
  ];
}

export function serverLine(hosts: NodeLaunch['hosts'], node: NodeId): string {
  return `server.${serverId(Object.keys(hosts), node)}=${hosts[node]}:${ports.quorum}:${ports.peer}`;
}

export function serverId(nodes: readonly NodeId[], node: NodeId): string {
  return `${nodes.indexOf(node) + 1}`;
}
