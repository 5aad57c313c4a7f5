import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { builtInSystems } from '../registry/index.ts';
import { Check } from './check.ts';
import { serviceNameOf, withCompose } from './from-compose.ts';
import { readApplication } from './source.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-from-compose-'));
afterAll(() => rmSync(folder, { recursive: true }));

function servicesOf(compose: string, system = '') {
  writeFileSync(join(folder, 'compose.yaml'), `name: shop\n${compose}`);
  writeFileSync(join(folder, 'system.yaml'), `name: shop\ncompose: compose.yaml\n${system}`);
  return withCompose(readApplication(join(folder, 'system.yaml')), folder, builtInSystems).services;
}

it('lets a service need what it dials, unless they dial each other', () => {
  const services = servicesOf(`services:
  db: { image: d, environment: { DATABASE: api, USER: cache } }
  cache: { image: c }
  migrate: { image: a, depends_on: [db] }
  api: { image: a, environment: { DB: 'sql://me@db/x', CACHE_HOST: cache }, depends_on: { migrate: { condition: service_completed_successfully } } }
  a: { image: p, command: --peer b:7000 }
  b: { image: p, command: --peer a:7000 }`);
  const needs = Object.entries(services).map(([name, service]) => [name, service.needs]);
  expect(Object.fromEntries(needs)).toEqual({ db: [], cache: [], migrate: ['db'], api: ['migrate', 'cache', 'db'], a: [], b: [] });
  expect(services['migrate']?.job).toBe(true);
});

it('lets a service need the one that is queried about its actions', () => {
  const calls = "actions: { a: { service: web, request: GET / } }\ninvariants: { i: { always: { service: db, exec: 'true' } } }";
  expect(servicesOf('services: { web: { image: w }, db: { image: d } }', calls)).toMatchObject({
    web: { needs: ['db'] },
    db: { needs: [] },
  });
  expect(servicesOf('services: { web: { image: peer }, db: { image: peer } }', calls)['web']?.needs).toEqual([]);
});

it('needs no invariant for its actions', () => {
  servicesOf('services: { web: { image: w, ports: [80] } }', 'actions: { a: { service: web, request: GET / } }');
  const definition = withCompose(readApplication(join(folder, 'system.yaml')), folder, builtInSystems);
  expect(new Check(definition, folder, builtInSystems).problems).toEqual([]);
});

it('reads the override file beside the usual file, unless the files are listed', () => {
  writeFileSync(join(folder, 'compose.override.yaml'), 'services: { web: { image: other } }');
  onTestFinished(() => rmSync(join(folder, 'compose.override.yaml')));
  expect(servicesOf('services: { web: { image: w } }')['web']?.image).toBe('other');
  writeFileSync(join(folder, 'system.yaml'), 'name: shop\ncompose: { file: compose.yaml, overrides: [] }');
  expect(withCompose(readApplication(join(folder, 'system.yaml')), folder, builtInSystems).services['web']?.image).toBe('w');
});

it.each([
  ['postgres', 'environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: "a@b" }', 'postgres://shop:a%40b@{address}/shop'],
  ['postgres', 'environment: { POSTGRES_HOST_AUTH_METHOD: trust, POSTGRES_PASSWORD: a }', undefined],
  ['postgres', 'environment: { POSTGRES_HOST_AUTH_METHOD: trust, POSTGRES_DB: shop }', 'postgres://postgres@{address}/shop'],
  ['mariadb', 'environment: { MYSQL_ROOT_PASSWORD: a, MARIADB_DATABASE: shop }', 'mysql://root:a@{address}/shop'],
  ['redis', 'command: redis-server --requirepass a', 'redis://default:a@{address}'],
])('logs in to %s with %s', (speaks, keys, url) => {
  expect(servicesOf(`services: { db: { image: d, ${keys} } }`, `services: { db: { speaks: ${speaks} } }`)['db']?.url).toBe(url);
});

it('logs in with a secret, and with the variables of the system file', () => {
  writeFileSync(join(folder, 'word'), 'well\n');
  const compose = `services: { db: { image: d, secrets: [word], environment: { POSTGRES_PASSWORD_FILE: /run/secrets/word } } }
secrets: { word: { file: word } }`;
  const { db } = servicesOf(compose, 'services: { db: { speaks: postgres, env: { POSTGRES_DB: shop } } }');
  expect(db?.url).toBe('postgres://postgres:well@{address}/shop');
});

it('runs a built service from the engine, from another image, or as a command', () => {
  const compose = 'services:\n  api: { build: ./api, user: app, volumes: [/data], environment: { A: a, B: b } }';
  expect(servicesOf(compose)['api']).toMatchObject({ image: 'docker-daemon:shop-api:latest', user: 'app' });
  expect(servicesOf(compose, 'services: { api: { image: ./api.tar } }')['api']).toMatchObject({ image: './api.tar', user: 'app' });
  const { api } = servicesOf(compose, 'services: { api: { command: node ., env: { B: c } } }');
  expect(api).toMatchObject({ command: 'node .', cwd: join(folder, 'api'), env: { A: 'a', B: 'c' }, aliases: ['api'] });
  expect([api?.image, api?.user, api?.mounts]).toEqual([undefined, undefined, undefined]);
});

it('puts only the volumes of a single node on its disk', () => {
  mkdirSync(join(folder, 'empty'));
  const { a } = servicesOf(`services:
  a: { image: a, volumes: ['own:/own', 'both:/both', './missing:/missing', './empty:/empty'] }
  b: { image: b, volumes: ['both:/both'] }
volumes: { own: {}, both: {} }`);
  expect(a?.mounts).toEqual([
    { type: 'volume', target: '/own' },
    { type: 'volume', target: '/both', name: expect.stringContaining('both') },
    { type: 'volume', target: '/missing' },
    { type: 'bind', target: '/empty', source: join(folder, 'empty') },
  ]);
  expect(a?.data).toEqual(['/empty']);
});

it('gives every name of Compose one that a service may have', () => {
  const parts = fc.array(fc.constantFrom('n', 'c', '1', '-', '_', '.', 'leader', 'a-very-long-name'), { minLength: 1 });
  const isAllowed = (name: string) =>
    new Check({ name: 'x', services: { [name]: { use: 'etcd', clients: true } } }, folder, builtInSystems).problems.length === 0;
  fc.assert(
    fc.property(parts, (each) => isAllowed(serviceNameOf(each.join('')))),
    { numRuns: 1000 },
  );
  expect(() => servicesOf('services: { a_b: { image: a }, a-b: { image: a } }')).toThrow('names differ more, got');
});
