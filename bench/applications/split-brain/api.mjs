/**
 * The first replica books all seats. The second one forwards to it, and books by itself while the first does not answer in time. The bug:
 * only the memory of a replica keeps two bookings of a seat apart. The twin also lets the database refuse the second one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { call, StatusError, serve } from '../shared/http.mjs';
import { hasBug } from '../shared/variant.mjs';

const FORWARD_TIMEOUT_MS = 500;
const TAKEOVER_MS = 2000;
const PRICING_MS = 20;
const { DB, NAME, PEER, PEER_PORT } = process.env;
const claimed = new Set();
let takenOverUntil = 0;

serve({ 'POST /bookings': NAME === 'api-1' ? book : forward });
serve({ 'POST /bookings': book }, PEER_PORT);

async function forward([id, seat]) {
  if (performance.now() < takenOverUntil) return book([id, seat]);
  try {
    await call('POST', `http://${PEER}/bookings/${id}/${seat}`, undefined, FORWARD_TIMEOUT_MS);
  } catch (error) {
    if (error.name === 'AbortError') takenOverUntil = performance.now() + TAKEOVER_MS;
    throw error;
  }
}

async function book([id, seat]) {
  if (claimed.has(seat)) throw new StatusError(409);
  claimed.add(seat);
  if ((await call('GET', `${DB}/find/seat/${seat}`)).length > 0) throw new StatusError(409);
  await delay(PRICING_MS);
  await call('POST', `${DB}/records/${hasBug ? id : seat}`, { id: Number(id), seat });
}
