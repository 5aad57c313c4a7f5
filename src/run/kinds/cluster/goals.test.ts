import { expect, it } from 'vitest';
import { describeUntested } from '../../../core/index.ts';
import { raftSmokePlan } from '../../test-support/plan.ts';
import { unseenLinkGoals } from './goals.ts';

it('names resets as not tested if the links of a cluster are not seen', () => {
  const { aims: _, ...plan } = { ...raftSmokePlan, faults: [] };
  expect(describeUntested(unseenLinkGoals({ ...plan, world: 'namespaces' }))).toBe('resets between nodes');
  expect(unseenLinkGoals({ ...plan, world: 'local' })).toEqual([]);
});
