/**
 * An error undoes only what is not committed. A procedure may have its own COMMIT, START TRANSACTION commits the writes before it, and
 * MyISAM and Aria tables have no rollback. The session's counters and the warning of ROLLBACK show these cases.
 */
import type { Connection, ResultSetHeader } from 'mysql2/promise';

const SHOW_COUNTS = "show session status where variable_name in ('Com_begin', 'Com_commit')";

/** Begins a transaction, and reads the counters in the same round trip. */
export const BEGIN: string = `start transaction; ${SHOW_COUNTS}`;

/** Follows the statements of one connection. */
export class Commits {
  /** Undefined before the first transaction. */
  #atBegin: ReadonlyMap<string, number> | undefined;
  #hasWritten = false;

  /** `results`: what the library gave for a statement that has succeeded. */
  observe(sql: string, results: unknown): void {
    if (sql === BEGIN) {
      this.#atBegin = countsIn(results);
      this.#hasWritten = false;
    }
    this.#hasWritten ||= [results].flat().some((result) => Object(result).affectedRows > 0);
  }

  /** Rolls back after the statement `sql` has failed. Resolves to whether all writes since `BEGIN` are undone. */
  async rollBack(connection: Connection, sql: string): Promise<boolean> {
    const before = this.#atBegin;
    if (before === undefined) return true;
    const [results] = await connection.query<ResultSetHeader[]>({ sql: `rollback; ${SHOW_COUNTS}`, rowsAsArray: true });
    const after = countsIn(results);
    const countOf = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);
    // A COMMIT that fails, as after a conflict in Galera, is counted too.
    const commitCount = countOf('Com_commit') - (sql.startsWith('COMMIT') ? 1 : 0);
    const hasCommitted = commitCount > 0 || (this.#hasWritten && countOf('Com_begin') > 0);
    return !hasCommitted && results[0]?.warningStatus === 0;
  }
}

function countsIn(results: unknown): Map<string, number> {
  const [, rows] = results as [unknown, [name: string, count: string][]];
  return new Map(rows.map(([name, count]) => [name, Number(count)]));
}
