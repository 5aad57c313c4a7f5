import { describe, expect, it } from 'vitest';
import type { NodeObservation } from '../../../../core/index.ts';
import { collectReport } from '../../../data/index.ts';
import { openRun } from '../../../story/run.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { describeMoment } from './facts.ts';

const base = makeRun({ operationCount: 10, outcome: 'pass' });

/** The facts at 200 ms, if n2 leads term 3 since 50 ms and n4 leads another term since 150 ms. */
function factsWith(epoch: number, role = 'leader', epochName = 'term'): string {
  const lead = (node: string, atMs: number, of: number): NodeObservation => ({ node, atMs, role, leads: true, epoch: of });
  const observations = [lead('n2', 50, 3), lead('n4', 150, epoch)];
  const data = collectReport({ ...base, plan: { ...base.plan, faults: [] }, history: [], trace: [], observations, epochName });
  return describeMoment(openRun(data), 200, undefined).join('\n');
}

describe('two leaders at one moment', () => {
  it('are described with the names that the system uses for leaders and epochs', () => {
    expect(factsWith(4, 'captain', 'era')).toContain(
      '2 nodes considered themselves the captain at that moment: n2 of era 3 (since 0.05 s) and n4 of era 4 (since 0.15 s). Only the highest era counts.',
    );
  });

  it('of two epochs are described as possible', () => {
    expect(factsWith(4)).toContain('n2 of term 3 (since 0.05 s) and n4 of term 4 (since 0.15 s). Only the highest term counts.');
  });

  it('without epochs are named in the order of their elections, and not accused', () => {
    const observations = [
      { node: 'n4', atMs: 50, role: 'leader', leads: true },
      { node: 'n2', atMs: 150, role: 'leader', leads: true },
    ];
    const run = openRun(collectReport({ ...base, history: [], trace: [], observations }));
    expect(describeMoment(run, 200, undefined)[0]).toMatch(/: n4 \(since 0.05 s\) and n2 \(since 0.15 s\)\.$/);
  });

  it('of one epoch are described as forbidden', () => {
    expect(factsWith(3)).toContain('Of one term there must never be two');
    expect(factsWith(3)).not.toContain('Only the highest term counts');
  });
});
