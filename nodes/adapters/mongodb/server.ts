/** The settings of a MongoDB server, and how it starts. */
import { type DrawSetting, defined, type JsonObject, type LaunchCommand, type NodeLaunch } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';
import { replicaSet } from './driver.ts';

export const defaultConfig = {
  /** The program, as a path or a name in PATH (conda-forge: `mongodb`). Version 8.3 is tested; the driver does not support 4.2. */
  binary: 'mongod',
  /** The `w` of every write: `majority`, or a number of nodes. */
  writeConcern: 'majority',
  /** `heartbeatIntervalMillis` of the replica set. */
  heartbeatMs: 500,
  /** `electionTimeoutMillis` of the replica set. */
  electionMs: 2000,
  /** `syncdelay`: the time between checkpoints. For this setting and the next three, 0 leaves the server's default. */
  checkpointSeconds: 0,
  /** `replBatchLimitOperations`: how many operations a secondary applies at once. */
  batchOperations: 0,
  /** `collectionClonerBatchSize`: how many documents an initial sync copies at once. */
  cloneBatchDocuments: 0,
  /** `maxNumberOfTransactionOperationsInSingleOplogEntry`: a transaction with more writes takes several entries. */
  oplogEntryOperations: 0,
};

const parameters = {
  // Otherwise a server waits up to 15 s for its clients before it stops.
  shutdownTimeoutMillisForSignaledShutdown: 0,
  // Otherwise a secondary waits more than 10 s for a partitioned primary before it replicates from the new one.
  oplogNetworkTimeoutBufferSeconds: 1,
  oplogFetcherSteadyStateMaxFetcherRestarts: 0,
  // Otherwise it waits 60 s for a new sync source that is cut off before its first answer.
  oplogInitialFindMaxSeconds: 10,
  diagnosticDataCollectionEnabled: false,
};

export function launch({ host, dataFolder, config, args }: Configured<NodeLaunch, typeof defaultConfig>): LaunchCommand {
  const thresholds = defined({
    syncdelay: config.checkpointSeconds || undefined,
    replBatchLimitOperations: config.batchOperations || undefined,
    collectionClonerBatchSize: config.cloneBatchDocuments || undefined,
    maxNumberOfTransactionOperationsInSingleOplogEntry: config.oplogEntryOperations || undefined,
  });
  return {
    file: config.binary,
    args: [
      ...['--replSet', replicaSet, '--bind_ip', host, '--dbpath', dataFolder, '--nounixsocket', '--quiet'],
      ...['--oplogSize', '64', '--wiredTigerCacheSizeGB', '0.25'],
      // By default the journal takes 200 MB at once.
      ...['--wiredTigerEngineConfigString', 'log=(file_max=4MB)'],
      ...Object.entries({ ...parameters, ...thresholds }).flatMap(([name, value]) => ['--setParameter', `${name}=${value}`]),
      ...args,
    ],
  };
}

/** The oplog keeps its size: a member that falls off its end stays `RECOVERING` until an operator empties it. */
export function drawSettings(draw: DrawSetting): JsonObject {
  return {
    checkpointSeconds: draw('checkpoint', [0, 1, 5]),
    batchOperations: draw('batch', [0, 5, 50, 1]),
    cloneBatchDocuments: draw('clone-batch', [0, 2, 1]),
    oplogEntryOperations: draw('oplog-entry', [0, 1, 2]),
  };
}
