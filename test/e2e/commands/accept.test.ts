/** `faultline accept` after each kind of result. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

let folder: ReturnType<typeof makeFolder>;
beforeEach(() => {
  folder = makeFolder();
});
afterEach(() => folder.remove());

const cli = (...args: string[]) => runCli(folder.path, ...args);
const read = (name: string) => readFileSync(join(folder.path, name), 'utf8');
const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text);

const suite = `name: s # mine
defaults:
  system: raft
  workload: kv
  nodes: 3
  seeds: 1..2
  timeLimit: 2s
  rate: 30
  core: 0
  limits: { minOkDuringFaults: 0 }
  nemesis: { schedule: [{ kind: kill, target: n1, at: 500ms, for: 200ms }] }
`;
const options = ['--bug', 'ack-before-fsync', '--world', 'simulated', '--explore', 'random'];

it('makes a campaign pass, and adds nothing twice', async () => {
  write('s.yaml', suite);
  expect((await cli('run', 's.yaml', ...options)).code).toBe(1);
  expect(await cli('accept', '--reason', ' ')).toMatchObject({ code: 254, stderr: expect.stringContaining('--reason') });
  const { code, stdout } = await cli('accept', '--reason', 'see #7: "later"');
  const entry = '  - { checker: raft-safety, rule: append-durability, reason: "see #7: \\"later\\"" }\n';
  expect(code).toBe(0);
  expect(stdout).toContain(entry);
  expect(stdout).toContain('may hide  other findings of raft-safety');
  const edited = read('s.yaml');
  expect(edited).toContain(`${suite}known:\n${entry}`);

  for (const named of [[], ['results/latest'], ['results']]) {
    const again = await cli('accept', ...named, '--reason', 'again');
    expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining('Nothing to add: s.yaml already accepts') });
  }
  expect(read('s.yaml')).toBe(edited);
  const [, command = ''] = /again +npx faultline (.*)\n$/.exec(stdout) ?? [];
  expect((await cli(...command.split(' '))).code).toBe(0);
});

it('leaves the suite of another project alone, but takes results that were copied', async () => {
  const [mine, other] = [join(folder.path, 'mine'), join(folder.path, 'other')];
  for (const project of [mine, other]) {
    mkdirSync(project);
    writeFileSync(join(project, 's.yaml'), suite);
  }
  await runCli(other, 'run', 's.yaml', ...options, '--seed', '1');
  const refused = await runCli(mine, 'accept', '../other/results', '--reason', 'later');
  expect(refused).toMatchObject({ code: 254, stderr: expect.stringContaining('belong to ../other/s.yaml') });
  expect(read('mine/s.yaml')).toBe(suite);

  renameSync(join(other, 'results'), join(folder.path, 'downloaded'));
  expect((await runCli(mine, 'accept', '../downloaded', '--reason', 'later', '--no-simulate')).code).toBe(0);
  expect(read('mine/s.yaml')).toContain('append-durability');
});

it('takes the shards of a campaign, leaves controls alone, and names a missed limit', async () => {
  const entries = '[{ name: control, seeds: 1, expect: violation }, { name: slow, seeds: 1, gate: { minOk: 100000 } }]';
  write('s.yaml', `${suite}entries: ${entries}\n`);
  for (const shard of ['1', '2']) await cli('run', 's.yaml', ...options, '--shard', `${shard}/2`, '--results', shard);
  expect((await cli('accept', '1', '--reason', 'later')).stdout).toMatch(/^Nothing to add: 1 has no finding to accept\n[\s\S]*shard 2\/2/);
  const { stdout } = await cli('accept', '1', '2', '--reason', 'later', '--known', 'k.yaml', '--no-simulate');
  expect(read('k.yaml')).toContain('append-durability');
  expect(read('s.yaml')).not.toContain('known');
  expect(stdout).toContain('slow: a missed limit of the gate cannot be accepted');
  expect(stdout).toMatch(/again +npx faultline run s.yaml .* --known k.yaml\n$/);
});
