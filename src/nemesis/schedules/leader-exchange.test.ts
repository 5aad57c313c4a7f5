import { expect, it } from 'vitest';
import { checkSchedule } from '../check-schedule.ts';
import { fiveNodes, seeds, sequenceSteps } from '../test-support/requests.ts';
import { leaderExchange } from './leader-exchange.ts';
import { stepStartMs } from './steps.ts';

it('takes the leader away at the instant at which a partitioned node returns', () => {
  for (const seed of seeds) {
    const steps = sequenceSteps(leaderExchange, seed);
    checkSchedule(steps, fiveNodes);
    const ofNodes = steps.filter((step) => !('from' in step && step.from === 'clients'));
    const [absence = expect.fail(), loss = expect.fail(), ...restarts] = ofNodes;
    expect(absence.kind).toBe('partition');
    expect('from' in loss ? loss.from : loss.target).toBe('leader');
    const returnsAtMs = stepStartMs(absence) + (absence.forMs ?? 0);
    for (const step of [loss, ...restarts]) expect(step.when).toEqual({ atMs: returnsAtMs });
  }
});
