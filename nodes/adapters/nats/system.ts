import type { KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import {
  type Address,
  type DirectedPlan,
  isJsonObject,
  type Json,
  type JsonObject,
  majorityOf,
  type NodeId,
  quorum,
  type System,
  type Workload,
} from '../../../src/core/index.ts';
import { defineSystem, keyValueClient, type ProbeFunction } from '../../../src/system/index.ts';
import { watchClient } from './watch.ts';

interface NatsConfig {
  /** The program: a path, or a name that is searched in PATH. */
  readonly binary: string;
  /** Any replica then answers reads. Otherwise only a leader does, which may still be a deposed one. */
  readonly directReads: boolean;
}

const defaultConfig: NatsConfig = { binary: 'nats-server', directReads: false };

/** The bucket with all keys, and the stream in which JetStream stores it. The workload `watch` has a plain stream of that name. */
const bucket = 'tested';
const stream = `KV_${bucket}`;

/** The default, because versions up to 2.9.20 fail every workload with conditional writes, even without a fault. */
const getPut: Workload = {
  name: 'get-put',
  description: 'Every key is linearizable under get and put, without conditional writes.',
  about: {
    property: 'There is one order of all gets and puts of a key, consistent with real time, that explains every answer.',
    broken:
      'A lost write or a stale read. NATS does not promise fresh reads, even from the leader, so a stale read around an election is no bug of NATS.',
    cannotSee:
      'Mistakes in conditional writes, which the workloads `kv` and `register` use; anomalies between keys. A stale read is reported although NATS does not promise fresh reads.',
    from: 'The workload `kv`, reduced to two operations.',
  },
  model: 'kv',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    get: { weight: 60, readOnly: true },
    put: { weight: 40, value: ({ unique }) => unique, leaves: (value) => value },
  },
};

const staleReads =
  'NATS does not promise fresh reads, even from the leader: a stale read around an election or a restart is no bug of NATS.';

const powerCuts: DirectedPlan = {
  description: 'All nodes lose power at one instant, twice. The server syncs only every two minutes unless it is told to do more.',
  nodeCount: 3,
  // Without conditional writes, which versions up to 2.9.20 may carry out twice: see the plan `conditional-writes`.
  workload: { name: 'kv', mix: { get: 60, put: 40 } },
  phases: { safetyMs: 12_000 },
  limits: { minOkDuringFaults: 0 },
  faults: [3000, 8000].map((atMs, i) => ({ id: `f${i + 1}`, ...{ kind: 'power-cut', target: 'all', when: { atMs }, forMs: 500 } })),
};

const bucketClient = keyValueClient<Connected, Awaited<ReturnType<typeof read>>, NatsConfig>(({ nodes, config, warn, state = {} }) => {
  warn?.(staleReads);
  return {
    async open(address) {
      const connected = await connect(address, Math.min(3, nodes.length), config);
      state['hasBucket'] = true;
      return connected;
    },
    read,
    writeIf,
    write: ({ keys }, key, value) => keys.put(key, JSON.stringify(value)),
    close: ({ nats: connection }) => connection.close(),
  };
});

/** An unmodified nats-server (2.9 or newer) from the PATH: a key-value bucket of JetStream with up to three replicas. */
export const nats: System = defineSystem({
  name: 'nats',
  url: 'nats://{address}',
  description:
    'The key-value store of NATS JetStream: the unmodified program `nats-server` in your PATH. It does not promise fresh reads, even from the leader.',
  logPatterns: [/^(?:panic|fatal error): /],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch({ node, addresses, ports, dataFolder, config, args }) {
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
        ...args,
      ],
      listens: { ...ports, peer: others.length === 0 ? ports.client : ports.peer },
    };
  },
  // Healthy once a majority has elected a leader.
  ready: '/healthz',
  status: async ({ node, host, ports, signal, state }) => {
    const response = await fetch(`http://${host}:${ports.status}/jsz?accounts=true&streams=true`, { signal });
    const found = streamIn((await response.json()) as Json, node);
    return found['state'] === null && state?.['hasBucket'] === true ? { ...found, missing: stream } : found;
  },
  converged: haveReplicasConverged,
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const leads = body['leads'] === true;
    return { role: leads ? 'leader' : 'follower', leads, ...(body['disabled'] === true && { halted: true }) };
  },
  // Any two nodes may hold two of the bucket's three replicas.
  whoServes: quorum((nodeCount) => Math.max(majorityOf(nodeCount), nodeCount - 1)),
  tolerates: (kind) => kind !== 'bit-rot',
  timing: () => ({ roundMs: 1000, failoverMs: [4000, 10_000] }),
  faults: { 'stream-update': { description: 'changes the description of the stream', isInstant: true, begin: updateStream } },
  workloads: [getPut],
  otherWorkloads: ['kv', 'register', 'set'],
  plans: {
    'power-cuts': powerCuts,
    'conditional-writes': {
      description: 'Clients replace the same values at the same time, without any fault (nats-server#4320).',
      nodeCount: 3,
      workload: { name: 'register', keyCount: 2 },
      phases: { safetyMs: 5000 },
      faults: [],
    },
    kills: {
      ...powerCuts,
      description: 'All nodes are killed at one instant, twice. Nothing may be lost, because the operating system still has every write.',
      faults: powerCuts.faults.map((fault) => ({ ...fault, kind: 'kill' }) as typeof fault),
    },
  },
  // A purged stream has no snapshots, so `list` is missing.
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove', 'watch', 'compact'],
  client: (context) => (context.workload === 'watch' ? watchClient(stream) : bucketClient)(context),
  transport: 'stream',
});

interface Connected {
  readonly nats: NatsConnection;
  readonly keys: KV;
}

/** Opens the bucket, and creates it if there is none yet. */
async function connect({ host, port }: Address, replicas: number, { directReads }: NatsConfig): Promise<Connected> {
  // Loaded here, because no other system needs them.
  const [transport, jetstream, kv] = await Promise.all([
    import('@nats-io/transport-node'),
    import('@nats-io/jetstream'),
    import('@nats-io/kv'),
  ]);
  const connection = await transport.connect({ servers: `${host}:${port}`, reconnect: false, ignoreClusterUpdates: true, timeout: 2000 });
  try {
    const manager = new kv.Kvm(jetstream.jetstream(connection, { timeout: 2000 }));
    return { nats: connection, keys: await manager.create(bucket, { replicas, allow_direct: directReads }) };
  } catch (cause) {
    await connection.close();
    throw cause;
  }
}

async function updateStream({ host, ports }: Parameters<ProbeFunction>[0]): Promise<Json> {
  const [transport, jetstream] = await Promise.all([import('@nats-io/transport-node'), import('@nats-io/jetstream')]);
  const connection = await transport.connect({ servers: `${host}:${ports.client}`, reconnect: false, timeout: 2000 });
  try {
    const { streams } = await jetstream.jetstreamManager(connection, { timeout: 2000 });
    const description = `updated at ${new Date().toISOString()}`;
    await streams.update(stream, { description });
    return { description };
  } catch (cause) {
    // Without a leader, nobody answers. 503 says that the node cannot do this now.
    if (!(cause instanceof Error) || !/timeout|temporarily unavailable/.test(cause.message)) throw cause;
    throw Object.assign(new Error(cause.message, { cause }), { status: 503 });
  } finally {
    await connection.close();
  }
}

/** An empty value stands for none. The revision of a key without an entry is 0. */
async function read({ keys }: Connected, key: string): Promise<{ value: Json; revision: number }> {
  const entry = await keys.get(key);
  return { value: entry === null || entry.length === 0 ? null : entry.json<Json>(), revision: entry?.revision ?? 0 };
}

async function writeIf({ keys }: Connected, key: string, value: Json, { revision }: { revision: number }): Promise<boolean> {
  try {
    await keys.put(key, value === null ? '' : JSON.stringify(value), { previousSeq: revision });
    return true;
  } catch (cause) {
    if (isOutdated(cause)) return false;
    throw cause;
  }
}

/** Whether the key has changed since it was read, so that the server has refused the new value. */
export function isOutdated(cause: unknown): boolean {
  return cause instanceof Error && 'code' in cause && WRONG_LAST_SEQUENCE.includes(cause.code);
}

/** Both codes are definite refusals. Newer servers use the second, which does not name the current sequence. */
const WRONG_LAST_SEQUENCE: readonly unknown[] = [10_071, 10_164];

/** Only the replicas of the stream store it. A node that another one names as a replica must have it too, and some node must. */
function haveReplicasConverged(bodies: ReadonlyMap<NodeId, Json | undefined>): boolean {
  if ([...bodies.values()].every((body) => isJsonObject(body) && body['missing'] !== undefined)) return false;
  const statuses = [...bodies].flatMap(([node, body]) =>
    isJsonObject(body) ? [{ node, state: body['state'], named: body['replicas'] }] : [],
  );
  const replicas = statuses.flatMap(({ named }) => (Array.isArray(named) ? named : []));
  const states = statuses.filter(({ node, state }) => state !== null || replicas.includes(node)).map(({ state }) => JSON.stringify(state));
  return statuses.length === bodies.size && new Set(states).size <= 1;
}

/** Whether the node leads the stream of the bucket, what it has stored of it, and which other replicas it knows. */
function streamIn(report: Json, node: NodeId): JsonObject {
  // A server whose disk is full disables JetStream until its next start.
  if (isJsonObject(report) && report['disabled'] === true) return { leads: false, state: null, disabled: true };
  const accounts = isJsonObject(report) && Array.isArray(report['account_details']) ? report['account_details'] : [];
  const streams = accounts.flatMap((account) =>
    isJsonObject(account) && Array.isArray(account['stream_detail']) ? account['stream_detail'] : [],
  );
  const found = streams.find((each) => isJsonObject(each) && each['name'] === stream);
  if (!isJsonObject(found) || !isJsonObject(found['state'])) return { leads: false, state: null };
  const { messages = 0, last_seq = 0 } = found['state'];
  const { leader, replicas } = isJsonObject(found['cluster']) ? found['cluster'] : ({} as JsonObject);
  const names = Array.isArray(replicas) ? replicas.map((replica) => (isJsonObject(replica) ? (replica['name'] ?? null) : null)) : [];
  return { leads: leader === node, state: { messages, last_seq }, replicas: names };
}
