/** Closes open tickets. In the buggy version, an aborted reply hangs in spite of the socket's timeout. */
import { forever } from '../../applications/shared/forever.mjs';
import { load } from '../shared/package.mjs';

const exported = load('under-test');
const got = exported.default ?? exported;
const timeout = { connect: 2000, response: 2000, socket: 2000 };

await forever(100, async () => {
  const { body } = await got(`${process.env.DESK}/open`, { timeout });
  if (JSON.parse(body).length > 0) await got.post(`${process.env.DESK}/closed`, { body, timeout });
});
