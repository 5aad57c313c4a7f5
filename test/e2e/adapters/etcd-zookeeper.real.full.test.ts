/** The snapshots and changes of members of etcd and ZooKeeper. The servers' own logs are the evidence. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, type TestContext } from 'vitest';
import { systems } from '../../../nodes/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { makeFolder } from '../support/cli.ts';
import { runSystem } from './support/systems.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** n1 stays down until the load has ended. */
const absence = { kind: 'kill', target: 'n1', at: '1s' };
const snapshot = { kind: 'snapshot', target: 'leader', at: '6s' };

it.for([
  { system: 'etcd', workload: { name: 'lease' } },
  // Without compactions, which may hide a delete from a watch in Debian's version.
  { system: 'etcd', workload: { name: 'watch', mix: { put: 40, delete: 15, watch: 40, list: 5 } } },
  { system: 'zookeeper', workload: { name: 'register' } },
])('$system returns by a snapshot after filler that $workload.name does not see', async ({ system, workload }, { skip }) => {
  const { lastLog } = await passingRun(system, { workload, timeLimit: '25s', nemesis: { schedule: [absence, snapshot] } }, skip);
  expect(systems.get(system)?.snapshotPattern?.test(lastLog)).toBe(true);
});

it('zookeeper returns by a diff without the filler, also after more transactions than it has in memory', async ({ skip }) => {
  const limits = { minOk: 700, minOkDuringFaults: 0 };
  const { lastLog } = await passingRun('zookeeper', { rate: 100, limits, nemesis: { schedule: [absence] } }, skip);
  expect(lastLog).toContain('Getting a diff');
  expect(lastLog).not.toContain('Getting a snapshot');
});

it.for([
  { system: 'etcd', joined: '"msg":"promote member"' },
  { system: 'zookeeper', joined: 'Getting a snapshot' },
])('$system empties a removed voter, and adds it again', async ({ system, joined }, { skip }) => {
  const schedule = [{ kind: 'member-replacement', target: 'n1', at: '1s', for: '2s' }];
  const { faults, lastLog } = await passingRun(system, { nemesis: { schedule } }, skip);
  expect(faults).toMatchObject([{ effect: { actions: expect.arrayContaining(['rebuild n1', 'start n1']) } }]);
  expect(lastLog).toContain(joined);
});

it('zookeeper starts a server that was killed while it was no member', async ({ skip }) => {
  const schedule = [
    { kind: 'member-removal', target: 'n1', at: '1s', for: '5s' },
    { kind: 'kill', target: 'n1', at: '4s', for: '500ms' },
  ];
  const { faults, lastLog } = await passingRun('zookeeper', { nemesis: { schedule } }, skip);
  expect(faults).toMatchObject([{ state: 'in-force' }, { state: 'in-force' }]);
  expect(lastLog).toContain('following - broadcast');
  expect(lastLog).not.toContain('not in the peer list');
});

it('etcd adds a learner while a voter is down', async ({ skip }) => {
  const schedule = [
    { kind: 'kill', target: 'follower', at: '1s' },
    { kind: 'member-change', target: 'leader', at: '2s' },
  ];
  const { faults } = await passingRun('etcd', { nemesis: { schedule } }, skip);
  expect(faults).toMatchObject([{ state: 'in-force' }, { state: 'in-force' }]);
});

it('etcd keeps a defragmentation through a power cut, as on real file systems', async ({ skip }) => {
  if (canUseNamespaces() !== true) skip();
  const schedule = [0, 5, 10, 15, 20].flatMap((second) => [
    { kind: 'defragmentation', target: 'n1', at: `${second + 1}s`, for: '10ms' },
    { kind: 'power-cut', target: 'n1', at: `${second + 4}s`, for: '10ms' },
  ]);
  const suite = { world: 'namespaces', nodes: 1, rate: 200, timeLimit: '26s', nemesis: { schedule } };
  const { faults } = await passingRun('etcd', suite, skip);
  expect(faults?.filter(({ kind, state }) => kind === 'power-cut' && state === 'in-force')).toHaveLength(5);
});

/** Returns the faults of the run, and what n1 has logged since its last start. */
async function passingRun(system: string, more: object, skip: TestContext['skip']) {
  const patient = { readyTimeout: '2m', convergence: '1m', finalReads: '1m', limits: { minOkDuringFaults: 0 } };
  const suite = { name: system, system, nodes: 3, workload: 'register', concurrency: 6, rate: 40, timeLimit: '8s', ...patient, ...more };
  writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(suite));
  const { outcome, runs } = await runSystem(folder.path, system, ['suite.yaml'], skip);
  expect(outcome, runs[0]?.explanation).toBe('pass');
  const log = readFileSync(join(folder.path, 'results/latest/logs/n1.log'), 'utf8');
  return { faults: runs[0]?.faults, lastLog: log.slice(log.lastIndexOf('--- n1, start')) };
}
