import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { benchmarks } from './benchmarks.ts';
import { expectFigures, otherRuns, root, runsWithClusters } from './test-support/tiny-runs.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-tiny-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('every script in bench has a tiny run', () => {
  const { scripts }: { scripts: Record<string, string> } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const names = Object.entries(scripts).flatMap(([name, command]) => (/ bench\/\S+\.(?:mjs|ts)/.test(command) ? [name] : []));
  const expected = [...names.filter((name) => name !== 'bench'), ...Object.keys(benchmarks)];
  expect(Object.keys({ ...runsWithClusters, ...otherRuns }).sort()).toEqual(expected.sort());
});

it.each(Object.entries(otherRuns))('%s prints its figures', (name, run) => expectFigures(folder, name, run));
