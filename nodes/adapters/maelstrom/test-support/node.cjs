#!/usr/bin/env node
// A key-value node for tests. The first node holds the data, and the others forward to it. The argument names another behaviour.
const readline = require('node:readline');

const mode = process.argv[2];
const values = new Map();
const forwarded = new Map();
const executed = new Set();
let self;
let nodes;
let lastId = 0;

function send(dest, body) {
  console.log(JSON.stringify({ src: self, dest, body }));
}

function reply({ src, body }, answer) {
  send(src, { ...answer, in_reply_to: body.msg_id + (mode === 'wrong-id' && body.type !== 'init' ? 1000 : 0) });
}

function execute({ type, key, value, from, to }) {
  if (type !== 'write' && !values.has(key)) return { type: 'error', code: 20, text: 'no such key' };
  if (type === 'read') return { type: 'read_ok', value: values.get(key) };
  if (type === 'cas' && values.get(key) !== from) return { type: 'error', code: 22, text: 'another value' };
  values.set(key, type === 'cas' ? to : value);
  return { type: `${type}_ok` };
}

function trace(event) {
  console.error(`FAULTLINE_TRACE ${JSON.stringify(event)}`);
}

function init(message) {
  ({ node_id: self, node_ids: nodes } = message.body);
  lastId = Math.floor(Math.random() * 2 ** 40);
  reply(message, { type: 'init_ok' });
  if (mode === 'two-votes') for (const votedFor of nodes) trace({ event: 'store-term', term: 1, votedFor });
  if (mode === 'one-vote') {
    trace({ event: 'store-open', term: 0 });
    trace({ event: 'store-term', term: 1, votedFor: nodes[0] });
    trace({ event: 'store-entries', entries: [{ index: 1, term: 1, digest: 'a' }] });
    // Its type is also one of the reference Raft's, whose fields it lacks.
    send(nodes[0], { type: 'vote', in_reply_to: 0 });
  }
  if (mode === 'storm') flood();
}

function flood() {
  for (const node of nodes) if (node !== self) send(node, { type: 'flood' });
}

function handle(message) {
  const { src, body } = message;
  if (body.type === 'init') return init(message);
  if (body.type === 'flood') return flood();
  if (mode === 'debug') console.log('got a request');
  if (body.in_reply_to !== undefined) {
    const request = forwarded.get(body.in_reply_to);
    if (forwarded.delete(body.in_reply_to)) reply(request, body);
    return;
  }
  const holder = { service: 'lin-kv', alone: self }[mode] ?? nodes[0];
  if (holder !== self) {
    lastId += 1;
    forwarded.set(lastId, message);
    return send(holder, { ...body, msg_id: lastId });
  }
  if (executed.has(`${src} ${body.msg_id}`)) return;
  executed.add(`${src} ${body.msg_id}`);
  reply(message, execute(body));
}

readline.createInterface({ input: process.stdin }).on('line', (line) => handle(JSON.parse(line)));
