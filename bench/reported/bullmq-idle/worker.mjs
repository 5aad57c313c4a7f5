/** Closes tickets. The buggy version's blocking read does not resume after a long outage. */
import { connectRedis } from '../../applications/shared/redis.mjs';
import { load, logError } from '../shared/package.mjs';

const { Worker } = load('under-test');
const store = connectRedis();

const worker = new Worker('tickets', ({ data }) => store.sadd('closed', data.id), {
  connection: { url: process.env.REDIS },
  concurrency: 8,
  lockDuration: 3000,
  stalledInterval: 1500,
  maxStalledCount: 1000,
});
worker.on('error', logError);
