// Keeps a list of ids in a file. POST /entries/ID adds one, and GET /entries lists them.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';

const { PORT, DATA, DEDUPLICATE } = process.env;
const file = join(DATA, 'entries');
const entries = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];

createServer((request, response) => {
  if (request.method === 'GET') return response.end(JSON.stringify(entries));
  const id = request.url.split('/')[2];
  if (DEDUPLICATE === 'no' || !entries.includes(id)) {
    appendFileSync(file, `${id}\n`, { flush: true });
    entries.push(id);
  }
  response.end();
}).listen(Number(PORT), '127.0.0.1');
