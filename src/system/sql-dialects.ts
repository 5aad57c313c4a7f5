/** The statements with which `sqlDatabase` runs transactions. All keys are rows of one table, with their values as text. */
import type { ConsistencyLevel } from '../core/index.ts';

export const isolationLevels = ['read-uncommitted', 'read-committed', 'repeatable-read', 'serializable'] as const;
export type IsolationLevel = (typeof isolationLevels)[number];

export interface SqlDialect {
  /** Creates the table. */
  readonly create: string;
  /** The statements that begin a transaction. `level` is spelt as in SQL: `repeatable read`. */
  begin(level: string): readonly string[];
  /** Returns the text of a key as its only column, or no row. Its parameter is the key. */
  readonly read: string;
  /** Replaces the text of a key, or inserts its row. Its parameters are the key and the text. */
  readonly write: string;
  /** Like `write`, but adds to the end of the text. */
  readonly append: string;
  /** Returns all rows, ordered by key. */
  readonly readAll: string;
  /** For `closed-predicate`: returns the key and the text of the rows that match. Its parameters are a pattern for the key, and the text. */
  readonly readWhere?: string;
  /** For `closed-predicate`: deletes the row of a key. */
  readonly remove?: string;
  /** What an isolation level promises, if that is not the consistency level of the same name. */
  readonly promises?: Readonly<Partial<Record<IsolationLevel, ConsistencyLevel>>>;
}

const readAll = 'select k, v from faultline order by k';

export const sqlDialects: { readonly postgresql: SqlDialect; readonly mysql: SqlDialect } = {
  postgresql: {
    create: 'create table if not exists faultline (k text primary key, v text not null)',
    begin: (level) => [`begin isolation level ${level}`],
    read: 'select v from faultline where k = $1',
    write: 'insert into faultline (k, v) values ($1, $2) on conflict (k) do update set v = excluded.v',
    append: 'insert into faultline (k, v) values ($1, $2) on conflict (k) do update set v = faultline.v || excluded.v',
    readAll,
    readWhere: 'select k, v from faultline where k like $1 and v = $2',
    remove: 'delete from faultline where k = $1',
    promises: { 'read-uncommitted': 'read-committed', 'repeatable-read': 'snapshot-isolation' },
  },
  mysql: {
    create: 'create table if not exists faultline (k varchar(64) primary key, v longtext not null)',
    begin: (level) => [`set transaction isolation level ${level}`, 'start transaction'],
    read: 'select v from faultline where k = ?',
    write: 'insert into faultline (k, v) values (?, ?) on duplicate key update v = values(v)',
    append: 'insert into faultline (k, v) values (?, ?) on duplicate key update v = concat(v, values(v))',
    readAll,
    readWhere: 'select k, v from faultline where k like ? and v = ?',
    remove: 'delete from faultline where k = ?',
  },
};

const TABLE = /\bfaultline\b/g;
const statementNames = ['create', 'read', 'write', 'append', 'readAll'] as const;

/** Whether each statement calls its table `faultline`, so that an attached run can have a table of its own. */
export function hasUsualTable(dialect: SqlDialect): boolean {
  return statementNames.every((name) => dialect[name].search(TABLE) >= 0);
}

/** The same statements for the table of an attached run. */
export function withOwnTable(dialect: SqlDialect, keyPrefix: string | undefined): SqlDialect {
  if (keyPrefix === undefined || !hasUsualTable(dialect)) return dialect;
  const renamed = [...statementNames, 'readWhere' as const, 'remove' as const].map((name) => [
    name,
    dialect[name]?.replace(TABLE, `${keyPrefix}faultline`),
  ]);
  return { ...dialect, begin: (level) => dialect.begin(level), ...Object.fromEntries(renamed) };
}
