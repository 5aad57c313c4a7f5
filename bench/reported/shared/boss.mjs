/** A queue of tickets in pg-boss 8, 9 or 10. */
import { settings } from '../../applications/shared/postgres.mjs';
import { load, logError } from './package.mjs';

const PgBoss = load('under-test');
const BATCH_SIZE = 200;

/** Starts a worker that passes lists of ids to `handle`. A job whose worker has died is retried. */
export async function startQueue(handle) {
  const boss = new PgBoss({ ...settings, maintenanceIntervalSeconds: 2 });
  boss.on('error', logError);
  await boss.start();

  if (boss.createQueue === undefined) {
    const options = { teamSize: BATCH_SIZE, teamConcurrency: BATCH_SIZE, newJobCheckInterval: 500 };
    await boss.work('tickets', options, (job) => handle([job.data.id]));
  } else {
    await boss.createQueue('tickets');
    const options = { batchSize: BATCH_SIZE, pollingIntervalSeconds: 0.5 };
    await boss.work('tickets', options, (jobs) => handle(jobs.map((job) => job.data.id)));
  }

  return {
    send: (id) => boss.send('tickets', { id }, { retryLimit: 1000, expireInSeconds: 6 }),
    stop: () => boss.stop({ graceful: true }),
  };
}
