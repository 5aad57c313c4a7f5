import { describe, expect, it } from 'vitest';
import type { Json, LeaderRequest, Response } from '../../src/core/index.ts';
import { raftFaults } from './faults.ts';
import { TestWorld } from './test-support/world.ts';

function call(world: TestWorld, node: string, method: string, path: string, body?: Json): Response | undefined {
  let answer: Response | undefined;
  world.request(node, { method, path, ...(body === undefined ? {} : { body }) }, (response) => {
    answer = response;
  });
  world.run(5000, () => answer !== undefined);
  return answer;
}

/** Four nodes, of which the first three are voters and have a few entries. */
function begin(seed: number): { world: TestWorld; leader: string } {
  const world = new TestWorld({ seed, nodes: 4, config: { firstVoters: ['n1', 'n2', 'n3'], snapshotEntries: 10 } });
  world.startAll();
  expect(world.run(5000, () => world.leader() !== undefined)).toBe(true);
  const leader = world.leader() as string;
  for (let i = 0; i < 30; i += 1) expect(call(world, leader, 'PUT', `/kv/k${i}`, { value: i })?.status).toBe(200);
  return { world, leader };
}

const change = (world: TestWorld, voters: string[], learners: string[] = []) =>
  call(world, world.leader() as string, 'POST', '/admin/members', { voters, learners });

describe('changes of the members', () => {
  it('add a learner, which answers linearizable reads, and then make it a voter', () => {
    const { world, leader } = begin(1);
    expect(call(world, 'n4', 'GET', '/kv/k1')?.status).toBe(503);
    expect(change(world, ['n1', 'n2', 'n3'], ['n4'])?.body).toMatchObject({ voters: ['n1', 'n2', 'n3'], learners: ['n4'] });
    expect(call(world, 'n4', 'GET', '/kv/k29')?.body).toMatchObject({ value: 29 });
    call(world, leader, 'PUT', '/kv/k29', { value: 'new' });
    expect(call(world, 'n4', 'GET', '/kv/k29')?.body).toMatchObject({ value: 'new' });
    expect(change(world, ['n1', 'n2', 'n3', 'n4'])).toMatchObject({ status: 200, body: { learners: [] } });
    for (const node of world.nodes) expect(call(world, node, 'GET', '/admin/members')?.body).toMatchObject({ voters: world.nodes });
  });

  it('can replace every voter, also the leader', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const { world, leader } = begin(seed);
      expect(change(world, ['n4'])?.status).toBe(200);
      expect(world.run(2000, () => world.leader() === 'n4' && world.status(leader)['role'] === 'follower')).toBe(true);
      for (const node of ['n1', 'n2', 'n3']) world.kill(node);
      expect(call(world, 'n4', 'PUT', '/kv/a', { value: 1 })?.status).toBe(200);
      expect(call(world, 'n4', 'GET', '/kv/k29')?.body).toMatchObject({ value: 29 });
    }
  });

  it('can leave the leader alone, which goes on answering reads that began before', () => {
    // In these worlds, the leader's disk completes the change while a read waits for answers of the others.
    for (const seed of [258, 265, 319]) {
      const { world, leader } = begin(seed);
      let isChanged = false;
      world.request(leader, { method: 'POST', path: '/admin/members', body: { voters: [leader], learners: [] } }, () => {
        isChanged = true;
      });
      const reads: (Response | undefined)[] = [];
      while (!isChanged) {
        const at = reads.push(undefined) - 1;
        world.request(leader, { method: 'GET', path: '/kv/k1' }, (response) => {
          reads[at] = response;
        });
        world.run(1);
      }
      world.run(1000);
      expect(reads.map((response) => response?.status)).toEqual(reads.map(() => 200));
      expect(call(world, leader, 'GET', '/kv/k1')?.status).toBe(200);
    }
  });

  it('survive a restart, also of nodes that begin with other settings', () => {
    const { world } = begin(2);
    expect(change(world, ['n2', 'n4'])?.status).toBe(200);
    for (const node of world.nodes) world.powerCut(node);
    world.startAll();
    expect(world.run(5000, () => ['n2', 'n4'].includes(world.leader() ?? ''))).toBe(true);
    for (const node of ['n2', 'n4']) expect(world.status(node)).toMatchObject({ members: { voters: ['n2', 'n4'] } });
  });

  it('leave a removed node quiet, and the others undisturbed', () => {
    const { world, leader } = begin(3);
    const removed = ['n1', 'n2', 'n3'].find((node) => node !== leader) as string;
    expect(
      change(
        world,
        ['n1', 'n2', 'n3'].filter((node) => node !== removed),
      )?.status,
    ).toBe(200);
    const { term } = world.status(leader);
    const { electionsStarted } = world.status(removed);
    world.run(10_000);
    expect(world.status(leader)).toMatchObject({ role: 'leader', term });
    expect(world.status(removed)).toMatchObject({ role: 'follower', electionsStarted });
    expect(call(world, removed, 'GET', '/kv/k1')).toMatchObject({ status: 503, body: { error: 'no-leader' } });
  });

  it('are completed by the next leader, or never happened', () => {
    const results = new Set<number>();
    for (let seed = 1; seed <= 30; seed += 1) {
      const { world, leader } = begin(seed);
      world.request(leader, { method: 'POST', path: '/admin/members', body: { voters: ['n1', 'n2', 'n3', 'n4'] } }, () => undefined);
      world.run(10 * seed);
      world.kill(leader);
      const members = () => world.status(world.leader() ?? '')['members'] as { voters: string[]; formerVoters: unknown } | undefined;
      expect(
        world.run(10_000, () => world.leader() !== undefined && world.leader() !== leader && members()?.formerVoters === undefined),
      ).toBe(true);
      world.run(1000);
      expect(members()).not.toHaveProperty('formerVoters');
      results.add(members()?.voters.length ?? 0);
    }
    expect([...results].sort()).toEqual([3, 4]);
  });

  it('are not begun by a fault while the remaining voters need one that waits for a snapshot', () => {
    const { world, leader } = begin(5);
    const [behind = '', current = ''] = ['n1', 'n2', 'n3'].filter((node) => node !== leader);
    const removalOf = (node: string) => {
      const fault = raftFaults['member-removal']?.begin as LeaderRequest;
      return fault.change(node, call(world, leader, 'GET', fault.reads)?.body ?? null, world.nodes);
    };
    world.cut(leader, behind);
    for (let i = 0; i < 40; i += 1) expect(call(world, leader, 'PUT', '/kv/a', { value: i })?.status).toBe(200);
    world.run(2000);
    expect(call(world, leader, 'GET', '/admin/members')?.body).toMatchObject({ behind: [behind] });
    expect(removalOf(current)).toBeUndefined();
    expect(removalOf(behind)).toMatchObject({ method: 'POST' });

    world.healLinks();
    world.run(3000);
    expect(call(world, leader, 'GET', '/admin/members')?.body).not.toHaveProperty('behind');
    expect(removalOf(current)).toMatchObject({ method: 'POST' });
  });

  it('are refused if a new voter cannot be reached, if another change is under way, or if they make no sense', () => {
    const { world, leader } = begin(4);
    world.kill('n4');
    const voters = ['n1', 'n2', 'n3', 'n4'];
    let first: Response | undefined;
    world.request(leader, { method: 'POST', path: '/admin/members', body: { voters } }, (answer) => {
      first = answer;
    });
    expect(change(world, ['n1', 'n2'])?.body).toMatchObject({ message: 'the members are changing already; nothing was done' });
    world.run(5000, () => first !== undefined);
    expect(first).toMatchObject({ status: 503, body: { message: 'n4 cannot be reached' } });
    expect(world.status(leader)).toMatchObject({ members: { index: 0, voters: ['n1', 'n2', 'n3'] } });
    const follower = voters.find((node) => node !== leader) as string;
    expect(call(world, follower, 'POST', '/admin/members', { voters })?.body).toMatchObject({ error: 'not-leader' });
    for (const [body, message] of [
      [{}, 'the body must be like'],
      [{ voters: [] }, 'the body must be like'],
      [{ voters: ['n1', 'n1'] }, 'the body must be like'],
      [{ voters: ['n1', 'n9'] }, 'n9: this node knows no address of it'],
      [{ voters: ['n1'], learners: ['n1'] }, 'n1 cannot be a voter and a learner'],
    ] as const)
      expect(call(world, leader, 'POST', '/admin/members', body as unknown as Json)).toMatchObject({
        status: 400,
        body: { message: expect.stringContaining(message) },
      });
  });
});
