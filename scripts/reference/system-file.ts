import { applicationJsonSchema } from '../../src/application/index.ts';
import { page } from './markdown.ts';
import { fieldSchema, keyTable, mapEntrySchema, type Schema, schemaProperties } from './schema.ts';

export function systemFilePage(): string {
  const file = systemSchema();
  const action = mapEntrySchema(file, 'actions');
  const invariant = mapEntrySchema(file, 'invariants');
  const query = fieldSchema(invariant, 'query');
  const call = sharedKeys(action, query);
  return page(
    'Keys of a system file',
    'A system file describes an application; [Test your application](../guides/applications.md) is the guide. Paths are relative to the file, and editors can use its schema, `workloads/suites/system.schema.json`.',
    keyTable(file),
    '## A service',
    keyTable(mapEntrySchema(file, 'services')),
    '## A call',
    'Each action, step, login and query is a call. It has one of `request`, `sql`, `redis`, `command` and `exec`. A login names no `service`.',
    keyTable(call),
    '## An action',
    'An action has the keys of a call, and these:',
    keyTable(action, call),
    '## An invariant',
    keyTable(invariant),
    '## A query',
    'A query has the keys of a call, and these:',
    keyTable(query, call),
  );
}

/** The references in this schema all stand for "any JSON value", so the tables do without them. */
function systemSchema(): Schema {
  return JSON.parse(JSON.stringify(applicationJsonSchema(), (key, value: unknown) => (key === '$ref' ? undefined : value))) as Schema;
}

function sharedKeys(first: Schema, second: Schema): Schema {
  const shared = Object.entries(schemaProperties(first) ?? {}).filter(([key]) => schemaProperties(second)?.[key] !== undefined);
  return { properties: Object.fromEntries(shared) };
}
