/** A correct payment provider. It reports each payment at least once, to the address that came with it: a link that `needs` lacks. */
import { forever } from '../shared/forever.mjs';
import { call, serve } from '../shared/http.mjs';
import { openJournal } from '../shared/journal.mjs';

const WEBHOOK_TIMEOUT_MS = 10_000;
const journal = openJournal();
const undelivered = new Map();
journal.stored.forEach(apply);

serve({
  'GET /undelivered': () => [...undelivered.keys()],
  'POST /payments': (_, payment) => record({ payment }),
});

await forever(20, async () => {
  const [webhook] = undelivered.values();
  if (webhook === undefined) return;
  const ids = [...undelivered.keys()].filter((id) => undelivered.get(id) === webhook);
  await call('POST', webhook, ids, WEBHOOK_TIMEOUT_MS);
  await record({ delivered: ids });
});

function record(event) {
  apply(event);
  return journal.append([event]);
}

function apply({ payment, delivered = [] }) {
  if (payment !== undefined) undelivered.set(payment.id, payment.webhook);
  for (const id of delivered) undelivered.delete(id);
}
