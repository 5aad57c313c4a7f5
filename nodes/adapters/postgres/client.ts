/**
 * The operations of `register`, `kv` and `set` as single SQL statements on one table. Values are stored as JSON text. `sqlDatabase` runs the
 * transactions of the other workloads.
 */
import type { Client as Driver } from 'pg';
import type { Address, Json, JsonObject, Operation } from '../../../src/core/index.ts';
import { type AttemptResult, attemptOnKey, error, type SqlDatabase, sqlDatabase, sqlDialects } from '../../../src/system/index.ts';
import { disconnect, logIn } from './driver.ts';
import { superuser } from './server.ts';

export const schema: readonly string[] = [
  'create table kv (key text primary key, value text not null)',
  'create table boots (started timestamptz primary key)',
  sqlDialects.postgresql.create,
];

interface Session {
  readonly driver: Driver;
  /** A primary stays one until its process ends, so this is checked only until it is true. */
  isPrimary: boolean;
}

export const database: SqlDatabase = sqlDatabase<Session>({
  dialect: 'postgresql',
  open: async (address) => ({ driver: await connect(address), isPrimary: false }),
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
      session.isPrimary ||= await confirmPrimary(driver, mixedCommits === true);
      if (!session.isPrimary && !(readsFromStandbys && operation.readOnly)) return error('not-leader');
      if (operation.key === undefined) return undefined;
      isSent = true;
      return await carryOut(driver, operation);
    } catch (cause) {
      if (!driver.connection.stream.readable) return error(isSent ? 'reset' : 'refused');
      throw cause;
    }
  },
});

/**
 * A commit is normally invisible until a standby has it. But after a restart or a promotion, a primary shows everything in its own WAL, and
 * the next failover may lose a value that a client has read. So clients first wait for one commit of this boot: WAL is replicated in order.
 */
async function confirmPrimary(driver: Driver, mixedCommits: boolean): Promise<boolean> {
  const { rows } = await driver.query<{ standby: boolean }>('select pg_is_in_recovery() as standby');
  if (rows[0]?.standby !== false) return false;
  await driver.query('insert into boots values (pg_postmaster_start_time()) on conflict do nothing');
  if (mixedCommits) await driver.query("select set_config('synchronous_commit', 'local', false) where pg_backend_pid() % 2 = 0");
  return true;
}

function carryOut(driver: Driver, operation: Operation): Promise<AttemptResult> {
  const { key = '' } = operation;
  return attemptOnKey(operation, {
    async read() {
      const text = (await driver.query<{ value: string }>('select value from kv where key = $1', [key])).rows[0]?.value;
      return { value: JSON.parse(text ?? 'null') as Json, text };
    },
    async writeIf(value, { text }) {
      const { rowCount } = await (text === undefined
        ? driver.query('insert into kv values ($1, $2) on conflict do nothing', [key, JSON.stringify(value)])
        : driver.query('update kv set value = $2 where key = $1 and value = $3', [key, JSON.stringify(value), text]));
      return rowCount === 1;
    },
    write: (value) =>
      driver.query('insert into kv values ($1, $2) on conflict (key) do update set value = $2', [key, JSON.stringify(value)]),
  });
}

/** Opens a connection for a single statement, and returns its first row. */
export async function ask(address: Address, statement: string, signal: AbortSignal): Promise<JsonObject> {
  const driver = await connect(address, signal);
  try {
    return (await driver.query<JsonObject>(statement)).rows[0] ?? {};
  } finally {
    await driver.end();
  }
}

async function connect({ host, port }: Address, signal?: AbortSignal): Promise<Driver> {
  // Loaded here, because no other system needs it.
  const { default: library } = await import('pg');
  signal?.throwIfAborted();
  // The driver takes what is left out here from the user's PG* variables.
  const driver = new library.Client({ host, port, user: superuser, database: 'postgres', ssl: false, options: '-c search_path=public' });
  const abort = (): void => disconnect(driver);
  signal?.addEventListener('abort', abort);
  driver.once('end', () => signal?.removeEventListener('abort', abort));
  await logIn(driver);
  return driver;
}
