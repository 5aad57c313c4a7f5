/** A Compose file as a tree of fields. A field reads its value as the type that the caller expects, and throws bad input with its place. */
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { badInput, didYouMean, isJsonObject, messageOf } from '../core/index.ts';
import {
  combineProblems,
  nestingProblem,
  type Path,
  type PlacedProblem,
  type Problem,
  placeProblems,
  readDocument,
  SUITE_DEPTH_MAX,
  show,
} from '../suite/index.ts';
import { goYaml } from './go-yaml.ts';
import { harmlessValues, keys, type Section } from './keys.ts';
import { interpolate, readText, type Variables } from './variables.ts';

/** The files that `extends` and `include` name count each time. */
const FILES_MAX = 1000;

/** What the files of one project share. An included project has another folder and other variables. */
export interface Reading {
  /** Paths are relative to it. */
  readonly folder: string;
  readonly variables: Variables;
  /** Those of the outermost project. Compose takes from them what an env file or a map of `environment` leaves open. */
  readonly outerVariables: Variables;
  /** Keys that are unknown or refused. Reading goes on after them, so that one message lists them all. */
  readonly problems: PlacedProblem[];
  /** The text of each file that was read. */
  readonly texts: string[];
}

interface Source extends Reading {
  readonly file: string;
  note(problem: Problem): void;
  /** `!reset` or `!override`. */
  tagOf(path: Path): string | undefined;
}

/** The root of the file. Texts are interpolated when they are read, with the values that the variables have then. */
export function readFields(file: string, reading: Reading): Field {
  const text = readText(file).replace(/\r(?!\n)/g, '\n');
  if (reading.texts.push(text) > FILES_MAX) throw badInput('compose-too-large', `expected at most ${FILES_MAX} files, got more`, { file });
  const document = readDocument(text, file, goYaml);
  const [syntax] = document.problems;
  if (syntax !== undefined) throw badInput('compose-syntax', syntax.message, syntax.place);
  const note = (problem: Problem): void => void reading.problems.push(...placeProblems([problem], 'compose', document.placeOf));
  const tagOf = /!(?:reset|override)/.test(text) ? document.tagOf : () => undefined;
  const tooDeep = nestingProblem(document.value, SUITE_DEPTH_MAX);
  if (tooDeep === undefined) return new Field(document.value, [], { ...reading, file, note, tagOf });
  note(tooDeep);
  throw combineProblems(reading.problems);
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
    const isGiven = isJsonObject(this.value) && Object.hasOwn(this.value, key) && !this.#isReset(key);
    return new Field(isGiven ? this.value[key] : undefined, [...this.path, key], this.source);
  }

  /** Another value with the place of this one. */
  holding(value: unknown): Field {
    return new Field(value, this.path, this.source);
  }

  /** Whether the value of this key is tagged to replace that of an earlier file, or to remove it. */
  replaces(key: string): boolean {
    return this.#isReset(key) || this.source.tagOf([...this.path, key]) === '!override';
  }

  #isReset(key: string): boolean {
    return this.source.tagOf([...this.path, key]) === '!reset';
  }

  get isMap(): boolean {
    return isJsonObject(this.value);
  }

  /** This field, or undefined if it has no value. */
  get given(): Field | undefined {
    return this.value === undefined ? undefined : this;
  }

  keys(): string[] {
    if (this.value !== undefined && !this.isMap) this.expected('a map');
    return Object.keys(this.value ?? {}).filter((key) => !this.#isReset(key));
  }

  entries(): [key: string, field: Field][] {
    return this.keys().map((key) => [key, this.at(key)]);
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
        field.source.note({
          code: 'unknown-key',
          path: field.path,
          at: 'key',
          message: `unknown key "${key}"${didYouMean(key, known)}`,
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
    const advice = `remove it, or leave the service out with \`compose: { file, without: [${top === 'services' ? service : 'NAME'}] }\` in the system file`;
    this.source.note({ code: 'unsupported', path: this.path, ...(at && { at }), message: `${what} is not supported; ${advice}` });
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
    this.source.note({ code: this.value === undefined ? 'missing-key' : 'bad-value', path: this.path, message });
    throw combineProblems(this.source.problems);
  }
}
