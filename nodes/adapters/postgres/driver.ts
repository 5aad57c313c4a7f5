/** For the actions and queries of an application. */
import type { Client } from 'pg';
import {
  type Driver,
  exactNumber,
  type Json,
  namedRows,
  parseJsonUnrounded,
  type ResultSet,
  splitStatements,
} from '../../../src/core/index.ts';
import { withParameters } from './parameters.ts';

export const url = 'postgres://postgres@{address}/app';

const quoted = /[eE]'(?:[^'\\]|\\[\s\S]|'')*'|'[^']*'|"[^"]*"|(?<tag>\$(?:[A-Za-z_]\w*)?\$)[\s\S]*?\k<tag>/;
const COMMENT_DEPTH_MAX = 8;
const comment = new RegExp(`--.*|${blockComment(COMMENT_DEPTH_MAX)}`);
/** Each file of `pg_dump` has these two commands, which only concern `psql`. */
const restriction = /^\\(?:un)?restrict \w+$/gm;

export const driver: Driver = {
  language: 'sql',
  // The tables of Faultline's own workloads are in another database.
  create: {
    url: 'postgres://postgres@{address}/postgres',
    statement: 'create database app',
    unless: "select 1 from pg_database where datname = 'app'",
  },
  urlInImage(env) {
    const user = env['POSTGRES_USER'] || 'postgres';
    const password = env['POSTGRES_HOST_AUTH_METHOD'] === 'trust' ? '' : env['POSTGRES_PASSWORD'];
    const login = [user, ...(password ? [password] : [])].map(encodeURIComponent).join(':');
    return `postgres://${login}@{address}/${encodeURIComponent(env['POSTGRES_DB'] || user)}`;
  },
  syntax: { quoted, comment },
  split: (text) => splitStatements(text, quoted, comment),
  async open(connectionString) {
    const { default: library } = await import('pg');
    const parseArray: ParseArray = library.types.getTypeParser(TEXT_ARRAY as number);
    const types = { getTypeParser: (type: number) => chooseTypeParser(type, parseArray) };
    const client = new library.Client({ connectionString, ssl: false, types });
    // PGOPTIONS of the user's shell could change the isolation level. The library has no setting for none, and poolers refuse any other.
    if (!/[?&]options=/.test(connectionString)) Reflect.get(client, 'connectionParameters').options = undefined;
    // A result without columns looks the same for `select from t` and `create table t as`. Only the first is described.
    const described = new WeakSet<object>();
    client.connection.on('rowDescription', ({ fields }) => described.add(fields));
    let isInTransaction = false;
    client.connection.on('readyForQuery', ({ status }) => {
      isInTransaction = status !== 'I';
    });
    // The statements of an action may have a COMMIT of their own.
    let hasCommitted = false;
    let hasBegun = false;
    client.connection.on('commandComplete', ({ text }) => {
      hasCommitted ||= text === 'COMMIT';
    });
    await logIn(client);

    async function resultSets(words: readonly string[], values: readonly Json[] = []): Promise<ResultSet[]> {
      const text = (await withParameters(client, { words, values }, isInTransaction)).replace(restriction, '');
      const results = [await client.query({ text, values: [...values], rowMode: 'array' })].flat();
      // Whatever has ended the transaction, each later statement commits by itself.
      hasCommitted ||= hasBegun && !isInTransaction;
      return results
        .filter(({ fields }) => described.has(fields))
        .map(({ fields, rows }) => {
          const names = fields.map(({ name }) => name);
          return Object.assign(namedRows(names, rows), { isFromTable: fields.some(({ tableID }) => tableID !== 0) });
        });
    }

    return {
      resultSets,
      query: async (words, values) => (await resultSets(words, values)).at(-1)?.slice(),
      begin(isolation) {
        hasCommitted = false;
        hasBegun = true;
        return [isolation === undefined ? 'begin' : `begin isolation level ${isolation}`];
      },
      isPrimary: async () => (await client.query('select pg_is_in_recovery() as standby')).rows[0].standby === false,
      meaningOf(error) {
        const { code } = Object(error);
        // A read-only transaction, as on a standby; a serialization failure, a deadlock, or a violated constraint.
        if (!/^(?:25006|40001|40P01|23\w{3})$/.test(code)) return undefined;
        if (hasCommitted) return 'rejected-midway';
        return code === '25006' ? 'not-leader' : 'rolled-back';
      },
      close: () => disconnect(client),
    };
  },
};

/** If the library gives up a login, as for lack of a password, it leaves the socket open, which takes one of the server's connections. */
export async function logIn(client: Client): Promise<void> {
  // Each statement reports its own error.
  client.on('error', () => {});
  try {
    await client.connect();
  } catch (error) {
    disconnect(client);
    throw error;
  }
}

/** Unlike `end`, this does not wait for the server. */
export function disconnect(client: Client): void {
  client.connection.stream.destroy();
}

/** The pattern of a block comment, which may contain others. */
function blockComment(depth: number): string {
  const inner = depth > 1 ? `|${blockComment(depth - 1)}` : '';
  return String.raw`/\*(?:[^*/]|\*(?!/)|/(?!\*)${inner})*\*/`;
}

type Parse = (text: string) => Json;
type Elements = readonly (string | null | Elements)[];
type ParseArray = (text: string) => Elements;

const TEXT_ARRAY = 1009;
const json: Parse = (text) => parseJsonUnrounded(text) ?? null;
const float: Parse = (text) => (Number.isFinite(Number(text)) ? Number(text) : text);

/** By the ids of a type and of its array in `pg_type`. Other types, like times and bytes, stay the text that the server sends. */
const parsers: Readonly<Record<string, readonly [type: number, array: number, parse: Parse]>> = {
  bool: [16, 1000, (text) => text === 't'],
  int2: [21, 1005, exactNumber],
  int4: [23, 1007, exactNumber],
  int8: [20, 1016, exactNumber],
  oid: [26, 1028, exactNumber],
  numeric: [1700, 1231, exactNumber],
  float4: [700, 1021, float],
  float8: [701, 1022, float],
  json: [114, 199, json],
  jsonb: [3802, 3807, json],
  text: [25, TEXT_ARRAY, String],
  bpchar: [1042, 1014, String],
  varchar: [1043, 1015, String],
  uuid: [2950, 2951, String],
};

function chooseTypeParser(wanted: number, parseArray: ParseArray): Parse {
  const [, array, parse = String] = Object.values(parsers).find(([type, itsArray]) => wanted === type || wanted === itsArray) ?? [];
  const typed = (elements: Elements): Json =>
    elements.map((each) => (each === null ? null : typeof each === 'string' ? parse(each) : typed(each)));
  return wanted === array ? (text) => typed(parseArray(text)) : parse;
}
