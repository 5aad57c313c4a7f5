import { describe, expect, it } from 'vitest';
import { isJsonObject, type Json, type Plan, type System } from '../../../core/index.ts';
import { flat, resolved } from '../../../system/test-support/resolve.ts';
import { runPlan, simulatedPlan } from '../../test-support/simulated.ts';
import { Backlog } from './backlog.ts';

describe('a backlog', () => {
  const renewals = (...bounds: (number | undefined)[][]) => {
    const backlog = new Backlog(resolved({ backlog: (bodies: Map<string, unknown>) => Number(bodies.get('n1')) }));
    return bounds.map((statuses) => {
      for (const status of statuses) backlog.note(new Map([['n1', status]]));
      return backlog.renewBound();
    });
  };

  it('renews the bound as long as it falls', () => expect(renewals([2, 5, 4], [3], [3])).toEqual([true, true, false]));
  it('does not renew it by rising and falling again', () => expect(renewals([5, 4], [9, 4])).toEqual([true, false]));
  it('is not lowered by a missing status', () => expect(renewals([5, undefined])).toEqual([false]));
});

describe.each([
  ['the majority phase', { core: { stops: [], cuts: [] } }, 'core-stuck'],
  ['convergence', { phases: { ...simulatedPlan.phases, coreMs: 0 } }, 'no-convergence'],
])('%s of a system with work left', (_name, more: Partial<Plan>, rule) => {
  /** Once clients have written, the nodes agree only after 200 polls, which take longer than the bound. */
  const run = (backlogOf: (pollsLeft: number) => number) => {
    let pollsLeft = 200;
    const hasData = (bodies: ReadonlyMap<string, Json>) => [...bodies.values()].some((body) => isJsonObject(body) && body['keys'] !== 0);
    const busy = (system: System): System => ({
      ...system,
      converged: (bodies) => (pollsLeft === 0 || !hasData(bodies)) && system.converged(bodies),
      backlog(bodies) {
        if (hasData(bodies)) pollsLeft = Math.max(0, pollsLeft - 1);
        return backlogOf(pollsLeft);
      },
    });
    return runPlan({ ...simulatedPlan, ...more }, (expansion) => ({ ...expansion, system: resolved(busy(flat(expansion.system))) }))
      .verdict;
  };

  it('passes as slow if the backlog falls', () => {
    const { outcome, results } = run((left) => left);
    expect(outcome).toBe('pass');
    expect(Object.values(results['liveness']?.data ?? {})).toContain('slow');
  });

  it('fails if the backlog stops falling', () => {
    const { outcome, results } = run((left) => Math.max(left, 190));
    expect([outcome, results['liveness']?.findings[0]?.rule]).toEqual(['violation', rule]);
  });
});
