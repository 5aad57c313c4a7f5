import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, it } from 'vitest';
import { repeatStarvedRuns } from '../src/e2e/support/test-starvation.ts';
import { expectFigures, runsWithClusters } from './test-tiny-runs.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-tiny-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
repeatStarvedRuns(folder);

it.each(Object.entries(runsWithClusters))('npm run %s', (name, run) => expectFigures(folder, name, run));
