import { appendFileSync, closeSync, fdatasync, fsyncSync, ftruncateSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** A file of JSON lines in the data folder. `stored` has the entries of earlier boots. `append` resolves when all entries are durable. */
export function openJournal() {
  const file = openSync(join(process.env.DATA, 'journal.jsonl'), 'a+');
  const folder = openSync(process.env.DATA, 'r');
  fsyncSync(folder);
  closeSync(folder);

  // A crash may have torn the last line, or left zeros in place of lines that were not synced.
  const all = readFileSync(file);
  const bytes = all.includes(0) ? all.subarray(0, all.indexOf(0)) : all;
  ftruncateSync(file, bytes.lastIndexOf('\n') + 1);
  const lines = bytes.toString().split('\n').slice(0, -1);

  return {
    stored: lines.map((line) => JSON.parse(line)),
    append(entries) {
      appendFileSync(file, entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
      return promisify(fdatasync)(file);
    },
  };
}
