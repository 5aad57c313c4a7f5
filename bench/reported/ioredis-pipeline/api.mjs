/**
 * Stores a ticket in a transaction, and reads it back. After a partly answered pipeline, the buggy
 * version gives each reply to the wrong command.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const Redis = load('under-test');
const store = new Redis(process.env.REDIS, { connectTimeout: 1000 });
store.on('error', logError);

serve({
  'POST /tickets': async ([id]) => {
    const results = await store.multi().sadd('tickets', id).set(`title:${id}`, `ticket ${id}`).exec();
    for (const [error] of results) {
      if (error) throw error;
    }
    return { title: await store.get(`title:${id}`) };
  },
});
