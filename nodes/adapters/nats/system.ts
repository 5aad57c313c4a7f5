import { type DirectedPlan, majorityOf, quorum, type System } from '../../../src/core/index.ts';
import { defineSystem } from '../../../src/system/index.ts';
import { bucketClient, listClient } from './bucket.ts';
import { defaultConfig, launch } from './config.ts';
import { leadershipTransfer, snapshot, streamUpdate } from './faults.ts';
import { cleanUp, memberReplacement } from './members.ts';
import { describeStream, fetchReport, haveReplicasConverged, readStatus } from './status.ts';
import { watchClient } from './watch.ts';
import { getPut, putList } from './workloads.ts';

const powerCuts: DirectedPlan = {
  description: 'All nodes lose power at one instant, twice. The server syncs only every two minutes unless it is told to do more.',
  nodeCount: 3,
  // Without conditional writes, which versions up to 2.9.20 may carry out twice: see the plan `conditional-writes`.
  workload: { name: 'kv', mix: { get: 60, put: 40 } },
  phases: { safetyMs: 12_000 },
  limits: { minOkDuringFaults: 0 },
  faults: [3000, 8000].map((atMs, i) => ({ id: `f${i + 1}`, kind: 'power-cut', target: 'all', when: { atMs }, forMs: 500 })),
};

/** An unmodified nats-server (2.9 or newer) from the PATH: a key-value bucket of JetStream with up to three replicas. */
export const nats: System = defineSystem({
  name: 'nats',
  url: 'nats://{address}',
  description:
    'The key-value store of NATS JetStream: the unmodified program `nats-server` in your PATH. It does not promise fresh reads, even from the leader.',
  logPatterns: [/^(?:panic|fatal error): /],
  config: defaultConfig,
  version: ({ binary }) => ({ file: binary, args: ['--version'] }),
  launch,
  // Healthy once a majority has elected a leader.
  ready: '/healthz',
  status: async ({ node, host, ports, signal, state }) => {
    const report = await fetchReport({ host, port: ports.status }, signal);
    return describeStream(report, node, state?.['hasBucket'] === true);
  },
  converged: haveReplicasConverged,
  readStatus,
  snapshotPattern: /Catchup for stream '[^']*' complete\b/,
  // Any two nodes may hold two of the bucket's three replicas.
  whoServes: quorum((nodeCount) => Math.max(majorityOf(nodeCount), nodeCount - 1)),
  tolerates: (kind) => kind !== 'bit-rot',
  timing: () => ({ roundMs: 1000, failoverMs: [4000, 10_000] }),
  faults: { 'stream-update': streamUpdate, snapshot, 'member-replacement': memberReplacement, 'leadership-transfer': leadershipTransfer },
  cleanUp,
  durable: true,
  // A server acknowledges writes before it syncs them, so the power cut of even one node can lose some. Kills lose none.
  defaultFaults: [
    'partition-halves',
    'partition-leader',
    'partition-bridge',
    'partition-one-way',
    'kill-leader',
    'kill-minority',
    'pause-leader',
    'delay',
    'hold',
    'stream-update',
    'snapshot',
    'member-replacement',
    'leadership-transfer',
  ],
  // The thresholds for snapshots are constants of the server.
  drawSettings: (draw) => ({
    catchUpWindowBytes: draw('catchUpWindowBytes', [0, 16_384, 1_048_576, 1]),
  }),
  workloads: [putList, getPut],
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
  sharedData: 'one bucket for all runs, which it creates and configures',
  client: (context) => clientFor(context.workload)(context),
  transport: 'stream',
});

function clientFor(workload: string | undefined): System['client'] {
  if (workload === 'watch') return watchClient;
  return workload === putList.name ? listClient : bucketClient;
}
