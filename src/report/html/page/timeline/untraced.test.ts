import { expect, it } from 'vitest';
import { collectReport } from '../../../data/index.ts';
import { hasRoles, openRun, type Run, readyMs } from '../../../story/run.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { describeCondition } from './moment.ts';

const base = makeRun({ operationCount: 200, outcome: 'pass' });
const conditionsAt = (run: Run, atMs: number) => [...new Set(run.data.nodes.map((node) => describeCondition(run, node, atMs)))];

it('nodes without observations are shown as up, without a role', () => {
  const run = openRun(collectReport({ ...base, trace: [], observations: [], monotonicStartMs: 0 }));
  const from = readyMs(run);
  if (from === undefined) return expect.fail();
  expect(hasRoles(run)).toBe(false);
  expect(conditionsAt(run, from + 1)).toEqual(['up']);
  expect(conditionsAt(run, from - 1)).toEqual(['not known to be up yet']);
});

it('nodes with observations are shown with their role', () => {
  const run = openRun(collectReport(base));
  expect(hasRoles(run)).toBe(true);
  expect(conditionsAt(run, run.data.endMs - 1)[0]).toMatch(/in term \d/);
});
