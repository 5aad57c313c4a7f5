#!/usr/bin/env node
// Nodes form a star around the first one, so a message needs two hops. They send batches, and repeat those that are not acknowledged.
import { node, on, request } from './node.mjs';

const BATCH_MS = 100;

const messages = new Set();
/** For each neighbour, the messages that it still has to get. */
const unsent = new Map();

// The suggested topology is ignored: its paths are longer.
on('topology', () => {
  const [hub] = node.ids;
  for (const neighbour of node.id === hub ? node.peers : [hub]) unsent.set(neighbour, []);
});

on('broadcast', ({ message }, sender) => learn(message, sender));

on('gossip', ({ batch }, sender) => {
  for (const message of batch) learn(message, sender);
});

on('read', () => ({ messages: [...messages] }));

function learn(message, sender) {
  if (messages.has(message)) return;
  messages.add(message);
  for (const [neighbour, queue] of unsent) if (neighbour !== sender) queue.push(message);
}

setInterval(() => {
  for (const [neighbour, queue] of unsent) {
    const batch = queue.splice(0);
    if (batch.length > 0) request(neighbour, { type: 'gossip', batch }).catch(() => queue.push(...batch));
  }
}, BATCH_MS);
