import { describe, expect, it } from 'vitest';
import { WriteProbes, writeGoals } from './recovery.ts';

/** The goals of a store whose compare-and-swap met `mismatch` before the faults, and ends with these errors after them. */
function goalsAfter(errors: string[]) {
  const plan = { system: { nodes: ['n1'] }, workload: {}, load: {} } as never;
  const thread = {
    probeWrite: () => ({ f: 'cas' }),
    perform: (_operation: unknown, _node: string, completed: (completion: object) => void) =>
      completed({ type: 'fail', error: errors.shift() }),
  };
  const probes = new WriteProbes({
    plan,
    threads: [thread],
    activity: {
      writes: new Map([['cas', new Map([['n1', 10]])]]),
      controlWrites: new Map(),
      errorsBeforeFaults: new Map([['cas', new Set(['mismatch'])]]),
      lastFaultEndMs: 20,
    },
    clock: { now: () => 30 },
    errors: { mismatch: { definite: true }, 'read-only': { definite: true } },
    isOver: () => false,
  } as never);
  return new Promise<ReturnType<typeof writeGoals>>((resolve) =>
    probes.probe(['n1'], { ms: 1000 } as never, (probed) => resolve(writeGoals(probed, plan))),
  );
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
