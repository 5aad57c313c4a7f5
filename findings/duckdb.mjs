// A workload and a check for `faultline crash`: `node duckdb.mjs set-up|run|check DIR`. It needs the package @duckdb/node-api.
import assert from 'node:assert/strict';
import { readFileSync, writeSync } from 'node:fs';
import { DuckDBInstance } from '@duckdb/node-api';

const [command, folder] = process.argv.slice(2);
const instance = await DuckDBInstance.create(`${folder}/notes.db`, { threads: '1' });
const db = await instance.connect();

if (command === 'set-up') await db.run('CREATE TABLE notes (id INTEGER PRIMARY KEY, body TEXT)');
else if (command === 'run') {
  for (let id = 1; id <= 8; id += 1) {
    await db.run('INSERT INTO notes VALUES (?, ?)', [id, `${id}`.repeat(3000)]);
    writeSync(1, `${id}\n`);
    if (id === 3) await db.run('CHECKPOINT');
  }
} else {
  const notes = new Map((await db.runAndReadAll('SELECT id, body FROM notes')).getRows());
  for (const id of readFileSync(0, 'utf8').split('\n').slice(0, -1)) assert.ok(notes.get(Number(id)) === id.repeat(3000), `${id} is lost`);
}
db.closeSync();
instance.closeSync();
