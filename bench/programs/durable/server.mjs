/** A single server with a log of writes. Each value of BUG is a classic mistake in making that log durable. */
import { appendFileSync, closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

const { PORT, DATA, BUG } = process.env;
const log = join(DATA, 'log');
/** A power cut may leave half a line at the end, or a line whose first page is zeros. */
const lines = existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [];
if (lines.at(-1)?.includes('\0')) lines.pop();
const values = new Map(lines.map((line) => JSON.parse(line)));
if (lines.length > 0 || (existsSync(log) && statSync(log).size > 0)) rewrite();

createServer(async (request, response) => {
  const { f, key, value } = await json(request).catch(() => ({}));
  const answer = () => response.end(JSON.stringify({ value: values.get(key) ?? null }));
  if (f !== 'write') return answer();
  values.set(key, value);
  lines.push(JSON.stringify([key, value]));
  if (BUG === 'rename-without-fsync' || BUG === 'no-directory-fsync') rewrite();
  else append();
  answer();
}).listen(Number(PORT), '127.0.0.1');

function append() {
  const isNew = !existsSync(log);
  appendFileSync(log, `${lines.at(-1)}\n`);
  try {
    sync(log);
  } catch (error) {
    if (BUG !== 'retried-fsync') throw error;
    sync(log);
  }
  if (isNew && BUG !== 'unsynced-creation') sync(DATA);
}

function rewrite() {
  writeFileSync(`${log}.new`, lines.map((line) => `${line}\n`).join(''));
  if (BUG !== 'rename-without-fsync') sync(`${log}.new`);
  renameSync(`${log}.new`, log);
  if (BUG !== 'no-directory-fsync') sync(DATA);
}

/** An error ends the process. */
function sync(path) {
  const fd = openSync(path, 'r');
  fsyncSync(fd);
  closeSync(fd);
}
