import { describe, expect, it } from 'vitest';
import type { Plan } from '../../src/core/index.ts';
import { extractClientScript } from '../../src/run/record/write-report.ts';
import { clientEventsIn, phasesOf, runPlan, simulatedPlan } from '../../src/run/test-support/simulated.ts';

describe('a run from a script', () => {
  const plan: Plan = {
    ...simulatedPlan,
    faults: [
      { id: 'f1', kind: 'kill', target: 'n1', when: { atMs: 500 }, forMs: 700 },
      { id: 'f2', kind: 'partition', shape: 'isolate', target: 'n2', when: { atMs: 1500 }, forMs: 800 },
    ],
  };
  const generated = runPlan(plan);
  const script = extractClientScript(generated.history, plan);
  const scripted = { ...plan, load: { ...plan.load, script } };

  it('repeats the run that the script was made from', () => {
    expect(script.length).toBeGreaterThan(50);
    expect(generated.verdict.ops.info + generated.verdict.ops.fail).toBeGreaterThan(0);
    const again = runPlan(scripted);
    expect(again.history).toEqual(generated.history);
    expect(extractClientScript(again.history, scripted)).toEqual(script);
  });

  it('performs the remaining operations when others are removed', () => {
    const some = script.filter((_, i) => i % 7 === 0);
    const { history, verdict } = runPlan({ ...scripted, load: { ...scripted.load, script: some } });
    expect(verdict.outcome).toBe('pass');
    const invoked = clientEventsIn(history, 'safety').filter(({ type }) => type === 'invoke');
    expect(invoked).toHaveLength(some.length);
  });

  it('has no final reads, and no note about them, if finalReadsMs is 0', () => {
    const { history, verdict } = runPlan({ ...scripted, phases: { ...plan.phases, finalReadsMs: 0 } });
    expect(phasesOf(history)).toEqual(['set-up', 'safety', 'core', 'heal', 'convergence', 'stop'].filter((name) => name !== 'core'));
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toBeUndefined();
  });
});
