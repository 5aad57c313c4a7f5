/**
 * JSONPath (RFC 9535), as `capture`, `expect` and `select` use it. json-p3 parses and evaluates paths. Its version 2.3.1 departs from the
 * RFC in a few places that would change verdicts; each is corrected here, and has a test.
 */
import { type FilterFunction, FunctionExpressionType, JSONPathEnvironment, JSONPathQuery, type JSONValue, jsonpath } from 'json-p3';
import { type Json, messageOf } from '../core/index.ts';
import type { CallValues } from '../system/index.ts';
import { fill, namesIn } from './templates.ts';

export type Expression = jsonpath.expressions.FilterExpression;

const { FilterQuery, FunctionExtension, InfixExpression, PrefixExpression, RootQuery } = jsonpath.expressions;
/** How deep `..` descends into an answer. */
const DEPTH_MAX = 1000;
const quoted = /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"/;
const dottedName = /\.\.?[\p{L}_](?:[\p{L}\w]|\{[\w.-]+\})*/u;
const templatePart = new RegExp(`${quoted.source}|${dottedName.source}|\\{+[\\w.-]+\\}+`, 'gu');
const leadingZero = new RegExp(`${quoted.source}|(?<![\\w.+\\u0080-\\uffff-])(0(?=[.e])(?:\\.\\d+)?(?:e[+-]?\\d+)?)`, 'gi');
const environment = createEnvironment();

/** Undefined if it is a path. */
export function whyNoPath(path: string): string | undefined {
  try {
    compile(path, null);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * The value at a path like `$.order.id`, or the list of matches of a path like `$.orders[*].id`. Undefined if there is no such value, or no
 * `$.orders`: an empty list would hide a misspelt name.
 */
export function pick(value: Json, path: string): Json | undefined {
  const query = compile(path, value);
  const parent = parentOf(query, value);
  return parent === undefined || query.singularQuery() ? parent : queryValues(query, value);
}

/** What the first filter of a path chooses from. Undefined if the path has no filter. */
export function filteredPartOf(value: Json, path: string): Json | undefined {
  const query = compile(path, value);
  return query.segments.flatMap(filtersOf).length > 0 ? parentOf(query, value) : undefined;
}

function parentOf(query: JSONPathQuery, root: Json): Json | undefined {
  return queryValues(new JSONPathQuery(environment, query.segments.slice(0, singularLength(query))), root)[0];
}

/** Every value that the path selects. */
export function matchesOf(value: Json, path: string): Json[] {
  return queryValues(compile(path, value), value);
}

/** Fills in the placeholders of a path, so that no value is read as its syntax. */
export function fillPath(template: string, values: CallValues): string {
  return template.replace(templatePart, (part) => {
    if (namesIn(part).length === 0) return fill(part, values);
    if (part.startsWith('{')) return fill(part, values, literalOf);
    if (part.startsWith('..')) return `..["${fill(part.slice(2), values, escaped)}"]`;
    return part.startsWith('.') ? `["${fill(part.slice(1), values, escaped)}"]` : fill(part, values, escaped);
  });
}

/** Headers and commands give numbers as texts. An integer beyond 2^53 is a text in answers too. */
function literalOf(text: string): string {
  const isNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/.test(text) && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER;
  return isNumber || text === 'true' || text === 'false' ? text : `"${escaped(text)}"`;
}

/** The result is valid between quotes of either kind. */
function escaped(text: string): string {
  return text.replace(/['"\\\p{Cc}]/gu, (char) =>
    char < ' ' ? JSON.stringify(char).slice(1, -1) : `\\u00${char.charCodeAt(0).toString(16)}`,
  );
}

/** The query for one answer, which is `root`. Throws if the text is no path. */
export function compile(path: string, root: Json): JSONPathQuery {
  const query = environment.compile(withoutLeadingZeros(path));
  for (const expression of query.segments.flatMap(filtersOf).flatMap(withParts)) {
    // The library accepts `!@.a == 1` and `0 < @.a < 9`, which never match.
    if (expression instanceof InfixExpression && !expression.logical && subexpressions(expression).some(isCondition))
      throw new Error(`expected values on both sides of ${expression.operator}`);
    // In a filter within a filter, the library would take the outer row for `$`.
    if (expression instanceof RootQuery) expression.evaluate = () => expression.path.query(root as JSONValue);
  }
  return query;
}

/** The library refuses `0.5`, but reads `5e-1`. */
function withoutLeadingZeros(path: string): string {
  return path.replace(leadingZero, (all, number?: string) => {
    if (number === undefined || number === '0') return all;
    return Number(number) === 0 ? '-0' : Number(number).toExponential();
  });
}

export function filtersOf({ selectors }: jsonpath.JSONPathSegment): Expression[] {
  return selectors.flatMap((selector) => (selector instanceof jsonpath.selectors.FilterSelector ? selector.expression.expression : []));
}

function withParts(expression: Expression): Expression[] {
  return [expression, ...subexpressions(expression).flatMap(withParts)];
}

function subexpressions(expression: Expression): Expression[] {
  if (expression instanceof InfixExpression) return [expression.left, expression.right];
  if (expression instanceof PrefixExpression) return [expression.right];
  if (expression instanceof FunctionExtension) return expression.args;
  return expression instanceof FilterQuery ? expression.path.segments.flatMap(filtersOf) : [];
}

function isCondition(expression: Expression): boolean {
  return expression instanceof InfixExpression || expression instanceof PrefixExpression;
}

/** How many segments at the beginning of a path select one name or one index each. */
export function singularLength({ segments }: JSONPathQuery): number {
  const length = segments.findIndex((segment) => !new JSONPathQuery(environment, [segment]).singularQuery());
  return length < 0 ? segments.length : length;
}

/** The library's eager `query` overflows the stack on a long list. */
function queryValues(query: JSONPathQuery, root: Json): Json[] {
  return Array.from(query.lazyQuery(root as JSONValue), ({ value }) => value as Json);
}

function createEnvironment(): JSONPathEnvironment {
  const { Length, Match, Search } = jsonpath.functions;
  const created = new JSONPathEnvironment({ maxRecursionDepth: DEPTH_MAX });
  // With the check, a pattern beyond I-Regexp (RFC 9485), like `\d+`, would silently match nothing.
  created.functionRegister.set('match', onlyForTexts(new Match({ iRegexpCheck: false })));
  created.functionRegister.set('search', onlyForTexts(new Search({ iRegexpCheck: false })));
  // The library would count an emoji as two characters.
  const length = new Length();
  created.functionRegister.set('length', {
    argTypes: length.argTypes,
    returnType: length.returnType,
    call: (value: unknown) => length.call(typeof value === 'string' ? [...value] : value),
  });
  return created;
}

/** The library would match `null` and numbers by their spelling. Without the group, `match` with `^a` would accept `ab`. */
function onlyForTexts(matcher: FilterFunction): FilterFunction {
  return {
    argTypes: matcher.argTypes,
    returnType: FunctionExpressionType.LogicalType,
    call: (text: unknown, pattern: unknown) =>
      typeof text === 'string' && typeof pattern === 'string' && matcher.call(text, `(?:${pattern})`),
  };
}
