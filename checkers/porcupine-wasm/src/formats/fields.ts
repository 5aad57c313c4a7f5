/** Which field of a record means what: the usual spellings, and the user's own mapping. */
import { errorAt, type ParseError, type Unit } from './event.ts';
import { fieldNames, type Role, roleNames, roles } from './spellings.ts';

export { type Role, roles };

export type Fields = Readonly<Record<string, unknown>>;

/** For each role, the name of its field or a path such as `request.key`. The empty name says that no field has this role. */
export type FieldMap = Readonly<Partial<Record<Role, string>>>;

/** A name without letter case, blanks and punctuation: `Client ID` and `client_id` are the same. */
export function plainName(name: string): string {
  return name.toLowerCase().replace(/[^\p{L}\d]/gu, '');
}

export function roleOf(name: string): Role | undefined {
  const plain = plainName(name);
  return roles.find((role) => roleNames[role].test(plain));
}

export function isMetadata(name: string): boolean {
  return fieldNames.metadata.test(plainName(name));
}

export function mayBeResult(name: string): boolean {
  return name === 'seen' || (!isStandardName(name) && !isMetadata(name) && !isSuccessFlag(name));
}

export function mayBeTime(name: string): boolean {
  return fieldNames.time.test(plainName(name)) && !isMetadata(name);
}

export function isSuccessFlag(name: string): boolean {
  return fieldNames.result.test(plainName(name));
}

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Parses the values of `--field`: `ROLE=NAME`, also several separated by commas. Throws TypeError. */
export function parseFieldMap(texts: readonly string[]): FieldMap {
  const entries = texts
    .flatMap((text) => text.split(/,(?=\w+=)/))
    .map((text) => {
      const [, role, name] = /^(\w+)=(.*)$/s.exec(text) ?? [];
      if (roles.some((known) => known === role)) return [role, name];
      throw new TypeError(`expected ROLE=NAME with a role out of ${roles.join(', ')}, got "${text}"`);
    });
  return Object.fromEntries(entries);
}

/** A record by roles. `others` are the fields of `record` that have no role. */
export interface Mapped {
  readonly record: Fields;
  readonly fields: Readonly<Partial<Record<Role, unknown>>>;
  readonly others: readonly string[];
}

interface Layout {
  readonly names: readonly (readonly [Role, string])[];
  readonly others: readonly string[];
}

const standardNames: ReadonlySet<string> = new Set([
  'process',
  'type',
  'f',
  'key',
  'value',
  'time',
  'index',
  'node',
  'error',
  'seen',
  'final',
]);
const none: readonly string[] = [];
/** Maximum number of different sets of field names whose layout is cached. */
const layoutsLimit = 1000;

export function isStandardName(name: string): boolean {
  return standardNames.has(name);
}

export class FieldMapper {
  private readonly given: FieldMap;
  private readonly operations: ReadonlyMap<string, string>;
  private readonly hasGiven: boolean;
  private readonly layouts = new Map<string, Layout>();
  /** Names in the user's mapping that no record has had so far. */
  readonly unmatched: Set<string>;
  /** The field that each role was read from, unless it has the role's own name. */
  readonly renamed: Partial<Record<Role, string>> = {};

  /** `operations`: see `RecordOptions`. */
  constructor(given: FieldMap = {}, operations: Readonly<Record<string, string>> = {}) {
    this.given = given;
    this.operations = new Map(Object.entries(operations).map(([name, other]) => [operationName(name), other]));
    this.hasGiven = Object.keys(given).length > 0 || this.operations.size > 0;
    this.unmatched = new Set(Object.values(given).filter((name) => name !== ''));
  }

  map(record: Fields, unit: Unit): Mapped {
    const found = Object.keys(record);
    if (!this.hasGiven && found.every(isStandardName)) return { record, fields: record, others: none };
    const id = found.join('\0');
    const layout = this.layouts.get(id) ?? this.layoutOf(found, unit);
    if (this.layouts.size < layoutsLimit) this.layouts.set(id, layout);
    const fields: Partial<Record<Role, unknown>> = {};
    for (const [role, name] of layout.names) {
      const value = Object.hasOwn(record, name) ? record[name] : name.split('.').reduce(child, record);
      if (value === undefined) continue;
      fields[role] = role === 'f' && this.operations.size > 0 ? (this.operations.get(operationName(value)) ?? value) : value;
      if (name !== role) this.renamed[role] ??= name;
      if (this.hasGiven) this.unmatched.delete(name);
    }
    return { record, fields, others: layout.others };
  }

  private layoutOf(found: readonly string[], unit: Unit): Layout {
    const taken = Object.values(this.given).flatMap((path) => [path, path.split('.')[0]]);
    const free = found.filter((name) => !taken.includes(name));
    const names = roles.flatMap((role) => {
      const name = this.given[role] ?? nameFor(role, free, unit);
      return name === '' ? [] : [[role, name] as const];
    });
    mustShareTimeUnit(
      names.flatMap(([role, name]) => (role === 'call' || role === 'return' ? [name] : [])),
      unit,
    );
    return { names, others: free.filter((name) => !names.some(([, used]) => used === name)) };
  }
}

/** With a return time in a smaller unit than the call time, all operations overlap, and nearly every history is valid. */
function mustShareTimeUnit(names: readonly string[], unit: Unit): void {
  const timeUnits = new Set(names.flatMap((name) => /[mun]s$/.exec(plainName(name)) ?? []));
  if (timeUnits.size > 1)
    throw errorAt(unit, 0, 'bad-time', `expected call and return times in one unit, got ${listed(names)}; convert one of them`);
}

/** The fields beside those that paths lead to, such as `body.ttl` beside `body.value`. */
export function* besidePaths(parent: unknown, paths: readonly string[], prefix = ''): Generator<[path: string, value: unknown]> {
  for (const [name, value] of typeof parent === 'object' && parent !== null ? Object.entries(parent) : []) {
    const path = prefix + name;
    if (paths.includes(path)) continue;
    if (paths.some((longer) => longer.startsWith(`${path}.`))) yield* besidePaths(value, paths, `${path}.`);
    else if (prefix !== '') yield [path, value];
  }
}

function operationName(name: unknown): string {
  return typeof name === 'object' ? '' : String(name).trim().replace(/^:/, '').toLowerCase();
}

function child(parent: unknown, name: string): unknown {
  return typeof parent === 'object' && parent !== null && Object.hasOwn(parent, name) ? (parent as Fields)[name] : undefined;
}

/** The role's own name wins over other spellings. Empty if no field has the role. */
function nameFor(role: Role, names: readonly string[], unit: Unit): string {
  if (names.includes(role)) return role;
  const spelled = names.filter((name) => roleNames[role].test(plainName(name)));
  const own = spelled.filter((name) => plainName(name) === role);
  const candidates = own.length > 0 ? own : spelled;
  if (candidates.length <= 1) return candidates[0] ?? '';
  throw errorAt(unit, 0, 'ambiguous-field', `expected one field for ${role}, got ${listed(candidates)}; choose with --field ${role}=NAME`);
}

export function missingField(role: Role, what: string, record: Fields, unit: Unit, more = ''): ParseError {
  const filled = Object.keys(record).filter((name) => record[name] !== undefined);
  const message = `expected ${what}, got the fields ${listed(filled)}; name the field with --field ${role}=NAME${more}`;
  return errorAt(unit, Math.max(0, unit.text.indexOf(`:${role} `)), 'bad-field', message);
}

const listedLimit = 20;

export function listed(names: readonly string[]): string {
  const shown = names.slice(0, listedLimit).map((name) => JSON.stringify(name.slice(0, 60)));
  return names.length > listedLimit ? `${shown.join(', ')} and ${names.length - listedLimit} more` : shown.join(', ') || '(none)';
}
