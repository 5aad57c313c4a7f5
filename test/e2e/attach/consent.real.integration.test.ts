import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runBuilt, runCli } from '../support/cli.ts';
import { outage, runArguments, startAttachedStore } from './support/attached-store.ts';

it('a run on an attached cluster has keys of its own, proves its faults, and names what it cannot test', async () => {
  const { cwd, data, adminRequests, attachWith, downNodes } = await startAttachedStore();
  attachWith({ faults: { outage } });
  const { code, stdout, stderr } = await runBuilt(cwd, ...runArguments, '--reporter', 'json');
  expect(code, stdout + stderr).toBe(0);
  const [run] = JSON.parse(stdout).runs;
  expect(run.reproduce).toContain('--attach staging.yaml');
  expect(stderr).toMatch(/^PASS .* under \d+ faults?\n/m);
  expect(stderr).toMatch(/not tested +exits of nodes/);
  expect(run.checkers).not.toHaveProperty('crashes');
  expect(downNodes()).toEqual([]);
  expect(adminRequests).toEqual([]);
  expect(data.get('k0')).toBe('foreign');
  const prefixes = new Set([...data.keys()].slice(1).map((key) => key.replace(/k\d+$/, '')));
  expect([...prefixes]).toEqual([expect.stringMatching(/^fl[a-z\d]{10}_$/)]);

  const keyCount = data.size;
  const plan = 'results/latest/plan.json';
  for (const args of [
    ['run', plan],
    ['run', plan, '--world', 'local'],
    ['shrink', 'latest'],
    ['replay', 'latest', '--world', 'local'],
  ])
    expect(await runCli(cwd, ...args)).toMatchObject({
      code: 254,
      stderr: expect.stringContaining('only `faultline run PLAN --attach FILE`'),
    });
  expect(data.size).toBe(keyCount);
  expect(await runCli(cwd, 'check', 'results/latest')).toMatchObject({ code: 0 });
});

it.each([
  ['another mark', { identity: 'echo production' }, /has not consented.*`identity` printed "production"/],
  ['no mark', { identity: 'true' }, /has not consented.*printed nothing/],
  ['a mark that cannot be read', { identity: 'echo denied >&2; exit 3' }, /exited with code 3 \(denied\)/],
])('a target with %s gets no write, no reset and no fault', async (_, keys, message) => {
  const { cwd, data, attachWith } = await startAttachedStore();
  attachWith({ ...keys, reset: 'touch changed', faults: { outage: { begin: 'touch changed' } } });
  const { code, stdout } = await runBuilt(cwd, ...runArguments);
  expect([code, stdout]).toEqual([254, expect.stringMatching(message)]);
  expect([...data.keys()]).toEqual(['k0']);
  expect(existsSync(join(cwd, 'changed'))).toBe(false);
});

it.each<[string, readonly string[], object, string]>([
  ['--jobs', ['--jobs', '2'], {}, 'one run at a time holds the cluster'],
  ['--world', ['--world', 'simulated'], {}, '--world: expected no such option with --attach'],
  ['a kill without hosts', ['--nemesis', 'kill'], {}, 'kills need `exec`, `pid` and `start` in staging.yaml'],
  ['a delay between nodes', ['--nemesis', 'delay'], {}, 'without proxies'],
  ['a fault of the module that the file does not name', ['--nemesis', 'compact'], {}, 'only if `moduleFaults` in staging.yaml names it'],
  ['an unknown fault of the module', [], { moduleFaults: ['compacts'] }, 'did you mean "compact"'],
])('%s is refused before the cluster is contacted', async (_, args, keys, message) => {
  const { cwd, attachWith } = await startAttachedStore();
  attachWith({ identity: 'touch asked', ...keys });
  expect(await runCli(cwd, ...runArguments, ...args)).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
  expect(existsSync(join(cwd, 'asked'))).toBe(false);
});

it.each([
  ['etcd', 'member-replacement'],
  ['mongodb', 'member-replacement'],
  ['postgres', 'failover'],
  ['zookeeper', 'member-replacement'],
])('the fault of %s that empties a node is refused before the cluster is contacted', async (system, fault) => {
  const { cwd, attachWith } = await startAttachedStore();
  attachWith({ identity: 'touch asked', reset: 'true', moduleFaults: [fault] });
  const result = await runCli(cwd, 'run', '--system', system, '--attach', 'staging.yaml');
  expect(result).toMatchObject({ code: 254, stderr: expect.stringContaining(`${fault} empties a node`) });
  expect(existsSync(join(cwd, 'asked'))).toBe(false);
});

it('a module without `launch` is refused without --attach, and an application with it', async () => {
  const { cwd, attachWith } = await startAttachedStore();
  const local = await runCli(cwd, 'run', '--system', './store.mjs');
  expect(local).toMatchObject({ code: 254, stderr: expect.stringContaining('launch: expected a function, got nothing') });

  attachWith({});
  const application = {
    name: 'shop',
    services: { api: { command: 'true {port}' } },
    actions: { buy: { service: 'api', request: 'POST /' } },
  };
  writeFileSync(join(cwd, 'shop.yaml'), JSON.stringify(application));
  const attached = await runCli(cwd, 'run', '--system', './shop.yaml', '--attach', 'staging.yaml');
  expect(attached).toMatchObject({ code: 254, stderr: expect.stringContaining('expected a system without services') });
});
