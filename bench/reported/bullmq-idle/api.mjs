/** Queues a job for each ticket. */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const { Queue } = load('under-test');
const tickets = new Queue('tickets', {
  connection: { url: process.env.REDIS },
  defaultJobOptions: { attempts: 1000, backoff: 500, removeOnComplete: true },
});
tickets.on('error', logError);

serve({
  'POST /tickets': async ([id]) => {
    await tickets.add('close', { id });
  },
});
