/**
 * Queues and closes tickets. In the buggy version, a timer's failed query is an unhandled
 * rejection.
 */
import { serve } from '../../applications/shared/http.mjs';
import { openPool } from '../../applications/shared/postgres.mjs';
import { startQueue } from '../shared/boss.mjs';

const pool = openPool();
const queue = await startQueue(closeTickets);

serve({ 'POST /tickets': ([id]) => queue.send(id) });

async function closeTickets(ids) {
  await pool.query('insert into closed select unnest($1::bigint[]) on conflict do nothing', [ids]);
}
