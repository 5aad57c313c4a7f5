import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { ClientContext } from '../../../src/core/index.ts';
import { redis } from './system.ts';

it.each([
  ['set', 'temporarily-unavailable'],
  ['wait', 'internal'],
])('a write whose command %s gets LOADING ends as %s', async (command, error) => {
  const replies: Record<string, string> = { hello: '%1\r\n+proto\r\n:3\r\n', [command]: '-LOADING not yet\r\n' };
  const server = createServer((socket) =>
    socket.on('data', (bytes) => {
      for (const [, name = ''] of bytes.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g))
        socket.write(replies[name.toLowerCase()] ?? '+OK\r\n');
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const address: ClientContext['address'] = (_node, done) => done(undefined, { host: '127.0.0.1', port });
  const client = redis.client({ address, config: { ...redis.config, waitForReplicas: 1 } } as unknown as ClientContext);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const result = await new Promise((done) =>
    client.attempt('n1', { f: 'put', readOnly: false, key: 'a', value: 1 }, { session: 's', sequence: 1 }, done),
  );
  expect(result).toMatchObject({ error });
});
