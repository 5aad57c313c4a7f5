/** Mistakes in how a Node program uses its disk, found through the commands. Every call of `fs` is synchronous. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const folder = makeProject();
afterAll(() => folder.remove());

writeFileSync(
  join(folder.path, 'server.mjs'),
  `import fs from 'node:fs'; import { createServer } from 'node:http'; import { json } from 'node:stream/consumers';
  const [port, folder, bug] = process.argv.slice(2), file = folder + '/state';
  const state = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : {};
  function sync(path) {
    const fd = fs.openSync(path, 'r');
    fs.fsyncSync(fd);
    fs.closeSync(fd);
  }
  function save() {
    const path = bug === 'in-place' ? file : file + '.new';
    fs.writeFileSync(path, JSON.stringify(state));
    if (bug !== 'rename-without-fsync') sync(path);
    fs.renameSync(path, file);
    if (bug !== 'no-directory-fsync') sync(folder);
  }
  if (fs.existsSync(file)) sync(folder);
  createServer(async (request, response) => {
    const { f, key, value } = request.method === 'GET' ? {} : await json(request).catch(() => ({}));
    if (f === 'write') { state[key] = value; save(); }
    response.end(JSON.stringify({ value: state[key] ?? null }));
  }).listen(port);`,
);
writeFileSync(
  join(folder.path, 'system.mjs'),
  `import { httpClient, ok } from 'faultline/system';
  export default {
    name: 'saved', operations: ['read', 'write'], status: '/status',
    variants: ['in-place', 'rename-without-fsync', 'no-directory-fsync'].map((name) => ({ name })),
    launch: ({ ports, dataFolder, variant = '' }) =>
      ({ file: 'node', args: ['server.mjs', String(ports.client), dataFolder, variant], listens: { client: ports.client, peer: ports.client } }),
    client: httpClient({ request: (body) => ({ method: 'POST', path: '/', body }), result: (_, { body }) => ok(body.value) }),
  };`,
);

it.each([
  ['in-place', 'kill'],
  ['rename-without-fsync', 'power-cut'],
  ['no-directory-fsync', 'power-cut'],
])('finds %s under %s, and passes that seed without the bug', async (bug, faults) => {
  const sim = ['sim', '--system', './system.mjs', '--nemesis', faults, '--nodes', '1', '--rate', '30', '--jobs', '1'];
  const found = await runBuilt(folder.path, ...sim, '--bug', bug, '--seeds', '1..200');
  expect(found.code, found.stdout + found.stderr).toBe(1);
  const [, seed = ''] = /Seed (\d+)/.exec(found.stdout) ?? [];
  expect(await runBuilt(folder.path, ...sim, '--seeds', seed)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('PASS  Nothing wrong was found in 1 seed'),
  });
});
