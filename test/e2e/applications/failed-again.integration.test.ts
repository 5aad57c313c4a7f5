/** What has failed during the faults is tried again after the recovery. All runs are simulated. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { packageUrl } from '../../../src/core/index.ts';
import { latestRun, makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const library = `import { defineSystem, httpClient, ok } from '${packageUrl('dist/src/system/index.js')}';`;

/** `answer` sees `isRestarted`, and may set `response.statusCode`. */
function writeServer(declarations: string, answer: string) {
  const server = `
    import { existsSync, writeFileSync } from 'node:fs';
    import { createServer } from 'node:http';
    const isRestarted = existsSync(process.env.DATA + '/started');
    writeFileSync(process.env.DATA + '/started', '', { flush: true });
    ${declarations};
    createServer(async (request, response) => { ${answer} }).listen(process.env.PORT, '127.0.0.1');`;
  writeFileSync(join(folder.path, 'server.mjs'), server);
}

async function simulate(module: string, suite: object, ...args: string[]) {
  writeFileSync(join(folder.path, 'system.mjs'), `${library}\n${module}`);
  const entry = { name: 'again', system: './system.mjs', seeds: 1, rate: 50, limits: { minOkDuringFaults: 0 }, ...suite };
  writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(entry));
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', 'suite.yaml', '--world', 'simulated', ...args);
  return { code, output: stdout + stderr };
}

describe('an assertion of an action', () => {
  const shop = `
    import assert from 'node:assert/strict';
    export default defineSystem({
      name: 'shop',
      services: { api: { command: 'node server.mjs', env: { PORT: '{port}', DATA: '{data}' } } },
      actions: { buy: { service: 'api', async call(_, { url, signal }) {
        assert.equal((await fetch(url + '/buy', { method: 'POST', signal })).status, 200, 'it is sold');
      } } },
    });`;

  function run(fails: string, suite: object = {}) {
    writeServer(
      'let count = 0; const startMs = Date.now()',
      `count += 1; response.statusCode = isRestarted && ${fails} ? 500 : 200; response.end('{}')`,
    );
    const schedule = [{ kind: 'kill', target: 'api', at: '1s', for: '200ms' }];
    return simulate(shop, { timeLimit: '4s', nemesis: { schedule }, ...suite });
  }

  it.each([
    ['always', 'true'],
    ['in one call of five', 'count % 5 === 0'],
    ['in one call of forty', 'count % 40 === 0'],
  ])('is a violation if it fails %s after a restart', async (_, fails) => {
    const { code, output } = await run(fails);
    expect(output).toContain('An assertion failed again, long after the last fault had ended: it is sold');
    expect(code).toBe(1);
  });

  it.each([
    ['only just after the restart', 'Date.now() - startMs < 500'],
    ['until a few seconds after the load has ended', 'Date.now() - startMs < 6000'],
  ])('is none if it fails %s', async (_, fails) => {
    const { code, output } = await run(fails);
    expect(output).toMatch(/assertions failed only during the faults or the recovery/);
    expect(code, output).toBe(0);
  });

  it('is found again by check, survives shrink, and can be known', async () => {
    await run('count % 5 === 0');
    const stored = latestRun(folder.path);
    expect((await runBuilt(folder.path, 'check', stored)).code).toBe(1);
    const shrunk = await runBuilt(folder.path, 'shrink', stored, '--budget', '3s');
    expect(shrunk.stdout + shrunk.stderr).toContain('wrong answer');
    const known = [{ checker: 'invariants', rule: 'wrong-answer', reason: 'totals are cached' }];
    expect((await run('count % 5 === 0', { known })).code).toBe(0);
  });
});

describe('a task', () => {
  const store = `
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
        result: (_, { body }) => ok(body.value),
      }),
      faults: { backup: { description: 'copies the data', isInstant: true, mayOverlap: true, begin: { method: 'POST', path: '/backup' } } },
    });`;

  /** `status` sees the number of backups so far, whether another one is open, and whether anything was written since the last one. */
  function run(status: string) {
    writeServer(
      'const data = new Map(); let count = 0; let openCount = 0; let isChanged = false',
      `const [, f, key, value] = request.url.split('/');
      if (f === 'write') [isChanged] = [true, data.set(key, JSON.parse(value))];
      if (f === 'backup') {
        count += 1;
        response.statusCode = ${status};
        isChanged = false;
        openCount += 1;
        await new Promise((resolve) => setTimeout(resolve, 5));
        openCount -= 1;
      }
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ value: f === 'read' ? (data.get(key) ?? null) : null }));`,
    );
    return simulate(store, { nodes: 1, workload: 'register' }, '--scenario', 'overlapping-tasks', '--time-limit', '3s');
  }

  it('is a violation if it fails for good', async () => {
    const { code, output } = await run('count > 20 ? 500 : 200');
    expect(output).toMatch(/Backup kept failing at n1 after the faults.*failed all of \d+ requests .* with writes in between.*500/s);
    expect(code).toBe(1);
  });

  it.each([
    ['is refused while it overlaps', 'openCount > 0 ? 409 : 200'],
    ['fails while it overlaps', 'openCount > 0 ? 500 : 200'],
    ['fails unless something was written', 'isChanged ? 200 : 500'],
    ['is refused for good', 'count > 20 ? 429 : 200'],
  ])('is none if it %s', async (_, status) => {
    const { code, output } = await run(status);
    expect(code, output).toBe(0);
  });

  it('leaves the run inconclusive if it has never succeeded', async () => {
    const { code } = await run('404');
    const { results } = JSON.parse(readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8'));
    expect(results.liveness.reason).toMatch(/backup has never succeeded, so its request may be wrong.*404/);
    expect(code).toBe(2);
  });
});

it.each([
  ['undefined.close()', 1, /api-1 exited with code 1 while it stopped: TypeError/],
  ['process.exit(143)', 0, /^PASS/m],
  ['', 0, /api-1 did not stop within 5.* s after SIGTERM, and had to be killed/],
])('a simulated program that answers its stop signal with `%s` gets the exit code %i', async (handler, code, output) => {
  writeServer(`process.on('SIGTERM', () => { ${handler} })`, "response.end('{}')");
  const module = `export default defineSystem({
    name: 'shop',
    services: { api: { command: 'node server.mjs', env: { PORT: '{port}', DATA: '{data}' } } },
    actions: { buy: { service: 'api', request: 'POST /buy' } },
  });`;
  const result = await simulate(module, {
    timeLimit: '8s',
    nemesis: { schedule: [{ kind: 'restart', target: 'api', at: '1s', for: '10ms' }] },
  });
  expect(result.output).toMatch(output);
  expect(result.code, result.output).toBe(code);
});
