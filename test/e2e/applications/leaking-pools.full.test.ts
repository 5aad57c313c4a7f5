/** A pool that loses one connection in each stall or reset runs dry before a restart fills it again. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { RunVerdict } from '../../../src/core/index.ts';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const { path, remove } = makeProject();
cpSync(new URL('./fixtures/pool.mjs', import.meta.url), join(path, 'pool.mjs'));
afterAll(remove);

const simulated = ['--world', 'simulated', '--rate', '20'];
const ranDry = /api-1 did not serve again.*\n {2}when .* in the scenario repeated-stalls/;

function system(leak: string, size: number, timeoutMs: number): string {
  const env = { PORT: '{port}', STORE: '{store.url}', LEAK: leak, SIZE: `${size}`, TIMEOUT_MS: `${timeoutMs}` };
  const described = {
    name: 'pool',
    services: {
      store: { command: 'node pool.mjs', env: { PORT: '{port}', DATA: '{data}' } },
      api: { command: 'node pool.mjs', needs: ['store'], env },
    },
    actions: { add: { service: 'api', request: 'POST /{id}' } },
    invariants: { stored: { once: 'add', query: { service: 'store', request: 'GET /' } } },
  };
  const file = `./${leak}-${size}-${timeoutMs}.yaml`;
  writeFileSync(join(path, file), JSON.stringify(described));
  return file;
}

/** `deep` gives this seed all stalls. */
function run(file: string, ...flags: string[]) {
  return runCli(path, 'run', '--system', file, ...simulated, '--seed', '10', ...flags);
}

it.each([500, 1000, 2000])('a default run empties a pool of four with a timeout of %i ms', async (timeoutMs) => {
  const { code, stdout, stderr } = await run(system('timeout', 4, timeoutMs));
  expect(stdout, stderr).toMatch(ranDry);
  expect(code).toBe(1);
});

it.each([
  ['--time-limit', '2m'],
  ['--scenario', 'repeated-stalls'],
  ['--explore', 'deep'],
])('%s %s empties a pool of ten', async (...flags) => {
  const { code, stdout, stderr } = await run(system('timeout', 10, 2000), ...flags);
  expect(stdout, stderr).toMatch(ranDry);
  expect(code).toBe(1);
});

it('a default run empties a pool of ten that loses a connection in each reset', async () => {
  const { code, stdout, stderr } = await run(system('reset', 10, 1000));
  expect(stdout, stderr).toMatch(/api-1 did not serve again/);
  expect(code).toBe(1);
});

it('passes a pool without a leak', async () => {
  const { code, stdout, stderr } = await run(system('none', 4, 1000));
  expect(code, stdout + stderr).toBe(0);
});

it('shrinks the failure to the stalls', async () => {
  await run(system('timeout', 4, 1500), '--results', 'to-shrink');
  const { code, stdout, stderr } = await runCli(path, 'shrink', 'to-shrink/latest', '--results', 'to-shrink', '--budget', '3m');
  expect(stdout, stderr).toContain('repeated-stalls');
  expect(stdout).not.toMatch(/(reset|kill) of .* begins/);
  expect(code).toBe(0);
});

it('leaves a suite that names its faults as it was, and names the stalls as left out', async () => {
  const nemesis = { faults: ['partition-isolate', 'pause'], scenarios: true };
  const suite = { name: 'named', system: system('timeout', 4, 1500), timeLimit: '20s', nemesis };
  writeFileSync(join(path, 'named.yaml'), JSON.stringify(suite));
  await runCli(path, 'run', 'named.yaml', ...simulated, '--seed', '1', '--results', 'named');
  const { faults, scenarios }: RunVerdict = JSON.parse(readFileSync(join(path, 'named/latest/verdict.json'), 'utf8'));
  expect(JSON.stringify(faults)).toContain('dependency-stall');
  expect(JSON.stringify(faults)).not.toContain('repeated-stalls');
  expect(scenarios?.filter(({ scenario }) => scenario === 'repeated-stalls')).toMatchObject([{ state: 'not-selected', spans: [] }]);
});
