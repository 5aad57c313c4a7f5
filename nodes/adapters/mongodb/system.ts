import { setTimeout as delay } from 'node:timers/promises';
import type { Db, MongoClient } from 'mongodb';
import { type DirectedPlan, isJsonObject, type NodeId, type RunningCluster, type RunState, type System } from '../../../src/core/index.ts';
import { type Configured, defineSystem, majority, sameStatus } from '../../../src/system/index.ts';
import { client, collectionName, databaseName, driverFor, replicaSet } from './client.ts';

const defaultConfig = { binary: 'mongod', writeConcern: 'majority', heartbeatMs: 500, electionMs: 2000 };
const port = 27_017;
const RETRY_MS = 100;
const IDLE_MS = 1000;

const parameters = {
  // Otherwise a server waits up to 15 s for its clients before it stops.
  shutdownTimeoutMillisForSignaledShutdown: 0,
  // Otherwise a secondary waits more than 10 s for a partitioned primary before it replicates from the new one.
  oplogNetworkTimeoutBufferSeconds: 1,
  oplogFetcherSteadyStateMaxFetcherRestarts: 0,
  diagnosticDataCollectionEnabled: false,
};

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
  ports: { client: port, peer: port },
  // A replica set has at most seven voting members.
  maxNodes: 7,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch: ({ host, dataFolder, config, args }) => ({
    file: config.binary,
    args: [
      ...['--replSet', replicaSet, '--bind_ip', host, '--dbpath', dataFolder, '--nounixsocket', '--quiet'],
      ...['--oplogSize', '64', '--wiredTigerCacheSizeGB', '0.25'],
      // By default the journal takes 200 MB at once.
      ...['--wiredTigerEngineConfigString', 'log=(file_max=4MB)'],
      ...Object.entries(parameters).flatMap(([name, value]) => ['--setParameter', `${name}=${value}`]),
      ...args,
    ],
  }),
  ready: ({ node, state = {} }) => onServer(node, state, async (database) => (await database.command({ ping: 1 }))['ok'] === 1),
  bootstrap,
  status: ({ node, state = {} }) =>
    onServer(node, state, async (database) => {
      const { members, term } = await database.admin().replSetGetStatus();
      const { stateStr } = members.find(({ self }: { self?: boolean }) => self);
      const { md5 } = await database.command({ dbHash: 1 }, { readPreference: 'nearest' });
      return { role: stateStr.toLowerCase(), term, data: md5 };
    }),
  converged: sameStatus('data'),
  epochName: 'term',
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    return { role: String(body['role']), leads: body['role'] === 'primary', epoch: Number(body['term']) };
  },
  whoServes: majority,
  tolerates: (kind) => !['bit-rot', 'truncated-file', 'disk-loss'].includes(kind),
  timing: ({ heartbeatMs, electionMs }) => ({ roundMs: heartbeatMs, failoverMs: [electionMs, 2 * electionMs] }),
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove'],
  defaultWorkload: 'register',
  otherWorkloads: ['kv', 'set'],
  defaultFaults: ['partition-leader', 'kill-leader', 'power-cut', 'power-cut-all', 'delay', 'hold'],
  durable: true,
  plans,
  client,
});

/** Ends when every member has the collection, and thus has finished its initial sync. */
async function bootstrap({ nodes, config, state, signal }: Configured<RunningCluster, typeof defaultConfig>): Promise<void> {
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
  await onServer(nodes[0] ?? '', state, (database) => database.admin().command({ replSetInitiate }));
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

interface Direct {
  readonly driver: Promise<MongoClient>;
  calls: number;
  idle?: NodeJS.Timeout;
}

/** Talks to this server only, whatever its role. A driver is too costly to open for each probe, so it stays until it fails or is idle. */
async function onServer<T>(node: NodeId, state: RunState, act: (database: Db) => Promise<T>): Promise<T> {
  state[node] ??= {
    driver: driverFor([node], { directConnection: true, serverSelectionTimeoutMS: 2000, socketTimeoutMS: 30_000 }),
    calls: 0,
  };
  const direct = state[node] as Direct;
  const close = (): void => {
    if (state[node] === direct) delete state[node];
    direct.driver.then((driver) => driver.close()).catch(() => {});
  };
  clearTimeout(direct.idle);
  direct.calls += 1;
  try {
    return await act((await direct.driver).db(databaseName));
  } catch (cause) {
    if (Object(cause).name !== 'MongoServerError') close();
    throw cause;
  } finally {
    direct.calls -= 1;
    if (direct.calls === 0) direct.idle = setTimeout(close, IDLE_MS);
  }
}
