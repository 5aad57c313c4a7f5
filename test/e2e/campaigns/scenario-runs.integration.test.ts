import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, RunSummary } from '../../../src/core/index.ts';
import { makeFolder } from '../../support/resources.ts';
import { runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const simulated = ['--world', 'simulated', '--nodes', '3', '--seed', '1'];
const cli = (...args: string[]) => runCli(folder.path, ...args);

it('replays the run of a single scenario event by event', async () => {
  const { stderr } = await cli('run', '--scenario', 'deposed-leader', '--time-limit', '3s', ...simulated);
  expect(stderr).toContain('workload kv, scenario deposed-leader');
  const { code, stdout } = await cli('replay', 'results/latest');
  expect(stdout).not.toContain('differs');
  expect(code, stdout).toBe(0);
});

it('is inconclusive if every scenario was skipped, but leaves that to `merge` in a shard', async () => {
  // The simulated links of this system have no connections to break.
  const skipped = ['run', '--scenario', 'all', '--grep', 'broken-link', '--time-limit', '1s', '--world', 'simulated', '--seeds', '1..2'];
  const undecided = { code: 2, stdout: expect.stringMatching(/^- broken-link seed 2 .*INCONCLUSIVE .* every scenario was skipped/ms) };
  expect(await cli(...skipped)).toMatchObject(undecided);
  for (const shard of ['1/2', '2/2'])
    expect(await cli(...skipped, '--shard', shard, '--results', 'shards')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('SKIPPED'),
    });
  expect(await cli('merge', 'shards')).toMatchObject(undecided);
});

async function summaryOf(...args: string[]): Promise<CampaignSummary> {
  return JSON.parse((await cli('run', ...args, '--reporter', 'json')).stdout);
}

describe('simulated scenarios with --jobs', () => {
  const options = [...simulated, '--time-limit', '1s'];
  const contentOf = ({ dir = '', ...run }: RunSummary) => ({
    // These commands name the folder.
    run: { ...run, nextSteps: undefined },
    files: readdirSync(dir).toSorted(),
    history: readFileSync(join(dir, 'history.jsonl'), 'utf8'),
  });

  it('have the results and files of one job', async () => {
    const scenarios = ['--scenario', 'deposed-leader,fresh-commit,slow-catch-up', ...options];
    const one = await summaryOf(...scenarios, '--results', 'one');
    const two = await summaryOf(...scenarios, '--results', 'two', '--jobs', '2');
    expect(two).toMatchObject({ outcome: 'pass', runs: { length: 3 } });
    expect(two.runs.map(contentOf)).toEqual(one.runs.map(contentOf));
  });

  it('leave no later run than the one at which --bail ends the campaign', async () => {
    const scenarios = ['--scenario', 'deposed-leader,full-speed,slow-catch-up', '--bug', 'leader-read-unconfirmed', ...options];
    const summary = await summaryOf(...scenarios, '--results', 'bailed', '--jobs', '3', '--bail');
    expect(summary).toMatchObject({ exitCode: 1, runs: [{ plan: 'deposed-leader', outcome: 'violation' }] });
    expect(readdirSync(join(folder.path, 'bailed')).toSorted()).toEqual([expect.stringMatching(/-scenarios$/), 'deposed-leader', 'latest']);
  });
});

describe('a scenario that is known to be skipped', () => {
  // With a rate of the user, there is no phase at full speed.
  const skipped = ['--scenario', 'all', '--grep', 'full-speed', '--rate', '50', '--nodes', '3', '--seed', '1'];

  it.each(['local', 'simulated'])('starts no cluster in the world %s, and its run can be checked again', async (world) => {
    const { exitCode, runs } = await summaryOf(...skipped, '--world', world);
    const [{ dir = '', checkers, scenarios } = expect.fail()] = runs;
    expect(exitCode).toBe(2);
    expect(scenarios).toMatchObject([{ state: 'unavailable', advice: expect.stringContaining('give no `rate`') }]);
    expect(checkers).toEqual({});
    expect(readFileSync(join(dir, 'history.jsonl'), 'utf8')).toBe('');
    expect(readdirSync(join(dir, 'logs'))).toEqual([]);
    expect(await cli('check', dir)).toMatchObject({ code: 0, stdout: expect.stringContaining('SKIPPED') });
  });

  it('can be replayed', async () => {
    await cli('run', ...skipped, '--world', 'simulated');
    const { code, stdout } = await cli('replay', 'results/latest');
    expect(stdout).not.toContain('differs');
    expect(code, stdout).toBe(0);
  });

  it('has its cluster if it is named, with the same result', async () => {
    const [without] = (await summaryOf(...skipped, '--world', 'simulated')).runs;
    const [withCluster] = (await summaryOf(...skipped.with(1, 'full-speed'), '--world', 'simulated')).runs;
    expect(withCluster?.ops.ok).toBeGreaterThan(0);
    expect(withCluster?.scenarios).toEqual(without?.scenarios);
  });
});
