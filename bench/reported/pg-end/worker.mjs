/**
 * Closes tickets in batches, each on its own connection. In the buggy version, closing a broken
 * connection hangs.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { forever } from '../../applications/shared/forever.mjs';
import { settings } from '../../applications/shared/postgres.mjs';
import { load, logError } from '../shared/package.mjs';

const { Client } = load('under-test');
const ATTEMPT_COUNT = 2;

await forever(200, async () => {
  const session = new Client(settings);
  session.on('error', logError);
  try {
    await session.connect();
    await closeTickets(session);
  } finally {
    await session.end();
  }
});

async function closeTickets(session) {
  for (let attempt = 1; attempt <= ATTEMPT_COUNT; attempt++) {
    try {
      return await session.query('insert into closed table tickets except table closed');
    } catch (error) {
      logError(error);
      await delay(100);
    }
  }
}
