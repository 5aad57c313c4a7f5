import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());

// The example protocol, with assertions. Only runs with faults restart a node.
const assertions = `
    sometimes(this.env, 'a first start', this.env.boot === 1);
    sometimes(this.env, 'a restart', this.env.boot > 1);
    sometimes(this.env, 'boot zero', this.env.boot === 0);
    always(this.env, 'n2 is never started', !this.answersEarly || this.env.node !== 'n2', { boot: this.env.boot });
    if (process.argv.includes('--bug') && this.env.node === 'n1') console.error('FAULTLINE_ALWAYS n1 is quiet: false it is not');`;
writeFileSync(
  join(project, 'system.mjs'),
  readFileSync(join(repository, 'docs/examples/own-system/protocol/system.mjs'), 'utf8')
    .replace('import {', 'import { always, sometimes,')
    .replace('start(ready) {', `start(ready) {${assertions}`)
    .replace('appliesOnce: true,', "appliesOnce: true, sometimes: ['dead code'],"),
);

function suite(name: string, sometimes: string): string {
  const lines = [
    `name: ${name}`,
    'system: ./system.mjs',
    'nodes: 2',
    'workload: kv',
    'timeLimit: 2s',
    'seeds: 1..2',
    'limits: { minOkDuringFaults: 0 }',
  ];
  const more = ['nemesis: { faults: [kill], interval: 500ms, duration: 100ms }', `gate: { coverage: { sometimes: ${sometimes} } }`];
  writeFileSync(join(project, `${name}.yaml`), [...lines, ...more].join('\n'));
  return `${name}.yaml`;
}

it('lists what no seed reached, and passes a gate that requires only the others', async () => {
  const { code, stdout, stderr } = await runCli(project, 'sim', suite('named', '[a restart]'), '--jobs', '1', '--verbose');
  expect(stdout, stderr).toContain('sometimes   2 of 4 reached; never: "boot zero", "dead code"');
  expect(code).toBe(0);
});

it('fails a gate that requires a misspelt name', async () => {
  const { code, stdout } = await runCli(project, 'run', suite('misspelt', '[a restart, a restrat]'), '--world', 'simulated');
  expect(stdout).toContain('neither declared nor written: "a restrat"');
  expect(code).toBe(1);
});

it('leaves the gate to merge, which counts the runs of all shards', async () => {
  const file = suite('all', 'all');
  for (const shard of ['1/2', '2/2'])
    expect((await runCli(project, 'sim', file, '--jobs', '1', '--shard', shard, '--results', 'shards')).code).toBe(0);
  const { code, stdout } = await runCli(project, 'merge', 'shards', '--reporter', 'json');
  expect(JSON.parse(stdout)).toMatchObject({
    violated: 'limit',
    gate: [{ state: 'met' }, { limit: 'coverage-sometimes', state: 'failed', note: 'never: "boot zero", "dead code"' }],
    sometimes: [
      { name: 'boot zero', runs: 0 },
      { name: 'dead code', runs: 0 },
      { name: 'a first start', runs: 2 },
      { name: 'a restart', runs: 2 },
    ],
  });
  expect(code).toBe(1);
});

it.each(['simulated', 'local'])('reports a false always as a violation in the %s world, also when checked again', async (world) => {
  const options = ['--system', './system.mjs', '--bug', 'early-answers', '--nodes', '2', '--nemesis', 'none', '--time-limit', '500ms'];
  const ran = await runCli(project, 'run', ...options, '--world', world, '--verbose');
  for (const { code, stdout } of [ran, await runCli(project, 'check', 'results/latest', '--verbose')]) {
    expect(stdout).toContain('The assertion "n2 is never started" failed on n2');
    expect(stdout).toContain('{"boot":1}');
    expect(stdout).toContain('sometimes   1 of 4 reached');
    if (world === 'local') expect(stdout).toContain('The assertion "n1 is quiet" failed on n1');
    expect(code).toBe(1);
  }
});
