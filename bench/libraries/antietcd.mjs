/**
 * The npm package antietcd, started by its own command, with the option that makes reads linearizable. See findings/README.md.
 *
 *   npm install --no-save antietcd@1.3.1
 *   npx faultline sim --system ./bench/libraries/antietcd.mjs --workload register
 */
import { createRequire } from 'node:module';
import { defineSystem, error, httpClient, ok } from 'faultline/system';

const app = createRequire(import.meta.url).resolve('antietcd/antietcd-app.js');

export default defineSystem({
  name: 'antietcd',
  description: 'A small replacement for etcd. Every write goes to all nodes that follow the leader.',
  launch({ node, peers, ports, dataFolder, args }) {
    const cluster = Object.entries({ ...peers, [node]: `127.0.0.1:${ports.peer}` }).map(([name, address]) => `${name}=http://${address}`);
    const options = {
      node_id: node,
      ip: '127.0.0.1',
      port: ports.peer,
      cluster: cluster.sort().join(','),
      cluster_key: 'key',
      data: `${dataFolder}/data.gz`,
      stale_read: 0,
      use_base64: 0,
      logs: 'cluster',
      election_timeout: 500,
      heartbeat_timeout: 100,
      leadership_timeout: 300,
      reconnect_interval: 100,
    };
    return {
      file: process.execPath,
      args: [app, ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, `${value}`]), ...args],
      listens: { client: ports.peer, peer: ports.peer },
    };
  },
  status: { method: 'POST', path: '/v3/maintenance/status', body: {} },
  converged: (bodies) => new Set([...bodies.values()].map(({ header, leader }) => `${header.revision} ${leader}`)).size === 1,
  client: httpClient({
    request({ f, key, value }) {
      const put = (written) => ({ request_put: { key, value: JSON.stringify(written) } });
      const get = { request_range: { key } };
      const txn = (body) => ({ method: 'POST', path: '/v3/kv/txn', body });
      if (f === 'read') return txn({ success: [get] });
      if (f === 'write') return txn({ success: [put(value)] });
      const [expected, next] = value;
      const test = expected === null ? { target: 'VERSION', version: 0 } : { target: 'VALUE', value: JSON.stringify(expected) };
      return txn({ compare: [{ key, result: 'EQUAL', ...test }], success: [put(next)] });
    },
    result({ f }, { status, body }) {
      if (status !== 200) return error('internal');
      if (!body.succeeded) return error('precondition-failed');
      const [found] = f === 'read' ? body.responses[0].response_range.kvs : [];
      return ok(found === undefined ? null : JSON.parse(found.value));
    },
  }),
});
