/**
 * A worker that needs 12 s to start, as with a large framework. The bug: by default, ioredis sends a command again if its reply was lost,
 * and the script that finishes a batch is atomic, but not idempotent.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { forever } from '../shared/forever.mjs';
import { connectRedis } from '../shared/redis.mjs';
import { hasBug } from '../shared/variant.mjs';

const START_MS = 12_000;
const finish = `
  ${hasBug ? '' : "if redis.call('LINDEX', KEYS[1], 0) ~= ARGV[1] then return end"}
  redis.call('RPUSH', KEYS[2], unpack(ARGV))
  redis.call('LTRIM', KEYS[1], #ARGV, -1)`;

await delay(START_MS);
const redis = connectRedis({ autoResendUnfulfilledCommands: true, enableOfflineQueue: true, maxRetriesPerRequest: 20 });
await forever(5, async () => {
  const ids = await redis.lrange('jobs', 0, 199);
  if (ids.length > 0) await redis.eval(finish, 2, 'jobs', 'done', ...ids);
});
