/**
 * A pool of four behind a circuit breaker. The first timeout opens the breaker, and calls are refused until the database answers again.
 * The bug: the call that opens the breaker keeps its connection. All other calls return theirs, so a stall of any length costs one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { StatusError, serve } from '../shared/http.mjs';
import { openPool } from '../shared/postgres.mjs';
import { hasBug } from '../shared/variant.mjs';

const PROBE_INTERVAL_MS = 100;
const pool = openPool({ max: 4, query_timeout: 1500 });
let isBreakerOpen = false;

serve({ 'POST /orders': ([id]) => execute('insert into orders values ($1)', [id]) });

async function execute(sql, values) {
  if (isBreakerOpen) throw new StatusError(503);
  const client = await pool.connect();
  try {
    await client.query(sql, values);
    client.release();
  } catch (error) {
    if (error.message === 'Query read timeout' && !isBreakerOpen) {
      void openBreaker();
      if (hasBug) throw new StatusError(503);
    }
    client.release(error);
    throw error;
  }
}

async function openBreaker() {
  console.log('the database has timed out: refusing calls');
  isBreakerOpen = true;
  while (isBreakerOpen) {
    await delay(PROBE_INTERVAL_MS);
    try {
      await pool.query('select 1');
      isBreakerOpen = false;
    } catch (error) {
      console.log(`still refusing calls: ${error.message}`);
    }
  }
}
