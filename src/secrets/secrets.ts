import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeSecrets } from '../cluster/local/index.ts';
import {
  isJsonObject,
  type Json,
  type LaunchCommand,
  type NodeId,
  type NodeLaunch,
  orUndefined,
  type Plan,
  parseJson,
  withoutColors,
} from '../core/index.ts';
import { findSecrets, hasSignOfCredential, MASK, maskCredentials, REDACTED } from './credentials.ts';
import { secretForms, secretsOf } from './encodings.ts';
import type { NodeEnvironment } from './environment.ts';
import { LogMasker, maskLines } from './log-masker.ts';
import {
  consistsOfPlaces,
  isCommonWord,
  isCounter,
  isEverydayWord,
  isSecretField,
  isSecretName,
  isSecretVariable,
  secretsInVariable,
} from './names.ts';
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

/** An assertion in a log. Its parts are masked one by one, so that no value seems to extend over its condition. */
const assertionParts = /(FAULTLINE_(?:ALWAYS|SOMETIMES)[:\s]+)(.{1,200}?)(:\s*(?:true|false|[01])\b)/i;

/** What a run's plan, checkers and module say is public. */
export interface Declarations {
  /** It is stored unchanged, so none of its keys and texts is a secret. */
  readonly plan?: Plan;
  /** The names of checkers, rules and errors. A text or key in JSON that equals one is not masked. */
  readonly words?: readonly string[];
  /** See `publicEnv`. */
  readonly publicNames?: readonly string[];
  /** The secrets that the system's description spells out. */
  readonly written?: readonly string[];
}

/** Gets the original of each line that the stored log has masked. `number` counts from 1. */
export type MaskedLineListener = (node: NodeId, number: number, original: string) => void;

/**
 * The one masker of logs, stored files, outputs and bundles. A secret is *given* (a value of `--env`, of a launch command's `env`, or of a
 * login), or *recognized* by its name or form. A given secret is stored nowhere. A recognized one stays only in the history and the traces,
 * because two masked values would look equal to a checker.
 */
export class Secrets {
  readonly #historyShape: Shape;
  #forms: readonly string[] = [];
  /** Without those of everyday words and short numbers. */
  #strictForms: readonly string[] = [];
  /** Passwords that a description spells out. They count as recognized. */
  #writtenForms: readonly string[] = [];
  readonly #declared: Set<string>;
  readonly #words: ReadonlySet<string>;
  /** The names, addresses and folders of the nodes. */
  readonly #places = new Set<string>();
  readonly #publicNames: readonly string[];
  readonly #hidden = new Set<string>();

  readonly #givenMasker: Masker = {
    text: (text, leaf) => (this.#declared.has(text) ? text : withoutForms(text, leaf === 'word' ? this.#strictForms : this.#forms)),
    number: (value, leaf, field) => (this.#hides(value, leaf, field) ? MASK : value),
  };

  readonly #recognizedMasker: Masker = {
    text: (text, leaf, field) => {
      if (leaf === 'data' && this.#isSecretField(field, text)) return REDACTED;
      return this.#declared.has(text) ? text : this.#maskRecognized(text);
    },
    number: (value, leaf, field) => (leaf === 'data' && namesAllParts(field) && !isCounter(field, `${value}`) ? REDACTED : value),
    nameOf(key, { name }, field) {
      if (namesAllParts(field)) return field;
      return key === 'value' && typeof name === 'string' ? name : key;
    },
  };

  constructor(environment: NodeEnvironment, { plan, words = [], publicNames = [], written = [] }: Declarations = {}) {
    this.#words = new Set(words);
    this.#historyShape = historyShape(plan?.workload.invariants);
    this.#publicNames = publicNames;
    this.#declared = new Set([...words, ...collectKeysAndStrings(plan)]);
    for (const [name, value] of Object.entries(environment)) this.#add(value, isSecretVariable(name));
    for (const secret of written) this.#addWritten(secret);
  }

  /** The secrets in the environment of a node's command are masked from now on. The node's names and folders are no secrets. */
  launched({ node, hosts = {}, dataFolder }: NodeLaunch, command?: LaunchCommand): void {
    for (const place of [node, dataFolder, ...Object.entries(hosts).flat()]) this.#places.add(place);
    for (const program of [command, ...Object.values(command?.sidecars ?? {})]) this.learn(program?.env ?? {});
  }

  /** What a cluster needs to keep the secrets out of its nodes' logs. `environment`: the variables that every node gets. */
  forNodes(environment: NodeEnvironment, masked?: MaskedLineListener): Required<NodeSecrets> {
    return {
      environment,
      filter: (text) => this.maskLog(text),
      openLogFilter: (node) => this.openLogFilter(node, masked),
      traceFilter: (line) => this.maskGivenInLine(line),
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
      } else for (const secret of isSecretName(name) ? [value] : findSecrets(value)) this.#addWritten(secret);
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
      if (this.#forms.some((form) => text.includes(form))) writeFileSync(join(folder, name), this.#maskGiven(text), 'latin1');
    }
  }

  /** `isCertain`: it is no mere setting. */
  #add(value: string, isCertain: boolean): void {
    this.#forms = withFormsOf(value, this.#forms);
    const isSetting = isEverydayWord(value) || (/^\d+$/.test(value) && value.length < RARE_DIGITS);
    if (isCertain || !isSetting) this.#strictForms = withFormsOf(value, this.#strictForms);
  }

  #addWritten(secret: string): void {
    if (!isCommonWord(secret)) this.#writtenForms = withFormsOf(secret, this.#writtenForms);
  }

  /** Whether the run was given no secret so far. */
  get isEmpty(): boolean {
    return this.#forms.length === 0;
  }

  mask(text: string): string {
    return this.#maskRecognized(this.#maskGiven(text));
  }

  /** For the traffic in a story. Nothing depends on it, so a doubt is decided for masking. */
  maskMessage(text: string): string {
    return maskCredentials(withoutForms(this.#maskGiven(text), this.#writtenForms), 'message');
  }

  /** Masks the parts of the value that are not ours. */
  maskValue<T>(value: T, shape: Shape = 'data'): T {
    return this.#maskRecognizedIn(this.#maskGivenIn(value, shape), shape);
  }

  /** A line of JSON stays valid JSON, and keeps its spelling if it has nothing to hide. */
  maskLine(line: string): string {
    const rest = this.maskGivenInLine(line);
    if (!this.#mayRecognize(rest)) return rest;
    const value = rest.startsWith('{') ? parseJson(rest) : undefined;
    // JSON that is nested too deeply for the stack is masked as text.
    const masked = value === undefined ? undefined : orUndefined(() => this.#maskRecognizedIn(value, lineShape));
    if (masked === undefined) return this.#maskRecognized(rest);
    return masked === value ? rest : JSON.stringify(masked);
  }

  /** For whole lines of a log. Their number stays the same. */
  maskLog(text: string): string {
    return maskLines(text, (line) => this.maskLine(line));
  }

  /** For all lines of one log, in their order. */
  openLogFilter(node: NodeId, masked?: MaskedLineListener): (line: string, number: number) => string {
    const masker = new LogMasker((line) => this.maskLine(line));
    return (line, number) => {
      const shown = masker.next(line);
      if (shown !== line) masked?.(node, number, line);
      return shown;
    };
  }

  /** For whatever quotes a history. Takes its events in their order. */
  maskEvent<T>(event: T): T {
    return this.#maskRecognizedIn(this.#maskGivenInEvent(event), this.#historyShape);
  }

  /** For the stored history. `isUnmasked`: the event still holds a recognized secret. */
  eventToStore<T>(event: T): { readonly stored: T; readonly isUnmasked: boolean } {
    const stored = this.#maskGivenInEvent(event);
    return { stored, isUnmasked: this.#maskRecognizedIn(stored, this.#historyShape) !== stored };
  }

  #maskGivenInEvent<T>(event: T): T {
    const hasEverydayWords = this.#forms.length > this.#strictForms.length;
    if (hasEverydayWords && isJsonObject(event) && event['type'] === 'invoke') this.#declareNamesIn(event['value']);
    return this.#maskGivenIn(event, this.#historyShape);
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

  /** For a line of a trace, which checkers read again. A line of JSON stays valid JSON. */
  maskGivenInLine(line: string): string {
    if (!this.#forms.some((form) => line.includes(form))) return line;
    // Parsing rounds numbers that are too long for JavaScript. The form would no longer match, and its first digits would be shown.
    const value = line.startsWith('{') ? parseJson(this.#maskLongNumbers(line)) : undefined;
    return value === undefined ? this.#maskGiven(line) : JSON.stringify(this.#maskGivenIn(value, lineShape));
  }

  #maskGiven(text: string): string {
    return withoutForms(text, this.#forms);
  }

  #maskGivenIn<T>(value: T, shape: Shape): T {
    return this.isEmpty ? value : (maskByShape(value as Json, shape, this.#givenMasker) as T);
  }

  #mayRecognize(text: string): boolean {
    return hasSignOfCredential(text) || this.#writtenForms.some((form) => text.includes(form));
  }

  #maskRecognized(text: string): string {
    if (!this.#mayRecognize(text)) return text;
    // Colour codes may stand between a name and its value.
    const plain = withoutColors(text);
    const known = withoutForms(plain, this.#writtenForms);
    const parts = (known.includes('\n') ? maskLines(known, (line) => line) : known).split(assertionParts);
    const masked = parts.map((part) => maskCredentials(part, 'log')).join('');
    return masked === plain ? text : masked;
  }

  /** Returns the value itself if it has nothing to hide. */
  #maskRecognizedIn<T>(value: T, shape: Shape): T {
    const text = JSON.stringify(value) ?? '';
    if (!this.#mayRecognize(text)) return value;
    const masked = maskByShape(value as Json, shape, this.#recognizedMasker) as T;
    return JSON.stringify(masked) === text ? value : masked;
  }

  #isSecretField(field: string, text: string): boolean {
    // A checker stores sentences under the names of its rules.
    const isSentence = this.#words.has(field) && text.includes(' ');
    return isSecretField(field, text) && text !== '' && text !== MASK && !isSentence && !(/^\d+$/.test(text) && isCounter(field, text));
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

/** A token may be a fencing token, whose numbers and parts are evidence. */
function namesAllParts(field: string): boolean {
  return isSecretName(field) && !/token/i.test(field);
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
