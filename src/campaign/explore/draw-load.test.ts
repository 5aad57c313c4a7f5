import { expect, it } from 'vitest';
import { builtInSystems } from '../../registry/index.ts';
import { drawOther } from './draw-load.ts';

const raft = builtInSystems.get('raft') ?? expect.unreachable();

it.each([
  ['linearizable', ['counter', 'fenced-lock', 'kv', 'lock', 'queue', 'register', 'set', 'txn']],
  ['session', ['kv', 'register']],
])('a search with %s reads draws only the workloads that can be checked at their level', (readMode, expected) => {
  const drawn = new Set(Array.from({ length: 1000 }, (_, seed) => drawOther(seed, 'kv', raft, { ...raft.config, readMode })));
  expect([...drawn].sort()).toEqual(expected);
});
