#!/usr/bin/env node
// The counter is a key of the service lin-kv. A compare-and-swap fails with error 22 if another node was faster; the add then starts again.
import { on, readKey, request } from './node.mjs';

on('add', async function add({ delta }) {
  const from = await readKey('counter', 0);
  try {
    await request('lin-kv', { type: 'cas', key: 'counter', from, to: from + delta, create_if_not_exists: true });
  } catch (error) {
    if (error.code !== 22) throw error;
    await add({ delta });
  }
});

on('read', async () => ({ value: await readKey('counter', 0) }));
