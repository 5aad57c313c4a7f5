/** A user's module runs the workload `watch`, or has its own workload and checker of that name. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** A log without deletes, snapshots or compactions. If it `stalls`, only new streams get more than the first 20 changes. */
const server = `
import { createServer } from 'node:http';
const log = [];
createServer(async (request, response) => {
  let body = '';
  for await (const chunk of request) body += chunk;
  const { f, key, value } = JSON.parse(body || '{}');
  if (f !== 'watch') return response.end(JSON.stringify(f === 'put' ? log.push([log.length + 1, key, value]) : 1));
  const events = log.slice(value.from - 1, process.env.MISTAKE === 'stalls' && !value.reopen ? 20 : undefined);
  response.end(JSON.stringify({ events: events.filter(([revision]) => process.env.MISTAKE !== 'skips' || revision !== 30) }));
}).listen(Number(process.env.PORT));
`;

function run(name: string, fields: string) {
  writeFileSync(join(folder.path, 'server.mjs'), server);
  writeFileSync(
    join(folder.path, `${name}.mjs`),
    `import { defineSystem, httpClient, ok } from '${new URL('../../../dist/src/system/index.js', import.meta.url)}';
    export default defineSystem({
      name: 'changes',
      launch: ({ ports }) => ({
        file: process.execPath,
        args: [${JSON.stringify(join(folder.path, 'server.mjs'))}],
        env: { PORT: String(ports.client), MISTAKE: '${name}' },
        listens: { client: ports.client, peer: ports.client },
      }),
      client: httpClient({
        request: ({ f, key, value }) => ({ method: 'POST', path: '/', body: { f, key, value } }),
        result: (_, { body }) => ok(body),
      }),
      ${fields}
    });`,
  );
  const flags = '--world simulated --workload watch --nodes 1 --concurrency 3 --rate 60 --nemesis none --time-limit 3s --seed 1';
  return runCli(folder.path, 'run', '--system', `./${name}.mjs`, ...flags.split(' '), '--results', name);
}

it.each([
  ['correct', 0, 'PASS'],
  ['skips', 1, 'returned revision 31, but not revision 30 before it'],
  ['stalls', 2, 'did not reach revision'],
])('a system with only puts and watches: %s exits with %i', async (name, code, text) => {
  const result = await run(name, "operations: ['put', 'watch'],");
  expect(result, result.stdout + result.stderr).toMatchObject({ code, stdout: expect.stringContaining(text) });
});

it("a module's own workload and checker win, also when the run is checked again without the module", async () => {
  const finish = "() => ({ verdict: 'invalid', findings: [{ rule: 'mine', message: 'Found by the module.' }] })";
  const checker = `{ name: 'watch', description: 'own', open: () => ({ history() {}, finish: ${finish} }) }`;
  const operations = '{ look: { weight: 1, readOnly: true }, touch: { weight: 1 } }';
  const found = { code: 1, stdout: expect.stringContaining('Found by the module.') };
  const result = await run('own', `workloads: [{ name: 'watch', description: 'own', checkers: [${checker}], operations: ${operations} }],`);
  expect(result, result.stdout + result.stderr).toMatchObject(found);
  expect(await runCli(folder.path, 'check', 'own/latest')).toMatchObject(found);
});
