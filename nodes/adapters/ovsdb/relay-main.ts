/**
 * `node relay-main.js FOLDER ROUTES`: forwards connections. ROUTES is a JSON list of pairs [from, to], each a Unix socket in FOLDER or a
 * TCP address.
 *
 * An OVSDB node listens at the same address that it announces, so no proxy could stand between two nodes. Unix sockets solve this: each
 * node has its own folder, in which the socket of another node is this relay.
 */
import { rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import type { Address } from '../../../src/core/index.ts';

type Endpoint = string | Address;

const [folder = '.', routes = '[]'] = process.argv.slice(2);
process.chdir(folder);
for (const [from, to] of JSON.parse(routes) as [Endpoint, Endpoint][]) {
  if (typeof from === 'string') rmSync(from, { force: true });
  createServer((incoming) => {
    const outgoing = connect(typeof to === 'string' ? { path: to } : to);
    forward(incoming, outgoing);
    forward(outgoing, incoming);
  }).listen(from);
}

function forward(source: Socket, destination: Socket): void {
  // An error is followed by `close`.
  source.on('error', () => {});
  source.on('close', () => destination.destroy());
  source.pipe(destination);
}
