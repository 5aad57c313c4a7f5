import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { packageUrl } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const server = `#!${process.execPath}
  const store = new Map();
  require('node:http').createServer((request, response) => {
    if (request.url === '/status') return response.end('{}');
    const [, key, value] = request.url.split('/');
    if (value) store.set(key, value);
    response.writeHead(store.has(key) ? 200 : 404).end(store.get(key) ?? 'unknown key');
  }).listen(process.env.PORT, '127.0.0.1');`;

// Without `defineSystem`, a simulation calls the module's own `launch`.
const module = `import { httpClient, ok } from '${packageUrl('dist/src/system/index.js')}';
  export default {
    name: 'plain',
    operations: ['read', 'write'],
    launch: ({ ports: { client } }) => ({ file: './server.cjs', env: { PORT: String(client) }, listens: { client, peer: client } }),
    client: httpClient({
      request: ({ key, value }) => ({ method: 'POST', path: '/' + key + '/' + (value ?? '') }),
      result: (_, { status, body }) => ok(status === 404 ? null : body),
    }),
  };`;

it.each(['local', 'simulated'])('runs a program without arguments that answers in text, in the world %s', async (world) => {
  writeFileSync(join(folder.path, 'server.cjs'), server, { mode: 0o755 });
  writeFileSync(join(folder.path, 'plain.mjs'), module);
  const options = ['--world', world, '--nodes', '1', '--nemesis', 'none', '--time-limit', '1s'];
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', '--system', './plain.mjs', ...options);
  expect(stdout + stderr).not.toContain('malformed');
  expect(code, stdout + stderr).toBe(0);
});
