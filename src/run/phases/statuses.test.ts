import { expect, it } from 'vitest';
import { describeValues } from './statuses.ts';

it('names the field in which replicas differ, although another node lacks all fields', () => {
  const replica = (count: number) => ({ first: 1, last: 9, format: 2, count });
  const bodies = new Map(Object.entries({ n1: replica(7), n2: replica(8), n3: {} }));
  expect(describeValues(bodies)).toMatch(/^count is 7 on n1, 8 on n2, absent on n3; /);
});
