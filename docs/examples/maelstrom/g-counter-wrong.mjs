#!/usr/bin/env node
// Wrong: if two nodes read the same value, the second write undoes the first.
import { on, readKey, request } from './node.mjs';

on('add', async ({ delta }) => {
  const value = await readKey('counter', 0);
  await request('lin-kv', { type: 'write', key: 'counter', value: value + delta });
});

on('read', async () => ({ value: await readKey('counter', 0) }));
