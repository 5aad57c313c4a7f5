import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../../src/test-resources.ts';
import { runCli } from '../support/test-cli.ts';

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
