import { expect, it } from 'vitest';
import { sameStatus } from '../../system/index.ts';
import { describeValues } from './statuses.ts';

it('names the field in which replicas differ, although another node lacks all fields', () => {
  const replica = (count: number) => ({ first: 1, last: 9, format: 2, count });
  const bodies = new Map(Object.entries({ n1: replica(7), n2: replica(8), n3: {} }));
  expect(describeValues(bodies)).toMatch(/^count is 7 on n1, 8 on n2, absent on n3; /);
});

it('names the fields that `converged` compares, and not those that are meant to differ', () => {
  const status = (id: number) => ({ id, host: `h${id}`, pid: id, uptime: id, log: { path: `/${id}`, last: id * 10 }, sum: id });
  const bodies = new Map(Object.entries({ n1: status(1), n2: status(2) }));
  expect(describeValues(bodies, sameStatus('sum'))).toBe('sum is 1 on n1, 2 on n2');
  expect(describeValues(bodies, (all) => new Set([...all.values()].map((body) => Object(body).log.last)).size === 1)).toBe(
    'log.last is 10 on n1, 20 on n2',
  );
  const blanking = (all: ReadonlyMap<string, unknown>): boolean =>
    new Set([...all.values()].map((body) => JSON.stringify(Object.assign(Object(body), { id: 0, host: 0, pid: 0, uptime: 0, log: 0 }))))
      .size === 1;
  expect(describeValues(bodies, blanking)).toBe('sum is 1 on n1, 2 on n2');
  expect(describeValues(bodies, () => false)).toBe(describeValues(bodies));
});
