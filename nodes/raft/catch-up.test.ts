import { describe, expect, it } from 'vitest';
import type { Plan, System } from '../../src/core/index.ts';
import { runPlan, simulatedPlan } from '../../src/run/test-support/simulated.ts';
import { flat, resolved } from '../../src/system/test-support/resolve.ts';

describe('a node that needs longer for a snapshot than the bound of convergence', () => {
  const plan: Plan = {
    ...simulatedPlan,
    system: { ...simulatedPlan.system, config: { ...simulatedPlan.system.config, snapshotEntries: 20, snapshotPartBytes: 1 } },
    workload: { ...simulatedPlan.workload, keyCount: 40, operationsPerRotation: 4 },
    load: { ...simulatedPlan.load, ratePerSecond: 600 },
    phases: { ...simulatedPlan.phases, coreMs: 0, convergenceMs: 1000 },
    faults: [{ id: 'away', kind: 'kill', target: ['n3'], when: { atMs: 100 }, forMs: 2800 }],
  };

  it('passes as slow, because its missing parts are a backlog', () => {
    const { outcome, results } = runPlan(plan).verdict;
    expect(outcome).toBe('pass');
    expect(Object.values(results['liveness']?.data ?? {})).toContain('slow');
  });

  it('would fail without that backlog', () => {
    const blind = (system: System): System => ({ ...system, backlog: () => 0 });
    const { results } = runPlan(plan, (expansion) => ({ ...expansion, system: resolved(blind(flat(expansion.system))) })).verdict;
    expect(results['liveness']?.findings[0]?.rule).toBe('no-convergence');
  });
});
