import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { verdictText } from '../../test/e2e/support/runs-folder.ts';
import { compareRuns } from './compare-runs.ts';
import { diffPage } from './page/diff.tsx';
import { renderPage } from './page/layout.tsx';
import { RunIndex } from './runs/run-index.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline-compare-'));
afterAll(() => rmSync(root, { recursive: true }));

const wrong = (key: string, kind?: string, message = 'No order explains it.') => ({
  rule: 'not-linearizable',
  key,
  message,
  ...(kind === undefined ? {} : { evidence: { anomaly: { kind } } }),
});

beforeAll(() => {
  const store = (seed: number, findings: readonly object[]): void => {
    const dir = join(root, 'smoke', `20261121T06370${seed}.000Z-${seed}`);
    mkdirSync(dir, { recursive: true });
    writeFileSync(join(dir, 'plan.json'), '{}');
    const results = { linearizability: { verdict: 'invalid', findings } };
    writeFileSync(join(dir, 'verdict.json'), verdictText({ outcome: 'violation', results }));
  };
  store(1, [wrong('k1', 'stale-read'), wrong('k2', 'stale-read'), wrong('k3')]);
  store(2, [wrong('k1', 'missed-write'), wrong('k4', 'stale-read'), wrong('k1', 'stale-read')]);
});

it('treats findings with the same rule and key as equal, even if their kinds differ', async () => {
  const index = new RunIndex(root);
  await index.refresh();
  const [after, before] = index.listing.runs;
  if (before === undefined || after === undefined) return expect.fail();
  const comparison = compareRuns(before, after);
  expect(comparison.findings.both.map(({ key }) => key)).toEqual(['k1', 'k1']);
  expect(comparison.findings.before.map(({ key }) => key)).toEqual(['k2', 'k3']);
  expect(comparison.findings.after.map(({ key }) => key)).toEqual(['k4']);
  const page = renderPage(diffPage(comparison));
  expect(page).toContain('Stale read: a read of k1 saw an old value</b> × 2');
  expect(page).toContain('Stale read: a read of k4 saw an old value');
});
