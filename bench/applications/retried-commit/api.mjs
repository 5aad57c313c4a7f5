/** A transaction is repeated if its connection breaks, even in the commit. The bug: each attempt draws a new idempotency key. */
import { randomUUID } from 'node:crypto';
import { serve } from '../shared/http.mjs';
import { openPool } from '../shared/postgres.mjs';
import { hasBug } from '../shared/variant.mjs';

const ATTEMPTS_MAX = 3;
const pool = openPool();

serve({
  'POST /payments': ([id]) => {
    const key = randomUUID();
    return inTransaction((client) =>
      client.query('insert into payments values ($1, $2) on conflict do nothing', [hasBug ? randomUUID() : key, id]),
    );
  },
});

async function inTransaction(act) {
  for (let attempt = 1; ; attempt++) {
    const client = await pool.connect();
    try {
      await client.query('begin');
      await act(client);
      await client.query('commit');
      return client.release();
    } catch (error) {
      client.release(error);
      const isBroken = ['ECONNRESET', 'EPIPE'].includes(error.code) || error.message === 'Connection terminated unexpectedly';
      if (!isBroken || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
