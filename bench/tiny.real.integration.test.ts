import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, it } from 'vitest';
import { hasProgram } from '../nodes/test-programs.ts';
import { repeatStarvedRuns } from '../src/e2e/support/test-starvation.ts';
import { expectFigures, runsWithClusters } from './test-tiny-runs.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-tiny-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
repeatStarvedRuns(folder);

it.for(Object.entries(runsWithClusters))('npm run %s', async ([name, run], { skip }) => {
  skip(name === 'bench:images' && !hasProgram('busybox', ['true']));
  await expectFigures(folder, name, run);
});
