/** The fields of a description that apply to the whole run. A module may write them at its top level, or in a service. */

import { isDeepStrictEqual } from 'node:util';
import { warnOnce } from '../suite/index.ts';
import type { ApplicationDefinition } from '../system/index.ts';
import { fields } from '../system/resolve.ts';
import type { ApplicationSource } from './source.ts';

/** Refuses two different values for one field. Unknown keys stay in the result, so that the check of the fields refuses them. */
export function runFieldsOf(definition: ApplicationDefinition, from: string, refuse: ApplicationSource['refuse']): object {
  const { services, actions: _actions, invariants: _invariants, ...topLevel } = definition;
  const values = new Map<string, unknown>(Object.entries(topLevel).filter(([, value]) => value !== undefined));
  const ofServices = [...values.keys()].filter((field) => fields.get(field)?.scope === 'service');
  if (ofServices.length > 0) warnOnce(`${from}: ${ofServices.join(', ')} at the top level has no effect. Put it into a service`);
  const places = new Map([...values.keys()].map((field) => [field, 'at the top level']));
  for (const [name, service] of Object.entries(services))
    for (const [field, value] of Object.entries(service)) {
      if (fields.get(field)?.scope !== 'run' || value === undefined || isDeepStrictEqual(value, fields.get(field)?.default)) continue;
      if (values.has(field) && !isDeepStrictEqual(values.get(field), value)) {
        const message = `expected one \`${field}\` for the whole run, got another ${places.get(field)}; give it once, at the top level`;
        refuse([{ code: 'bad-value', path: ['services', name, field], message }]);
      }
      values.set(field, value);
      places.set(field, `in the service ${name}`);
    }
  return { description: `${definition.name}, a system with services.`, ...Object.fromEntries(values) };
}
