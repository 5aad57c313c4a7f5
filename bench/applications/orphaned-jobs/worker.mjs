/** The bug: the list of a worker's jobs in progress is named after its process id, so the next boot does not find it. */
import { setTimeout as delay } from 'node:timers/promises';
import { forever } from '../shared/forever.mjs';
import { connectRedis } from '../shared/redis.mjs';
import { hasBug } from '../shared/variant.mjs';

const WORK_MS = 100;
const inProgress = `in-progress:${hasBug ? process.pid : process.env.NAME}`;
const claim = `
  while redis.call('LLEN', KEYS[2]) < 500 and redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT') do end
  return redis.call('LRANGE', KEYS[2], 0, -1)`;
const finish = `
  for _, id in ipairs(ARGV) do
    redis.call('SADD', KEYS[2], id)
    redis.call('LREM', KEYS[1], 1, id)
  end`;

const redis = connectRedis();
await forever(20, async () => {
  const ids = await redis.eval(claim, 2, 'jobs', inProgress);
  if (ids.length === 0) return;
  await delay(WORK_MS);
  await redis.eval(finish, 2, inProgress, 'done', ...ids);
});
