// Measures how long two of three NATS servers take no write, if one of them has uncommitted entries from its time as the leader.
// Usage: node nats-stall.mjs NATS_SERVER UNCOMMITTED_WRITES
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@nats-io/transport-node';

const binary = process.argv[2] ?? 'nats-server';
const uncommittedCount = Number(process.argv[3] ?? 100);
const folder = mkdtempSync(join(tmpdir(), 'nats-stall-'));
const ids = [1, 2, 3];
const servers = new Map();
const routeOf = (id) => `nats://127.0.0.1:${6260 + id}`;
const connectTo = (id) => connect({ servers: `127.0.0.1:${4260 + id}`, waitOnFirstConnect: true, ignoreClusterUpdates: true });

function start(id) {
  const client = ['--name', `${id}`, '--addr', '127.0.0.1', '--port', `${4260 + id}`];
  const files = ['--jetstream', '--store_dir', join(folder, `${id}`), '--log', join(folder, `${id}.log`)];
  const cluster = ['--cluster_name', 'stall', '--cluster', routeOf(id), '--routes', ids.map(routeOf).join(',')];
  servers.set(id, spawn(binary, [...client, ...files, ...cluster]));
}

async function kill(id) {
  servers.get(id).kill('SIGKILL');
  await once(servers.get(id), 'exit');
}

/** Repeats a request once a second until it succeeds. */
async function ask(connection, subject, body = {}) {
  for (let attempt = 0; attempt < 600; attempt += 1) {
    const second = sleep(1000);
    const reply = await connection.request(subject, JSON.stringify(body), { timeout: 1000 }).catch(() => undefined);
    if (reply !== undefined && reply.json().error === undefined) return reply.json();
    await second;
  }
  throw new Error(`no answer to ${subject} in ten minutes`);
}

/** Commits writes through a server, and returns the leader. */
async function write(id, count) {
  const connection = await connectTo(id);
  for (let i = 0; i < count; i += 1) await ask(connection, 'events');
  const { cluster } = await ask(connection, '$JS.API.STREAM.INFO.events');
  return Number(cluster.leader);
}

process.on('exit', () => {
  for (const server of servers.values()) server.kill('SIGKILL');
});
for (const id of ids) start(id);
await ask(await connectTo(1), '$JS.API.STREAM.CREATE.events', { name: 'events', num_replicas: 3 });
const first = await write(1, 10);
const others = ids.filter((id) => id !== first);

// The first leader appends entries that reach nobody. The pauses give each write an entry of its own.
const alone = await connectTo(first);
await sleep(2000);
await Promise.all(others.map(kill));
for (let i = 0; i < uncommittedCount; i += 1) {
  alone.publish('events', '{}');
  await sleep(10);
}
await kill(first);

for (const id of others) start(id);
const second = await write(others[0], uncommittedCount + 100);
await kill(second);
start(first);

const third = await connectTo(others.find((id) => id !== second));
const begin = Date.now();
await ask(third, 'events');
console.log(`${uncommittedCount} uncommitted writes: no write for ${Math.round((Date.now() - begin) / 1000)} s. Logs: ${folder}`);
process.exit();
