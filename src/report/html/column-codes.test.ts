import fc from 'fast-check';
import { expect, it } from 'vitest';
import { createColumnCode, decodeVarints, encodeVarints } from './payload.ts';

const clientCount = 7;
const index = fc.integer({ min: -1, max: 5000 });

/** Rows of the columns that others are encoded by, and a value of the tested column. */
const rows = fc.array(fc.record({ process: fc.nat(500), input: index, invokeIndex: fc.nat(100_000), value: index }), { maxLength: 200 });

it.each(['node', 'key', 'input', 'output', 'completionIndex', 'error', 'durationUs'])('the code of %s restores every value', (name) => {
  fc.assert(
    fc.property(rows, (all) => {
      const before = {
        process: all.map(({ process }) => process),
        input: all.map(({ input }) => input),
        invokeIndex: all.map(({ invokeIndex }) => invokeIndex),
      };
      const values = all.map(({ value }) => value);
      const back = decodeVarints(encodeVarints(values, createColumnCode(name, before, clientCount).encode), new Int32Array(values.length));
      createColumnCode(name, before, clientCount).decode(back);
      expect([...back]).toEqual(values);
    }),
  );
});

it('the codes of process numbers and times restore values beyond 32 bits', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(2 ** 31 - 1)), fc.array(fc.nat(2 ** 48)), (processes, steps) => {
      const times = [...steps].sort((a, b) => a - b);
      for (const [name, values] of [
        ['process', processes],
        ['startUs', times],
      ] as const) {
        const back = decodeVarints(encodeVarints(values, createColumnCode(name, {}, clientCount).encode), new Float64Array(values.length));
        createColumnCode(name, {}, clientCount).decode(back);
        expect([...back]).toEqual(values);
      }
    }),
  );
});

it('likely values take one byte', () => {
  const values = Array.from({ length: 1000 }, (_, i) => i);
  expect(encodeVarints(values, createColumnCode('input', {}, clientCount).encode)).toHaveLength(1000);
  const completions = values.map((i) => i * 2 + 3);
  const before = { invokeIndex: values.map((i) => i * 2) };
  expect(encodeVarints(completions, createColumnCode('completionIndex', before, clientCount).encode)).toHaveLength(1000);
});
