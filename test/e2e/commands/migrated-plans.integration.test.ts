/** What a run of an earlier release's plan says about a fix. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const NO_FIX = 'proves no fix';
const results = fileURLToPath(new URL('../../releases/c864e25e/results', import.meta.url));

const folder = makeFolder();
afterAll(() => folder.remove());

const cli = (...args: string[]) => runCli(folder.path, ...args);
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

function storedPlan(name: string) {
  const run = readdirSync(join(results, name)).find((each) => /Z-\d+$/.test(each)) ?? expect.fail(name);
  return readJson(results, name, run, 'plan.json');
}

function write(name: string, content: object): string {
  writeFileSync(join(folder.path, name), JSON.stringify(content));
  return name;
}

const fixed = (plan: { system: object }) => write('fixed.json', { ...plan, system: { ...plan.system, variants: {} } });

it('says that a pass with scenarios proves no fix, until the plan has failed in this release', async () => {
  const plan = storedPlan('bug-stale-read');
  expect(await cli('run', fixed(plan))).toMatchObject({ code: 0, stdout: expect.stringContaining(NO_FIX) });
  expect(await cli('run', 'results/latest/plan.json')).toMatchObject({ code: 0, stdout: expect.stringContaining(NO_FIX) });

  expect(await cli('run', write('old.json', plan))).toMatchObject({ code: 1, stdout: expect.not.stringContaining(NO_FIX) });
  const renewed = readJson(folder.path, 'results/latest/plan.json');
  expect(await cli('run', fixed(renewed))).toMatchObject({ code: 0, stdout: expect.not.stringContaining(NO_FIX) });
});

it('says so among the other runs of a suite', async () => {
  const plans = [fixed(storedPlan('bug-stale-read')), write('steps.json', storedPlan('stored'))];
  const { code, stdout } = await cli('run', write('suite.yaml', { name: 'kept', plans }));
  expect([code, stdout.split(NO_FIX).length - 1], stdout).toEqual([0, 1]);
});

it('does not say so of fixed steps', async () => {
  const { code, stdout } = await cli('run', write('steps.json', storedPlan('stored')));
  expect([code, stdout.includes(NO_FIX)]).toEqual([0, false]);
});
