/** How a MariaDB server joins a Galera cluster, and joins it again after a crash. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FaultlineError, type LaunchCommand, type NodeLaunch, type RunningCluster } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';
import * as mariadb from '../mariadb/system.ts';

interface GaleraConfig extends mariadb.MariadbConfig {
  /** The path of the Galera library (Debian: `galera-4`). State transfers also need `rsync`. */
  readonly provider: string;
}

export const defaultConfig: GaleraConfig = { ...mariadb.defaultConfig, provider: '/usr/lib/galera/libgalera_smm.so' };

/** The first node creates the cluster. The others join one after another, and get their data by a state transfer. */
export async function setUp(launch: Configured<NodeLaunch, GaleraConfig>, cluster: RunningCluster): Promise<void> {
  const { node, dataFolder } = launch;
  const previous = cluster.nodes[cluster.nodes.indexOf(node) - 1];
  // Galera keeps tables of its own in this database.
  await cluster.run(node, { file: 'mkdir', args: ['-p', join(dataFolder, 'mariadb', 'mysql')] });
  await mariadb.setUp({ ...launch, args: [] }, cluster);
  if (previous !== undefined) await cluster.whenUp(previous);
}

export function launch(launch: Configured<NodeLaunch, GaleraConfig>): LaunchCommand {
  const { node, host, hosts, config, state, args } = launch;
  const isFounder = state['founded'] === undefined;
  state['founded'] = true;
  const galeraArgs = [
    ...[`--bind-address=${host}`, '--binlog-format=ROW', '--innodb-autoinc-lock-mode=2', '--innodb-flush-log-at-trx-commit=1'],
    ...['--wsrep-on=ON', `--wsrep-provider=${providerOf(config)}`, '--wsrep-provider-options=gcache.size=16M'],
    ...[`--wsrep-node-name=${node}`, `--wsrep-node-address=${host}`, `--wsrep-cluster-address=gcomm://${Object.values(hosts).join(',')}`],
    ...['--wsrep-sst-method=rsync', '--wsrep-sync-wait=1'],
  ];
  const server = [mariadb.findMariadbProgram(config), ...mariadb.mariadbArguments({ ...launch, args: [...galeraArgs, ...args] })];
  // Bash gets the text, because the node's user may be unable to read the package's files.
  const supervisor = readFileSync(new URL('./supervisor.bash', import.meta.url), 'utf8');
  return {
    file: 'bash',
    args: ['-c', supervisor, 'galera', isFounder ? '--wsrep-new-cluster' : '', `${Object.keys(hosts).length}`, ...server],
  };
}

function providerOf({ provider }: GaleraConfig): string {
  if (existsSync(provider)) return provider;
  throw new FaultlineError(
    'node-not-spawned',
    `Expected Galera in ${provider}, but it is not installed. On Debian: apt-get install galera-4 rsync. Or change the setting provider.`,
  );
}
