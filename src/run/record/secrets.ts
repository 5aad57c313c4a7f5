import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unescape as percentDecoded } from 'node:querystring';
import type { NodeSecrets } from '../../cluster/local/index.ts';
import {
  badInput,
  isJsonObject,
  type Json,
  type LaunchCommand,
  type NodeLaunch,
  type Plan,
  parseJson,
  worldNamed,
} from '../../core/index.ts';

export const MASK = '***';
const HIDDEN_MAX = 200;

/** A value with this many digits rarely occurs in a number by chance. */
const RARE_DIGITS = 8;

/** A JavaScript number holds this many digits exactly. */
const EXACT_DIGITS = 15;

/** Fields with the harness's own numbers and times of events. */
const clocks = /^(?:index|time|process|seq|boot|at|wallMs|\w+(?:Ms|Ns))$/;

/** Our own fields that contain a value of the system. */
const valueFields: ReadonlySet<string> = new Set(['value', 'seen', 'input', 'output', 'key', 'error']);

/**
 * Masks the values of `--env` and the secrets in the `env` of launch commands, which must not appear in anything that is stored or shown. The harness never writes them. What comes from
 * nodes (logs, traces, answers, last words) is searched for the forms of `secretForms` before it is written. This prevents accidents, not
 * intent: a node can print a value backwards, or break it over two lines.
 */
export class Secrets {
  #forms: readonly string[] = [];
  readonly #reservedWords: ReadonlySet<string>;
  /** The names, addresses and folders of the nodes. */
  readonly #places = new Set<string>();
  readonly #publicNames: readonly string[];
  readonly #hidden = new Set<string>();

  /** `reservedWords`: a string or field name in JSON that equals one of these words is not masked. `publicNames`: see `publicEnv`. */
  constructor(environment: NodeEnvironment, reservedWords: ReadonlySet<string> = new Set(), publicNames: readonly string[] = []) {
    this.#publicNames = publicNames;
    this.#reservedWords = reservedWords;
    this.#add(Object.values(environment));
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
    const isPlain = (value: string): boolean => this.#reservedWords.has(value) || isMadeOf(value, this.#places);
    const variables = Object.entries(environment).filter(([name]) => !this.#publicNames.includes(name));
    this.#add(variables.flatMap(([name, value]) => secretsInVariable(name, String(value ?? ''), isPlain)));
  }

  /** Adds a secret that a client has got from a node. A service may give out new ones all the time, so only the first are kept. */
  hide(secret: string): void {
    if (this.#hidden.has(secret) || this.#hidden.size >= HIDDEN_MAX) return;
    this.#hidden.add(secret);
    this.#add([secret]);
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

  #add(values: readonly string[]): void {
    const forms = [...this.#forms, ...values.flatMap(secretsOf).flatMap(secretForms)];
    // Longer forms first, since a longer one may contain a shorter one.
    this.#forms = [...new Set(forms)].sort((a, b) => b.length - a.length);
  }

  get isEmpty(): boolean {
    return this.#forms.length === 0;
  }

  mask(text: string): string {
    return this.#forms.reduce((masked, form) => masked.replaceAll(form, MASK), text);
  }

  /** Masks strings, and numbers outside the fields that the harness itself counts in. */
  maskValue<T>(value: T): T {
    return this.isEmpty ? value : (this.#maskJson(value as Json) as T);
  }

  /** A line of JSON stays valid JSON. */
  maskLine(line: string): string {
    if (!this.#forms.some((form) => line.includes(form))) return line;
    // Parsing rounds numbers that are too long for JavaScript. The form would no longer match, and its first digits would be shown.
    const value = line.startsWith('{') ? parseJson(this.#maskLongNumbers(line)) : undefined;
    return value === undefined ? this.mask(line) : JSON.stringify(this.#maskJson(value));
  }

  #maskText(text: string): string {
    return this.#reservedWords.has(text) ? text : this.mask(text);
  }

  #maskLongNumbers(line: string): string {
    const long = this.#forms.filter((form) => form.length > EXACT_DIGITS);
    if (long.length === 0) return line;
    // Strings are matched too, so that digits within them are not taken for a number.
    return line.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) =>
      token.startsWith('"') || !long.some((form) => token.includes(form)) ? token : JSON.stringify(MASK),
    );
  }

  /** `field`: the name of the field that contains the value, directly or in a list. */
  #maskJson(value: Json, field = ''): Json {
    if (typeof value === 'string') return this.#maskText(value);
    if (typeof value === 'number') return this.#hides(value, field) ? MASK : value;
    if (Array.isArray(value)) return value.map((item: Json) => this.#maskJson(item, field));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [this.#maskText(name), this.#maskJson(item, name)]));
  }

  /**
   * Whether to mask a number. Times and indexes of events are never masked: a history cannot be read without them. A few digits occur in
   * many numbers, which would all look equal if masked, so a short form must match the whole number.
   */
  #hides(value: number, field: string): boolean {
    if (clocks.test(field)) return false;
    const digits = String(value);
    if (!valueFields.has(field) && this.#reservedWords.has(field))
      return this.#forms.some((form) => form.length >= RARE_DIGITS && digits.includes(form));
    return this.#forms.some((form) => (form.length >= RARE_DIGITS ? digits.includes(form) : digits === form || digits === `-${form}`));
  }
}

const secretName = /(?:pass(?:word|wd|phrase)?|pw|_pwd|secret|token|key|cred(?:ential)?s?|auth|cookie|pin)$/i;
/** The password of a URL, or of a connection string or option like `password=...`. */
const embeddedSecret = /:\/\/[^\s:/@]*:([^\s/]+)@|(?:pass(?:word)?|pwd|secret|token)"?\s*[=:]\s*(?:"([^"]+)"|'([^']+)'|([^\s;&,]+))/gi;
/** Options, numbers and local addresses. */
const plainSetting = /^-{1,2}\w|^[\d.,: -]+$|127\.0\.0\.1|localhost/;

/**
 * A module's variables also hold paths, ports and switches, and masking those would hide why a node failed. So a value counts as a secret if
 * its name says so, or if it is long and not recognisable as such a setting.
 */
function secretsInVariable(name: string, value: string, isPlain: (value: string) => boolean): string[] {
  const embedded = [...value.matchAll(embeddedSecret)]
    .map((match) => match.slice(1).join(''))
    .flatMap((text) => [text, percentDecoded(text)]);
  const [topFolder] = /^\.{0,2}\/[^/:]+/.exec(value) ?? [];
  const isPath = topFolder !== undefined && existsSync(topFolder);
  if (isPath || /^(?:true|false|none)$/i.test(value)) return embedded;
  const isSecret = secretName.test(name) || (value.length >= PART_CHARS_MIN && !isPlain(value) && !plainSetting.test(value));
  return isSecret ? [value, ...embedded] : embedded;
}

/** A word in lower case, in capitals or capitalized, or a number like a port. Random tokens are longer, or mix these. */
const plainPart = /^(?:[A-Z]?[a-z]{0,14}|[A-Z]{1,14}|\d{1,5})$/;

/** Whether the value consists of some of these names, addresses and folders, and otherwise only of words and ports: `rabbit@n1`. */
function isMadeOf(value: string, places: ReadonlySet<string>): boolean {
  const escaped = [...places].sort((a, b) => b.length - a.length).map((place) => place.replace(/\W/g, '\\$&'));
  const rest =
    escaped.length === 0 ? value : value.replace(new RegExp(`(?<![A-Za-z\\d])(?:${escaped.join('|')})(?![A-Za-z\\d])`, 'g'), ' ');
  return rest !== value && rest.split(/[^A-Za-z\d]+/).every((part) => plainPart.test(part));
}

/** Shorter parts of base64 occur in ordinary words and hashes. */
const ALIGNED_CHARS_MIN = 8;

/** Shorter values are not masked: they occur in too many numbers and words. */
export const MASKED_CHARS_MIN = 4;

/** The parts of a variable's value to hide: the whole value, and each of its lines. */
function secretsOf(value: string): string[] {
  return [...new Set([value, ...value.split(/\r?\n/)])].filter(({ length }) => length >= MASKED_CHARS_MIN);
}

/**
 * The forms in which a value may appear by accident: unchanged; escaped as in JSON (also with the additional escapes of Go, PHP and
 * Python); percent-encoded in part or whole, also as in HTML forms; in hexadecimal digits; and in base64, alone or anywhere in a longer
 * text (`user:TOKEN`).
 */
function secretForms(value: string): string[] {
  const bytes = Buffer.from(value);
  const hex = bytes.toString('hex');
  return [value, ...jsonForms(value), ...urlForms(value), hex, hex.toUpperCase(), ...base64Forms(bytes)];
}

function jsonForms(value: string): string[] {
  const plain = JSON.stringify(value).slice(1, -1);
  const escaped = (characters: RegExp): string => plain.replace(characters, unicodeEscape);
  // In this order: plain JSON, PHP, Go, Python.
  return [plain, plain.replaceAll('/', '\\/'), escaped(/[<>&]/g), escaped(/[\u0080-\uffff]/g)];
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

function urlForms(given: string): string[] {
  // Half of a surrogate pair cannot be percent-encoded, so it is replaced first.
  const value = Buffer.from(given).toString();
  const component = encodeURIComponent(value);
  const strict = component.replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
  const form = strict.replaceAll('%20', '+');
  const upper = [encodeURI(value), component, strict, form];
  return [...upper, ...upper.map((text) => text.replace(/%[0-9A-F]{2}/g, (code) => code.toLowerCase()))];
}

function base64Forms(bytes: Buffer): string[] {
  const whole = [bytes.toString('base64'), bytes.toString('base64').replace(/=+$/, '')];
  const aligned = [0, 1, 2].map((before) => alignedBase64(bytes, before)).filter(({ length }) => length >= ALIGNED_CHARS_MIN);
  return [...whole, ...aligned].flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')]);
}

/** The base64 characters that depend on these bytes only, in any text with `before` bytes (modulo 3) in front of them. */
function alignedBase64(bytes: Buffer, before: number): string {
  const text = Buffer.concat([Buffer.alloc(before), bytes]).toString('base64');
  return text.slice(Math.ceil((before * 8) / 6), Math.floor(((before + bytes.length) * 8) / 6));
}

/** Variables of `--env`, by name. */
export type NodeEnvironment = Readonly<Record<string, string>>;

/** A variable name that a shell accepts. */
export const environmentNamePattern: RegExp = /^[A-Za-z_][A-Za-z0-9_]{0,127}$/;

/** Requires a value for each variable of the plan. A plan stores only the names, so the values must be given again to repeat a run. */
export function requireEnvironment({ system, world, name }: Plan, environment: NodeEnvironment): void {
  const wanted = system.env ?? [];
  if (!worldNamed(world).realProcesses && wanted.length > 0)
    throw badInput('env-simulated', `--env ${wanted.join(', ')}: a simulated node is no process, and has no environment`);
  const exposed = variableIn({ args: system.args, config: system.config }, environment);
  if (exposed !== undefined)
    throw badInput(
      'secret-in-plan',
      `the value of --env ${exposed} is also an argument or a setting of the nodes (--node-arg, \`args\`, \`config\`), which are stored in the plan. Let the node read the variable instead`,
    );
  const missing = wanted.filter((variable) => !Object.hasOwn(environment, variable));
  if (missing.length === 0) return;
  const again = missing.map((variable) => `--env ${variable}=VALUE`).join(' ');
  throw badInput(
    'env-missing',
    `the nodes of ${name} had ${missing.join(', ')} in their environment, and a plan does not hold the values: give ${again} (or --env NAME, for the value that your own environment has)`,
  );
}

/** A shorter value may be part of another word, so it must match a whole word. */
const PART_CHARS_MIN = 8;

/** The variable whose value occurs in `stored`, if there is one. */
function variableIn(stored: unknown, environment: NodeEnvironment): string | undefined {
  const texts = textsOf(stored);
  const found = Object.entries(environment).find(([, value]) =>
    secretsOf(value).some((secret) => texts.some((text) => holds(text, secret))),
  );
  return found?.[0];
}

function holds(text: string, secret: string): boolean {
  const isWordBefore = (at: number): boolean => /[\p{L}\p{N}]/u.test(text.charAt(at));
  for (let at = text.indexOf(secret); at >= 0; at = text.indexOf(secret, at + 1))
    if (secret.length >= PART_CHARS_MIN || !(isWordBefore(at - 1) || isWordBefore(at + secret.length))) return true;
  return false;
}

function textsOf(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsOf) : [];
}
