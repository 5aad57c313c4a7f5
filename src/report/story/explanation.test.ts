import { expect, it } from 'vitest';
import { collectReport } from '../data/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { sceneOf } from './explanation.ts';
import { openRun } from './run.ts';

it('marks where the picture of an order skips operations, with the state that they leave', () => {
  const run = openRun(collectReport(makeRun({ operationCount: 30, outcome: 'pass' })));
  const eventOf = (row: number): number => run.data.operations.invokeIndex[row] ?? 0;
  const order = Array.from({ length: 20 }, (_, row) => ({ invoke: eventOf(row), state: row }));
  const evidence = { order, orderOmitted: 100, stuck: eventOf(20) };
  const scene = sceneOf(run, { rule: 'not-linearizable', message: '', events: [eventOf(2)], evidence });
  expect(scene?.before).toBe(102);
  expect(scene?.rows.slice(0, 3).map(({ position, skipped }) => [position, skipped])).toEqual([
    [103, undefined],
    [112, { count: 8, state: '10' }],
    [113, undefined],
  ]);
});
