import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createTestAuthority } from '../../../src/runtime/test-support/certificates.ts';
import { runBuilt } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const module = `import { defineSystem, httpClient, ok } from 'faultline/system';
export default defineSystem({
  name: 'store',
  operations: ['read', 'write'],
  access: () => ({ caFile: CA }),
  client: httpClient({
    request: ({ f, key, value }) => ({ method: 'GET', path: \`/\${f}/\${key}/\${value}\` }),
    result: (_, { body }) => ok(body.value),
  }),
});
`;

// Clients dial a proxy at 127.0.0.1, whatever the address of the node is.
it.each([
  ['localhost', 'localhost', 0],
  ['localhost', '127.0.0.1', 255],
])('a certificate for %s at the address %s gives exit code %i', async (certified, host, exitCode) => {
  const { path: cwd, remove } = makeProject();
  onTestFinished(remove);
  const authority = await createTestAuthority(cwd, 'authority');
  const { cert, key } = await authority.sign('store', { hostName: certified });
  const data = new Map<string, string>();
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, ({ url = '' }, response) => {
    const [, f, name = '', value = ''] = url.split('/');
    if (f === 'write') data.set(name, value);
    response.end(JSON.stringify({ value: data.get(name) ?? null }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());

  const name = randomUUID();
  const endpoint = `${host}:${(server.address() as AddressInfo).port}`;
  writeFileSync(join(cwd, 'store.mjs'), module.replace('CA', JSON.stringify(authority.ca)));
  writeFileSync(join(cwd, 'tls.yaml'), JSON.stringify({ name, endpoint, identity: `echo ${name}` }));
  const timeout = exitCode === 0 ? [] : ['--ready-timeout', '1s'];
  const { code, stdout } = await runBuilt(cwd, 'doctor', '--system', './store.mjs', '--attach', 'tls.yaml', ...timeout);
  expect([code, stdout]).toEqual([
    exitCode,
    expect.stringMatching(exitCode === 0 ? /ok +a client reads it/ : /does not match certificate/),
  ]);
});
