import { formOf, resolve, type Schema, schemaProperties, suiteSchema } from './schema.ts';

interface StepField {
  readonly name: string;
  readonly schema: Schema;
  /** The kinds that have this field, and whether it is required. */
  readonly kinds: Readonly<Record<string, 'required' | 'optional'>>;
}

/** The fields that steps of every kind have, for their start and end. */
export function sharedFields(): StepField[] {
  return allFields().filter(({ kinds }) => Object.keys(kinds).length === branches().length);
}

/** The fields that only some kinds have, for target and strength. */
export function ownFields(): StepField[] {
  return allFields().filter(({ kinds }) => Object.keys(kinds).length < branches().length);
}

function allFields(): StepField[] {
  const fields = new Map<string, StepField>();
  for (const { properties = {}, required = [] } of branches()) {
    const kind = String(properties['kind']?.const);
    for (const [name, schema] of Object.entries(properties)) {
      if (name === 'kind') continue;
      // One name may have different meanings: the latency of a message, and that of a disk.
      const id = [name, formOf(schema), resolve(schema).description].join(' ');
      const known = fields.get(id) ?? { name, schema, kinds: {} };
      fields.set(id, { ...known, kinds: { ...known.kinds, [kind]: required.includes(name) ? 'required' : 'optional' } });
    }
  }
  return [...fields.values()];
}

function branches(): readonly Schema[] {
  const nemesis = schemaProperties(suiteSchema())?.['nemesis'];
  return (nemesis === undefined ? undefined : schemaProperties(nemesis))?.['schedule']?.items?.oneOf ?? [];
}
