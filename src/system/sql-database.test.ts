import { describe, expect, it } from 'vitest';
import {
  applyTransaction,
  type ClientContext,
  DrawSequence,
  type Operation,
  type ProbeFunction,
  type Transaction,
  transactionOf,
} from '../core/index.ts';
import { type SqlDatabaseOptions, sqlDatabase } from './sql-database.ts';
import { sqlDialects } from './sql-dialects.ts';

const errors = { 40001: 'rolled-back', 25006: 'not-leader' } as const;
const append: Operation = {
  f: 'txn',
  value: [
    ['append', 'x', 'a'],
    ['r', 'x', null],
  ],
  readOnly: false,
  answers: true,
};

interface Behaviour {
  fail?(statement: string): object | undefined;
  rows?(found: object[]): unknown;
  config?: object;
}

/** A database with one table and one client at a time. `fail` returns the error of a statement, if it has one. */
function connect({ fail = () => undefined, rows = (found) => found, config = {} }: Behaviour = {}) {
  const table = new Map();
  const log: string[] = [];
  const warnings: string[] = [];
  const database = sqlDatabase({
    dialect: 'postgresql',
    errors,
    open: async () => log.push('open'),
    close: () => log.push('close'),
    async query(_, sent, [key, text]) {
      const statement = sent.toLowerCase();
      log.push(statement.startsWith('begin') ? statement : (statement.split(' ')[0] ?? ''));
      const error = fail(statement);
      if (error !== undefined) throw Object.assign(new Error('refused'), error);
      if (statement.startsWith('insert')) table.set(key, statement.includes('||') ? (table.get(key) ?? '') + text : text);
      return statement.startsWith('select') ? rows(table.has(key) ? [{ v: table.get(key) }] : []) : undefined;
    },
  });
  const client = database.client({
    config: { statementPauseMs: 0, ...config },
    address: (_, done) => done(undefined, { host: '127.0.0.1', port: 1 }),
    warn: (message) => warnings.push(message),
  } as Partial<ClientContext> as ClientContext);
  const attempt = (operation: Operation) =>
    new Promise((resolve) => client.attempt('n1', operation, { session: 'p0', sequence: 1 }, resolve));
  return { attempt, log, warnings };
}

const failing = (errorsByWord: Record<string, object | undefined>) => (statement: string) => errorsByWord[statement.split(' ')[0] ?? ''];

describe('a transaction', () => {
  it('runs its steps at the chosen level, and answers with its reads', async () => {
    const { attempt, log } = connect({ config: { isolation: 'REPEATABLE READ' } });
    expect(await attempt(append)).toEqual({
      type: 'ok',
      value: [
        ['append', 'x', 'a'],
        ['r', 'x', ['a']],
      ],
    });
    expect(log).toEqual(['open', 'begin isolation level repeatable read', 'insert', 'select', 'commit']);
  });

  it('gives the answers of the model for random operations of each workload', async () => {
    const { attempt } = connect();
    const model = new Map();
    const draws = new DrawSequence(1, 'sql');
    let count = 0;
    const pick = <T>(items: T[]) => items[Math.floor(draws.unit(++count) * items.length)] as T;
    const values = ['c1.2', ',', '"', "'; drop table faultline; --", 7, 0, ''];
    const steps = (write: string, keys: string[]) =>
      [1, 2, 3].map(() =>
        pick([
          ['r', pick(keys), null],
          [write, pick(keys), pick(values)],
        ]),
      );
    for (let i = 0; i < 200; i += 1) {
      const operation = pick([
        { f: 'txn', value: steps('append', ['k0', 'k1']) },
        { f: 'txn', value: steps('w', ['k2', 'k3']) },
        { f: 'transfer', value: { from: 'a0', to: pick(['a1', 'a2']), amount: pick([1, 5]) } },
        { f: 'read', value: ['a0', 'a1', 'a2'] },
      ]) as Partial<Operation> as Operation;
      const { answer, writes } = applyTransaction(transactionOf(operation) as Transaction, (key) => model.get(key) ?? null);
      for (const [key, value] of writes) model.set(key, value);
      expect(await attempt(operation)).toEqual({ type: 'ok', value: answer });
    }
    expect(model.get('a0')).toBe(-model.get('a1') - model.get('a2'));
  });

  it.each([
    ['insert', { code: '40001' }, 'rolled-back'],
    ['commit', { code: 'ER_LOCK_DEADLOCK', errno: 40001 }, 'rolled-back'],
    ['insert', { sqlState: '25006' }, 'not-leader'],
  ])('has failed if %s is refused with %j, and is rolled back', async (word, error, meaning) => {
    const { attempt, log } = connect({ fail: failing({ [word]: error }) });
    expect(await attempt(append)).toEqual({ type: 'error', error: meaning });
    expect(log.slice(-2)).toEqual([word, 'rollback']);
  });

  it.each([
    [{ commit: { code: '40003' } }, 'internal'],
    [{ commit: { code: 'ECONNRESET' } }, 'reset'],
    [{ insert: { code: 'constructor' } }, 'internal'],
    [{ select: {} }, 'internal'],
    [{ select: { code: '40001' }, rollback: { code: '40001' } }, 'internal'],
  ])('has an unknown outcome after %j, and its connection is closed', async (errorsByWord, meaning) => {
    const { attempt, log } = connect({ fail: failing(errorsByWord) });
    expect(await attempt(append)).toEqual({ type: 'error', error: meaning });
    expect(log.at(-1)).toBe('close');
  });

  it('is sent again on a new connection if the old one was broken before its first step', async () => {
    const { attempt, log } = connect({ fail: failing({ begin: { code: 'EPIPE' } }) });
    expect(await attempt(append)).toEqual({ type: 'error', error: 'refused' });
    expect(log).toEqual(['open', 'begin isolation level serializable', 'close']);
  });

  it.each([
    ['nothing', () => undefined],
    ["the driver's whole result", (rows: object[]) => ({ rows })],
    ['rows and fields', (rows: object[]) => [rows, [{ name: 'v' }]]],
  ])('never takes it for an empty list if query resolves to %s', async (_, rows) => {
    const { attempt, log, warnings } = connect({ rows });
    expect(await attempt(append)).toEqual({ type: 'error', error: 'internal' });
    expect(log).not.toContain('commit');
    expect(warnings).toEqual([expect.stringContaining('expected `query` to resolve to a list of rows')]);
  });
});

describe('sqlDatabase', () => {
  const options: SqlDatabaseOptions<void> = { dialect: 'mysql', errors, async open() {}, async query() {}, close() {} };

  it('promises what the isolation level means in the dialect', () => {
    const promise = (dialect: 'postgresql' | 'mysql', isolation: string) => sqlDatabase({ ...options, dialect }).consistency({ isolation });
    expect(promise('postgresql', 'repeatable-read')).toBe('snapshot-isolation');
    expect(promise('mysql', 'repeatable-read')).toBe('repeatable-read');
    expect(() => promise('mysql', 'snapshot')).toThrow(/isolation: expected one of read-uncommitted, .*got "snapshot"/);
  });

  it.each([
    [{ query: undefined }, /got no query/],
    [{ errors: undefined }, /errors: expected a table/],
    [{ errors: { 40001: 'timeout' } }, /errors\.40001: expected a definite error/],
    [{ dialect: 'oracle' }, /dialect: expected postgresql, mysql, or/],
    [{ dialect: { read: 'select 1' } }, /dialect: expected/],
  ])('refuses %j', (wrong, message) => {
    expect(() => sqlDatabase({ ...options, ...(wrong as object) })).toThrow(message);
  });
});

describe('in an attached run', () => {
  const keyPrefix = 'fl0123456789_';
  const ports = () => ({ client: 1 });
  const cluster = { nodes: ['n1', 'n2'], hosts: {}, host: '127.0.0.1', ports, keyPrefix, signal: new AbortController().signal };
  const driver = { errors, open: async () => ({}), close() {} };

  it.each(['postgresql', 'mysql'] as const)("each statement of %s has only the run's table", async (dialect) => {
    const sent: string[] = [];
    const database = sqlDatabase({ ...driver, dialect, query: async (_, statement) => sent.push(statement) && [] });
    await database.prepare?.(cluster as never);
    await (database.status as ProbeFunction)({ ...cluster, node: 'n1', ports: ports() } as never);
    const address: ClientContext['address'] = (_, done) => done(undefined, { host: '127.0.0.1', port: 1 });
    const client = database.client({ config: {}, keyPrefix, address } as ClientContext);
    await new Promise((resolve) => client.attempt('n1', append, { session: 'p0', sequence: 1 }, resolve));
    const tables = sent.flatMap((statement) => statement.match(/\w*faultline/g) ?? []);
    expect(new Set(tables)).toEqual(new Set([`${keyPrefix}faultline`]));
  });

  it('`prepare` says why no node has created the table', async () => {
    const database = sqlDatabase({ ...driver, dialect: 'postgresql', query: () => Promise.reject(new Error('denied')) });
    await expect(database.prepare?.(cluster as never)).rejects.toThrow("no node has created the run's table (n1: denied; n2: denied)");
  });

  it('a dialect with another table counts as shared data, and is not created', () => {
    const dialect = { ...sqlDialects.postgresql, write: 'insert into orders values ($1, $2)' };
    const { prepare, sharedData } = sqlDatabase({ ...driver, dialect, query: async () => [] });
    expect([prepare, sharedData]).toEqual([undefined, expect.stringContaining('not named faultline')]);
  });
});
