/**
 * The types of numbers that are sent as parameters. PostgreSQL gives a parameter the type of what it meets, so that a number also fits a
 * column of texts. Where it meets nothing, as in `greatest($1, $2)`, it becomes a text, with 10 before 9. So the server is asked how it
 * reads a statement, and such a number gets the type that it would have as a literal, if the statement allows that.
 */
import type { Client, Connection } from 'pg';
import type { Json } from '../../../src/core/index.ts';

/** From `pg_type`. */
const typeIds = { inferred: 0, int8: 20, int2: 21, int4: 23, text: 25, numeric: 1700 } as const;
const byWidth: readonly number[] = [typeIds.int2, typeIds.int4, typeIds.int8, typeIds.numeric];
/** The SQLSTATEs of an ambiguous function or operator, and of parameters whose type cannot be inferred. */
const lacksType = /^(?:42725|42P08|42P18|42804)/;
const UNDEFINED_FUNCTION = '42883';
/** After these operators of JSON, a text is a key and an integer is a position. A parameter stays a key. */
const keyOperator = /(?:->>?|-)[\s(]*$/;
const STATEMENTS_MAX = 1000;

type Type = keyof typeof typeIds;
/** The type of each parameter, or the code, position and message with which the server refuses the statement. */
type Reading = readonly number[] | string;

export interface Statement {
  readonly words: readonly string[];
  readonly values: readonly Json[];
}

/** All connections share the results, so that later calls have no further round trips for faults to hit. */
const knownTexts = new Map<string, string>();

/** The text of a statement, with `$1` or `$1::int4` for each value. */
export async function withParameters(client: Client, statement: Statement, isInTransaction: boolean): Promise<string> {
  const { words, values } = statement;
  const plain = formatParameterizedSql(words, []);
  if (!values.some((value) => typeof value === 'number')) return plain;
  const key = JSON.stringify([client.host, client.port, client.database, plain, values.map(typeOfLiteral)]);
  const known = knownTexts.get(key);
  if (known !== undefined) return known;

  // A statement that the server refuses would abort the transaction.
  if (isInTransaction) await client.query('savepoint faultline_types');
  const types = await chooseTypes(statement, async (tried) => {
    const reading = await describe(client, plain, tried);
    if (isInTransaction && typeof reading === 'string') await client.query('rollback to faultline_types');
    return reading;
  });
  if (isInTransaction) await client.query('release faultline_types');
  if (types === undefined) return plain;
  const text = formatParameterizedSql(words, types);
  if (knownTexts.size >= STATEMENTS_MAX) knownTexts.clear();
  knownTexts.set(key, text);
  return text;
}

function formatParameterizedSql([first = '', ...words]: readonly string[], types: readonly Type[]): string {
  const castOf = (type: Type = 'inferred'): string => (type === 'inferred' ? '' : `::${type}`);
  return first + words.map((word, i) => `$${i + 1}${castOf(types[i])}${word}`).join('');
}

/** Gives one number after the other its type, as long as that helps. Undefined if the server refuses the statement anyway. */
async function chooseTypes(statement: Statement, read: (types: readonly Type[]) => Promise<Reading>): Promise<Type[] | undefined> {
  const { values } = statement;
  let types = values.map((): Type => 'inferred');
  let reading = await read(types);
  let before: Type[];
  do {
    before = types;
    for (const [i, value] of values.entries()) {
      if (types[i] === typeOfLiteral(value) || !mayNeedType(statement, i, reading)) continue;
      const tried = types.with(i, typeOfLiteral(value));
      const next = await read(tried);
      if (!isProgress(reading, next, values)) continue;
      types = tried;
      reading = next;
    }
  } while (types !== before);
  return typeof reading === 'string' ? undefined : types;
}

function typeOfLiteral(value: Json | undefined): Type {
  if (typeof value !== 'number') return 'inferred';
  if (!Number.isSafeInteger(value)) return 'numeric';
  return Math.abs(value) < 2 ** 31 ? 'int4' : 'int8';
}

function mayNeedType({ words, values }: Statement, i: number, reading: Reading): boolean {
  if (typeof reading === 'string') return true;
  if (reading[i] === typeIds.text) return !keyOperator.test(words[i] ?? '');
  const width = byWidth.indexOf(reading[i] ?? 0);
  return width >= 0 && width < byWidth.indexOf(typeIds[typeOfLiteral(values[i])]);
}

/** A number must not force its type on a text. */
function isProgress(before: Reading, after: Reading, values: readonly Json[]): boolean {
  if (typeof after === 'string') return typeof before === 'string' && isNextObjection(before, after);
  return typeof before === 'string' || values.every((value, i) => typeof value === 'number' || after[i] === before[i]);
}

/** The server names only its first objection. `text + text` becomes `integer + text` before it is accepted. */
function isNextObjection(before: string, after: string): boolean {
  if (after === before) return false;
  const positionOf = (objection: string): number => Number(objection.split(' ')[1]);
  const lacksFunction = [before, after].every((objection) => objection.startsWith(UNDEFINED_FUNCTION));
  return lacksType.test(after) || (lacksFunction && positionOf(after) >= positionOf(before));
}

/** Parses the statement on the server, without running it. */
function describe(client: Client, text: string, types: readonly Type[]): Promise<Reading> {
  return new Promise((resolve, reject) => {
    const described = ({ dataTypeIDs }: { dataTypeIDs: number[] }): void => resolve(dataTypeIDs);
    client.query({
      submit(connection: Connection) {
        connection.once('parameterDescription', described);
        connection.parse({ name: '', text, types: types.map((type) => String(typeIds[type])) }, true);
        connection.describe({ type: 'S', name: '' }, true);
        connection.sync();
      },
      handleRowDescription() {},
      handleReadyForQuery() {},
      handleError(error: unknown) {
        client.connection.off('parameterDescription', described);
        const { code, position, message } = Object(error);
        // The classes of errors in a statement and in its literals.
        if (/^(?:42|22)/.test(code)) resolve(`${code} ${position} ${message}`);
        else reject(error);
      },
    });
  });
}
