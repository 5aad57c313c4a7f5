/** `sim` with a module that ends its worker thread. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const built = new URL('../../../dist/nodes/raft/system.js', import.meta.url).href;

/** Runs three seeds of one node in one thread. There the module executes `atLoad` when it is loaded, and `atBoot` when the node starts. */
async function simulate(name: string, { atLoad = '', atBoot = '' }): Promise<CampaignSummary> {
  const lines = [
    "import { isMainThread } from 'node:worker_threads';",
    `import { raft } from '${built}';`,
    // `setImmediate` throws during a run, so it is saved before.
    'const later = setImmediate;',
    'let bootCount = 0;',
    `if (!isMainThread) { ${atLoad} }`,
    `const simulate = (launch) => { bootCount += 1; if (!isMainThread) { ${atBoot} } return raft.simulate(launch); };`,
    `export default { ...raft, name: '${name}', simulate };`,
  ];
  writeFileSync(join(folder.path, `${name}.mjs`), lines.join('\n'));
  const small = '--seeds 1..3 --jobs 1 --nodes 1 --workload kv --time-limit 1s --nemesis none --explore random --reporter json';
  const { stdout } = await runBuilt(folder.path, 'sim', '--system', `./${name}.mjs`, ...small.split(' '));
  return JSON.parse(stdout) as CampaignSummary;
}

it('breaks only the seed during which the thread ends', async () => {
  const { exitCode, error, runs } = await simulate('during', { atBoot: 'if (bootCount === 2) process.exit(3);' });
  expect(runs.map(({ outcome }) => outcome)).toEqual(['pass', 'broken', 'pass']);
  expect([exitCode, error?.code]).toEqual([255, 'uncaught']);
});

it('breaks no seed if the thread ends between two', async () => {
  const { exitCode, runs } = await simulate('between', { atBoot: 'later(() => process.exit(3));' });
  expect([exitCode, ...runs.map(({ outcome }) => outcome)]).toEqual([0, 'pass', 'pass', 'pass']);
});

it('fails if no thread can start', async () => {
  const { exitCode, error } = await simulate('never', { atLoad: 'process.exit(3);' });
  expect([exitCode, error?.code]).toEqual([255, 'workers-failed']);
});
