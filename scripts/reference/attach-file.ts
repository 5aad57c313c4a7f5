import { attachJsonSchema } from '../../src/suite/index.ts';
import { page } from './markdown.ts';
import { keyTable, mapEntrySchema, type Schema } from './schema.ts';

export function attachFilePage(): string {
  const file = attachJsonSchema() as Schema;
  return page(
    'Keys of an attach file',
    'The file of `--attach` says where a running cluster is, and which commands control it. [Test a cluster that already runs](../guides/attach.md) is the guide.',
    keyTable(file),
    '## A fault',
    keyTable(mapEntrySchema(file, 'faults')),
  );
}
