import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { subjectWithoutPlans } from '../../../src/cli/options/subject.ts';
import { systemOf } from '../../../src/run/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';
import { turnOnBaseline, turnOnStatus } from '../support/init.ts';
import { makeProject } from '../support/own-project.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it.each(['my app', "it's $HOME & more", '-dash', join(folder.path, 'absolute')])(
  'prints commands that a shell can run for %s',
  async (name) => {
    for (const [i, flags] of [[], ['--own', '--speaks', 'http'], ['--own', '--speaks', 'command']].entries()) {
      const { stdout } = await runCli(folder.path, 'init', ...flags, '--', `${name}${i}`);
      const printed = [...stdout.matchAll(/^ {2}npx faultline (?:run|doctor --system) (.*)$/gm)];
      expect(printed).toHaveLength(2);
      for (const [, args] of printed) {
        const file = execFileSync('sh', ['-c', `set -- ${args}\nprintf %s "$1"`], { encoding: 'utf8' });
        expect(file).toMatch(/^[^-].*\.(?:yaml|mjs)$/);
        expect(existsSync(resolve(folder.path, file)), file).toBe(true);
      }
    }
  },
);

async function initProject(...flags: string[]): Promise<string> {
  const project = makeProject();
  onTestFinished(project.remove);
  await runCli(project.path, 'init', ...flags);
  return project.path;
}

const load = (suite: string) => subjectWithoutPlans(suite, { bug: [] }, undefined);

it.each([
  ['faultline.yaml', []],
  ['faultline/suite.yaml', ['--own', '--speaks', 'http']],
  ['faultline/suite.yaml', ['--own', '--speaks', 'command']],
])('writes no edition into %s with %j', async (suite, flags) => {
  const file = join(await initProject(...flags), suite);
  expect((await load(file)).entries).not.toEqual([]);
  expect(readFileSync(file, 'utf8')).not.toContain('edition');
});

it('builds the system before the suite, and has no baseline until that is turned on', async () => {
  const project = await initProject('--own', '--speaks', 'http');
  const baselineOfSuite = async () => (await load(join(project, 'faultline/suite.yaml'))).entries[0]?.gate?.baseline?.file;
  const stepNames = (): string => {
    const steps: { name?: string }[] = parse(readFileSync(join(project, '.github/workflows/faultline.yml'), 'utf8')).jobs.faultline.steps;
    return steps.map(({ name }) => name).join('; ');
  };
  expect(await baselineOfSuite()).toBeUndefined();
  expect(stepNames()).toContain('Build your system; Run the suite');
  turnOnBaseline(project);
  expect(await baselineOfSuite()).toBe(join(project, 'faultline/baseline.json'));
  expect(stepNames()).toMatch(/Build your system; Restore the baseline [^;]*; Measure a baseline [^;]*; Run the suite/);
});

it.each(['http', 'command'])('shows a `readStatus` with a `state` that works in the module of --speaks %s', async (speaks) => {
  const project = await initProject('--own', '--speaks', speaks);
  turnOnStatus(project);
  const { entries, systems } = await load(join(project, 'faultline/suite.yaml'));
  const [service] = systemOf(systems, entries[0]?.system ?? expect.fail()).services;
  expect(service.observation.readStatus?.({ role: 'leader', term: 2, applied: 7, hash: 'ab' })).toMatchObject({
    leads: true,
    state: { index: 7, hash: 'ab' },
  });
});
