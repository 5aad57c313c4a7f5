/** Sequential and causal consistency in simulated runs, suites and stored runs. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { crashProgramOf } from '../../../src/cli/commands/crash/program.ts';
import { runCli } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

const simulated = ['--world', 'simulated', '--seed', '1'];

it('passes reads at followers as sequential and causal, and finds them not linearizable', async () => {
  const { verdict, stdout } = await systems.run('--plan', 'follower-reads', ...simulated);
  expect([verdict.outcome, verdict.results['linearizability']]).toEqual(['pass', undefined]);
  expect(stdout).toContain('PASS  Sequentially consistent');
  const atLevel = (level: string) => runCli(systems.folder, 'check', 'results/latest', '--consistency', level);
  expect(await atLevel('causal')).toMatchObject({ code: 0, stdout: expect.stringContaining('Causally consistent') });
  expect(await atLevel('linearizable')).toMatchObject({ code: 1, stdout: expect.stringContaining('still sequentially consistent') });
  expect((await systems.run('results/latest/plan.json')).verdict.digest).toBe(verdict.digest);
});

it('fails the control, and shrinks it', async () => {
  const { verdict } = await systems.run('--plan', 'follower-reads-without-index', ...simulated);
  expect(verdict.results['sequential-consistency']?.findings.map(({ rule }) => rule)).toContain('read-your-writes');
  expect((await runCli(systems.folder, 'check', 'results/latest', '--consistency', 'linearizable')).stdout).toContain('not sequentially');
  expect((await runCli(systems.folder, 'shrink', 'results/latest', '--budget', '5s')).code).toBe(0);
});

const calm = ['--nodes', '3', '--nemesis', 'none', '--explore', 'random', '--time-limit', '2s', ...simulated];

it('waits for replicas whose statuses do not show their lag', async () => {
  const { code, stdout } = await systems.run('--system', systems.lagging(), ...calm);
  expect(code, stdout).toBe(0);
});

it('proves no divergence from a linearizable run, which has not waited', async () => {
  const { code, stdout } = await systems.run('--system', systems.lagging(), '--consistency', 'linearizable', ...calm);
  expect([code, stdout]).toEqual([1, expect.not.stringContaining('not sequentially')]);
  for (const level of ['sequential', 'causal']) {
    const checked = await runCli(systems.folder, 'check', 'results/latest', '--consistency', level);
    expect(checked).toMatchObject({ code: 2, stdout: expect.stringContaining(`run it with --consistency ${level}`) });
  }
});

it('convicts a store that is not sequential from its linearizable run', async () => {
  const { stdout } = await systems.run('--plan', 'follower-reads-without-index', '--checkers', 'linearizability', ...simulated);
  expect(stdout).toContain('not sequentially consistent either');
  expect((await runCli(systems.folder, 'check', 'results/latest', '--consistency', 'sequential')).code).toBe(1);
});

it('fails a replica that never gets the writes of a key', async () => {
  const { verdict } = await systems.run('--system', systems.lagging('drops'), ...calm);
  expect(verdict.results['sequential-consistency']?.findings.map(({ rule }) => rule)).toContain('final-reads-differ');
});

it('holds the trials of crash --system to the level of the module', async () => {
  const system = resolve(systems.folder, systems.lagging());
  const { program } = await crashProgramOf({ system, nodes: 3, bug: [], reporter: [], results: 'results', budget: '1m', jobs: 1 });
  expect(program).toMatchObject({ plan: { checkers: ['sequential-consistency'] } });
});

it.each([
  [{}, 'sequential-consistency'],
  [{ consistency: 'causal' }, 'causal-consistency'],
  [{ checkers: ['linearizability'] }, 'linearizability'],
  [{ workload: 'set' }, 'linearizability'],
])('chooses the checker of a suite with %j', async (more, checker) => {
  const suite = { name: 'reads', system: 'raft', config: { readMode: 'session' }, workload: 'kv', timeLimit: '1s', ...more };
  writeFileSync(join(systems.folder, 'reads.yaml'), JSON.stringify(suite));
  const { plan } = await systems.run('reads.yaml', ...simulated);
  expect(plan.checkers.filter((name) => /consistency|linearizability/.test(name))).toEqual([checker]);
});

it('calls a workload that the client cannot serve bad input', async () => {
  const { code, stdout } = await runCli(systems.folder, 'run', '--workload', 'closed-predicate', ...simulated);
  expect([code, stdout]).toEqual([254, expect.stringContaining('The system cannot serve this workload')]);
});

it.each([
  ['set', 'sequential', 'expected a workload that is checked against a level (register, kv)'],
  ['list-append', 'sequential', 'for transactions, use strong-session-serializable'],
])('refuses the workload %s at %s', async (workload, level, message) => {
  const { code, stderr } = await runCli(systems.folder, 'run', '--workload', workload, '--consistency', level, ...simulated);
  expect([code, stderr]).toEqual([254, expect.stringContaining(message)]);
});
