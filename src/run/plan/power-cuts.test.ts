import { describe, expect, it } from 'vitest';
import { type FaultStep, type Plan, possibleFaults } from '../../core/index.ts';
import { aimsOf, type WrittenAims } from '../test-support/aims.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import { systemOf } from './expand.ts';
import { namesPowerCuts, needsPrivateMounts, withoutPowerCuts } from './power-cuts.ts';
import { builtInSystems } from './systems.ts';

const cut: FaultStep = { id: 'f1', kind: 'power-cut', target: 'one', when: { atMs: 100 }, forMs: 50 };

function planWith(aims: WrittenAims, faults: FaultStep[] = []): Plan {
  return { ...raftSmokePlan, faults, aims: aimsOf({ randomFaults: ['kill'], ...aims }) };
}

describe('the power cuts of a plan', () => {
  it('are named by its steps and its random faults, but not by the faults of its scenarios', () => {
    expect(namesPowerCuts(planWith({}, [cut]))).toBe(true);
    expect(namesPowerCuts(planWith({ randomFaults: ['power-cut-majority'] }))).toBe(true);
    expect(namesPowerCuts(planWith({ scenarioFaults: ['power-cut-all'] }))).toBe(false);
  });

  it('can all be taken out, and steps keep their ids', () => {
    const plain = withoutPowerCuts(planWith({ randomFaults: ['pause', 'power-cut'], scenarioFaults: ['hold', 'power-cut-all'] }, [cut]));
    expect(possibleFaults(plain).map(({ kind }) => kind)).toEqual(['kill', 'pause', 'hold']);
    expect(plain.faults).toEqual([{ ...cut, kind: 'kill' }]);
  });

  it('need no FUSE disks if the runtime notes what is durable', () => {
    expect(needsPrivateMounts({ plan: planWith({}, [cut]), system: systemOf(builtInSystems, raftSmokePlan.system) })).toBe(false);
  });
});
