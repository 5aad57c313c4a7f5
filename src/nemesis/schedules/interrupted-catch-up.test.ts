import { expect, it } from 'vitest';
import { checkSchedule } from '../check-schedule.ts';
import { fiveNodes, seeds, sequenceSteps } from '../test-support/requests.ts';
import { interruptedCatchUp } from './interrupted-catch-up.ts';

it('slows a node down when it returns, and starts a fault at one of its messages', () => {
  for (const seed of seeds) {
    const steps = sequenceSteps(interruptedCatchUp, seed);
    checkSchedule(steps, fiveNodes);
    const [absence, slow, loss] = steps;
    expect(['delay', 'slow-disk']).toContain(slow?.kind);
    expect(slow?.when).toEqual({ after: 'f1', atMs: absence?.forMs });
    expect(loss?.when).toMatchObject({ event: 'frame', match: { from: '@f1' }, after: 'f2' });
  }
});
