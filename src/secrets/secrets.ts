import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeSecrets } from '../cluster/local/index.ts';
import { isJsonObject, type Json, type LaunchCommand, type NodeLaunch, type Plan, parseJson } from '../core/index.ts';
import { MASK, maskCredentials } from './credentials.ts';
import { secretForms, secretsOf } from './encodings.ts';
import type { NodeEnvironment } from './environment.ts';
import { consistsOfPlaces, isCommonWord, isEverydayWord, isSecretName, isSecretVariable, secretsInVariable } from './names.ts';
import { type Masker, maskByShape, type Shape } from './shape.ts';
import { historyShape, lineShape } from './stored-shapes.ts';

const HIDDEN_MAX = 200;

/** A value with this many digits rarely occurs in a number by chance. */
const RARE_DIGITS = 8;

/** A JavaScript number holds this many digits exactly. */
const EXACT_DIGITS = 15;

/** Fields of data with positions and times of events. */
const clocks = /^(?:index|time|process|seq|boot|at|wallMs|\w+(?:Ms|Ns))$/;

/** Fields that contain a value of the system, even if a plan or a checker has the same word. */
const valueFields: ReadonlySet<string> = new Set(['value', 'seen', 'input', 'output', 'key', 'error']);

/** What a run's plan, checkers and module say is public. */
export interface Declarations {
  /** It is stored unchanged, so none of its keys and texts is a secret. */
  readonly plan?: Plan;
  /** The names of checkers, rules and errors. A text or key in JSON that equals one is not masked. */
  readonly words?: readonly string[];
  /** See `publicEnv`. */
  readonly publicNames?: readonly string[];
}

/**
 * Masks the values of `--env` and the secrets in the `env` of launch commands, which must not appear in anything that is stored or shown.
 * The harness never writes them. What comes from nodes (logs, traces, answers, last words) is searched for them before it is written.
 */
export class Secrets {
  readonly historyShape: Shape;
  #forms: readonly string[] = [];
  /** Without those of everyday words and short numbers. */
  #strictForms: readonly string[] = [];
  /** Passwords that a description spells out. Logs keep them, and stories do not. */
  #writtenForms: readonly string[] = [];
  readonly #declared: Set<string>;
  /** The names, addresses and folders of the nodes. */
  readonly #places = new Set<string>();
  readonly #publicNames: readonly string[];
  readonly #hidden = new Set<string>();

  readonly #masker: Masker = {
    text: (text, leaf) => (this.#declared.has(text) ? text : withoutForms(text, leaf === 'word' ? this.#strictForms : this.#forms)),
    number: (value, leaf, field) => (this.#hides(value, leaf, field) ? MASK : value),
  };

  constructor(environment: NodeEnvironment, { plan, words = [], publicNames = [] }: Declarations = {}) {
    this.historyShape = historyShape(plan?.workload.invariants);
    this.#publicNames = publicNames;
    this.#declared = new Set([...words, ...collectKeysAndStrings(plan)]);
    for (const [name, value] of Object.entries(environment)) this.#add(value, isSecretVariable(name));
  }

  /** The secrets in the environment of a node's command are masked from now on. The node's names and folders are no secrets. */
  launched({ node, hosts = {}, dataFolder }: NodeLaunch, command?: LaunchCommand): void {
    for (const place of [node, dataFolder, ...Object.entries(hosts).flat()]) this.#places.add(place);
    for (const program of [command, ...Object.values(command?.sidecars ?? {})]) this.learn(program?.env ?? {});
  }

  /** What a cluster needs to keep the secrets out of its nodes' logs. `environment`: the variables that every node gets. */
  forNodes(environment: NodeEnvironment): NodeSecrets {
    return {
      environment,
      filter: (line) => this.maskLine(line),
      isEmpty: () => this.isEmpty,
      learn: (more) => this.learn(more),
      launched: (launch, command) => this.launched(launch, command),
    };
  }

  /** Adds the secrets among variables that a module sets. */
  learn(environment: NodeEnvironment): void {
    const isPlain = (value: string): boolean => this.#declared.has(value) || consistsOfPlaces(value, this.#places);
    for (const [name, given] of Object.entries(environment)) {
      const value = String(given ?? '');
      if (!this.#publicNames.includes(name)) {
        for (const secret of secretsInVariable(name, value, isPlain)) this.#add(secret, secret !== value || isSecretVariable(name));
      } else if (isSecretName(name) && !isCommonWord(value)) this.#writtenForms = withFormsOf(value, this.#writtenForms);
    }
  }

  /** Adds a secret that a client has got from a node. A service may give out new ones all the time, so only the first are kept. */
  hide(secret: string): void {
    if (this.#hidden.has(secret) || this.#hidden.size >= HIDDEN_MAX) return;
    this.#hidden.add(secret);
    this.#add(secret, true);
  }

  /** A node may have logged such a secret before it was known. To be called when the nodes have stopped. */
  maskLogs(runFolder: string): void {
    const folder = join(runFolder, 'logs');
    for (const name of this.#hidden.size === 0 ? [] : readdirSync(folder).filter((each) => each.endsWith('.log'))) {
      // Latin-1 keeps every byte as it is.
      const text = readFileSync(join(folder, name), 'latin1');
      if (this.#forms.some((form) => text.includes(form))) writeFileSync(join(folder, name), this.mask(text), 'latin1');
    }
  }

  /** `isCertain`: it is no mere setting. */
  #add(value: string, isCertain: boolean): void {
    this.#forms = withFormsOf(value, this.#forms);
    const isSetting = isEverydayWord(value) || (/^\d+$/.test(value) && value.length < RARE_DIGITS);
    if (isCertain || !isSetting) this.#strictForms = withFormsOf(value, this.#strictForms);
  }

  get isEmpty(): boolean {
    return this.#forms.length === 0;
  }

  isDeclared(text: string): boolean {
    return this.#declared.has(text);
  }

  mask(text: string): string {
    return withoutForms(text, this.#forms);
  }

  /** For a story. Services also exchange credentials that the run has never been told. */
  maskMessage(text: string): string {
    return maskCredentials(withoutForms(this.mask(text), this.#writtenForms), 'message');
  }

  /** Masks the parts of the value that are not ours. */
  maskValue<T>(value: T, shape: Shape = 'data'): T {
    return this.isEmpty ? value : (maskByShape(value as Json, shape, this.#masker) as T);
  }

  /** For the events of a history, in their order. */
  maskEvent<T>(event: T): T {
    const hasEverydayWords = this.#forms.length > this.#strictForms.length;
    if (hasEverydayWords && isJsonObject(event) && event['type'] === 'invoke') this.#declareNamesIn(event['value']);
    return this.maskValue(event, this.historyShape);
  }

  /** A workload names the fields of its operations, and the steps of a transaction: `['append', 1, 2]`. Answers repeat these names. */
  #declareNamesIn(value: Json | undefined): void {
    if (typeof value !== 'object' || value === null) return;
    for (const name of Array.isArray(value) ? [value[0]] : Object.keys(value)) {
      const isSpared = typeof name === 'string' && isEverydayWord(name) && withoutForms(name, this.#strictForms) === name;
      if (isSpared) this.#declared.add(name);
    }
    for (const item of Object.values(value)) this.#declareNamesIn(item);
  }

  /** A line of JSON stays valid JSON. */
  maskLine(line: string): string {
    if (!this.#forms.some((form) => line.includes(form))) return line;
    // Parsing rounds numbers that are too long for JavaScript. The form would no longer match, and its first digits would be shown.
    const value = line.startsWith('{') ? parseJson(this.#maskLongNumbers(line)) : undefined;
    return value === undefined ? this.mask(line) : JSON.stringify(this.maskValue(value, lineShape));
  }

  #maskLongNumbers(line: string): string {
    const long = this.#forms.filter((form) => form.length > EXACT_DIGITS);
    if (long.length === 0) return line;
    // Strings are matched too, so that digits within them are not taken for a number.
    return line.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) =>
      token.startsWith('"') || !long.some((form) => token.includes(form)) ? token : JSON.stringify(MASK),
    );
  }

  /**
   * Whether to mask a number. Times and indexes of events are never masked: a history cannot be read without them. A few digits occur in
   * many numbers, which would all look equal if masked, so a short form must match the whole number.
   */
  #hides(value: number, leaf: 'word' | 'data', field: string): boolean {
    if (clocks.test(field)) return false;
    const digits = String(value);
    if (!valueFields.has(field) && this.#declared.has(field))
      return this.#forms.some((form) => form.length >= RARE_DIGITS && digits.includes(form));
    const forms = leaf === 'word' ? this.#strictForms : this.#forms;
    return forms.some((form) => (form.length >= RARE_DIGITS ? digits.includes(form) : digits === form || digits === `-${form}`));
  }
}

/** Longer forms come first, since a longer one may contain a shorter one. */
function withFormsOf(value: string, forms: readonly string[]): string[] {
  return [...new Set([...forms, ...secretsOf(value).flatMap(secretForms)])].sort((a, b) => b.length - a.length);
}

function withoutForms(text: string, forms: readonly string[]): string {
  return forms.reduce((masked, form) => masked.replaceAll(form, MASK), text);
}

function collectKeysAndStrings(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  if (Array.isArray(value)) return value.flatMap(collectKeysAndStrings);
  return isJsonObject(value) ? Object.entries(value).flatMap(([key, item]) => [key, ...collectKeysAndStrings(item)]) : [];
}
