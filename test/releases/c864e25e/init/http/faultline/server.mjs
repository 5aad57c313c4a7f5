/**
 * An example, to be replaced by your own program: a key-value store with one primary, n1. The primary writes every change to its disk
 * before it answers. The other nodes forward all requests to it, and copy its data. With `--bug local-reads` they answer reads from their
 * copies.
 */
import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const COPY_EVERY_MS = 100;
const ASK_TIMEOUT_MS = 500;

const text = { type: 'string' };
const options = { id: text, 'client-port': text, 'peer-port': text, data: text, bug: text, peer: { ...text, multiple: true } };
const { values } = parseArgs({ options });
const { id, bug, data: folder, peer = [] } = values;
const addresses = new Map(peer.map((each) => each.split('=')));
const isPrimary = id === 'n1';
const log = join(folder, 'log');

/** All changes in order, as on the disk of the primary. `store` is the state after all of them. */
let changes = [];
let store = new Map();
if (isPrimary && existsSync(log)) recover();

const port = (name) => Number(values[name]);
createServer(answer).listen(port('client-port'), '127.0.0.1');
createServer(answer).listen(port('peer-port'), '127.0.0.1');
if (!isPrimary) void copy();

async function answer(request, response) {
  const body = await readRequestBody(request);
  const [status, result] = await carryOut(request.method, request.url, body);
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(result));
}

async function carryOut(method, path, body) {
  if (path === '/status') return [200, { version: changes.length }];
  if (path === '/changes') return [200, changes];
  const key = path.slice('/kv/'.length);
  const isRead = method === 'GET';
  if (!isPrimary && !(isRead && bug === 'local-reads')) return forward(method, path, body);
  const seen = store.get(key) ?? null;
  if (isRead) return [200, { value: seen }];
  const { expected = seen, value } = JSON.parse(body);
  if (expected !== seen) return [409, { error: 'precondition-failed', seen }];
  keep([key, value]);
  return [200, {}];
}

/** Without an answer of the primary, it is unknown whether the request had an effect. So the error must not be a definite one. */
async function forward(method, path, body) {
  try {
    const reply = await askPrimary(method, path, body);
    return [reply.status, await reply.json()];
  } catch {
    return [502, { error: 'internal' }];
  }
}

function askPrimary(method, path, body) {
  const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
  return fetch(`http://${addresses.get('n1')}${path}`, { method, signal, ...(method === 'GET' ? {} : { body }) });
}

/** The change is on the disk before the client gets an answer. Otherwise a kill could remove an acknowledged write. */
function keep(change) {
  const file = openSync(log, 'a');
  writeSync(file, `${JSON.stringify(change)}\n`);
  fsyncSync(file);
  closeSync(file);
  apply(change);
}

/** A power cut may leave a part of the last line, or zeros in it. A kill may leave a line that is not on the disk yet. */
function recover() {
  const file = openSync(log, 'r+');
  const bytes = readFileSync(file);
  const firstZero = bytes.indexOf(0);
  const whole = bytes.subarray(0, bytes.lastIndexOf('\n', firstZero === -1 ? bytes.length : firstZero) + 1);
  ftruncateSync(file, whole.length);
  fsyncSync(file);
  closeSync(file);
  for (const line of whole.toString().split('\n').slice(0, -1)) apply(JSON.parse(line));
}

function apply(change) {
  changes.push(change);
  store.set(...change);
}

async function copy() {
  try {
    const reply = await askPrimary('GET', '/changes');
    changes = await reply.json();
    store = new Map(changes);
  } catch {
    // The next call tries again.
  }
  setTimeout(copy, COPY_EVERY_MS);
}

async function readRequestBody(request) {
  let read = '';
  for await (const chunk of request) read += chunk;
  return read;
}
