/**
 * The control of a filter in `select`. A comparison with a misspelt field, or of a text with a number, matches no row, which looks like a
 * pass. So each comparison must have met values of matching types in some answer. A null and an empty list count neither for nor against a
 * filter, because a correct service may never fill them.
 */
import { JSONPathNode, JSONPathNodeList, type JSONPathQuery, type JSONValue, jsonpath } from 'json-p3';
import { type Json, orUndefined } from '../core/index.ts';
import { compile, type Expression, filtersOf, matchesOf, singularLength } from './paths.ts';

const { FilterExpressionLiteral, FilterQuery, FunctionExtension, InfixExpression, PrefixExpression, RootQuery } = jsonpath.expressions;
const { IndexSelector, NameSelector } = jsonpath.selectors;

type Row = jsonpath.FilterContext;
type Kind = 'a text' | 'a number' | 'a truth value' | 'a list' | 'an object';

/** One path during one run. */
export class FilterControl {
  readonly #path: string;
  /** The parts of the path that have worked in some row. */
  readonly #proven = new Set<string>();
  /** Why each other part has failed. */
  readonly #doubts = new Map<string, string>();
  readonly #inequalities = new Set<string>();

  constructor(path: string) {
    this.#path = path;
  }

  /** Why no answer so far could have matched, as the end of a sentence about the query. */
  get doubt(): string | undefined {
    return [...this.#doubts.values()][0];
  }

  /** Whether `!=` has only met different types. It then matches every row, however good. */
  get matchesAnyValue(): boolean {
    return [...this.#inequalities].some((part) => this.#doubts.has(part));
  }

  observe(answer: Json): void {
    const query = compile(this.#path, answer);
    this.#follow(query, answer as JSONValue, answer as JSONValue, 0);
  }

  /** The first `neededCount` segments must select something, and so must those that lead to a filter. The others only test for presence. */
  #follow({ segments, environment }: JSONPathQuery, start: JSONValue, rootValue: JSONValue, neededCount: number): void {
    const lastFilter = segments.findLastIndex((segment) => filtersOf(segment).length > 0);
    let nodes = [new JSONPathNode(start, [], rootValue)];
    for (const segment of segments.slice(0, Math.max(neededCount, lastFilter + 1))) {
      for (const filter of filtersOf(segment)) {
        const children = segment.toString().startsWith('..') ? '$..*' : '$.*';
        const rows = nodes.flatMap(({ value }) => matchesOf(value as Json, children));
        for (const row of rows) this.#condition(filter, { environment, rootValue, currentValue: row as JSONValue });
      }
      const selected = [...segment.lazyResolve(nodes)];
      this.#selection(segment, nodes, selected.length > 0);
      nodes = selected;
    }
  }

  #selection({ selectors: [selector] }: jsonpath.JSONPathSegment, parents: readonly JSONPathNode[], isFound: boolean): void {
    const values = parents.map(({ value }) => value).filter((value) => value !== null && !(Array.isArray(value) && value.length === 0));
    if (values.length === 0) return;
    const part = `selector ${selector?.token.index}`;
    if (selector instanceof NameSelector) {
      const advice = `correct the name, or if only bad rows have it, filter with [?@.${selector.name}]`;
      this.#note(part, isFound, `compares \`${selector.name}\`, which no row had: ${advice}`);
    } else if (selector instanceof IndexSelector) {
      this.#note(part, values.some(Array.isArray), `compares the element [${selector.index}] of a value that was never a list`);
    }
  }

  #condition(condition: Expression, row: Row): void {
    if (condition instanceof FilterQuery) this.#query(condition, row, 0);
    else if (condition instanceof PrefixExpression) this.#condition(condition.right, row);
    else if (condition instanceof FunctionExtension) this.#function(condition, row);
    else if (condition instanceof InfixExpression && !condition.logical) this.#comparison(condition, row);
    else if (condition instanceof InfixExpression) {
      const { left, operator, right } = condition;
      this.#condition(left, row);
      // `@.error && @.error.code > 0` declares that the field may be absent.
      const isGuarded = operator === '&&' && left instanceof FilterQuery && evaluate(left, row) === undefined;
      if (!isGuarded) this.#condition(right, row);
    }
  }

  #comparison(comparison: jsonpath.expressions.InfixExpression, row: Row): void {
    const operands = [comparison.left, comparison.right];
    const [left, right] = operands.map((operand) => this.#operand(operand, row));
    if (left === undefined || right === undefined) return;
    const isEquality = ['==', '!='].includes(comparison.operator);
    const isComparable = left === right && (isEquality || left === 'a number' || left === 'a text');
    // `@.paid == false || @.paid == 0` allows for two types, so one of them is enough.
    const fields = operands.filter((operand) => !(operand instanceof FilterExpressionLiteral));
    const doubt = `compares ${left} with ${right} in \`${comparison}\`, so the values never mattered: compare two numbers or two texts`;
    const part = `${isEquality ? 'equality' : 'order'} of ${fields.join()}`;
    if (comparison.operator === '!=') this.#inequalities.add(part);
    this.#note(part, isComparable, doubt);
  }

  #operand(operand: Expression, row: Row): Kind | undefined {
    if (operand instanceof FilterQuery) this.#query(operand, row, operand.path.segments.length);
    if (operand instanceof FunctionExtension) this.#function(operand, row);
    return classifyValue(evaluate(operand, row));
  }

  #function(call: jsonpath.expressions.FunctionExtension, row: Row): void {
    for (const [i, argument] of call.args.entries()) {
      if (call.name === 'count' && argument instanceof FilterQuery) {
        this.#query(argument, row, argument.path.singularQuery() ? 0 : singularLength(argument.path));
        continue;
      }
      const kind = this.#operand(argument, row);
      if (kind === undefined || call.name === 'value') continue;
      const fits = kind === 'a text' || (call.name === 'length' && (kind === 'a list' || kind === 'an object'));
      this.#note(`argument ${i} of ${call}`, fits, `has \`${call}\`, which only got ${kind} and is not defined for that`);
    }
    const pattern = call.args[1] && evaluate(call.args[1], row);
    if (typeof pattern !== 'string') return;
    const isValid = orUndefined(() => new RegExp(pattern, 'u')) !== undefined;
    this.#note(`pattern of ${call}`, isValid, `has \`${call}\`, whose pattern is no regular expression`);
  }

  #query(query: jsonpath.expressions.FilterQuery, { currentValue, rootValue }: Row, neededCount: number): void {
    this.#follow(query.path, query instanceof RootQuery ? rootValue : currentValue, rootValue, neededCount);
  }

  #note(part: string, hasWorked: boolean, doubt: string): void {
    if (hasWorked) this.#proven.add(part);
    if (this.#proven.has(part)) this.#doubts.delete(part);
    else this.#doubts.set(part, doubt);
  }
}

function evaluate(expression: Expression, row: Row): unknown {
  const result = expression.evaluate(row);
  return result instanceof JSONPathNodeList ? result.nodes[0]?.value : result;
}

/** Undefined for null and for no value. */
function classifyValue(value: unknown): Kind | undefined {
  if (typeof value === 'string') return 'a text';
  if (typeof value === 'number') return 'a number';
  if (typeof value === 'boolean') return 'a truth value';
  if (typeof value !== 'object' || value === null) return undefined;
  return Array.isArray(value) ? 'a list' : 'an object';
}
