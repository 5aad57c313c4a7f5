import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import {
  type Address,
  isJsonObject,
  type Json,
  type NodeId,
  type NodeLaunch,
  type Operation,
  type System,
} from '../../../src/core/index.ts';
import {
  type AttemptResult,
  asyncClient,
  attemptOnKey,
  type Configured,
  defineSystem,
  error,
  majority,
  ok,
  sameStatus,
} from '../../../src/system/index.ts';
import { carryOutOnList } from './commands.ts';
import { connect, driver } from './driver.ts';

interface RedisConfig {
  /** The program, as a path or a name in PATH: version 6.2 or newer (Debian: `redis-server`), or Valkey's server. */
  readonly binary: string;
  /** When a write reaches the disk: `always` before it is acknowledged, `everysec` up to a second later. */
  readonly appendfsync: 'always' | 'everysec' | 'no';
  /** How long a primary may be silent until Sentinel replaces it. */
  readonly downAfterMs: number;
  /** How many replicas must have a write before it counts as acknowledged (the command WAIT). */
  readonly waitForReplicas: number;
  /** Whether replicas answer reads, which may be stale. */
  readonly readsFromReplicas: boolean;
}

const defaultConfig: RedisConfig = {
  binary: 'redis-server',
  appendfsync: 'always',
  downAfterMs: 2000,
  waitForReplicas: 0,
  readsFromReplicas: false,
};

/** An unmodified Redis (6.2 or newer) from the PATH. The first node begins as the primary; a Sentinel beside each node replaces it. */
export const redis: System = defineSystem({
  name: 'redis',
  description: 'Redis with replicas and Sentinel: the unmodified program `redis-server` in your PATH.',
  logPatterns: [/ BUG REPORT START/],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  sidecars: ['sentinel'],
  launch(start) {
    const { ports, args } = start;
    const { binary } = start.config;
    appendedFiles(start.dataFolder).forEach(cutOffZeros);
    return {
      file: binary,
      args: [settingsFile(start, 'redis.conf', serverSettings(start)), ...args],
      listens: { client: ports.client, peer: ports.client },
      sidecars: {
        sentinel: { file: binary, args: [settingsFile(start, 'sentinel.conf', sentinelSettings(start)), '--sentinel'] },
      },
    };
  },
  ready: async ({ host, ports, keyPrefix }) => isUsable(await readState({ host, port: ports.client }, keyPrefix)),
  status: ({ host, ports, keyPrefix }) => readState({ host, port: ports.client }, keyPrefix),
  converged: sameStatus('data'),
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const leads = body['role'] === 'master';
    return { role: leads ? 'primary' : 'replica', leads, ...(body['canLead'] === false && { canLead: false }) };
  },
  whoServes: majority,
  // After an outage of several nodes, a replica that lags may become the primary. Arguments can override any setting.
  durableIf: ({ appendfsync }, nodeCount, args) => appendfsync === 'always' && nodeCount === 1 && args.length === 0,
  timing: ({ downAfterMs }) => ({ roundMs: 100, failoverMs: [downAfterMs, 2 * downAfterMs + 1000] }),
  otherWorkloads: ['register', 'set', 'total-queue', 'kafka'],
  faults: {
    'log-rewrite': {
      description: 'makes a node replace its log of writes by a shorter one, in the background',
      purpose: 'compaction',
      isInstant: true,
      mayOverlap: true,
      begin: ({ host, ports }) => ask({ host, port: ports.client }, rewriteLog),
    },
  },
  plans: {
    failover: {
      description: 'The primary is partitioned from the others until Sentinel has replaced it. Its clients still reach it.',
      nodeCount: 3,
      workload: { name: 'register' },
      load: { ratePerSecond: 100 },
      phases: { safetyMs: 10_000 },
      faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 1000 }, forMs: 8000 }],
    },
  },
  url: 'redis://{address}',
  driver,
  client: asyncClient({
    open: (address) => connect(address),
    attempt: (connection, operation, _, { config }) => attempt(connection, operation, config),
    close: (connection) => connection.disconnect(),
  }),
});

const REWRITE_POLL_MS = 10;
/** A rewrite that takes longer, or whose node is paused, still counts. */
const REWRITE_AWAITED_MS = 1000;

/** Redis answers before the rewrite. This waits for its end, so that a scenario can tell whether a crash fell within it. */
async function rewriteLog(connection: Redis): Promise<string> {
  const answer = await beginRewrite(connection);
  await Promise.race([awaitRewrite(connection), delay(REWRITE_AWAITED_MS, undefined, { ref: false })]);
  return answer;
}

/** Fails when the connection is closed. */
async function awaitRewrite(connection: Redis): Promise<void> {
  while (/^aof_rewrite_(?:in_progress|scheduled):1/m.test(await connection.info('persistence'))) await delay(REWRITE_POLL_MS);
}

async function beginRewrite(connection: Redis): Promise<string> {
  try {
    return await connection.bgrewriteaof();
  } catch (cause) {
    const isRefusal = cause instanceof Error && /rewriting already in progress|^LOADING /.test(cause.message);
    throw isRefusal ? Object.assign(cause, { status: 409 }) : cause;
  }
}

/** Redis 6.2 appends to a single file, and later versions to the incremental files of a folder. */
function appendedFiles(dataFolder: string): string[] {
  const folder = join(dataFolder, 'appendonlydir');
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const incremental = names.filter((name) => name.endsWith('.incr.aof')).map((name) => join(folder, name));
  return [join(dataFolder, 'appendonly.aof'), ...incremental].filter(existsSync);
}

/**
 * A power cut can keep the length of an append without its bytes. Redis then refuses to start, and asks for `redis-check-aof --fix`, which
 * would also cut off other damage. A command ends with a newline, so zeros at the end are no part of one.
 */
function cutOffZeros(file: string): void {
  const bytes = readFileSync(file);
  const length = lengthOfData(bytes);
  if (length < bytes.length) truncateSync(file, length);
}

/** After a rewrite, the single file begins with a snapshot. That ends with the byte 0xff and a checksum, whose last bytes may be zeros. */
function lengthOfData(bytes: Buffer): number {
  const checksumBytes = 8;
  const length = bytes.findLastIndex((byte) => byte !== 0) + 1;
  if (bytes.toString('latin1', 0, 5) !== 'REDIS') return length;
  const marker = bytes.indexOf(0xff, Math.max(0, length - 1 - checksumBytes));
  return marker === -1 ? length : marker + 1 + checksumBytes;
}

/** Redis and Sentinel write what they learn about each other into their settings, so a node that restarts continues with its own files. */
function settingsFile({ dataFolder }: NodeLaunch, name: string, settings: readonly string[]): string {
  const file = join(dataFolder, name);
  if (!existsSync(file)) writeFileSync(file, `${settings.join('\n')}\n`, { flush: true });
  return file;
}

function serverSettings({ node, addresses, ports, dataFolder, config }: Configured<NodeLaunch, RedisConfig>): string[] {
  const [host, port] = hostAndPort(addresses[node]);
  const [[first, primary] = []] = Object.entries(addresses);
  return [
    `port ${ports.client}`,
    'bind 127.0.0.1',
    `dir "${dataFolder}"`,
    'save ""',
    'appendonly yes',
    `appendfsync ${config.appendfsync}`,
    'repl-diskless-sync-delay 0',
    'repl-ping-replica-period 1',
    `replica-announce-ip ${host}`,
    `replica-announce-port ${port}`,
    ...(node === first ? [] : [`replicaof ${hostAndPort(primary).join(' ')}`]),
  ];
}

function sentinelSettings({ node, addresses, sidecars, dataFolder, config }: Configured<NodeLaunch, RedisConfig>): string[] {
  const { port = 0, addresses: sentinels = {} } = sidecars['sentinel'] ?? {};
  const [host, announced] = hostAndPort(sentinels[node]);
  const nodes = Object.keys(addresses);
  const [primary = ''] = nodes;
  const others = nodes.filter((other) => other !== node);
  const { downAfterMs } = config;
  const at = (address: string | undefined): string => hostAndPort(address).join(' ');
  return [
    `port ${port}`,
    'bind 127.0.0.1',
    `dir "${dataFolder}"`,
    `sentinel announce-ip ${host}`,
    `sentinel announce-port ${announced}`,
    `sentinel myid ${sentinelId(node)}`,
    `sentinel monitor ${group} ${at(addresses[primary])} ${Math.floor(nodes.length / 2) + 1}`,
    `sentinel down-after-milliseconds ${group} ${downAfterMs}`,
    `sentinel failover-timeout ${group} ${5 * downAfterMs}`,
    // Otherwise it would find the others only after ten seconds, and could replace no primary until then.
    ...nodes.filter((other) => other !== primary).map((other) => `sentinel known-replica ${group} ${at(addresses[other])}`),
    ...others.map((other) => `sentinel known-sentinel ${group} ${at(sentinels[other])} ${sentinelId(other)}`),
  ];
}

function sentinelId(node: NodeId): string {
  return createHash('sha1').update(node).digest('hex');
}

/** Sentinel's name for a primary and its replicas. */
const group = 'tested';

function hostAndPort(address = ''): [host: string, port: string] {
  const [host = '', port = ''] = address.split(':');
  return [host, port];
}

async function attempt(connection: Redis, operation: Operation, config: RedisConfig): Promise<AttemptResult> {
  // The server closed the idle connection, so nothing would be sent.
  if (connection.status === 'end') return error('refused');
  let isCarriedOut = false;
  try {
    const result = await carryOut(connection, operation, config);
    isCarriedOut = true;
    if (result.type !== 'ok' || operation.readOnly === true || config.waitForReplicas === 0) return result;
    const reached = Number(await connection.wait(config.waitForReplicas, config.downAfterMs));
    // The primary keeps the write, whether the replicas have it or not.
    return reached >= config.waitForReplicas ? result : error('internal');
  } catch (cause) {
    // A server that has become a replica may refuse WAIT, which does not undo the write.
    if (isCarriedOut) throw cause;
    const [code = ''] = cause instanceof Error ? cause.message.split(' ') : [];
    if (code === 'READONLY') return error('not-leader');
    if (['LOADING', 'MASTERDOWN', 'NOREPLICAS'].includes(code)) return error('temporarily-unavailable');
    throw cause;
  }
}

async function carryOut(connection: Redis, operation: Operation, { readsFromReplicas }: RedisConfig): Promise<AttemptResult> {
  const { key = '', readOnly } = operation;
  const ofList = carryOutOnList(connection, operation);
  if (ofList !== undefined) return ok(await ofList);
  return attemptOnKey(operation, {
    // Without options GETEX reads like GET, but replicas refuse it.
    read: async () => ({ value: parse(await connection.call(readsFromReplicas && readOnly ? 'GET' : 'GETEX', key)) }),
    writeIf: async (value, found) => Number(await connection.eval(replace, 1, key, text(found.value), text(value))) === 1,
    write: (value) => connection.set(key, JSON.stringify(value)),
  });
}

/** Replaces the value of a key if it is still the expected one. An empty text stands for no value. */
const replace = `
  if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
  if ARGV[2] == '' then redis.call('DEL', KEYS[1]) else redis.call('SET', KEYS[1], ARGV[2]) end
  return 1`;

function text(value: Json): string {
  return value === null ? '' : JSON.stringify(value);
}

function parse(reply: unknown): Json {
  return typeof reply === 'string' ? (JSON.parse(reply) as Json) : null;
}

interface State {
  readonly role: string;
  /** Whether a replica has the data of its primary. */
  readonly inSync: boolean;
  /** A hash of all keys and values; in an attached run, of its own. */
  readonly data: string;
}

/** Opens a connection for a single question. */
async function ask<Answer>(address: Address, question: (connection: Redis) => Promise<Answer>): Promise<Answer> {
  const connection = await connect(address);
  try {
    return await question(connection);
  } finally {
    connection.disconnect();
  }
}

function readState(address: Address, keyPrefix: string | undefined): Promise<State & Record<string, Json>> {
  return ask(address, async (connection) => {
    const information = await connection.info('replication');
    const role = /^role:(\w+)/m.exec(information)?.[1] ?? '';
    const inSync = role === 'master' || information.includes('master_link_status:up');
    // The keys of the workload `kafka` have a word before the prefix.
    const keys = (await connection.keys(keyPrefix === undefined ? '*' : `*${keyPrefix}*`)).sort();
    const texts = keys.length === 0 ? [] : await connection.mget(keys);
    // MGET returns null for a list, and for the other types, which only an application uses.
    const contents = (key: string): Promise<unknown> => connection.lrange(key, 0, -1).catch(() => connection.type(key));
    const values = await Promise.all(keys.map((key, i) => texts[i] ?? contents(key)));
    const data = createHash('sha256')
      .update(JSON.stringify([keys, values]))
      .digest('hex');
    // Sentinel never promotes a replica with this priority.
    return { role, inSync, data, ...(/^slave_priority:0\b/m.test(information) && { canLead: false }) };
  });
}

function isUsable({ inSync }: State): Json {
  if (!inSync) throw new Error('it has not got the data of the primary yet');
  return inSync;
}
