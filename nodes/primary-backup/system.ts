import { fileURLToPath } from 'node:url';
import {
  badInput,
  isJsonObject,
  type Json,
  majority,
  type NodeId,
  type Observation,
  packageUrl,
  roundMs,
  type System,
  settingsReader,
  type TraceEvent,
} from '../../src/core/index.ts';
import { configuredClockRules, createHost, describeStamped, nodeAccess, nodeArguments } from '../../src/runtime/index.ts';
import { createKeyValueClient, keyValueWorkloads } from '../../src/state-machine/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { describeLog, LOG_FILE } from './log.ts';
import { messageCodec, messageTypes } from './messages.ts';
import { PrimaryBackupNode } from './node.ts';
import { plans } from './plans.ts';
import { configError, defaultConfig, plantedBugs, primaryBackupRules, readConfig } from './rules.ts';

const checkedConfig = settingsReader(defaultConfig, configError);

/** A setting that a plan leaves out, as shrunk plans do, has the node's default. */
const described = defineSystem({
  name: 'primary-backup',
  description:
    'A key-value store with one primary and backups: synchronous replication, or asynchronous, which loses writes at a failover.',
  traced: true,
  appliesOnce: true,
  framed: true,
  notesDurable: true,
  variants: plantedBugs.map(({ name, description, source, foundBy }) => ({ name, description, source, foundBy })),
  plans,
  config: { ...defaultConfig },
  client: createKeyValueClient,
  otherWorkloads: keyValueWorkloads,
  access: nodeAccess,
  launch(launch) {
    const { replication, heartbeatMs, failoverMs } = checkedConfig(launch.config);
    return {
      file: process.execPath,
      args: [
        fileURLToPath(packageUrl('dist/nodes/primary-backup/main.js')),
        ...nodeArguments(launch),
        ...['--replication', replication, '--heartbeat', String(heartbeatMs), '--failover', failoverMs.join('-')],
        ...(launch.variant === undefined ? [] : ['--bug', launch.variant]),
        ...launch.args,
      ],
    };
  },
  simulate({ variant, config, ...launch }) {
    const settings = checkedConfig(config);
    const rules = primaryBackupRules(settings.replication, variant);
    if (rules === undefined) throw badInput('unknown-bug', `expected a bug of primary-backup, got "${variant}"`);
    return createHost({
      ...launch,
      codec: messageCodec,
      clocks: configuredClockRules(config),
      create: (env) => new PrimaryBackupNode(env, settings, rules),
    });
  },
  messageTypes,
  describeFrame: (payload) => describeStamped(messageCodec, payload),
  describeFile: (name, bytes) => (name === LOG_FILE ? describeLog(bytes) : undefined),
  observe,
  roles: ['primary', 'backup'],
  epochName: 'view',
  whoServes: majority,
  timing(settings) {
    const { heartbeatMs, failoverMs } = checkedConfig(settings);
    return { roundMs: heartbeatMs, failoverMs };
  },
  drawSettings(draw, kept) {
    const drawnMs = draw('heartbeat', [20, 30, 50, 80, 100]);
    // The heartbeat must fit a failover time that the user has fixed.
    const longestMs = kept['failoverMs'] === undefined ? drawnMs : Math.max(1, Math.floor(readConfig(kept).failoverMs[0] / 3));
    const { heartbeatMs } = readConfig({ heartbeatMs: Math.min(drawnMs, longestMs), ...kept });
    const leastMs = heartbeatMs * draw('failover-factor', [3, 4, 5, 8]);
    return { heartbeatMs, failoverMs: [leastMs, roundMs(leastMs * draw('failover-spread', [1.3, 1.6, 2, 3]))] };
  },
  converged,
  describeStatus,
  describeApart,
});

/** A replicated state machine with a primary and backups, as a system under test. */
export const primaryBackup: System = {
  ...described,
  config: { ...described.config, heartbeatMs: 100, failoverMs: [500, 1000] },
};

/** Status fields that must be equal on all nodes, and the text for a difference. A difference comes before those that it can cause. */
const compared = {
  view: 'they are in different views',
  primary: 'they name different primaries',
  appliedIndex: 'the applied index differs',
  stateHash: 'the state differs at the same applied index',
} as const;

/** Whether all nodes answer, agree on the primary, and have applied the same commands with the same result. */
function converged(bodies: ReadonlyMap<NodeId, Json>): boolean {
  return bodies.size > 0 && describeApart(bodies) === undefined;
}

function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  const states = [...bodies].map(([node, body]) => ({ node, body: isJsonObject(body) ? body : {} }));
  const alone = states.filter(({ body }) => typeof body['primary'] !== 'string').map(({ node }) => node);
  if (alone.length > 0) return `${alone.join(', ')} ${alone.length === 1 ? 'knows' : 'know'} of no primary`;
  for (const [field, difference] of Object.entries(compared)) {
    if (states.some(({ body }) => body[field] !== states[0]?.body[field]))
      return `${difference} (${states.map(({ node, body }) => `${node}: ${String(body[field])}`).join(', ')})`;
  }
  return undefined;
}

/** For example `n1 is a backup of n2 in view 3, applied 80 of 82`, if its log has 82 commands. */
function describeStatus(body: Json): string {
  if (!isJsonObject(body)) return 'no status';
  const { node, role, primary, view, appliedIndex, lastIndex } = body;
  const description = role === 'primary' ? 'is the primary' : primary === null ? 'has no primary' : `is a backup of ${String(primary)}`;
  return `${String(node)} ${description} in view ${String(view)}, applied ${String(appliedIndex)} of ${String(lastIndex)}`;
}

/** Turns a trace event into an observation, which has the same form for every system. */
function observe({ event, view, role, index, lastIndex }: TraceEvent): Observation | undefined {
  const epoch = Number(view);
  switch (event) {
    case 'boot':
      return { role: 'backup', epoch, progress: { stored: Number(lastIndex) } };
    case 'view':
      return { epoch };
    case 'role':
      // A `start-view` event follows immediately.
      return role === 'primary' ? undefined : { role: 'backup', epoch };
    case 'start-view':
      return { role: 'primary', leads: true, epoch };
    case 'discard':
      return { progress: { stored: Number(lastIndex) } };
    case 'commit':
      return { progress: { committed: Number(index) } };
    case 'apply':
      return { progress: { applied: Number(index) } };
    default:
      return undefined;
  }
}
