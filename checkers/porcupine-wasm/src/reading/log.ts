/** Notes how a history is read and what is left unread. The literal reading decides, so this is all that warns of a misunderstanding. */
import { canonical } from '../canonical.ts';
import { reportsFailure, saysEmpty, saysFailure, saysMoreThanSuccess } from '../formats/answers.ts';
import { excerpt, ParseError } from '../formats/event.ts';
import { isMetadata, listed, plainName } from '../formats/fields.ts';
import type { HistoryLayout, RecordedHistory } from '../formats/records.ts';
import { fieldNames, roles, words } from '../formats/spellings.ts';
import type { ParsedEvent } from '../history.ts';
import { changed, descriptive, type Judged, remedyFor, type Vocabulary } from './vocabulary.ts';

const changes: ReadonlySet<string> = new Set([
  'write',
  'put',
  'cas',
  'append',
  'delete',
  'add',
  'remove',
  'broadcast',
  'enqueue',
  'push',
  'transfer',
  'acquire',
  'release',
]);
/** These can succeed and find nothing, which libraries report by a flag or an error. */
const lookups: readonly string[] = ['read', 'get', 'dequeue', 'pop', 'delete', 'remove'];
/** Different names that are remembered. */
const NAMES_MAX = 1000;
const recordOutcome = 'record an operation without effect with the type fail, and one of unknown outcome with info';

/** How a history was read. */
export interface Reading {
  /** For each role that the history has, the name of its field. */
  readonly fields: Readonly<Partial<Record<string, string>>>;
  readonly order: HistoryLayout['order'];
  readonly init?: unknown;
  readonly unread: Readonly<Record<'fields' | 'results' | 'operations', readonly string[]>>;
}

export interface LogOptions {
  /** Refuses a history with a field, a result or an operation that is not read. */
  readonly strict?: boolean;
  readonly skipFields?: readonly string[];
}

/** The methods throw ParseError for a record that contradicts itself, and with `strict` for anything unread. */
export class ReadingLog {
  layout: HistoryLayout = { fields: {}, order: 'lines' };
  /** The initial value, if the checker has chosen one that fits the history. */
  init: unknown;
  /** The refusal of the first `ok` that may stand for a failure, in case a violation depends on it. */
  doubt: ParseError | undefined;
  private readonly model: string;
  private readonly vocabulary: Vocabulary;
  private readonly isStrict: boolean;
  private readonly skipped: readonly string[];
  private readonly plainNames = new Map<string, string>();
  private readonly fields = new Set<string>();
  /** By operation: its first unread result, with the place. */
  private readonly results = new Map<string, string>();
  private readonly operations = new Set<string>();
  private readonly failureFields = new Set<string>();
  private readonly arguments = new Map<number | string, unknown>();
  /** By process: the key of its call. */
  private readonly keys = new Map<number, string>();
  /** By key: the arguments for which an idempotent change has returned `true`, and that no other change has touched since. */
  private readonly settled = new Map<string, Set<string>>();

  constructor(model: string, vocabulary: Vocabulary, { strict = false, skipFields = [] }: LogOptions) {
    this.model = model;
    this.vocabulary = vocabulary;
    this.isStrict = strict;
    this.skipped = skipFields;
  }

  /** A reader that keeps only names passes no event. */
  readonly addField = (name: string, value: unknown, event: ParsedEvent | undefined, line: number): void => {
    if (this.skipped.includes(name) || (event !== undefined && this.readsField(name, value, event, line))) return;
    if (this.fields.has(name) || this.fields.size >= NAMES_MAX) return;
    this.refuseIfStrict(`the field ${listed([name])}`, line, 'give it a role with --field ROLE=NAME, or use --skip-field NAME');
    this.fields.add(name);
  };

  readonly addFailedOk = (name: string, value: unknown, line: number, event?: ParsedEvent): void => {
    const isLookup = lookups.includes(event?.f ?? '');
    if (this.skipped.includes(name) || (isLookup && this.failureFields.has(name))) return;
    if (isLookup) this.addField(name, value, event, line);
    if (isLookup && saysNotFound(name, value)) return;
    const found = `expected an ok to report no failure, got ${excerpt(value)} in the field ${listed([name])}`;
    const refusal = new ParseError('unclear-result', `${found}; ${recordOutcome}, or use --skip-field ${name} if it did succeed`, line, 1);
    if (!isLookup) throw refusal;
    this.doubt ??= refusal;
    this.failureFields.add(name);
  };

  readonly refuseIfStrict = (what: string, line: number, remedy = 'complete it or remove it'): void => {
    if (this.isStrict) throw new ParseError('not-read', `--strict: the ${this.model} model does not read ${what}; ${remedy}`, line, 1);
  };

  /** The path for long files may have passed some of these events already. */
  addEvents({ events, lines }: RecordedHistory): void {
    this.settled.clear();
    for (const [position, event] of events.entries()) this.addEvent(event, lines[position]);
  }

  /** Takes all events in their order. */
  addEvent(event: ParsedEvent, line = 1): void {
    const { process, type, f, value } = event;
    const { operations } = this.vocabulary;
    if (typeof process !== 'number' || operations === undefined) return;
    if (!operations.includes(f)) {
      this.refuseIfStrict(`the operation ${listed([f])}`, line, remedyFor(f));
      if (this.operations.size < NAMES_MAX) this.operations.add(f);
    } else if (type === 'invoke') this.arguments.set(process, value);
    else if (type === 'ok') this.addResult(f, this.arguments.get(process), value, line);
    if (this.repeatsTrue(event, process)) this.addUnreadResult(f, value, line);
  }

  addResult(f: string, argument: unknown, result: unknown, line: number): void {
    if (!this.isUnread(f, argument, result)) return;
    if (this.doubt === undefined && saysFailure(result)) {
      const found = `the ok of ${f} has the result ${excerpt(result)}, and the violation needs such operations to have taken effect`;
      this.doubt = new ParseError('unclear-result', `${found}; ${recordOutcome}`, line, 1);
    }
    this.addUnreadResult(f, result, line);
  }

  private addUnreadResult(f: string, result: unknown, line: number): void {
    const { output = 'value' } = this.layout.fields;
    if (this.results.has(f) || this.skipped.includes(output)) return;
    this.refuseIfStrict(
      `the result of ${f}, here ${excerpt(result)}`,
      line,
      `use --skip-field ${output} if the results of changes do not matter`,
    );
    this.results.set(f, `${excerpt(result)} in line ${line}`);
  }

  /** The other reading of a history with a `doubt`: each `ok` that may stand for a failure has an unknown outcome. */
  withoutDoubtfulOks(read: RecordedHistory): RecordedHistory {
    const names = [...this.failureFields];
    return changed(read, (event) => {
      const { process, type, f, value } = event;
      if (type === 'invoke') this.arguments.set(process, value);
      if (type !== 'ok' || typeof process !== 'number') return event;
      const isDenied = this.isUnread(f, this.arguments.get(process), value) && saysFailure(value);
      const isFlagged = names.some((name) => {
        const sign = Reflect.get(event, name);
        return reportsFailure(name, sign, false) && !saysNotFound(name, sign);
      });
      return isDenied || isFlagged ? { ...event, type: 'info' } : event;
    });
  }

  /** Adds the reading, and warnings about what no other warning names. */
  addedTo<Result extends Judged>(result: Result, init: unknown): Result & { readonly reading: Reading } {
    const unread = { fields: [...this.fields].sort(), results: [...this.results.keys()], operations: [...this.operations] };
    const warnings = [...result.warnings];
    const [example] = this.results.values();
    if (example !== undefined)
      warnings.push(
        `the results of ${listed(unread.results)} are ignored, such as ${example}; the ${this.model} model reads only the argument`,
      );
    const names = unread.fields
      .filter((name) => !isMetadata(name) && !descriptive.test(plainName(name)))
      .filter((name) => !result.warnings.some((warning) => warning.includes(listed([name]))));
    if (names.length > 0)
      warnings.push(`the fields ${listed(names)} are ignored; --field ROLE=NAME gives a field a role, and --skip-field NAME skips it`);
    const { fields: found, order } = this.layout;
    const read = roles.filter((role) => found[role] !== undefined);
    const fields = Object.fromEntries(read.map((role) => [role, found[role]]));
    return { ...result, warnings, reading: { fields, order, ...(init !== undefined && { init }), unread } };
  }

  private readsField(name: string, value: unknown, event: ParsedEvent, line: number): boolean {
    const { fields, resultFields, failsInFields } = this.vocabulary;
    const plain = this.plainNames.get(name) ?? plainName(name);
    if (this.plainNames.size < NAMES_MAX) this.plainNames.set(name, plain);
    const isAmong = (table: Vocabulary['fields'] = {}): boolean => Object.hasOwn(table, event.f) && table[event.f]?.test(plain) === true;
    if (event.type === 'ok' && value && isAmong(resultFields) && Number(value) !== event.value) {
      const found = `expected one result of ${event.f}, got ${excerpt(event.value)} as its value and ${excerpt(value)} in the field ${listed([name])}`;
      throw new ParseError('unknown-field', `${found}; use --field output=${name}, or --skip-field ${name}`, line, 1);
    }
    const isError = event.type === 'fail' && event.f === failsInFields && event.error === undefined && fieldNames.reason.test(plain);
    return isError || isAmong(fields);
  }

  /**
   * `true` usually says no more than `ok`. But a set's `add` may mean "it was new" by it, and a `delete` "it was there". That can make a
   * difference once the same change returns it twice in a row.
   */
  private repeatsTrue({ type, f, key: ownKey = '', value }: ParsedEvent, process: number): boolean {
    const { idempotent = [] } = this.vocabulary;
    if (idempotent.length === 0 || !changes.has(f)) return false;
    if (type === 'invoke') this.keys.set(process, ownKey);
    const key = this.keys.get(process) ?? '';
    const argument = this.arguments.get(process);
    if (!idempotent.includes(f)) {
      if (f === 'remove') this.settled.get(key)?.delete(canonical(argument));
      else this.settled.delete(key);
      return false;
    }
    if (type !== 'ok' || value !== true || argument === true || this.results.has(f)) return false;
    const settled = this.settled.get(key) ?? new Set<string>();
    const subject = canonical(argument);
    if (settled.has(subject)) return true;
    this.settled.set(key, settled.add(subject));
    return false;
  }

  /** A user's model may read any result. */
  private isUnread(f: string, argument: unknown, result: unknown): boolean {
    const { operations, results } = this.vocabulary;
    if (operations === undefined || !changes.has(f) || results?.includes(f)) return false;
    return saysMoreThanSuccess(f, argument, result);
  }
}

/** Whether the flag or error of a lookup agrees with its success, as in Go's `value, ok := get(key)`. */
function saysNotFound(name: string, sign: unknown): boolean {
  return plainName(name) === 'ok' || (typeof sign === 'string' && (words.missing.test(sign) || saysEmpty(sign)));
}
