// @ts-check
/**
 * Describes a system for Faultline: how to start a node, how a client sends operations to it, and how to check that all nodes have the same
 * data. Replace `server.mjs` by your own program, and adapt this file to it. All fields are typed, so an editor can complete and check
 * them.
 */
import { fileURLToPath } from 'node:url';
import { defineSystem, error, httpClient, isJsonObject, isOperationError, ok } from 'faultline/system';

export default defineSystem({
  name: 'example',
  description: 'A store with one primary: every node asks it, so that no answer is stale.',

  // Returns the command that starts a node; it is called for each start. `ports` are reserved for this node. `peers` are the addresses at
  // which the node must dial the others. They belong to proxies, which cause the network faults: connections to other addresses are not
  // affected.
  launch: ({ node, peers, ports, dataFolder, variant, args }) => ({
    file: process.execPath, // The path of a program, or its name in PATH.
    args: [
      fileURLToPath(new URL('./server.mjs', import.meta.url)),
      ...['--id', node, '--client-port', `${ports.client}`, '--peer-port', `${ports.peer}`, '--data', dataFolder],
      ...Object.entries(peers).flatMap(([name, address]) => ['--peer', `${name}=${address}`]),
      ...(variant === undefined ? [] : ['--bug', variant]),
      ...args,
    ],
    listens: { client: ports.client, peer: ports.peer }, // The node is ready as soon as it answers here.
  }),

  // How to get the status of a node: a path, a request, a command or a function. Faultline uses it to check whether a node is ready (unless
  // there is a field `ready`), and to check after the faults whether all nodes have the same data.
  status: '/status',
  // Whether the status of all nodes shows the same data: here, the same number of writes. Without this function, the statuses must be
  // equal.
  converged: (bodies) => new Set([...bodies.values()].map((body) => isJsonObject(body) && body['version'])).size === 1,

  // Acknowledged writes are on disk, so a default run also stops all nodes at once. Remove this if your data lives only in memory.
  durable: true,
  // If a majority serves without the other nodes, import `majority` and add `whoServes: majority`. A default run then tests failovers.

  // How often idle nodes exchange messages, and the shortest and longest time until they give up on a leader. Faults last longer than that.
  timing: () => ({ roundMs: 100, failoverMs: [500, 1000] }),

  // If your nodes elect a leader, read their role from the status, so that faults aim at the leader. With `state`, the checker finds nodes
  // that have different data at the same index, even if no client reads it (docs/guides/raft.md).
  // checkers: ['raft-safety'],
  // readStatus(body) {
  //   const { role, term, applied, hash } = Object(body);
  //   return { role, leads: role === 'leader', epoch: term, state: { index: applied, hash } };
  // },

  client: httpClient({
    // The operations of the workload `register` are read, write and cas; those of `kv` are get, put, append, cas and delete.
    request({ f, key = '', value }) {
      const path = `/kv/${encodeURIComponent(key)}`;
      if (f === 'read') return { method: 'GET', path };
      if (f === 'write') return { method: 'PUT', path, body: { value } };
      if (f !== 'cas' || !Array.isArray(value)) throw new Error(`this client supports read, write and cas, not ${f}`);
      return { method: 'PUT', path, body: { expected: value[0] ?? null, value: value[1] ?? null } };
    },

    // Return a definite error (`not-leader`, `precondition-failed`, `temporarily-unavailable`, ...) only if the operation certainly had no
    // effect. Otherwise a correct system is reported as broken. If the effect is not certain, return `internal`. This function is not
    // called if there is no response: then the effect of a write counts as unknown.
    result(_operation, { status, body }) {
      const fields = isJsonObject(body) ? body : {};
      if (status === 200) return ok(fields['value'] ?? null);
      const code = fields['error'];
      return isOperationError(code) ? error(code, 'seen' in fields ? { seen: fields['seen'] ?? null } : {}) : error('internal');
    },
  }),

  // Bugs that the program can have on purpose, for `--bug`. If Faultline finds them, you can trust a run in which it finds nothing.
  variants: [{ name: 'local-reads', description: 'Nodes answer reads from their own copy, which may be old.' }],
});
