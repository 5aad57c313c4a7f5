/**
 * The example in docs/examples/own-system/queue, in a project that installed only the packed file. Its module defines a system, a workload with a
 * model, a checker with a rule, a kind of fault and an error code.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { LEAK } from '../../support/wait.ts';
import { processesOf } from '../support/cli.ts';
import { makeInstalledProject, repository } from '../support/own-project.ts';
import { get, startServer } from '../support/server.ts';

const folder = makeInstalledProject();
const project = folder.path;
afterAll(() => folder.remove());
cpSync(join(repository, 'docs/examples/own-system/queue'), project, { recursive: true });

interface Run {
  readonly dir: string;
  readonly plan: string;
  readonly outcome: string;
  readonly expected?: true;
  readonly leading?: { readonly checker: string; readonly rule: string };
  readonly faults: readonly { readonly kind: string; readonly state: string; readonly effect: unknown }[];
}

const faultline = (...args: string[]) => {
  const { status, stdout, stderr } = spawnSync(join(project, 'node_modules/.bin/faultline'), args, { cwd: project, encoding: 'utf8' });
  return { status, stdout, stderr };
};

it('a module’s system, workload, checker and fault work in run, list, check and serve', async () => {
  const { status, stdout } = faultline('run', 'suite.yaml', '--seed', '1', '--stop-on-violation', '--reporter', 'json');
  const { runs } = JSON.parse(stdout) as { runs: Run[] };
  const [correct, lazyDisk, forgetful] = runs;
  expect([status, runs.map(({ outcome, expected, leading }) => [outcome, expected, leading?.checker, leading?.rule])]).toEqual([
    0,
    [
      ['pass', undefined, undefined, undefined],
      ['violation', true, 'linearizability', 'not-linearizable'],
      ['violation', true, 'every-job-is-kept', 'job-lost'],
    ],
  ]);
  expect(lazyDisk?.faults.find(({ kind }) => kind === 'full-queue')).toMatchObject({
    state: 'in-force',
    effect: { answers: { n2: { isFull: true } } },
  });
  expect(processesOf(project), LEAK).toEqual([]);
  const history = readFileSync(join(correct?.dir ?? '', 'history.jsonl'), 'utf8');
  expect(history).toContain('"f":"waiting"');
  expect(readdirSync(correct?.dir ?? '')).toContain('report.html');

  const listed = faultline('list', '--system', './system.mjs');
  for (const name of ['job-queue', 'jobs', 'full-queue', 'every-job-is-kept']) expect(listed.stdout).toContain(`  ${name} `);
  expect(faultline('bugs', '--system', './system.mjs').stdout).toContain('  forgetful ');

  const server = await startServer(project);
  try {
    const page = await get(server.port, `/${(forgetful?.dir ?? '').replace(/^.*results/, 'runs')}`);
    expect(page.body).toContain('Accepted jobs disappeared');
  } finally {
    await server.interrupt();
  }

  // Without the module, `check` keeps the stored result of its checker. With a changed module, the checker runs again.
  const module = join(project, 'system.mjs');
  const text = readFileSync(module, 'utf8');
  renameSync(module, `${module}.away`);
  expect(faultline('check', forgetful?.dir ?? '')).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('✗ every-job-is-kept  invalid'),
  });
  writeFileSync(module, text.replace('lost.length <= unknownTakes', 'lost.length <= 1000'));
  const rechecked = faultline('check', forgetful?.dir ?? '', '--system', './system.mjs', '--verbose');
  expect([rechecked.status, rechecked.stdout]).toEqual([0, expect.stringContaining('✓ every-job-is-kept  valid')]);
  writeFileSync(module, text);
});

it('an invalid module is refused with the path of the wrong field', () => {
  const module = join(project, 'wrong.mjs');
  const text = readFileSync(join(project, 'system.mjs'), 'utf8');
  const refusal = (from: string, to: string): string => {
    writeFileSync(module, text.replace(from, to));
    const { status, stdout, stderr } = faultline('run', '--system', './wrong.mjs');
    return `${status} ${stdout}${stderr}`;
  };
  expect(refusal('take: { weight: 50, keyless: true, answers: true }', 'take: { wieght: 50 }')).toContain(
    'workloads[0].operations.take.weight: expected a number of 0 or more, got nothing',
  );
  expect(refusal("name: 'every-job-is-kept'", "name: 'linearizability'")).toContain(
    'got the checker "linearizability", which exists already',
  );
  expect(refusal("'full-queue': {\n      description", 'kill: {\n      description')).toContain(
    'got the fault "kill", which exists already',
  );
  // An error in a function of the workload is reported as a mistake of the module, not of the system.
  expect(refusal('value: ({ unique }) => unique }', 'value: () => undefined.nonsense }')).toMatch(
    /^255 [\s\S]*wrong\.mjs: jobs\.operations\.submit\.value threw: TypeError/,
  );
});
