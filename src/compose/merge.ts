/** Merges a later part of a project into an earlier one, by Compose's rules for override files and for `extends`. */
import { Field } from './field.ts';

/** The keys of a service whose lists are replaced, and not appended to. */
const replacedKeys: readonly string[] = ['command', 'entrypoint', 'healthcheck.test'];

/** The keys of a service that have two forms, with the way to the form in which they are merged. */
const forms: Readonly<Record<string, (field: Field) => Field>> = {
  build: (field) => (field.isMap ? field : mapOf(field, [['context', field]])),
  depends_on: (field) => byName(field, (item) => [item.text(), item.holding({ condition: 'service_started', required: true })]),
  networks: (field) => byName(field, (item) => [item.text(), item.holding(undefined)]),
  environment: (field) => byName(field, variableOf),
  env_file: (field) => mergedList(field, field.oneOrMore()),
  tmpfs: (field) => mergedList(field, field.oneOrMore()),
};

/** A map or a list whose parts come from several files. Each part keeps its place, its folder and its variables. */
class MergedField extends Field {
  readonly #top: Field;
  readonly #parts: ReadonlyMap<string, Field> | readonly Field[];

  constructor(top: Field, parts: ReadonlyMap<string, Field> | readonly Field[]) {
    const value = 'get' in parts ? Object.fromEntries([...parts].map(([key, part]) => [key, part.value])) : parts.map((part) => part.value);
    super(value, top.path, top.source);
    this.#top = top;
    this.#parts = parts;
  }

  override at(key: string): Field {
    if (!('get' in this.#parts)) return this.expected('a map');
    return this.#parts.get(key) ?? new Field(undefined, [...this.path, key], this.source);
  }

  override items(): Field[] {
    return 'get' in this.#parts ? this.expected('a list') : [...this.#parts];
  }

  override replaces(key: string): boolean {
    return this.#top.replaces(key);
  }

  override keys(): string[] {
    return 'get' in this.#parts ? [...this.#parts.keys()] : this.expected('a map');
  }
}

/** `like` gives the map its place. */
export function mapOf(like: Field, entries: Iterable<readonly [string, Field]>): Field {
  return new MergedField(like, new Map(entries));
}

function mergedList(like: Field, items: readonly Field[]): Field {
  return new MergedField(like, items);
}

function byName(field: Field, entryOf: (item: Field) => [string, Field]): Field {
  return field.isMap ? field : mapOf(field, field.items().map(entryOf));
}

/** An item of a list of variables. */
export function variableIn(item: Field): [name: string, value: string | undefined] {
  const [, name = '', value] = item.match(/^([^=]*[^=\s])(?:=(.*))?$/s, 'NAME=value or NAME');
  return [name, value ?? item.source.variables.get(name)];
}

function variableOf(item: Field): [string, Field] {
  const [name, value] = variableIn(item);
  // The value is interpolated again when it is read.
  return [name, item.holding(value?.replaceAll('$', '$$$$'))];
}

export function mergeFiles(base: Field, top: Field): Field {
  return merge(base, top, []);
}

export function mergeServices(base: Field, top: Field): Field {
  return merge(base, top, ['services', '']);
}

/** `path`: where both are in the project. Of two mounts or ports at one target the later one counts, which their readers see to. */
function merge(givenBase: Field, givenTop: Field, path: readonly string[]): Field {
  const ofService = path[0] === 'services' ? path.slice(2).join('.') : '';
  // A variable without a value replaces an earlier value too.
  if (replacedKeys.includes(ofService) || ofService.startsWith('environment.') || givenBase.given === undefined) return givenTop;
  if (givenTop.given === undefined) return givenBase;
  const toForm = (Object.hasOwn(forms, ofService) ? forms[ofService] : undefined) ?? ((field: Field) => field);
  const base = toForm(givenBase);
  const top = toForm(givenTop);
  if (Array.isArray(base.value) && Array.isArray(top.value)) return mergedList(top, [...base.items(), ...top.items()]);
  if (!base.isMap || !top.isMap) return top;
  // A tag reaches only the keys of a map, and not the items of a list that is read as one.
  const parts = new Map(base.entries().filter(([key]) => !givenBase.isMap || !top.replaces(key)));
  for (const [key, field] of top.entries()) {
    const earlier = parts.get(key);
    parts.set(key, earlier === undefined ? field : merge(earlier, field, [...path, key]));
  }
  return mapOf(top, parts);
}
