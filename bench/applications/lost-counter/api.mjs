/**
 * Invoice numbers come from a Redis with default settings, which forgets its latest writes in a crash. The bug: the API trusts that a
 * number is new, and overwrites an earlier invoice. The twin never overwrites, and moves the counter past the stored numbers.
 */
import { call, serve } from '../shared/http.mjs';
import { connectRedis } from '../shared/redis.mjs';
import { hasBug } from '../shared/variant.mjs';

const records = `${process.env.DB}/records`;
const raise = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[1]) end";
const redis = connectRedis();

serve({
  'POST /invoices': async ([id]) => {
    try {
      await store(Number(id));
    } catch (error) {
      if (error.status !== 409) throw error;
      const invoices = await call('GET', records);
      await redis.eval(raise, 1, 'number', Math.max(...invoices.map(({ number }) => number)));
      await store(Number(id));
    }
  },
});

async function store(id) {
  const number = await redis.incr('number');
  if (hasBug) await call('PUT', records, { [number]: { id, number } });
  else await call('POST', `${records}/${number}`, { id, number });
}
