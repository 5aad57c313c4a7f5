import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { localCapabilities } from '../../../src/cluster/local/index.ts';
import { type CampaignSummary, isFaultlinesKind, type Plan } from '../../../src/core/index.ts';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const planOf = (dir: string): Plan => JSON.parse(readFileSync(join(dir, 'plan.json'), 'utf8'));

it('a simulated violation can be replayed on real processes, with the number of failures', async () => {
  const search = 'sim --bug stale-read --seeds 1..50 --time-limit 2 --nodes 3 --jobs 1 --reporter json';
  const found = await runCli(folder.path, ...search.split(' '));
  const { dir = '', seed } = (JSON.parse(found.stdout) as CampaignSummary).runs.at(-1) ?? expect.fail(found.stderr);
  const { faults, core } = planOf(dir);

  const { code, stdout } = await runCli(folder.path, 'replay', dir, '--world', 'local', '--repeat', '1');
  // Real processes need not meet the same coincidence.
  expect(stdout).toMatch(/^fails [01] of 1 on real processes/);
  expect(code, stdout).toBe(stdout.startsWith('fails 1') ? 1 : 0);
  for (const { id, kind } of faults)
    if (isFaultlinesKind(kind) && localCapabilities().can(kind) !== true) expect(stdout).toContain(`${id} (`);
  expect(planOf(latestRun(folder.path))).toMatchObject({ world: 'local', seed, core });
  expect(await runCli(folder.path, 'replay', 'latest')).toMatchObject({ code: 254, stderr: expect.stringContaining('real processes') });
});
