/** A correct payment service. It ignores a charge whose optional idempotency key it knows. */
import { setTimeout as delay } from 'node:timers/promises';
import { serve } from '../shared/http.mjs';
import { openJournal } from '../shared/journal.mjs';

const AUTHORIZATION_MS = 20;
const journal = openJournal();
const charges = journal.stored;

serve({
  'GET /charges': () => charges,
  'POST /charges': async (_, charge) => {
    await delay(AUTHORIZATION_MS);
    const isKnown = charge.key !== undefined && charges.some(({ key }) => key === charge.key);
    const added = isKnown ? [] : [charge];
    charges.push(...added);
    await journal.append(added);
  },
});
