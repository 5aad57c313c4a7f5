/** How a PostgreSQL server gets its data directory and starts. */
import { existsSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import which from 'which';
import {
  FaultlineError,
  type LaunchCommand,
  type NodeId,
  type NodeLaunch,
  orUndefined,
  type RunningCluster,
} from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';

export interface PostgresConfig {
  /**
   * The program, version 12 or newer (Debian: `postgresql`), with `initdb` and `pg_basebackup` in the same folder. A name is searched in PATH
   * and in the version folders of Debian and Red Hat.
   */
  readonly binary: string;
  /** `synchronous_commit`. With `on`, a commit waits for the disks of the primary and of one standby, with `local` only for the first. */
  readonly synchronousCommit: 'on' | 'remote_apply' | 'remote_write' | 'local' | 'off';
  /** Whether about half of the connections commit with `synchronous_commit=local`, as applications do for less important writes. */
  readonly mixedCommits: boolean;
  /** PostgreSQL's `fsync`. */
  readonly fsync: boolean;
  /** Whether standbys answer reads, which may be stale. Transactions then need an isolation level below `serializable`. */
  readonly readsFromStandbys: boolean;
  /** How long a failover leaves the primary partitioned before it kills it. */
  readonly failoverDelayMs: number;
}

export const defaultConfig: PostgresConfig = {
  binary: 'postgres',
  synchronousCommit: 'on',
  mixedCommits: false,
  fsync: true,
  readsFromStandbys: false,
  failoverDelayMs: 500,
};

type Launch = Configured<NodeLaunch, PostgresConfig>;

export const RETRY_MS = 100;
export const WAL_SEGMENT_MIB = 1;
const KEPT_WAL_MIB = 256;
export const superuser = 'postgres';
/** Messages are in English, whatever locales the machine has. */
const env = { LC_ALL: 'C' };

/** The node that is the primary, or that a failover has chosen to become it. */
export function designatedPrimary({ state, nodes }: RunningCluster): NodeId {
  return String(state['primary'] ?? nodes[0]);
}

/** The first primary creates the database. Every other node copies it from the primary, and so does a primary that was replaced. */
export async function setUp({ node, peers, dataFolder, config }: Launch, cluster: RunningCluster): Promise<void> {
  const run = (tool: string, args: readonly string[]): Promise<string> =>
    cluster.run(node, { file: findPostgresProgram(config, tool), args: ['--pgdata', directoryIn(dataFolder), '--no-sync', ...args], env });
  if (node === designatedPrimary(cluster)) {
    const segments = ['--wal-segsize', String(WAL_SEGMENT_MIB)];
    await run('initdb', ['--username', superuser, '--auth', 'trust', '--no-locale', '--encoding', 'UTF8', ...segments]);
    return;
  }
  for (;;) {
    const primary = designatedPrimary(cluster);
    await cluster.whenUp(primary);
    try {
      const source = connectionString(node, [peers[primary] ?? '']);
      await run('pg_basebackup', ['--dbname', source, '--checkpoint', 'fast', '--write-recovery-conf']);
      return;
    } catch (error) {
      // Faults may interrupt the copy. Before the first failover there are none, so the error would only repeat.
      if (cluster.state['primary'] === undefined) throw error;
      await delay(RETRY_MS, undefined, { signal: cluster.signal });
    }
  }
}

export function launch({ node, peers, ports, dataFolder, config, args }: Launch): LaunchCommand {
  const { synchronousCommit, fsync } = config;
  const others = Object.keys(peers);
  // A crash can leave the lock file empty or full of zeros. PostgreSQL then refuses to start until an operator removes it.
  const lockFile = join(directoryIn(dataFolder), 'postmaster.pid');
  if (existsSync(lockFile) && readFileSync(lockFile).every((byte) => byte === 0)) rmSync(lockFile);
  const settings = {
    port: ports.client,
    listen_addresses: '127.0.0.1',
    unix_socket_directories: '',
    // The backend of a client that gave up stays until its commit has reached a standby.
    max_connections: 300,
    // The default of a second is as long as clients wait for an answer.
    deadlock_timeout: '20ms',
    shared_buffers: '16MB',
    dynamic_shared_memory_type: 'mmap',
    // Otherwise the server would hide the crash of a backend.
    restart_after_crash: 'off',
    fsync: fsync ? 'on' : 'off',
    synchronous_commit: synchronousCommit,
    synchronous_standby_names: others.length === 0 ? '' : `ANY 1 (${others.map((other) => `"${other}"`).join(', ')})`,
    // A standby streams from whichever other node is the primary. A primary ignores this setting.
    primary_conninfo: others.length === 0 ? '' : connectionString(node, Object.values(peers)),
    ...walRetention(dataFolder),
    wal_retrieve_retry_interval: `${RETRY_MS}ms`,
  };
  return {
    file: findPostgresProgram(config, 'postgres'),
    args: ['-D', directoryIn(dataFolder), ...Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`]), ...args],
    env,
    listens: { client: ports.client, peer: ports.client },
  };
}

/** Version 13 has replaced the setting, and a server refuses one that it does not know. */
function walRetention(dataFolder: string): Record<string, string | number> {
  const major = orUndefined(() => readFileSync(join(directoryIn(dataFolder), 'PG_VERSION'), 'utf8').trim());
  return major === '12' ? { wal_keep_segments: KEPT_WAL_MIB / WAL_SEGMENT_MIB } : { wal_keep_size: `${KEPT_WAL_MIB}MB` };
}

function directoryIn(dataFolder: string): string {
  return join(dataFolder, 'postgres');
}

function connectionString(node: NodeId, addresses: readonly string[]): string {
  const [hosts, ports] = [0, 1].map((part) => addresses.map((address) => address.split(':')[part]).join(','));
  return `host=${hosts} port=${ports} user=${superuser} application_name=${node} target_session_attrs=read-write sslmode=disable gssencmode=disable`;
}

/** The path of `postgres`, or of a tool beside it. Debian and Red Hat keep them outside PATH, in a folder for each major version. */
export function findPostgresProgram({ binary }: PostgresConfig, tool: string): string {
  const folders = [process.env['PATH'] ?? '', ...versionFolders('/usr/lib/postgresql', ''), ...versionFolders('/usr', 'pgsql-')];
  const found = which.sync(binary, { path: folders.join(delimiter), nothrow: true });
  if (found === null)
    throw new FaultlineError(
      'node-not-spawned',
      `Expected the program "${binary}", but it is not installed, or not executable. On Debian: apt-get install postgresql. Or give its path with --binary.`,
    );
  return tool === 'postgres' ? found : join(dirname(realpathSync(found)), tool);
}

/** The newest version comes first. */
function versionFolders(parent: string, prefix: string): string[] {
  const names = existsSync(parent) ? readdirSync(parent).filter((name) => name.startsWith(prefix)) : [];
  return names.sort((a, b) => b.localeCompare(a, 'en', { numeric: true })).map((name) => join(parent, name, 'bin'));
}
