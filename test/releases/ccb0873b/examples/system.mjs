import { fileURLToPath } from 'node:url';
import { defineSystem, error, httpClient, ok } from 'faultline/system';

const store = fileURLToPath(new URL('./store.mjs', import.meta.url));

export default defineSystem({
  name: 'store',
  launch: ({ node, ports, peers, dataFolder }) => ({
    file: process.execPath,
    args: [store, `${ports.client}`, `${ports.peer}`, dataFolder, ...(node === 'n1' ? [] : [peers.n1])],
    listens: { client: ports.client, peer: ports.peer },
  }),
  status: '/all',
  operations: ['read', 'write'],
  client: httpClient({
    request: ({ f, key, value }) => (f === 'read' ? { method: 'GET', path: `/${key}` } : { method: 'PUT', path: `/${key}/${value}` }),
    result: (_operation, { status, body }) => (status === 200 ? ok(body) : error('internal')),
  }),
});
