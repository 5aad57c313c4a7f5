// @ts-check
/**
 * Describes a system whose clients use a library: here Redis, with one primary and its replicas. It works at once if `redis-server` and the
 * package `ioredis` are installed. Replace both by your own, then try each step: npx faultline doctor --system ./faultline/system.mjs
 */

import { asyncClient, defineSystem, error, ok } from 'faultline/system';
import { Redis } from 'ioredis';

/** @param {{ host: string, port: number }} address */
async function connect({ host, port }) {
  // Turn off all repetitions of the library: a repeated write would have a second effect.
  const never = { retryStrategy: () => null, maxRetriesPerRequest: 0, autoResendUnfulfilledCommands: false, enableOfflineQueue: false };
  const redis = new Redis({ host, port, lazyConnect: true, ...never });
  redis.on('error', () => {}); // Each command reports its own error.
  await redis.connect();
  return redis;
}

export default defineSystem({
  name: 'mine',

  // Of the operations of the workload `register`, all but compare-and-swap (`cas`).
  operations: ['read', 'write'],

  // Acknowledged writes are on disk, so a default run also stops all nodes at once. Remove this if your data lives only in memory.
  durable: true,

  // How often idle nodes exchange messages, and the shortest and longest time until they give up on a leader. Faults last longer than that.
  // timing: () => ({ roundMs: 100, failoverMs: [500, 1000] }),

  // If your nodes elect a leader, read their role from the status, so that faults aim at the leader. With `state`, the checker finds nodes
  // that have different data at the same index, even if no client reads it (docs/guides/raft.md).
  // checkers: ['raft-safety'],
  // readStatus(body) {
  //   const { role, term, applied, hash } = Object(body);
  //   return { role, leads: role === 'leader', epoch: term, state: { index: applied, hash } };
  // },

  // Starts a node. `ports` are reserved for it. `addresses` has one address for each node, at which all others must dial it: these belong to
  // proxies, which cause the network faults.
  launch({ node, addresses, ports, dataFolder }) {
    const [[first, primary] = ['', '']] = Object.entries(addresses);
    const storage = ['--dir', dataFolder, '--appendonly', 'yes', '--appendfsync', 'always'];
    const replication = node === first ? [] : ['--replicaof', ...primary.split(':')];
    return {
      file: 'redis-server', // The path of a program, or its name in PATH.
      args: ['--port', `${ports.client}`, '--bind', '127.0.0.1', ...storage, ...replication],
      listens: { client: ports.client, peer: ports.client }, // Where clients and peers dial it.
    };
  },

  // What all nodes must agree on after the faults. A node is ready as soon as this succeeds.
  async status({ host, ports }) {
    const redis = await connect({ host, port: ports.client });
    const keys = (await redis.keys('*')).sort();
    const values = keys.length === 0 ? [] : await redis.mget(keys);
    redis.disconnect();
    return { keys, values };
  },

  client: asyncClient({
    open: connect,
    close: (redis) => redis.disconnect(),

    // Return a definite error (`not-leader`, `temporarily-unavailable`, ...) only if the operation certainly had no effect. If this function
    // throws, the effect counts as unknown.
    async attempt(redis, { f, key = '', value }) {
      try {
        // Without options GETEX reads like GET, but replicas, which may be behind, refuse it.
        if (f === 'read') return ok(JSON.parse(String((await redis.call('GETEX', key)) ?? 'null')));
        if (f !== 'write') throw new Error(`this client supports read and write, not ${f}`);
        await redis.set(key, JSON.stringify(value));
        return ok();
      } catch (cause) {
        if (cause instanceof Error && cause.message.startsWith('READONLY')) return error('not-leader');
        throw cause;
      }
    },
  }),
});
