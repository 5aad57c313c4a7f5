#!/usr/bin/env node
// The first node holds all logs and committed offsets. The others pass every request on to it.
import { node, on, request } from './node.mjs';

const POLL_MAX = 100;

const logs = {};
const committed = {};

function onFirstNode(type, handler) {
  on(type, (body) => (node.id === node.ids[0] ? handler(body) : request(node.ids[0], body)));
}

onFirstNode('send', ({ key, msg }) => {
  logs[key] ??= [];
  const offset = logs[key].length;
  logs[key].push([offset, msg]);
  return { offset };
});

onFirstNode('poll', ({ offsets }) => {
  const msgs = {};
  for (const [key, from] of Object.entries(offsets)) msgs[key] = logs[key]?.slice(from, from + POLL_MAX) ?? [];
  return { msgs };
});

onFirstNode('commit_offsets', ({ offsets }) => {
  for (const [key, offset] of Object.entries(offsets)) committed[key] = Math.max(committed[key] ?? 0, offset);
});

onFirstNode('list_committed_offsets', ({ keys }) => {
  const offsets = {};
  for (const key of keys) if (key in committed) offsets[key] = committed[key];
  return { offsets };
});
