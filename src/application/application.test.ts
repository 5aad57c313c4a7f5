import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { fixedNodesOf, type NodeLaunch, type ProbeFunction, serviceOf } from '../core/index.ts';
import { builtInSystems } from '../registry/index.ts';
import { divergedServices } from '../run/phases/statuses.ts';
import { plannedServices } from '../run/plan/services.ts';
import { resolveApplication } from './index.ts';
import { readApplication } from './source.ts';
import { fill, literally, parametersOf, splitCommandWords } from './templates.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-application-'));
afterAll(() => rmSync(folder, { recursive: true }));

const shop = `name: shop
services:
  api:
    command: node "my server.mjs" --port {port}
    replicas: 2
    needs: [db, migrate]
    env: { DB: '{db.url}', TEXT: '{{port}}', MAP: { node: '{node}' } }
  migrate: { command: node migrate.mjs, job: true, needs: [db] }
  db: { use: postgres, replicas: 3 }
actions:
  pay: { service: api, request: 'POST /op/{id}' }
invariants:
  paid once: { once: pay, query: { service: db, sql: select id from debits } }
`;

async function load(text: string | Buffer) {
  const file = join(folder, 'shop.yaml');
  writeFileSync(file, text);
  return (await resolveApplication(readApplication(file), file, builtInSystems)).system;
}

describe('a system with services', () => {
  it('has each service after those that it needs, and no node for a job', async () => {
    const system = await load(shop);
    expect(fixedNodesOf(system)).toEqual(['db-1', 'db-2', 'db-3', 'api-1', 'api-2']);
    expect(system.services.map(({ name, layout: { runs, takesClients, hasLeader } }) => [name, runs, takesClients, hasLeader])).toEqual([
      ['db', 'server', false, true],
      ['migrate', 'job', false, false],
      ['api', 'server', true, false],
    ]);
  });

  it('fills in the addresses that faults affect', async () => {
    const otherPorts = { clientPeers: { 'db-1': '127.0.0.1:9' }, clientAddresses: {}, statusAddresses: {} };
    const launch = {
      node: 'api-2',
      dataFolder: '/data',
      ports: { client: 1, peer: 2, status: 3 },
      peers: {},
      addresses: {},
      sidecars: {},
      config: {},
      otherPorts,
    };
    expect(serviceOf(await load(shop), 'api-2').nodes.launch(launch as unknown as NodeLaunch)).toEqual({
      file: 'node',
      args: ['my server.mjs', '--port', '1'],
      cwd: folder,
      env: { DB: 'postgres://postgres@127.0.0.1:9/app', TEXT: '{port}', MAP: '{"node":"api-2"}' },
      listens: { client: 1, peer: 1, status: 1 },
    });
  });

  it('judges convergence for each service', async () => {
    const system = await load(shop);
    const bodies = (data: string) => new Map(Object.entries({ 'db-1': { data: 'a' }, 'db-2': { data }, 'api-1': 1, 'api-2': 2 }));
    const diverged = (data: string) => divergedServices(system, bodies(data)).map(([{ name }]) => name);
    expect([diverged('a'), diverged('b')]).toEqual([[], ['db']]);
  });

  it('lets the faults of a shipped system find its program, whatever the service is called', async () => {
    const { faults = {} } = (await load(shop.replace('  db: {', '  cache: { use: redis, replicas: 3 }\n  db: {'))).catalog;
    const killed: string[] = [];
    const programs = { cache: { kill: () => killed.push('main') }, sentinel: { kill: () => killed.push('sentinel') } };
    const begins = ['cache-kill-redis', 'cache-kill-sentinel'].map((kind) => faults[kind]?.begin as ProbeFunction);
    for (const begin of begins) await begin({ programs } as never);
    expect(killed).toEqual(['main', 'sentinel']);
  });

  it('is the same as Windows saves it', async () => {
    const saved = Buffer.from(`\uFEFF${shop.replaceAll('\n', '\r\n')}`, 'utf16le');
    expect(plannedServices(await load(saved))).toEqual(plannedServices(await load(shop)));
  });

  it.each([
    'always: { service: db, returns: count, sql: select count(*) from debits',
    "once: pay, query: { service: db, returns: count, sql: 'select count(*) from debits where id = {id}'",
  ])('accepts a count that is declared: %s', async (invariant) => {
    const changed = shop.replace('once: pay, query: { service: db, sql: select id from debits', invariant);
    expect(changed).not.toBe(shop);
    expect(plannedServices(await load(changed))).toEqual(plannedServices(await load(shop)));
  });

  it.each([
    ['1..9', '{v}'],
    ['[1.5, -2, true]', '{v}'],
    ['[red, 2020-01-02]', '{v}'],
    ['[dark red, "a; b"]', "'{v}'"],
  ])('accepts the values %s as %s in a script', async (values, placeholder) => {
    const call = `with: { v: ${values} }, command: [psql, -tAc, "call pay({id}, ${placeholder})"]`;
    expect(plannedServices(await load(shop.replace("request: 'POST /op/{id}'", call)))).toEqual(plannedServices(await load(shop)));
  });

  it.each([
    ['replicas: 2', 'replica: 2', 5, 'did you mean "replicas"'],
    ['replicas: 2', 'tolerates: [kill]', 5, 'expected `tolerates` in a module'],
    ['replicas: 2', 'defaultFaults: [kill]', 5, 'expected `defaultFaults` at the top level'],
    ['name: shop', 'name: shop\nfileSystem: posix', 2, 'expected `fileSystem` in a service'],
    ['use: postgres', 'use: postgress', 9, 'did you mean "postgres"'],
    ['replicas: 3', 'config: { fsyn: false }', 9, 'did you mean "fsync"'],
    ['[db, migrate]', '[migrate]', 7, 'add db to `needs`'],
    ['job: true, needs: [db]', 'job: true, needs: [api]', 6, 'do not need api in turn'],
    ['--port {port}', '--port {port} | tee log', 4, 'a command that needs no shell'],
    [' --port {port}', '', 11, 'a service with a port'],
    ['/op/{id}', '/op/{ids}', 11, 'got {ids}'],
    ['/op/{id}', '/op', 13, 'an action that sends its {id}'],
    ["request: 'POST /op/{id}'", "with: { who: [a, b;c] }, command: [sh, -c, 'pay {id} {who}']", 11, '{who} as an argument, not in a'],
    ["request: 'POST /op/{id}'", `with: { who: ["d'Or"] }, command: [psql, -tAc, "call pay({id}, '{who}')"]`, 11, "as in sql: 'insert"],
    ['service: db, sql', 'service: api, sql', 13, 'a service that understands sql'],
    ['sql: select id from debits', `sql: "select 1 where id = '{id}'"`, 13, '{id} outside quotes'],
    ["'{db.url}'", '{db.url}', 7, 'in quotes'],
    ["'POST /op/{id}'", 'POST /op/{id}', 11, 'in quotes'],
    ['select id from', 'select id, sum from', 13, 'in quotes'],
    ['once: pay, query: { service: db, sql: select id', 'always: { service: db, sql: select count(*)', 13, 'got a count'],
    ['once: pay, query: { service: db, sql: select id', 'always: { service: db, sql: select sum(id) = 0', 13, 'got an aggregate'],
    ['sql: select id from debits', 'sql: select count(*) from debits, returns: count', 13, 'must list the ids'],
    ['once: pay, ', '', 13, 'one of `once`, `always` and `eventually`'],
  ])('refuses %s changed to %s, with its line', async (old, changed, line, words) => {
    const error = { exitCode: 254, place: expect.objectContaining({ line }), message: expect.stringContaining(words) };
    await expect(load(shop.replace(old, changed))).rejects.toThrow(expect.objectContaining(error));
  });
});

describe('a generated value', () => {
  it('is one argument and one parameter, whatever it contains', () => {
    fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(' ', "'", '"', '{', '}', 'x', '$', '&', ';') }), (x) => {
        expect(splitCommandWords('run "a b" --x={x} {x}').map((word) => fill(word, { x }))).toEqual(['run', 'a b', `--x=${x}`, x]);
        expect(parametersOf('select {x}, {{x}}, {x}', { x })).toEqual({ words: ['select ', ', {x}, ', ''], values: [x, x] });
      }),
    );
  });
});

it('a text of a Compose file has no placeholders', () => {
  const text = fc.array(fc.constantFrom('{', '}', '$', 'port', 'db.url', ' ')).map((parts) => parts.join(''));
  fc.assert(
    fc.property(text, (each) => fill(literally(each), {}) === each),
    { numRuns: 2000 },
  );
});
