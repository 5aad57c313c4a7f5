#!/usr/bin/env node
import { badInput } from '../../src/core/index.ts';
import { readNodeOptions, runNode, runProgram } from '../../src/runtime/process/index.ts';
import { plantedBugs, raftNodeRules } from './bugs.ts';
import { configError, defaultRaftConfig, type RaftConfig } from './config.ts';
import { messageCodec } from './messages.ts';
import { RaftNode } from './node.ts';

const bugs = plantedBugs.map(({ name }) => name).join(', ');
const {
  heartbeatMs,
  electionTimeoutMs,
  maxBatchEntries,
  maxBatchBytes,
  appendWindow,
  snapshotEntries,
  snapshotPartBytes,
  protocolVersion,
} = defaultRaftConfig;

runProgram({
  title: 'A Raft key-value store: one node of a cluster.',
  flags: {
    heartbeat: ['MS', `time between two heartbeats of the leader (${heartbeatMs})`],
    'election-timeout': ['A-B', `time without a leader until an election, drawn from A to B ms (${electionTimeoutMs.join('-')})`],
    'max-batch-entries': ['N', `maximum number of entries in one message (${maxBatchEntries})`],
    'max-batch-bytes': ['N', `maximum bytes of entries in one message; a larger entry is sent alone (${maxBatchBytes})`],
    'append-window': ['N', `maximum number of messages with entries that one follower has not answered (${appendWindow})`],
    'snapshot-entries': ['N', `number of entries after which a snapshot replaces them in the log (${snapshotEntries})`],
    'snapshot-part-bytes': ['N', `bytes of a snapshot that are written or sent at once (${snapshotPartBytes})`],
    'first-voters': ['N1,N2,…', 'voters of a new cluster (all nodes); others wait until they are added'],
    'lease-reads': ['true|false', 'the leader answers reads without asking the others, while none of them can replace it (false)'],
    'protocol-version': ['1|2', 'the version before pre-votes and transfers (1), or the current one (2)'],
    bug: ['NAME', `plant a bug: ${bugs}`],
  },
  clients: `Requests of clients:

  curl -X PUT    http://HOST:PORT/kv/KEY         -d '{"value": 1}'
  curl           http://HOST:PORT/kv/KEY
  curl           http://HOST:PORT/kv/KEY?stale=true   (what this node has, at once)
  curl -X POST   http://HOST:PORT/kv/KEY/cas     -d '{"expected": 1, "value": 2}'
  curl -X POST   http://HOST:PORT/kv/KEY/append  -d '{"value": "text"}'
  curl -X DELETE http://HOST:PORT/kv/KEY
  curl -X POST   http://HOST:PORT/txn            -d '{"if": [{"key": "a", "value": 1}], "do": [{"f": "put", "key": "b", "value": 2}]}'
  curl -X POST   http://HOST:PORT/kv/KEY/acquire -d '{"holder": "c1", "ttlMs": 10000}'
  curl -X POST   http://HOST:PORT/kv/KEY/release -d '{"token": 17}'
  curl -X POST   http://HOST:PORT/renew          -d '{"holder": "c1"}'
  curl           http://HOST:PORT/status
  curl           http://HOST:PORT/metrics        (for Prometheus)

Every node answers reads, which are linearizable. A follower answers a write with the name of the leader. A write with the headers
faultline-session and faultline-sequence takes effect once, however often it is sent.

The steps of a transaction (get, put, append, delete) take effect together, and only if every key has its value; null: no value.

A lock is free again if its holder does not renew it within ttlMs; without ttlMs it never expires. An acquire is answered with a fencing
token, which grows with each acquisition: send it to whatever the lock protects, and refuse there a token lower than the highest so far. A
transaction can do the same with the value of the lock: {"key": "KEY", "value": {"holder": "c1", "token": 17}}.

Members, leadership and snapshots of running nodes: faultline raft --help`,
  start(values) {
    const rules = raftNodeRules(values.bug);
    if (rules === undefined) throw badInput('unknown-bug', `--bug: expected ${bugs}, got '${values.bug}'`);
    const config = readConfig(values);
    const options = readNodeOptions(values);
    const unknown = config.firstVoters.find((name) => name !== options.node && !Object.hasOwn(options.peers, name));
    if (unknown !== undefined) throw badInput('bad-option', `--first-voters: ${unknown} is neither this node nor a --peer`);
    runNode({ system: 'raft', options, codec: messageCodec, create: (env) => new RaftNode(env, config, rules) });
  },
});

type ConfigFlag =
  | 'heartbeat'
  | 'election-timeout'
  | 'max-batch-entries'
  | 'max-batch-bytes'
  | 'append-window'
  | 'snapshot-entries'
  | 'snapshot-part-bytes'
  | 'first-voters'
  | 'lease-reads'
  | 'protocol-version';

function readConfig(values: { readonly [flag in ConfigFlag]?: string | undefined }): RaftConfig {
  const electionTimeout = values['election-timeout'];
  const range = /^(\d+(?:\.\d+)?)-(\d+(?:\.\d+)?)$/.exec(electionTimeout ?? electionTimeoutMs.join('-'));
  if (range === null) throw badInput('bad-option', `--election-timeout: expected a range in ms, like 150-300, got '${electionTimeout}'`);
  const config: RaftConfig = {
    heartbeatMs: Number(values.heartbeat ?? heartbeatMs),
    electionTimeoutMs: [Number(range[1]), Number(range[2])],
    maxBatchEntries: Number(values['max-batch-entries'] ?? maxBatchEntries),
    maxBatchBytes: Number(values['max-batch-bytes'] ?? maxBatchBytes),
    appendWindow: Number(values['append-window'] ?? appendWindow),
    snapshotEntries: Number(values['snapshot-entries'] ?? snapshotEntries),
    snapshotPartBytes: Number(values['snapshot-part-bytes'] ?? snapshotPartBytes),
    leaseReads: values['lease-reads'] === 'true',
    protocolVersion: Number(values['protocol-version'] ?? protocolVersion),
    firstVoters: values['first-voters']?.split(',') ?? [],
  };
  const problem = configError(config);
  if (problem !== undefined) throw badInput('bad-option', problem);
  return config;
}
