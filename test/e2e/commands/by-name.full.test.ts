/** Scenarios and shipped suites by their names, and the commands that repeat their runs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { simulate } from '../../../src/api/index.ts';
import type { RunSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const cli = (line: string) => runCli(folder.path, ...line.split(' '));

async function runsOf(line: string): Promise<RunSummary[]> {
  return JSON.parse((await cli(`${line} --reporter json`)).stdout).runs;
}

async function expectRepeatable(runs: readonly RunSummary[]): Promise<void> {
  for (const { reproduce, digest } of runs) expect(await runsOf(reproduce.replace('npx faultline ', ''))).toMatchObject([{ digest }]);
}

it('repeats the seeds of sim, whichever strategy they had', async () => {
  const runs = await runsOf('sim --seeds 5..6 --nodes 3 --rate 30 --time-limit 10s --jobs 1');
  expect(runs.map(({ reproduce }) => /--explore (\w+)/.exec(reproduce)?.[1])).toEqual(['swarm', 'deep']);
  await expectRepeatable(runs);
});

it('runs a list of scenarios from the API, and repeats each alone', async () => {
  const scenario = ['deposed-leader', 'lagging-candidate'];
  const { runs } = await simulate({ scenario, seed: 1, nodes: 3, rate: 30, timeLimit: 10, jobs: 1, results: join(folder.path, 'api') });
  expect(runs.map(({ plan }) => plan)).toEqual(scenario);
  await expectRepeatable(runs);
});

it('runs a shipped suite by its name, unless a file has that name', async () => {
  const command = 'run own --world simulated --seed 1 --time-limit 1s --nemesis none';
  expect((await cli('list suites')).stdout).toMatch(/^ {2}own +Three nodes/m);
  expect(await runsOf(command)).toMatchObject([{ plan: 'own', reproduce: expect.stringContaining('run own ') }]);
  writeFileSync(join(folder.path, 'own'), '{ name: mine, system: raft, workload: kv }');
  expect(await runsOf(command)).toMatchObject([{ plan: 'mine' }]);
});

it.each([
  ['run smoek', 'did you mean "smoke"?'],
  ['crash --system raft --scenario all', 'faultline run --scenario'],
  ['run smoke --scenario all --update-baseline', 'cannot be used with'],
])('refuses %s', async (line, message) => {
  expect(await cli(line)).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
});
