import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { Capture, recordKinds } from './capture.ts';

const { path, remove } = makeFolder('faultline-capture-');
afterAll(remove);

it('returns every record, however they fall into blocks, and has no file that anyone could find', () => {
  const lengths = fc.array(fc.oneof(fc.nat(30), fc.nat(600_000)), { minLength: 8, maxLength: 20 });
  const property = fc.property(lengths, (drawn) => {
    const capture = new Capture(path, () => 1.5);
    const payloads = drawn.map((length, i) => Buffer.alloc(length, `record ${i}`));
    for (const [i, payload] of payloads.entries()) capture.add(recordKinds.sentBack, i, 7, payload);
    const read = Array.from(capture.records(), ({ subject, value, atMs, payload }, i) => [
      subject,
      value,
      atMs,
      payloads[i]?.equals(payload),
    ]);
    expect(read).toEqual(drawn.map((_, i) => [i, 7, 1.5, true]));
    expect(readdirSync(path)).toEqual([]);
    capture.close();
  });
  fc.assert(property, { numRuns: 20 });
});

it.each([
  { folder: '.', count: 5, reason: 'it reached its bound of 2 MiB' },
  { folder: 'missing', count: 2, reason: 'its file could not be written (ENOENT)' },
])('keeps what it has if $reason', ({ folder, count, reason }) => {
  let nowMs = 0;
  const capture = new Capture(join(path, folder), () => nowMs, 2 * 1024 * 1024);
  for (; nowMs < 10; nowMs += 1) capture.add(recordKinds.sentBack, 1, 0, Buffer.alloc(400_000));
  capture.add(recordKinds.ended, 1, 0);
  expect([...capture.records()].length).toBe(count);
  expect(capture.stopped).toEqual({ atMs: count, reason });
  capture.close();
});
