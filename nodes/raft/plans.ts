import type { DirectedPlan, FaultStep } from '../../src/core/index.ts';

const partitionedFollowers = {
  nodeCount: 3,
  workload: { keyCount: 3, operationsPerRotation: 200 },
  phases: { safetyMs: 8000 },
  faults: [
    { id: 'f1', kind: 'partition', shape: 'isolate', target: 'follower', when: { atMs: 1500 }, forMs: 2000 },
    { id: 'f2', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 4500 }, forMs: 2000 },
  ],
} as const;

/**
 * Directed plans, most of them by the name of the bug that each one finds: random faults rarely find it on real processes. `--bug NAME` runs
 * the plan of that name. The reference node passes all but the control `follower-reads-without-index`.
 */
export const raftPlans: Readonly<Record<string, DirectedPlan>> = {
  'follower-reads': {
    ...partitionedFollowers,
    description:
      "Each node answers reads by itself, once it has applied the client's last index. That is sequential, and not linearizable.",
    config: { readMode: 'session' },
  },
  'follower-reads-without-index': {
    ...partitionedFollowers,
    description: 'The control: nodes answer reads at once, so clients miss their own writes.',
    config: { readMode: 'stale' },
  },
  'stale-read': {
    description: 'The leader is partitioned twice, but some clients still reach it: its answers are stale.',
    workload: { keyCount: 2, operationsPerRotation: 40 },
    phases: { safetyMs: 10_000 },
    faults: [
      { id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 1500 }, forMs: 3000 },
      { id: 'f2', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 6000 }, forMs: 3000 },
    ],
  },
  'transaction-reads-early': {
    description: 'Many clients run transactions on few lists, without faults.',
    nodeCount: 3,
    workload: { name: 'list-append' },
    load: { ratePerSecond: 500 },
    phases: { safetyMs: 4000 },
    faults: [],
  },
  'ack-before-fsync': {
    description: 'All nodes lose power at one instant, three times, under load: acknowledged writes must survive.',
    workload: { keyCount: 3, operationsPerRotation: 60 },
    phases: { safetyMs: 14_000 },
    // No operation can succeed while all nodes are down, and every client may wait throughout. The plan tests operations before and after.
    limits: { minOkDuringFaults: 0 },
    faults: [
      { id: 'f1', kind: 'power-cut', target: 'all', when: { atMs: 2500 }, forMs: 500 },
      { id: 'f2', kind: 'power-cut', target: 'all', when: { atMs: 6500 }, forMs: 500 },
      { id: 'f3', kind: 'power-cut', target: 'all', when: { atMs: 10_500 }, forMs: 500 },
    ],
  },
  'vote-not-persisted': {
    description:
      'While the leader is partitioned, the only voter for its successor is killed directly after it has sent its vote. After its restart it reaches only the old leader, which requests a vote in the same term.',
    // With three nodes, one voter makes a majority with either of the others. If it votes twice, there are two leaders.
    nodeCount: 3,
    phases: { safetyMs: 10_000 },
    faults: [
      {
        id: 'f1',
        kind: 'partition',
        shape: 'isolate',
        target: 'leader',
        when: { atMs: 2000 },
        until: { event: 'lead', after: 'f1', withinMs: 5000 },
      },
      {
        id: 'f2',
        kind: 'kill',
        target: 'trigger',
        when: { event: 'frame', match: { type: 'vote-reply', granted: true }, after: 'f1', withinMs: 5000 },
        forMs: 500,
      },
      {
        id: 'f3',
        kind: 'partition',
        shape: 'isolate',
        target: 'trigger',
        when: { event: 'lead', after: 'f1', withinMs: 5000 },
        forMs: 4000,
      },
    ],
  },
  'commit-previous-term': {
    description:
      'A leader is partitioned with writes that no other node has, and only this node can win the next election. It then replicates the entries of its earlier term, one in each message.',
    config: { maxBatchEntries: 1 },
    phases: { safetyMs: 12_000 },
    // By design no node can lead until the old leader is back. So no operation succeeds meanwhile, and every client may wait throughout.
    limits: { minOkDuringFaults: 0 },
    faults: [
      { id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 2000 }, forMs: 2000 },
      {
        id: 'f2',
        kind: 'drop',
        from: '!@f1',
        to: 'nodes',
        match: { type: ['pre-vote', 'vote'] },
        when: { atMs: 0, after: 'f1' },
        until: { event: 'lead', match: { node: '@f1' }, after: 'f1', withinMs: 8000 },
      },
    ],
  },
  'truncate-on-every-append': {
    description: 'Appends are delayed until the leader has sent them again, so an old one with fewer entries arrives after the newer one.',
    phases: { safetyMs: 8000 },
    faults: [
      {
        id: 'f1',
        kind: 'reorder',
        from: 'nodes',
        to: 'nodes',
        probability: 0.3,
        withinMs: 450,
        match: { type: 'append' },
        when: { atMs: 1500 },
        forMs: 5000,
      },
    ],
  },
  'retry-applied-twice': {
    description: 'Responses to clients are lost, so the clients repeat their requests, and no write may be applied twice.',
    workload: { keyCount: 3, operationsPerRotation: 40, mix: { get: 50, append: 40, put: 10 } },
    load: { attemptTimeoutMs: 400, operationTimeoutMs: 3000 },
    phases: { safetyMs: 8000 },
    faults: [
      {
        id: 'f1',
        kind: 'drop',
        from: 'nodes',
        to: 'clients',
        probability: 0.15,
        match: { type: 'response' },
        when: { atMs: 1500 },
        forMs: 5000,
      },
    ],
  },
  'lease-kept-in-transfer': {
    description:
      'A leader with a lease hands over, and hears nothing more from the others: so it does not learn that its successor leads already.',
    nodeCount: 3,
    config: { leaseReads: true },
    workload: { keyCount: 1, mix: { get: 70, put: 30 } },
    phases: { safetyMs: 8000 },
    faults: [
      // The type knows only the faults that every system has.
      { id: 'f1', kind: 'leadership-transfer', target: 'follower', when: { atMs: 2000 } } as unknown as FaultStep,
      {
        id: 'f2',
        kind: 'drop',
        from: 'nodes',
        to: 'trigger',
        when: { event: 'frame', match: { type: 'timeout-now' }, after: 'f1', withinMs: 3000 },
        forMs: 1000,
      },
    ],
  },
  'read-id-reused': {
    description:
      'A node gets its entries late. It restarts twice, and the answers to the reads that it asked for in between arrive only after the second restart.',
    nodeCount: 3,
    workload: { keyCount: 1, mix: { get: 70, put: 30 } },
    phases: { safetyMs: 8000 },
    faults: [
      { id: 'f1', kind: 'kill', target: 'follower', when: { atMs: 2000 }, forMs: 20 },
      { id: 'f2', kind: 'delay', from: 'nodes', to: '@f1', latencyMs: 200, jitterMs: 0, when: { atMs: 2100 }, forMs: 2500 },
      { id: 'f3', kind: 'hold', from: 'nodes', to: '@f1', match: { type: 'read-index-reply' }, when: { atMs: 2060 }, forMs: 900 },
      { id: 'f4', kind: 'kill', target: '@f1', when: { atMs: 2400 }, forMs: 20 },
    ],
  },
  'lease-forgotten-in-restart': {
    description:
      'One follower hears no leader, but the other one does, and so refuses to vote. It restarts when the leader is partitioned, and is asked again.',
    nodeCount: 3,
    config: { leaseReads: true, electionTimeoutMs: [200, 400], heartbeatMs: 30 },
    workload: { keyCount: 1, mix: { get: 70, put: 30 } },
    // Hardly a write at first: the candidate must not lack an entry. Then many, while the old leader still has its lease.
    load: { ratePerSecond: 10, busy: [[3200, 5000]] },
    phases: { safetyMs: 8000 },
    limits: { minOkDuringFaults: 10 },
    faults: [
      // Chooses the node that will restart. The other follower becomes the candidate. Its requests wait for the restart.
      { id: 'f1', kind: 'partition', shape: 'isolate', target: 'follower', when: { atMs: 2500 }, forMs: 60 },
      { id: 'f2', kind: 'drop', from: 'leader', to: '!@f1', when: { atMs: 2750 }, forMs: 450 },
      { id: 'f3', kind: 'hold', from: '!@f1', to: '@f1', match: { type: 'pre-vote' }, when: { atMs: 2750 }, forMs: 510 },
      { id: 'f4', kind: 'kill', target: '@f1', when: { atMs: 3200 }, forMs: 20 },
      { id: 'f5', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 3200 }, forMs: 1000 },
    ],
  },
  'conflict-kept-behind-snapshot': {
    description:
      'A leader is partitioned while clients write much to it. When it returns, the others have replaced the beginning of their own entries by a snapshot.',
    nodeCount: 3,
    config: { electionTimeoutMs: [400, 500], snapshotEntries: 10 },
    workload: { keyCount: 3, mix: { get: 10, put: 90 } },
    load: { concurrency: 12, ratePerSecond: 200, attemptTimeoutMs: 100, operationTimeoutMs: 150, staysAfterTimeout: true },
    phases: { safetyMs: 8000 },
    limits: { minOkDuringFaults: 10 },
    faults: [
      {
        id: 'f1',
        kind: 'partition',
        shape: 'isolate',
        target: 'leader',
        when: { atMs: 2000 },
        // Enough entries for a snapshot, but fewer than the old leader has.
        until: { event: 'commit', match: { role: 'leader', node: '!@f1' }, occurrence: 20, after: 'f1', withinMs: 3000 },
      },
    ],
  },
};
