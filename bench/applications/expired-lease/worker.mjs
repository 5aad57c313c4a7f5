/** Workers take a lease for each batch. The bug: a worker writes its results without checking that it still has the lease. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { forever } from '../shared/forever.mjs';
import { connectRedis } from '../shared/redis.mjs';
import { hasBug } from '../shared/variant.mjs';

const LEASE_MS = 1000;
const WORK_MS = 100;
const finish = `
  local hasLease = redis.call('GET', KEYS[1]) == ARGV[1]
  ${hasBug ? '' : 'if not hasLease then return end'}
  for i = 2, #ARGV do
    redis.call('RPUSH', KEYS[3], ARGV[i])
    redis.call('LREM', KEYS[2], 1, ARGV[i])
  end
  if hasLease then redis.call('DEL', KEYS[1]) end`;

const redis = connectRedis();
await forever(30, async () => {
  const token = randomUUID();
  if ((await redis.set('lease', token, 'PX', LEASE_MS, 'NX')) === null) return;
  const ids = await redis.lrange('jobs', 0, 499);
  if (ids.length > 0) await delay(WORK_MS);
  await redis.eval(finish, 3, 'lease', 'jobs', 'paid', token, ...ids);
});
