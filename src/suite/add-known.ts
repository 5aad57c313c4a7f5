/**
 * Adds entries to the list `known` at the top of a YAML or JSON text. The text is never printed anew: characters are only inserted, at
 * places that the parser names, so comments and layout stay. The one exception is a `null` in place of the list, which is removed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Document, Pair, ParsedNode, YAMLMap, YAMLSeq } from 'yaml';
import { badInput, formatKnownEntry, formatKnownEntryAsJson, isJsonObject, type KnownFinding, orUndefined } from '../core/index.ts';
import { parseKnownList } from './known-findings.ts';
import { loadYaml, readDocument } from './problems.ts';

/** Replaces the characters from `at` to `to`. */
interface Edit {
  readonly at: number;
  readonly to?: number;
  readonly text: string;
}

type ParsedPair = Pair<ParsedNode, ParsedNode | null>;
type FlowCollection = YAMLMap.Parsed | YAMLSeq.Parsed;

const INDENT = '  ';

/** Throws bad input if the text is no map with a valid list, or if the result would mean anything but the old value with these entries. */
export function addKnownEntries(text: string, entries: readonly KnownFinding[], file: string): string {
  // Like the reader of suites, take a carriage return alone for the end of a line. All offsets stay the same.
  const source = withLineFeeds(text);
  parseKnownList(source, file);
  if (entries.length === 0) return text;
  const isJson = source.trim() === '' ? /\.json$/i.test(file) : orUndefined(() => JSON.parse(source)) !== undefined;
  const items = entries.map(isJson ? formatKnownEntryAsJson : formatKnownEntry);
  const edits = findEdits(source, items, isJson);
  const [lineEnd = '\n'] = /\r\n|\r|\n/.exec(text) ?? [];
  const edited = edits.reduceRight(
    (result, { at, to = at, text: inserted }) => result.slice(0, at) + inserted.replaceAll('\n', lineEnd) + result.slice(to),
    text,
  );
  if (isDeepStrictEqual(readDocument(withLineFeeds(edited), file).value, valueWith(source, entries, file))) return edited;
  const lines = items.map((item) => `\n  - ${item}`).join('');
  const message = `expected to add entries to \`known\`, but that would change other values of this file. It is unchanged; add them yourself:${lines}`;
  throw badInput('known-not-editable', message, { file });
}

function withLineFeeds(text: string): string {
  return text.replace(/\r(?!\n)/g, '\n');
}

/** An alias of the list is the same array, so it gets the entries too. */
function valueWith(source: string, entries: readonly KnownFinding[], file: string): unknown {
  const value = readDocument(source, file).value ?? {};
  if (!isJsonObject(value)) return undefined;
  const { known } = value;
  if (!Array.isArray(known)) return { ...value, known: entries };
  known.push(...entries);
  return value;
}

/** In the order of the text. */
function findEdits(source: string, items: readonly string[], isJson: boolean): Edit[] {
  const { isAlias, isMap, isScalar, isSeq, parseDocument } = loadYaml();
  const document: Document.Parsed = parseDocument(source);
  const root = document.contents;
  if (!isMap(root)) {
    const lines = isJson ? ['{', ...indented(flowList('"known"', items)), '}'] : blockList(items, '', INDENT);
    return [insertLines(source, endOfDocument(source), lines)];
  }
  const pair = root.items.find(({ key }) => isScalar(key) && key.value === 'known');
  if (pair === undefined) return root.flow === true ? addFlowKey(source, root, items, isJson) : [addBlockKey(source, root, items)];
  const list = isAlias(pair.value) ? (pair.value.resolve(document) as ParsedNode | undefined) : pair.value;
  if (!isSeq(list)) return root.flow === true ? [replaceFlowNull(pair, items)] : replaceBlockNull(source, root, pair, items);
  if (list.flow === true) return appendToFlow(source, list, items);
  const dash = `${indentAt(source, list.range[0])}- `;
  const lines = items.map((item) => dash + item);
  return [insertLines(source, nextLineStart(source, endOfValue(list) - 1), lines)];
}

function addBlockKey(source: string, root: YAMLMap.Parsed, items: readonly string[]): Edit {
  return insertLines(source, endOfDocument(source), blockList(items, indentAt(source, root.range[0]), stepOf(source, root)));
}

function addFlowKey(source: string, root: YAMLMap.Parsed, items: readonly string[], isJson: boolean): Edit[] {
  const key = isJson ? '"known"' : 'known';
  const hasLines = isFirstInLine(source, root.range[1] - 1);
  return appendToFlow(source, root, [hasLines ? flowList(key, items).join('\n') : `${key}: [${items.join(', ')}]`]);
}

function replaceFlowNull({ key, value }: ParsedPair, items: readonly string[]): Edit {
  const list = `[${items.join(', ')}]`;
  if (value === null) return { at: key.range[1], text: `: ${list}` };
  const [at, to] = value.range;
  return { at, to, text: at === to ? ` ${list}` : list };
}

function replaceBlockNull(source: string, root: YAMLMap.Parsed, { key, value }: ParsedPair, items: readonly string[]): Edit[] {
  const [at, to] = value?.range ?? [key.range[1], key.range[1]];
  const [, ...lines] = blockList(items, indentAt(source, key.range[0]), stepOf(source, root));
  return [{ at, to, text: '' }, insertLines(source, nextLineStart(source, at === to ? key.range[1] : to), lines)];
}

/** An item may have several lines. */
function appendToFlow(source: string, collection: FlowCollection, items: readonly string[]): Edit[] {
  const openAt = collection.range[0];
  const closeAt = collection.range[1] - 1;
  const last = collection.items.at(-1);
  const outer = indentAt(source, openAt);
  if (!isFirstInLine(source, closeAt)) {
    if (last !== undefined) return [{ at: endOfValue(last), text: `, ${items.join(', ')}` }];
    if (!source.trim().includes('\n') && source.trimStart().startsWith('{')) return [{ at: closeAt, text: items.join(', ') }];
    return [{ at: closeAt, text: `\n${indented(withCommas(items), outer + INDENT).join('\n')}\n${outer}` }];
  }
  const lastAt = last === undefined ? undefined : ('key' in last ? last.key : last).range[0];
  const indent = lastAt !== undefined && isFirstInLine(source, lastAt) ? indentAt(source, lastAt) : outer + INDENT;
  const lastEnd = last === undefined ? closeAt : endOfValue(last);
  const hasComma = source.slice(lastEnd, closeAt).replace(/#.*/g, '').includes(',');
  const lines = indented(hasComma ? items.map((item) => `${item},`) : withCommas(items), indent);
  const added = insertLines(source, lineStart(source, closeAt), lines);
  return last === undefined || hasComma ? [added] : [{ at: lastEnd, text: ',' }, added];
}

/** The end of the last scalar or bracket. The range of a block collection may go on over comments that belong to the next key. */
function endOfValue(node: ParsedNode | ParsedPair): number {
  if ('key' in node) return endOfValue(node.value ?? node.key);
  const last = 'items' in node && node.flow !== true ? node.items.at(-1) : undefined;
  return last === undefined ? node.range[1] : endOfValue(last);
}

/** By how much the file indents a list or a map below a key. */
function stepOf(source: string, root: YAMLMap.Parsed): string {
  const { isCollection, isSeq } = loadYaml();
  const blocks = root.items.flatMap(({ value }) => (isCollection(value) && value.flow !== true ? [value] : []));
  const model = blocks.find(isSeq) ?? blocks[0];
  return model === undefined ? INDENT : indentAt(source, model.range[0]).slice(indentAt(source, root.range[0]).length);
}

function blockList(items: readonly string[], indent: string, step: string): string[] {
  return [`${indent}known:`, ...items.map((item) => `${indent}${step}- ${item}`)];
}

function flowList(key: string, items: readonly string[]): string[] {
  return [`${key}: [`, ...indented(withCommas(items)), ']'];
}

function withCommas(items: readonly string[]): string[] {
  return items.map((item, i) => (i < items.length - 1 ? `${item},` : item));
}

function indented(texts: readonly string[], indent: string = INDENT): string[] {
  return texts.flatMap((text) => text.split('\n')).map((line) => indent + line);
}

/** `at` is the start of a line, or the end of the text. A text without a final line end gets none. */
function insertLines(source: string, at: number, lines: readonly string[]): Edit {
  const isLineStart = at === 0 || source[at - 1] === '\n';
  return { at, text: isLineStart ? `${lines.join('\n')}\n` : `\n${lines.join('\n')}` };
}

/** Before the marker `...`, if the text has one. */
function endOfDocument(source: string): number {
  return /(?<=^|\n)\.\.\.(?=\s|$)/.exec(source)?.index ?? source.length;
}

function lineStart(source: string, offset: number): number {
  return source.slice(0, offset).lastIndexOf('\n') + 1;
}

function nextLineStart(source: string, offset: number): number {
  return source.indexOf('\n', offset) + 1 || source.length;
}

function indentAt(source: string, offset: number): string {
  return /^[ \t]*/.exec(source.slice(lineStart(source, offset)))?.[0] ?? '';
}

function isFirstInLine(source: string, offset: number): boolean {
  return source.slice(lineStart(source, offset), offset).trim() === '';
}
