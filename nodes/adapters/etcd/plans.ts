import type { DirectedPlan } from '../../../src/core/index.ts';

/** What random faults seldom show in etcd. */
export const plans: Readonly<Record<string, DirectedPlan>> = {
  'lost-lease': {
    description:
      'The disk of the leader stalls until another node leads. When it works again, the old leader ends the leases that were renewed elsewhere meanwhile (etcd#15247).',
    nodeCount: 3,
    workload: { name: 'lease' },
    load: { concurrency: 6, ratePerSecond: 60 },
    phases: { safetyMs: 14_000 },
    faults: [{ id: 'f1', kind: 'slow-disk', target: 'leader', latencyMs: 6000, when: { atMs: 2000 }, forMs: 6500 }],
  },
  'lock-held-twice': {
    description:
      'A client that holds a lock is partitioned for longer than its lease. It does not know that another client has the lock now.',
    nodeCount: 3,
    workload: { name: 'lock', keyCount: 1, operationsPerRotation: 1000 },
    load: { concurrency: 4, ratePerSecond: 1, operationTimeoutMs: 10_000, attemptTimeoutMs: 10_000 },
    phases: { safetyMs: 30_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [4000, 12_000, 20_000].map((atMs, i) => ({
      id: `f${i + 1}`,
      kind: 'drop',
      from: ['c0', 'c1'],
      to: 'nodes',
      when: { atMs },
      forMs: 5000,
    })),
  },
};
