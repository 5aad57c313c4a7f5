import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageUrl } from '../../../src/core/index.ts';

interface SmallSystem {
  /** JavaScript that the server runs at its start, and before each operation. It sees `fs`, `dataFolder`, `store`, `count` and `response`. */
  readonly atStart?: string;
  readonly atOperation?: string;
  /** JavaScript that it runs before it answers for its status. */
  readonly atStatus?: string;
  /** Shell commands that run before the server, like `ulimit -n 64`. */
  readonly limits?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Shell commands that start the server, which is `"$@"`. */
  readonly starts?: string;
  /** JavaScript for further fields of the module, which replace those of `small`. It sees `small`, `fs` and `spawn`. */
  readonly fields?: string;
}

/** Writes a module for one server with registers in memory, and a suite of one short run: `NAME.mjs` and `NAME.yaml`. */
export function writeSmallSystem(folder: string, name: string, system: SmallSystem, suite: object = {}): void {
  const { atStart = '', atOperation = '', atStatus = '', limits = ':', env = {}, starts = 'exec "$@"', fields = '' } = system;
  const server = `
    const fs = require('node:fs');
    const [port, dataFolder] = process.argv.slice(2);
    const store = new Map();
    let count = 0;
    ${atStart};
    require('node:http').createServer((request, response) => {
      if (request.url === '/status') {
        ${atStatus};
        return response.end('{}');
      }
      count += 1;
      ${atOperation};
      const { f, key, value } = JSON.parse(decodeURIComponent(request.url.slice(1)));
      if (f === 'write') store.set(key, value);
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ value: store.get(key) ?? null }));
    }).listen(port, '127.0.0.1');`;
  const args = ['-c', `${limits}; ${starts}`, 'sh', process.execPath, join(folder, `${name}.cjs`)];
  const module = `
    import { defineSystem, httpClient, ok } from '${packageUrl('dist/src/system/index.js')}';
    import { spawn } from 'node:child_process';
    import fs from 'node:fs';
    const small = {
      name: 'small',
      description: 'One server.',
      launch: ({ ports, dataFolder }) => ({
        file: 'sh',
        args: [...${JSON.stringify(args)}, String(ports.client), dataFolder],
        env: ${JSON.stringify(env)},
        listens: { client: ports.client, peer: ports.client },
      }),
      status: '/status',
      client: httpClient({
        request: (operation) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify(operation)) }),
        result: (_, { body }) => ok(body.value),
      }),
    };
    export default defineSystem({ ...small, ${fields} });`;
  const workload = { name: 'register', keys: 1, mix: { read: 50, write: 50 } };
  const entry = { name, system: `./${name}.mjs`, nodes: 1, workload, concurrency: 2, timeLimit: '3s', nemesis: 'none', seeds: 1, ...suite };
  writeFileSync(join(folder, `${name}.cjs`), server);
  writeFileSync(join(folder, `${name}.mjs`), module);
  writeFileSync(join(folder, `${name}.yaml`), JSON.stringify(entry));
}
