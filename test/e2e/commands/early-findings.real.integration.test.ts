/** The log of a job has the headline of a finding while the run goes on. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { makeFolder, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const subject = ['--system', './system.mjs', '--nodes', '1', '--workload', 'register', '--seed', '1'];
const TOKEN = 'tok-8f3a9c27e1b4';

/** It acknowledges each write and keeps none. With `CRASH`, it dies at its tenth request. */
const server = `
import { createServer } from 'node:http';
let count = 0;
createServer((request, response) => {
  if (request.method === 'POST' && process.env.CRASH && ++count === 10) throw new Error('refused ' + process.env.API_TOKEN);
  response.writeHead(200, { 'content-type': 'application/json' }).end('null');
}).listen(Number(process.argv[2]), '127.0.0.1');
`;
const system = `
import { defineSystem, httpClient, ok } from ${JSON.stringify(new URL('../../../dist/src/system/index.js', import.meta.url).href)};
const underPause = (name) => ({ name, uses: ['pause'], run: (_, { underLoad }) => underLoad({ kind: 'pause', target: 'n1' }, 100) });
export default defineSystem({
  name: 'careless',
  launch: ({ ports }) => ({ file: process.execPath, args: [${JSON.stringify(join(folder.path, 'server.mjs'))}, \`\${ports.client}\`], listens: { client: ports.client, peer: ports.client } }),
  status: '/status',
  scenarios: [underPause('first'), underPause('second')],
  client: httpClient({ request: () => ({ method: 'POST', path: '/' }), result: (_operation, { body }) => ok(body) }),
});
`;

beforeAll(() => {
  writeFileSync(join(folder.path, 'server.mjs'), server);
  writeFileSync(join(folder.path, 'system.mjs'), system);
});

/** Starts a run of an hour, and interrupts it once its log has all these lines. */
async function interruptAfter(lines: readonly RegExp[], args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const ofJob = { CI: 'true', GITHUB_ACTIONS: 'true', ...env };
  const { child, ended } = startCli(folder.path, ['run', ...subject, '--time-limit', '1h', '--reporter', 'json', ...args], ofJob);
  let log = '';
  child.stderr?.on('data', (bytes) => {
    log += String(bytes);
  });
  await until('the headlines', () => child.exitCode !== null || lines.every((line) => line.test(log))).finally(() => child.kill('SIGINT'));
  for (const line of lines) expect(log).toMatch(line);
  expect(log).not.toContain('::group::');
  return await ended;
}

it('has the headline of a wrong answer, and standard output only the result', async () => {
  const { code, stdout, stderr } = await interruptAfter([/^found by linearizability: \w.*\bk\d+/m], ['--scenario', 'first']);
  expect([code, JSON.parse(stdout).outcome]).toEqual([1, 'violation']);
  expect(stderr).not.toContain('does not count');
});

it('names the scenario of each finding in a list whose runs are in worker processes', async () => {
  const lines = [/^first seed 1: found by linearizability: \w/m, /^second seed 1: found by linearizability: \w/m];
  expect((await interruptAfter(lines, ['--scenario', 'first,second', '--jobs', '2'])).code).toBe(1);
});

it('has the headline of a crash, without the secret in it', async () => {
  const crashed = /^found by crashes: A node crashed: n\d exited with code 1: Error: refused /m;
  const args = ['--scenario', 'first', '--env', 'CRASH=yes-please', '--env', 'API_TOKEN'];
  const { code, stderr } = await startCli(folder.path, ['run', ...subject, ...args], { CI: 'true', API_TOKEN: TOKEN }).ended;
  expect([code, stderr]).toEqual([1, expect.stringMatching(crashed)]);
  expect(stderr).not.toContain(TOKEN);
});
