import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import which from 'which';
import { type DirectedPlan, FaultlineError, type NodeLaunch, type RunningCluster, type System } from '../../../src/core/index.ts';
import { type Configured, defineSystem, type SqlDatabaseOptions, sqlDatabase } from '../../../src/system/index.ts';
import { asService } from './driver.ts';

export { asService };

export interface MariadbConfig {
  /** The program, as a path or a name in PATH or /usr/sbin (Debian: `mariadb-server`). */
  readonly binary: string;
  /** `innodb_snapshot_isolation`: a transaction is rolled back if it writes a row that has changed since its snapshot. */
  readonly snapshotIsolation: boolean;
}

export const defaultConfig: MariadbConfig = { binary: 'mariadbd', snapshotIsolation: false };

export const logPatterns: readonly RegExp[] = [/ got signal \d+/, /InnoDB: Assertion failure/];

export const driver: SqlDatabaseOptions<Connection> = {
  dialect: 'mysql',
  async open({ host, port }) {
    // Loaded here, because no other system needs it.
    const { default: library } = await import('mysql2/promise');
    const connection = await library.createConnection({ host, port, user: 'root', database: 'faultline' });
    // Each statement reports its own error.
    connection.on('error', () => {});
    return connection;
  },
  async query(connection, statement, parameters) {
    try {
      return (await connection.query(statement, parameters))[0];
    } catch (cause) {
      // The driver has several errors for a lost connection, and marks them all.
      throw Object(cause).fatal === true ? Object.assign(Object(cause), { code: 'ECONNRESET' }) : cause;
    }
  },
  close: (connection) => connection.destroy(),
  // A deadlock, a lock wait timeout, and a row that has changed since the snapshot.
  errors: { 1213: 'rolled-back', 1205: 'rolled-back', 1020: 'rolled-back' },
};

const database = sqlDatabase(driver);

const withoutFaults = { nodeCount: 1, load: { ratePerSecond: 0 }, phases: { safetyMs: 5000 }, faults: [] } as const;

const plans: Readonly<Record<string, DirectedPlan>> = {
  kill: {
    description: 'The server is killed in the middle of serializable transactions.',
    ...withoutFaults,
    limits: { minOkDuringFaults: 0 },
    faults: [{ id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 2000 }, forMs: 200 }],
  },
  'lost-update': {
    description: 'At repeatable read, two transactions read the same version of a row, and both overwrite it.',
    ...withoutFaults,
    workload: { name: 'rw-register' },
    config: { isolation: 'repeatable-read' },
  },
  'snapshot-isolation': {
    description: 'With innodb_snapshot_isolation, repeatable read is checked as snapshot isolation, which forbids lost updates too.',
    ...withoutFaults,
    workload: { name: 'rw-register' },
    config: { isolation: 'repeatable-read', snapshotIsolation: true },
  },
};

/** One unmodified MariaDB server with InnoDB. */
export const mariadb: System = defineSystem({
  name: 'mariadb',
  description: 'A single MariaDB server with InnoDB: the unmodified program `mariadbd` of your distribution.',
  logPatterns,
  ...database,
  config: { ...defaultConfig, ...database.config },
  consistency(settings) {
    const level = database.consistency(settings);
    return level === 'repeatable-read' && settings.snapshotIsolation ? 'snapshot-isolation' : level;
  },
  ...asService,
  maxNodes: 1,
  version: (settings) => ({ file: findMariadbProgram(settings), args: ['--version'] }),
  // MariaDB refuses to run as root.
  user: 'nobody',
  setUp,
  launch: (launch) => ({
    file: findMariadbProgram(launch.config),
    args: mariadbArguments(launch),
    listens: { client: launch.ports.client, peer: launch.ports.client },
  }),
  defaultFaults: ['kill', 'pause', 'power-cut'],
  plans,
});

/** `mariadb-install-db` takes seconds. Our own workloads need none of its tables, and an application only those of the database `mysql`. */
export async function setUp(launch: Configured<NodeLaunch, MariadbConfig>, cluster: RunningCluster): Promise<void> {
  // Only a service of an application has `otherPorts`.
  const { node, dataFolder, config, otherPorts } = launch;
  // A database is a folder.
  await cluster.run(node, { file: 'mkdir', args: ['-p', join(dataFolder, 'mariadb', 'faultline')] });
  // InnoDB can recover its files only after it has once closed them in order.
  const file = findMariadbProgram(config);
  const args = [...mariadbArguments(launch), '--bootstrap'];
  const tables = otherPorts === undefined ? undefined : systemTablesOf(file);
  const withTables = `{ echo 'create database if not exists mysql;'; echo 'use mysql;'; cat "$0"; } | "$@"`;
  await cluster.run(node, tables === undefined ? { file, args } : { file: 'sh', args: ['-c', withTables, tables, file, ...args] });
}

/** The statements that create the system tables, in the installation of this program. MariaDB 11 has renamed the file and its folder. */
function systemTablesOf(program: string): string | undefined {
  const share = join(realpathSync(program), '..', '..', 'share');
  const files = ['mariadb_system_tables.sql', 'mysql_system_tables.sql'];
  return ['mariadb', 'mysql', '.'].flatMap((folder) => files.map((file) => join(share, folder, file))).find(existsSync);
}

export function mariadbArguments({ ports, dataFolder, config, args }: Configured<NodeLaunch, MariadbConfig>): string[] {
  return [
    '--no-defaults',
    `--datadir=${join(dataFolder, 'mariadb')}`,
    `--tmpdir=${dataFolder}`,
    // Relative to the data directory, because the path of a socket has at most 107 bytes.
    '--socket=mariadb.sock',
    '--bind-address=127.0.0.1',
    `--port=${ports.client}`,
    '--skip-grant-tables',
    '--skip-name-resolve',
    '--max-connections=300',
    // Clients close their connections abruptly, and the server would log each.
    '--log-warnings=1',
    '--innodb-buffer-pool-size=32M',
    // Disk faults act on system calls, which io_uring avoids.
    '--innodb-use-native-aio=OFF',
    '--innodb-log-file-size=8M',
    // An older server has no such setting. It may ignore `OFF`, but must not run with a promise that it cannot keep.
    config.snapshotIsolation ? '--innodb-snapshot-isolation=ON' : '--loose-innodb-snapshot-isolation=OFF',
    ...args,
  ];
}

/** Distributions install the server in a folder that only root has in its PATH. */
export function findMariadbProgram({ binary }: MariadbConfig): string {
  const folders = [process.env['PATH'] ?? '', '/usr/sbin', '/usr/libexec'];
  const found = which.sync(binary, { path: folders.join(delimiter), nothrow: true });
  if (found !== null) return found;
  throw new FaultlineError(
    'node-not-spawned',
    `Expected the program "${binary}", but it is not installed, or not executable. On Debian: apt-get install mariadb-server. Or give its path with --binary.`,
  );
}
