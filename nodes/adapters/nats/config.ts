/** The settings of the system `nats`, and the command line that they give a server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LaunchCommand, NodeLaunch } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';

export interface NatsConfig {
  /** The program, as a path or a name in PATH: version 2.9 or newer. */
  readonly binary: string;
  /** Whether any replica answers the read of a key. Otherwise only a leader does, which may still be a deposed one. */
  readonly directReads: boolean;
  /**
   * `max_outstanding_catchup`: how much a leader sends after a snapshot until it waits for the follower. 0 keeps the server's default, and
   * your own `--node-arg=--config=FILE` replaces the setting.
   */
  readonly catchUpWindowBytes: number;
}

export const defaultConfig: NatsConfig = { binary: 'nats-server', directReads: false, catchUpWindowBytes: 0 };

export function launch({ node, addresses, ports, dataFolder, config, args }: Configured<NodeLaunch, NatsConfig>): LaunchCommand {
  const others = Object.entries(addresses).filter(([other]) => other !== node);
  const cluster = [
    ...['--cluster_name', 'tested', '--cluster', `nats://127.0.0.1:${ports.peer}`, '--cluster_advertise', `${addresses[node]}`],
    ...['--routes', others.map(([, address]) => `nats://${address}`).join(','), '--no_advertise'],
  ];
  return {
    file: config.binary,
    args: [
      ...['--name', node, '--addr', '127.0.0.1', '--port', `${ports.client}`, '--http_port', `${ports.status}`],
      ...['--jetstream', '--store_dir', dataFolder],
      ...(others.length === 0 ? [] : cluster),
      ...(config.catchUpWindowBytes > 0 ? ['--config', writeSettings(dataFolder, config)] : []),
      ...args,
    ],
    listens: { ...ports, peer: others.length === 0 ? ports.client : ports.peer },
  };
}

/** The server has no flag for the window. Returns the path of the file. */
function writeSettings(dataFolder: string, { catchUpWindowBytes }: NatsConfig): string {
  const file = join(dataFolder, 'nats.conf');
  writeFileSync(file, `jetstream { max_outstanding_catchup: ${catchUpWindowBytes} }\n`);
  return file;
}
