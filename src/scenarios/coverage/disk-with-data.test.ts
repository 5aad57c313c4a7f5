import { expect, it } from 'vitest';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';

function runWithDataAt(node: string) {
  return new ScriptedRun({
    faults: ['power-cut'],
    react: (step) => ({ effect: { hasData: 'target' in step && step.target?.includes(node) ? [node] : [] } }),
  });
}

it('cuts the power of one node after the other until a disk holds data', () => {
  const run = runWithDataAt('n2');
  expect(run.attempt('disk-with-data/power-cut/cluster')).toEqual(['power-cut n1 1000', 'power-cut n2 1000']);
  expect(run.goal('disk-with-data/power-cut')?.evidence).toMatch(/^f2/);
});

it('leaves a required goal open if all disks were empty', () => {
  const run = runWithDataAt('nowhere');
  expect(run.attempt('disk-with-data/power-cut/cluster')).toHaveLength(3);
  expect(run.goal('disk-with-data/power-cut')).toMatchObject({ required: true, lack: expect.any(String) });
});
