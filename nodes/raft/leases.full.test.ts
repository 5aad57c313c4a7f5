import { describe, expect, it } from 'vitest';
import { drawPlan } from '../../src/campaign/explore/index.ts';
import { testEntry } from '../../src/campaign/test-support/entry.ts';
import { directedEntry, expandEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { TestWorld } from './test-support/world.ts';

/** Runs clusters whose leader answers reads on its lease, under these kinds of faults, up to the first violation. */
function explore(seeds: number, randomFaults: readonly string[]) {
  const entry = {
    ...testEntry,
    system: { ...testEntry.system, config: { leaseReads: true } },
    nemesis: { kind: 'random', randomFaults: randomFaults as never, intervalMs: 1500, durationMs: 1000 },
  } as const;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { verdict } = simulateRun({ expansion: drawPlan(entry, seed, 'swarm'), reproduce: () => '' });
    if (verdict.outcome === 'violation' || verdict.outcome === 'broken') return { seed, checkers: verdict.checkers };
  }
  return undefined;
}

/** A cluster with leases and a first value, and its leader. */
function begin(seed: number) {
  const world = new TestWorld({ seed, nodes: 3, config: { leaseReads: true } });
  world.startAll();
  expect(world.run(5000, () => world.leader() !== undefined)).toBe(true);
  const leader = world.leader() as string;
  world.request(leader, { method: 'PUT', path: '/kv/a', body: { value: 1 } }, () => {});
  world.run(200);
  return { world, leader, others: world.nodes.filter((node) => node !== leader) as [string, string] };
}

/** Writes to `to` and reads from `from` for a while. Returns whether a read missed an acknowledged write. */
function isStale(world: TestWorld, to: string, from: string): boolean {
  let written = 1;
  let next = 2;
  let stale = false;
  const step = (): void => {
    if (world.status(to)['role'] === 'leader') {
      const value = next;
      next += 1;
      world.request(to, { method: 'PUT', path: '/kv/a', body: { value } }, ({ status }) => {
        if (status === 200) written = Math.max(written, value);
      });
    }
    const least = written;
    world.request(from, { method: 'GET', path: '/kv/a' }, ({ status, body }) => {
      if (status === 200 && Number((body as { value: number }).value) < least) stale = true;
    });
  };
  for (let i = 0; i < 300; i += 1) world.after(i, step);
  world.run(400);
  return stale;
}

describe('reads on a lease', () => {
  it('are not answered by a leader that has asked another node to lead', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const { world, leader, others } = begin(seed);
      const [to] = others;
      world.request(leader, { method: 'POST', path: '/admin/transfer', body: { to } }, () => {});
      world.run(100, () => world.status(to)['role'] === 'candidate');
      for (const node of others) world.cut(node, leader);
      expect(isStale(world, to, leader)).toBe(false);
    }
  });

  it('are not answered by a leader if a node that hears it has already reached the term of a candidate', () => {
    // With these seeds, the timing is right.
    for (const seed of [170, 596, 1439, 2380, 2651, 3390, 3407, 3997]) {
      const { world, leader, others } = begin(seed);
      const [voter, candidate] = others;
      for (const [from, to] of [
        [leader, candidate],
        [candidate, leader],
        [leader, voter],
      ] as const)
        world.cut(from, to);
      world.run(600, () => world.status(voter)['role'] === 'pre-candidate' && world.status(candidate)['role'] !== 'follower');
      world.healLinks();
      world.cut(leader, candidate);
      world.cut(candidate, leader);
      expect(isStale(world, candidate, leader)).toBe(false);
    }
  });

  it('are linearizable while clocks run at about the same speed', () => {
    expect(
      explore(30, ['partition-leader', 'partition-halves', 'partition-ring', 'kill-leader', 'pause', 'power-cut', 'delay']),
    ).toBeUndefined();
  });

  it('are stale if the clock of a leader stands still while it is cut off', () => {
    const { plan } = expandEntry(directedEntry({ name: 'raft' }, 'stale-read', 'leases'), 1);
    const system = { ...plan.system, config: { ...plan.system.config, leaseReads: true } };
    const run = (faults: typeof plan.faults) =>
      simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated', system, faults }), reproduce: () => '' }).verdict;
    expect(run(plan.faults).outcome).toBe('pass');
    const clock = { id: 'f3', kind: 'clock', target: 'leader', offsetMs: -2500, when: { atMs: 1400 }, forMs: 3000 } as const;
    expect(run([...plan.faults, clock]).checkers['linearizability']?.verdict).toBe('invalid');
  });
});
