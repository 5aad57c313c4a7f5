import { describe, expect, it } from 'vitest';
import { drawPlan } from '../../src/campaign/explore/draw-plan.ts';
import { testEntry } from '../../src/campaign/test-support/entry.ts';
import type { FaultRequest, FaultStep, Request } from '../../src/core/index.ts';
import { createServiceFault } from '../../src/nemesis/service-fault.ts';
import { nodes as five, play } from '../../src/nemesis/test-support/play.ts';
import { createTestWorld } from '../../src/nemesis/test-support/world.ts';
import { expandEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { raftFaults } from './faults.ts';

it('transfers, snapshots and restarts take effect, and the run is the same each time', () => {
  const steps = [
    { id: 'f1', kind: 'leadership-transfer', target: ['n2'], when: { atMs: 1500 }, forMs: 100 },
    { id: 'f2', kind: 'leadership-transfer', target: ['n2'], when: { atMs: 2000 }, forMs: 100 },
    { id: 'f3', kind: 'snapshot', target: 'leader', when: { atMs: 2500 }, forMs: 100 },
    { id: 'f4', kind: 'restart', target: 'all', when: { atMs: 3000 }, forMs: 2000 },
    { id: 'f5', kind: 'member-removal', target: 'leader', when: { atMs: 6000 }, forMs: 1000 },
    { id: 'f6', kind: 'member-demotion', target: 'follower', when: { atMs: 8000 }, forMs: 1000 },
    { id: 'f7', kind: 'older-version', target: 'leader', when: { atMs: 9000 }, forMs: 1000 },
  ] as unknown as FaultStep[];
  const entry = { ...testEntry, nemesis: { kind: 'schedule', steps }, phases: { safetyMs: 10_000, coreMs: 0 } } as const;
  const run = () => simulateRun({ expansion: resolvePlan({ ...expandEntry(entry, 3).plan, world: 'simulated' }), reproduce: () => '' });
  const { outcome, faults, digest } = run().verdict;
  expect(outcome).toBe('pass');
  expect(faults).toMatchObject([
    { state: 'in-force', effect: { answers: { n2: { to: 'n2' } } } },
    { state: 'idle', reason: 'n2: n2 had nothing to change' },
    { state: 'in-force', target: ['n2'], effect: { answers: { n2: { index: expect.any(Number) } } } },
    { state: 'in-force', effect: { boots: Object.fromEntries(testEntry.system.nodes.map((node) => [node, 2])) } },
    { state: 'in-force' },
    { state: 'in-force' },
    { state: 'in-force', effect: { settings: { protocolVersion: 1 } } },
  ]);
  expect(run().verdict.digest).toBe(digest);
});

it('are drawn for this system only', () => {
  const kinds = (name: string) => {
    const drawn = new Set<string>();
    const entry = { ...testEntry, system: { ...testEntry.system, name, config: {} } };
    for (let seed = 1; seed <= 200; seed += 1) for (const { kind } of drawPlan(entry, seed, 'swarm').plan.faults) drawn.add(kind);
    return Object.keys(raftFaults).filter((kind) => drawn.has(kind));
  };
  const withoutPurpose = Object.keys(raftFaults).filter((kind) => raftFaults[kind]?.purpose === undefined);
  expect([kinds('raft'), kinds('primary-backup')]).toEqual([withoutPurpose, []]);
});

it('restarts a node with other settings, which it keeps through a kill and loses when the fault ends', () => {
  const { world, report, heal } = play(
    [
      { id: 'f1', kind: 'older-version' as never, target: ['n1', 'n2'], when: { atMs: 100 }, forMs: 1000 },
      { id: 'f2', kind: 'kill', target: ['n1'], when: { atMs: 500 }, forMs: 100 },
      { id: 'f3', kind: 'older-version' as never, target: ['n3'], when: { atMs: 1500 }, forMs: 10_000 },
    ],
    () => {},
    42,
    {},
    raftFaults,
  );
  const older = { protocolVersion: 1, appendWindow: 1 };
  const settings = () => five.slice(0, 4).map((node) => [world.boot(node), world.settings(node)]);
  world.runUntil(1000);
  expect(settings()).toEqual([
    [3, older],
    [2, older],
    [1, undefined],
    [1, undefined],
  ]);
  world.runUntil(2000);
  expect(settings()).toEqual([
    [4, {}],
    [3, {}],
    [2, older],
    [1, undefined],
  ]);
  expect(report('f1')).toMatchObject({ state: 'in-force', effect: { boots: { n1: 2, n2: 2 }, settings: older } });
  expect(heal()).toBeUndefined();
  expect(settings()[2]).toEqual([3, {}]);
});

const nodes = ['n1', 'n2', 'n3'];

/**
 * Begins the fault on n3 in a cluster that knows only its members. The leader is n1, from 1 s on n2. From 2 s on, a change takes a second, and
 * its request is not answered.
 */
function begin(kind: string, down: readonly string[] = []) {
  const world = createTestWorld(nodes);
  const { clock } = world.cluster;
  const failures: Error[] = [];
  let members: unknown = { voters: nodes, learners: [], index: 0 };
  for (const node of down) world.die(node);
  let changingUntilMs = 0;
  const leader = () => (clock.now() < 1000 ? 'n1' : 'n2');
  const ask = (node: string, probe: unknown, done: (error: Error | undefined, answer?: never) => void): void => {
    const { method, path, body } = probe as Request;
    if (node !== leader() || path !== '/admin/members') return done(new Error(`${method} ${path} was refused`));
    const isChanging = clock.now() < changingUntilMs;
    if (method === 'POST' && isChanging) return done(new Error('the members are changing already'));
    if (method === 'POST') members = body;
    if (method === 'POST' && clock.now() >= 2000) changingUntilMs = clock.now() + 1000;
    if (method === 'POST' && clock.now() >= 2000) return done(new Error('no answer'));
    done(undefined, { ...(members as object), isChanging } as never);
  };
  const cluster = { ...world.cluster, ask };
  const fault = createServiceFault({ id: 'f1', kind }, raftFaults[kind] as { begin: FaultRequest }, ['n3'], {
    cluster,
    clock,
    nodes,
    leader,
    doomed: [],
    failed: (error) => failures.push(error),
  });
  fault.begin(() => {});
  return { world, fault, failures, members: () => members };
}

describe('a fault of the membership', () => {
  it.each([
    ['member-removal', { voters: ['n1', 'n2'], learners: [], index: 0 }],
    ['member-demotion', { voters: ['n1', 'n2'], learners: ['n3'], index: 0 }],
  ])('%s is undone by another leader', (kind, changed) => {
    const { world, fault, failures, members } = begin(kind);
    expect([members(), fault.proof().state]).toEqual([changed, 'in-force']);
    world.runUntil(1500);
    fault.end(() => {});
    expect([members(), failures]).toEqual([{ voters: nodes, learners: [], index: 0 }, []]);
  });

  it('has ended only when the change is committed', () => {
    const { world, fault, members } = begin('member-removal');
    world.runUntil(2000);
    let endedAtMs = 0;
    fault.end(() => {
      endedAtMs = world.cluster.clock.now();
    });
    world.runUntil(2500);
    expect([members(), endedAtMs]).toMatchObject([{ voters: nodes }, 0]);
    world.runUntil(4000);
    expect(endedAtMs).toBeGreaterThanOrEqual(3000);
  });

  it('takes no voter away that the others need', () => {
    const { fault, members } = begin('member-removal', ['n2']);
    expect([members(), fault.proof().state]).toEqual([{ voters: nodes, learners: [], index: 0 }, 'idle']);
  });
});

describe('a node whose disk fails', () => {
  /** A full disk and a failed fsync of each node in turn. */
  const run = (bug?: string) => {
    const steps = testEntry.system.nodes.flatMap((node, i): FaultStep[] => [
      { id: `a${i}`, kind: 'full-disk', target: [node], when: { atMs: 1000 + 2000 * i }, forMs: 800 },
      { id: `b${i}`, kind: 'failed-fsync', target: [node], when: { atMs: 2000 + 2000 * i }, forMs: 800 },
    ]);
    const variants = bug === undefined ? {} : Object.fromEntries(testEntry.system.nodes.map((node) => [node, bug]));
    const { plan } = expandEntry({ ...testEntry, system: { ...testEntry.system, variants }, nemesis: { kind: 'none' } }, 3);
    const phases = { ...plan.phases, safetyMs: 12_000, coreMs: 0 };
    const boots: Record<string, number> = {};
    const { verdict } = simulateRun({
      expansion: resolvePlan({ ...plan, world: 'simulated', phases, faults: steps }),
      reproduce: () => '',
      onObservation: ({ node, boot = 0 }) => (boots[node] = boot),
    });
    return { verdict, boots };
  };

  it('ends, which is no crash, and returns when the fault ends', () => {
    const { verdict, boots } = run();
    expect(verdict.outcome).toBe('pass');
    expect(verdict.faults.map(({ state }) => state)).toEqual(verdict.faults.map(() => 'in-force'));
    expect(boots).toEqual(Object.fromEntries(testEntry.system.nodes.map((node) => [node, 3])));
  });

  it('is found if it takes a failed write for a success', () => {
    expect(run('failed-write-ignored').verdict.checkers['raft-safety']?.verdict).toBe('invalid');
  });
});
