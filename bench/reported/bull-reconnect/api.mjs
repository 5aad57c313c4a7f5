/** Queues a job for each ticket. */
import { serve } from '../../applications/shared/http.mjs';
import { tickets } from './queue.mjs';

serve({
  'POST /tickets': async ([id]) => {
    await tickets.add({ id });
  },
});
