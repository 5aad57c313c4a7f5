import type { DirectedPlan, FaultStep } from '../../../src/core/index.ts';

const load = { workload: { name: 'register' }, load: { ratePerSecond: 200 }, limits: { minOkDuringFaults: 0 } } as const;

const failover = { id: 'f1', kind: 'failover', target: 'leader', when: { atMs: 1000 }, forMs: 1000 } as unknown as FaultStep;

/** The controls: settings with which PostgreSQL does not promise linearizability, each with the fault that shows it. */
export const plans: Readonly<Record<string, DirectedPlan>> = {
  'asynchronous-commit': {
    description: 'With synchronous_commit=off, the primary acknowledges commits that no standby has, and a failover loses them.',
    ...load,
    nodeCount: 3,
    config: { synchronousCommit: 'off' },
    phases: { safetyMs: 5000 },
    faults: [failover],
  },
  'standby-reads': {
    description: 'Clients read from standbys, and one of these is partitioned from the primary.',
    ...load,
    nodeCount: 3,
    config: { readsFromStandbys: true },
    phases: { safetyMs: 4000 },
    faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: 'follower', when: { atMs: 1000 }, forMs: 2000 }],
  },
  'long-fork': {
    description: 'At repeatable read and without faults, the primary and its standbys show two commits in different orders.',
    nodeCount: 3,
    config: { readsFromStandbys: true, isolation: 'repeatable-read', statementPauseMs: 0 },
    workload: { name: 'list-append', keyCount: 8 },
    load: { concurrency: 24, ratePerSecond: 0 },
    phases: { safetyMs: 15_000 },
    faults: [],
  },
  'mixed-commits': {
    description: 'Only some commits wait for a slow standby. Others overtake them on the primary, but not on the standby: a long fork.',
    nodeCount: 2,
    config: { readsFromStandbys: true, isolation: 'repeatable-read', statementPauseMs: 0, mixedCommits: true },
    workload: { name: 'list-append', keyCount: 8 },
    load: { concurrency: 16, ratePerSecond: 0, attemptTimeoutMs: 3000, operationTimeoutMs: 6000 },
    phases: { safetyMs: 15_000 },
    faults: [{ id: 'f1', kind: 'delay', from: ['n2'], to: ['n1'], latencyMs: 300, jitterMs: 0, when: { atMs: 0 }, forMs: 15_000 }],
  },
  'fsync-off': {
    description: 'A single server with fsync=off loses power. Needs FUSE disks or root.',
    ...load,
    nodeCount: 1,
    config: { fsync: false },
    phases: { safetyMs: 4000 },
    faults: [{ id: 'f1', kind: 'power-cut', target: ['n1'], when: { atMs: 1500 }, forMs: 200 }],
  },
};
