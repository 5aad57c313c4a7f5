/** How a MariaDB server joins a Galera cluster, and joins it again after a crash. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FaultlineError, type LaunchCommand, type NodeLaunch, type RunningCluster } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';
import * as mariadb from '../mariadb/system.ts';

interface GaleraConfig extends mariadb.MariadbConfig {
  /** The path of the Galera library. */
  readonly provider: string;
}

export const defaultConfig: GaleraConfig = { ...mariadb.defaultConfig, provider: '/usr/lib/galera/libgalera_smm.so' };

/**
 * Does what MariaDB's systemd unit does. It reads the position of the last commit from InnoDB, without which every crash would need a full
 * state transfer. And it starts the server again if Galera has ended it on purpose, as after an interrupted state transfer. Any other exit
 * is a crash of the node. The arguments begin with an option for the first start only, and the number of nodes.
 *
 * Galera knows only in memory which nodes have the complete state. If all of those crash while another node is joining, no quorum forms
 * until an operator acts. All nodes log that at once, and each is then killed and started again, so that Galera's `pc.recovery` chooses the
 * most advanced one. That is safe only if no node is missing. An orderly stop would delete the file that `pc.recovery` needs.
 */
const supervisor = `
  once=$1 node_count=$2; shift 2
  on_purpose='WSREP.*(need to abort|restart required|must be restarted|failed to reach primary view)'
  shopt -s lastpipe nocasematch
  trap stopping=1 TERM
  while :; do
    position=$("$@" --wsrep-recover 2>&1 | sed -n 's/.*WSREP: Recovered position: /--wsrep-start-position=/p')
    [[ $stopping ]] && exit 0
    again=
    { echo $BASHPID; exec "$@" $once $position 2>&1; } | { read -r server; while IFS= read -r line; do
      printf '%s\\n' "$line"
      [[ $line =~ $on_purpose ]] && again=1
      [[ $line == *'WSREP: New COMPONENT'* ]] && component=$line
      if [[ $line == *WSREP*'Failed to establish quorum'* && $component == *"memb_num = $node_count" ]]; then
        echo 'Faultline: no node has the complete state, so all nodes restart to recover the primary component.'
        again=1
        kill -KILL $server
      fi
    done; }
    status=$PIPESTATUS once=
    [[ $again && ! $stopping ]] || exit "$status"
  done`;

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
  const server = [mariadb.programOf(config), ...mariadb.argumentsOf({ ...launch, args: [...galeraArgs, ...args] })];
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
