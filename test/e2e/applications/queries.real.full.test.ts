/**
 * The ways in which people write a query, each against a store that is correct, one that loses and one that duplicates. One run has all
 * queries of a backend, and the checker then judges each of them alone.
 */
import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { invariants } from '../../../checkers/invariants/index.ts';
import { defaultConfig as mariadbConfig, findMariadbProgram as mariadbProgram } from '../../../nodes/adapters/mariadb/system.ts';
import { defaultConfig as postgresConfig, findPostgresProgram as postgresProgram } from '../../../nodes/adapters/postgres/server.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { type CheckContext, type Goal, type HistoryEvent, orUndefined, type Plan } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
chmodSync(folder.path, 0o755);
cpSync(new URL('./fixtures', import.meta.url), folder.path, { recursive: true });
afterAll(() => folder.remove());

const stores = ['correct', 'loses', 'duplicates'] as const;
/** For each store `valid`, `invalid`, or a part of the reason why the query is not judged. */
type Verdicts = readonly [correct: string, loses: string, duplicates: string];
const exact: Verdicts = ['valid', 'invalid', 'invalid'];
/** The answer is the same for one effect and for two. */
const presence: Verdicts = ['valid', 'invalid', 'valid'];
const refused = (cause: string): Verdicts => [cause, cause, cause];
/** STORE stands for the name of the store. */
type Row = readonly [kind: 'once' | 'always' | 'eventually', query: object, verdicts: Verdicts];

interface Backend {
  readonly service: object;
  readonly actionOf: (store: string) => object;
  readonly rows: readonly Row[];
}

function sqlBackend(use: string, serial: string, rows: readonly Row[]): Backend {
  const tables = stores.map(
    (store) => `create table ${store} (id ${serial} primary key, ref bigint, amount int); create table ${store}_sent (ref bigint);`,
  );
  writeFileSync(join(folder.path, `${use}.sql`), tables.join('\n'));
  const insert = (store: string, condition: string) =>
    `insert into ${store} (ref, amount) select ref, 2 + ref % 7 from ${store}_sent where ref = {id} and ${condition}`;
  const inserts = { correct: ['true'], loses: ['ref % 3 > 0'], duplicates: ['true', 'ref % 3 = 0'] } as Record<string, string[]>;
  const wrong = 'from STORE_sent s where (select count(*) from STORE t where t.ref = s.ref) <> 1';
  return {
    service: { use, schema: `${use}.sql` },
    actionOf: (store) => ({
      sql: [`insert into ${store}_sent values ({id})`, ...(inserts[store] ?? []).map((each) => insert(store, each))],
    }),
    rows: [
      ['once', { sql: 'select ref from STORE' }, exact],
      ['once', { sql: 'select * from STORE' }, refused('shows no id')],
      ['once', { sql: 'select count(*) from STORE' }, refused('shows no id')],
      ['once', { sql: 'select count(*) from STORE where ref = {id}' }, exact],
      ['once', { sql: 'SELECT COUNT(1) AS n FROM STORE WHERE ref = {id};' }, exact],
      ['once', { sql: 'select * from STORE where ref = {id}' }, exact],
      ['once', { sql: 'select 1 from STORE where ref = {id}' }, exact],
      ['once', { sql: 'select ref from STORE where ref = {id}' }, exact],
      ['once', { sql: 'select id from STORE where ref = {id}' }, exact],
      ['once', { sql: 'select amount from STORE where ref = {id}' }, exact],
      ['once', { sql: 'select count(*) from STORE where ref = {id} group by ref' }, exact],
      ['once', { sql: 'select count(*) as n from STORE where ref = {id} group by ref' }, ['valid', 'invalid', '`returns: count`']],
      ['once', { sql: 'select count(*) as n from STORE where ref = {id} group by ref', returns: 'count' }, exact],
      ['once', { sql: 'select 7 as count from STORE where ref = {id}', returns: 'rows' }, exact],
      ['once', { sql: 'select least(1, count(*)) from STORE where ref = {id}', returns: 'exists' }, presence],
      ['always', { sql: `select count(*) ${wrong}`, returns: 'count' }, exact],
      ['always', { sql: `select 0 ${wrong} limit 1`, returns: 'rows' }, exact],
      ['once', { sql: 'select count(*) as n from STORE where ref = {id} group by ref', select: '$[0].n' }, exact],
      ['once', { sql: 'select exists (select 1 from STORE where ref = {id})' }, presence],
      ['once', { sql: 'select max(ref) from STORE where ref = {id}' }, presence],
      ['always', { sql: `select ref ${wrong}` }, exact],
      ['eventually', { sql: `select * ${wrong}` }, exact],
      ['always', { sql: `select exists (select 1 ${wrong})` }, ['a count of none', 'invalid', 'invalid']],
      ...rows,
    ],
  };
}

const listed = { correct: '1', loses: 'ARGV[1] % 3 == 0 and 0 or 1', duplicates: 'ARGV[1] % 3 == 0 and 2 or 1' } as Record<string, string>;
const redis: Backend = {
  service: { use: 'redis' },
  actionOf(store) {
    const keys = {
      rpush: "'S', id",
      sadd: "'S:set', id",
      incr: "'S:n:' .. id",
      hincrby: "'S:hash', id, 1",
      hset: "'S:h:' .. id, 'ref', id",
    };
    const calls = [...Object.entries(keys), ['lpush', "'S:l:' .. id, 'paid'"], ['set', "'S:s:' .. id, id"]].map(
      ([command, rest]) => `redis.call('${command}', ${rest})`,
    );
    const script = `local id, n = ARGV[1], ${listed[store]}; for i = 1, n do ${calls.join('; ')} end; if n ~= 1 then redis.call('rpush', 'S:wrong', id) end`;
    return { redis: ['EVAL', script.replaceAll("'S", `'${store}`), 0, '{id}'] };
  },
  rows: [
    ['once', { redis: 'LRANGE STORE 0 -1' }, exact],
    ['once', { redis: 'smembers STORE:set' }, presence],
    ['once', { redis: 'HGETALL STORE:hash' }, ['valid', 'invalid', 'HGET with {id}']],
    ['once', { redis: 'GET STORE:n:{id}' }, exact],
    ['once', { redis: 'get STORE:s:{id}' }, presence],
    ['once', { redis: 'MGET STORE:s:{id}' }, presence],
    ['once', { redis: 'HGET STORE:hash {id}' }, exact],
    ['once', { redis: 'hgetall STORE:h:{id}' }, presence],
    ['once', { redis: 'EXISTS STORE:s:{id}' }, presence],
    ['once', { redis: 'SISMEMBER STORE:set {id}' }, presence],
    ['once', { redis: 'LLEN STORE:l:{id}' }, exact],
    ['once', { redis: 'LRANGE STORE:l:{id} 0 -1' }, exact],
    ['always', { redis: 'LRANGE STORE:wrong 0 -1' }, exact],
    ['eventually', { redis: 'LLEN STORE:wrong' }, refused('a list of rows')],
  ],
};

const files = join(folder.path, 'files');
mkdirSync(files);
chmodSync(files, 0o777);
const http: Backend = {
  service: { command: 'node stores.mjs', env: { PORT: '{port}', FOLDER: files } },
  actionOf: (store) => ({ request: `POST /${store}/{id}` }),
  rows: [
    ['once', { request: 'GET /STORE/ids' }, exact],
    ['once', { request: 'GET /STORE/objects' }, exact],
    ['once', { request: 'GET /STORE/page' }, refused('like $.results')],
    ['once', { request: 'GET /STORE/page', select: '$.results' }, exact],
    ['once', { request: 'GET /STORE/page', select: '$.results[?@.ref == {id}]' }, exact],
    ['once', { request: 'GET /STORE/rows/{id}' }, exact],
    ['once', { request: 'GET /STORE/number/{id}' }, exact],
    ['once', { request: 'GET /STORE/envelope/{id}', select: '$.count' }, exact],
    ['once', { request: 'GET /STORE/envelope/{id}', select: '$.results' }, exact],
    ['once', { request: 'GET /STORE/or-null/{id}' }, presence],
    ['once', { request: 'GET /STORE/or-404/{id}' }, presence],
    ['once', { request: 'GET /STORE/empty-or-404/{id}' }, presence],
    ['once', { request: 'GET /STORE/exists/{id}' }, presence],
    ['always', { request: 'GET /STORE/wrong' }, exact],
    ['eventually', { request: 'GET /STORE/wrong-page', select: '$.results[*]' }, exact],
    ['always', { request: 'GET /STORE/wrong-page', select: '$.rows[*]' }, refused('a list of rows')],
    ['always', { request: 'GET /STORE/wrong-count' }, refused('a list of rows')],
    ['once', { command: 'cat files/STORE.txt' }, exact],
    ['once', { command: 'grep {id} files/STORE.txt' }, exact],
    ['once', { command: 'grep -c {id} files/STORE.txt' }, exact],
    ['once', { command: 'grep -q {id} files/STORE.txt' }, presence],
    ['once', { command: ['sh', '-c', 'grep {id} files/STORE.txt | wc -l'] }, exact],
    ['always', { command: ['sh', '-c', 'sort files/STORE.txt | uniq -d'] }, ['valid', 'valid', 'invalid']],
    ['always', { command: ['sh', '-c', 'sort files/STORE.txt | uniq -d | wc -l'] }, ['a count of none', 'a count of none', 'invalid']],
  ],
};

const backends: readonly (readonly [string, boolean, Backend])[] = [
  [
    'PostgreSQL',
    hasProgram(orUndefined(() => postgresProgram(postgresConfig, 'postgres')) ?? 'postgres'),
    sqlBackend('postgres', 'serial', [
      ['once', { sql: ['set local work_mem = 1024', 'select count(*)::text from STORE where ref = {id}'] }, exact],
      ['always', { sql: 'select (select count(*) from STORE) >= 0' }, refused('gave only true')],
    ]),
  ],
  [
    'MariaDB',
    hasProgram(orUndefined(() => mariadbProgram(mariadbConfig)) ?? 'mariadbd'),
    sqlBackend('mariadb', 'int auto_increment', [['once', { sql: 'set @ref = {id}; select count(*) from STORE where ref = @ref' }, exact]]),
  ],
  ['Redis', hasProgram('redis-server'), redis],
  ['HTTP and commands', true, http],
];

for (const [name, isInstalled, { service, actionOf, rows }] of backends)
  describe.runIf(isInstalled)(name, () => {
    let plan: Plan;
    let history: HistoryEvent[];

    beforeAll(async () => {
      const all = rows.flatMap(([kind, query], i) =>
        stores.map((store) => {
          const call = { service: 'db', ...JSON.parse(JSON.stringify(query).replaceAll('STORE', store)) };
          const within = kind === 'always' ? {} : { within: '1ms' };
          return [`q${i}-${store}`, { ...(kind === 'once' ? { once: store, query: call } : { [kind]: call }), ...within }];
        }),
      );
      const actions = Object.fromEntries(stores.map((store) => [store, { service: 'db', ...actionOf(store) }]));
      const system = { name: 'queries', services: { db: service }, actions, invariants: Object.fromEntries(all) };
      const patience = { attemptTimeout: '2s', operationTimeout: '2s', finalReads: '15s' };
      const suite = { name: 'queries', system: './system.yaml', timeLimit: '3s', rate: 25, concurrency: 8, ...patience };
      writeFileSync(join(folder.path, 'system.yaml'), JSON.stringify(system));
      writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(suite));
      const { code, stdout, stderr } = await runBuilt(folder.path, 'run', 'suite.yaml', '--seed', '1');
      expect(code, stdout + stderr).toBe(1);
      const read = (file: string): string => readFileSync(join(folder.path, 'results/latest', file), 'utf8');
      plan = JSON.parse(read('plan.json'));
      history = read('history.jsonl')
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line));
    }, 180_000);

    it('says that a question about presence has not tested duplicates, and that a count has', () => {
      const { goals } = JSON.parse(readFileSync(join(folder.path, 'results/latest/verdict.json'), 'utf8'));
      for (const [i, [kind, query, verdicts]] of rows.entries()) {
        const text = JSON.stringify(query);
        if (kind !== 'once' || (verdicts !== exact && !/exists|ismember/i.test(text))) continue;
        const isUntested = goals.some(({ test }: Goal) => test === `duplicates, which the query of "q${i}-duplicates" cannot show`);
        expect(isUntested, text).toBe(verdicts === presence);
      }
    });

    it.each(rows.map(([kind, query, verdicts], i) => ({ kind, query: JSON.stringify(query), verdicts, i })))(
      '$kind: $query',
      ({ verdicts, i }) => {
        for (const [position, store] of stores.entries()) {
          const own = plan.workload.invariants?.filter((each) => each.name === `q${i}-${store}`) ?? [];
          const context = { plan: { ...plan, workload: { ...plan.workload, invariants: own } }, found: () => {} };
          const session = invariants.open(context as unknown as CheckContext);
          for (const event of history) if (event.f === store || event.f === own[0]?.f) session.history(event);
          const { verdict, reason } = session.finish();
          const expected = verdicts[position];
          if (expected === 'valid' || expected === 'invalid') expect(verdict, `${store}: ${reason}`).toBe(expected);
          else expect({ store, verdict, reason }).toEqual({ store, verdict: 'unknown', reason: expect.stringContaining(expected ?? '') });
        }
      },
    );
  });
