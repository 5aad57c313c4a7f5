/**
 * The operations of `register`, `kv` and `set` as single SQL statements on one table. Values are stored as JSON text. `sqlDatabase` runs the
 * transactions of the other workloads.
 */
import type { ClientConfig, Client as Driver } from 'pg';
import type { Address, Json, JsonObject, NodeId, Operation } from '../../../src/core/index.ts';
import {
  type AttemptResult,
  attemptOnKey,
  error,
  type SqlDatabase,
  type SqlDatabaseOptions,
  sqlDatabase,
  sqlDialects,
} from '../../../src/system/index.ts';
import { disconnect, logIn } from './driver.ts';
import { attachedLogin, localLogin } from './login.ts';

/** The statements that create the tables. `sqlDatabase` adds the prefix to the name of its own table. */
export function schemaStatements(keyPrefix = ''): string[] {
  return [
    `create table ${keyPrefix}kv (key text primary key, value text not null)`,
    `create table ${keyPrefix}boots (started timestamptz primary key)`,
    sqlDialects.postgresql.create,
  ];
}

interface Session {
  readonly driver: Driver;
  /** How the names of the tables begin. Empty unless the run is attached. */
  readonly keyPrefix: string;
  /** A primary stays one until its process ends, so this is checked only until it is true. */
  isPrimary: boolean;
}

const options: SqlDatabaseOptions<Session> = {
  dialect: 'postgresql',
  open: async (address) => ({ driver: await connect(address, localLogin), keyPrefix: '', isPrimary: false }),
  async query({ driver }, statement, parameters) {
    try {
      return (await driver.query(statement, parameters)).rows;
    } catch (cause) {
      // The driver's error for a lost connection has no code.
      throw driver.connection.stream.readable ? cause : Object.assign(Object(cause), { code: 'ECONNRESET' });
    }
  },
  close: ({ driver }) => disconnect(driver),
  // A serialization failure, and a deadlock.
  errors: { '40001': 'rolled-back', '40P01': 'rolled-back' },
  async intercept(session, operation, { readsFromStandbys, mixedCommits }) {
    const { driver } = session;
    let isSent = false;
    try {
      session.isPrimary ||= await confirmPrimary(session, mixedCommits === true);
      if (!session.isPrimary && !(readsFromStandbys && operation.readOnly)) return error('not-leader');
      if (operation.key === undefined) return undefined;
      isSent = true;
      return await carryOut(session, operation);
    } catch (cause) {
      if (!driver.connection.stream.readable) return error(isSent ? 'reset' : 'refused');
      throw cause;
    }
  },
};

export const database: SqlDatabase = sqlDatabase(options);

/** A server looks for a deadlock only after a second, when the clients have given up. Only a superuser could change that. */
const limitLockWaits = "set local lock_timeout = '100ms'";

/** The database of a run with `--attach`. */
export function attachedDatabase(keyPrefix: string, hosts: Readonly<Record<NodeId, string>> = {}): SqlDatabase {
  const { postgresql } = sqlDialects;
  return sqlDatabase<Session>({
    ...options,
    dialect: {
      ...postgresql,
      create: schemaStatements(keyPrefix).join('; '),
      begin: (level) => [...postgresql.begin(level), limitLockWaits],
    },
    async open(address, node) {
      return { driver: await connect(address, attachedLogin(hosts[node] ?? address.host)), keyPrefix, isPrimary: false };
    },
    errors: { ...options.errors, '55P03': 'rolled-back' },
  });
}

/**
 * A commit is normally invisible until a standby has it. But after a restart or a promotion, a primary shows everything in its own WAL, and
 * the next failover may lose a value that a client has read. So clients first wait for one commit of this boot: WAL is replicated in order.
 */
async function confirmPrimary({ driver, keyPrefix }: Session, mixedCommits: boolean): Promise<boolean> {
  const { rows } = await driver.query<{ standby: boolean }>('select pg_is_in_recovery() as standby');
  if (rows[0]?.standby !== false) return false;
  await driver.query(`insert into ${keyPrefix}boots values (pg_postmaster_start_time()) on conflict do nothing`);
  if (mixedCommits) await driver.query("select set_config('synchronous_commit', 'local', false) where pg_backend_pid() % 2 = 0");
  return true;
}

function carryOut({ driver, keyPrefix }: Session, operation: Operation): Promise<AttemptResult> {
  const { key = '' } = operation;
  const table = `${keyPrefix}kv`;
  return attemptOnKey(operation, {
    async read() {
      const text = (await driver.query<{ value: string }>(`select value from ${table} where key = $1`, [key])).rows[0]?.value;
      return { value: JSON.parse(text ?? 'null') as Json, text };
    },
    async writeIf(value, { text }) {
      const { rowCount } = await (text === undefined
        ? driver.query(`insert into ${table} values ($1, $2) on conflict do nothing`, [key, JSON.stringify(value)])
        : driver.query(`update ${table} set value = $2 where key = $1 and value = $3`, [key, JSON.stringify(value), text]));
      return rowCount === 1;
    },
    write: (value) =>
      driver.query(`insert into ${table} values ($1, $2) on conflict (key) do update set value = $2`, [key, JSON.stringify(value)]),
  });
}

/** Opens a connection for a single statement, and returns its first row. */
export async function ask(address: Address, statement: string, signal: AbortSignal, login: ClientConfig = localLogin): Promise<JsonObject> {
  const driver = await connect(address, login, signal);
  try {
    return (await driver.query<JsonObject>(statement)).rows[0] ?? {};
  } finally {
    await driver.end();
  }
}

async function connect({ host, port }: Address, login: ClientConfig, signal?: AbortSignal): Promise<Driver> {
  // Loaded here, because no other system needs it.
  const { default: library } = await import('pg');
  signal?.throwIfAborted();
  const driver = new library.Client({ ...login, host, port });
  const abort = (): void => disconnect(driver);
  signal?.addEventListener('abort', abort);
  driver.once('end', () => signal?.removeEventListener('abort', abort));
  await logIn(driver);
  return driver;
}
