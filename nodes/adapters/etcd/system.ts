import { createHash } from 'node:crypto';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { isJsonObject, type Json, type JsonObject, type NodeId, type System } from '../../../src/core/index.ts';
import { defineSystem, majority, type ProbeFunction } from '../../../src/system/index.ts';
import { client } from './client.ts';
import { plans } from './plans.ts';
import { readWal } from './wal.ts';
import { watchClient } from './watch.ts';
import { lease } from './workloads.ts';

interface EtcdConfig {
  /** The program: a path, or a name that is searched in PATH. */
  readonly binary: string;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** A node then answers reads from what it has stored, which may be old. */
  readonly serializableReads: boolean;
  /** After how many changes a node writes a snapshot. */
  readonly snapshotCount: number;
}

const defaultConfig: EtcdConfig = { binary: 'etcd', heartbeatMs: 100, electionMs: 1000, serializableReads: false, snapshotCount: 1000 };

/** An unmodified etcd (3.4 or newer) from the PATH, reached through its JSON gateway. */
export const etcd: System = defineSystem({
  name: 'etcd',
  description: 'etcd, the key-value store of Kubernetes: the unmodified program `etcd` in your PATH.',
  logPatterns: [/^(?:panic|fatal error): /],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch({ node, addresses, otherPorts, ports, dataFolder, config, args }) {
    const { binary, snapshotCount } = config;
    const { heartbeatMs, electionMs } = timeoutsOf(config, Object.keys(addresses).length);
    const clientUrl = `http://127.0.0.1:${ports.client}`;
    // Clients in other services learn this address from the cluster, so faults must strike it.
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
        ...args,
      ],
      listens: { client: ports.client, peer: ports.peer },
    };
  },
  ready: '/version',
  status: readState,
  converged: (bodies) =>
    new Set([...bodies.values()].map((body) => isJsonObject(body) && `${body['revision']} ${body['hash']}`)).size === 1,
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const leads = body['raftState'] === 'StateLeader';
    return {
      ...{ role: leads ? 'leader' : 'follower', leads, epoch: Number(body['term']), atomic: true },
      progress: { committed: Number(body['commit']) },
      state: { index: Number(body['revision']), hash: String(body['keysHash']) },
    };
  },
  readLog: ({ dataFolder }) => readWal(join(dataFolder, 'etcd', 'member', 'wal')),
  checkers: ['raft-safety'],
  epochName: 'term',
  whoServes: majority,
  timing: ({ heartbeatMs, electionMs }) => ({ roundMs: heartbeatMs, failoverMs: [electionMs, 2 * electionMs] }),
  consistency: ({ serializableReads }) => (serializableReads ? 'serializable' : 'strict-serializable'),
  otherWorkloads: ['register', 'set', 'lock'],
  faults: {
    defragmentation: {
      description: 'rewrites the database of a node, which serves nobody meanwhile',
      isInstant: true,
      begin: { method: 'POST', path: '/v3/maintenance/defragment', body: {} },
    },
    'member-change': {
      description: 'adds a member that never starts and has no vote, and removes it again',
      isInstant: true,
      begin: changeMembers,
    },
    compaction: { description: 'removes all old versions of the keys', isInstant: true, begin: compact },
  },
  defaultWorkload: 'kv',
  workloads: [lease],
  plans,
  client: (context) => (context.workload === 'watch' ? watchClient : client)(context),
  transport: 'http',
});

type ProbedNode = Parameters<ProbeFunction>[0];

function post(node: ProbedNode, path: string, body: JsonObject = {}): Promise<JsonObject> {
  return ask(node, path, JSON.stringify(body));
}

/** Uses `node:http`, because polling the status with `fetch` takes about a quarter of the CPU time of the controller. */
async function ask({ host, ports, signal }: ProbedNode, path: string, body?: string): Promise<JsonObject> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    request({ host, port: ports.client, method, path, signal }, resolve).on('error', reject).end(body);
  });
  const answer = await text(response);
  const { statusCode: status } = response;
  if (status !== 200) throw Object.assign(new Error(`${path} was answered with status ${status}`), { status });
  return JSON.parse(answer) as JsonObject;
}

/** The first keys in their order, from the node's own copy. A zero byte as both ends means all keys. */
const firstKeys = { key: 'AA==', range_end: 'AA==', limit: 1000, serializable: true };

/**
 * The node's role and term, and hashes of its data. `/v3/maintenance/status` has the term of the last applied entry, so a new leader would
 * seem to lead the term before. `hash` covers the whole database, which a compaction changes on each node at another time; only `keysHash`
 * belongs to `revision`.
 */
async function readState(node: ProbedNode): Promise<Json> {
  const { 'raft.status': raft, cmdline } = await ask(node, '/debug/vars');
  if (String(cmdline).includes('auto-compaction')) noteCompaction(node);
  if (!isJsonObject(raft)) throw new Error('/debug/vars has no raft.status');
  const { raftState = '', term = 0, commit = 0 } = raft;
  const { header, kvs = [] } = await post(node, '/v3/kv/range', firstKeys);
  const { hash = 0 } = await post(node, '/v3/maintenance/hash');
  const { revision = '0' } = isJsonObject(header) ? header : {};
  const keysHash = createHash('sha256').update(JSON.stringify(kvs)).digest('hex').slice(0, 16);
  return { raftState, term, commit, revision, hash, keysHash };
}

/** Tells watchers that revisions may now be compacted although no client has asked for it. */
function noteCompaction({ state = {} }: ProbedNode): void {
  state['compactsItself'] = true;
}

async function compact(node: ProbedNode): Promise<Json> {
  noteCompaction(node);
  const { header } = await post(node, '/v3/maintenance/status');
  const revision = isJsonObject(header) ? header['revision'] : undefined;
  // 400: nothing was written since the last compaction.
  return post(node, '/v3/kv/compaction', { revision: revision ?? '1' }).catch(refusedIf(400));
}

/** Turns an error with one of these statuses into 409, which says that the node cannot do this now. */
function refusedIf(...statuses: number[]): (error: Error & { status?: number }) => never {
  return (error) => {
    throw statuses.includes(error.status ?? 0) ? Object.assign(error, { status: 409 }) : error;
  };
}

async function changeMembers(node: ProbedNode): Promise<Json> {
  // etcd refuses if a concurrent change came first, or if a member was added in the same second: it would get the removed member's id.
  const change = (path: string, body: JsonObject) => post(node, `/v3/cluster/member/${path}`, body).catch(refusedIf(400, 404, 412));
  // An earlier change may have been interrupted before it could remove its member.
  if ((await learnersOf(node)).length === 0) await change('add', { peerURLs: ['http://127.0.0.1:1'], isLearner: true });
  const added = await learnersOf(node);
  for (const ID of added) await change('remove', { ID });
  return { removed: added };
}

/** The members without a vote. */
async function learnersOf(node: ProbedNode): Promise<Json[]> {
  const { members } = await post(node, '/v3/cluster/member/list');
  const known = Array.isArray(members) ? members : [];
  return known.flatMap((member) => (isJsonObject(member) && member['isLearner'] === true ? [member['ID'] ?? null] : []));
}

/** A lone member serves only after its election timeout, although it has nobody to wait for. So by default it gets a short one. */
function timeoutsOf(config: EtcdConfig, nodeCount: number): Pick<EtcdConfig, 'heartbeatMs' | 'electionMs'> {
  const isDefault = config.heartbeatMs === defaultConfig.heartbeatMs && config.electionMs === defaultConfig.electionMs;
  return nodeCount === 1 && isDefault ? { heartbeatMs: 20, electionMs: 100 } : config;
}
