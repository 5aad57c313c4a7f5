import { expect, it } from 'vitest';
import { raftSupport, seeds, sequenceSteps } from '../test-support/requests.ts';
import { interruptedChange } from './interrupted-change.ts';

it('interrupts an action of the operator, or its undoing, at a message', () => {
  const interrupted = new Set<string | undefined>();
  for (const seed of seeds) {
    const [change, ...rest] = sequenceSteps(interruptedChange, seed);
    expect(Object.keys(raftSupport.faults)).toContain(change?.kind);
    expect(change?.when).toEqual({ atMs: 1000 });
    interrupted.add(rest.find(({ when }) => 'event' in when)?.when.after);
  }
  // The second step slows the node down when the change is undone.
  expect(interrupted).toEqual(new Set(['f1', 'f2']));
});
