/** The commands at the end of a violation are run as they are printed, wherever the run came from. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { CampaignSummary, Plan } from '../../../src/core/index.ts';
import { GoalSystems } from '../goals/support/systems.ts';
import { type CliResult, runCli } from '../support/cli.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());
const cli = (...args: string[]) => runCli(systems.folder, ...args);
const read = (file: string): string => readFileSync(join(systems.folder, file), 'utf8');
const latestPlan = (): Plan => JSON.parse(read('results/latest/plan.json'));

const system = systems.withLonelyReplica();
const known = '{ checker: crashes, reason: "no part of this test" }';
const options = ['--system', system, '--nodes', '3', '--time-limit', '2s', '--rate', '20', '--nemesis', 'partition-isolate'];
const checks = ['--checkers', 'linearizability', '--known', known];
const simulated = ['--world', 'simulated', '--seed', '1'];

function commandIn({ stdout, stderr }: CliResult, label: string): string {
  const [, command] = new RegExp(`^ {2}${label} +npx faultline (.+)$`, 'm').exec(stdout) ?? [];
  if (command === undefined) throw new Error(`expected the command "${label}" in\n${stdout}${stderr}`);
  return command;
}

function paste(command: string, ...more: string[]): Promise<CliResult> {
  const words = (command.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^'|'$/g, ''));
  return cli(...words, ...more);
}

/** Runs the printed command, which must find the bug in one run of the same system, with the same checks. Returns the command. */
async function expectFoundAlone(violation: CliResult): Promise<string> {
  const before: Plan = JSON.parse(read(join(commandIn(violation, 'shrink').slice('shrink '.length), 'plan.json')));
  const command = commandIn(violation, 'run alone');
  const alone = await paste(command);
  expect(alone.code, alone.stdout + alone.stderr).toBe(1);
  expect(alone.stdout).not.toMatch(/run alone|of \d+ runs/);
  const { system, workload, checkers, world } = before;
  expect(latestPlan()).toMatchObject({ system, workload, checkers, world, aims: { turns: [{ name: 'lonely' }] } });
  expect(latestPlan().known).toEqual(before.known);
  return command;
}

it('runs the scenario of a run from options, and then that of its plan, and shrinks', async () => {
  const reporters = ['--reporter', 'text,json=a.json,junit=a.xml,markdown=a.md,github=a.txt'];
  const run = await cli('run', ...options, ...checks, ...simulated, '--explore', 'random', ...reporters);
  expect(run.stdout).toMatch(/in the scenario lonely at n2\n +One replica is alone for long\.\n/);
  const { runs }: CampaignSummary = JSON.parse(read('a.json'));
  const { scenario = 'none', shrink = 'none', dir = '' } = runs[0]?.nextSteps ?? {};
  expect(run.stdout.endsWith(`  run alone   ${scenario}\n  shrink      ${shrink}\n`)).toBe(true);
  for (const file of ['a.xml', 'a.md', 'a.txt']) expect(read(file)).toMatch(/--scenario lonely.*npx faultline shrink results\//s);

  expect(await expectFoundAlone(run)).not.toContain('plan.json');
  expect(await expectFoundAlone(await cli('run', join(dir, 'plan.json')))).toContain('plan.json');
  expect(commandIn(await cli('check', dir), 'run alone')).toBe(commandIn(run, 'run alone'));
  expect(await paste(commandIn(run, 'shrink'), '--budget', '1s')).toMatchObject({ code: 0 });
});

function writeSuite(...entries: object[]): void {
  const common = {
    system,
    workload: 'register',
    nodes: 3,
    timeLimit: '2s',
    rate: 20,
    nemesis: { faults: ['partition-isolate'] },
    seeds: [1],
  };
  writeFileSync(join(systems.folder, 'suite.yaml'), JSON.stringify({ name: 'suite', defaults: common, entries }));
}

it.each([
  ['one entry among others', [{ name: 'a' }, { name: 'b' }], "--grep '^suite-a-'"],
  ['an entry whose name begins that of another', [{ name: 'a' }, { name: 'a-b' }], 'plan.json'],
  ['a control that found something else', [{ name: 'a', expect: { violation: 'crashes' } }, { name: 'b' }], 'plan.json'],
])('runs the scenario of %s', async (_, entries, expected) => {
  writeSuite(...entries);
  const run = await cli('run', 'suite.yaml', '--world', 'simulated', '--explore', 'random', '--grep', '^suite-a seed');
  expect(await expectFoundAlone(run)).toContain(expected);
});

it('runs the scenario of a seed of `sim` on the cluster that was drawn, also after its results have moved', async () => {
  const search = await cli('sim', '--system', system, '--seeds', '1..20', '--jobs', '1', '--shard', '1/1', '--results', 'there');
  expect(await expectFoundAlone(search)).toContain('run there/');
  cpSync(join(systems.folder, 'there'), join(systems.folder, 'here'), { recursive: true });
  rmSync(join(systems.folder, 'there'), { recursive: true });
  expect(await expectFoundAlone(await cli('merge', 'here'))).toContain('run here/');
});

it('refuses a scenario for a plan with fixed faults', async () => {
  await cli('run', '--nemesis', 'none', '--time-limit', '200ms', ...simulated);
  const { code, stderr } = await cli('run', 'results/latest/plan.json', '--scenario', 'deposed-leader');
  expect(code).toBe(254);
  expect(stderr).toContain('expected the plan of a run that had scenarios');
});

it('says that a pass has missed the planted bug', async () => {
  const calm = ['--nemesis', 'none', '--time-limit', '200ms', '--nodes', '3', '--explore', 'random', '--seed', '1'];
  const hint = 'the planted bug log-not-compared was not found';
  expect((await cli('run', '--world', 'simulated', '--bug', 'log-not-compared', ...calm)).stdout).toContain(hint);
  expect((await cli('sim', '--jobs', '1', '--bug', 'log-not-compared', ...calm)).stdout).toContain(hint);
  expect((await cli('run', '--world', 'simulated', ...calm)).stdout).not.toContain('planted');
});

it('repeats a failover scenario for longer than its default, also from a plan', async () => {
  const run = await cli('run', '--bug', 'half-is-enough', '--checkers', 'linearizability', '--world', 'simulated', '--seed', '8');
  expect(commandIn(run, 'run alone')).toMatch(/--seed 8 --scenario deposed-leader --time-limit 40s$/);
  const alone = await cli('run', 'results/latest/plan.json', '--scenario', 'deposed-leader', '--time-limit', '3s');
  expect(commandIn(alone, 'again')).toMatch(/plan\.json --scenario deposed-leader --time-limit 3s$/);
  expect(latestPlan().phases.safetyMs).toBe(3000);
});
