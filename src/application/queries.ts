/**
 * Reads the answers of queries. A query with `{id}` is first made for an id that was never sent. That control shows that the check can
 * fail, and how the other answers are to be read: as numbers, or as rows.
 */
import { FIRST_ACTION_ID, type FinalQuery, isJsonObject, type Json, type QueryAnswer, type ResultSet } from '../core/index.ts';
import type { CallValues } from '../system/index.ts';
import { type Answer, CallFailure } from './calls.ts';
import { FilterControl } from './filter-control.ts';
import { describeList } from './listing.ts';
import type { MistakeAt } from './mistakes.ts';
import { pick } from './paths.ts';
import { showAnswer } from './sessions.ts';
import { fill } from './templates.ts';
import { rowKey } from './turnover.ts';
import type { Invariant } from './workload.ts';

const CONTROL_ID = FIRST_ACTION_ID - 18;
/** The history keeps at most this many of the rows that break a rule. */
const ROWS_MAX = 20;
/** An answer lists one id at most this many times, however many effects it had. */
const EFFECTS_MAX = 1000;
const truthValues: Readonly<Record<string, number>> = { false: 0, f: 0, true: 1, t: 1 };
const SEVERAL_LISTS =
  'gave several result sets that may list rows, and only the last is checked: join them with `union all`, or give each its own invariant';

export type Ask = (values: CallValues) => Promise<Answer>;

/** What a query has answered for the id that was never sent. */
interface Control {
  readonly reading: 'number' | 'rows';
  /** The status or exit code, if the answer was one. */
  readonly error: string | undefined;
  readonly shown: string;
}

/** One query during one run. All clients share it. */
export class Query {
  readonly #invariant: Invariant;
  readonly #mistakeAt: MistakeAt;
  #control: Control | undefined;
  /** Whether any answer was something else than `true`. Only a later `true` certainly means that the rule is broken. */
  #wasUntrue = false;
  #hasCounted = false;
  /** By id: the integer that was the only cell of its only row. */
  readonly #cells = new Map<number, number>();
  #filter: FilterControl | undefined;
  /** The positions of result sets before the last one: those that have had a row, and those that have looked like a list or a count. */
  readonly #filledSets = new Set<number>();
  readonly #listingSets = new Set<number>();

  constructor(invariant: Invariant, mistakeAt: MistakeAt) {
    this.#invariant = invariant;
    this.#mistakeAt = mistakeAt;
  }

  /** Rejects if the query has failed, or with a mistake of the description. */
  async run(ask: Ask, final: FinalQuery | null): Promise<QueryAnswer> {
    let last: Answer | undefined;
    const read = await this.#read(async (values) => {
      last = await ask(values);
      this.#observeEarlierSets(last);
      return last;
    }, final);
    const lastSet = last?.resultSets?.at(-1) ?? [];
    const answer = final === null || last === undefined ? read : { ...read, ...describeList(this.#invariant.query, last) };
    const hasUnreadRows = [...this.#filledSets].some((position) => this.#listingSets.has(position));
    if (this.#invariant.kind === 'once') {
      // The unread effects would look lost.
      if (hasUnreadRows) throw new Error(`the query ${SEVERAL_LISTS}`);
    } else if (this.#listingSets.size > 0 && isComputedRow(lastSet)) {
      // The last statement may only clean up, so its row proves nothing.
      return { count: 0, rows: [], doubt: SEVERAL_LISTS };
    }
    if (hasUnreadRows) return { ...answer, doubt: SEVERAL_LISTS };
    return this.#filledSets.size > 0 ? { ...answer, hasSetUp: true } : answer;
  }

  /** A statement that only sets something up, like a lock or a variable, gives one computed row each time. */
  #observeEarlierSets({ resultSets = [] }: Answer): void {
    for (const [position, rows] of resultSets.slice(0, -1).entries()) {
      const isNone = rows.length === 0 || (isComputedRow(rows) && integerIn(rows) === 0);
      if (!isNone) this.#filledSets.add(position);
      if (isNone || !isComputedRow(rows)) this.#listingSets.add(position);
    }
  }

  async #read(ask: Ask, final: FinalQuery | null): Promise<QueryAnswer> {
    if (final?.ids === undefined) {
      const answer = await ask({});
      const listed = this.#list(answer);
      const doubt = this.#doubtAboutFilter(answer);
      const provesNothing = this.#invariant.kind !== 'once' && this.#filter?.matchesAnyValue === true;
      if (doubt !== undefined && provesNothing) return { count: 0, rows: [], doubt };
      return doubt !== undefined && final !== null && listed.count === 0 ? { ...listed, doubt } : listed;
    }
    this.#control ??= await this.#askControl(ask);
    const control = this.#control;
    const rows: Json[] = [];
    for (const id of final.ids) {
      const isAbsent = (error: unknown): boolean => error instanceof CallFailure && ['http-404', control.error].includes(error.error);
      const answer = await ask({ id }).catch((error: unknown) => (isAbsent(error) ? undefined : Promise.reject(error)));
      const count = answer === undefined ? 0 : this.#countOf(answer, id, control);
      if (answer !== undefined && count > 0) this.#hasCounted ||= canCount(this.#select(answer, { id }), id);
      rows.push(...Array.from({ length: Math.min(EFFECTS_MAX, count) }, () => String(id)));
    }
    const doubt = this.#doubtAboutCells();
    return {
      count: rows.length,
      rows,
      control: `${CONTROL_ID} was never sent, and gave ${control.shown}`,
      ...(doubt && { doubt }),
      ...((!this.#hasCounted || asksForPresence(this.#invariant)) && { isUncounted: true }),
    };
  }

  /** Anything but a list is refused: taken for no rows, it would look like a pass. */
  #list(answer: Answer): QueryAnswer {
    const { kind, query } = this.#invariant;
    const value = query.select === undefined ? answer.value : this.#select(answer, {});
    if (query.returns === 'count' || query.returns === 'exists') {
      const count = declaredNumberIn(value);
      return { count, rows: count === 0 ? [] : [value ?? null].flat() };
    }
    const hash = query.redis !== undefined && isJsonObject(value) ? Object.entries(value) : undefined;
    const rows: readonly Json[] | undefined = hash ?? (Array.isArray(value) ? value : undefined);
    if (rows === undefined) {
      const advice = isJsonObject(answer.json) ? `; \`select\` picks a part of it, like ${suggestedPath(answer.json, 'list')}` : '';
      throw new Error(`expected the query to give a list of rows, got ${showAnswer(value ?? answer.json)}${advice}`);
    }
    if (kind !== 'once') {
      if (query.returns === 'rows') return { count: rows.length, rows: rows.slice(0, ROWS_MAX) };
      const isZero = rows.length === 1 && integerIn(rows) === 0;
      this.#wasUntrue ||= onlyPartOf(rows) !== true;
      // `exists` says that its subquery lists rows.
      if (!this.#wasUntrue && !asksForPresence(this.#invariant))
        return {
          count: 0,
          rows: [],
          doubt: 'gave only true, which may say that the rule holds or that it is broken: let it list the rows that break it',
        };
      const doubt = `gave only ${showAnswer(rows[0])}, which may be a row or a count of none: add \`returns: count\`, or \`returns: rows\``;
      return isZero ? { count: 0, rows: [], doubt } : { count: rows.length, rows: rows.slice(0, ROWS_MAX) };
    }
    const mayCount = hash?.some(([field, each]) => (integerIn(each) ?? 0) > 1 && String(each) !== field) === true;
    const doubt = 'gave a hash whose values may count the effects: use HKEYS if they do not, and HGET with {id} if they do';
    return { count: rows.length, rows: rows.map(rowKey), ...(mayCount && query.returns === undefined && { doubt }) };
  }

  #doubtAboutFilter({ json }: Answer): string | undefined {
    this.#filter ??= new FilterControl(fill(this.#invariant.query.select ?? '$', {}));
    this.#filter.observe(json);
    return this.#filter.doubt;
  }

  async #askControl(ask: Ask): Promise<Control> {
    let answer: Answer;
    try {
      answer = await ask({ id: CONTROL_ID });
    } catch (error) {
      if (!(error instanceof CallFailure) || error.answer === undefined) throw error;
      // `grep` and `test` say by their exit code that they have found nothing.
      const { value, isQuiet } = error.answer;
      const isNotFound = error.error === 'http-404' || (isQuiet === true && (isNothing(value) || integerIn(value) === 0));
      if (!isNotFound) throw /^http-4/.test(error.error) && error.error !== 'http-429' ? this.#wrongControl(error.message, value) : error;
      return { reading: integerIn(value) === 0 && isQuiet === true ? 'number' : 'rows', error: error.error, shown: error.error };
    }
    const value = this.#select(answer, { id: CONTROL_ID });
    if (value === undefined && !isNothing(answer.json)) {
      const expected = `a path that matches in ${showAnswer(answer.json)}`;
      throw this.#mistakeAt([...this.#invariant.at, 'select'], expected);
    }
    if (integerIn(value) === 0 && this.#invariant.query.returns === 'rows')
      throw this.#mistakeAt([...this.#invariant.at, 'returns'], `no row for an id that was never sent, got ${showAnswer(value)}`);
    if (integerIn(value) === 0) return { reading: 'number', error: undefined, shown: showAnswer(value) };
    if (isNothing(value)) return { reading: 'rows', error: undefined, shown: showAnswer(value) };
    throw this.#wrongControl(showAnswer(value), answer.json);
  }

  #wrongControl(got: string, json: Json | undefined): Error {
    const part = json !== undefined && typeof json === 'object' && json !== null ? suggestedPath(json, 'count') : '$.count';
    const expected = `0, false, nothing or 404 for the id ${CONTROL_ID}, which was never sent, got ${got}`;
    return this.#mistakeAt(this.#invariant.at, `${expected}. A lost effect would not show. \`select: ${part}\` picks a part of the answer`);
  }

  #countOf(answer: Answer, id: number, { reading, error }: Control): number {
    const value = this.#select(answer, { id });
    const integer = integerIn(value);
    if (integer === id) return 1;
    if (value === undefined && this.#invariant.query.select !== undefined && !isNothing(answer.json))
      throw new Error(`expected \`select\` to match in ${showAnswer(answer.json)}`);
    // If an id without effects gives an error, a success has found something, even without a body.
    if (error !== undefined && (answer.isEmpty === true || (isJsonObject(value) && isNothing(value)))) return 1;
    if (isNothing(value)) return 0;
    const { returns } = this.#invariant.query;
    if (returns === 'count') return declaredNumberIn(value);
    if (returns === 'exists') return integer === 0 && reading === 'number' ? 0 : 1;
    if (returns === 'rows') return [value].flat().length;
    if (reading === 'number') {
      if (integer === undefined) throw new Error(`expected a count for ${id}, as for other ids, got ${showAnswer(value)}`);
      return integer;
    }
    if (!Array.isArray(value)) return integer ?? 1;
    const [row] = value;
    if (integer !== undefined && isJsonObject(row) && /^count\b/i.test(Object.keys(row)[0] ?? '')) return integer;
    if (integer !== undefined) this.#cells.set(id, integer);
    return value.length;
  }

  /** One row with one integer may be an effect with its amount, or a counter. Counts are mostly 1, or all the same. */
  #doubtAboutCells(): string | undefined {
    const cells = [...this.#cells.values()];
    const other = cells.find((cell) => cell !== 1);
    const looksCounted = cells.filter((cell) => cell === 1).length * 2 > cells.length || cells.every((cell) => cell === other);
    if (other === undefined || cells.length < 5 || !looksCounted) return undefined;
    return `gave one row with the number ${other}, which may be one effect or their count: add \`returns: rows\`, or \`returns: count\``;
  }

  #select(answer: Answer, values: CallValues): Json | undefined {
    const { select } = this.#invariant.query;
    return select === undefined ? answer.value : pick(answer.json, fill(select, values));
  }
}

function isComputedRow(rows: ResultSet): boolean {
  return rows.length === 1 && rows.isFromTable !== true;
}

/** Redis and MySQL say yes with a 1, which looks like a count. */
function asksForPresence({ query: { redis, sql, returns } }: Invariant): boolean {
  if (returns !== undefined) return returns === 'exists';
  return /^\s*(?:h?exists|sm?ismember|getbit|select\s+exists)\b/i.test(String(redis ?? [sql].flat().at(-1)));
}

/** Whether an answer that shows one effect has room for a second. One object, a truth value or an exit code has none. */
function canCount(value: Json | undefined, id: number): boolean {
  const part = onlyPartOf(value);
  if (typeof part !== 'object' && Object.hasOwn(truthValues, String(part).trim().toLowerCase())) return false;
  return Array.isArray(value) ? value.length > 0 : (integerIn(value) ?? id) !== id;
}

/** The answer, or its only cell or line. */
function onlyPartOf(value: Json | undefined): Json | undefined {
  const [row] = Array.isArray(value) && value.length === 1 ? value : [];
  if (row === undefined) return value;
  const cells: readonly Json[] = typeof row === 'object' && row !== null ? Object.values(row) : [row];
  return cells.length === 1 ? cells[0] : value;
}

function integerIn(value: Json | undefined): number | undefined {
  const part = onlyPartOf(value);
  if (part === undefined || typeof part === 'object') return undefined;
  const text = String(part).trim().toLowerCase();
  return /^\d{1,15}$/.test(text) ? Number(text) : Object.hasOwn(truthValues, text) ? truthValues[text] : undefined;
}

function declaredNumberIn(value: Json | undefined): number {
  const integer = integerIn(value);
  if (integer === undefined) throw new Error(`expected one number or truth value, as \`returns\` says, got ${showAnswer(value)}`);
  return integer;
}

function isNothing(value: Json | undefined): boolean {
  const part = onlyPartOf(value);
  if (part === undefined || part === null) return true;
  return typeof part === 'object' ? Object.keys(part).length === 0 : String(part).trim() === '';
}

/** A path to a part of this answer that may be what the user means. */
function suggestedPath(json: object, wanted: 'count' | 'list'): string {
  const [prefix, fields] = Array.isArray(json) ? ['$[0]', Object(json[0])] : ['$', json];
  const entries = Object.entries(fields);
  const list = entries.find(([, value]) => Array.isArray(value))?.[0];
  const count = entries.find(([, value]) => value === 0 || value === false || value === null)?.[0];
  return `${prefix}.${wanted === 'list' ? (list ?? 'rows') : (count ?? list ?? 'count')}`;
}
