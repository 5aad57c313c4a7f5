import { expect, test } from 'vitest';
import { simulatedPlan } from '../test-support/simulated.ts';
import { findReachedLimit, type Usage } from './run-limits.ts';

const MIB = 2 ** 20;
const roomy: Usage = {
  residentBytes: 200 * MIB,
  machineBytes: 8000 * MIB,
  heapBytes: 100 * MIB,
  heapLimitBytes: 4000 * MIB,
  folderBytes: 50 * MIB,
  freeDiskBytes: 9000 * MIB,
};
const plan = { ...simulatedPlan, phases: { ...simulatedPlan.phases, safetyMs: 600_000 } };

test.each([
  [{ freeDiskBytes: 100 * MIB }, 'the disk had only 100 MiB left'],
  [{ machineBytes: 256 * MIB }, "Faultline used 200 MiB of the machine's 256 MiB of memory"],
  [{ heapLimitBytes: 128 * MIB }, "Faultline used 100 MiB of Node's heap of 128 MiB, which --max-old-space-size in NODE_OPTIONS raises"],
])('a machine with %o ends a long load, but no short one, and none whose rest fits', (tight, reason) => {
  expect(findReachedLimit(plan, { ...roomy, ...tight }, 60_000)).toBe(reason);
  expect(findReachedLimit(plan, { ...roomy, ...tight }, 59_000)).toBeUndefined();
  expect(findReachedLimit(plan, { ...roomy, ...tight }, 500_000)).toBeUndefined();
  expect(findReachedLimit(plan, roomy, 60_000)).toBeUndefined();
});

test("a suite's limits apply from the start, and replace those of the machine", () => {
  const own = { ...plan, limits: { ...plan.limits, memoryBytes: 300 * MIB, diskBytes: 60 * MIB } };
  expect(findReachedLimit(own, { ...roomy, machineBytes: 256 * MIB, freeDiskBytes: MIB }, 60_000)).toBeUndefined();
  expect(findReachedLimit(own, { ...roomy, residentBytes: 300 * MIB }, 0)).toContain('limits.memoryMiB allows 300 MiB');
  expect(findReachedLimit(own, { ...roomy, folderBytes: 61 * MIB }, 0)).toContain('recorded 61 MiB, and limits.diskMiB allows 60 MiB');
});
