/** Commands of a user's module for its running nodes. Those of our own nodes are tested beside them. */

import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createTestAuthority } from '../../../src/runtime/test-support/certificates.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
const server = createServer((request, response) => {
  response.statusCode = request.url === '/full' ? 507 : 200;
  response.end(request.url === '/full' ? 'disk full' : JSON.stringify({ asked: `${request.method} ${request.url}` }));
});
let nodes: readonly string[];

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  nodes = ['--nodes', `http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  writeFileSync(
    join(folder.path, 'mine.mjs'),
    `export default {
      name: 'mine',
      launch: () => ({ file: 'x', args: [] }),
      client: () => ({}),
      commands: {
        compact: {
          description: 'free the space of deleted keys',
          options: { '<table>': 'what to compact', '[speed]': 'fast or slow', '--dry-run': 'change nothing', '--keep <time>': 'age' },
          run: async ({ nodes: [node], options, ask, print }) => {
            print({ ...options, ...(await ask(node, { method: 'POST', path: '/compact', body: { table: options.table } })) });
          },
        },
        fill: { description: 'fails', run: async ({ nodes: [node], ask }) => void (await ask(node, '/full')) },
        crash: { description: 'has a mistake', run: ({ nodes }) => nodes.missing.field },
      },
    };`,
  );
});

afterAll(() => {
  server.close();
  folder.remove();
});

const mine = (...args: string[]) => runCli(folder.path, './mine.mjs', ...args, ...nodes);

it('gives a command its arguments and options, asks nodes, and prints what it returns', async () => {
  const { code, stdout } = await mine('compact', 'users', '--dry-run', '--keep', '1h');
  expect([code, stdout]).toEqual([0, 'table    users\ndry-run  true\nkeep     1h\nasked    POST /compact\n']);
  expect(JSON.parse((await mine('compact', 'users', 'slow', '--json')).stdout)).toEqual({
    table: 'users',
    speed: 'slow',
    asked: 'POST /compact',
  });
});

it('reports errors of nodes, and mistakes of the module with their place', async () => {
  expect(await mine('fill')).toEqual({
    code: 255,
    stdout: '',
    stderr: `faultline: ${nodes[1]}: GET /full was answered with 507: disk full\n`,
  });
  expect(await mine('crash')).toMatchObject({ code: 255, stderr: expect.stringMatching(/TypeError: [\s\S]*mine\.mjs:\d+/) });
});

it('asks nodes with TLS that want a token', async () => {
  const authority = await createTestAuthority(folder.path, 'ca');
  const { cert, key } = await authority.sign('node');
  writeFileSync(join(folder.path, 'token'), 'a-token-for-clients');
  const secure = createHttpsServer({ cert: readFileSync(cert), key: readFileSync(key) }, ({ headers }, response) => {
    response.writeHead(headers.authorization === 'Bearer a-token-for-clients' ? 200 : 401).end('{}');
  });
  await new Promise<void>((resolve) => secure.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(secure.address() as AddressInfo).port}`;
  const fill = (...options: string[]) => runCli(folder.path, './mine.mjs', 'fill', '--nodes', address, ...options);
  expect(await fill('--tls-ca', 'ca.crt', '--client-token-file', 'token')).toEqual({ code: 0, stdout: '', stderr: '' });
  expect((await fill('--tls-ca', 'ca.crt')).stderr).toContain('was answered with 401');
  expect(await fill('--tls-ca', 'none.crt')).toMatchObject({ code: 254, stderr: expect.stringContaining('none.crt') });
  expect((await fill()).code).toBe(255);
  secure.close();
});

it('shows the commands in the help', async () => {
  expect((await runCli(folder.path, './mine.mjs', '--help')).stdout).toContain('free the space of deleted keys');
  expect((await runCli(folder.path, 'help', './mine.mjs')).stdout).toContain('Usage: faultline ./mine.mjs');
  expect((await runCli(folder.path, './mine.mjs', 'compact', '--help')).stdout).toMatch(
    /<table> \[speed\][\s\S]*--dry-run +change nothing/,
  );
});
