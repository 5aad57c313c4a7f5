import { describe, expect, it } from 'vitest';
import { withoutLoadLimits } from '../../campaign/shrink/plan-edits.ts';
import { type HistoryEvent, openGoals, type Plan } from '../../core/index.ts';
import { clientEventsIn, runPlan, simulatedPlan } from '../test-support/simulated.ts';

/** Its time limit is enough for about 30 operations. */
const slow: Plan = { ...simulatedPlan, load: { ...simulatedPlan.load, ratePerSecond: 10 } };
const withMinOk = (minOk: number): Plan => ({ ...slow, limits: { ...slow.limits, minOk } });
const okCount = (history: readonly HistoryEvent[]) => clientEventsIn(history, 'safety').filter(({ type }) => type === 'ok').length;

describe('limits.minOk', () => {
  it('lets the load go on until that many operations have succeeded', () => {
    const { verdict, history } = runPlan(withMinOk(100));
    expect(verdict.outcome).toBe('pass');
    expect(okCount(history)).toBeGreaterThanOrEqual(100);
    expect(okCount(history)).toBeLessThan(105);
  });

  it('changes nothing if the time limit is enough', () => {
    expect(runPlan(withMinOk(5)).history).toEqual(runPlan(slow).history);
  });

  it('makes the run inconclusive if another minute is not enough', () => {
    const { verdict } = runPlan(withMinOk(1000));
    expect(verdict.outcome).toBe('inconclusive');
    expect(openGoals(verdict.goals)).toMatchObject([{ test: 'size of the load' }]);
  });

  it('becomes a time limit with the same operations before a plan is shrunk', () => {
    const invocations = (history: readonly HistoryEvent[]) => clientEventsIn(history, 'safety').filter(({ type }) => type === 'invoke');
    const { plan, history } = runPlan(withMinOk(100));
    const timed = withoutLoadLimits(plan, history);
    expect(timed.limits).toEqual(slow.limits);
    expect(invocations(runPlan(timed).history)).toEqual(invocations(history));
  });
});
