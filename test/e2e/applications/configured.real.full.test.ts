import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { packageUrl } from '../../../src/core/index.ts';
import { makeFolder } from '../../support/resources.ts';
import { main } from '../support/cli.ts';

const { path: folder, remove } = makeFolder('faultline-configured-');
cpSync(fileURLToPath(packageUrl('src/cli/commands/init/templates/application')), folder, { recursive: true });
cpSync(fileURLToPath(packageUrl('docs/examples/application')), folder, { recursive: true });
afterAll(remove);

const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);

write('calm.yaml', 'name: calm\nsystem: ./system.yaml\nnemesis: none\ntimeLimit: 1s\nlimits: { minOk: 20 }\n');

async function expectPass(system: string, ...args: string[]): Promise<void> {
  write('system.yaml', system);
  const command = [main, 'run', '--system', './system.yaml', '--seed', '1', ...args];
  const { exitCode, all } = await execa(process.execPath, command, { cwd: folder, reject: false, all: true });
  expect(exitCode, all).toBe(0);
}

describe.skipIf(!hasProgram('/usr/sbin/pgbouncer'))('pgbouncer', () => {
  it('needs no script, also if it knows only the database of the application', () => expectPass(read('pooled.yaml'), 'calm.yaml'));

  it('may pass on every database', () => expectPass(read('pooled.yaml').replace('app = host', '* = host'), 'calm.yaml'));
});

describe('a program gets its files', () => {
  const configured = read('shop.yaml')
    .replace('node api.mjs', 'node --env-file={files.api.env} api.mjs')
    .replace("env: { PORT: '{port}', LEDGER: '{ledger.url}' }", 'files: { api.env: "PORT={port}\\nLEDGER={ledger.url}" }');

  it('on real processes', () => expectPass(configured, 'calm.yaml'));

  it('in a simulation, also after power cuts', () =>
    expectPass(configured, '--world', 'simulated', '--nemesis', 'power-cut', '--time-limit', '6s'));
});

it.each(['local', 'namespaces'])('a service can call back one that it does not need (%s)', (world) => {
  write(
    'hooks.mjs',
    `import { createServer } from 'node:http';
    const [port, own, provider] = process.argv.slice(2);
    const paid = [];
    createServer(async (request, response) => {
      const [, route, id, back] = request.url.split('/');
      if (route === 'pay') await fetch('http://' + provider + '/charge/' + id + '/' + own);
      if (route === 'charge') await fetch('http://' + back + '/paid/' + id).catch(() => {});
      if (route === 'paid') paid.push(id);
      response.end(JSON.stringify(paid));
    }).listen(Number(port));`,
  );
  const system = `name: hooks
services:
  provider: { command: 'node hooks.mjs {port}' }
  shop: { command: 'node hooks.mjs {port} {address} {provider.address}', needs: [provider] }
actions: { pay: { service: shop, request: 'POST /pay/{id}' } }
invariants: { paid once: { once: pay, query: { service: shop, request: GET /list } } }`;
  return expectPass(system, '--world', world, 'calm.yaml');
});
