import type { Connection } from 'mysql2/promise';
import type { DirectedPlan, System } from '../../../src/core/index.ts';
import { defineSystem, error, sqlDatabase } from '../../../src/system/index.ts';
import { asService, driver, findMariadbProgram, logPatterns } from '../mariadb/system.ts';
import { defaultConfig, launch, setUp } from './server.ts';

const database = sqlDatabase<Connection>({
  ...driver,
  // Outside the primary component, a node refuses even the rollback that would prove that a transaction has failed.
  intercept: (connection) =>
    isReady(connection).then(
      (ready) => (ready ? undefined : error('no-leader')),
      () => error('refused'),
    ),
});

const plans: Readonly<Record<string, DirectedPlan>> = {
  'lost-update': {
    description: 'At repeatable read and without faults, two transactions read the same version of a row, and both change it.',
    nodeCount: 3,
    config: { isolation: 'repeatable-read' },
    workload: { name: 'list-append', keyCount: 2 },
    load: { concurrency: 9, ratePerSecond: 0 },
    phases: { readyTimeoutMs: 240_000, safetyMs: 8000, convergenceMs: 60_000, finalReadsMs: 60_000, stopMs: 30_000 },
    faults: [],
  },
};

/** Unmodified MariaDB servers that replicate with Galera. Every node accepts writes. */
export const galera: System = defineSystem({
  name: 'galera',
  description: 'MariaDB Galera Cluster: the unmodified program `mariadbd` and the Galera library of your distribution.',
  ...database,
  config: { ...defaultConfig, ...database.config, isolation: 'read-committed' },
  consistency(settings) {
    const level = database.consistency(settings);
    // Between nodes, Galera does not claim to be serializable.
    if (level !== 'serializable' && level !== 'repeatable-read') return level;
    return settings.snapshotIsolation ? 'snapshot-isolation' : 'repeatable-read';
  },
  ...asService,
  ports: { client: 3306, peer: 4567, incrementalTransfer: 4568, snapshotTransfer: 4444 },
  version: (settings) => ({ file: findMariadbProgram(settings), args: ['--version'] }),
  user: 'nobody',
  logPatterns,
  setUp,
  launch,
  async ready({ node, host, ports }) {
    const connection = await driver.open({ host, port: ports.client }, node);
    return isReady(connection).finally(() => driver.close(connection));
  },
  // Galera's defaults for `evs.keepalive_period`, `evs.suspect_timeout` and `evs.inactive_timeout`.
  timing: () => ({ roundMs: 1000, failoverMs: [5000, 15_000] }),
  defaultFaults: ['partition-isolate', 'kill', 'power-cut'],
  plans,
});

async function isReady(connection: Connection): Promise<boolean> {
  const [row] = (await driver.query(connection, "show status like 'wsrep_ready'", [])) as readonly { readonly Value: string }[];
  return row?.Value === 'ON';
}
