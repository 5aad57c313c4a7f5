/** A correct API that adds jobs to a Redis list. */
import { serve } from './http.mjs';
import { connectRedis } from './redis.mjs';

const redis = connectRedis();

serve({ 'POST /jobs': ([id]) => redis.rpush('jobs', id) });
