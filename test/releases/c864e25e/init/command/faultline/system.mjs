// @ts-check
/**
 * Describes a system that clients use through a command: here Redis and `redis-cli`, with one primary and its replicas. It works at once if
 * both are installed. Replace them by your own, then try each step: npx faultline doctor --system ./faultline/system.mjs
 *
 * Each operation starts a process. That is too slow for Python or a JVM: use `programClient` there (docs/guides/program-client.md).
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { asyncClient, defineSystem, error, ok } from 'faultline/system';

const run = promisify(execFile);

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

  // What all nodes must agree on after the faults: the output of a command. A node is ready as soon as it succeeds.
  status: { file: 'redis-cli', args: ['-h', '{host}', '-p', '{client}', 'dbsize'] },

  client: asyncClient({
    open: async (address) => address,
    close: () => {},

    // Return a definite error (`not-leader`, `temporarily-unavailable`, ...) only if the operation certainly had no effect. If this function
    // throws, the effect counts as unknown.
    async attempt({ host, port }, { f, key = '', value }) {
      const command = async (...args) => (await run('redis-cli', ['-h', host, '-p', `${port}`, ...args], { timeout: 5000 })).stdout.trim();
      if (f !== 'read' && f !== 'write') throw new Error(`this client supports read and write, not ${f}`);
      // Without options GETEX reads like GET, but replicas, which may be behind, refuse it.
      const answer = f === 'read' ? await command('GETEX', key) : await command('SET', key, JSON.stringify(value));
      if (answer.startsWith('READONLY')) return error('not-leader');
      if (f === 'read') return ok(answer === '' ? null : JSON.parse(answer));
      if (answer !== 'OK') throw new Error(answer);
      return ok();
    },
  }),
});
