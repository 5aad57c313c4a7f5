import { expect, it } from 'vitest';
import type { CpuUse, RunVerdict } from '../core/index.ts';
import { jobsThatFit, whyRepeatAlone } from './shared-machine.ts';

const GIB = 2 ** 30;

it.each([
  ['doubles on an idle machine', 4, 0, 8 * GIB, 8],
  ['adds a third run to two that use two thirds of the CPU', 2, 0.67, 8 * GIB, 3],
  ['keeps runs that nearly fill the CPU', 3, 0.9, 8 * GIB, 3],
  ['removes one run from a full CPU', 3, 1, 8 * GIB, 2],
  ['removes one run if memory is short', 3, 0.1, GIB / 2, 2],
  ['always keeps one run', 1, 1, 0, 1],
])('--jobs auto %s', (_, count, busy, freeBytes, fitting) => {
  expect(jobsThatFit(count, count, busy, freeBytes)).toBe(fitting);
});

it('--jobs auto takes a run that is still starting for neither room nor a reason to remove two', () => {
  expect([jobsThatFit(4, 1, 0.1, 8 * GIB), jobsThatFit(3, 2, 1, 8 * GIB)]).toEqual([2, 2]);
});

it('repeats a run alone if others took most of the CPU, or some of it and a limit is missed', () => {
  const runWith = (cpu?: CpuUse) => ({ figures: { cpu, lag: { ms: 0 } } }) as RunVerdict;
  const overloaded = runWith({ others: 0.7, waiting: null });
  expect(whyRepeatAlone(overloaded, false)).toBe('other programs used 70 % of the CPU');
  const busy = runWith({ others: 0.3, waiting: 0.3 });
  expect(whyRepeatAlone(busy, false)).toBeUndefined();
  expect(whyRepeatAlone(busy, true)).toContain('30 %');
  expect(whyRepeatAlone(runWith(), true)).toBeUndefined();
});
