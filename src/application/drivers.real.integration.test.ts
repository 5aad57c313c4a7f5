import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { mariadb, defaultConfig as mariadbConfig, findMariadbProgram as mariadbProgram } from '../../nodes/adapters/mariadb/system.ts';
import { defaultConfig as postgresConfig, findPostgresProgram as postgresProgram } from '../../nodes/adapters/postgres/server.ts';
import { postgres } from '../../nodes/adapters/postgres/system.ts';
import { redis } from '../../nodes/adapters/redis/system.ts';
import { hasProgram } from '../../nodes/test-support/programs.ts';
import { until } from '../../test/support/wait.ts';
import {
  type ClientContext,
  type NodeLaunch,
  orUndefined,
  type ProgramCommand,
  type QueryAnswer,
  type RunningCluster,
  type System,
} from '../core/index.ts';
import { openListener } from '../network/index.ts';
import type { CallDefinition } from '../system/index.ts';
import { type Answer, Caller } from './calls.ts';
import { Query } from './queries.ts';
import { Cookies } from './requests.ts';
import type { Invariant } from './workload.ts';

const NOBODY = 65_534;
const START_MS = 120_000;

function freePort(): Promise<number> {
  return new Promise((resolve, reject) =>
    openListener({ port: 0, accept: () => {}, onError: reject }, (error, listener) => {
      if (listener === undefined) return reject(error);
      const { port } = listener.address;
      listener.close(() => resolve(port));
    }),
  );
}

/** Starts one server of a shipped system for the tests around it. Returns how to make a query, or an action, with 7 as its {id}. */
function useServer(system: System, url: string) {
  const cleanUp: (() => unknown)[] = [];
  let port = 0;

  function ask(definition: Omit<CallDefinition, 'service'>, isQuery = true): Promise<Answer> {
    const context = { directAddress: () => ({ host: '127.0.0.1', port }) } as unknown as ClientContext;
    const urlAt = (address: string): string => url.replace('{address}', address);
    const caller = new Caller({ context, folder: '.', driver: system.driver, credentials: {}, urlAt }, 'n1', isQuery, () => {});
    return caller.call(definition, { id: 7 }, { headers: {}, cookies: new Cookies() }).finally(() => caller.close());
  }

  async function call(definition: Omit<CallDefinition, 'service'>, isQuery = true): Promise<unknown> {
    return (await ask(definition, isQuery)).value;
  }

  /** Each text stands for the same query at a later time. */
  function reader(kind: Invariant['kind'] = 'always'): (sql: string) => Promise<QueryAnswer> {
    const query = new Query({ kind, query: {} } as Invariant, () => expect.fail());
    return (sql) => query.run(() => ask({ sql }), null);
  }

  beforeAll(async () => {
    port = await freePort();
    const dataFolder = mkdtempSync(join(tmpdir(), 'faultline-drivers-'));
    cleanUp.push(() => rmSync(dataFolder, { recursive: true }));
    const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
    if (user.uid !== undefined) chownSync(dataFolder, NOBODY, NOBODY);
    const run = ({ file, args, env = {} }: ProgramCommand) => execa(file, args, { env, cwd: dataFolder, ...user });
    const place = { node: 'n1', ports: { client: port }, peers: {}, addresses: { n1: `127.0.0.1:${port}` }, sidecars: {}, otherPorts: {} };
    const launch = { ...place, dataFolder, config: system.config, args: [] } as unknown as NodeLaunch;
    const cluster = { nodes: ['n1'], state: {}, run: (_node: string, command: ProgramCommand) => run(command) };
    await system.setUp?.(launch, cluster as unknown as RunningCluster);
    const server = run(system.launch(launch));
    const ended = server.catch(() => {});
    cleanUp.unshift(() => server.kill() && ended);
    const probe = system.driver?.language === 'sql' ? { sql: 'select 1' } : { redis: 'PING' };
    await until('the server answers', () => call(probe).then(Boolean, () => false));
  }, START_MS);
  afterAll(async () => {
    for (const step of cleanUp) await step();
  });

  /** A session for one test. `suffix` is added to the URL. */
  async function open(suffix = '', template = url) {
    const session = (await system.driver?.open(template.replace('{address}', `127.0.0.1:${port}`) + suffix)) ?? expect.fail();
    onTestFinished(session.close);
    return session;
  }
  return Object.assign(call, { open, reader });
}

const ofEverySql: readonly (readonly [sql: string | string[], rows: unknown])[] = [
  ['select id from orders', [{ id: 7 }]],
  ['SELECT id FROM orders WHERE id < 0;', []],
  ['select count(*) as n, sum(id) as total, max(null) as nothing from orders where id = {id}', [{ n: 1, total: 7, nothing: null }]],
  ['select 9007199254740991 as exact, 9007199254740993 as large', [{ exact: 9007199254740991, large: '9007199254740993' }]],
  ['select 1.50 as price, 2.00 as whole', [{ price: '1.50', whole: 2 }]],
  ...['', ' where id = {id}'].map(
    (where) =>
      [`select day, ratio, details from orders${where}`, [{ day: '2020-01-02', ratio: 0.1, details: { paid: [true, null] } }]] as const,
  ),
  ['select id, id + 1 as id from orders', [{ id: 7, _id: 8 }]],
  ['update orders set id = 1 where id < 0', undefined],
  ['delete from orders where id < 0; delete from orders where id < 0', undefined],
  ['delete from orders where id < 0; select id from orders', [{ id: 7 }]],
  ['select id from orders; delete from orders where id < 0', [{ id: 7 }]],
  [['select id from orders', 'delete from orders where id < 0'], [{ id: 7 }]],
  ["delete from orders where id > {id}; select ';' as text /* ; */ from orders where id = {id}; -- it's the last;", [{ text: ';' }]],
  ['create temporary table found as select id from orders where id < 0; select id from found', []],
];
const orders = `create table orders (id bigint, day date, ratio float4, details json);
  insert into orders values (7, '2020-01-02', 0.1, '{"paid": [true, null]}');`;

function testSql(call: ReturnType<typeof useServer>, setUp: string, schema: string, own: typeof ofEverySql): void {
  beforeAll(() => call({ sql: `${orders}\n${schema}` }));

  it.each([...ofEverySql, ...own])('%s', async (sql, rows) => {
    expect(await call({ sql })).toEqual(rows);
  });

  it('computes with parameters as with numbers', async () => {
    const { query } = await call.open();
    expect(await query(['select 1 as n where ', ' <= ', ''], [10, 9])).toEqual([]);
    expect(await query(['select ', ' * ', ' as n'], [10, -9])).toEqual([{ n: -90 }]);
    expect(await query(['select 1.000000000000000001 + ', ' + ', ' as n'], [7, 0.1])).toEqual([{ n: '8.100000000000000001' }]);
    expect(await query(["select 1 as n where concat('7') = ", ''], [7])).toEqual([{ n: 1 }]);
  });

  it.each([
    ['select least(?, ?) as n', [100, 20], 20],
    ['select case when true then ? else ? end + 1 as n', [2, 3], 3],
    ['select max(n) as n from (select ? as n union select ?) as t', [100, 20], 100],
    ["select ? * ? + ? * ? as n where concat('7') = ?", [1, 2, 3, 4, 7], 14],
    ['select least(?, ?) + least(?, ?) as n', [100, 20, 30, 4], 24],
    ['select 4 * ? as n', [0.5], 2],
    ['select case when false then ? else ? end as n', [1, 'none'], 'none'],
  ])('gives the numbers in %s their type, inside a transaction', async (sql, values, n) => {
    const { query } = await call.open();
    await query(['begin']);
    expect(await query(sql.split('?'), values)).toEqual([{ n }]);
  });

  it('sends no parameter for a comment', async () => {
    expect(await call({ sql: "-- Who's {id}?\nselect {id} as n /* {other} */" })).toEqual([{ n: 7 }]);
  });

  it('takes a violated constraint for a refusal only if nothing was committed', async () => {
    await call({ sql: 'create table seats (id int primary key)' });
    const insert = 'insert into seats values ({id})';
    await expect(call({ sql: [insert, insert] }, false)).rejects.toMatchObject({ error: 'rolled-back' });
    await expect(call({ sql: [insert, 'commit', insert] }, false)).rejects.toMatchObject({ error: 'rejected-midway' });
  });

  it('knows that a write after the end of its transaction stays', async () => {
    await call({ sql: 'create table berths (id int primary key)' });
    const insert = 'insert into berths values ({id})';
    await expect(call({ sql: ['rollback', insert, insert] }, false)).rejects.toMatchObject({ error: 'rejected-midway' });
    expect(await call({ sql: 'select id from berths' })).toEqual([{ id: 7 }]);
  });

  it('takes the loser of a deadlock for rolled back', async () => {
    await call({ sql: 'create table forks (id int primary key, uses int); insert into forks values (1, 0), (2, 0)' });
    const sessions = [await call.open(), await call.open()];
    const take = (id: number): string[] => [`update forks set uses = uses + 1 where id = ${id}`];
    for (const [i, session] of sessions.entries()) {
      for (const statement of session.begin?.(undefined) ?? []) await session.query([statement]);
      await session.query(take(1 + i));
    }
    const ends = await Promise.all(sessions.map(({ query, meaningOf }, i) => query(take(2 - i)).then(() => 'won', meaningOf)));
    expect(ends.sort()).toEqual(['rolled-back', 'won']);
  });

  it('keeps the first column first', async () => {
    expect(JSON.stringify(await call({ sql: 'select id, 1 as "1" from orders' }))).toBe('[{"id":7,"_1":1}]');
  });

  it.each([['select 1 as a; select 2 as b'], [['select 1 as a', 'select 2 as b']], ['select 1 as a where 0 > {id}; select 2 as b']])(
    'answers %s with its last result set',
    async (sql) => {
      expect(await call({ sql })).toEqual([{ b: 2 }]);
      expect(await call({ sql }, false)).toEqual([{ b: 2 }]);
    },
  );

  const none = 'select id from orders where id < 0';
  const undecided = { count: 0, rows: [], doubt: expect.stringContaining('several result sets') };

  it.each([
    [`${setUp}; ${none}`, { count: 0, rows: [], hasSetUp: true }],
    [`${setUp}; select id from orders`, { count: 1, rows: [{ id: 7 }], hasSetUp: true }],
    [`${none}; ${none}`, { count: 0, rows: [] }],
    [`${none}; select id from orders`, { count: 1, rows: [{ id: 7 }] }],
    [`select id from orders; ${none}`, undecided],
    [`select 1 union all select 2; ${none}`, undecided],
    [`${none}; ${setUp}`, undecided],
  ])('reads the query %s', async (sql, answer) => {
    expect(await call.reader()(sql)).toEqual(answer);
  });

  it.each(['count(*)', 'id + 1'])('does not take select %s for a set-up if it has found nothing before', async (column) => {
    const read = call.reader();
    expect(await read(`select ${column} from orders where id < 0; ${none}`)).toEqual({ count: 0, rows: [] });
    expect(await read(`select ${column} from orders; ${none}`)).toEqual(undecided);
  });

  it('reads effects after a set-up, and refuses effects in an earlier result set', async () => {
    expect(await call.reader('once')(`${setUp}; select id from orders`)).toEqual({ count: 1, rows: ['7'], hasSetUp: true });
    await expect(call.reader('once')(`select id from orders; ${none}`)).rejects.toThrow('several result sets');
  });
}

describe.skipIf(!hasProgram(orUndefined(() => postgresProgram(postgresConfig, 'postgres')) ?? 'postgres'))('PostgreSQL', () => {
  const call = useServer(postgres, 'postgres://postgres@{address}/postgres');
  const setUp = "select set_config('work_mem', '8MB', true)";
  testSql(call, setUp, 'create procedure total(inout n bigint) language sql as $$ select count(*) from orders $$', [
    ['select exists (select from orders where id = {id})', [{ exists: true }]],
    ['select from orders', [{}]],
    ["select jsonb_build_object('7', {id}) -> {id} as n", [{ n: 7 }]],
    ['select jsonb_build_array(9007199254740993) as ids', [{ ids: ['9007199254740993'] }]],
    ['\\restrict a1\nselect id from orders;\n\\unrestrict a1\n', [{ id: 7 }]],
    ['select from orders where id < 0', []],
    ['call total(null)', [{ n: 1 }]],
    [
      "select array[id, null] as ids, 'NaN'::float8 as ratio, '\\x00ff'::bytea as bytes from orders",
      [{ ids: [7, null], ratio: 'NaN', bytes: '\\x00ff' }],
    ],
    ["set local jit = off; select $a$;'$a$ || E'\\';' as text where 7 = {id}", [{ text: ";'';" }]],
  ]);

  it('takes options from the URL, and not from the shell', async () => {
    const options = '-c default_transaction_isolation=serializable';
    vi.stubEnv('PGOPTIONS', options);
    onTestFinished(() => void vi.unstubAllEnvs());
    const levelWith = async (suffix: string) => (await call.open(suffix)).query(['show transaction_isolation']);
    expect(await levelWith('')).toEqual([{ transaction_isolation: 'read committed' }]);
    expect(await levelWith(`?options=${encodeURIComponent(options)}`)).toEqual([{ transaction_isolation: 'serializable' }]);
  });

  it('closes the connection of a login that the library gives up', async () => {
    const unknownMechanism = 'R\0\0\0\x0b\0\0\0\x0aX\0\0';
    const server = createServer((socket) => socket.once('data', () => socket.write(unknownMechanism)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await expect(call.open('', `postgres://postgres@127.0.0.1:${(server.address() as AddressInfo).port}`)).rejects.toThrow('SASL');
    await once(server.close(), 'close');
  });

  it('does not send a call elsewhere if it was refused as read-only after a commit', async () => {
    await call({ sql: 'create table notes (id int)' });
    const insert = 'insert into notes values ({id})';
    await expect(call({ sql: ['set transaction read only', insert] }, false)).rejects.toMatchObject({ error: 'not-leader' });
    const sql = [insert, 'commit', 'start transaction read only', insert];
    await expect(call({ sql }, false)).rejects.toMatchObject({ error: 'rejected-midway' });
    expect(await call({ sql: 'select id from notes' })).toEqual([{ id: 7 }]);
  });
});

describe.skipIf(!hasProgram(orUndefined(() => mariadbProgram(mariadbConfig)) ?? 'mariadbd'))('MariaDB', () => {
  const call = useServer(mariadb, mariadb.url ?? '');
  const procedures = `create procedure above(least int) select id from orders where id > least;
DELIMITER //
create procedure twice() begin select '//'; select 2; end //
create function next_of(n int) returns int deterministic begin return n + 1; end;//
DELIMITER ;
create view ids as select id from orders;`;
  testSql(call, 'select @total := sum(id) from orders', procedures, [
    ['select json_array(9007199254740993) as ids', [{ ids: ['9007199254740993'] }]],
    ['call above(0)', [{ id: 7 }]],
    ['call above({id})', []],
    ['select next_of(id) as id from ids', [{ id: 8 }]],
    ['set @least = {id}; select id from orders where id >= @least', [{ id: 7 }]],
    ['begin not atomic declare n int default {id}; select n; end', [{ n: 7 }]],
    ["select exists (select 1) as found, x'00ff' as bytes, binary 'a' as text", [{ found: 1, bytes: '\\x00ff', text: 'a' }]],
    ['create temporary table flags (paid bit); insert into flags values (1); select paid from flags', [{ paid: 1 }]],
  ]);

  it('reads the last result set of a procedure', async () => {
    expect(await call.reader()('call twice()')).toEqual({ count: 1, rows: [{ 2: 2 }], hasSetUp: true });
  });

  it('keeps the isolation level if the statements start a transaction, and only until the commit', async () => {
    const writer = await call.open();
    const reader = await call.open();
    await writer.query(['create table drafts (id int); start transaction; insert into drafts values (1)']);
    for (const statement of reader.begin?.('read uncommitted') ?? []) await reader.query([statement]);
    expect(await reader.query(['start transaction; select id from drafts'])).toEqual([{ id: 1 }]);
    await reader.query(['COMMIT']);
    expect(await reader.query(['select id from drafts'])).toEqual([]);
  });

  it.each([
    ['committed', 'innodb', 'commit;', 'rejected-midway'],
    ['unlogged', 'myisam', '', 'rejected-midway'],
    ['undone', 'innodb', '', 'rolled-back'],
  ])('knows whether the first write of a procedure stays: %s', async (name, engine, between, error) => {
    const insert = `insert into ${name} values (1);`;
    await call({ sql: `create table ${name} (id int primary key) engine ${engine}` });
    await call({ sql: `create procedure fill_${name}() begin start transaction; ${insert} ${between} ${insert} commit; end` });
    await expect(call({ sql: `call fill_${name}()` }, false)).rejects.toMatchObject({ error });
  });

  it.each<[string, string[], number]>([
    ['locked', ['lock tables T write', 'WRITE', 'FAIL'], 1],
    ['locked_by_hand', ['WRITE', 'set autocommit = 0', 'lock tables T write', 'FAIL'], 1],
    ['defined', ['WRITE', 'create table beside (id int)', 'FAIL'], 1],
    ['analyzed', ['WRITE', 'analyze table T', 'FAIL'], 1],
    ['in_one_text', ['WRITE; flush tables T; FAIL'], 1],
    ['altered', ['WRITE', 'alter table T add check (id < 0)'], 1],
    ['in_procedure', ['begin not atomic WRITE; drop table if exists missing; FAIL; end'], 1],
    ['uncommitted', ['WRITE', 'savepoint s', 'set @a = 1', 'select 1', 'FAIL'], 0],
    ['handled', ['begin not atomic declare exit handler for sqlexception begin rollback; resignal; end; WRITE; FAIL; end'], 0],
  ])('knows whether a write stays after an implicit commit: %s', async (table, statements, rowCount) => {
    await call({ sql: `create table ${table} (id int primary key)` });
    const sql = statements.map((text) => text.replace(/WRITE|FAIL/g, 'insert into T values (1)').replace(/\bT\b/g, table));
    await expect(call({ sql }, false)).rejects.toMatchObject({ error: rowCount === 0 ? 'rolled-back' : 'rejected-midway' });
    expect(await call({ sql: `select id from ${table}` })).toHaveLength(rowCount);
  });

  it('does not take an ambiguous column for a violated constraint', async () => {
    await expect(call({ sql: 'select id from orders, ids' })).rejects.toMatchObject({ error: 'internal' });
  });

  // This test comes last, because the server stays read-only.
  it('does not query a read-only server', async () => {
    await call({ sql: 'set global read_only = on' });
    await expect(call({ sql: 'select 1' })).rejects.toMatchObject({ error: 'not-leader' });
  });
});

describe.skipIf(!hasProgram('redis-server'))('Redis', () => {
  const call = useServer(redis, redis.url ?? '');
  const members = Array.from({ length: 600 }, (_, i) => `m${i}`);
  beforeAll(async () => {
    for (const command of ['SET n 5', 'HSET h a 1 b 2', 'ZADD z 1 a 2 b', 'RPUSH l a a', `SADD s ${members.join(' ')}`])
      await call({ redis: command });
  });

  it.each([
    ['hgetall', 'h', { a: '1', b: '2' }],
    ['hgetall', 'none', {}],
    ['hscan', 'h 0', { a: '1', b: '2' }],
    ['config', 'get appendonly', { appendonly: 'yes' }],
    ['get', 'n', '5'],
    ['get', 'none', null],
    ['exists', 'none', 0],
    ['llen', 'l', 2],
    ['lrange', 'l 0 -1', ['a', 'a']],
    ['mget', 'none n', [null, '5']],
    ['hmget', 'h a none', ['1', null]],
    ['zrange', 'z 0 -1', ['a', 'b']],
    ['zrange', 'z 0 0 withscores', [['a', '1']]],
    ['zscan', 'z 0 match b', [['b', '2']]],
    ['scan', '0 match n count 1', ['n']],
  ])('%s %s', async (name, rest, reply) => {
    for (const spelling of [name, name.toUpperCase()]) expect(await call({ redis: `${spelling} ${rest}` })).toEqual(reply);
  });

  it.each(['/1', '/1/', '?db=1'])('opens the database %s', async (suffix) => {
    expect(await (await call.open(suffix)).query(['CLIENT', 'INFO'])).toContain(' db=1 ');
  });

  it('says why a URL cannot be opened', async () => {
    await expect(call.open('/99')).rejects.toThrow('out of range');
    await expect(call.open('/jobs')).rejects.toThrow('expected the number of a database');
    await expect(call.open('', 'redis://who:what@{address}')).rejects.toThrow('WRONGPASS');
  });

  it('does not acknowledge a transaction whose watched key has changed', async () => {
    const { query, meaningOf } = await call.open();
    for (const command of ['WATCH w', 'INCR w', 'MULTI', 'INCR w']) await query(command.split(' '));
    expect(await query(['exec']).catch(meaningOf)).toBe('rolled-back');
  });

  it('follows a cursor to its end', async () => {
    expect(((await call({ redis: 'SSCAN s 0' })) as string[]).sort()).toEqual(members.toSorted());
  });

  it('gives an error the code that `refused` can name', async () => {
    await expect(call({ redis: 'INCR h' })).rejects.toMatchObject({ error: 'internal', code: 'WRONGTYPE' });
    await expect(call({ redis: 'GET READONLY x' })).rejects.toMatchObject({ error: 'internal', code: 'ERR' });
    await expect(call({ redis: ['EVAL', "return redis.error_reply('READONLY no')", 0] })).rejects.toMatchObject({ error: 'not-leader' });
  });
});
