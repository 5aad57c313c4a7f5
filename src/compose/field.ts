/** A Compose file as a tree of fields. A field reads its value as the type that the caller expects, and throws bad input with its place. */
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { badInput, didYouMean, isJsonObject, messageOf } from '../core/index.ts';
import { errorOf, nestingProblem, type Path, type Problem, placeProblems, readDocument, SUITE_DEPTH_MAX, show } from '../suite/index.ts';
import { goYaml } from './go-yaml.ts';
import { harmlessValues, keys, type Section } from './keys.ts';
import { interpolate, readText, type Variables } from './variables.ts';

interface Source {
  readonly folder: string;
  readonly variables: Variables;
  /** Keys that are unknown or refused. Reading goes on after them, so that one message lists them all. */
  readonly problems: Problem[];
  /** The error that lists `problems`; undefined if there are none. */
  error(): Error | undefined;
}

/** The root of the file. Texts are interpolated when they are read, with the values that `variables` has then. */
export function readFields(file: string, variables: Variables): Field {
  const document = readDocument(readText(file).replace(/\r(?!\n)/g, '\n'), file, goYaml);
  const [syntax] = document.problems;
  if (syntax !== undefined) throw badInput('compose-syntax', syntax.message, syntax.place);
  const problems = [nestingProblem(document.value, SUITE_DEPTH_MAX) ?? []].flat();
  const error = (): Error | undefined => errorOf(placeProblems(problems, 'compose', document.placeOf));
  if (problems.length > 0) throw error();
  return new Field(document.value, [], { folder: dirname(resolve(file)), variables, problems, error });
}

export class Field {
  readonly value: unknown;
  readonly path: Path;
  readonly source: Source;

  constructor(value: unknown, path: Path, source: Source) {
    this.value = value ?? undefined;
    this.path = path;
    this.source = source;
  }

  /** The field under a key of this map. Its value is undefined if the key is missing or null. */
  at(key: string): Field {
    if (this.value !== undefined && !this.isMap) this.expected('a map');
    return new Field(
      isJsonObject(this.value) && Object.hasOwn(this.value, key) ? this.value[key] : undefined,
      [...this.path, key],
      this.source,
    );
  }

  get isMap(): boolean {
    return isJsonObject(this.value);
  }

  /** This field, or undefined if it has no value. */
  get given(): Field | undefined {
    return this.value === undefined ? undefined : this;
  }

  entries(): [key: string, field: Field][] {
    if (this.value !== undefined && !this.isMap) this.expected('a map');
    return Object.keys(this.value ?? {}).map((key) => [key, this.at(key)]);
  }

  items(): Field[] {
    const items = this.value ?? [];
    return Array.isArray(items) ? items.map((item, i) => new Field(item, [...this.path, i], this.source)) : this.expected('a list');
  }

  /** For keys that take a text in place of a list of one. */
  oneOrMore(): Field[] {
    return typeof this.value === 'string' ? [this] : this.items();
  }

  text(): string {
    const { value } = this;
    if (typeof value !== 'string') return this.expected(typeof value === 'object' || value === undefined ? 'a text' : 'a text in quotes');
    return this.attempt(() => interpolate(value, (name) => this.source.variables.get(name)));
  }

  /** Compose takes an empty text for a missing one. */
  optionalText(): string | undefined {
    return this.given?.text() || undefined;
  }

  /** A text, number or boolean, as Compose prints it. */
  scalar(): string {
    if (Number.isNaN(this.value)) this.fail('expected this value in quotes, because Compose would rewrite it as a date or number');
    return typeof this.value === 'number' || typeof this.value === 'boolean' ? String(this.value) : this.text();
  }

  match(pattern: RegExp, expected: string): (string | undefined)[] {
    const text = this.scalar();
    return pattern.exec(text) ?? this.fail(`expected ${expected}, got ${show(text)}`);
  }

  count(): number {
    return Number(this.match(/^\d{1,9}$/, 'a whole number')[0]);
  }

  flag(): boolean {
    return this.match(/^(?:(true|yes|y|on)|false|no|n|off)$/i, 'true or false')[1] !== undefined;
  }

  /** The absolute form of a path on this machine. */
  hostPath(path: string = this.text()): string {
    return resolve(this.source.folder, path.startsWith('~') ? join(this.source.variables.get('HOME') ?? homedir(), path.slice(1)) : path);
  }

  /** Notes the keys of this map that are unknown or refused. */
  checked(section: Section): this {
    const { used = '', ignored = '', refused = '' } = keys[section];
    const known = `${used} ${ignored} ${refused}`.trim().split(/\s+/);
    for (const [key, field] of this.entries()) {
      if (!known.includes(key) && !key.startsWith('x-'))
        this.source.problems.push({
          code: 'unknown-key',
          path: field.path,
          at: 'key',
          message: `expected no key "${key}"${didYouMean(key, known)}`,
        });
      if (!refused.split(/\s+/).includes(key)) continue;
      const isHarmless =
        typeof field.value === 'object'
          ? Object.keys(field.value ?? {}).length === 0
          : harmlessValues.test(`${key}=${field.given?.scalar() ?? ''}`);
      if (!isHarmless) field.refuse(`"${key}"`, 'key');
    }
    return this;
  }

  /** Notes that Faultline cannot do what this field asks for. */
  refuse(what: string, at?: 'key'): void {
    const [top, service] = this.path;
    const advice = /^"(?:extends|include)"$/.test(what)
      ? 'use the output of `docker compose config`, which resolves it'
      : `remove it, or leave the service out with \`compose: { file, without: [${top === 'services' ? service : 'NAME'}] }\` in the system file`;
    this.source.problems.push({ code: 'unsupported', path: this.path, ...(at && { at }), message: `${what} is not supported; ${advice}` });
  }

  /** Gives a plain error of `act` the place of this field. */
  attempt<T>(act: () => T): T {
    try {
      return act();
    } catch (error) {
      return this.fail(messageOf(error));
    }
  }

  expected(what: string): never {
    return this.fail(`expected ${what}, got ${Number.isNaN(this.value) ? 'a date or number' : show(this.value)}`);
  }

  fail(message: string): never {
    this.source.problems.push({ code: this.value === undefined ? 'missing-key' : 'bad-value', path: this.path, message });
    throw this.source.error();
  }
}
