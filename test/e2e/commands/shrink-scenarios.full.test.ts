/** A simulated failure that fixed steps cannot repeat: it needs the check of the recovery in the middle of the load. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const project = makeProject();
afterAll(() => project.remove());

const server = `
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
const file = process.env.DATA + '/ids';
const isRestart = existsSync(file);
appendFileSync(file, '');
let addsLeft = Infinity;
createServer(({ method, url }, response) => {
  if (method === 'GET') {
    if (isRestart) addsLeft = 30;
    return response.end(JSON.stringify(readFileSync(file, 'utf8').split('\\n').filter(Boolean)));
  }
  addsLeft -= 1;
  if (addsLeft === 0) throw new Error('the cursor of the last query is gone');
  appendFileSync(file, url.split('/')[2] + '\\n');
  response.end();
}).listen(process.env.PORT, '127.0.0.1');
`;
const system = `
import { defineSystem } from 'faultline/system';
export default defineSystem({
  name: 'list',
  services: { list: { command: 'node server.mjs', env: { PORT: '{port}', DATA: '{data}' } } },
  actions: { add: { service: 'list', request: 'POST /ids/{id}' } },
  invariants: { 'added once': { once: 'add', query: { service: 'list', request: 'GET /ids' } } },
  scenarios: [{
    name: 'checked-reboot',
    uses: ['kill'],
    *run(service, { underLoad, awaitWork, checkRecovery, sleep }) {
      yield* underLoad({ kind: 'kill', target: service.name }, 100);
      yield* awaitWork();
      yield* checkRecovery();
      yield* sleep(3000);
    },
  }],
});
`;

it('keeps the scenario, and its plan fails again', async () => {
  writeFileSync(join(project.path, 'server.mjs'), server);
  writeFileSync(join(project.path, 'system.mjs'), system);
  const options = ['--scenario', 'checked-reboot', '--world', 'simulated', '--rate', '20', '--seed', '1'];
  const found = await runCli(project.path, 'run', '--system', './system.mjs', ...options);
  expect(found.code, found.stdout + found.stderr).toBe(1);

  const { code, stdout, stderr } = await runCli(project.path, 'shrink', 'results/latest', '--budget', '1h');
  expect(code, stderr).toBe(0);
  expect(stdout).toContain('Scenario checked-reboot');
  expect(stdout).toContain('no operation or fault could be removed; the plan keeps its scenarios');
  const { aims } = JSON.parse(readFileSync(join(project.path, 'results', 'latest', 'plan.json'), 'utf8'));
  expect(aims.turns).toEqual([{ name: 'checked-reboot', place: 'list' }]);
  expect((await runCli(project.path, 'run', 'results/latest/plan.json')).code).toBe(1);
});
