/** Closes tickets. The buggy version reconnects to Redis, but takes no more jobs. */
import { connectRedis } from '../../applications/shared/redis.mjs';
import { tickets } from './queue.mjs';

const store = connectRedis();
await tickets.process(({ data }) => store.sadd('closed', data.id));
