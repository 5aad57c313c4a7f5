/**
 * Gives the workloads `list-append`, `rw-register`, `closed-predicate` and `bank` to a SQL database. A transaction counts as failed only if
 * the database refused it with an error of the user's table and then confirmed a rollback. After any other error in a step or in the commit,
 * its outcome is unknown, and the connection is closed. A transaction that may have written is never sent again.
 */
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Address,
  type AttemptResult,
  badInput,
  type CommonError,
  groupOfStep,
  isOperationError,
  type Json,
  type JsonObject,
  messageOf,
  type NodeId,
  type Operation,
  operationErrors,
  type RowStep,
  type RunningCluster,
  rowStepsOf,
  type System,
  type Transaction,
  type TransactionStep,
  transactionOf,
} from '../core/index.ts';
import { asyncClient } from './http-client.ts';
import { error, ok } from './results.ts';
import { sameStatus } from './same-status.ts';
import { hasUsualTable, type IsolationLevel, isolationLevels, type SqlDialect, sqlDialects, withOwnTable } from './sql-dialects.ts';
import { isPlainObject, missingFunctions, shown } from './values.ts';

export interface SqlDatabaseOptions<Connection> {
  /** `postgresql`, `mysql`, or your own statements: `{ ...sqlDialects.postgresql, append: '...' }`. The type `SqlDialect` describes them. */
  readonly dialect: keyof typeof sqlDialects | SqlDialect;
  /** Opens one connection. It must not be a pool, and must neither reconnect nor repeat a statement by itself. */
  open(address: Address, node: NodeId): Promise<Connection>;
  /** Runs one statement. Resolves to the rows if it is a `select`, and rejects with the driver's error. */
  query(connection: Connection, statement: string, parameters: string[]): Promise<unknown>;
  /** Closes a connection at once, even during a statement. */
  close(connection: Connection): unknown;
  /**
   * The errors after which a transaction has certainly not committed, by the `code`, `errno` or `sqlState` of the driver's error:
   * `{ 40001: 'rolled-back', 25006: 'not-leader' }`.
   */
  readonly errors: Readonly<Record<string, CommonError>>;
  /** Is called before each attempt. It may answer instead: to refuse on a replica, or to serve the operations of other workloads. */
  intercept?(connection: Connection, operation: Operation, settings: JsonObject): Promise<AttemptResult | undefined>;
}

/** The fields of a system that `sqlDatabase` fills in. */
export type SqlDatabase = Required<
  Pick<
    System,
    | 'config'
    | 'consistency'
    | 'client'
    | 'bootstrap'
    | 'ready'
    | 'status'
    | 'converged'
    | 'operations'
    | 'defaultWorkload'
    | 'otherWorkloads'
  >
> & {
  /** Absent if the dialect's table is not named `faultline`. It then has `sharedData`. */
  prepare?(cluster: RunningCluster): unknown;
  readonly sharedData?: string;
};

const TABLE_POLL_MS = 50;

const defaultSettings = { isolation: 'serializable', statementPauseMs: 5 } as const;

/** Returns most of a system: `defineSystem({ name, launch, ...sqlDatabase({ ... }) })`. On real processes only. */
export function sqlDatabase<Connection>(options: SqlDatabaseOptions<Connection>): SqlDatabase {
  const dialect = checkedDialect(options);
  const { open, close } = options;

  async function ask(address: Address, node: NodeId, statement: string, signal: AbortSignal): Promise<unknown> {
    const connection = await open(address, node);
    const end = async (): Promise<unknown> => close(connection);
    const abort = (): void => void end().catch(() => {});
    signal.addEventListener('abort', abort);
    try {
      signal.throwIfAborted();
      return await options.query(connection, statement, []);
    } finally {
      signal.removeEventListener('abort', abort);
      abort();
    }
  }

  /** Any node may be the primary. A replica's `status` works only when the table has reached it. */
  async function prepare({ nodes, host, hosts, ports, signal, keyPrefix }: RunningCluster): Promise<void> {
    const { create, readAll } = withOwnTable(dialect, keyPrefix);
    const failureAt = (node: NodeId, statement: string): Promise<string | undefined> =>
      ask({ host: hosts[node] ?? host, port: ports(node).client }, node, statement, signal).then(() => undefined, messageOf);
    const failures: string[] = [];
    for (const node of nodes) {
      const failure = await failureAt(node, create);
      if (failure === undefined) break;
      failures.push(`${node}: ${failure}`);
    }
    if (failures.length === nodes.length) throw new Error(`no node has created the run's table (${failures.join('; ')})`);
    for (const node of nodes) while ((await failureAt(node, readAll)) !== undefined) await delay(TABLE_POLL_MS, undefined, { signal });
  }

  return {
    ...(hasUsualTable(dialect) ? { prepare } : { sharedData: 'the table of its dialect, which is not named faultline' }),
    config: defaultSettings,
    consistency(settings) {
      const { isolation } = readSettings(settings);
      return dialect.promises?.[isolation] ?? isolation;
    },
    client: asyncClient<Connection>(({ config, keyPrefix }) => {
      const settings = readSettings(config);
      const ofRun = withOwnTable(dialect, keyPrefix);
      return {
        open: (address, node) => open(address, node),
        close,
        async attempt(connection, operation) {
          const result = await options.intercept?.(connection, operation, config);
          if (result !== undefined) return result;
          const transaction = transactionOf(operation) ?? rowTransactionOf(operation);
          if (transaction === undefined)
            throw new Error(
              `expected an operation of list-append, rw-register, closed-predicate or bank, got a ${operation.f} of another workload`,
            );
          const query: Query = (statement, ...parameters) => options.query(connection, statement, parameters);
          return runTransaction(transaction, { query, dialect: ofRun, errors: options.errors, ...settings });
        },
      };
    }),
    async bootstrap({ nodes: [first = ''], host, hosts, ports, signal }) {
      await ask({ host: hosts?.[first] ?? host, port: ports(first).client }, first, dialect.create, signal);
    },
    async ready({ node, host, ports, signal }) {
      await ask({ host, port: ports.client }, node, 'select 1', signal);
      return true;
    },
    async status({ node, host, ports, signal, keyPrefix }) {
      const rows = parseQueryRows(await ask({ host, port: ports.client }, node, withOwnTable(dialect, keyPrefix).readAll, signal));
      return { rows: rows.length, data: createHash('sha256').update(JSON.stringify(rows)).digest('hex').slice(0, 16) };
    },
    converged: sameStatus('data'),
    operations: ['txn', 'predicate-txn', 'transfer', 'read'],
    defaultWorkload: 'list-append',
    otherWorkloads: ['rw-register', 'bank'],
  };
}

function checkedDialect(options: Pick<SqlDatabaseOptions<unknown>, 'dialect' | 'errors'>): SqlDialect {
  const refuse = (problem: string): Error => badInput('bad-system', `sqlDatabase: ${problem}`);
  const missing = missingFunctions(options, ['open', 'query', 'close']);
  if (missing.length > 0) throw refuse(`expected the functions open, query and close, got no ${missing.join(' and no ')}`);
  const { dialect, errors } = options;
  if (!isPlainObject(errors)) throw refuse(`errors: expected a table like { 40001: 'rolled-back' }, got ${shown(errors)}`);
  for (const [code, meaning] of Object.entries(errors))
    if (!isOperationError(meaning) || !operationErrors[meaning].definite)
      throw refuse(
        `errors.${code}: expected a definite error, like rolled-back or not-leader, got ${shown(meaning)}. Leave out errors whose outcome is unknown`,
      );
  const found: Partial<SqlDialect> = Object(typeof dialect === 'string' ? sqlDialects[dialect] : dialect);
  const { begin, create, read, write, append, readAll } = found;
  if (typeof begin === 'function' && [create, read, write, append, readAll].every((statement) => typeof statement === 'string'))
    return found as SqlDialect;
  const names = Object.keys(sqlDialects).join(', ');
  throw refuse(`dialect: expected ${names}, or { create, begin, read, write, append, readAll }, got ${shown(dialect)}`);
}

interface Settings {
  /** What clients ask for: `read-uncommitted`, `read-committed`, `repeatable-read` or `serializable`. */
  readonly isolation: IsolationLevel;
  /** A pause after each step. Without it, a transaction on loopback is so short that it rarely overlaps another one. */
  readonly statementPauseMs: number;
}

function readSettings(settings: JsonObject): Settings {
  const { isolation: given, statementPauseMs }: Readonly<Record<keyof Settings, Json>> = { ...defaultSettings, ...settings };
  const isolation = isolationLevels.find((level) => level === String(given).trim().toLowerCase().replace(/[ _]/g, '-'));
  if (isolation === undefined)
    throw badInput('bad-config', `isolation: expected one of ${isolationLevels.join(', ')}, got ${shown(given)}`);
  if (typeof statementPauseMs !== 'number' || statementPauseMs < 0)
    throw badInput('bad-config', `statementPauseMs: expected a number of 0 or more, got ${shown(statementPauseMs)}`);
  return { isolation, statementPauseMs };
}

type Query = (statement: string, ...parameters: string[]) => Promise<unknown>;

interface Session extends Settings {
  readonly query: Query;
  readonly dialect: SqlDialect;
  readonly errors: SqlDatabaseOptions<unknown>['errors'];
}

type SqlTransaction = Pick<Transaction, 'answer'> & { readonly steps: readonly (TransactionStep | RowStep)[] };

function rowTransactionOf(operation: Operation): SqlTransaction | undefined {
  const steps = rowStepsOf(operation);
  return steps && { steps, answer: (results) => steps.map((step, i) => (step[0] === 'rp' ? ['rp', step[1], results[i] ?? null] : step)) };
}

/** A delete without a row would be recorded as a write that never was. */
class MissingRow extends Error {}

/** Rejects if the outcome is unknown. */
async function runTransaction({ steps, answer }: SqlTransaction, session: Session): Promise<AttemptResult> {
  const { query, dialect, errors, isolation, statementPauseMs } = session;
  const results: Json[] = [];
  let hasBegun = false;
  try {
    for (const statement of dialect.begin(isolation.replace('-', ' '))) await query(statement);
    hasBegun = true;
    for (const step of steps) {
      results.push(await runStep(step, session));
      if (statementPauseMs > 0) await delay(statementPauseMs);
    }
    await query('COMMIT');
  } catch (cause) {
    const { code, errno, sqlState } = Object(cause);
    // Faults break connections all the time, which needs no warning. Before the first step, nothing of the operation was sent.
    if (code === 'ECONNRESET' || code === 'EPIPE') return error(hasBegun ? 'reset' : 'refused');
    const known = [code, errno, sqlState].find((each) => each !== undefined && Object.hasOwn(errors, each));
    const meaning = cause instanceof MissingRow ? 'rolled-back' : errors[known];
    if (meaning === undefined) throw cause;
    // Some errors undo only their statement. The next `begin` would then commit the statements before it.
    await query('ROLLBACK');
    return error(meaning);
  }
  return ok(answer(results));
}

/** A value is stored as JSON, and a list as its elements, each after a comma. */
async function runStep(step: TransactionStep | RowStep, session: Session): Promise<Json> {
  if (step[0] === 'rp' || step[0] === 'insert' || step[0] === 'delete') return runRowStep(step, session);
  const [f, key, value] = step;
  const { query, dialect } = session;
  switch (f) {
    case 'r':
      return readKey(key, session);
    case 'append':
      await query(dialect.append, key, `,${JSON.stringify(value)}`);
      return null;
    case 'w':
      await query(dialect.write, key, JSON.stringify(value));
      return null;
    case 'add':
      // As in many applications, the client computes the sum. An update in place could not be lost at any level.
      await query(dialect.write, key, JSON.stringify(Number(await readKey(key, session)) + Number(value)));
      return null;
    default:
      throw new Error(`expected a step r, w, append or add, got ${shown(f satisfies never)}`);
  }
}

async function runRowStep(step: RowStep, session: Session): Promise<Json> {
  const { query, dialect } = session;
  const { readWhere, remove } = dialect;
  if (readWhere === undefined || remove === undefined)
    throw badInput('bad-system', 'sqlDatabase: dialect: expected the statements readWhere and remove, which closed-predicate needs');
  if (step[0] === 'rp') {
    const group = groupOfStep(step);
    const rows = parseQueryRows(await query(readWhere, `${group}/%`, JSON.stringify(group)));
    return Object.fromEntries(rows.map(([key, text = '']) => [key, JSON.parse(text)]));
  }
  if (step[0] === 'insert') return runStep(['w', step[1], step[2]], session);
  if ((await readKey(step[1], session)) === null) throw new MissingRow();
  await query(remove, step[1]);
  return null;
}

async function readKey(key: string, { query, dialect }: Session): Promise<Json> {
  const rows = parseQueryRows(await query(dialect.read, key));
  if (rows.length > 1) throw new Error(`expected at most one row for the key ${key}, got ${rows.length}`);
  const [[text] = []] = rows;
  if (text === undefined) return null;
  return JSON.parse(text.startsWith(',') ? `[${text.slice(1)}]` : text) as Json;
}

/** The columns of each row as text. Anything else is refused: taken for no rows, it would look like lost data. */
function parseQueryRows(result: unknown): string[][] {
  const isText = (column: unknown): boolean => typeof column === 'string' || column instanceof Uint8Array;
  const rows: unknown[][] | undefined = Array.isArray(result) ? result.map((row) => Object.values(Object(row))) : undefined;
  if (rows === undefined || !rows.every((columns) => columns.length > 0 && columns.every(isText)))
    throw new Error(`expected \`query\` to resolve to a list of rows with columns of text, got ${shown(result)}`);
  return rows.map((columns) => columns.map((column) => (column instanceof Uint8Array ? Buffer.from(column).toString() : String(column))));
}
