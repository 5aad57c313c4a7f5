/** The queue of the API and the worker. Jobs that fail or stall are retried. */
import { load, logError } from '../shared/package.mjs';

const Queue = load('under-test');

export const tickets = new Queue('tickets', process.env.REDIS, {
  defaultJobOptions: { attempts: 1000, backoff: 500, removeOnComplete: true },
  settings: { lockDuration: 3000, stalledInterval: 1500, maxStalledCount: 1000 },
});
tickets.on('error', logError);
