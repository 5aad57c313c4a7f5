/** `doctor` tries `appliesOnce` on an attached store, which keeps its data and its sessions from one trial to the next. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const module = `import { defineSystem, httpClient, ok } from 'faultline/system';
export default defineSystem({
  name: 'store',
  defaultWorkload: 'kv',
  operations: ['get', 'append'],
  appliesOnce: true,
  client: httpClient({
    request: (operation, identity) => ({ method: 'POST', path: '/op/' + encodeURIComponent(JSON.stringify({ ...operation, ...identity })) }),
    result: (_, { body }) => ok(body.value),
  }),
});
`;

it.each([
  [true, 0, 'that is sent twice takes effect once'],
  [false, 1, '`appliesOnce` does not hold'],
])('a store that knows sessions (%s) gives exit code %i each time', async (knowsSessions, exitCode, step) => {
  const { path: cwd, remove } = makeProject();
  onTestFinished(remove);
  const data = new Map([['k0', 'foreign']]);
  const sequences = new Map<string, number>();
  const server = createServer(({ url = '' }, response) => {
    if (!url.startsWith('/op/')) return void response.end('{}');
    const { f, key, value, session, sequence } = JSON.parse(decodeURIComponent(url.slice('/op/'.length)));
    const isRepeat = knowsSessions && sequence <= (sequences.get(session) ?? 0);
    if (f === 'append' && !isRepeat) {
      data.set(key, (data.get(key) ?? '') + value);
      sequences.set(session, sequence);
    }
    response.end(JSON.stringify({ value: data.get(key) ?? null }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());

  const name = randomUUID();
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  writeFileSync(join(cwd, 'store.mjs'), module);
  writeFileSync(join(cwd, 'store.yaml'), JSON.stringify({ name, endpoint, identity: `echo ${name}` }));
  for (const trial of ['first', 'second']) {
    const { code, stdout } = await runBuilt(cwd, 'doctor', '--system', './store.mjs', '--attach', 'store.yaml');
    expect([code, stdout], trial).toEqual([exitCode, expect.stringContaining(step)]);
  }
  expect([...data].filter(([key]) => key.startsWith('k'))).toEqual([['k0', 'foreign']]);
});
