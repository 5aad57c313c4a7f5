/**
 * Queues and closes tickets, and stops gracefully on SIGTERM. In the buggy version, `stop()` does
 * not wait for running jobs. Their retries would hide that, so the service records them.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { serve } from '../../applications/shared/http.mjs';
import { openJournal } from '../../applications/shared/journal.mjs';
import { openPool } from '../../applications/shared/postgres.mjs';
import { startQueue } from '../shared/boss.mjs';
import { logError } from '../shared/package.mjs';

const WORK_MS = 500;

// Version 10 does not await the query that completes or fails a job, which is a separate bug.
process.on('unhandledRejection', logError);

const pool = openPool();
const abandoned = openJournal();
const running = new Set();
const queue = await startQueue(closeTickets);

serve({
  'POST /tickets': ([id]) => queue.send(id),
  'GET /abandoned': () => abandoned.stored,
});

process.once('SIGTERM', async () => {
  // Only jobs that have begun count: no version waits for a fetch that is under way.
  const begun = [...running];
  try {
    await queue.stop();
    const unfinished = begun.filter((ids) => running.has(ids));
    await abandoned.append(unfinished.flat().map((id) => ({ id })));
  } catch (error) {
    logError(error);
  }
  process.exit(0);
});

async function closeTickets(ids) {
  running.add(ids);
  try {
    await delay(WORK_MS);
    await pool.query('insert into closed select unnest($1::bigint[]) on conflict do nothing', [ids]);
  } finally {
    running.delete(ids);
  }
}
