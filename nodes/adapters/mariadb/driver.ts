/** For the actions and queries of an application. */
import { isUtf8 } from 'node:buffer';
import type { FieldPacket } from 'mysql2/promise';
import {
  exactNumber,
  type Json,
  namedRows,
  parseJsonUnrounded,
  type ResultSet,
  type System,
  splitStatements,
} from '../../../src/core/index.ts';
import { BEGIN, Commits } from './commits.ts';

const quoted = /'(?:[^'\\]|\\[\s\S])*'|"(?:[^"\\]|\\[\s\S])*"|`[^`]*`|\/\*M?![\s\S]*?\*\//;
const comment = /(?:--(?!\S)|#).*|\/\*[\s\S]*?\*\//;
/** The semicolons in a compound statement do not end it. */
const compound = /^\s*(?:\w+:\s*)?(?:begin\s+not\s+atomic|if|case|loop|while|repeat|for)\b/i;
/** MariaDB runs only the first comment, and MySQL only the second. */
const resetIsolation = 'set session /*M! tx_isolation */ /*!50720 transaction_isolation */ = default';

export const asService: Required<Pick<System, 'url' | 'driver'>> = {
  url: 'mysql://root@{address}/faultline',
  driver: {
    language: 'sql',
    urlInImage(env) {
      const setting = (name: string): string | undefined => env[`MARIADB_${name}`] || env[`MYSQL_${name}`] || undefined;
      const user = setting('USER');
      const password = setting('PASSWORD');
      const login = user !== undefined && password !== undefined ? [user, password] : ['root', setting('ROOT_PASSWORD') ?? []].flat();
      return `mysql://${login.map(encodeURIComponent).join(':')}@{address}/${encodeURIComponent(setting('DATABASE') ?? 'mysql')}`;
    },
    syntax: { quoted, comment },
    split(text) {
      const statements = splitStatements(text, quoted, comment);
      const first = statements.findIndex((statement) => compound.test(statement));
      return first === -1 ? statements : [...statements.slice(0, first), statements.slice(first).join(';')];
    },
    async open(uri) {
      const { default: library } = await import('mysql2/promise');
      const exactCells = { supportBigNumbers: true, dateStrings: true, jsonStrings: true };
      // A schema has several statements. Values never become part of their text.
      const connection = await library.createConnection({ uri, multipleStatements: true, ...exactCells });
      // Each statement reports its own error.
      connection.on('error', () => {});
      let hasOwnIsolation = false;
      const commits = new Commits();
      let isUndone = true;

      /** The library would send a number as a DOUBLE, which rounds every DECIMAL or BIGINT that it is added to. */
      function parameterOf(value: Json): unknown {
        if (typeof value !== 'number') return value;
        return Number.isSafeInteger(value) ? library.TypedParameter.BIGINT(value) : library.TypedParameter.NEWDECIMAL(String(value));
      }

      async function resultSets(words: readonly string[], values: readonly Json[] = []): Promise<ResultSet[]> {
        const sql = words.join('?');
        try {
          const [rows, fields] = await (values.length === 0
            ? connection.query({ sql: withoutDelimiters(words.join('')), rowsAsArray: true })
            : connection.execute({ sql, rowsAsArray: true }, values.map(parameterOf) as never));
          commits.observe(sql, rows);
          return resultSetsOf(rows, fields);
        } catch (error) {
          if (classifyRefusal(error) !== undefined)
            isUndone = await commits.rollBack(connection, sql, isConflict(error)).catch(() => false);
          throw error;
        }
      }

      return {
        resultSets,
        async query(words, values) {
          const endsOwnIsolation = hasOwnIsolation && words[0] === 'COMMIT';
          return (await resultSets(endsOwnIsolation ? [`COMMIT; ${resetIsolation}`] : words, values)).at(-1)?.slice();
        },
        // The level of a single transaction would be lost when the statements, or a procedure, start their own.
        begin(isolation) {
          hasOwnIsolation = isolation !== undefined;
          return [...(hasOwnIsolation ? [`set session transaction isolation level ${isolation}`] : []), BEGIN];
        },
        // The setting is a number before MariaDB 12, and a name since.
        isPrimary: async () => [0, 'OFF'].includes(Object((await connection.query('select @@read_only as setting'))[0])[0].setting),
        meaningOf: (error) => (isUndone ? classifyRefusal(error) : 'rejected-midway'),
        close: () => connection.destroy(),
      };
    },
  },
};

function classifyRefusal(error: unknown): 'not-leader' | 'rolled-back' | undefined {
  const { errno, sqlState } = Object(error);
  // An ambiguous column is a mistake, but has the SQLSTATE of a violated constraint.
  if (errno === 1052) return undefined;
  // A read-only server; a conflict, or a violated constraint.
  if (errno === 1290) return 'not-leader';
  return isConflict(error) || sqlState === '23000' ? 'rolled-back' : undefined;
}

/** A row that has changed since the snapshot, or a deadlock. */
function isConflict(error: unknown): boolean {
  const { errno, sqlState } = Object(error);
  return errno === 1020 || sqlState === '40001';
}

/** Files with procedures have `DELIMITER`, which is a command of the program `mariadb`. The server finds the end of a procedure itself. */
function withoutDelimiters(text: string): string {
  const [first = '', ...parts] = text.split(/^[ \t]*delimiter[ \t]+([^\w\s]\S*)[ \t]*$/im);
  let plain = first;
  for (let i = 0; i < parts.length; i += 2) {
    const delimiter = (parts[i] ?? '').replace(/\W/g, '\\$&');
    const tokens = new RegExp(`${quoted.source}|${comment.source}|(?<end>(?:;\\s*)?${delimiter})`, 'g');
    plain += (parts[i + 1] ?? '').replace(tokens, (token, end?: string) => (end === undefined ? token : ';'));
  }
  return plain;
}

/** The library gives one result as it is, and those of several statements or of a procedure as two lists. Only a result set has fields. */
function resultSetsOf(results: unknown, fields: readonly (FieldPacket | FieldPacket[] | undefined)[] | undefined): ResultSet[] {
  if (fields === undefined) return [];
  const [first] = fields;
  if (first !== undefined && !Array.isArray(first)) return resultSetsOf([results], [fields as FieldPacket[]]);
  return (results as unknown[][][]).flatMap((rows, i) => {
    const columns = fields[i];
    if (!Array.isArray(columns)) return [];
    const names = columns.map(({ name }) => name);
    const cells = rows.map((row) => row.map((cell, column) => decodeCell(cell, columns[column])));
    return [Object.assign(namedRows(names, cells), { isFromTable: columns.some(({ table }) => table !== '') })];
  });
}

/** The types of columns in the protocol. */
const DECIMAL = 246;
const FLOAT = 4;
const BIGINT = 8;
const BIT = 16;
const JSON_TYPE = 245;
/** The server prints this many digits of a FLOAT, but sends all its bits for a statement with parameters. */
const FLOAT_DIGITS = 6;

function decodeCell(cell: unknown, column: FieldPacket | undefined): Json {
  const type = column?.columnType;
  const json = typeof cell === 'string' && (type === JSON_TYPE || column?.extendedFormat === 'json') ? parseJsonUnrounded(cell) : undefined;
  if (json !== undefined) return json;
  if (typeof cell === 'string' && (type === DECIMAL || type === BIGINT)) return exactNumber(cell);
  if (typeof cell === 'number' && type === FLOAT) return Number(cell.toPrecision(FLOAT_DIGITS));
  if (!Buffer.isBuffer(cell)) return cell as Json;
  if (type === BIT) return exactNumber(`${BigInt(`0x0${cell.toString('hex')}`)}`);
  return isUtf8(cell) ? cell.toString() : `\\x${cell.toString('hex')}`;
}
