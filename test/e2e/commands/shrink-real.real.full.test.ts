/** `faultline shrink` on real processes, with a server that forgets everything when it is killed. */
import { existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LEAK } from '../../support/wait.ts';
import { makeFolder, processesOf, runBuilt, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const at = (...path: string[]) => join(folder.path, ...path);
const suite = `
name: forgetful
system: ./system.mjs
nodes: 1
workload: register
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: pause, target: n1, at: 500ms, for: 100ms }
    - { kind: pause, target: n1, at: 1s, for: 200ms }
    - { kind: kill, target: n1, at: 3s, for: 100ms }
`;
const server = `
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
const store = new Map();
createServer(async (request, response) => {
  const { f, key, value } = request.method === 'POST' ? await json(request).catch(() => ({})) : {};
  const seen = store.get(key) ?? null;
  const isRefused = f === 'cas' && seen !== value[0];
  if (f === 'write' || (f === 'cas' && !isRefused)) store.set(key, f === 'cas' ? value[1] : value);
  response.writeHead(isRefused ? 409 : 200, { 'content-type': 'application/json' }).end(JSON.stringify(seen));
}).listen(Number(process.argv[2]), '127.0.0.1');
`;
const system = `
import { defineSystem, error, httpClient, ok } from ${JSON.stringify(new URL('../../../dist/src/system/index.js', import.meta.url).href)};
export default defineSystem({
  name: 'forgetful',
  launch: ({ ports }) => ({ file: process.execPath, args: [${JSON.stringify(at('server.mjs'))}, \`\${ports.client}\`], listens: { client: ports.client, peer: ports.client } }),
  status: '/status',
  client: httpClient({
    request: ({ f, key, value }) => ({ method: 'POST', path: '/', body: { f, key, value } }),
    result: (_operation, { status, body }) => (status === 200 ? ok(body) : error('precondition-failed')),
  }),
});
`;
let original = '';

beforeAll(async () => {
  writeFileSync(at('server.mjs'), server);
  writeFileSync(at('system.mjs'), system);
  writeFileSync(at('suite.yaml'), suite);
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', 'suite.yaml', '--seed', '1');
  expect(code, stdout + stderr).toBe(1);
  original = realpathSync(at('results', 'latest'));
});

it('finds the fault that matters, and keeps only that plan when it is interrupted', async () => {
  const { child, ended } = startCli(folder.path, ['shrink', 'results/latest', '--budget', '1h', '--jobs', '3', '--reporter', 'json']);
  let stderr = '';
  child.stderr?.on('data', (bytes) => {
    stderr += String(bytes);
  });
  await until('a plan with one fault', () => / 1 fault; fails in \d+ of \d+/.test(stderr));
  child.kill('SIGINT');
  const { code, stdout } = await ended;
  expect(code, stderr).toBe(0);
  const { before, after, dir, fails } = JSON.parse(stdout);
  expect([before.faults, after.faults]).toEqual([3, 1]);
  expect(fails.count).toBeGreaterThan(0);
  expect(JSON.parse(readFileSync(join(dir, 'plan.json'), 'utf8')).faults).toMatchObject([{ kind: 'kill' }]);
  expect(JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')).outcome).toBe('violation');
  expect(realpathSync(at('results', 'latest'))).toBe(dir);
  expect(readdirSync(dirname(dir))).toEqual([basename(dir)]);
  expect([existsSync(join(dir, 'report.html')), existsSync(join(original, 'report.html'))]).toEqual([true, true]);
  expect(processesOf(folder.path), LEAK).toEqual([]);
});

it('keeps a scenario at its place if that fails alone', async () => {
  const scenario = `scenarios: [{
    name: 'reboot', uses: ['pause', 'kill'], places: () => ['pause', 'kill'],
    run: (kind, { underLoad }) => underLoad({ kind, target: 'n1' }, 100),
  }],`;
  writeFileSync(at('rebooted.mjs'), system.replace("status: '/status',", `status: '/status', ${scenario}`));
  const options = ['--system', './rebooted.mjs', '--nodes', '1', '--workload', 'register', '--scenario', 'reboot', '--time-limit', '2s'];
  const found = await runBuilt(folder.path, 'run', ...options, '--seed', '1', '--results', 'alone');
  expect(found.code, found.stdout + found.stderr).toBe(1);

  const { code, stdout, stderr } = await runBuilt(folder.path, 'shrink', 'alone/latest', '--results', 'alone');
  expect(code, stderr).toBe(0);
  expect(stdout).toContain('Scenario reboot at kill');
  const [after = [], before = []] = [...stdout.matchAll(/(\d+) operations, (\d+) fault/g)].map((counts) => counts.slice(1).map(Number));
  expect(after.map((count, i) => count <= (before[i] ?? 0))).toEqual([true, true]);
  expect(stdout).toMatch(/fails in (\d+) of \1 runs/);
  const [, trialCount] = /, in (\d+) trials?:/.exec(stdout) ?? [];
  const steps = [...stderr.matchAll(/^\d+ s, (\d+) trials?: /gm)].map(([, count]) => Number(count));
  expect(new Set(steps).size).toBe(Number(trialCount) + 1);
  expect(stderr).toMatch(/ trials: scenario reboot at kill, with 1 node, .*; fails in (\d+) of \1\n$/);
  const { aims } = JSON.parse(readFileSync(at('alone', 'latest', 'plan.json'), 'utf8'));
  expect(aims.turns).toEqual([{ name: 'reboot', place: 'kill' }]);
  expect((await runBuilt(folder.path, 'run', 'alone/latest/plan.json', '--results', 'alone')).code).toBe(1);
});

it('says that it reproduced nothing if the budget ends the first trial, and leaves the results as they were', async () => {
  const files = () => [realpathSync(at('results', 'latest')), ...readdirSync(at('results'), { recursive: true })];
  const before = files();
  const { code, stderr } = await runBuilt(folder.path, 'shrink', original, '--budget', '1s');
  expect(stderr).toContain('the failure was not reproduced');
  expect(code).toBe(2);
  expect(files()).toEqual(before);
});
