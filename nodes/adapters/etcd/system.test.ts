import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { ClientContext } from '../../../src/core/index.ts';
import { askQuorum, type Endpoint } from './gateway.ts';
import { fillerEntries } from './snapshot.ts';
import { watchClient } from './watch.ts';

const compacted = 'etcdserver: mvcc: required revision has been compacted';

it.each([
  ['the refusal of 3.4', { error: compacted, message: compacted, code: 11 }, { type: 'ok' }],
  ['the refusal of 3.6', { message: compacted, code: 11 }, { type: 'ok' }],
  ['another error', { message: 'etcdserver: request timed out', code: 14 }, { error: 'internal' }],
])('a repeated compaction understands %s', async (_, body, expected) => {
  const { host, ports } = await serve((_request, response) => response.writeHead(400).end(JSON.stringify(body)));
  const address: ClientContext['address'] = (_node, done) => done(undefined, { host, port: ports.client });
  const client = watchClient({ address, config: {} } as unknown as ClientContext);
  onTestFinished(() => client.close());
  const operation = { f: 'compact', readOnly: false, value: 5 };
  const result = await new Promise((done) => client.attempt('n1', operation, { session: 's', sequence: 1 }, done));
  expect(result).toMatchObject(expected);
});

it.each<[string, number, RequestListener]>([
  ['a broken connection', 503, (request) => request.socket.destroy()],
  ['a dropped proposal', 503, (_, response) => response.writeHead(500).end()],
  ['a lack of permission', 403, (_, response) => response.writeHead(403).end()],
])('a change of members reports %s with the status %d', async (_, status, answer) => {
  await expect(askQuorum(await serve(answer), '/v3/cluster/member/remove', {})).rejects.toMatchObject({ status });
});

it.each([
  ['--snapshot-count=3000', 2000],
  ['--experimental-snapshot-catchup-entries 100', -4900],
  ['--snapshot-catchup-entries=6000', 1000],
])("a user's flag %s changes the filler by %d entries", (flag, difference) => {
  const own = 'etcd --snapshot-count 1000';
  expect(fillerEntries(`${own} ${flag}`) - fillerEntries(own)).toBe(difference);
});

async function serve(answer: RequestListener): Promise<Endpoint> {
  const server = createServer(answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { host: '127.0.0.1', ports: { client: port, peer: port, status: port }, signal: new AbortController().signal };
}
