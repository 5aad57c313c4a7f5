/** The bug: the worker reconnects after it has lost its connection, but does not LISTEN again. It works off the backlog, and then hangs. */
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';
import { forever } from '../shared/forever.mjs';
import { settings } from '../shared/postgres.mjs';
import { hasBug } from '../shared/variant.mjs';

let hasSubscribed = false;

await forever(100, async () => {
  const client = new pg.Client(settings);
  client.on('error', (error) => console.log(`connection: ${error.message}`));
  try {
    await client.connect();
    if (!(hasBug && hasSubscribed)) await client.query('listen jobs');
    hasSubscribed = true;
    await work(client);
  } finally {
    client.connection.stream.destroy();
  }
});

/** Ends only with an error of the connection. */
async function work(client) {
  let mayHaveJobs = true;
  client.on('notification', () => {
    mayHaveJobs = true;
  });
  for (;;) {
    // Without jobs, the query only checks the connection.
    const query = mayHaveJobs ? 'update jobs set done = true where not done' : 'select 1';
    mayHaveJobs = false;
    await client.query(query);
    await delay(100);
  }
}
