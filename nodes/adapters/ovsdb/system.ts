import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import {
  type Address,
  type ClusterAfterRun,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type NodeLaunch,
  type Operation,
  packageUrl,
  type RunState,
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
  sameStatus,
} from '../../../src/system/index.ts';
import { readClusterLog } from './cluster-log.ts';
import { ask, database, JsonRpcConnection, refusedIf } from './json-rpc.ts';
import { addressOf, leadershipTransfer, memberReplacement, socketOf, votersIn, wasEmptied } from './members.ts';
import { plans } from './plans.ts';

interface OvsdbConfig {
  /** The program, version 2.16 or newer: a name in PATH, or a path with `ovsdb-tool` in the same folder. */
  readonly binary: string;
  /** How long nodes wait for their leader until they elect another one. They add up to a second at random. */
  readonly electionMs: number;
  /** Whether the leader answers reads from its own copy, without asking the others. Its manual says that such reads are always fresh. */
  readonly leaderReads: boolean;
  /** Whether clients use only the leader, as those of OVN do. Transactions that reach another node often have to begin again. */
  readonly leaderOnly: boolean;
}

const defaultConfig: OvsdbConfig = { binary: 'ovsdb-server', electionMs: 1000, leaderReads: false, leaderOnly: true };

/** The table with all keys. */
const table = 'Entry';

const schema = {
  name: database,
  version: '1.0.0',
  tables: { [table]: { columns: { key: { type: 'string' }, value: { type: 'string' } }, indexes: [['key']], isRoot: true } },
};

/** An unmodified ovsdb-server (2.16 or newer) from the PATH: the database of Open vSwitch and OVN, replicated with its own Raft. */
export const ovsdb: System = defineSystem({
  name: 'ovsdb',
  description: 'OVSDB, the database of Open vSwitch and OVN: the unmodified program `ovsdb-server` in your PATH.',
  logPatterns: [/assertion .* failed in /],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  sidecars: ['relay'],
  launch(start) {
    const { node, peers, ports, sidecars, dataFolder, args } = start;
    const peer = sidecars['relay']?.port ?? ports.peer;
    const relayed = [
      ...Object.entries(peers).map(([other, address]) => [socketOf(other), parseHostAndPort(address)]),
      [{ host: '127.0.0.1', port: peer }, socketOf(node)],
      [{ host: '127.0.0.1', port: ports.status }, controlSocket],
    ];
    return {
      file: start.config.binary,
      args: [
        ...[`--remote=ptcp:${ports.client}:127.0.0.1`, `--unixctl=${join(dataFolder, controlSocket)}`],
        ...['-vconsole:info', '-vsyslog:off', databaseFile(start), ...args],
      ],
      env: { OVS_RUNDIR: dataFolder },
      listens: { ...ports, peer },
      sidecars: { relay: { file: process.execPath, args: [relay, dataFolder, JSON.stringify(relayed)] } },
    };
  },
  ready: ({ host, ports }) => ask({ host, port: ports.client }, async (connection) => (await readServer(connection))['connected'] ?? false),
  status: ({ host, ports }) =>
    ask({ host, port: ports.status }, async (control) => {
      const before = await readCluster(control);
      const data = await ask({ host, port: ports.client }, (connection) => Promise.race([readAll(connection), sleep(BUSY_MS, null)]));
      const { applied, ...after } = await readCluster(control);
      // The data belongs to an index only if nothing was applied while it was read.
      return { ...after, applied: applied === before.applied ? applied : null, data };
    }),
  converged: (bodies) => [...bodies.values()].every((body) => isJsonObject(body) && body['data'] !== null) && sameStatus('data')(bodies),
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const { role, term, applied, failed, voters, data = null } = body;
    // After an I/O error a server keeps its role, but takes no part in the cluster until its next start.
    if (failed === true) return { role: 'failed', leads: false, halted: true };
    const hash = createHash('sha256').update(JSON.stringify(data)).digest('hex').slice(0, 16);
    return {
      role: String(role),
      leads: role === 'leader',
      epoch: Number(term),
      atomic: true,
      ...(Array.isArray(voters) && { voters: voters.map(String) }),
      ...(typeof applied === 'number' && data !== null && { state: { index: applied, hash } }),
    };
  },
  readLog: ({ dataFolder }) => readClusterLog(join(dataFolder, databaseName)),
  checkers: ['raft-safety'],
  epochName: 'term',
  whoServes: majority,
  tolerates: (kind) => kind !== 'bit-rot',
  timing: ({ electionMs }) => ({ roundMs: Math.ceil(electionMs / 3), failoverMs: [electionMs, 2 * electionMs + 1000] }),
  sharedData: 'one row that each read replaces',
  otherWorkloads: ['register', 'set'],
  faults: {
    'log-compaction': {
      description: 'makes a node replace its log by a snapshot; a leader steps down for that',
      isInstant: true,
      mayOverlap: true,
      begin: ({ host, ports }) => ask({ host, port: ports.status }, compact),
    },
    'election-timer': {
      description: 'makes the leader change how long nodes wait for a leader, by a millisecond',
      isInstant: true,
      mayOverlap: true,
      target: 'leader',
      begin: ({ host, ports, state = {} }) => ask({ host, port: ports.status }, (control) => changeElectionTimer(control, state)),
    },
    'leadership-transfer': leadershipTransfer,
    'member-replacement': memberReplacement,
  },
  cleanUp: restoreElectionTimer,
  plans,
  client: asyncClient({
    open: (address) => JsonRpcConnection.open(address),
    attempt: (connection, operation, _, { config }) => attempt(connection, operation, config),
    close: (connection) => connection.close(),
  }),
});

/** `applied` and `voters` are null if the status does not have them. */
type ClusterStatus = { role: string; term: number; applied: number | null; voters: NodeId[] | null; failed?: true };

async function readCluster(control: JsonRpcConnection): Promise<ClusterStatus> {
  const text = String(await control.ask('cluster/status', [database]));
  const applied = Number(/^Log: \[\d+, (\d+)\]/m.exec(text)?.[1]) - 1 - Number(/^Entries not yet applied: (\d+)/m.exec(text)?.[1]);
  return {
    role: /^Role: (\w+)/m.exec(text)?.[1] ?? '',
    term: Number(/^Term: (\d+)/m.exec(text)?.[1] ?? 0),
    applied: applied >= 0 ? applied : null,
    voters: votersIn(text) ?? null,
    ...(/^Status: failed/m.test(text) && { failed: true }),
  };
}

/** A node refuses if it has applied nothing since its last snapshot, has not joined yet, or has failed. */
function compact(connection: JsonRpcConnection): Promise<Json> {
  return connection.ask('ovsdb-server/compact', []).catch(refusedIf(/not storing a duplicate snapshot|cannot store a snapshot/));
}

async function changeElectionTimer(control: JsonRpcConnection, state: RunState): Promise<Json> {
  const presentMs = electionTimerIn(String(await control.ask('cluster/status', [database])));
  state['firstElectionMs'] ??= presentMs;
  return setElectionTimer(control, presentMs + (presentMs % 2 === 0 ? 1 : -1));
}

function setElectionTimer(control: JsonRpcConnection, electionMs: number): Promise<Json> {
  return control
    .ask('cluster/change-election-timer', [database, `${electionMs}`])
    .catch(refusedIf(/must be changed through leader|change pending/));
}

function electionTimerIn(status: string): number {
  return Number(/^Election timer: (\d+)/m.exec(status)?.[1]);
}

/** A change is answered before it is committed, so only a later call sees that it has succeeded. */
async function restoreElectionTimer({ hosts, ports, state, signal }: ClusterAfterRun, node: NodeId): Promise<void> {
  const firstMs = state['firstElectionMs'];
  if (typeof firstMs !== 'number') return;
  const isRestored = await ask({ host: hosts[node] ?? '', port: ports(node).status }, async (control) => {
    signal.addEventListener('abort', () => control.close());
    const status = String(await control.ask('cluster/status', [database]));
    if (/^Role: leader/m.test(status) && electionTimerIn(status) === firstMs && !status.includes('(changing to ')) return true;
    await setElectionTimer(control, firstMs);
    return false;
  }).catch(() => false);
  if (isRestored) return;
  const command = `ovs-appctl -t SOCKET cluster/change-election-timer ${database} ${firstMs}`;
  throw new Error(`The election timer may be left changed. Restore it at the leader: ${command}`);
}

const relay = fileURLToPath(packageUrl('dist/nodes/adapters/ovsdb/relay-main.js'));
const databaseName = 'store.db';
const controlSocket = 'control.sock';

function parseHostAndPort(address: string): Address {
  const [host = '', port] = address.split(':');
  return { host, port: Number(port) };
}

/** The first node creates the cluster; the others join it when they start for the first time, and so does an emptied node. */
function databaseFile({ node, addresses, dataFolder, config, state }: Configured<NodeLaunch, OvsdbConfig>): string {
  const file = join(dataFolder, databaseName);
  if (existsSync(file)) return file;
  const all = Object.keys(addresses).map(addressOf);
  const own = addressOf(node);
  const { binary, electionMs } = config;
  const tool = binary.replace(/[^/]*$/, 'ovsdb-tool');
  if (own === all[0] && !wasEmptied(node, state)) {
    const description = join(dataFolder, 'schema.json');
    writeFileSync(description, JSON.stringify(schema));
    execFileSync(tool, [`--election-timer=${electionMs}`, 'create-cluster', file, description, own]);
  } else {
    const remotes = all.filter((other) => other !== own);
    execFileSync(tool, ['join-cluster', file, database, own, ...remotes]);
  }
  return file;
}

/** A node answers nothing while a write waits for the others. */
const BUSY_MS = 100;

async function readAll(connection: JsonRpcConnection): Promise<JsonObject> {
  const [read] = (await transact(connection, [select([])])) ?? [];
  return Object.fromEntries(
    rowsIn(read)
      .map(({ key, value }): [string, Json] => [key, value])
      .sort(),
  );
}

async function attempt(connection: JsonRpcConnection, operation: Operation, config: OvsdbConfig): Promise<AttemptResult> {
  const { key = '', readOnly } = operation;
  if (config.leaderOnly && (await readServer(connection))['leader'] !== true) return error('not-leader');
  const where = [['key', '==', key]];
  return attemptOnKey(operation, {
    async read() {
      const [read] = (await transact(connection, [select(where), ...(readOnly && config.leaderReads ? [] : change)])) ?? [];
      return { value: rowsIn(read)[0]?.value ?? null };
    },
    async writeIf(value, found) {
      const rows = found.value === null ? [] : [{ value: JSON.stringify(found.value) }];
      const unchanged = { op: 'wait', timeout: 0, table, where, columns: ['value'], until: '==', rows };
      return (await transact(connection, [unchanged, ...replace(key, value)])) !== undefined;
    },
    write: (value) => transact(connection, replace(key, value)),
  });
}

/** Carries out a transaction. Resolves to the result of each step, or to undefined if a `wait` found other values, so that nothing was done. */
async function transact(
  connection: JsonRpcConnection,
  steps: readonly JsonObject[],
  name = database,
): Promise<readonly Json[] | undefined> {
  const results = await connection.ask('transact', [name, ...steps]);
  if (!Array.isArray(results)) throw new Error(`expected the results of a transaction, got ${JSON.stringify(results)}`);
  const failed = results.find((result) => isJsonObject(result) && 'error' in result);
  if (!isJsonObject(failed)) return results;
  if (failed['error'] === 'timed out') return undefined;
  throw new Error(`${failed['error']}: ${failed['details']}`);
}

function select(where: readonly Json[]): JsonObject {
  return { op: 'select', table, where, columns: ['key', 'value'] };
}

function replace(key: string, value: Json): JsonObject[] {
  const insert = { op: 'insert', table, row: { key, value: JSON.stringify(value) } };
  return [{ op: 'delete', table, where: [['key', '==', key]] }, ...(value === null ? [] : [insert])];
}

/**
 * A node answers a transaction that changes nothing from its own copy, which may be old. So reads replace this row, which nobody needs:
 * what writes is ordered by the leader.
 */
const change = replace('', 0);

function rowsIn(result: Json | undefined): { readonly key: string; readonly value: Json }[] {
  const rows = isJsonObject(result) && Array.isArray(result['rows']) ? result['rows'] : [];
  return rows.filter(isJsonObject).map(({ key, value }) => ({ key: String(key), value: JSON.parse(String(value)) as Json }));
}

/** What a node says about its own part in the cluster: whether it leads, and whether it is connected to a majority. */
async function readServer(connection: JsonRpcConnection): Promise<JsonObject> {
  const step = { op: 'select', table: 'Database', where: [['name', '==', database]], columns: ['leader', 'connected'] };
  const [read] = (await transact(connection, [step], '_Server')) ?? [];
  const [row] = isJsonObject(read) && Array.isArray(read['rows']) ? read['rows'] : [];
  return isJsonObject(row) ? row : {};
}
