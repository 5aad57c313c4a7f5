import { expect, it } from 'vitest';
import { ReplicaReports } from './replica-reports.ts';

it.each([
  ['repeats its count', [0, 1, 1, 1], 1],
  ['counts anew after a restart', [2, 0, 1], 3],
  ['has installed one before its first status after a restart', [2, 1], 3],
])('counts the snapshots of a node that %s', (_, counts, total) => {
  const reports = new ReplicaReports();
  for (const installedSnapshots of counts) reports.observe({ node: 'n1', atMs: 0, installedSnapshots, polled: { askedAtMs: 0 } });
  expect([reports.snapshotCountOf('n1'), reports.snapshotCountOf('n2')]).toEqual([total, 0]);
});

it('adds up the snapshots of trace events', () => {
  const reports = new ReplicaReports();
  for (const atMs of [1, 2]) reports.observe({ node: 'n1', atMs, installedSnapshots: 1 });
  expect(reports.snapshotCountOf('n1')).toBe(2);
});

it('takes a status without `hasReplica` for a replica, and such a trace event for no news', () => {
  const reports = new ReplicaReports();
  reports.observe({ node: 'n1', atMs: 0, hasReplica: false });
  reports.observe({ node: 'n1', atMs: 1, epoch: 2 });
  expect(reports.hasReplica('n1')).toBe(false);
  reports.observe({ node: 'n1', atMs: 2, polled: { askedAtMs: 2 } });
  expect(reports.hasReplica('n1')).toBe(true);
});

it('counts the statuses of each node, and no trace events', () => {
  const reports = new ReplicaReports();
  for (const atMs of [1, 2]) reports.observe({ node: 'n1', atMs, polled: { askedAtMs: atMs } });
  reports.observe({ node: 'n2', atMs: 3, epoch: 2 });
  expect([reports.statusCountOf('n1'), reports.statusCountOf('n2')]).toEqual([2, 0]);
});
