import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';

const file = `${process.env.DATA}/entries`;
const entries = existsSync(file) ? (readFileSync(file, 'utf8').match(/\d+(?=;)/g) ?? []) : [];

createServer((request, response) => {
  if (request.method === 'GET') return response.end(JSON.stringify(entries));
  const id = request.url.split('/')[2];
  appendFileSync(file, `\n${id};`);
  entries.push(id);
  response.end();
}).listen(Number(process.env.PORT), '127.0.0.1');
