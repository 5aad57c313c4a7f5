import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../test/support/resources.ts';
import { bugs, isUnfixedBug } from './bugs.ts';
import { readViolations, shows } from './symptoms.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

interface StoredRun {
  readonly finding: object;
  readonly outcome?: string;
  readonly faults?: readonly object[];
  readonly log?: string;
}

function store(system: string, { finding, outcome = 'violation', faults = [], log = '' }: StoredRun) {
  const resultsFolder = mkdtempSync(join(folder.path, 'results-'));
  const run = join(resultsFolder, system, '20260101T000000.000Z-1');
  mkdirSync(join(run, 'logs'), { recursive: true });
  symlinkSync(run, join(resultsFolder, system, 'latest'));
  writeFileSync(join(run, 'logs/n1.log'), log);
  const results = { checker: { verdict: 'invalid', findings: [{ message: '', ...finding }] } };
  writeFileSync(join(run, 'verdict.json'), JSON.stringify({ outcome, faults, results }));
  return readViolations(resultsFolder);
}

/** Stores the run, and returns the bugs of the system that it counts for. */
function bugsShown(system: string, run: StoredRun): string[] {
  const candidates = bugs.filter((bug) => bug.system === system);
  return store(system, run).flatMap((violation) => {
    return candidates.filter(({ symptoms }) => symptoms.some((symptom) => shows(violation, symptom))).map(({ name }) => name);
  });
}

function anomaly(kind: string): object {
  return { rule: 'not-linearizable', evidence: { anomaly: { kind } } };
}

it('counts neither another finding nor an inconclusive run', () => {
  expect(bugsShown('postgres', { finding: { rule: 'g2-item' } })).toEqual(['postgres-write-skew']);
  expect(bugsShown('postgres', { finding: { rule: 'node-died' } })).toEqual([]);
  expect(bugsShown('postgres', { finding: { rule: 'g2-item' }, outcome: 'inconclusive' })).toEqual([]);
  expect(bugsShown('nats', { finding: anomaly('lost-write') })).toEqual([]);
});

it('demands that the fault of the report took effect', () => {
  const finding = anomaly('stale-read');
  expect(bugsShown('etcd', { finding, faults: [{ kind: 'pause', state: 'in-force' }] })).toEqual(['etcd-paused-read']);
  expect(bugsShown('etcd', { finding, faults: [{ kind: 'pause', state: 'idle' }] })).toEqual([]);
});

it.each([
  ['Got zxid 0x2000000af expected 0x10000007c', 'zookeeper-gap-in-log'],
  ['Got zxid 0x2000000af expected 0x1', 'zookeeper-diff-sync'],
  ['Got zxid 0x200000001 expected 0x10000007c', 'zookeeper-diff-sync'],
  ['peerLastZxid=0x300000093\nUse txnlog\nSending TRUNC zxid=0x200000020  for peer sid: 3', 'zookeeper-gap-in-log'],
  ['peerLastZxid=0x300000093\nUse txnlog\nSending TRUNC zxid=0x300000090  for peer sid: 3', 'zookeeper-diff-sync'],
])('counts a lost write after "%s" only as %s', (line, name) => {
  const log = `Getting a diff from the leader 0x2000000b0\n${line}\n`;
  expect(bugsShown('zookeeper', { finding: anomaly('lost-write'), log })).toEqual([name]);
});

it.each([
  ['lost leader', ['etcd-restore-deadlock']],
  ['restored mvcc store', []],
  ['finished restoring mvcc store', []],
  ['etcd Version: 3.4.7', []],
])('counts a stuck etcd whose restore is followed by "%s" as %j', (line, names) => {
  expect(bugsShown('etcd', { finding: { rule: 'no-convergence' }, log: `restoring mvcc store\n${line}\n` })).toEqual(names);
});

it.each([
  ['etcd', 'etcdserver.(*EtcdServer).mayRemoveMember(0xc000338000, 0x1)', ['etcd-removed-learner']],
  ['etcd', 'backend.(*batchTx).unsafePut(0xc000338000)', []],
  ['nats', 'server.(*jetStream).isGroupLeaderless(0x0, 0xc000338000)', ['nats-shutdown-panic']],
  ['nats', 'server.(*jetStream).isGroupLeaderless(0xc000338000, 0xc000338040)', []],
])('counts a nil pointer of %s in %s as %j', (system, frame, names) => {
  const log = `panic: runtime error: invalid memory address or nil pointer dereference\n[signal SIGSEGV]\n\ngoroutine 9 [running]:\n${frame}\n`;
  expect(bugsShown(system, { finding: { rule: 'node-died' }, log })).toEqual(names);
});

it.each([
  ['server n3 is leader for term 4', ['ovsdb-joining-leader']],
  ['server n2 is leader for term 4', []],
  ['server n3 is leader for term 4\nserver n2 is leader for term 5', []],
])('counts a refusal to add n3 after "%s" as %j', (lines, names) => {
  const log = `${lines}\nadding n3 (60cf at unix:n3.sock) to cluster 1a2b failed (not leader)\n`;
  expect(bugsShown('ovsdb', { finding: { rule: 'core-stuck' }, log })).toEqual(names);
});

it.each([
  ['membership.(*RaftCluster).IsLocalMemberLearner(0xc000338000)', true],
  ['panic: failed to recover v3 backend from snapshot', false],
  ['panic: state.commit 47 is out of range [39, 40]', false],
  ['panic: something else', false],
])('excuses a control of etcd that logs "%s" after a power cut: %s', (log, isExcused) => {
  const violations = store('etcd', { finding: { rule: 'node-died' }, faults: [{ kind: 'power-cut', state: 'in-force' }], log });
  expect(violations.map((violation) => isUnfixedBug(violation, 'etcd'))).toEqual([isExcused]);
});
