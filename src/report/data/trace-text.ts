/** The fields of a trace event as one line of text. */
import { type Json, type JsonObject, readable, readableJson } from '../../core/index.ts';

const LIST_SHOWN_MAX = 3;

/** `term=4 role=leader`. Safe to display. */
export function describeTraceFields(fields: JsonObject): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${readable(name)}=${formatField(value)}`)
    .join(' ');
}

/** For a long list its beginning and its length: the single hashes of an entry are of no use to a reader. */
function formatField(value: Json): string {
  if (Array.isArray(value) && value.length > LIST_SHOWN_MAX) {
    const more = /^… (\d+) more$/.exec(String(value.at(-1)))?.[1];
    const count = more === undefined ? value.length : value.length - 1 + Number(more);
    return `[${formatField((value as readonly Json[])[0] ?? null)}, … ${count} in all]`;
  }
  return typeof value === 'string' ? readable(value) : readableJson(value);
}
