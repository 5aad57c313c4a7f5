/** Entries of `known` as the text that a suite has. Each is one line, and reads back as the same strings in YAML 1.1 and 1.2. */
import { type FindingClass, findingClassFields, type KnownFinding } from './known.ts';

/** An item of the list `known`, without the fields of `entry` that such an item does not have. */
export function formatKnownEntry(entry: KnownFinding): string {
  return `{ ${formatClassFields(entry)}, reason: ${quoteText(entry.reason)} }`;
}

/** Like `formatKnownEntry`, for a file that is JSON. */
export function formatKnownEntryAsJson(entry: KnownFinding): string {
  const fields = [...findingClassFields, 'reason' as const].flatMap((field) => {
    const value = entry[field];
    return value === undefined ? [] : `"${field}": ${quoteText(value)}`;
  });
  return `{ ${fields.join(', ')} }`;
}

/** `checker: crashes, rule: node-died`. */
export function formatClassFields(found: Partial<FindingClass>): string {
  const given = findingClassFields.filter((field) => found[field] !== undefined);
  return given.map((field) => `${field}: ${formatName(found[field] ?? '')}`).join(', ');
}

function formatName(name: string): string {
  const isPlain = /^[a-z][\w-]*(?: [\w()/-]+)*$/i.test(name) && !/^(?:true|false|null|y|n|yes|no|on|off|e[-\d]*)$/i.test(name);
  return isPlain ? name : quoteText(name);
}

/** JSON leaves these characters as they are, but YAML forbids them or takes them for the end of a line. */
function quoteText(text: string): string {
  const toEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(/[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g, toEscape);
}
