import { describe, expect, it } from 'vitest';
import type { FaultSpec, Plan } from '../../core/index.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';

/** The figures of a Raft that elects within 300 ms, under faults that last from 1 s to 4 s. */
function figuresUnder(faults: readonly FaultSpec[], load: Partial<Plan['load']> = {}) {
  const plan: Plan = {
    ...simulatedPlan,
    phases: { ...simulatedPlan.phases, safetyMs: 6000 },
    load: { ...simulatedPlan.load, concurrency: 6, ...load },
    faults: faults.map((spec, i) => ({ ...spec, id: `f${i + 1}`, when: { atMs: 1000 }, forMs: 3000 })),
  };
  return runPlan(plan).verdict.figures;
}

describe('time without service', () => {
  it.each<[string, FaultSpec[]]>([
    ['two of three nodes are killed', [{ kind: 'kill', target: ['n1', 'n2'] }]],
    [
      'one is paused, and another is cut off',
      [
        { kind: 'pause', target: 'n1' },
        { kind: 'partition', shape: 'isolate', target: 'n2' },
      ],
    ],
    ['all messages between nodes are held', [{ kind: 'hold', from: 'nodes', to: 'nodes' }]],
    ['no request of a client arrives', [{ kind: 'drop', from: 'clients', to: 'nodes' }]],
  ])('is shown apart if %s', (_, faults) => {
    const downtime = figuresUnder(faults)?.downtime;
    expect(downtime?.ms).toBeLessThan(1000);
    expect(downtime?.excused.withoutMajorityMs).toBeGreaterThan(2500);
  });

  it('counts while a majority is left', () => {
    const downtime = figuresUnder([{ kind: 'kill', target: 'leader' }])?.downtime;
    expect(downtime?.ms).toBeGreaterThan(100);
    expect(downtime).toMatchObject({ fault: { id: 'f1' } });
    expect(downtime?.excused).toEqual({});
  });

  it('counts if messages are only slow', () => {
    const downtime = figuresUnder([{ kind: 'delay', from: 'nodes', to: 'nodes', latencyMs: 2500 }])?.downtime;
    expect(downtime?.ms).toBeGreaterThan(2500);
  });
});

describe('the operations that could not be sent', () => {
  it('are about those that the rate asks for during an outage', () => {
    const figures = figuresUnder([{ kind: 'pause', target: ['n1', 'n2', 'n3'] }]);
    // The rate asks for 180 in 3 s. Each client still sends one after each timeout.
    expect(figures?.unsentCount).toBeGreaterThan(140);
    expect(figures?.unsentCount).toBeLessThan(200);
  });

  it('are none if the system keeps up, or if Faultline holds the clients back', () => {
    expect(figuresUnder([])?.unsentCount).toBe(0);
    expect(figuresUnder([{ kind: 'pause-load', target: ['n1', 'n2', 'n3'] }])?.unsentCount).toBe(0);
  });

  it('are not counted without a rate', () => {
    expect(figuresUnder([], { ratePerSecond: 0, concurrency: 1 })).not.toHaveProperty('unsentCount');
  });
});
