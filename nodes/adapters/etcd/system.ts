import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { isJsonObject, type Json, type NodeId, type RunningCluster, type System } from '../../../src/core/index.ts';
import { defineSystem, majority } from '../../../src/system/index.ts';
import { batchFlags } from './batches.ts';
import { client } from './client.ts';
import { type ProbedNode, post, readVariables, refusedIf } from './gateway.ts';
import {
  cleanUp,
  endpointOf,
  joinFlags,
  leadershipTransfer,
  learnMemberIds,
  memberChange,
  memberReplacement,
  readVoters,
  removeEarlierLearner,
} from './members.ts';
import { plans } from './plans.ts';
import { snapshot } from './snapshot.ts';
import { prefixRange } from './values.ts';
import { readWal } from './wal.ts';
import { watchClient } from './watch.ts';
import { lease } from './workloads.ts';

interface EtcdConfig {
  /** The program, as a path or a name in PATH: version 3.4 or newer (Debian: `etcd-server`). 3.4.16 and 3.4.23 are tested. */
  readonly binary: string;
  /** `--heartbeat-interval`. A single node gets a shorter one, unless you change this or `electionMs`. */
  readonly heartbeatMs: number;
  /** `--election-timeout`. */
  readonly electionMs: number;
  /** Whether a node answers reads from its own copy, which may be stale. */
  readonly serializableReads: boolean;
  /** `--snapshot-count`: after how many changes a node writes a snapshot. */
  readonly snapshotCount: number;
  /** How many revisions a compaction deletes at a time. 0 keeps etcd's default. */
  readonly compactionBatchLimit: number;
  /** `--backend-batch-limit`: after how many changes a node commits its database. 0 keeps etcd's default. */
  readonly backendBatchLimit: number;
  /** `--strict-reconfig-check`. It refuses changes of members until all voters have been connected for five seconds, which faults seldom allow. */
  readonly strictReconfigCheck: boolean;
}

const defaultConfig: EtcdConfig = {
  binary: 'etcd',
  heartbeatMs: 100,
  electionMs: 1000,
  serializableReads: false,
  snapshotCount: 1000,
  compactionBatchLimit: 0,
  backendBatchLimit: 0,
  strictReconfigCheck: false,
};

/** An unmodified etcd (3.4 or newer) from the PATH, reached through its JSON gateway. */
export const etcd: System = defineSystem({
  name: 'etcd',
  description: 'etcd, the key-value store of Kubernetes: the unmodified program `etcd` in your PATH.',
  logPatterns: [/^(?:panic|fatal error): /],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch({ node, addresses, otherPorts, ports, dataFolder, config, args, state }) {
    const { binary, snapshotCount } = config;
    const { heartbeatMs, electionMs } = timeoutsOf(config, Object.keys(addresses).length);
    const clientUrl = `http://127.0.0.1:${ports.client}`;
    // Clients in other services learn this address from the cluster, so faults must affect it.
    const announced = otherPorts === undefined ? clientUrl : `http://${otherPorts.clientAddresses[node]}`;
    const urlOf = (name: NodeId): string => `http://${addresses[name]}`;
    return {
      file: binary,
      args: [
        ...['--name', node, '--data-dir', `${dataFolder}/etcd`, '--logger', 'zap', '--log-outputs', 'stderr'],
        ...['--listen-peer-urls', `http://127.0.0.1:${ports.peer}`, '--initial-advertise-peer-urls', urlOf(node)],
        ...['--listen-client-urls', clientUrl, '--advertise-client-urls', announced],
        ...[
          '--initial-cluster',
          Object.keys(addresses)
            .map((name) => `${name}=${urlOf(name)}`)
            .join(','),
        ],
        ...['--heartbeat-interval', `${heartbeatMs}`, '--election-timeout', `${electionMs}`, '--snapshot-count', `${snapshotCount}`],
        `--strict-reconfig-check=${config.strictReconfigCheck === true}`,
        ...batchFlags(config),
        ...joinFlags({ node, state }),
        ...args,
      ],
      listens: { client: ports.client, peer: ports.peer },
    };
  },
  prepare,
  cleanUp,
  ready: '/version',
  status: readState,
  converged: (bodies) => new Set([...bodies.values()].map(describeData)).size === 1,
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const leads = body['raftState'] === 'StateLeader';
    return {
      role: leads ? 'leader' : 'follower',
      leads,
      epoch: Number(body['term']),
      atomic: true,
      progress: { committed: Number(body['commit']) },
      state: { index: Number(body['revision']), hash: String(body['keysHash']) },
      ...(Array.isArray(body['voters']) && { voters: body['voters'].map(String) }),
    };
  },
  // The whole snapshot has arrived then, and is not yet stored.
  snapshotPattern: /"msg":"applying snapshot"/,
  readLog: ({ dataFolder }) => readWal(join(dataFolder, 'etcd', 'member', 'wal')),
  // etcd replaces its database by a rename, and does not sync the directory. On ext4, XFS and btrfs, its later syncs store that rename.
  fileSystem: 'ext4',
  checkers: ['raft-safety'],
  epochName: 'term',
  whoServes: majority,
  timing: ({ heartbeatMs, electionMs }) => ({ roundMs: heartbeatMs, failoverMs: [electionMs, 2 * electionMs] }),
  consistency: ({ serializableReads }) => (serializableReads ? 'serializable' : 'strict-serializable'),
  otherWorkloads: ['register', 'set', 'lock'],
  scopedOperations: ['watch', 'list'],
  faults: {
    defragmentation: {
      description: 'rewrites the database of a node, which serves nobody meanwhile',
      purpose: 'compaction',
      isInstant: true,
      mayOverlap: true,
      begin: { method: 'POST', path: '/v3/maintenance/defragment', body: {} },
    },
    'member-change': memberChange,
    compaction: {
      description: 'removes all old versions of the keys',
      purpose: 'compaction',
      isInstant: true,
      mayOverlap: true,
      begin: compact,
    },
    snapshot,
    'member-replacement': memberReplacement,
    'leadership-transfer': leadershipTransfer,
  },
  drawSettings: (draw) => ({
    snapshotCount: draw('snapshot', [defaultConfig.snapshotCount, 100, 10]),
    compactionBatchLimit: draw('compactionBatchLimit', [0, 1]),
    backendBatchLimit: draw('backendBatchLimit', [0, 1, 100]),
    strictReconfigCheck: draw('strictReconfigCheck', [false, true]),
  }),
  defaultWorkload: 'kv',
  workloads: [lease],
  plans,
  client: (context) => (context.workload === 'watch' ? watchClient : client)(context),
  transport: 'http',
});

/** The run's keys have no history yet. A watch that began at revision 1 would make etcd search all of the others' history. */
async function prepare(cluster: RunningCluster): Promise<void> {
  const { header } = await post(endpointOf(cluster, cluster.nodes[0] ?? ''), '/v3/maintenance/status');
  if (isJsonObject(header)) cluster.state['firstRevision'] = Number(header['revision']);
  // Other users of the cluster may compact it at any time.
  noteCompaction(cluster);
  await learnMemberIds(cluster);
  await removeEarlierLearner(cluster);
}

/** The first keys in their order, from the node's own copy. A zero byte as both ends means all keys. */
const firstKeys = { key: 'AA==', range_end: 'AA==', limit: 1000, serializable: true };

/**
 * The node's role, term and voters, and hashes of its data. `/v3/maintenance/status` has the term of the last applied entry, so a new leader would
 * seem to lead the term before. `hash` covers the whole database, which a compaction changes on each node at another time; only `keysHash`
 * belongs to `revision`.
 */
async function readState(node: ProbedNode): Promise<Json> {
  const { 'raft.status': raft, cmdline } = await readVariables(node);
  if (String(cmdline).includes('auto-compaction')) noteCompaction(node);
  if (!isJsonObject(raft)) throw new Error('/debug/vars has no raft.status');
  const { raftState = '', term = 0, commit = 0 } = raft;
  const { keyPrefix } = node;
  const { header, kvs = [], count = 0 } = await post(node, '/v3/kv/range', { ...firstKeys, ...(keyPrefix && prefixRange(keyPrefix)) });
  const { revision = '0' } = isJsonObject(header) ? header : {};
  const keysHash = createHash('sha256').update(JSON.stringify(kvs)).digest('hex').slice(0, 16);
  // Most of the database of an attached cluster is not the run's.
  if (keyPrefix !== undefined)
    return { raftState, term, commit, revision, keysHash, ownKeyCount: Number(count), ...(await readVoters(node)) };
  // In small batches, a compaction can take minutes.
  const isCompactingSlowly = String(cmdline).includes('compaction-batch-limit');
  const { hash = 0 } = isCompactingSlowly ? { hash: keysHash } : await post(node, '/v3/maintenance/hash');
  return { raftState, term, commit, revision, hash, keysHash, ...(await readVoters(node)) };
}

/** Equal for nodes with the same data. The revision of an attached cluster never rests while others write to it. */
function describeData(body: Json): string | undefined {
  if (!isJsonObject(body)) return undefined;
  return 'ownKeyCount' in body ? `${body['ownKeyCount']} ${body['keysHash']}` : `${body['revision']} ${body['hash']}`;
}

/** Tells watchers that revisions may now be compacted although no client has asked for it. */
function noteCompaction({ state = {} }: Pick<ProbedNode, 'state'>): void {
  state['compactsItself'] = true;
}

async function compact(node: ProbedNode): Promise<Json> {
  noteCompaction(node);
  const { header } = await post(node, '/v3/maintenance/status');
  const revision = isJsonObject(header) ? header['revision'] : undefined;
  // 400: nothing was written since the last compaction.
  return post(node, '/v3/kv/compaction', { revision: revision ?? '1' }).catch(refusedIf(400));
}

/** A lone member serves only after its election timeout, although it has nobody to wait for. So by default it gets a short one. */
function timeoutsOf(config: EtcdConfig, nodeCount: number): Pick<EtcdConfig, 'heartbeatMs' | 'electionMs'> {
  const isDefault = config.heartbeatMs === defaultConfig.heartbeatMs && config.electionMs === defaultConfig.electionMs;
  return nodeCount === 1 && isDefault ? { heartbeatMs: 20, electionMs: 100 } : config;
}
