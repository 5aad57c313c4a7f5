import { describe, expect, it } from 'vitest';
import type { Cluster } from '../cluster/index.ts';
import type { ControlledCluster, CorePlan, FaultStep, Request, RunningCluster } from '../core/index.ts';
import { lead, nodes, play } from './test-support/play.ts';

const core: CorePlan = {
  stops: [
    { node: 'n4', how: 'dead' },
    { node: 'n5', how: 'cut-off' },
  ],
  cuts: [{ from: 'n1', to: 'n2' }],
};

function playMajorityPhase(faults: readonly FaultStep[], plan: CorePlan = core): ReturnType<typeof play> {
  return play(faults, () => {}, 42, { core: plan });
}

describe('the majority phase', () => {
  it("ends every fault, begins the plan's stops, and starts the other nodes", () => {
    const { world, report, records, beginMajorityPhase, nemesis, failures } = playMajorityPhase([
      { id: 'f1', kind: 'kill', target: ['n1', 'n5'], when: { atMs: 100 } },
      { id: 'f2', kind: 'partition', shape: 'isolate', target: ['n3'], when: { atMs: 200 } },
      { id: 'f3', kind: 'pause', target: ['n2'], when: { atMs: 300 } },
      { id: 'f4', kind: 'kill', target: ['n2'], when: { event: 'lead' } },
    ]);
    world.runUntil(1000);
    expect(beginMajorityPhase()).toBeUndefined();
    expect(nodes.map((node) => world.cluster.state(node))).toEqual(['up', 'up', 'up', 'down', 'up']);
    expect(world.send('n3', 'n1')).toBe(true);
    expect([world.send('n5', 'n1'), world.send('n3', 'n5'), world.send('n1', 'n2'), world.send('n2', 'n1')]).toEqual([
      false,
      false,
      false,
      true,
    ]);
    expect([world.send('c0', 'n5'), world.send('n5', 'c0')]).toEqual([true, true]);
    lead(world, nemesis, 'n1', 1);
    expect(report('f4')).toMatchObject({ state: 'missing', reason: 'the schedule ended before what sets it off came' });
    const begins = records.filter(({ f, id }) => f === 'fault-begin' && String(id).startsWith('core-')).map(({ id }) => id);
    expect(begins).toEqual(['core-n4', 'core-n5', 'core-n1-n2']);
    expect(nemesis.active()).toEqual(['kill n4', 'partition isolate n5', 'drop n1']);
    expect(failures).toEqual([]);
  });

  it('begins only after the leader has undone what it was asked for, with all nodes', () => {
    const change = (path: string) => ({ reads: '/members', change: () => ({ method: 'POST', path }) });
    const own = { removal: { description: 'removes a node', begin: change('/remove'), end: change('/add') } };
    const removal = { kind: 'removal', target: ['n3'], id: 'f2', when: { atMs: 200 } } as unknown as FaultStep;
    const kill: FaultStep = { id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 300 } };
    const upAt: Record<string, number> = {};
    const ask: Cluster['ask'] = (_node, probe, done) => {
      const up = nodes.filter((node) => world.cluster.state(node) === 'up').length;
      const { path } = probe as Request;
      if (path === '/add' && up < nodes.length) return done(new Error('too few nodes'));
      upAt[path] = up;
      done(undefined, null);
    };
    const { world, nemesis, report, beginMajorityPhase } = play(
      [kill, removal],
      (made) => Object.assign(made.cluster, { ask }),
      42,
      { core },
      own,
    );
    lead(world, nemesis, 'n2', 1);
    world.runUntil(1000);
    expect(beginMajorityPhase()).toBeUndefined();
    expect(upAt).toEqual({ '/members': 5, '/remove': 5, '/add': 5 });
    expect([report('f2').state, world.cluster.state('n4')]).toEqual(['in-force', 'down']);
  });

  it('reports its stops after the steps of the schedule, each active and with its effect', () => {
    const { world, report, nemesis, beginMajorityPhase, heal } = playMajorityPhase([
      { id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 100 } },
    ]);
    world.runUntil(1000);
    expect(nemesis.reports().map(({ id }) => id)).toEqual(['f1']);
    beginMajorityPhase();
    world.send('n5', 'n1');
    expect(nemesis.reports().map(({ id, kind, target, state }) => ({ id, kind, target, state }))).toEqual([
      { id: 'f1', kind: 'kill', target: ['n1'], state: 'in-force' },
      { id: 'core-n4', kind: 'kill', target: ['n4'], state: 'in-force' },
      { id: 'core-n5', kind: 'partition', target: ['n5'], state: 'in-force' },
      { id: 'core-n1-n2', kind: 'drop', target: ['n1 -> n2'], state: 'in-force' },
    ]);
    expect(report('core-n5')).toMatchObject({ effect: { seen: 1, affected: 1 } });
    expect(report('core-n1-n2')).toMatchObject({ effect: { seen: 0, affected: 0 } });
    expect(heal()).toBeUndefined();
    expect(report('core-n4')).toMatchObject({ effect: { exited: ['n4'], boots: { n4: 2 } } });
    expect(nemesis.reports().every(({ endedAtMs }) => endedAtMs !== undefined)).toBe(true);
  });

  it('does not start a node in between that a fault held down and that stays dead', () => {
    const { world, report, beginMajorityPhase } = playMajorityPhase([
      { id: 'f1', kind: 'power-cut', target: ['n4', 'n5'], when: { atMs: 100 } },
    ]);
    world.runUntil(1000);
    beginMajorityPhase();
    expect(world.calls.filter((call) => call.startsWith('start'))).toEqual(['start n5 @1000']);
    expect(report('core-n4').state).toBe('merged');
    expect(report('f1').endedAtMs).toBe(1050);
  });

  it('ends the stops in the heal phase and starts all nodes', () => {
    const { world, records, beginMajorityPhase, heal, nemesis } = playMajorityPhase([]);
    beginMajorityPhase();
    expect(heal()).toBeUndefined();
    expect(nodes.map((node) => world.cluster.state(node))).toEqual(['up', 'up', 'up', 'up', 'up']);
    expect([world.send('n5', 'n1'), world.send('n1', 'n2')]).toEqual([true, true]);
    expect(nemesis.active()).toEqual([]);
    expect(records.map(({ f, id }) => `${f} ${id}`)).toEqual([
      'fault-begin core-n4',
      'fault-begin core-n5',
      'fault-begin core-n1-n2',
      'fault-end core-n5',
      'fault-end core-n1-n2',
      'fault-end core-n4',
    ]);
  });

  it('does not wait for lost nodes, in the majority and outside of it', () => {
    const { world, report, beginMajorityPhase, heal, failures } = playMajorityPhase([
      { id: 'f1', kind: 'disk-loss', target: ['n2', 'n4', 'n5'], when: { atMs: 100 } },
    ]);
    world.runUntil(1000);
    expect(beginMajorityPhase()).toBeUndefined();
    expect(nodes.map((node) => world.cluster.state(node))).toEqual(['up', 'down', 'up', 'down', 'down']);
    expect([report('core-n4').state, report('core-n5').state]).toEqual(['merged', 'in-force']);
    expect(heal()).toBeUndefined();
    expect(failures).toEqual([]);
  });

  it('starts a node that had ended by itself, but not one that ends during the majority phase', () => {
    const { world, beginMajorityPhase, nemesis, heal } = playMajorityPhase([]);
    world.die('n1');
    nemesis.died('n1');
    beginMajorityPhase();
    expect(world.cluster.state('n1')).toBe('up');
    world.die('n1');
    nemesis.died('n1');
    world.runUntil(world.cluster.clock.now() + 1000);
    expect(world.cluster.state('n1')).toBe('down');
    expect(heal()).toBeUndefined();
    expect(world.cluster.state('n1')).toBe('up');
  });

  it('names the node of the majority that could not be started', () => {
    const { world, beginMajorityPhase, failures } = playMajorityPhase([{ id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 100 } }]);
    world.refuse('start', 'n1', new Error('no such file'));
    world.runUntil(1000);
    expect(beginMajorityPhase()?.message).toMatch(/n1 is down/);
    expect(failures).toEqual(['no such file']);
  });

  it('does not require a new leader as the proof of a stop', () => {
    const { world, report, nemesis, beginMajorityPhase } = playMajorityPhase([], { stops: [{ node: 'n1', how: 'dead' }], cuts: [] });
    lead(world, nemesis, 'n1', 1);
    beginMajorityPhase();
    world.runUntil(60_000);
    nemesis.endAll(() => {});
    world.runUntil(70_000);
    expect(report('core-n1')).toMatchObject({ state: 'in-force', effect: { termBefore: 1, termAfter: 1 } });
  });

  it('lets a failover finish first, and does not start its old primary meanwhile', () => {
    const failover = { description: 'fails over', begin: { control: (cluster: ControlledCluster) => cluster.kill('n1').then(() => null) } };
    const control: (cluster: Cluster) => Cluster['control'] =
      ({ clock }) =>
      ({ act }, done) => {
        void act({ signal: new AbortController().signal } as RunningCluster);
        clock.timer(3000, () => done(undefined, null));
      };
    const { world, beginMajorityPhase, report } = play(
      [{ id: 'f1', kind: 'failover', target: ['n1'], when: { atMs: 100 } } as unknown as FaultStep],
      ({ cluster }) => Object.assign(cluster, { control: control(cluster) }),
      42,
      { core },
      { failover },
    );
    world.runUntil(1000);
    expect(beginMajorityPhase()).toBeUndefined();
    expect(world.calls).toEqual(['kill n1 @100', 'start n1 @3100', 'kill n4 @3150']);
    expect(report('f1').state).toBe('in-force');
  });

  it('heals all nodes if the plan has no majority phase', () => {
    const { world, beginMajorityPhase, heal, records } = play([{ id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 100 } }]);
    world.runUntil(1000);
    expect(beginMajorityPhase()).toBeUndefined();
    expect(heal()).toBeUndefined();
    expect(records.map(({ f, id }) => `${f} ${id}`)).toEqual(['fault-begin f1', 'fault-end f1']);
  });

  it('refuses a stop of an unknown node, and a fault with the id of a stop', () => {
    expect(() => playMajorityPhase([], { stops: [{ node: 'n9', how: 'dead' }], cuts: [] })).toThrow(/got "n9"/);
    expect(() => playMajorityPhase([{ id: 'core-n4', kind: 'kill', target: ['n1'], when: { atMs: 0 } }])).toThrow(
      /"core-n4" is used twice/,
    );
  });
});
