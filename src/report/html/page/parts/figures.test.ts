import { expect, it } from 'vitest';
import type { FaultReport } from '../../../../core/index.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { explainOutcome } from '../../../words/index.ts';
import { describeFaultCount } from './figures.ts';

it('counts the same faults as the headline of a pass', () => {
  const kill: FaultReport = { id: 'f1', kind: 'kill', target: ['n1'], state: 'in-force' };
  const faults: FaultReport[] = [kill, { ...kill, id: 'f2' }, { ...kill, id: 'core-n1', ofCore: true }];
  const { verdict } = makeRun({ operationCount: 10, outcome: 'pass' });
  expect(explainOutcome({ ...verdict, faults }).headline).toMatch(/under 3 faults$/);
  expect(describeFaultCount({ ...verdict, faults })).toBe('3 faults took effect');
});

it('says that a fault failed, unless the run ended before it was due', () => {
  const neverBegun: FaultReport = { id: 'f1', kind: 'kill', target: [], state: 'missing' };
  const faults = [neverBegun, { ...neverBegun, id: 'f2', beganAtMs: 5 }];
  const { verdict } = makeRun({ operationCount: 10, outcome: 'inconclusive' });
  const { reason: _, ...whole } = verdict;
  expect(describeFaultCount({ ...whole, faults })).toBe('no fault took effect, 2 failed');
  expect(describeFaultCount({ ...whole, faults, reason: 'it was interrupted' })).toBe('no fault took effect, 1 failed');
});
