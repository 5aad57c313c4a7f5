/**
 * Registers on the npm package liferaft. The library keeps its term and vote only in memory, so use no faults that restart a node. See
 * findings/README.md.
 *
 *   npm install --no-save liferaft@1.0.0 memdown@1
 *   npx faultline sim --system ./bench/libraries/liferaft.mjs --workload register --nemesis partition
 */
import { fileURLToPath } from 'node:url';
import { defineSystem, error, httpClient, ok } from 'faultline/system';

const server = fileURLToPath(new URL('./liferaft-server.mjs', import.meta.url));

export default defineSystem({
  name: 'liferaft',
  description: 'Registers whose reads and writes are commands in the log of liferaft.',
  launch: ({ node, peers, ports }) => ({
    file: process.execPath,
    args: [server, JSON.stringify({ node, peers, ports })],
    listens: { client: ports.client, peer: ports.peer },
  }),
  status: '/status',
  client: httpClient({
    request: ({ f, key, value }) => ({ method: 'POST', path: '/', body: { f, key, value } }),
    result: (_operation, { body }) => (body.error === undefined ? ok(body.value) : error(body.error, { hint: body.leader })),
  }),
});
