/** Reads the file of a clustered database, as ovsdb(5) describes it: records of a line `OVSDB CLUSTER <length> <SHA-1>` and a JSON object. */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import type { JsonObject, NodeLog } from '../../../src/core/index.ts';

/** The Raft log after the file's snapshot, up to the first record that is torn. An entry's digest is the UUID of its transaction. */
export function readClusterLog(file: string): NodeLog | undefined {
  if (!existsSync(file)) return undefined;
  const entries: NodeLog['entries'][number][] = [];
  let committed = 0;
  for (const { index, term, eid = '', commit_index: commitIndex } of recordsIn(readFileSync(file))) {
    if (typeof commitIndex === 'number') committed = commitIndex;
    if (typeof index !== 'number' || typeof term !== 'number') continue;
    while ((entries.at(-1)?.index ?? 0) >= Math.max(index, 1)) entries.pop();
    entries.push({ index, term, digest: String(eid) });
  }
  return { entries, committed };
}

const HEADER_BYTES_MAX = 80;

function* recordsIn(bytes: Buffer): Generator<JsonObject> {
  for (let at = 0; at < bytes.length; ) {
    const [header, length, sha1] = /^OVSDB CLUSTER (\d+) (\w+)\n/.exec(bytes.toString('latin1', at, at + HEADER_BYTES_MAX)) ?? [];
    if (header === undefined) return;
    const body = bytes.subarray(at + header.length, at + header.length + Number(length));
    if (createHash('sha1').update(body).digest('hex') !== sha1) return;
    yield JSON.parse(body.toString()) as JsonObject;
    at += header.length + body.length;
  }
}
