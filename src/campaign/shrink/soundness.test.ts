import { describe, expect, it } from 'vitest';
import { defaultSimulation, type FaultStep, type JsonObject, type Plan } from '../../core/index.ts';
import { builtInSystems } from '../../run/plan/systems.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { smallPlan } from '../test-support/plans.ts';
import { isSound } from './soundness.ts';

const seen = { checker: 'linearizability', rule: 'not-linearizable', kind: 'not-linearizable' };
const stuck = { checker: 'liveness', rule: 'core-stuck', kind: 'core-stuck' };
const lose = (id: string, target: string | string[]): FaultStep => ({ id, kind: 'disk-loss', target, when: { atMs: 1 } });
const withNodes = (nodes: string[], ...faults: FaultStep[]): Plan => ({ ...smallPlan, system: { ...smallPlan.system, nodes }, faults });
const five = ['n1', 'n2', 'n3', 'n4', 'n5'];

describe('a reduced plan is sound', () => {
  it('if damaged disks are a minority', () => {
    const original = withNodes(five, lose('f1', ['n1']), lose('f2', ['n1']), lose('f3', 'one'));
    expect(isSound(original, original, seen)).toBe(true);
    expect(isSound(withNodes(five.slice(0, 3), lose('f1', ['n1']), lose('f2', ['n1'])), original, seen)).toBe(true);
    expect(isSound(withNodes(five.slice(0, 3), lose('f1', ['n1']), lose('f3', 'one')), original, seen)).toBe(false);
    expect(isSound(withNodes(['n1'], lose('f1', ['n1'])), original, seen)).toBe(false);
    expect(isSound(withNodes(['n1']), original, seen)).toBe(true);
  });

  it('if the original plan already damaged a majority', () => {
    const original = withNodes(five, lose('f1', 'majority'));
    expect(isSound(withNodes(['n1'], lose('f1', 'majority')), original, seen)).toBe(true);
  });

  it('if no more nodes lie than the system can bear, also in the majority phase', () => {
    const system = builtInSystems.get('pbft');
    const lie = { id: 'f1', kind: 'equivocation', target: ['n1'], when: { atMs: 1 } } as unknown as FaultStep;
    const original = withNodes(five, lie);
    expect(isSound(withNodes(five.slice(0, 4), lie), original, seen, system)).toBe(true);
    expect(isSound(withNodes(five.slice(0, 3), lie), original, seen, system)).toBe(false);
    expect(isSound(withNodes(five.slice(0, 3)), original, seen, system)).toBe(true);
    const inMajorityPhase = { stops: [{ node: 'n2', how: 'equivocation' }], cuts: [] };
    expect(isSound({ ...withNodes(five, lie), core: inMajorityPhase }, original, seen, system)).toBe(false);
  });

  it('if the system promises to survive its faults with its settings', () => {
    const withConfig = (leaseReads: boolean, ...faults: FaultStep[]): Plan => ({
      ...smallPlan,
      faults,
      system: { ...smallPlan.system, config: { leaseReads } },
    });
    const clock: FaultStep = { id: 'f1', kind: 'clock', target: ['n1'], offsetMs: 300, when: { atMs: 1 } };
    const system = resolved({ tolerates: (kind: string, { leaseReads }: JsonObject) => kind !== 'clock' || leaseReads !== true });
    expect(isSound(withConfig(true, clock), withConfig(false, clock), seen, system)).toBe(false);
    expect(isSound(withConfig(true), withConfig(false, clock), seen, system)).toBe(true);
    expect(isSound(withConfig(true, clock), withConfig(true, clock), seen, system)).toBe(true);
    expect(isSound(withConfig(true), withConfig(false), stuck, system)).toBe(false);
  });

  it('for a liveness failure only if its simulation is not slower', () => {
    const fast = { ...defaultSimulation, network: { ...defaultSimulation.network, meanLatencyMs: 0.7 } };
    const original: Plan = { ...smallPlan, simulation: fast };
    expect(isSound(smallPlan, original, stuck)).toBe(false);
    expect(isSound(smallPlan, original, seen)).toBe(true);
    expect(isSound(original, smallPlan, stuck)).toBe(true);
  });
});
