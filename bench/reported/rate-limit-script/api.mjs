/**
 * Counts each request in a rate limiter's store. The buggy version does not recover from NOSCRIPT.
 */
import { serve } from '../../applications/shared/http.mjs';
import { connectRedis } from '../../applications/shared/redis.mjs';
import { load } from '../shared/package.mjs';

const exported = load('under-test');
const RedisStore = exported.RedisStore ?? exported;

// Version 3 sends a command from its constructor, where no caller could catch a failure.
const redis = connectRedis({
  enableOfflineQueue: true,
  autoResendUnfulfilledCommands: true,
  maxRetriesPerRequest: null,
  commandTimeout: undefined,
});
const limiter = new RedisStore({ sendCommand: redis.call.bind(redis) });
await limiter.init({ windowMs: 60_000 });

serve({
  'POST /tickets': async ([id]) => {
    await limiter.increment('tickets');
    await redis.sadd('tickets', id);
  },
});
