/** Stores each ticket and announces it, in one transaction. */
import { serve } from '../../applications/shared/http.mjs';
import { connectRedis } from '../../applications/shared/redis.mjs';

const store = connectRedis();

serve({ 'POST /tickets': ([id]) => store.multi().sadd('tickets', id).publish('opened', id).exec() });
