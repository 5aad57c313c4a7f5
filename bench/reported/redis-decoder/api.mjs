/**
 * Stores a ticket, and returns it with its labels and comments, which are still empty. The buggy
 * version loses its place in a reply that is split within such an empty array.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const client = load('under-test').createClient({
  url: process.env.REDIS,
  socket: { connectTimeout: 1000, reconnectStrategy: () => 100 },
});
client.on('error', logError);
await client.connect();

serve({
  'POST /tickets': async ([id]) => {
    await client.multi().sAdd('tickets', id).set(`title:${id}`, `ticket ${id}`).exec();
    const reads = client.multi().sMembers(`labels:${id}`).lRange(`comments:${id}`, 0, -1).get(`title:${id}`);
    const [labels, comments, title] = await reads.exec();
    return { labels, comments, title };
  },
});
