#!/usr/bin/env node
// Strict serializability: the whole database is one key of the service lin-kv, and a transaction commits with one compare-and-swap.
import { Failure, on, readKey, request } from './node.mjs';

on('txn', async ({ txn }) => {
  const from = await readKey('database', '{}');
  const lists = JSON.parse(from);
  const done = txn.map(([f, key, value]) => {
    if (f === 'r') return [f, key, lists[key] ?? null];
    lists[key] = [...(lists[key] ?? []), value];
    return [f, key, value];
  });
  try {
    await request('lin-kv', { type: 'cas', key: 'database', from, to: JSON.stringify(lists), create_if_not_exists: true });
  } catch (error) {
    throw error.code === 22 ? new Failure(30, 'another transaction committed first') : error;
  }
  return { txn: done };
});
