/**
 * An error undoes only what is not committed. Many statements commit implicitly, like DDL and LOCK TABLES, and the server's status flags then
 * say that no transaction is open. The session's counters show the commits after which another one is open at once, as in a procedure with
 * its own START TRANSACTION. The warning of ROLLBACK shows writes to MyISAM and Aria tables, which have no rollback.
 */
import type { Connection, ResultSetHeader } from 'mysql2/promise';

const SHOW_COUNTS = "show session status where variable_name in ('Com_begin', 'Com_commit', 'Com_rollback', 'Com_lock_tables')";
const SERVER_STATUS_IN_TRANS = 1;

/** Begins a transaction, and reads the counters in the same round trip. */
export const BEGIN: string = `start transaction; ${SHOW_COUNTS}`;

/** Follows the statements of one connection. */
export class Commits {
  /** Undefined before the first transaction. */
  #atBegin: ReadonlyMap<string, number> | undefined;
  #hasWritten = false;
  /** Whether a statement that succeeded has left no transaction open. */
  #hasLeft = false;

  /** `results`: what the library gave for a statement that has succeeded. */
  observe(sql: string, results: unknown): void {
    if (sql === BEGIN) {
      this.#atBegin = countsIn(results);
      this.#hasWritten = false;
      this.#hasLeft = false;
    }
    this.#hasWritten ||= [results].flat().some((result) => Object(result).affectedRows > 0);
    this.#hasLeft ||= [results].flat().some(isOutsideTransaction);
  }

  /**
   * Rolls back after the statement `sql` has failed. Resolves to whether all writes since `BEGIN` are undone. `isConflict`: with this error
   * the server rolls back the whole transaction, and not only the statement.
   */
  async rollBack(connection: Connection, sql: string, isConflict: boolean): Promise<boolean> {
    const before = this.#atBegin;
    if (before === undefined) return true;
    const isCommit = sql.startsWith('COMMIT');
    // An error has no status flags, so a statement that does nothing fetches them.
    const hasEnded = !isConflict && !isCommit && isOutsideTransaction((await connection.query('do 0'))[0]);
    const [results] = await connection.query<ResultSetHeader[]>({ sql: `rollback; ${SHOW_COUNTS}`, rowsAsArray: true });
    const after = countsIn(results);
    const countOf = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);
    // The error handler of a procedure may have ended the transaction with a ROLLBACK before ours.
    if (this.#hasLeft || (hasEnded && countOf('Com_rollback') < 2)) return false;
    // A COMMIT that fails, as after a conflict in Galera, is counted too.
    const commitCount = countOf('Com_commit') - (isCommit ? 1 : 0);
    // Without autocommit, LOCK TABLES opens the next transaction.
    const hasBegunAnother = countOf('Com_begin') + countOf('Com_lock_tables') > 0;
    return commitCount <= 0 && !(this.#hasWritten && hasBegunAnother) && results[0]?.warningStatus === 0;
  }
}

/** False for a result set, whose flags the library does not pass on. */
function isOutsideTransaction(result: unknown): boolean {
  const { serverStatus } = Object(result);
  return typeof serverStatus === 'number' && (serverStatus & SERVER_STATUS_IN_TRANS) === 0;
}

function countsIn(results: unknown): Map<string, number> {
  const [, rows] = results as [unknown, [name: string, count: string][]];
  return new Map(rows.map(([name, count]) => [name, Number(count)]));
}
