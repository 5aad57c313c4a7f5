import type { DirectedPlan } from '../../../src/core/index.ts';

const patient = { readyTimeoutMs: 120_000, convergenceMs: 15_000, finalReadsMs: 30_000 };

/** The follower serves reads for ten ticks more. A write blocks there, so its clients must mostly read. */
const partitionedFollower = {
  nodeCount: 3,
  workload: { name: 'register', keyCount: 2, operationsPerRotation: 1000, mix: { read: 85, write: 15 } },
  load: { concurrency: 12, ratePerSecond: 120 },
  phases: { readyTimeoutMs: 120_000, safetyMs: 7000, convergenceMs: 60_000, finalReadsMs: 60_000, stopMs: 30_000 },
  limits: { minOkDuringFaults: 0 },
  faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: 'follower', when: { atMs: 3000 }, forMs: 3500 }],
} as const;

export const plans: Readonly<Record<string, DirectedPlan>> = {
  'ordinary-reads': {
    ...partitionedFollower,
    description: "Clients read as ZooKeeper's own client does, and a follower is partitioned from the leader. That is sequential.",
    config: { beforeReads: 'zxid', tickMs: 500 },
  },
  // The control of `ordinary-reads`. It passes with `beforeReads: zxid`.
  'reads-in-another-session': {
    ...partitionedFollower,
    description: 'Clients write at one server and read at another, which may be behind them. That is not even sequential.',
    config: { beforeReads: 'nothing', writesAt: 'n3', tickMs: 500 },
    faults: [{ ...partitionedFollower.faults[0], target: ['n1'] }],
  },
  // The control: ZooKeeper does not promise linearizability for this way of reading.
  'reads-without-sync': {
    ...partitionedFollower,
    description: 'Clients read without `sync`, and a follower is partitioned from the leader.',
    config: { beforeReads: 'nothing', tickMs: 500 },
  },
  'gap-in-log': {
    description: 'A partitioned leader catches up by a snapshot, leads again, and brings a node up to date that was down all that time.',
    nodeCount: 5,
    // A key that is written again would hide its loss.
    workload: { name: 'register', keyCount: 3, operationsPerRotation: 15 },
    load: { concurrency: 10, ratePerSecond: 40 },
    phases: { ...patient, safetyMs: 22_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [
      { id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 1000 }, forMs: 16_000 },
      { id: 'f2', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 2000 }, forMs: 6000 },
      { id: 'f3', kind: 'kill', target: 'leader', when: { atMs: 12_000 }, forMs: 8000 },
    ],
  },
  'snapshot-before-epoch': {
    description: 'A partitioned leader catches up by a snapshot, and is killed before it stores the new epoch. Needs FUSE disks.',
    nodeCount: 3,
    workload: { name: 'register' },
    load: { concurrency: 6, ratePerSecond: 40 },
    phases: { ...patient, safetyMs: 14_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [
      { id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 1000 }, forMs: 5000 },
      {
        id: 'f2',
        kind: 'kill',
        target: 'trigger',
        forMs: 1000,
        when: { event: 'file', match: { call: 'create', file: '*currentEpoch.tmp', node: '@f1' }, withinMs: 10_000, after: 'f1' },
      },
    ],
  },
};
