/** The suite of `init` is a project's gate, so it must test what a default run tests. `bench detection` compares them on all bugs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
beforeAll(() => runCli(folder.path, 'init', 'store', '--only', 'suite'));
afterAll(() => folder.remove());

const runFaults = (...args: string[]) =>
  runCli(folder.path, 'run', 'store/faultline.yaml', '--grep', 'faults', '--world', 'simulated', '--seed', '1', ...args);

it('passes with correct nodes, and gives no advice about a module that the project lacks', async () => {
  expect(await runFaults()).toMatchObject({ code: 0, stdout: expect.not.stringContaining('durable') });
});

const simFaults = (file: string, seeds: string) =>
  runCli(folder.path, 'sim', `store/${file}`, '--grep', 'faults', '--jobs', '1', '--seeds', seeds);

// Seed 61 has no recovery to measure, and the load of seed 37 is too small for `minOk`.
it('keeps its limits in `sim`, and names those that do not fit a seed', async () => {
  const { code, stdout } = await simFaults('faultline.yaml', '1,37,61');
  expect({ code, stdout }).toMatchObject({ code: 0, stdout: expect.stringMatching(/(?: {2}✓ .* allowed\n){5}/) });
  expect(stdout.replaceAll(/\s+/g, ' ')).toContain('recovery in 2 seeds, min-ok in 1 seed');
});

it('keeps all its limits in each seed of `sim --explore random`', async () => {
  const result = await runCli(folder.path, 'sim', 'store/faultline.yaml', '--grep', 'faults', '--jobs', '1', '--explore', 'random');
  expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/(?: {2}✓ .* allowed\n){5}/) });
  expect(result.stdout).not.toContain('what the search drew');
});

it('fails a limit in `sim` that its own load misses, and says that `sim` ignores a limit of memory', async () => {
  const suite = readFileSync(join(folder.path, 'store/faultline.yaml'), 'utf8');
  const strict = suite.replace('minOk: 50', 'minOk: 5000').replace('limits: {', 'timeLimit: 3s\n  limits: { memoryMiB: 1,');
  writeFileSync(join(folder.path, 'store/strict.yaml'), strict);
  expect(await simFaults('strict.yaml', '1..2')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('✗ operations ok'),
    stderr: expect.stringContaining('sim ignores limits.memoryMiB,'),
  });
});

it('finds a bug that needs a failover scenario', async () => {
  const result = await runFaults('--bug', 'log-not-compared', '--stop-on-violation');
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('Leader completeness violated') });
});

// Seed 32 runs `change-in-partition`, which the whole run of seed 31 leaves out.
it('does not list a scenario as not tested if a later seed has triggered it', async () => {
  const args = ['sim', 'store/faultline.yaml', '--grep', 'faults', '--seeds', '31..32', '--reporter', 'json'];
  const { notTested } = JSON.parse((await runCli(folder.path, ...args)).stdout);
  expect(notTested).toContain('interrupted-compaction');
  expect(notTested).not.toContain('change-in-partition');
});

it('judges the further runs of a simulated budget like varied seeds', async () => {
  // Nearly every run shows the bug, so `--bail` ends the search.
  const search = ['--world', 'simulated', '--budget', '1h', '--bug', 'stale-read', '--bail', '2', '--time-limit', '5s'];
  const args = ['run', 'store/faultline.yaml', '--grep', 'faults', ...search, '--reporter', 'json'];
  const { runs }: CampaignSummary = JSON.parse((await runCli(folder.path, ...args)).stdout);
  expect(runs.slice(0, 2).map(({ figures }) => figures?.varied !== undefined)).toEqual([false, true]);
});
