/** A module declares what its queue promises, and its runs are held to that, also when they are checked again without it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** Every fifth dequeue of an element goes wrong: its answer is an error, or it leaves the element in the queue. */
const server = `
import { createServer } from 'node:http';
const queues = {};
let count = 0;
createServer(async (request, response) => {
  let body = '';
  for await (const chunk of request) body += chunk;
  const { f, key, value } = JSON.parse(body || '{}');
  const queue = (queues[key] ??= []);
  if (f === 'enqueue') queue.push(value);
  const mistake = f === 'dequeue' && queue.length > 0 && ++count % 5 === 0 && count < 20 ? process.env.MISTAKE : undefined;
  response.statusCode = mistake === 'drops' ? 500 : 200;
  response.end(JSON.stringify({ value: f !== 'dequeue' ? value : mistake === 'repeats' ? queue[0] : queue.shift() }));
}).listen(Number(process.env.PORT));
`;

async function run(name: string, mistake: string, promises: object) {
  writeFileSync(join(folder.path, 'server.mjs'), server);
  writeFileSync(
    join(folder.path, `${name}.mjs`),
    `import { defineSystem, error, httpClient, ok } from '${new URL('../../../dist/src/system/index.js', import.meta.url)}';
    export default defineSystem({
      name: 'jobs',
      launch: ({ ports }) => ({
        file: process.execPath,
        args: [${JSON.stringify(join(folder.path, 'server.mjs'))}],
        env: { PORT: String(ports.client), MISTAKE: '${mistake}' },
        listens: { client: ports.client, peer: ports.client },
      }),
      client: httpClient({
        request: ({ f, key, value }) => ({ method: 'POST', path: '/', body: { f, key, value } }),
        result: (_, { status, body }) => (status === 200 ? ok(body.value ?? null) : error('internal')),
      }),
      queue: () => (${JSON.stringify(promises)}),
    });`,
  );
  const flags = '--world simulated --workload total-queue --nodes 1 --nemesis none --time-limit 3s --seed 1';
  return runCli(folder.path, 'run', '--system', `./${name}.mjs`, ...flags.split(' '), '--results', name);
}

it.each([
  ['a', 'repeats', {}, 1, 'dequeued twice'],
  ['b', 'repeats', { delivery: 'at-least-once' }, 0, '3 duplicated'],
  ['c', 'drops', {}, 2, 'may have taken'],
  ['d', 'drops', { unansweredDequeue: 'removes-nothing' }, 1, 'was lost'],
])('%s: a queue that %s and declares %j exits with %i', async (name, mistake, promises, code, text) => {
  const result = await run(name, mistake, promises);
  expect(result, result.stdout + result.stderr).toMatchObject({ code, stdout: expect.stringContaining(text) });
  expect(await runCli(folder.path, 'check', `${name}/latest`)).toMatchObject({ code });
});

it('refuses an unknown declaration, and the option for files with a run', async () => {
  expect(await run('e', 'drops', { delivery: 'twice' })).toMatchObject({ code: 255, stderr: expect.stringContaining('at-least-once') });
  await run('f', 'none', {});
  const { code, stderr } = await runCli(folder.path, 'check', 'f/latest', '--unanswered-dequeue', 'removes-nothing');
  expect([code, stderr]).toEqual([254, expect.stringContaining('--unanswered-dequeue is for history files')]);
});
