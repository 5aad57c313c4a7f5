import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ClientContext, NodeLaunch } from '../../../src/core/index.ts';
import type { ProbeFunction } from '../../../src/system/index.ts';
import { makeFolder } from '../../../test/support/resources.ts';
import { redis } from './system.ts';

it.each([
  ['set', 'temporarily-unavailable'],
  ['wait', 'internal'],
])('a write whose command %s gets LOADING ends as %s', async (command, error) => {
  const port = await serve(command, '-LOADING not yet');
  const address: ClientContext['address'] = (_node, done) => done(undefined, { host: '127.0.0.1', port });
  const client = redis.client({ address, config: { ...redis.config, waitForReplicas: 1 } } as unknown as ClientContext);
  onTestFinished(() => client.close());
  const result = await new Promise((done) =>
    client.attempt('n1', { f: 'put', readOnly: false, key: 'a', value: 1 }, { session: 's', sequence: 1 }, done),
  );
  expect(result).toMatchObject({ error });
});

it.each([
  ['ERR Background append only file rewriting already in progress', 409],
  ['LOADING not yet', 409],
  ['ERR unknown command', undefined],
])('a rewrite that gets "%s" has the status %s', async (message, status) => {
  const node = { host: '127.0.0.1', ports: { client: await serve('bgrewriteaof', `-${message}`) } } as Parameters<ProbeFunction>[0];
  const begin = redis.faults?.['log-rewrite']?.begin as ProbeFunction;
  const failure = await Promise.resolve(begin(node)).catch((cause) => cause);
  expect([failure.message, failure.status]).toEqual([message, status]);
});

const command = '*2\r\n$3\r\nDEL\r\n$1\r\na\r\n';
const snapshotEndingInZero = 'REDIS0009\xff1234567\0';

it.each([
  ['appendonlydir/appendonly.aof.1.incr.aof', command],
  ['appendonly.aof', command],
  ['appendonly.aof', ''],
  ['appendonly.aof', snapshotEndingInZero],
  ['appendonly.aof', snapshotEndingInZero + command],
])('a start cuts off the zeros in %s after %j', (name, data) => {
  const folder = makeFolder();
  onTestFinished(() => folder.remove());
  mkdirSync(join(folder.path, 'appendonlydir'));
  const file = join(folder.path, name);
  writeFileSync(file, data + '\0'.repeat(20), 'latin1');
  const launch = { node: 'n1', dataFolder: folder.path, addresses: {}, sidecars: {}, ports: { client: 1, peer: 1 }, args: [], config: {} };
  redis.launch(launch as unknown as NodeLaunch);
  expect(readFileSync(file, 'latin1')).toBe(data);
});

/** Starts a server that gives one command this reply, and returns its port. */
async function serve(command: string, reply: string): Promise<number> {
  const replies: Record<string, string> = { hello: '%1\r\n+proto\r\n:3\r\n', [command]: `${reply}\r\n` };
  const server = createServer((socket) =>
    socket.on('data', (bytes) => {
      for (const [, name = ''] of bytes.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g))
        socket.write(replies[name.toLowerCase()] ?? '+OK\r\n');
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}
