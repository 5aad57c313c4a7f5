/** A suite whose entries name three worlds. `src/cli/options/worlds.test.ts` has the plans, and the options that need no run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const cli = (...args: string[]) => runBuilt(folder.path, ...args);
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

writeFileSync(
  join(folder.path, 's.yaml'),
  `name: s
world: namespaces
defaults: { system: raft, nodes: 1, workload: kv, seeds: 1, timeLimit: 500ms, nemesis: none }
entries:
  - { name: virtual, world: simulated }
  - { name: apart }
  - { name: plain, world: local }
`,
);
const worlds = { 's-virtual': 'simulated', 's-apart': 'namespaces', 's-plain': 'local' };

describe.skipIf(canUseNamespaces() !== true)('a suite with three worlds', () => {
  it.each(['1', '2'])('runs each entry in its own, with --jobs %s', async (jobs) => {
    const { code, stdout, stderr } = await cli('run', 's.yaml', '--jobs', jobs, '--results', `jobs-${jobs}`, '--reporter', 'json');
    expect(code, stderr).toBe(0);
    const { runs }: CampaignSummary = JSON.parse(stdout);
    expect(Object.fromEntries(runs.map(({ plan, dir = '' }) => [plan, readJson(dir, 'plan.json').world]))).toEqual(worlds);
  });

  it('can be merged from shards, whose baseline has the world of each entry', async () => {
    for (const shard of ['1/2', '2/2']) expect(await cli('run', 's.yaml', '--shard', shard)).toMatchObject({ code: 0 });
    expect(await cli('merge', 'results')).toMatchObject({ code: 0, stdout: expect.stringContaining('found in 3 runs') });
    expect(await cli('baseline', 'baseline.json')).toMatchObject({ code: 0 });
    const entries: Record<string, { world: string }> = readJson(folder.path, 'baseline.json').entries;
    expect(Object.fromEntries(Object.entries(entries).map(([name, { world }]) => [name, world]))).toEqual(worlds);
  });

  it('has its simulated first entry tried on real processes by `doctor`', async () => {
    expect(await cli('doctor', 's.yaml')).toMatchObject({ code: 0, stdout: expect.stringContaining('Faultline can test it') });
  });
});
