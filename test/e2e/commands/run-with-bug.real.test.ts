import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LEAK } from '../../support/wait.ts';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

describe('a run with a planted bug', () => {
  it('is a violation with stale reads, also when it is checked again', async () => {
    // The trace shows each read that a leader has not confirmed, and the first of them ends the load.
    const found = await runCli(folder.path, 'run', '--bug', 'stale-read', '--seed', '1', '--time-limit', '2m', '--stop-on-violation');
    expect(found.code).toBe(1);
    expect(found.stdout).toContain('VIOLATION');
    expect(found.stdout).toMatch(/is not linearizable|without a leader|read/);
    expect((await runCli(folder.path, 'check', 'results/latest')).code).toBe(1);
    expect(existsSync(join(latestRun(folder.path), 'work')), LEAK).toBe(false);
  });
});
