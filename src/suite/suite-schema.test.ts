import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { applicationJsonSchema } from '../application/index.ts';
import { knownNames } from '../cli/options/subject.ts';
import { suiteJsonSchema } from './index.ts';

/**
 * Out of date? `FAULTLINE_WRITE_SCHEMA=1 npx vitest run src/suite/suite-schema.test.ts && npx biome format --write workloads/suites`
 * writes it anew.
 */
it.each([
  ['schema.json', suiteJsonSchema(knownNames().systemFaults)],
  ['system.schema.json', applicationJsonSchema()],
])('the schema in workloads/suites/%s is up to date', (name, schema) => {
  const file = new URL(`../../workloads/suites/${name}`, import.meta.url);
  if (process.env['FAULTLINE_WRITE_SCHEMA'] === '1') writeFileSync(file, `${JSON.stringify(schema, null, 2)}\n`);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual(schema);
});
