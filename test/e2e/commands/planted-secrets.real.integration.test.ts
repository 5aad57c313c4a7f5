import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { secretNames, tokens, waysToWrite } from '../../../src/secrets/test-support/plants.ts';
import { makeFolder, runCli } from '../support/cli.ts';
import { contentOf } from '../support/shop.ts';

const plant = fc.record({ name: secretNames, token: tokens });
const plantings = fc.record({
  ofCommand: tokens,
  ofDescription: fc.tuple(plant, tokens, tokens),
  ofLogin: fc.tuple(plant, tokens),
  inUrl: plant,
  inHeader: plant,
  inBodies: fc.array(plant, { minLength: waysToWrite.length, maxLength: waysToWrite.length }),
  nameless: tokens,
});
type Planting = typeof plantings extends fc.Arbitrary<infer T> ? T : never;

/** Stores each order twice, and refuses one without the token of its login. The export does not read `traffic.txt`. */
const server = `
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
const { session, query, headers, bodies, nameless } = JSON.parse(readFileSync('traffic.txt', 'utf8'));
const { PORT, STORE, WRITTEN, DSN, HOOK, SIGNER } = process.env;
const settings = [process.env[WRITTEN], DSN, HOOK, SIGNER].join(' ');
console.log(settings);
if (STORE) console.log(bodies.filter((body) => !body.includes('\\n')).join('\\n'));
const ids = [];
createServer(async (request, response) => {
  request.resume();
  const id = request.url.split(/[/?]/)[2];
  if (request.url === '/login') return response.writeHead(200, { 'x-auth-token': session }).end();
  if (!STORE) {
    if (request.url.startsWith('/orders/')) ids.push(id);
    return response.end(request.method === 'GET' ? JSON.stringify(ids) : '{}');
  }
  if (request.headers.authorization !== 'Bearer ' + session) return response.writeHead(401).end();
  console.log(id, session);
  const post = (path, body) => fetch(STORE + path + id + query, { method: 'POST', headers, body }).then((answer) => answer.text());
  await post('/orders/', bodies.join('\\r\\n'));
  await post('/orders/', 'zoe,' + nameless);
  await post('/notes/', JSON.stringify({ note: settings }));
  response.end();
}).listen(Number(PORT), '127.0.0.1');`;

function writePrograms(folder: string, { ofLogin, inUrl, inHeader, inBodies, nameless }: Planting): void {
  const traffic = {
    session: ofLogin[1],
    query: `?${inUrl.name}=${inUrl.token}`,
    headers: { [inHeader.name]: inHeader.token },
    bodies: inBodies.map(({ name, token }, i) => waysToWrite[i]?.(name, token)),
    nameless,
  };
  writeFileSync(join(folder, 'server.mjs'), server);
  writeFileSync(join(folder, 'traffic.txt'), JSON.stringify(traffic));
}

function descriptionOf({ ofDescription: [written, inDsn, inHook], ofLogin: [login] }: Planting): string {
  const variable = written.name.replace('-', '_');
  return `name: shop
services:
  store: { command: node server.mjs, env: { PORT: '{port}' } }
  api:
    command: node server.mjs
    needs: [store]
    env:
      PORT: '{port}'
      STORE: '{store.url}'
      WRITTEN: ${variable}
      ${variable}: ${written.token}
      DSN: shop:${inDsn}@tcp(db)/shop
      HOOK: https://chat.example/hooks/${inHook}
    login: { request: POST /login, body: { ${login.name}: ${login.token} }, capture: { token: header x-auth-token } }
    headers: { authorization: 'Bearer {token}' }
actions:
  order: { service: api, request: 'POST /orders/{id}' }
invariants:
  each order is stored once: { once: order, query: { service: store, request: GET /orders } }
`;
}

/** Matches the start of each planted token, with the text before it. The prefix alone also occurs in base64 by chance. */
function anyTokenOf(planting: Planting): RegExp {
  const starts = JSON.stringify(planting).match(/zq7\w{6}/g) ?? [];
  return new RegExp(`.{0,60}(${starts.join('|')})`, 'g');
}

it('no planted secret is in a bundle, which still runs', async () => {
  const exportAndRun = async (planting: Planting): Promise<void> => {
    const sender = makeFolder();
    onTestFinished(() => sender.remove());
    const bundle = join(sender.path, 'bundle');
    writePrograms(sender.path, planting);
    writeFileSync(join(sender.path, 'shop.yaml'), descriptionOf(planting));
    const settings = ['--seed', '1', '--nemesis', 'none', '--time-limit', '500ms', '--rate', '20', '--env', `SIGNER=${planting.ofCommand}`];
    const violation = { code: 1, stdout: expect.stringContaining('Duplicate write') };
    expect(await runCli(sender.path, 'run', '--system', './shop.yaml', ...settings)).toMatchObject(violation);
    const stories = readFileSync(join(sender.path, 'results/latest/calls.json'), 'utf8');
    expect(stories).toContain(planting.nameless);
    const named = [planting.ofDescription[0], planting.inUrl, planting.inHeader, ...planting.inBodies];
    expect(named.filter(({ token }) => stories.includes(token))).toEqual([]);

    expect(await runCli(sender.path, 'report', '--export', 'bundle', '--output', bundle)).toMatchObject({ code: 0 });
    expect(contentOf(bundle).match(anyTokenOf(planting))).toBeNull();
    expect(readFileSync(join(bundle, 'calls.json'), 'utf8')).toMatch(/is left out: .*\{\\"note\\":/s);
    expect(readFileSync(join(bundle, 'ISSUE.md'), 'utf8')).toMatch(/leaves out \d+ message bodies/);
    writePrograms(bundle, planting);
    expect(await runCli(bundle, 'run', 'plan.json', '--env', 'SIGNER=other')).toMatchObject(violation);
  };
  await fc.assert(fc.asyncProperty(fc.noBias(plantings), exportAndRun), { numRuns: 2, endOnFailure: true });
});
