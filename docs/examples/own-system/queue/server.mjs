/**
 * An example: a queue of jobs with one primary, n1, to which the other nodes forward all requests. A job is accepted once it is on disk.
 * With `--bug lazy-disk` it is written a little later, so a kill can lose it; with `--bug forgetful` one job in ten is accepted but not
 * stored.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const WRITE_LATER_MS = 500;
const ASK_TIMEOUT_MS = 500;

const text = { type: 'string' };
const options = { id: text, 'client-port': text, 'peer-port': text, data: text, bug: text, peer: { ...text, multiple: true } };
const { values } = parseArgs({ options });
const { id, bug, data: folder, peer = [] } = values;
const primary = new Map(peer.map((each) => each.split('='))).get('n1');
const log = join(folder, 'log');

/** Jobs that no client has taken yet, in the order of their submission. */
const waiting = new Set();
if (existsSync(log)) for (const line of readFileSync(log, 'utf8').split('\n').slice(0, -1)) apply(JSON.parse(line));
/** Set by requests to `/full/on` and `/full/off`: while it is true, no new jobs are accepted. */
let isFull = false;

for (const name of ['client-port', 'peer-port'])
  createServer(async (request, response) => {
    let body = '';
    for await (const chunk of request) body += chunk;
    const [status, result] = await answer(request.method, request.url, body);
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(result));
  }).listen(Number(values[name]), '127.0.0.1');

async function answer(method, path, body) {
  if (path === '/status') return [200, { id }];
  if (path.startsWith('/full/')) {
    isFull = path === '/full/on';
    return [200, { isFull }];
  }
  if (isFull && path === '/submit') return [503, { error: 'queue-full' }];
  if (id !== 'n1') return forward(method, path, body);
  if (path === '/waiting') return [200, { value: [...waiting] }];
  if (path === '/submit') return [200, { value: keep({ job: JSON.parse(body), isTaken: false }) }];
  const [job = null] = waiting;
  return [200, { value: job === null ? null : keep({ job, isTaken: true }) }];
}

/** Without an answer of the primary, it is unknown whether the request had an effect. */
async function forward(method, path, body) {
  try {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    const reply = await fetch(`http://${primary}${path}`, { method, signal, ...(method === 'GET' ? {} : { body }) });
    return [reply.status, await reply.json()];
  } catch {
    return [502, { error: 'internal' }];
  }
}

function keep(change) {
  if (bug === 'forgetful' && change.job.endsWith('0')) return change.job;
  const write = () => appendFileSync(log, `${JSON.stringify(change)}\n`);
  if (bug === 'lazy-disk') setTimeout(write, WRITE_LATER_MS);
  else write();
  apply(change);
  return change.job;
}

function apply({ job, isTaken }) {
  if (isTaken) waiting.delete(job);
  else waiting.add(job);
}
