/** The settings of a MongoDB server, and how it starts. */
import { type DrawSetting, defined, type JsonObject, type LaunchCommand, type NodeLaunch } from '../../../src/core/index.ts';
import type { Configured } from '../../../src/system/index.ts';
import { replicaSet } from './driver.ts';

export const defaultConfig = {
  binary: 'mongod',
  writeConcern: 'majority',
  heartbeatMs: 500,
  electionMs: 2000,
  // For these thresholds, 0 leaves the server's default.
  checkpointSeconds: 0,
  batchOperations: 0,
  cloneBatchDocuments: 0,
  oplogEntryOperations: 0,
};

const parameters = {
  // Otherwise a server waits up to 15 s for its clients before it stops.
  shutdownTimeoutMillisForSignaledShutdown: 0,
  // Otherwise a secondary waits more than 10 s for a partitioned primary before it replicates from the new one.
  oplogNetworkTimeoutBufferSeconds: 1,
  oplogFetcherSteadyStateMaxFetcherRestarts: 0,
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
    batchOperations: draw('batch', [0, 5, 50]),
    cloneBatchDocuments: draw('clone-batch', [0, 2]),
    oplogEntryOperations: draw('oplog-entry', [0, 1, 2]),
  };
}
