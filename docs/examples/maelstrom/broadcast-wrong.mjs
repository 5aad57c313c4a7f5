#!/usr/bin/env node
// Wrong: it passes each message to its neighbours only once, so what a partition drops is lost for good.
import { node, on, send } from './node.mjs';

const messages = new Set();
let neighbours = [];

on('topology', ({ topology }) => {
  neighbours = topology[node.id] ?? [];
});

on('broadcast', ({ message }, sender) => {
  if (messages.has(message)) return;
  messages.add(message);
  for (const neighbour of neighbours) if (neighbour !== sender) send(neighbour, { type: 'broadcast', message });
});

on('read', () => ({ messages: [...messages] }));
