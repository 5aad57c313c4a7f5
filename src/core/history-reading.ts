/** How a recorded history was read, as data and as the lines below its verdict. */
import type { Json } from './json.ts';

export interface HistoryReading {
  /** For each role that the history has, the name of its field. */
  readonly fields: Readonly<Partial<Record<string, string>>>;
  /** What ordered the events. `both`: the times contradict the lines, so each order was checked. */
  readonly order: 'lines' | 'time' | 'both';
  /** The initial value of each key. Absent if the first read defines it. */
  readonly init?: Json;
  /** The fields that were not read, the operations whose results were not read, and the unknown operations that were skipped. */
  readonly unread: Readonly<Record<'fields' | 'results' | 'operations', readonly string[]>>;
}

const orders = { lines: 'in the order of lines', time: 'in the order of times', both: 'in the order of lines and in that of times' };
const NAMES_MAX = 20;
const CHARACTERS_MAX = 60;

export function readingLines(reading: HistoryReading | undefined): string[] {
  if (reading === undefined) return [];
  const { fields, order, init, unread } = reading;
  const roles = Object.entries(fields).map(([role, name = role]) => (name === role ? role : `${quoted(name)} as ${role}`));
  const read = [roles.join(', ') || 'no field'];
  if (fields['call'] !== undefined && fields['type'] === undefined) read.push('a return without an error is a success');
  read.push(orders[order], `initial value ${init === undefined ? 'from the first read' : quoted(init)}`);
  const left = [
    ...named('the fields', unread.fields),
    ...named('the results of', unread.results),
    ...named('the operations', unread.operations),
  ];
  return [`read: ${read.join('; ')}`, ...(left.length === 0 ? [] : [`not read: ${left.join('; ')}`])];
}

function named(kind: string, names: readonly string[]): string[] {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  return names.length === 0 ? [] : [`${kind} ${names.slice(0, NAMES_MAX).map(quoted).join(', ')}${more}`];
}

function quoted(value: Json): string {
  const text = JSON.stringify(value);
  return text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}...` : text;
}
