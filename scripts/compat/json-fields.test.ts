import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fieldsOfDocument, lostFields } from './json-fields.ts';

const fieldsOf = (document: unknown) => fieldsOfDocument('out', JSON.stringify(document));
const objects = fc.dictionary(fc.constantFrom('a', 'ab', 'b', 'c'), fc.jsonValue({ maxDepth: 2 }), { minKeys: 1 });

it('the items of a list share their fields, and null is a value', () => {
  expect(fieldsOf({ runs: [{ seed: 1 }, { note: null }] })).toEqual(['out: runs', 'out: runs[].seed', 'out: runs[].note']);
});

it('text that is no JSON has no fields', () => {
  expect(fieldsOfDocument('out', 'PASS  {"a": 1}')).toEqual([]);
});

it('a removed member is the one lost field, whatever it holds', () => {
  fc.assert(
    fc.property(objects, fc.nat(), (object, draw) => {
      const names = Object.keys(object);
      const name = names[draw % names.length] ?? '';
      const { [name]: _, ...rest } = object;
      expect(lostFields(fieldsOf({ runs: [object] }), fieldsOf({ runs: [rest] }))).toEqual([`out: runs[].${name}`]);
    }),
  );
});

it('new members and new items lose nothing', () => {
  fc.assert(
    fc.property(objects, objects, (object, more) => {
      expect(lostFields(fieldsOf([object]), fieldsOf([more, { ...more, ...object }]))).toEqual([]);
    }),
  );
});
