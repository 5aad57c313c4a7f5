// A workload and a check for `faultline crash`: `node lmdb.mjs run|check DIR`. It needs the package lmdb.
import assert from 'node:assert/strict';
import { readFileSync, writeSync } from 'node:fs';
import { open } from 'lmdb';

const [command, folder] = process.argv.slice(2);
const path = `${folder}/store`;
const db = open({ path });

if (command === 'run') {
  for (const key of ['a', 'b', 'c']) {
    await db.put(key, 1);
    await db.flushed;
    writeSync(1, `${key}\n`);
  }
  await db.close();
} else {
  for (const key of readFileSync(0, 'utf8').split('\n').slice(0, -1)) assert.ok(db.get(key) === 1, `${key} is lost`);
  await db.put('later', 1);
  await db.flushed;
  await db.close();
  assert.ok(open({ path }).get('later') === 1, 'a write after the recovery is lost');
}
