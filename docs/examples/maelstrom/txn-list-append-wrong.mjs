#!/usr/bin/env node
// Wrong: each step is a request of its own to the service lin-kv, so other transactions get between the steps.
import { on, readKey, request } from './node.mjs';

on('txn', async ({ txn }) => {
  const done = [];
  for (const [f, key, value] of txn) {
    const list = await readKey(key, null);
    if (f === 'append') await request('lin-kv', { type: 'write', key, value: [...(list ?? []), value] });
    done.push([f, key, f === 'r' ? list : value]);
  }
  return { txn: done };
});
