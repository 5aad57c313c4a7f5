/** One idea has one spelling in all commands. */
import type { Command } from 'commander';
import { afterAll, expect, it } from 'vitest';
import { createProgram } from '../../../src/cli/program.ts';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function commandNamed(name: string): Promise<Command> {
  const words = name.split(' ');
  const child = (parent: Command, word: string) => parent.commands.find((each) => each.name() === word) ?? expect.fail(word);
  return words.reduce(child, await createProgram(words));
}

it.each([
  ['replay', '--repeat 3', { repeat: 3 }],
  ['bugs run', '--repeat 3', { repeat: 3 }],
  ['bugs run', '--budget 90s', { budget: '90s' }],
  ['bugs run', '--seeds 1..40', { seeds: 40 }],
  ['merge', '--output all', { output: 'all' }],
  ['raft', '--reporter json', { reporter: 'json' }],
  ['raft', '--json', { json: true }],
])('%s takes %s', async (name, spelling, values) => {
  const command = await commandNamed(name);
  command.parseOptions(spelling.split(' '));
  expect(command.opts()).toMatchObject(values);
});

it.each(['bugs', 'list'])('%s takes --json for --reporter json', async (name) => {
  const { stdout } = await runCli(folder.path, name, '--json');
  expect(JSON.parse(stdout)).toEqual(JSON.parse((await runCli(folder.path, name, '--reporter', 'json')).stdout));
});

it.each([
  ['replay --times 3', "unknown option '--times'"],
  ['bugs run --trials 3', "unknown option '--trials'"],
  ['bugs run --seconds 90', "unknown option '--seconds'"],
  ['bugs run --seeds 40', 'a range from 1'],
  ['merge results --out all', "unknown option '--out'"],
  ['sim --jobs max', 'whole number'],
  ['sim --explore guided', 'random, swarm, pct'],
])('%s is bad usage', async (command, message) => {
  expect(await runCli(folder.path, ...command.split(' '))).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
});

it.each(['run', 'sim', 'crash', 'shrink', 'bugs run'])('%s takes --jobs auto and --budget', async (name) => {
  const command = await commandNamed(name);
  command.parseOptions(['--jobs', 'auto', '--budget', '2m']);
  expect(command.opts()).toMatchObject({ jobs: 'auto', budget: '2m' });
});

it('groups the help of run, and says that a system may be YAML', async () => {
  const help = (await commandNamed('run')).helpInformation();
  expect(help).toMatch(/What to test:\n {2}--system[^-]*YAML[\s\S]*\nLoad:\n[\s\S]*\nFaults:\n {2}--nemesis/);
});

it('simulates consecutive new seeds while the budget lasts', async () => {
  // The first ten run in the order of their cost.
  const { code, stdout } = await runCli(folder.path, 'sim', '--bug', 'stale-read', '--budget', '9m', '--bail', '12', '--reporter', 'json');
  const seeds = (JSON.parse(stdout) as CampaignSummary).runs.map(({ seed }) => seed);
  expect(code).toBe(1);
  expect(seeds.length).toBeGreaterThan(1);
  expect(seeds).toEqual(seeds.map((_, i) => (seeds[0] ?? 0) + i));
});

it('passes when the budget of a simulation is over', async () => {
  const quick = ['--explore', 'random', '--nemesis', 'none', '--time-limit', '1s'];
  const { code, stdout } = await runCli(folder.path, 'sim', ...quick, '--budget', '200ms');
  expect({ code, stdout }).toMatchObject({ code: 0, stdout: expect.stringContaining('Nothing wrong was found') });
});
