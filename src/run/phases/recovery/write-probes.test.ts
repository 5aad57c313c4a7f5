import { describe, expect, it } from 'vitest';
import { toPromise } from '../../../core/index.ts';
import { Activity } from '../../goals/activity.ts';
import { writeGoals } from '../../goals/write-goals.ts';
import { kindOf } from '../../kinds/index.ts';
import { WriteProbes } from './write-probes.ts';

/** The goals of a store whose compare-and-swap met `mismatch` before the faults, and ends with these errors after them. */
async function goalsAfter(errors: string[]) {
  const plan = { system: { nodes: ['n1'] }, workload: {}, load: {} } as never;
  const thread = {
    probeWrite: () => ({ f: 'cas' }),
    perform: (_operation: unknown, _node: string, completed: (completion: object) => void) =>
      completed({ type: 'fail', error: errors.shift() }),
  };
  const activity = new Activity({ plan, errors: { mismatch: { definite: true }, 'read-only': { definite: true } } } as never);
  activity.writes.set('cas', new Map([['n1', 10]]));
  activity.errorsBeforeFaults.set('cas', new Set(['mismatch']));
  activity.lastFaultEndMs = 20;
  const probes = new WriteProbes({ plan, threads: [thread], activity, clock: { now: () => 30 }, rules: kindOf(plan).load.probes } as never);
  return writeGoals(await toPromise(probes.probe(['n1'], { ms: 1000 })), plan);
}

describe('a store that declines every write after the faults', () => {
  it('may show a write in another run if it gave its usual reasons', async () => {
    const [goal] = await goalsAfter(['mismatch', 'mismatch', 'mismatch']);
    expect(goal).toMatchObject({ required: true, lack: expect.stringContaining('none of 3') });
    expect(goal).not.toHaveProperty('isPerRun');
  });

  it('must show one in this run if a reason is new', async () => {
    expect(await goalsAfter(['mismatch', 'read-only', 'mismatch'])).toMatchObject([{ required: true, isPerRun: true }]);
  });
});
