import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { anyCharacter } from '../core/test-support/characters.ts';
import { ByteReader, ByteWriter } from './bytes.ts';

type Item = { readonly kind: 'byte' | 'count'; readonly value: number } | { readonly kind: 'text'; readonly value: string };

const item: fc.Arbitrary<Item> = fc.oneof(
  fc.record({ kind: fc.constant('byte' as const), value: fc.nat({ max: 255 }) }),
  fc.record({ kind: fc.constant('count' as const), value: fc.oneof(fc.nat(), fc.maxSafeNat()) }),
  // Units of any kind, lone surrogates too.
  fc.record({ kind: fc.constant('text' as const), value: fc.oneof(fc.string(), fc.string({ unit: anyCharacter }), units()) }),
);

describe('bytes', () => {
  it('are read as they were written, independent of other values', () => {
    const writer = new ByteWriter();
    fc.assert(
      fc.property(fc.array(fc.array(item)), (messages) => {
        const taken = messages.map((items) => {
          for (const one of items) write(writer, one);
          return writer.take();
        });
        expect(taken.map((bytes, i) => read(bytes, messages[i] ?? []))).toEqual(messages);
      }),
    );
  });

  it.each(['a', 'ä', '中', '\ud800'])('contain long texts, also if only one unit is %j', (unit) => {
    for (const length of [128, 129, 20_000])
      for (const text of [unit.padStart(length, '.'), unit.padEnd(length, '.'), unit.repeat(length)]) {
        const writer = new ByteWriter();
        writer.text(text);
        writer.byte(7);
        const reader = new ByteReader(writer.take());
        expect([reader.text() === text, reader.byte(), reader.done]).toEqual([true, 7, true]);
      }
  });

  it.each([0, 1, 127, 128, 16_383, 16_384, 2 ** 28 - 1, 2 ** 28, 2 ** 31, 2 ** 32, 2 ** 49, Number.MAX_SAFE_INTEGER])(
    '%d is a count',
    (value) => {
      const writer = new ByteWriter();
      writer.count(value);
      const reader = new ByteReader(writer.take());
      expect([reader.count(), reader.done]).toEqual([value, true]);
    },
  );

  it.each([-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53])('%d is none', (value) => {
    expect(() => new ByteWriter().count(value)).toThrow(RangeError);
  });

  it.each([
    ['nothing', []],
    ['one that goes on', [0x80]],
    ['more bytes than it takes', [0x80, 0]],
    ['one beyond 2^53-1', [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x10]],
    ['one that does not end', [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1]],
  ])('a count is not read from %s', (_, bytes) => {
    const reader = new ByteReader(Uint8Array.from(bytes));
    expect([reader.count(), reader.failed]).toEqual([0, true]);
  });

  it('are not `done` while some are left', () => {
    const reader = new ByteReader(Uint8Array.from([1, 2]));
    expect([reader.byte(), reader.done, reader.byte(), reader.done]).toEqual([1, false, 2, true]);
  });

  it('contain other bytes, and refuse more of them than there are', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40_000 }), fc.uint8Array(), (first, second) => {
        const writer = new ByteWriter();
        for (const bytes of [first, second]) writer.bytes(bytes);
        const written = writer.take();
        const reader = new ByteReader(written);
        expect([reader.bytes(), reader.bytes(), reader.done]).toEqual([first, second, true]);
        const short = new ByteReader(written.subarray(0, written.length - 1));
        short.bytes();
        short.bytes();
        expect(short.failed).toBe(true);
      }),
      { numRuns: 50 },
    );
  });

  it('refuses a text that is longer than the remaining bytes', () => {
    for (const length of [4, 2 ** 40, Number.MAX_SAFE_INTEGER]) {
      const writer = new ByteWriter();
      writer.count(length);
      writer.byte(0x61);
      const reader = new ByteReader(writer.take());
      expect([reader.text(), reader.failed]).toEqual(['', true]);
    }
  });

  it('long messages get their own block', () => {
    const writer = new ByteWriter();
    const long = 'schlüssel'.repeat(100_000);
    for (const text of ['a', long, 'b', `${long}漢`]) writer.text(text);
    const reader = new ByteReader(writer.take());
    expect([reader.text(), reader.text() === long, reader.text(), reader.text() === `${long}漢`, reader.done]).toEqual([
      'a',
      true,
      'b',
      true,
      true,
    ]);
  });
});

function units(): fc.Arbitrary<string> {
  return fc.array(fc.nat({ max: 0xffff })).map((codes) => String.fromCharCode(...codes));
}

function write(writer: ByteWriter, { kind, value }: Item): void {
  if (kind === 'text') writer.text(value);
  else writer[kind](value);
}

function read(bytes: Uint8Array, items: readonly Item[]): Item[] {
  const reader = new ByteReader(bytes);
  const found = items.map(({ kind }): Item => (kind === 'text' ? { kind, value: reader.text() } : { kind, value: reader[kind]() }));
  expect(reader.done).toBe(true);
  return found;
}
