import fc from 'fast-check';
import { expect, it } from 'vitest';
import { scriptsIn } from './scripts.ts';

it.each([
  'psql url -qXc CODE',
  'psql -c CODE -v VALUE --command CODE --command=CODE',
  'psql -Umarc VALUE -cCODE',
  'mysql -psecret VALUE -BNe CODE',
  'node --import tsx -p CODE VALUE',
  'node -pe CODE',
  'node --eval=CODE VALUE',
  'node --no-warnings client.js -p VALUE',
  'python3 -W ignore -Bc CODE VALUE',
  'python3 -m client -c VALUE',
  'perl -Mfeature -lE CODE -e CODE VALUE',
  'timeout 5 /bin/bash -Eeo pipefail -cx -- CODE name -c VALUE',
  'su - app -c CODE',
  'mongosh url --eval CODE',
])('finds the scripts of %s', (line) => {
  expect(scriptsIn(line.split(' '))).toEqual(line.match(/CODE/g) ?? []);
});

it('finds a script after any flags, whatever it begins with', () => {
  const flags = fc.string({ unit: fc.constantFrom(...'tAqXe1') });
  const property = fc.property(flags, fc.string(), (letters, script) => {
    expect(scriptsIn(['psql', `-${letters}c`, script])).toEqual([script]);
  });
  fc.assert(property, { seed: 1 });
});
