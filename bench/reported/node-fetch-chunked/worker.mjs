/**
 * Closes open tickets. In the buggy version, the stream of an aborted reply neither ends nor
 * fails.
 */

import { json } from 'node:stream/consumers';
import { forever } from '../../applications/shared/forever.mjs';
import { load } from '../shared/package.mjs';

const { default: fetch } = load('under-test');

await forever(100, async () => {
  const ids = await send('/open');
  if (ids.length > 0) await send('/closed', { method: 'POST', body: JSON.stringify(ids) });
});

async function send(path, options) {
  // Version 3 ignores `timeout`.
  const response = await fetch(`${process.env.DESK}${path}`, { timeout: 2000, ...options });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return json(response.body);
}
