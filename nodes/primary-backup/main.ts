#!/usr/bin/env node
import { badInput } from '../../src/core/index.ts';
import { readNodeOptions, runNode, runProgram } from '../../src/runtime/process/index.ts';
import { messageCodec } from './messages.ts';
import { PrimaryBackupNode } from './node.ts';
import { configError, defaultConfig, plantedBugs, primaryBackupRules, readConfig } from './rules.ts';

const bugs = plantedBugs.map(({ name }) => name).join(', ');

runProgram({
  title: 'A replicated key-value store with one primary and backups: one node of a cluster.',
  flags: {
    replication: [
      'KIND',
      `a write is answered when a majority has it (synchronous) or one node (asynchronous) (${defaultConfig.replication})`,
    ],
    heartbeat: ['MS', `time between two heartbeats of the primary (${defaultConfig.heartbeatMs})`],
    failover: ['A-B', `time without a primary until a failover, drawn from A to B ms (${defaultConfig.failoverMs.join('-')})`],
    bug: ['NAME', `plant a bug: ${bugs}`],
  },
  clients: `Requests of clients are those of the Raft node: /kv/KEY, /status, /metrics. Only the primary answers reads and writes; a backup answers
with the name of the primary.`,
  start({ replication = defaultConfig.replication, heartbeat, failover, bug, ...values }) {
    const config = readConfig({
      replication,
      heartbeatMs: Number(heartbeat ?? defaultConfig.heartbeatMs),
      failoverMs: failover?.split('-').map(Number) ?? defaultConfig.failoverMs,
    });
    const problem = configError(config);
    if (problem !== undefined) throw badInput('bad-option', problem);
    const rules = primaryBackupRules(config.replication, bug);
    if (rules === undefined) throw badInput('unknown-bug', `--bug: expected ${bugs}, got '${bug}'`);
    const options = readNodeOptions(values);
    runNode({ system: 'primary-backup', options, codec: messageCodec, create: (env) => new PrimaryBackupNode(env, config, rules) });
  },
});
