import type { Workload } from '../../core/index.ts';

/** Reads and writes of one key in turn. */
export const kvWorkload: Workload = {
  name: 'kv',
  description: 'for tests',
  about: { property: 'none', broken: 'nothing', cannotSee: 'everything', from: 'here' },
  model: 'kv',
  checkers: [],
  operations: { get: { weight: 1, readOnly: true }, put: { weight: 1, value: ({ ordinal }) => ordinal } },
  next: ({ ordinal }) => (ordinal % 2 === 0 ? 'get' : 'put'),
  key: () => 'k',
  keyCount: 1,
  operationsPerRotation: 1000,
};
