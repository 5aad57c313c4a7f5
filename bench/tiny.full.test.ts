import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { expectFigures, otherRuns, root, runsWithClusters } from './test-tiny-runs.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-tiny-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('every script in bench has a tiny run', () => {
  const { scripts }: { scripts: Record<string, string> } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const names = Object.entries(scripts).flatMap(([name, command]) => (/ bench\/\S+\.(?:mjs|ts)/.test(command) ? [name] : []));
  expect(Object.keys({ ...runsWithClusters, ...otherRuns }).sort()).toEqual(names.sort());
});

it.each(Object.entries(otherRuns))('npm run %s', (name, run) => expectFigures(folder, name, run));
