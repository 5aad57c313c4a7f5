import { isDeepStrictEqual } from 'node:util';
import { isJsonObject, type Json, type NodeId } from '../core/index.ts';

type Converged = (bodies: ReadonlyMap<NodeId, Json>) => boolean;

/**
 * Returns a `converged` that compares only these fields of the status bodies, because the others differ between nodes. Without fields it
 * compares the whole bodies. Throws if a body lacks one of the fields, because then nothing would be compared.
 */
export function sameStatus(...fields: readonly string[]): Converged {
  return (bodies) => {
    const compared = [...bodies].map(([node, body]) =>
      fields.length === 0 ? body : fields.map((field) => requireStatusField(field, node, body)),
    );
    return compared.every((each) => isDeepStrictEqual(each, compared[0]));
  };
}

function requireStatusField(field: string, node: NodeId, body: Json): Json {
  const value = isJsonObject(body) ? body[field] : undefined;
  if (value === undefined) throw new Error(`expected the status of ${node} to have a field "${field}", got ${JSON.stringify(body)}`);
  return value;
}
