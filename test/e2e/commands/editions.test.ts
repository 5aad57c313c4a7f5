/** `edition` and `--edition` are accepted, and select nothing. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../src/api/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const cli = (...args: string[]) => runCli(folder.path, ...args);
const latestPlan = () => JSON.parse(readFileSync(join(folder.path, 'results/latest/plan.json'), 'utf8'));
const linesOnEditions = (text: string) => text.split('\n').filter((line) => line.includes('edition'));

const short = 'system: raft, workload: kv, nodes: 3, seeds: 1, timeLimit: 1s, rate: 30, nemesis: { scenarios: [deposed-leader] }';

function suite(...lines: string[]): string {
  const file = join(folder.path, 's.yaml');
  writeFileSync(file, ['name: s', ...lines].join('\n'));
  return file;
}

async function simulate(lines: readonly string[], ...options: readonly string[]) {
  const { code, stdout, stderr } = await cli('run', suite(...lines), '--world', 'simulated', ...options);
  expect(code, stdout + stderr).toBe(0);
  const { name: _, ...plan } = latestPlan();
  return { plan, said: linesOnEditions(stdout + stderr) };
}

const defaults = `defaults: { ${short} }`;
let usual: Awaited<ReturnType<typeof simulate>>;
beforeAll(async () => {
  usual = await simulate([defaults]);
});

it.each([
  [['edition: 2', defaults], [], undefined],
  [[defaults], ['--edition', '2'], undefined],
  [['edition: 1', defaults], [], /s\.yaml:2:10: edition: 1 selects nothing/],
  [[`defaults: { edition: 1, ${short} }`], [], /s\.yaml:2:22: defaults\.edition: 1 selects nothing/],
  [[defaults, 'entries: [{ edition: 1 }, { edition: 1 }]'], [], /entries\[0\]\.edition: 1 selects nothing/],
  [[defaults], ['--edition', '1'], /--edition 1 selects nothing/],
])('%j with %j gives the plan of a suite without an edition, and warns once of a 1', async (lines, options, warning) => {
  expect(usual.said).toEqual([]);
  expect(usual.plan.phases).toHaveProperty('majorityWaitMs');
  const said = warning === undefined ? [] : [expect.stringMatching(warning)];
  expect(await simulate(lines, ...options)).toEqual({ plan: usual.plan, said });
});

it.each(['0', '3', 'two'])('cannot be %s', async (value) => {
  expect(await cli('run', '--edition', value)).toMatchObject({ code: 254, stderr: expect.stringContaining('Expected 1 or 2') });
  const refusal = expect.stringMatching(/s\.yaml:2:10: edition: expected 1 or 2, got /);
  expect(await cli('run', suite(`edition: ${value}`, defaults))).toMatchObject({ code: 254, stderr: refusal });
});

it('is accepted by the API, and missing in the help', async () => {
  const { runs } = await run({ suite: suite(defaults), world: 'simulated', edition: 2, results: join(folder.path, 'api') });
  expect(runs).toMatchObject([{ outcome: 'pass' }]);
  expect(linesOnEditions((await cli('run', '--help')).stdout)).toEqual([]);
});
