/** Redis knows which coupons are used. The bug: so that a slow cache does not stop the sales, a timeout counts as "not used". */
import { call, StatusError, serve } from '../shared/http.mjs';
import { connectRedis } from '../shared/redis.mjs';
import { hasBug } from '../shared/variant.mjs';

const redis = connectRedis({ commandTimeout: 500 });

serve({
  'POST /redemptions': async ([id, coupon]) => {
    if (!(await claim(coupon))) throw new StatusError(409);
    await call('PUT', `${process.env.DB}/records`, { [id]: { id: Number(id), coupon } });
  },
});

async function claim(coupon) {
  try {
    return (await redis.sadd('used', coupon)) === 1;
  } catch (error) {
    if (hasBug && error.message === 'Command timed out') return true;
    throw error;
  }
}
