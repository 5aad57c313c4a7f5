import { expect, it } from 'vitest';
import { triggerRole, unroll } from '../../core/index.ts';
import { checkSchedule } from '../check-schedule.ts';
import { fiveKills, fiveNodes, nothingKept, raftSupport, wrappedKills } from '../test-support/requests.ts';
import { ambush } from './ambush.ts';
import { latestStartOf } from './steps.ts';
import type { SwarmRequest } from './swarm-request.ts';

it('lets messages start some faults, no later than they were due', () => {
  const plans = wrappedKills(ambush);
  for (const steps of plans) {
    checkSchedule(steps, fiveNodes);
    expect(steps.map((step) => latestStartOf(step, steps))).toEqual([2000, 4000, 6000, 8000, 10_000]);
  }
  const triggered = plans.flat().filter(({ when }) => 'event' in when);
  const targets = triggered.map((step) => 'target' in step && step.target);
  expect(new Set(targets)).toEqual(new Set(['one', triggerRole]));
});

it.each<[string, Partial<SwarmRequest>]>([
  ['the user chose the pace', { kept: { ...nothingKept, intervalMs: 2000 } }],
  ['messages cannot be read', { support: { ...raftSupport, messages: false } }],
])('changes nothing if %s', (_, changes) => {
  for (const steps of wrappedKills(ambush, changes)) expect(steps).toEqual(unroll(fiveKills()));
});
