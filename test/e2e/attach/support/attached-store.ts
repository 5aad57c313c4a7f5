/** A store that runs in the test's process, as if something else had deployed it, and a project from which `--attach` reaches it. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { makeProject } from '../../support/own-project.ts';

/** It has no `launch`. Its `setUp`, `bootstrap` and fault each leave a request that the store remembers. */
const module = `import { defineSystem, error, httpClient, ok } from 'faultline/system';
const tell = (what) => (cluster) => fetch(\`http://127.0.0.1:\${cluster.ports(cluster.nodes[0]).client}/admin/\${what}\`);
export default defineSystem({
  name: 'store',
  operations: ['read', 'write'],
  setUp: (_, cluster) => tell('set-up')(cluster),
  bootstrap: tell('bootstrap'),
  faults: { compact: { description: 'compacts', isInstant: true, begin: { method: 'POST', path: '/admin/compact' } } },
  client: httpClient({
    request: ({ f, key, value }) => ({ method: 'GET', path: \`/\${f}/\${key}/\${JSON.stringify(value)}\` }),
    result: (_, { status, body }) => (status === 200 ? ok(body.value) : error('temporarily-unavailable')),
  }),
});
`;

/** While its file exists, a node refuses all operations. */
export const outage = { begin: 'touch {node}.down', proof: 'test -e {node}.down', end: 'rm -f {node}.down' } as const;

export interface AttachedStore {
  readonly cwd: string;
  /** At first, somebody else's value under a key that workloads use. */
  readonly data: Map<string, unknown>;
  readonly adminRequests: string[];
  /** Of the first node. */
  readonly address: string;
  /** Writes `staging.yaml` with these keys beside the usual ones. */
  attachWith(keys: object): void;
  /** The nodes that have the fault `outage` now. */
  downNodes(): string[];
  /** The text of all files under `results`. */
  storedText(): string;
}

export const runArguments: readonly string[] = ['run', '--system', './store.mjs', '--attach', 'staging.yaml', '--time-limit', '3s'];

/** For one test. Two nodes answer from the same data. */
export async function startAttachedStore(): Promise<AttachedStore> {
  const { path: cwd, remove } = makeProject();
  onTestFinished(remove);
  writeFileSync(join(cwd, 'store.mjs'), module);
  const data = new Map<string, unknown>([['k0', 'foreign']]);
  const adminRequests: string[] = [];
  const isDown = (node: string): boolean => existsSync(join(cwd, `${node}.down`));

  const nodes: Record<string, string> = {};
  for (const node of ['east', 'west']) {
    const server = createServer(({ url = '' }, response) => {
      const [, f, key = '', value = ''] = url.split('/');
      if (f === 'admin') adminRequests.push(key);
      if ((f === 'read' || f === 'write') && isDown(node)) response.statusCode = 503;
      else if (f === 'write') data.set(key, JSON.parse(decodeURIComponent(value)));
      response.end(JSON.stringify({ value: data.get(key) ?? null }));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    nodes[node] = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  // Runs on one machine exclude each other by this name.
  const name = `staging-${randomUUID()}`;
  return {
    cwd,
    data,
    adminRequests,
    address: nodes['east'] ?? '',
    attachWith: (keys) => writeFileSync(join(cwd, 'staging.yaml'), JSON.stringify({ name, nodes, identity: `echo ${name}`, ...keys })),
    downNodes: () => Object.keys(nodes).filter(isDown),
    storedText() {
      const files = readdirSync(join(cwd, 'results'), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
      return files.map((file) => readFileSync(join(file.parentPath, file.name), 'utf8')).join('\n');
    },
  };
}
