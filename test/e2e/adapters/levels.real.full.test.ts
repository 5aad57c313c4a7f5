/** Predicates and weaker levels of keys on real databases. */
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';
import { runSystem } from './support/systems.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const predicates = ['--workload', 'closed-predicate', '--nemesis', 'none', '--time-limit', '8s'];
const checkAt = (level: string) => runCli(folder.path, 'check', 'results/latest', '--consistency', level);

it.for([
  ['postgres', '--nodes 1 --isolation read-committed'],
  ['postgres', '--nodes 1 --isolation serializable'],
  ['mariadb', '--nodes 1'],
  ['etcd', '--nodes 3'],
])('%s has no phantom that its level forbids (%s)', async ([system = '', options = ''], { skip }) => {
  const { outcome, runs } = await runSystem(folder.path, system, [...options.split(' '), ...predicates], skip);
  expect(outcome, runs[0]?.explanation).toBe('pass');
});

it("PostgreSQL's repeatable read keeps its promise, and is not serializable", async ({ skip }) => {
  const { outcome } = await runSystem(folder.path, 'postgres', ['--nodes', '1', '--isolation', 'repeatable-read', ...predicates], skip);
  expect(outcome).toBe('pass');
  expect(await checkAt('serializable')).toMatchObject({ code: 1, stdout: expect.stringContaining('(G2)') });
});

it("ZooKeeper's ordinary reads are sequential, and not linearizable", async ({ skip }) => {
  const { outcome, runs } = await runSystem(folder.path, 'zookeeper', ['--plan', 'ordinary-reads'], skip);
  expect(outcome, runs[0]?.explanation).toBe('pass');
  expect(await checkAt('linearizable')).toMatchObject({ code: 1 });
});

it('a ZooKeeper client that reads in another session misses its own writes', async ({ skip }) => {
  const options = ['--plan', 'reads-in-another-session', '--consistency', 'sequential'];
  const { outcome, runs } = await runSystem(folder.path, 'zookeeper', options, skip);
  expect([outcome, runs[0]?.headline]).toEqual(['violation', expect.stringMatching(/Read your writes|Monotonic/)]);
});
