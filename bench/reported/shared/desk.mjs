/**
 * A durable store of tickets for the pairs of HTTP clients. Its writes are idempotent, and its
 * replies are chunked.
 */

import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { openJournal } from '../../applications/shared/journal.mjs';

const journal = openJournal();
const sets = { tickets: new Set(), closed: new Set() };
for (const { set, id } of journal.stored) sets[set].add(id);

createServer(async (request, response) => {
  try {
    response.write(await answer(request));
  } catch {
    response.statusCode = 503;
  }
  response.end();
}).listen(Number(process.env.PORT), process.env.HOST);

async function answer(request) {
  const [, name, id] = request.url.split('/');
  if (request.method === 'GET') return JSON.stringify(list(name));
  if (name === 'closed') {
    await add('closed', await json(request));
    return 'null';
  }
  await add('tickets', [Number(id)]);
  return `ticket ${id} is stored`;
}

function list(name) {
  if (name === 'open') return [...sets.tickets].filter((id) => !sets.closed.has(id));
  return [...sets[name]];
}

async function add(set, ids) {
  await journal.append(ids.map((id) => ({ set, id })));
  for (const id of ids) sets[set].add(id);
}
