import { describe, expect, it } from 'vitest';
import { withProofOfHosts } from './host-partition.ts';

/** The state of a partition of n1, whose steps of 100 ms have these nodes down. */
function stateAfter(downInSteps: readonly string[], seen: 'idle' | 'in-force' = 'idle') {
  let [down = ''] = downInSteps;
  const timers: (() => void)[] = [];
  const context = {
    nodes: ['n1', 'n2', 'n3'],
    cluster: { state: (node: string) => (down.includes(node) ? ('down' as const) : ('up' as const)) },
    clock: { timer: (_: number, run: () => void) => timers.push(run) as never },
  };
  const plain = { begin: (done: () => void) => done(), end: (done: () => void) => done(), proof: () => ({ state: seen, effect: {} }) };
  const links = ['n2', 'n3'].map((from) => ({ from, to: 'n1' }));
  const fault = withProofOfHosts(plain, links, context);
  fault.begin(() => {});
  for (down of downInSteps.slice(1)) timers.shift()?.();
  fault.end(() => {});
  return fault.proof().state;
}

describe('a partition that has stopped no packet', () => {
  it('is merged if each link had an end that was down, or only just back', () => {
    expect(stateAfter(['n1', 'n1'])).toBe('merged');
    expect(stateAfter(['n2 n3', 'n1', '', ''])).toBe('merged');
  });

  it('is idle if a link had both ends at its beginning, or for a second', () => {
    expect(stateAfter(['n2', 'n2 n3'])).toBe('idle');
    expect(stateAfter(['n1', ...Array(10).fill('')])).toBe('idle');
  });
});

it('keeps the proof of a partition that has stopped one', () => {
  expect(stateAfter(['n1'], 'in-force')).toBe('in-force');
});
