import { describe, expect, it } from 'vitest';
import { play } from './test-support/play.ts';

describe('faults of a working disk', () => {
  it('slows a disk until the fault ends, and counts the delayed calls', () => {
    const { world, report } = play([{ id: 'f1', kind: 'slow-disk', target: ['n2'], latencyMs: 50, when: { atMs: 100 }, forMs: 300 }]);
    world.write('n2');
    world.runUntil(200);
    world.write('n2');
    world.write('n2');
    world.write('n3');
    world.runUntil(1000);
    world.write('n2');
    expect(report('f1')).toMatchObject({ state: 'in-force', target: ['n2'], beganAtMs: 100, endedAtMs: 410, effect: { delayed: 2 } });
    expect(world.cluster.state('n2')).toBe('up');
  });

  it('is idle if the node did not use the slow disk', () => {
    const { world, report } = play([{ id: 'f1', kind: 'slow-disk', target: 'one', latencyMs: 50, when: { atMs: 100 }, forMs: 300 }]);
    world.runUntil(1000);
    expect(report('f1')).toMatchObject({ state: 'idle', effect: { delayed: 0 } });
  });

  it('fails until the fault ends, when a node that ended because of that starts again', () => {
    const { world, nemesis, report, failures } = play([
      { id: 'f1', kind: 'full-disk', target: ['n2'], when: { atMs: 100 }, forMs: 500 },
      { id: 'f2', kind: 'kill', target: ['n2'], when: { atMs: 300 }, forMs: 100 },
    ]);
    world.runUntil(200);
    world.write('n2');
    world.die('n2');
    nemesis.died('n2', true);
    world.runUntil(550);
    expect(world.cluster.state('n2')).toBe('down');
    world.runUntil(1000);
    expect(world.cluster.state('n2')).toBe('up');
    expect(report('f1')).toMatchObject({ state: 'in-force', effect: { failed: 1 } });
    expect(report('f2').state).toBe('merged');
    expect(failures).toEqual([]);
  });

  it('starts a node at once that notices a failure of its disk only after the end of the fault', () => {
    const { world, nemesis } = play([{ id: 'f1', kind: 'failed-fsync', target: ['n2'], when: { atMs: 100 }, forMs: 300 }]);
    world.runUntil(1000);
    world.die('n2');
    nemesis.died('n2', true);
    world.runUntil(1100);
    expect(world.cluster.state('n2')).toBe('up');
  });

  it('restarts a node that has halted once its disk works again, and only once', () => {
    const { world, nemesis, records, failures } = play([{ id: 'f1', kind: 'full-disk', target: ['n2'], when: { atMs: 100 }, forMs: 500 }]);
    world.runUntil(200);
    nemesis.halted('n2');
    world.runUntil(550);
    expect([world.cluster.state('n2'), world.cluster.boot('n2')]).toEqual(['up', 1]);
    world.runUntil(5000);
    expect([world.cluster.state('n2'), world.cluster.boot('n2')]).toEqual(['up', 2]);
    expect(records.filter(({ f }) => f === 'node-died')).toHaveLength(1);
    expect(failures).toEqual([]);
  });

  it('misdirects only the next write, and the node continues until it reads its disk', () => {
    const { world, report, failures, heal } = play([
      { id: 'f1', kind: 'misdirected-write', target: ['n2'], when: { atMs: 100 }, forMs: 300 },
      { id: 'f2', kind: 'kill', target: ['n2'], when: { atMs: 1000 }, forMs: 300 },
      { id: 'f3', kind: 'misdirected-write', target: ['n2'], when: { atMs: 2000 }, forMs: 300 },
    ]);
    world.runUntil(200);
    world.write('n2');
    world.write('n2');
    world.runUntil(900);
    expect(report('f1')).toMatchObject({ state: 'in-force', effect: { damaged: [{ node: 'n2', file: 'wal', offset: 0 }] } });
    expect(world.cluster.state('n2')).toBe('up');
    world.runUntil(3000);
    expect(world.cluster.lost('n2')).toMatch(/damaged by f1/);
    expect(report('f3').state).toBe('merged');
    expect(heal()).toBeUndefined();
    expect(failures).toEqual([]);
  });

  it('is idle if there was no write, and damages no later one', () => {
    const { world, report } = play([{ id: 'f1', kind: 'misdirected-write', target: ['n2'], when: { atMs: 100 }, forMs: 300 }]);
    world.runUntil(1000);
    world.write('n2');
    expect(report('f1')).toMatchObject({ state: 'idle', effect: { damaged: [] } });
  });

  it('is missing, with the reason, if the cluster refuses it', () => {
    const { world, report } = play(
      [{ id: 'f1', kind: 'slow-disk', target: ['n1', 'n2'], latencyMs: 5, when: { atMs: 0 }, forMs: 5000 }],
      (made) => made.refuse('disk', 'n1', new Error('not here')),
    );
    world.runUntil(100);
    expect(report('f1')).toMatchObject({ state: 'missing', reason: 'n1: not here', endedAtMs: 10 });
  });
});

describe('bit rot', () => {
  const rot = { id: 'f1', kind: 'bit-rot', target: ['n2'], when: { atMs: 100 }, forMs: 500 } as const;

  it('kills the node, flips a bit and restarts the node; a node that refuses to start is no failure', () => {
    const { world, report, failures, heal } = play([rot], (made) => made.write('n2'));
    world.runUntil(102);
    expect(world.calls).toEqual(['kill n2 @100']);
    world.runUntil(600);
    expect(world.calls).toEqual(['kill n2 @100', 'disk n2 @105']);
    expect(world.cluster.state('n2')).toBe('down');
    world.runUntil(2000);
    expect(world.calls.slice(2)).toEqual(['start n2 @610']);
    expect(report('f1')).toMatchObject({
      state: 'in-force',
      endedAtMs: 660,
      effect: { exited: ['n2'], damaged: [{ node: 'n2' }], boots: {}, refused: ['n2'] },
    });
    expect(heal()).toBeUndefined();
    expect(failures).toEqual([]);
    expect(world.cluster.state('n2')).toBe('down');
    expect(world.calls.length).toBe(3);
  });

  it('is idle if the disk has no durable data, and the node restarts', () => {
    const { world, report } = play([rot]);
    world.runUntil(2000);
    expect(report('f1')).toMatchObject({ state: 'idle', effect: { exited: ['n2'], damaged: [], boots: { n2: 2 } } });
    expect(world.cluster.state('n2')).toBe('up');
  });

  it('damages the disk of a node that is already down', () => {
    const { world, report } = play([{ id: 'f0', kind: 'kill', target: ['n2'], when: { atMs: 50 }, forMs: 200 }, rot], (made) =>
      made.write('n2'),
    );
    world.runUntil(2000);
    expect(report('f1')).toMatchObject({ state: 'in-force', effect: { exited: [], refused: ['n2'] } });
    expect(report('f0')).toMatchObject({ state: 'in-force', effect: { boots: {} } });
  });

  it('damages the disk before the node starts, even if the heal phase begins meanwhile', () => {
    const { world, report, heal, failures } = play([rot], (made) => made.write('n2'));
    world.runUntil(103);
    expect(heal()).toBeUndefined();
    expect(world.calls).toEqual(['kill n2 @100', 'disk n2 @105', 'start n2 @110']);
    expect(report('f1').state).toBe('in-force');
    expect(failures).toEqual([]);
  });
});

describe('the loss of a disk', () => {
  it('kills the node and wipes its disk, and the node never restarts', () => {
    const { world, report, failures, heal } = play([
      { id: 'f1', kind: 'disk-loss', target: ['n2'], when: { atMs: 100 }, forMs: 500 },
      { id: 'f2', kind: 'disk-loss', target: ['n2'], when: { atMs: 700 }, forMs: 500 },
      { id: 'f3', kind: 'bit-rot', target: ['n2'], when: { atMs: 750 }, forMs: 500 },
      { id: 'f4', kind: 'power-cut', target: 'all', when: { atMs: 800 }, forMs: 500 },
      { id: 'f5', kind: 'clock', target: ['n2'], offsetMs: 5, when: { atMs: 810 }, forMs: 100 },
    ]);
    world.runUntil(3000);
    expect(report('f1')).toMatchObject({ state: 'in-force', endedAtMs: 610, effect: { exited: ['n2'], lost: ['n2'] } });
    expect(['f2', 'f3', 'f4', 'f5'].map((id) => report(id).state)).toEqual(['merged', 'merged', 'in-force', 'merged']);
    expect(heal()).toBeUndefined();
    expect(failures).toEqual([]);
    expect(world.cluster.state('n2')).toBe('down');
    expect(world.cluster.state('n1')).toBe('up');
    expect(world.calls.filter((call) => call.startsWith('start') && call.includes('n2'))).toEqual([]);
  });

  it('prefers nodes that are not lost as targets', () => {
    const { world, report } = play([
      { id: 'f1', kind: 'disk-loss', target: ['n1', 'n2', 'n3', 'n4'], when: { atMs: 100 }, forMs: 100 },
      { id: 'f2', kind: 'slow-disk', target: 'one', latencyMs: 5, when: { atMs: 500 }, forMs: 100 },
    ]);
    world.runUntil(1000);
    expect(report('f2').target).toEqual(['n5']);
  });
});
