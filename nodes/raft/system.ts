import { fileURLToPath } from 'node:url';
import {
  badInput,
  type DrawSetting,
  defaultTiming,
  isJsonObject,
  type Json,
  type JsonObject,
  type Ms,
  majority,
  type NodeId,
  type Observation,
  packageUrl,
  roundMs,
  type System,
  type TraceEvent,
} from '../../src/core/index.ts';
import { configuredClockRules, createHost, describeStamped, nodeAccess, nodeArguments } from '../../src/runtime/index.ts';
import { keyValueWorkloads } from '../../src/state-machine/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { plantedBugs, raftNodeRules } from './bugs.ts';
import { createRaftClient, wayOfReading } from './client.ts';
import { raftCommands } from './commands.ts';
import { configError, defaultRaftConfig, type RaftConfig } from './config.ts';
import { raftFaults } from './faults.ts';
import { messageCodec, messageTypes } from './messages.ts';
import { RaftNode } from './node.ts';
import { raftPlans } from './plans.ts';
import { situations } from './situations.ts';
import { describeWal, WAL_FILE } from './storage.ts';

const { firstVoters: _, ...defaultSettings } = defaultRaftConfig;

/** A setting that a plan leaves out, as shrunk plans do, has the node's default. */
const described = defineSystem({
  name: 'raft',
  description: 'The reference node: a Raft key-value store with exactly-once writes and linearizable reads on every node.',
  traced: true,
  traceContains: ['reference'],
  appliesOnce: true,
  framed: true,
  notesDurable: true,
  checkers: ['raft-safety'],
  variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
  sometimes: Object.values(situations),
  plans: raftPlans,
  commands: raftCommands,
  faults: raftFaults,
  config: { ...defaultSettings, readMode: 'linearizable' },
  client: createRaftClient,
  keyConsistency: (settings) => (wayOfReading(settings) === 'linearizable' ? 'linearizable' : 'sequential'),
  otherWorkloads: keyValueWorkloads,
  access: nodeAccess,
  launch(launch) {
    const { variant, config } = launch;
    const flags = Object.entries(flagOf).flatMap(([setting, flag]) => [flag, config[setting]]);
    const args = [
      ...flags,
      '--election-timeout',
      readConfig(config).electionTimeoutMs.join('-'),
      ...(variant === undefined ? [] : ['--bug', variant]),
      ...(joinsCluster(config) ? ['--first-voters', Object.keys(launch.peers).join(',')] : []),
    ];
    return {
      file: process.execPath,
      args: [fileURLToPath(packageUrl('dist/nodes/raft/main.js')), ...nodeArguments(launch), ...args.map(String), ...launch.args],
    };
  },
  simulate({ variant, config, ...launch }) {
    const settings = { ...readConfig(config), firstVoters: joinsCluster(config) ? launch.peers : [] };
    const rules = raftNodeRules(variant);
    if (rules === undefined) throw badInput('unknown-bug', `expected a bug of raft, got "${variant}"`);
    return createHost({
      ...launch,
      codec: messageCodec,
      clocks: configuredClockRules(config),
      create: (env) => new RaftNode(env, settings, rules),
    });
  },
  messageTypes,
  describeFrame: (payload) => describeStamped(messageCodec, payload),
  describeFile: (name, bytes) => (name === WAL_FILE ? describeWal(bytes) : undefined),
  observe,
  epochName: 'term',
  whoServes: majority,
  timing(settings) {
    const { heartbeatMs, electionTimeoutMs, maxBatchEntries, maxBatchBytes } = readConfig(settings);
    const operationsPerRound = Math.min(maxBatchEntries, Math.ceil(maxBatchBytes / ENTRY_BYTES));
    return { roundMs: heartbeatMs, failoverMs: electionTimeoutMs, operationsPerRound };
  },
  drawSettings,
  // A lease counts on clocks that measure time alike.
  tolerates: (kind, { leaseReads }) => kind !== 'clock' || leaseReads !== true,
  converged,
  backlog,
  describeStatus,
  describeApart,
});

/** Our own Raft key-value store as a system under test. */
export const raft: System = {
  ...described,
  config: { ...described.config, heartbeatMs: 100, electionTimeoutMs: [500, 1000] },
  // The harness waits by its own default where a plan names no election timeout, so stored plans repeat their runs.
  timing(settings) {
    const timing = described.timing?.(settings) ?? defaultTiming;
    return settings['electionTimeoutMs'] === undefined ? { ...timing, failoverMs: [500, 1000] } : timing;
  },
};

/** The fault `member-replacement` sets this for a node that it has emptied. */
function joinsCluster(config: JsonObject): boolean {
  return config['joinsCluster'] === true;
}

/** The option of a node's program for each setting that is a single value. */
const flagOf = {
  heartbeatMs: '--heartbeat',
  maxBatchEntries: '--max-batch-entries',
  maxBatchBytes: '--max-batch-bytes',
  appendWindow: '--append-window',
  snapshotEntries: '--snapshot-entries',
  snapshotPartBytes: '--snapshot-part-bytes',
  leaseReads: '--lease-reads',
  protocolVersion: '--protocol-version',
};

const heartbeats: readonly Ms[] = [20, 30, 50, 80, 100];
/** Ratio of the shortest election time-out to the heartbeat. With three, a few lost heartbeats start an election. */
const electionFactors = [3, 4, 5, 8];
/** Ratio of the longest election time-out to the shortest. A small ratio causes split votes. */
const electionSpreads = [1.3, 1.6, 2, 3];
const batchSizes = [1, 1, 2, 8, 256];
/** Bytes of a usual entry. Some are larger, like a cas, which has the value that it expects: those do not fit into the smallest batch. */
const ENTRY_BYTES = 20;
const batchBytes = [512 * 1024, 512 * 1024, 512 * 1024, ENTRY_BYTES];
/** A window lets clients do more in the same time, which makes a seed slower. */
const windows = [1, 1, 1, 1, 1, 4];
/** With few entries between snapshots, followers that were away need one. With 1 or 3, even a late message is enough. */
const snapshotSizes = [10_000, 10_000, 10_000, 10_000, 50, 10, 3, 1];
const partSizes = [256 * 1024, 1000, 200, 30];

/** A drawn heartbeat fits a fixed election time-out, and the other way round. */
function drawSettings(draw: DrawSetting, kept: JsonObject): JsonObject {
  const heartbeatMs = heartbeatBeside(kept, draw('heartbeat', heartbeats));
  const lowMs = heartbeatMs * draw('election-factor', electionFactors);
  return {
    heartbeatMs,
    electionTimeoutMs: [lowMs, roundMs(lowMs * draw('election-spread', electionSpreads))],
    maxBatchEntries: draw('batch', batchSizes),
    maxBatchBytes: draw('batch-bytes', batchBytes),
    appendWindow: draw('window', windows),
    snapshotEntries: draw('snapshot', snapshotSizes),
    snapshotPartBytes: draw('snapshot-part', partSizes),
    leaseReads: draw('lease', [false, false, true]),
  };
}

function heartbeatBeside(kept: JsonObject, drawnMs: Ms): Ms {
  if (typeof kept['heartbeatMs'] === 'number') return kept['heartbeatMs'];
  if (kept['electionTimeoutMs'] === undefined) return drawnMs;
  const [leastFactor = 1] = electionFactors;
  const [lowMs] = Array.isArray(kept['electionTimeoutMs']) ? kept['electionTimeoutMs'] : [];
  return Math.max(1, Math.min(drawnMs, Math.floor((typeof lowMs === 'number' ? lowMs : 500) / leastFactor)));
}

/** Reads the settings of a plan, adds the defaults, and checks the result. */
export function readConfig(config: JsonObject): RaftConfig {
  const [low, high] = Array.isArray(config['electionTimeoutMs']) ? config['electionTimeoutMs'] : [];
  const count = (name: Exclude<keyof RaftConfig, 'electionTimeoutMs' | 'leaseReads' | 'firstVoters'>): number => {
    const value = config[name];
    return typeof value === 'number' ? value : defaultRaftConfig[name];
  };
  const settings: RaftConfig = {
    heartbeatMs: count('heartbeatMs'),
    electionTimeoutMs: typeof low === 'number' && typeof high === 'number' ? [low, high] : defaultRaftConfig.electionTimeoutMs,
    maxBatchEntries: count('maxBatchEntries'),
    maxBatchBytes: count('maxBatchBytes'),
    appendWindow: count('appendWindow'),
    snapshotEntries: count('snapshotEntries'),
    snapshotPartBytes: count('snapshotPartBytes'),
    leaseReads: config['leaseReads'] === true,
    protocolVersion: count('protocolVersion'),
    firstVoters: [],
  };
  const wrong = configError(settings);
  if (wrong !== undefined) throw badInput('bad-config', `system config: ${wrong}`);
  return settings;
}

type States = readonly (readonly [node: NodeId, state: JsonObject])[];

/** Turns a trace event into an observation, which has the same form for every system. */
function observe(event: TraceEvent): Observation | undefined {
  const { term } = event;
  if (typeof term !== 'number') return undefined;
  switch (event.event) {
    case 'boot':
      return { role: 'follower', epoch: term, progress: { stored: numberOrZero(event['lastIndex']) }, voters: votersIn(event) };
    case 'members':
      return { voters: votersIn(event) };
    case 'role':
      // A `lead` event follows immediately.
      return event['role'] === 'leader' ? undefined : { role: String(event['role']), epoch: term };
    case 'lead':
      return { role: 'leader', leads: true, epoch: term };
    case 'term':
      return { epoch: term };
    case 'append':
      return { progress: { stored: numberOrZero(event['firstIndex']) + (Array.isArray(event['terms']) ? event['terms'].length : 1) - 1 } };
    case 'truncate':
      return { progress: { stored: numberOrZero(event['fromIndex']) - 1 } };
    case 'commit':
      return { progress: { committed: numberOrZero(event['index']) } };
    case 'apply':
      return { progress: { applied: numberOrZero(event['index']) } };
    case 'install':
      return { progress: { committed: numberOrZero(event['index']), applied: numberOrZero(event['index']) }, installedSnapshots: 1 };
    default:
      return undefined;
  }
}

function votersIn({ voters, formerVoters }: TraceEvent): NodeId[] {
  return [...new Set([voters ?? [], formerVoters ?? []].flat().map(String))];
}

function numberOrZero(value: Json | undefined): number {
  return typeof value === 'number' ? value : 0;
}

/** Whether all nodes answer, agree on the leader, and have applied the same index with the same result. */
function converged(bodies: ReadonlyMap<NodeId, Json>): boolean {
  return bodies.size > 0 && describeApart(bodies) === undefined;
}

/** Each part of a snapshot takes a round trip and a sync. So a large state in small parts needs longer than any fixed bound. */
function backlog(bodies: ReadonlyMap<NodeId, Json>): number {
  const missing = [...bodies.values()].filter(isJsonObject).map((status) => numberOrZero(status['missingSnapshotParts']));
  return missing.reduce((sum, parts) => sum + parts, 0);
}

/** Describes the first difference between the nodes. A difference is checked before those that it can cause. */
function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  const states: (readonly [NodeId, JsonObject])[] = [];
  for (const [node, body] of bodies) {
    if (!isJsonObject(body)) return `${node} gives no status`;
    states.push([node, body]);
  }
  return leadersApart(states) ?? indexesApart(states);
}

/** For example `n1 follows n2 in term 3, applied 0 of 82`, if its log has 82 entries, committed or not. */
function describeStatus(body: Json): string {
  if (!isJsonObject(body)) return 'no status';
  const { node, term, appliedIndex, log } = body;
  const entries = isJsonObject(log) ? log['entries'] : undefined;
  return `${String(node)} ${describeRole(body)} term ${String(term)}, applied ${String(appliedIndex)} of ${String(entries)}`;
}

function describeRole({ role, leader }: JsonObject): string {
  if (role === 'leader') return 'leads';
  if (role !== 'follower') return `is a ${String(role)} in`;
  return leader === null ? 'follows nobody in' : `follows ${String(leader)} in`;
}

function leadersApart(states: States): string | undefined {
  const without = states.filter(([, { leader }]) => leader === null).map(([node]) => node);
  if (without.length > 0)
    return without.length === states.length
      ? 'there is no leader'
      : `${without.join(', ')} ${without.length === 1 ? 'knows' : 'know'} of no leader`;
  if (differ(states, 'leader')) return `they name different leaders (${eachOf(states, 'leader')})`;
  return differ(states, 'term') ? `they are in different terms (${eachOf(states, 'term')})` : undefined;
}

function indexesApart(states: States): string | undefined {
  if (differ(states, 'appliedIndex')) return `the applied index differs (${eachOf(states, 'appliedIndex')})`;
  if (differ(states, 'commitIndex')) return `the commit index differs (${eachOf(states, 'commitIndex')})`;
  const behind = states.filter(([, { appliedIndex, commitIndex }]) => appliedIndex !== commitIndex).map(([node]) => node);
  if (behind.length > 0) return `${behind.join(', ')} ${behind.length === 1 ? 'has' : 'have'} not applied all that is committed`;
  return differ(states, 'stateHash') ? `the state differs at the same applied index (${eachOf(states, 'stateHash')})` : undefined;
}

function differ(states: States, field: string): boolean {
  return states.some(([, state]) => state[field] !== states[0]?.[1][field]);
}

function eachOf(states: States, field: string): string {
  return states.map(([node, state]) => `${node}: ${String(state[field])}`).join(', ');
}
