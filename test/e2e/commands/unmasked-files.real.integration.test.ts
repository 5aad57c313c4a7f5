import { existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { latestRun, processesOf, runBuilt, runCli, startCli, until } from '../support/cli.ts';
import { contentOf, makeProject, planted, run, serverOf, upload } from '../support/leaky-shop.ts';

it('the history keeps a secret for the checkers, and nothing that quotes it does', async () => {
  const cwd = makeProject(serverOf([], 'zq7plant1', 0));
  const violation = { code: 1, stdout: expect.stringContaining('(id 7, password "REDACTED")') };
  const outputs = [
    await runCli(cwd, ...run, '--world', 'simulated', '--time-limit', '200ms'),
    await runCli(cwd, 'check', 'results/latest'),
  ];
  expect(outputs).toMatchObject([violation, violation]);
  expect(readFileSync(join(latestRun(cwd), 'unmasked/history.jsonl'), 'utf8')).toContain('zq7plant1');
  const exports = ['csv', 'jepsen-edn', 'chrome-trace'].map((format) => `report latest --export ${format} --output -`);
  for (const command of ['report latest', 'report latest --export bundle --output results/bundle', ...exports]) {
    outputs.push(await runCli(cwd, ...command.split(' ')));
    expect(outputs.at(-1), command).toMatchObject({ code: 0 });
  }
  const name = relative(cwd, realpathSync(latestRun(cwd)));
  outputs.push(await runCli(cwd, 'replay', name), await runCli(cwd, 'shrink', name, '--budget', '3s'));
  expect(outputs.slice(-2)).toMatchObject([{ stdout: expect.stringContaining('identical') }, { code: 0 }]);
  expect(JSON.stringify(outputs).match(planted)).toBeNull();

  const artifact = await upload(cwd);
  expect(contentOf(artifact).match(planted)).toBeNull();
  const missing = { code: 254, stderr: expect.stringContaining('A history that holds a secret is in unmasked/') };
  for (const command of ['check', 'report']) expect(await runCli(cwd, command, join(artifact, name))).toMatchObject(missing);
  expect(await runCli(cwd, 'merge', join(artifact, 'results'))).toMatchObject({ code: 1 });
  expect(await runCli(cwd, 'shrink', join(artifact, name), '--budget', '3s')).toMatchObject({ code: 0 });
});

it('nothing that is uploaded has a secret at the moment when the harness is killed', async () => {
  const cwd = makeProject(serverOf(['password=zq7plant2'], 'zq7plant1', 0));
  const { child, ended } = startCli(cwd, [...run, '--time-limit', '1h']);
  await until('a secret in the history', () => existsSync(join(latestRun(cwd), 'unmasked/history.jsonl')));
  // The guard would remove the nodes' data after a kill, but a job may end before it has.
  child.kill('SIGSTOP');
  const artifact = await upload(cwd).finally(() => child.kill('SIGKILL'));
  await ended;
  await until('the end of the nodes', () => processesOf(cwd).length === 0);
  expect(contentOf(artifact)).toContain('password=REDACTED');
  expect(contentOf(artifact).match(planted)).toBeNull();
});

it('traces with a secret are checked, and are neither quoted nor uploaded', async () => {
  const cwd = makeProject('');
  const event = { node: 'n1', boot: 1, seq: 1, at: 0, event: 'note', url: 'postgres://app:zq7plant1@db' };
  // Each node's own events follow this one in its trace.
  const preload = `
    const file = process.argv[process.argv.indexOf('--trace') + 1];
    require('node:fs').appendFileSync(file, ${JSON.stringify(`${JSON.stringify(event)}\n`)});`;
  writeFileSync(join(cwd, 'preload.cjs'), preload);
  const env = `NODE_OPTIONS=--require "${join(cwd, 'preload.cjs')}"`;
  const ran = await runCli(cwd, 'run', '--nodes', '3', '--seed', '1', '--nemesis', 'none', '--time-limit', '500ms', '--env', env);
  expect(readFileSync(join(latestRun(cwd), 'unmasked/trace/n1.jsonl'), 'utf8')).toContain('zq7plant1');
  const exported = await runCli(cwd, 'report', 'latest', '--export', 'shiviz', '--output', '-');
  const artifact = await upload(cwd);
  expect(`${JSON.stringify([ran, exported])}${contentOf(artifact)}`.match(planted)).toBeNull();
  const checked = await runCli(cwd, 'check', join(artifact, relative(cwd, realpathSync(latestRun(cwd)))));
  expect(checked.code, checked.stdout).not.toBe(0);
});

it.each(['local', 'simulated'])('a pattern and an assertion are found in lines that are masked, in the world %s', async (world) => {
  const lines = ['bad password: is corrupt', 'FAULTLINE_ALWAYS hides the secret: false password=zq7plant2'];
  const cwd = makeProject(serverOf(lines, 'zq7plant1', 0));
  const description = readFileSync(join(cwd, 'shop.yaml'), 'utf8');
  writeFileSync(join(cwd, 'shop.yaml'), description.replace('api: { ', 'api: { logPatterns: [is corrupt], '));
  const { stdout } = await runCli(cwd, ...run, '--world', world, '--time-limit', '200ms', '--reporter', 'json');
  const rules = JSON.parse(stdout).runs[0].findings.map(({ rule }: { rule: string }) => rule);
  expect(rules).toEqual(expect.arrayContaining(['log-pattern', 'assertion-failed']));
  expect(stdout.match(planted)).toBeNull();
});

it('doctor and a broken run mask the last words of a node that does not start', async () => {
  const cwd = makeProject(`throw new Error('cannot connect to postgres://app:' + 'zq7' + 'plant1@db');`);
  for (const command of [['doctor', '--system', './shop.yaml'], run]) {
    const { stdout, stderr } = await runBuilt(cwd, ...command);
    expect(stdout + stderr).toContain('postgres://app:REDACTED@db');
    expect(`${stdout}${stderr}`.match(planted)).toBeNull();
  }
});
