import { afterAll, describe, expect, it } from 'vitest';
import { brokenLinksOf } from '../../../src/core/index.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());
const timing = 'timing: () => ({ roundMs: 200, failoverMs: [4000, 5000] }),';

describe('the default run of a cluster', () => {
  it('has faults that outlast the declared failover', async () => {
    expect((await systems.simulate(systems.replicas('split-brain'))).code).toBe(0);
    const { verdict } = await systems.simulate(systems.replicas('split-brain', timing));
    expect(verdict.results['linearizability']?.verdict).toBe('invalid');
  });

  it.each(['1', '2', '3'])('leaves out the node that a false `whoServes` needs, with seed %s', async (seed) => {
    const { verdict, plan } = await systems.simulate(systems.replicas('none', 'whoServes: majority,'), '--seed', seed, '--nemesis', 'kill');
    expect(plan.core?.stops).toEqual([{ node: 'n1', how: 'dead' }]);
    expect(verdict.results['liveness']?.findings.map(({ rule }) => rule)).toEqual(['core-stuck']);
  });

  // A scenario may meet that node before the majority phase does.
  it.each(['1', '2', '3'])('names the node that a false `whoServes` needs, with seed %s', async (seed) => {
    const { verdict } = await systems.simulate(systems.replicas('none', 'whoServes: majority,'), '--seed', seed);
    const message = expect.stringMatching(/^The majority \(n2, n3; n1 (dead|cut off)\)/);
    expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'core-stuck', message }]);
  });

  it.each(['1', '2', '3'])('does not let a kill hide a node that a partition has left stuck, with seed %s', async (seed) => {
    const { verdict } = await systems.simulate(systems.replicas('stuck'), '--seed', seed);
    expect(verdict.results['liveness']?.findings.map(({ rule }) => rule)).toContain('no-answer');
  });

  it.each(['1', '2', '3', '4', '5'])('kills the only node that has data, with seed %s', async (seed) => {
    const { verdict } = await systems.simulate(systems.replicas('forgetful'), '--seed', seed);
    expect(verdict.results['linearizability']?.verdict).toBe('invalid');
  });

  it('ends the kills with the primary, and then pauses and partitions it', async () => {
    const { verdict } = await systems.simulate(systems.replicas('none'));
    const last = verdict.faults.slice(verdict.faults.findLastIndex(({ kind }) => kind === 'kill'));
    const kinds = last.filter(({ target }) => target.includes('n1')).map(({ kind }) => kind);
    expect(kinds).toEqual(expect.arrayContaining(['kill', 'pause', 'partition']));
  });

  it.each([
    ['a key stays unreadable', 'bad-key', '', 'answered no read of k1'],
    ['a node never serves', 'witness', '', 'n3 answered no client in the whole run'],
    ['no cas succeeds', 'none', "operations: ['read', 'write', 'cas'],", 'no cas succeeded'],
    [
      '`converged` misspells its field',
      'none',
      'converged: (all) => new Set([...all.values()].map((s) => s.kyes)).size === 1,',
      'read none',
    ],
    ['`converged` expects an object', 'none', 'converged: (all) => Object.values(all).every((s) => s.keys === all.n1.keys),', 'read none'],
  ])('is inconclusive if %s', async (_, bug, fields, reason) => {
    const { code, stdout } = await systems.simulate(systems.replicas(bug, fields));
    expect(stdout).toContain(reason);
    expect(code).toBe(2);
  });

  it('loses many replies between nodes', async () => {
    const { verdict } = await systems.simulate(systems.replicas('none'));
    const links = verdict.faults.flatMap(({ effect }) => brokenLinksOf(effect));
    expect(links.reduce((sum, { repliesLost }) => sum + repliesLost, 0)).toBeGreaterThan(10);
  });

  it.each(["all.get('n2').keys === 0", '[...all.values()].every(Boolean)', '[...all.values()].every((s) => !s.error?.trim())'])(
    'passes if `converged` is %s',
    async (rule) => {
      expect((await systems.simulate(systems.replicas('none', `converged: (all) => ${rule},`))).code).toBe(0);
    },
  );

  it('finds a store that only reads after its restart', async () => {
    const { verdict } = await systems.simulate(systems.replicas('read-only'), '--nodes', '1', '--nemesis', 'kill');
    expect(verdict.results['liveness']?.findings.map(({ title }) => title)).toContain('n1 took no write after the faults');
  });
});

it('probes each node with a client that belongs to it', async () => {
  const { verdict } = await systems.run('--system', 'ricart-agrawala', '--explore', 'swarm', '--world', 'simulated', '--seed', '14');
  expect(verdict.outcome).toBe('pass');
  expect(verdict.goals).toContainEqual(expect.objectContaining({ test: 'writes after the faults', evidence: expect.any(String) }));
});
