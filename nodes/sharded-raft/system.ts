import { fileURLToPath } from 'node:url';
import { badInput, defaultTiming, type JsonObject, majorityOf, packageUrl, type System } from '../../src/core/index.ts';
import { configuredClockRules, createHost, describeStamped, type Env, nodeAccess, nodeArguments } from '../../src/runtime/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { raft, readConfig } from '../raft/system.ts';
import { createClient, errors } from './client.ts';
import { shardCommands } from './commands.ts';
import { shardFaults } from './faults.ts';
import { type Message, messageCodec, messageTypes } from './messages.ts';
import { ShardedNode } from './node.ts';
import { plans } from './plans.ts';
import { plantedBugs, shardedRaftRules } from './rules.ts';
import { CONTROLLER, defaultSettings, placeGroups, readSettings, type ShardSettings } from './settings.ts';
import { backlogOf, describeApart, describeStatus } from './status.ts';

const config = { ...raft.config, ...defaultSettings };

/** Several groups of our Raft node as one store. The `leader` that faults affect, and whose terms the report shows, is the controller's. */
export const shardedRaft: System = defineSystem({
  name: 'sharded-raft',
  description: 'A key-value store of several Raft groups on a consistent-hash ring, whose ranges move when groups join and leave.',
  traced: true,
  traceContains: ['reference'],
  appliesOnce: true,
  framed: true,
  notesDurable: true,
  checkers: ['raft-safety', 'range-ownership'],
  variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
  plans,
  commands: shardCommands,
  faults: shardFaults,
  defaultFaults: [
    'group-join',
    'group-leave',
    'partition-halves',
    'partition-isolate',
    'kill',
    'kill-leader',
    'power-cut',
    'power-cut-all',
  ],
  config,
  client: (context) => createClient(context, requireShardSettings(context.config)),
  errors,
  otherWorkloads: ['register', 'set', 'queue', 'counter'],
  access: nodeAccess,
  launch(launch) {
    const own = Object.fromEntries(Object.entries(launch.config).filter(([name]) => Object.hasOwn(config, name)));
    const flags = ['--config', JSON.stringify(own), ...(launch.variant === undefined ? [] : ['--bug', launch.variant])];
    const program = fileURLToPath(packageUrl('dist/nodes/sharded-raft/main.js'));
    return { file: process.execPath, args: [program, ...nodeArguments(launch), ...flags, ...launch.args] };
  },
  simulate: ({ variant, config: settings, ...launch }) =>
    createHost({ ...launch, codec: messageCodec, clocks: configuredClockRules(settings), create: nodeWith(settings, variant) }),
  messageTypes,
  describeFrame: (payload) => describeStamped(messageCodec, payload),
  describeFile: (name, bytes) => raft.describeFile?.(name.slice(name.indexOf('.') + 1), bytes),
  observe: (event) => (event['group'] === CONTROLLER ? raft.observe?.(event) : undefined),
  epochName: 'term',
  // Each group needs a majority. The leaders of different groups must also reach each other, wherever they are.
  whoServes({ nodes, up, cuts }, settings = {}) {
    const groups = [...placeGroups(requireShardSettings(settings), nodes).values()];
    const haveMajorities = groups.every((hosts) => hosts.filter((host) => up.includes(host)).length >= majorityOf(hosts.length));
    return haveMajorities && !cuts.some(({ from, to }) => up.includes(from) && up.includes(to)) ? [up] : [];
  },
  timing(settings) {
    // Invalid settings must not wait until a run has begun.
    requireShardSettings(settings);
    return raft.timing?.(settings) ?? defaultTiming;
  },
  drawSettings(draw, kept) {
    const groupCount = Math.max(Number(kept['groupCount'] ?? draw('groups', [3, 3, 4])), Number(kept['firstGroupCount'] ?? 1));
    // Every group has its own heartbeats. Fast ones would make a seed much slower.
    const heartbeat = kept['electionTimeoutMs'] === undefined ? { heartbeatMs: draw('heartbeat', [60, 100]) } : {};
    return {
      ...raft.drawSettings?.(draw, { ...heartbeat, ...kept }),
      groupCount,
      firstGroupCount: Math.max(1, groupCount - 1),
      replicaCount: draw('replicas', [3, 3, 3, 5]),
      virtualNodes: draw('virtual-nodes', [2, 4, 16]),
      chunkLength: draw('chunk', [1, 100, defaultSettings.chunkLength]),
    };
  },
  tolerates: (kind, settings) => raft.tolerates?.(kind, settings) ?? true,
  converged: (bodies) => describeApart(bodies) === undefined,
  describeStatus,
  describeApart,
  backlog: backlogOf,
});

/** Returns what creates a node with these settings. Throws `FaultlineError` if they are invalid. */
export function nodeWith(given: JsonObject, bug: string | undefined): (env: Env<Message>) => ShardedNode {
  const raftConfig = readConfig({ ...config, ...given });
  const settings = requireShardSettings(given);
  return (env) => new ShardedNode(env, raftConfig, settings, shardedRaftRules(bug));
}

function requireShardSettings(given: JsonObject): ShardSettings {
  const settings = readSettings(given);
  if (typeof settings === 'string') throw badInput('bad-config', `system config: ${settings}`);
  return settings;
}
