import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../test/support/resources.ts';
import { ObservationFile } from './observation-file.ts';

test('of the entries that a node applies in one instant, only the last is written, and nothing else is lost', () => {
  const folder = makeFolder();
  onTestFinished(() => folder.remove());
  const path = join(folder.path, 'observations.jsonl');
  const applied = (index: number, more = {}) => ({ node: 'n1', boot: 1, atMs: 5, progress: { applied: index }, ...more });
  const kept = [
    applied(3),
    applied(4, { atMs: 6 }),
    applied(5, { atMs: 6, node: 'n2', epoch: 2 }),
    applied(6, { atMs: 6, node: 'n2', progress: { applied: 6, committed: 9 } }),
    applied(7, { atMs: 6, node: 'n2' }),
    applied(8, { atMs: 6, node: 'n2', progress: { committed: 10 } }),
  ];
  const file = new ObservationFile(path);
  for (const observation of [applied(1), applied(2), ...kept]) file.add(observation);
  file.flush();
  expect(readFileSync(path, 'utf8')).toBe(kept.map((observation) => `${JSON.stringify(observation)}\n`).join(''));
});
