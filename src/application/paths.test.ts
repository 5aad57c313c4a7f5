import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Json } from '../core/index.ts';
import { FilterControl } from './filter-control.ts';
import { fillPath, pick, whyNoPath } from './paths.ts';

const depot: Json = {
  limit: 5,
  parcels: [
    { n: 1, state: 'sent', kg: 0.25, fee: '1.50', legs: [{ km: 9 }], mark: '📦', claim: null, notes: [], late: false },
    { n: 2, state: 'unsent', kg: 3, fee: '2.50', legs: [{ km: 2 }], mark: 'a7', claim: null, notes: [], late: false, tip: 1 },
  ],
};

it.each([
  ['@.n > 0 && @.kg > 1 && @.late == false', [2]],
  ['@.legs[0].km < 5', [2]],
  ['@.kg < 0.5 && @.kg > 0.0 && @.kg > -0.5 && @.kg < 10.5', [1]],
  ['@.legs[?@.km > $.limit]', [1]],
  ["match(@.state, 'lost|sent')", [1]],
  ["match(@.state, 'sent$')", [1]],
  ["match(@.claim, '.+') || search(@.n, '1')", []],
  ["search(@.mark, '\\\\d')", [2]],
  ['length(@.mark) == 1', [1]],
])('the filter %s selects %j', (filter, numbers) => {
  expect(pick(depot, `$.parcels[?${filter}].n`)).toEqual(numbers);
});

it.each(['$[?sum(@.a) > 1]', '$[?!@.a == 1]', '$[?0 < @.a < 9]', '$[?@.a == 01]', '$[0.0]'])('%s is no path', (path) => {
  expect(whyNoPath(path)).toBeDefined();
});

it('tells a missing list from an empty one, and reads a long one', () => {
  expect(pick(depot, '$.packets[*]')).toBeUndefined();
  expect(pick(depot, '$.parcels[0].notes[*]')).toEqual([]);
  expect(pick(Array(150_000).fill(1), '$[*]')).toHaveLength(150_000);
});

it('a value stays a value, wherever it stands in a path', () => {
  const text = fc.string({ unit: fc.constantFrom(...`'"\\]. |*{}x\né📦`, ' 0.5') });
  const property = fc.property(text, (x) => {
    for (const operand of ["'{x}'", '"{x}"', '{x}']) expect(pick([x, 'other'], fillPath(`$[?@ == ${operand}]`, { x }))).toEqual([x]);
    expect(pick({ [`of_${x}`]: 1 }, fillPath('$.of_{x}', { x }))).toBe(1);
  });
  fc.assert(property, { seed: 1 });
  expect(pick([7, '7'], fillPath('$[?@ == {x}]', { x: '7' }))).toEqual([7]);
});

function doubtAbout(filter: string, ...answers: Json[]): string | undefined {
  const control = new FilterControl(`$.parcels[?${filter}]`);
  for (const answer of answers) control.observe(answer);
  return control.doubt;
}

it.each([
  ['@.fee < 0', 'a text with a number'],
  ["@.n < 0 && @.late == 'true'", 'a truth value with a text'],
  ['@.km < 0', '`km`'],
  ['length(@.leggs) > 3', '`leggs`'],
  ['count(@.leggs[*]) > 3', '`leggs`'],
  ['@.leggs[?@.km < 0]', '`leggs`'],
  ['@.legs[?@.miles < 0]', '`miles`'],
  ['@.kg > $.limmit', '`limmit`'],
  ['@.state[0] == 1', 'never a list'],
  ['length(@.kg) > 3', 'only got a number'],
  ["match(@.n, '9')", 'only got a number'],
  ["match(@.state, '[')", 'no regular expression'],
])('doubts the filter %s', (filter, doubt) => {
  expect(doubtAbout(filter, depot)).toContain(doubt);
});

it.each([
  '@.tip < 0 || @.kg > $.limit',
  '@.state == null || @.claim != null',
  '@.claim > 0 || @.claim.sum > 0 || length(@.claim) > 0',
  '@.notes[0].rank > 0 || @.notes[?@.rank > 0] || @.legs[1].km > 0',
  '@.damage || count(@.damage) > 0',
  '@.damage && @.damage.cost > 0',
  '@.late == true || @.late == 1',
])('trusts the filter %s', (filter) => {
  expect(doubtAbout(filter, depot)).toBeUndefined();
});

it('judges a filter by all answers', () => {
  expect(doubtAbout('@.fee < 0', { parcels: [] })).toBeUndefined();
  expect(doubtAbout('@.fee < 0', depot, { parcels: [] })).toBeDefined();
  expect(doubtAbout('@.fee < 0', { parcels: [{ fee: 1 }] }, depot)).toBeUndefined();
});
