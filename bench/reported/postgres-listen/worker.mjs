/**
 * Closes tickets when it is notified, and whenever it begins to listen. The buggy version forgets
 * its channel if it cannot reconnect at once.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { openPool } from '../../applications/shared/postgres.mjs';
import { load, logError } from '../shared/package.mjs';
import { wakeable } from '../shared/wakeable.mjs';

const exported = load('under-test');
const postgres = exported.default ?? exported;

const pool = openPool();
const wake = wakeable(() => pool.query('insert into closed table tickets except table closed'));

const sql = postgres(process.env.DB, { connect_timeout: 2, backoff: () => 0.2, fetch_types: false });
while (!(await listen())) await delay(200);

function listen() {
  return sql.listen('tickets', wake, wake).catch(logError);
}
