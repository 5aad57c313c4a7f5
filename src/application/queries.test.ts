/** An answer with two readings decides nothing, until `returns` declares which one is meant. */
import { expect, it } from 'vitest';
import { Query } from './queries.ts';

function answerOf(kind: string, query: object, value: unknown) {
  const invariant = { name: 'rule', f: 'rule', kind, withinMs: 0, at: [], isForEachId: false, query: { service: 'db', ...query } };
  const answer = { value, json: value };
  return new Query(invariant as never, () => expect.fail()).run(async () => answer as never, { waitedMs: 0 });
}

const sql = 'select n from bad';

it.each([
  [{ sql }, [{ n: 0 }], { count: 0, doubt: expect.stringContaining('`returns: count`, or `returns: rows`') }],
  [{ sql, returns: 'count' }, [{ n: 0 }], { count: 0, doubt: undefined }],
  [{ sql, returns: 'rows' }, [{ n: 0 }], { count: 1, doubt: undefined }],
  [{ sql }, [{ n: 7 }], { count: 1, doubt: undefined }],
])('reads the one cell of %j, which is %j', async (query, value, expected) => {
  const { count, doubt } = await answerOf('always', query, value);
  expect({ count, doubt }).toEqual(expected);
});

it.each([
  [{}, { 1000001: '2' }, expect.stringContaining('HKEYS')],
  [{}, { 1000001: '1' }, undefined],
  [{ returns: 'rows' }, { 1000001: '2' }, undefined],
])('reads the hash of a query with %j, which is %j', async (declared, value, expected) => {
  const { rows, doubt } = await answerOf('once', { redis: 'HGETALL hits', ...declared }, value);
  expect({ rows, doubt }).toEqual({ rows: ['1000001'], doubt: expected });
});
