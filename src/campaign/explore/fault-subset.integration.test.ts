import { expect, it } from 'vitest';
import { servedMs } from '../../nemesis/index.ts';
import { builtInSystems } from '../../run/plan/systems.ts';
import { flat } from '../../system/test-support/resolve.ts';
import { testEntry } from '../test-support/entry.ts';
import { drawPlan } from './draw-plan.ts';

it('adds a fault that lets a majority serve if the drawn faults leave it little time', () => {
  const { timing, faults: own = {} } = flat(builtInSystems.get('raft') ?? expect.fail());
  if (timing === undefined) throw new Error('raft has no timing');
  const tooShort = Array.from({ length: 250 }, (_, i) => i + 1).filter((seed) => {
    const { system, faults } = drawPlan(testEntry, seed, 'swarm').plan;
    return servedMs(faults, system.nodes.length, timing(system.config), own) < 2000;
  });
  // 53 seeds are too short. With any kind of fault added instead, 63 would be.
  expect(tooShort.length).toBeLessThan(58);
});
