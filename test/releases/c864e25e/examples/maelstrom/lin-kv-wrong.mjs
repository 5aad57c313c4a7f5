#!/usr/bin/env node
// Wrong: the first node is the primary and sends each change to the others. If they cannot reach it, they answer reads from their own copy.
import { Failure, node, on, request, send } from './node.mjs';
import { execute } from './registers.mjs';

const TRUSTED_MS = 500;

let heardAt = Date.now();

for (const type of ['read', 'write', 'cas'])
  on(type, (body) => {
    const [primary] = node.ids;
    const isCutOff = Date.now() - heardAt > TRUSTED_MS;
    if (node.id !== primary && !isCutOff) return request(primary, body);
    if (node.id !== primary && type !== 'read') throw new Failure(11, 'the primary is unreachable');
    const result = execute(body);
    if (result instanceof Failure) throw result;
    if (type !== 'read') for (const peer of node.peers) send(peer, { type: 'change', key: body.key, value: body.value ?? body.to });
    return result;
  });

on('change', ({ key, value }) => execute({ type: 'write', key, value }));

on('heartbeat', () => {
  heardAt = Date.now();
});

setInterval(() => {
  if (node.id === node.ids[0]) for (const peer of node.peers) send(peer, { type: 'heartbeat' });
}, TRUSTED_MS / 5);
