/** Finds the secrets that a system's description, or a file that it names, spells out. Its syntax is never among them. */
import { createRequire } from 'node:module';
import type { Scalar } from 'yaml';
import { isYamlPath } from '../core/index.ts';
import { findCredentials, generatedParts, type Span, secretsInValue } from './credentials.ts';
import { isSecretName, looksGenerated, secretsInVariable } from './names.ts';

export interface DescriptionFile {
  readonly path: string;
  readonly text: string;
  readonly isCode: boolean;
}

export function secretsInDescription(file: DescriptionFile): string[] {
  return findInDescription(file).map(({ from, to }) => file.text.slice(from, to));
}

export function findInDescription({ path, text, isCode }: DescriptionFile): Span[] {
  if (isCode) return [...findCredentials(text, 'code'), ...findInVariablesOfCode(text)];
  if (isYamlPath(path)) return findInYaml(text);
  const variables = [...text.matchAll(/^((?:export )?([A-Z][A-Z\d_]*)=["']?)([^\s"']+)/gm)];
  return [
    ...findCredentials(text, 'settings'),
    ...variables.flatMap(({ index, 1: before = '', 2: name = '', 3: value = '' }) => findInVariable(name, value, index + before.length)),
  ];
}

/**
 * What a run would mask of a variable without a telling name. A value of plain words stays: it is more likely a setting that the bug needs.
 * Of a URL or a template, only the tokens go.
 */
function findInVariable(name: string, value: string, from: number): Span[] {
  if (!looksGenerated(value) || /^\.{0,2}\//.test(value) || value.includes('@sha256:')) return [];
  if (!secretsInVariable(name, value, () => false).includes(value)) return [];
  return /:\/\/|[\s{@]/.test(value) ? generatedParts(value, from) : [{ from, to: from + value.length }];
}

const literal = String.raw`(["'\x60])((?:(?!\3)[^\\\n]|\\.)+)\3`;
const namedLiteral = new RegExp(String.raw`(["']?([A-Za-z_$][\w$]{0,127})["']?\s*[:=]\s*(?:[\w.]+\s*(?:\?\?|\|\|)\s*)?)${literal}`, 'g');

/** A bundle loads no module, so a variable is a name in capitals, or one that occurs in the value of an `env`. */
function findInVariablesOfCode(text: string): Span[] {
  const namesIn = (pattern: RegExp): Set<string> =>
    new Set(
      text
        .match(pattern)
        ?.join(' ')
        .match(/[\w$]+/g),
    );
  const ofEnv = namesIn(/(?<=\benv["']?\s*[:=]\s*\{)(?:[^{}]|\{[^{}]*\})*/g);
  const publicNames = namesIn(/(?<=\bpublicEnv["']?\s*:\s*\[)[^\]]*/g);
  return [...text.matchAll(namedLiteral)].flatMap(({ index, 1: before = '', 2: name = '', 4: value = '' }) => {
    const isVariable = /^[A-Z][A-Z\d_]+$/.test(name) || ofEnv.has(name);
    return isVariable && !publicNames.has(name) ? findInVariable(name, value, index + before.length + 1) : [];
  });
}

interface YamlScalar extends Span {
  /** A key, or the source of a capture. */
  readonly isSyntax: boolean;
  /** The keys above it, the nearest first. */
  readonly keys: readonly string[];
}

/** Comments are searched like any text. */
function findInYaml(text: string): Span[] {
  const scalars = scalarsOf(text);
  const limit = (at: number): number | undefined => {
    const scalar = scalars.find(({ from, to }) => from <= at && at < to);
    if (scalar === undefined) return text.length;
    // In a statement, a value without quotes is an expression.
    const isExpression = scalar.keys[0] === 'sql' && /= +[^'"]$/.test(text.slice(scalar.from, at + 1));
    return scalar.isSyntax || isExpression ? undefined : scalar.to;
  };
  const ofValues = scalars.flatMap((scalar) => {
    const [name = '', parent] = scalar.keys;
    if (scalar.isSyntax) return [];
    if (isSecretName(name)) return secretsInValue({ text, kind: 'settings', limit }, scalar, 'secret', name);
    if (parent !== 'env' && parent !== 'environment') return [];
    const quoteCount = /["']/.test(text.charAt(scalar.from)) ? 1 : 0;
    return findInVariable(name, text.slice(scalar.from + quoteCount, scalar.to - quoteCount), scalar.from + quoteCount);
  });
  return [...findCredentials(text, 'settings', limit), ...ofValues];
}

function scalarsOf(text: string): YamlScalar[] {
  // Loading the parser is slow, and most commands need none.
  const { isPair, parseDocument, visit } = createRequire(import.meta.url)('yaml') as typeof import('yaml');
  const scalars: YamlScalar[] = [];
  visit(parseDocument(text), {
    Scalar(place, node, path) {
      const keys = path.flatMap((each) => (isPair(each) ? [String(each.key)] : [])).reverse();
      scalars.push({ ...scalarContentSpan(node, text), keys, isSyntax: place === 'key' || keys[1] === 'capture' });
    },
  });
  return scalars;
}

/** With its quotes, but without the first line of a block. */
function scalarContentSpan({ range, type }: Scalar, text: string): Span {
  const [from = 0, to = 0] = range ?? [];
  const written = text.slice(from, to);
  const isBlock = type === 'BLOCK_LITERAL' || type === 'BLOCK_FOLDED';
  const [header = ''] = isBlock ? (/^.*\s*/.exec(written) ?? []) : [];
  return { from: from + header.length, to: from + written.trimEnd().length };
}
