/** The limit `p99` in runs with scenarios, which leave little time between their faults. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { packageUrl } from '../../../src/core/index.ts';
import { latestRun, makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function gate(suite: object) {
  const entry = { name: 'gate', seeds: 1, nemesis: { scenarios: true }, gate: { p99: '200ms' }, ...suite };
  writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(entry));
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', 'suite.yaml', '--world', 'simulated');
  return { code, output: stdout + stderr };
}

/** One node with a register on disk. `delayMs` sees the number of the write. */
function storeWith(delayMs: string) {
  const server = `
    import { existsSync, readFileSync, writeFileSync } from 'node:fs';
    import { createServer } from 'node:http';
    let count = 0;
    createServer(async (request, response) => {
      const [, f, key, value] = request.url.split('/');
      const file = process.env.DATA + '/' + key;
      if (f === 'write') {
        count += 1;
        await new Promise((resolve) => setTimeout(resolve, ${delayMs}));
        writeFileSync(file, value);
      }
      response.setHeader('content-type', 'application/json');
      response.end(f === 'read' && existsSync(file) ? readFileSync(file) : 'null');
    }).listen(process.env.PORT, '127.0.0.1');`;
  const module = `
    import { defineSystem, httpClient, ok } from '${packageUrl('dist/src/system/index.js')}';
    export default defineSystem({
      name: 'store',
      operations: ['read', 'write'],
      launch: ({ ports, dataFolder }) => ({
        file: process.execPath,
        args: [${JSON.stringify(join(folder.path, 'server.mjs'))}],
        env: { PORT: String(ports.client), DATA: dataFolder },
        listens: { client: ports.client, peer: ports.client },
      }),
      client: httpClient({
        request: ({ f, key, value }) => ({ method: 'GET', path: ['', f, key, JSON.stringify(value)].join('/') }),
        result: (_, { body }) => ok(body),
      }),
    });`;
  writeFileSync(join(folder.path, 'server.mjs'), server);
  writeFileSync(join(folder.path, 'store.mjs'), module);
  return { system: './store.mjs', nodes: 1, workload: 'register', timeLimit: '10s' };
}

it('passes the correct Raft in a seed whose faults cause elections after they have ended, and the run can be replayed', async () => {
  const { code, output } = await gate({ system: 'raft', workload: 'kv' });
  expect(output).toMatch(/✓ p99 latency of gate/);
  expect(code).toBe(0);
  expect(JSON.parse(readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8')).figures.settledCount).toBeGreaterThan(300);
  const replayed = await runBuilt(folder.path, 'replay', latestRun(folder.path));
  expect(replayed.stdout).toMatch(/identical/i);
});

it.each([
  ['every write', '300'],
  ['one write in ten', 'count % 10 === 0 ? 300 : 1'],
])('fails a store in which %s takes 300 ms', async (_, delayMs) => {
  const { code, output } = await gate(storeWith(delayMs));
  expect(output).toMatch(/✗ p99 latency of gate +30\d.* ms.*of \d+ operations/s);
  expect(code).toBe(1);
});

it('is inconclusive with too few operations, unless several of them are slow', async () => {
  const few = { nemesis: 'none', rate: 2, concurrency: 1, timeLimit: '5s' };
  const quick = await gate({ ...storeWith('1'), ...few });
  expect(quick.output).toContain('fewer than 100 operations ended ok outside faults and recoveries');
  expect(quick.output).not.toMatch(/p99 \d/);
  expect(quick.code).toBe(2);
  expect((await gate({ ...storeWith('300'), ...few })).code).toBe(1);
});
