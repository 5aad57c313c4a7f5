import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultConfig as mariadbConfig, findMariadbProgram as mariadbProgram } from '../../../nodes/adapters/mariadb/system.ts';
import { defaultConfig as postgresConfig, findPostgresProgram as postgresProgram } from '../../../nodes/adapters/postgres/server.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { orUndefined, packageUrl } from '../../../src/core/index.ts';
import { makeFolder } from '../../support/resources.ts';
import { tryUntilFound } from '../support/chance.ts';

const pathOf = (path: string): string => fileURLToPath(packageUrl(path));
const { path: folder, remove } = makeFolder('faultline-applications-');
const read = (name: string): string => readFileSync(resolve(folder, name), 'utf8');
const faultline = (...args: string[]) =>
  execa(process.execPath, [pathOf('dist/src/cli/main.js'), ...args], { cwd: folder, reject: false, all: true });

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return `./${name}`;
}

async function run(...args: string[]) {
  const { stdout, all } = await faultline('run', ...args, '--reporter', 'json');
  expect(stdout, all).toMatch(/^\{/);
  const last = JSON.parse(stdout).runs.at(-1);
  return { ...last, verdict: JSON.parse(readFileSync(resolve(folder, last.dir, 'verdict.json'), 'utf8')) };
}

/** A run that must pass, with all its invariants checked. */
async function runToPass(...args: string[]) {
  const result = await run(...args);
  expect(result, result.explanation).toMatchObject({ outcome: 'pass', checkers: { invariants: { verdict: 'valid' } } });
  return result;
}

beforeAll(async () => {
  cpSync(pathOf('src/cli/commands/init/templates/application'), folder, { recursive: true });
  cpSync(pathOf('docs/examples/application'), folder, { recursive: true });
  symlinkSync(pathOf('node_modules'), join(folder, 'node_modules'));
  await faultline('init', '--app');
});
afterAll(remove);

const short = ['--time-limit', '8s', '--seed', '1'];
const simulated = [...short, '--world', 'simulated'];
const wrongShop = () => write('wrong.yaml', read('shop.yaml').replace("DEDUPLICATE: 'yes'", "DEDUPLICATE: 'no'"));

describe.each(['local', 'namespaces', 'simulated'])('the example of init --app in the world %s', (world) => {
  it('keeps its invariant', async () => {
    const { checkers } = await runToPass('--system', './faultline/shop.yaml', '--world', world, ...short);
    expect(checkers).toMatchObject({ invariants: { verdict: 'valid' }, crashes: { verdict: 'valid' }, vacuity: { verdict: 'valid' } });
  });

  it('is caught without deduplication, also when its folder is checked again', async () => {
    const { headline, dir } = await run('--system', wrongShop(), '--world', world, ...short);
    expect(headline).toMatch(/^Duplicate write: "each payment is stored once" does not hold/);
    expect((await faultline('check', dir)).exitCode).toBe(1);
  });
});

describe('services', () => {
  it('a failure shrinks to a single fault', async () => {
    const { dir } = await run('--system', wrongShop(), '--world', 'simulated', '--time-limit', '2s', '--seed', '1');
    await faultline('shrink', dir);
    expect(JSON.parse(read('results/latest/plan.json')).faults).toMatchObject([{ kind: 'reset' }]);
  });

  it('faults target a service, and the links between two', async () => {
    const schedule = '[{ kind: kill, target: api, at: 1s, for: 1s }, { kind: partition, between: [api, ledger], at: 4s, for: 1s }]';
    const { outcome, verdict } = await run(
      write('aimed.yaml', `name: aimed\nsystem: ./shop.yaml\nnemesis: { schedule: ${schedule} }\nlimits: { minOkDuringFaults: 0 }`),
      ...simulated,
    );
    expect(outcome).toBe('pass');
    expect(verdict.faults).toMatchObject([
      { state: 'in-force', target: ['api-1', 'api-2'] },
      { state: 'in-force', target: ['api-1 -> ledger-1', 'ledger-1 -> api-1', 'api-2 -> ledger-1', 'ledger-1 -> api-2'] },
    ]);
  });

  it('a replica that hangs is blamed, and not what it needs', async () => {
    write(
      'hangs.mjs',
      read('api.mjs').replace(
        '// The ledger may or may not have stored it.',
        "if (process.env.NODE === 'api-2') record = () => new Promise(() => {});",
      ),
    );
    const system = read('shop.yaml').replace('node api.mjs', 'node hangs.mjs').replace('LEDGER:', "NODE: '{node}', LEDGER:");
    const { verdict } = await run('--system', write('hangs.yaml', system), '--nemesis', 'reset', ...simulated);
    expect(verdict.results.liveness.findings).toMatchObject([{ rule: 'no-recovery', node: 'api-2' }]);
  });

  it.each(['local', 'simulated'])('a job runs once before its dependants, and one that fails breaks the run (%s)', async (world) => {
    write(
      'job.mjs',
      "await fetch(process.env.LEDGER + '/entries/seed', { method: 'POST' }); console.log('job is over'); process.exit(Number(process.argv[2]));",
    );
    write('idle.mjs', 'setInterval(() => {}, 1000);');
    const withJob = (code: number): string =>
      read('shop.yaml')
        .replace('needs: [ledger]', 'needs: [ledger, seed]')
        .replace(
          'actions:',
          `  seed: { command: node job.mjs ${code}, job: true, needs: [ledger], env: { LEDGER: '{ledger.url}' } }\n  worker: { command: node idle.mjs }\nactions:`,
        );
    const how = ['--world', world, '--nemesis', 'none', '--time-limit', '1s'];
    const { dir } = await runToPass('--system', write('job.yaml', withJob(0)), ...how);
    expect(read(`${dir}/history.jsonl`)).toContain('"rows":["seed","1');
    expect(await run('--system', write('job.yaml', withJob(3)), ...how)).toMatchObject({
      outcome: 'broken',
      headline: expect.stringContaining('seed-1'),
    });
  });

  it('what happens while an eventually waits is checked too', async () => {
    // The load leaves jobs pending. Each query finishes one, and the last of them stores a payment again.
    const pending = `if (request.url === '/pending') {
      const isBusy = entries.length > 20 && pending > 0;
      if (isBusy && --pending === 0) entries.push(entries[0]);
      return response.end(JSON.stringify(Array(isBusy ? pending : 0).fill(1)));
    }`;
    write('late.mjs', `let pending = 5;\n${read('ledger.mjs').replace("if (request.method === 'GET')", `${pending}\n$&`)}`);
    const system = `${read('shop.yaml').replace('node ledger.mjs', 'node late.mjs')}  drained: { eventually: { service: ledger, request: GET /pending } }`;
    const { headline } = await run(
      '--system',
      write('late.yaml', system),
      '--world',
      'simulated',
      '--nemesis',
      'none',
      '--time-limit',
      '1s',
    );
    expect(headline).toMatch(/^Duplicate write: "each payment is stored once" does not hold: 1 call/);
  });

  it('a module may give functions', async () => {
    const module = `import { defineSystem } from '${packageUrl('dist/src/system/index.js')}';
      export default defineSystem({
        name: 'functions',
        services: { ledger: { command: () => 'node ledger.mjs', env: { PORT: ({ ports }) => ports.client, DATA: '{data}' } } },
        actions: { add: { service: 'ledger', call: ({ id }, { url }) => fetch(url + '/entries/' + id, { method: 'POST' }) } },
        invariants: { few: { always: { service: 'ledger', call: async (_, { url }) => (await (await fetch(url + '/entries')).json()).slice(5) } } },
      });`;
    const { headline } = await run('--system', write('functions.mjs', module), '--nemesis', 'none', '--time-limit', '2s');
    expect(headline).toBe('Broken invariant: "few" does not hold');
  });

  it('commands are actions and queries', async () => {
    write(
      'client.mjs',
      "const [url, id] = process.argv.slice(2); console.log(await (await fetch(url + '/entries/' + id, { method: id ? 'POST' : 'GET' })).text());",
    );
    const system = read('shop.yaml')
      .replace("service: api, request: 'POST /payments/{id}'", "service: ledger, command: 'node client.mjs {url} {id}'")
      .replace('request: GET /entries', "command: 'node client.mjs {url}'");
    const suite = `name: commands\nsystem: ${write('commands.yaml', system)}\nconcurrency: 1\ntimeLimit: 2s\nattemptTimeout: 20s\noperationTimeout: 20s`;
    await runToPass(write('commands-suite.yaml', suite));
  });

  it('doctor tries each action and query', async () => {
    const { all } = await faultline(
      'doctor',
      '--system',
      write('typo.yaml', read('shop.yaml').replace('service: ledger, request: GET /entries', 'service: api, request: GET /health')),
    );
    expect(all).toMatch(/ok +the action pay is acknowledged/);
    expect(all).toMatch(/the query of "each payment is stored once" is answered\n.*query-failed.*expected the query to give a list/);
  });
});

describe('shipped databases as services', () => {
  const load = ['--nemesis', 'none', '--time-limit', '4s', '--rate', '400'];

  it.skipIf(!hasProgram(orUndefined(() => postgresProgram(postgresConfig, 'postgres')) ?? 'postgres'))(
    'a double booking happens at repeatable read, and not at serializable',
    async () => {
      expect((await run('--system', './booking.yaml', ...load)).headline).toBe('Broken invariant: "no double booking" does not hold');
      await runToPass('--system', write('serial.yaml', read('booking.yaml').replace('repeatable read', 'serializable')), ...load);
    },
  );

  it.skipIf(!hasProgram(orUndefined(() => mariadbProgram(mariadbConfig)) ?? 'mariadbd'))('MariaDB gets values as parameters', async () => {
    write('notes.sql', 'create table notes (id int, text text); create index by_id on notes (id);');
    const system = `name: notes
services: { db: { use: mariadb, schema: notes.sql } }
actions: { note: { service: db, with: { text: ["'); drop table notes; --"] }, sql: 'insert into notes values ({id}, {text})' } }
invariants: { kept: { once: note, query: { service: db, sql: "select id from notes where text like '%drop table%'" } } }`;
    await runToPass('--system', write('notes.yaml', system), ...load);
  });

  it.skipIf(!hasProgram('redis-server'))('a Redis client that repeats unanswered commands is caught', async () => {
    const server = `import { createServer } from 'node:http';
      import { Redis } from 'ioredis';
      const redis = new Redis(process.env.DB).on('error', () => {});
      createServer((request, response) => redis.incr(request.url).then(() => response.end('counted'), () => response.destroy())).listen(process.env.PORT);`;
    const system = `name: counter
services:
  db: { use: redis }
  api: { command: node ${write('counter.mjs', server)}, needs: [db], env: { PORT: '{port}', DB: '{db.url}' } }
actions: { count: { service: api, request: 'POST /{id}' } }
invariants: { counted once: { once: count, query: { service: db, redis: 'GET /{id}' } } }`;
    expect((await run('--system', write('counter.yaml', system), ...short)).headline).toMatch(/^Duplicate write: "counted once"/);
  });

  it.skipIf(!hasProgram('redis-server'))('the URL of a Redis may have a password, and a refusal is named', async () => {
    const system = (url: string) => `name: locked
services: { db: { command: 'redis-server --port {port} --dir {data} --requirepass s@cret', speaks: redis, url: '${url}', readyTimeout: 5s } }
actions: { note: { service: db, redis: 'RPUSH notes {id}' } }
invariants: { kept: { once: note, query: { service: db, redis: LRANGE notes 0 -1 } } }`;
    const calm = ['--nemesis', 'none', '--time-limit', '1s'];
    expect((await run('--system', write('locked.yaml', system('redis://:s%40cret@{address}/2')), ...calm)).outcome).toBe('pass');
    expect((await run('--system', write('locked.yaml', system('redis://{address}')), ...calm)).verdict.reason).toContain('NOAUTH');
  });

  describe.skipIf(!hasProgram('patroni'))('Patroni', () => {
    it('loses no insert in a failover in synchronous mode', async () => {
      await runToPass('failover.yaml', '--seed', '1');
    });

    it('loses inserts in asynchronous mode', async ({ annotate }) => {
      write('patroni.yaml', read('patroni.yaml').replace('synchronous_mode: true', 'synchronous_mode: false'));
      const runWith = (seed: string) => run('failover.yaml', '--seed', seed);
      const { headline } = await tryUntilFound(annotate, runWith, ({ checkers }) => checkers.invariants?.verdict === 'invalid');
      expect(headline).toMatch(/^Lost write: "no insert is lost"/);
    });
  });
});
