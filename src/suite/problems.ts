import { createRequire } from 'node:module';
import type { Document, Node, Pair, ParseOptions, SchemaOptions, ToJSOptions } from 'yaml';
import { badInput, type FaultlineError, formatLocation, messageOf, type SourceLocation } from '../core/index.ts';

/** How many further problems an error lists after the first. */
const OTHERS_MAX = 9;
/** How many characters of a wrong value a message shows. */
const SHOWN_CHARS = 80;
export const SUITE_DEPTH_MAX = 200;
const MAP_KEYS_MAX = 10_000;

export type Path = readonly (string | number)[];

/** One mistake and its place: the key at `path`, or its value. */
export interface Problem {
  /** Without the prefix `suite-` or `plan-`. */
  readonly code: string;
  /** The expected and the actual value; without the path. */
  readonly message: string;
  readonly path: Path;
  readonly at?: 'key';
}

export function badValue(path: Path, message: string): Problem {
  return { code: 'bad-value', path, message };
}

/**
 * A mistake in a fault that only code with access to the system can find. `fault` is the zero-based index of the step, or of the name to
 * draw from; `path` is relative to the step, with the field names of a plan.
 */
export interface FaultProblem extends Problem {
  readonly fault: number;
}

/** A problem with its place in the file. */
export interface PlacedProblem {
  readonly code: string;
  readonly message: string;
  readonly place: SourceLocation;
}

/** The first problem of the file as an error; its message also lists the others. */
export function combineProblems(problems: readonly PlacedProblem[]): FaultlineError | undefined {
  const ordered = inOrder(problems);
  const [first, ...others] = ordered;
  if (first === undefined) return undefined;
  const listed = others.slice(0, OTHERS_MAX).map(({ place, message }) => `\n  ${formatLocation(place)}: ${message}`);
  const rest = others.length > OTHERS_MAX ? `\n  and ${others.length - OTHERS_MAX} more` : '';
  return badInput(first.code, `${first.message}${listed.join('')}${rest}`, first.place);
}

/** Throws `combineProblems` these problems, if there are any. */
export function throwProblems(problems: readonly PlacedProblem[]): void {
  const error = combineProblems(problems);
  if (error !== undefined) throw error;
}

/** Adds the place in the file to each problem, and the path to its message. */
export function placeProblems(
  problems: readonly Problem[],
  kind: 'suite' | 'plan' | 'system' | 'compose' | 'attach',
  placeOf: (path: Path, at?: 'key') => SourceLocation,
): PlacedProblem[] {
  return problems.map(({ code, message, path, at }) => ({
    code: `${kind}-${code}`,
    message: `${pathPrefix(at === 'key' ? path.slice(0, -1) : path)}${message}`,
    place: placeOf(path, at),
  }));
}

/** The value as JSON, shortened to fit a line. */
export function show(value: unknown): string {
  if (value === undefined) return 'nothing';
  const text = JSON.stringify(value) ?? String(value);
  return text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}...` : text;
}

/** `a.b[2]: `, or an empty text for the root. */
function pathPrefix(path: Path): string {
  if (path.length === 0) return '';
  return `${path.map((step, i) => (typeof step === 'number' ? `[${step}]` : i === 0 ? step : `.${step}`)).join('')}: `;
}

/**
 * Sorts problems by place and removes duplicates: a mistake in `defaults` or in a matrix is found again for every entry that uses it.
 * Missing keys come last, so that a misspelt key is reported before the right one that is missing because of it.
 */
function inOrder(problems: readonly PlacedProblem[]): PlacedProblem[] {
  const seen = new Set<string>();
  return problems
    .filter(({ place, message }) => {
      const key = `${formatLocation(place)} ${message}`;
      return !seen.has(key) && seen.add(key);
    })
    .sort(
      (a, b) =>
        Number(isMissing(a)) - Number(isMissing(b)) ||
        (a.place.line ?? 0) - (b.place.line ?? 0) ||
        (a.place.column ?? 0) - (b.place.column ?? 0),
    );
}

function isMissing({ code }: PlacedProblem): boolean {
  return code.endsWith('missing-key');
}

/** A YAML (or JSON) file as plain data, with the place of every part. */
export interface SourceDocument {
  readonly value: unknown;
  /** Syntax errors. `value` is valid only if there are none. */
  readonly problems: readonly PlacedProblem[];
  /** The place of the value at this path, or of its key; if it does not exist, the place of the nearest parent that does. */
  placeOf(path: Path, at?: 'key'): SourceLocation;
  /** The tag of the value at this path of maps, like `!reset`. */
  tagOf(path: Path): string | undefined;
}

/** For files whose format another program defines: options of the YAML library, and a step that may change nodes or add errors. */
export type YamlDialect = ParseOptions & SchemaOptions & ToJSOptions & { readonly adjust?: (document: Document, text: string) => void };

export function readDocument(text: string, file: string, dialect: YamlDialect = {}): SourceDocument {
  const excess = findExcess(text, file);
  if (excess !== undefined) return { value: undefined, problems: [excess], placeOf: () => ({ file }), tagOf: () => undefined };
  const { isNode, LineCounter, parseDocument } = loadYaml();
  const lines = new LineCounter();
  const document = parseDocument(text, { ...dialect, lineCounter: lines, prettyErrors: false });
  dialect.adjust?.(document, text);
  const place = (offset: number): SourceLocation => {
    const { line, col } = lines.linePos(offset);
    return { file, line, column: col };
  };
  const problems = [...document.errors, ...document.warnings].map(({ message, pos }) => ({
    code: 'suite-syntax',
    message: `expected YAML, got: ${message}`,
    place: place(pos[0]),
  }));
  const plain = problems.length > 0 ? { value: undefined } : toPlain(document, dialect);
  if ('error' in plain) problems.push({ code: 'suite-syntax', message: `expected YAML, got: ${plain.error}`, place: place(0) });
  return {
    value: 'value' in plain ? plain.value : undefined,
    problems,
    placeOf: (path, at) => place(findSourceOffset(document, path, at)),
    tagOf(path) {
      const node = path.reduce<unknown>((map, key) => findYamlPair(document, map, key)?.value, document.contents);
      return isNode(node) ? node.tag : undefined;
    },
  };
}

type Yaml = typeof import('yaml');

let yaml: Yaml | undefined;

/** Loads the library for the first document, because it has many files and commands like `check` read no YAML. */
export function loadYaml(): Yaml {
  yaml ??= createRequire(import.meta.url)('yaml') as Yaml;
  return yaml;
}

/** The YAML library recurses into nested values and compares each key with all others of its map, so both are bounded beforehand. */
function findExcess(text: string, file: string): PlacedProblem | undefined {
  const { Lexer, Parser } = loadYaml();
  const parser = new Parser();
  const problem = (code: string, limit: string): PlacedProblem => {
    const lines = text.slice(0, parser.offset).split('\n');
    return { code, message: `expected at most ${limit}, got more`, place: { file, line: lines.length, column: lines.at(-1)?.length || 1 } };
  };
  for (const lexeme of new Lexer().lex(text)) {
    Array.from(parser.next(lexeme));
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > SUITE_DEPTH_MAX + 2) return problem('suite-too-deep', `${SUITE_DEPTH_MAX} levels of nesting`);
    const open = parser.stack.at(-1);
    const isOpenMap = open?.type === 'block-map' || (open?.type === 'flow-collection' && open.start.source === '{');
    if (isOpenMap && open.items[MAP_KEYS_MAX]?.key !== undefined) return problem('suite-too-large', `${MAP_KEYS_MAX} keys in a map`);
  }
  return undefined;
}

/** Only this conversion finds unresolved aliases, and aliases that would grow without bound. */
function toPlain(document: Document, options: ToJSOptions): { value: unknown } | { error: string } {
  try {
    return { value: document.toJS(options) };
  } catch (error) {
    return { error: messageOf(error) };
  }
}

function findSourceOffset(document: Document, path: Path, at: 'key' | undefined): number {
  const { isAlias, isMap, isNode, isSeq } = loadYaml();
  let node = document.contents as Node | null;
  let offset = node?.range?.[0] ?? 0;
  for (const [i, step] of path.entries()) {
    if (node !== null && isAlias(node)) node = node.resolve(document) ?? null;
    const found = isMap(node)
      ? findYamlPair(document, node, step)
      : isSeq(node)
        ? { key: undefined, value: node.items[Number(step)] }
        : undefined;
    if (found === undefined) return offset;
    const keyOffset = isNode(found.key) ? found.key.range?.[0] : undefined;
    node = isNode(found.value) ? found.value : null;
    const wantsKey = node === null || (at === 'key' && i === path.length - 1);
    offset = (wantsKey ? keyOffset : undefined) ?? node?.range?.[0] ?? offset;
  }
  return offset;
}

/** The pair of this key in a map, or else in the first map merged into it with `<<` that has the key. `seen` ends circular merges. */
function findYamlPair(document: Document, source: unknown, name: string | number, seen = new Set<unknown>()): Pair | undefined {
  const { isAlias, isMap, isScalar, isSeq } = loadYaml();
  const node = isAlias(source) ? source.resolve(document) : source;
  if (seen.has(node)) return undefined;
  seen.add(node);
  if (isSeq(node)) return node.items.map((item) => findYamlPair(document, item, name, seen)).find((pair) => pair !== undefined);
  if (!isMap(node)) return undefined;
  const own = (wanted: string): Pair | undefined => node.items.find(({ key }) => isScalar(key) && String(key.value) === wanted);
  return own(String(name)) ?? findYamlPair(document, own('<<')?.value, name, seen);
}

/** Prints a warning about a user's input. The processes that this one starts read that again, so a variable tells them what is printed. */
export function warnOnce(warning: string): void {
  const printed = process.env['FAULTLINE_WARNED'] ?? '';
  if (printed.includes(warning)) return;
  process.env['FAULTLINE_WARNED'] = `${printed}${warning}\n`;
  process.stderr.write(`faultline: ${warning}\n`);
}
