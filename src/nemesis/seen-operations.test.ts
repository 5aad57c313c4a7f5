import { expect, it } from 'vitest';
import type { OperationClass } from '../core/index.ts';
import { drawClass } from './seen-operations.ts';

it('prefers rare classes, and never draws one that has not recurred', () => {
  const classes: OperationClass[] = [
    { call: 'write', file: 'wal', count: 900 },
    { call: 'rename', file: 'meta', count: 9 },
    { call: 'create', file: 'lock', count: 1 },
  ];
  const drawn = Array.from({ length: 1100 }, (_, seed) => drawClass(classes, seed, 'f1')?.call);
  const writeCount = drawn.filter((call) => call === 'write').length;
  expect(new Set(drawn)).toEqual(new Set(['write', 'rename']));
  expect(Math.abs(writeCount - 100)).toBeLessThan(40);
  expect(drawClass(classes.slice(2), 1, 'f1')).toBeUndefined();
});
