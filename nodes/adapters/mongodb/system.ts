import { setTimeout as delay } from 'node:timers/promises';
import type { DirectedPlan, RunningCluster, System } from '../../../src/core/index.ts';
import { type Configured, defineSystem, majority } from '../../../src/system/index.ts';
import { client } from './client.ts';
import { collectionName, databaseName, driverFor, onServer, port, replicaSet, serverOf } from './driver.ts';
import { checkpoint, cleanUp, leadershipTransfer, memberRemoval, memberReplacement } from './faults.ts';
import { defaultConfig, drawSettings, launch } from './server.ts';
import { converged, fetchMemberStatus, learnMembers, readStatus } from './status.ts';

const RETRY_MS = 100;

const plans: Readonly<Record<string, DirectedPlan>> = {
  'write-concern-1': {
    description: 'With `w: 1`, a partitioned primary acknowledges writes that no other node has, and later rolls them back.',
    nodeCount: 3,
    config: { writeConcern: 1 },
    // A read blocks on a partitioned primary. With many keys, later writes do not hide the lost ones.
    workload: { name: 'register', keyCount: 100, mix: { write: 90, read: 10 } },
    load: { concurrency: 6, ratePerSecond: 60, attemptTimeoutMs: 2000, operationTimeoutMs: 4000 },
    phases: { readyTimeoutMs: 120_000, safetyMs: 10_000, convergenceMs: 60_000, finalReadsMs: 60_000, stopMs: 30_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 2000 }, forMs: 7000 }],
  },
};

/** A replica set of unmodified MongoDB servers. */
export const mongodb: System = defineSystem({
  name: 'mongodb',
  url: 'mongodb://{address}',
  description: 'A MongoDB replica set: the unmodified program `mongod` in your PATH, and the official driver.',
  logPatterns: [/Invariant failure/, /Got signal: (?:4|6|7|8|11) /],
  config: defaultConfig,
  drawSettings,
  // With another write concern, a transaction may have read what is later rolled back.
  consistency: ({ writeConcern }) => (writeConcern === 'majority' ? 'snapshot-isolation' : 'read-uncommitted'),
  ports: { client: port, peer: port },
  // A replica set has at most seven voting members.
  maxNodes: 7,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch,
  ready: (server) => onServer(server, async (database) => (await database.command({ ping: 1 }))['ok'] === 1),
  bootstrap,
  prepare: learnMembers,
  cleanUp,
  status: (server) => onServer(server, (database) => fetchMemberStatus(database, server.state ?? {})),
  converged,
  epochName: 'term',
  readStatus,
  whoServes: majority,
  tolerates: (kind) => !['bit-rot', 'truncated-file', 'disk-loss'].includes(kind),
  timing: ({ heartbeatMs, electionMs }) => ({ roundMs: heartbeatMs, failoverMs: [electionMs, 2 * electionMs] }),
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove', 'txn', 'transfer'],
  sharedData: 'one collection for all runs, `keys` in the database `faultline`',
  defaultWorkload: 'register',
  otherWorkloads: ['kv', 'set', 'list-append'],
  faults: {
    checkpoint,
    'member-removal': memberRemoval,
    'member-replacement': memberReplacement,
    'leadership-transfer': leadershipTransfer,
  },
  defaultFaults: [
    'partition-leader',
    'kill-leader',
    'power-cut',
    'power-cut-all',
    'delay',
    'hold',
    'slow-disk',
    'checkpoint',
    'member-removal',
    'member-replacement',
    'leadership-transfer',
  ],
  durable: true,
  plans,
  client,
});

/** Ends when every member has the collection, and thus has finished its initial sync. */
async function bootstrap(cluster: Configured<RunningCluster, typeof defaultConfig>): Promise<void> {
  const { nodes, config, signal } = cluster;
  const { heartbeatMs, electionMs } = config;
  const replSetInitiate = {
    _id: replicaSet,
    members: nodes.map((node, _id) => ({ _id, host: `${node}:${port}` })),
    settings: {
      heartbeatIntervalMillis: heartbeatMs,
      electionTimeoutMillis: electionMs,
      heartbeatTimeoutSecs: Math.ceil(electionMs / 1000),
    },
  };
  await onServer(serverOf(cluster, nodes[0] ?? ''), (database) => database.admin().command({ replSetInitiate }));
  const driver = await driverFor(nodes, { replicaSet, heartbeatFrequencyMS: 500 });
  try {
    for (;;) {
      try {
        await driver.db(databaseName).command({ create: collectionName, writeConcern: { w: nodes.length } }, { signal });
        return;
      } catch {
        // On a busy machine, the first primary may step down.
        await delay(RETRY_MS, undefined, { signal });
      }
    }
  } finally {
    await driver.close();
  }
}
