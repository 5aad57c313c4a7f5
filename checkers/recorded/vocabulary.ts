/** What a model reads of a history. Every other operation and field is refused or named in a warning, so nothing is skipped in silence. */
import {
  equal,
  isFields,
  isMetadata,
  isStandardName,
  isSuccessFlag,
  isUnreadResult,
  listed,
  mayBeTime,
  type ParsedEvent,
  ParseError,
  plainName,
  type RecordedHistory,
  roleOf,
} from 'porcupine-wasm';

/** Patterns are matched against the name of a field in lower case, without punctuation. */
export interface Vocabulary {
  /** Absent if the model judges an operation by its value, whatever its name. */
  readonly operations?: readonly string[];
  /** By operation: the fields without a role that the model reads. */
  readonly fields?: Readonly<Record<string, RegExp>>;
  /** Fields that would change what an operation of this model means, in addition to `misleadingEverywhere`. */
  readonly misleading?: RegExp;
  /** Fields that may tell objects apart which the model takes for one. They do no harm while they have a single value. */
  readonly separating?: RegExp;
  /** An operation whose further fields stand for its error, if it fails without one. */
  readonly failsInFields?: string;
  /** Whether a violation stands, whatever an unknown operation without data did. */
  readonly isUnaffected?: boolean;
}

export interface Judged {
  readonly verdict: string;
  readonly warnings: readonly string[];
}

const misleadingEverywhere = /^(?:(?:with|is|key)?prefix|range|rangeend|limit|ttl|expected|ifabsent|ifnotexists|ifmatch|nx|xx)$/;
/** Faultline and Jepsen add these to describe a call or its error. */
const descriptive = /^(?:detail|exception|opindex)$/;
/** Different names that are remembered. */
const NAMES_MAX = 1000;

/** Collects the fields of clients' events that have no role. */
export class FurtherFields {
  private readonly model: string;
  private readonly vocabulary: Vocabulary;
  private readonly skipped: readonly string[];
  private readonly plainNames = new Map<string, string>();
  private readonly ignored = new Set<string>();
  private readonly firstValues = new Map<string, string>();

  /** `skipped`: the fields that the user has declared irrelevant. */
  constructor(model: string, vocabulary: Vocabulary, skipped: readonly string[] = []) {
    this.model = model;
    this.vocabulary = vocabulary;
    this.skipped = skipped;
  }

  /** Throws ParseError for a field that looks as if it changes the meaning. A reader that keeps only names passes no event. */
  readonly note = (name: string, value: unknown, event: ParsedEvent | undefined, line: number): void => {
    const { fields = {}, misleading, separating, failsInFields } = this.vocabulary;
    const plain = this.plainNames.get(name) ?? plainName(name);
    if (this.plainNames.size < NAMES_MAX) this.plainNames.set(name, plain);
    if (this.skipped.includes(name) || (event !== undefined && Object.hasOwn(fields, event.f) && fields[event.f]?.test(plain))) return;
    const saysNothing = event !== undefined && ((value ?? '') === '' || value === false || value === 0 || value === event.value);
    if (!saysNothing && (misleadingEverywhere.test(plain) || misleading?.test(plain))) {
      const found = `the ${this.model} model does not read the field ${listed([name])}, which may change what ${event?.f} means`;
      const remedy = `give it a role, like --field output=${name}, or use --skip-field ${name} if it does not matter`;
      throw new ParseError('unknown-field', `${found}; ${remedy}`, line, 1);
    }
    if (separating?.test(plain) && (value ?? '') !== '') this.mustBeConstant(name, textOf(value), line);
    if (event?.type === 'fail' && event.f === failsInFields && event.error === undefined) return;
    if (this.ignored.size < NAMES_MAX && !this.ignored.has(name) && !descriptive.test(plain) && !isMetadata(name)) this.ignored.add(name);
  };

  readonly refuseFailedOk = (name: string, value: unknown, line: number): void => {
    if (this.skipped.includes(name)) return;
    const found = `expected an ok to report no failure, got ${textOf(value)} in the field ${listed([name])}`;
    const remedy = `record an operation without effect with the type fail, and one of unknown outcome with info, or use --skip-field ${name} if it did succeed`;
    throw new ParseError('unclear-result', `${found}; ${remedy}`, line, 1);
  };

  private mustBeConstant(name: string, value: string, line: number): void {
    const first = this.firstValues.get(name) ?? value;
    this.firstValues.set(name, first);
    if (first === value) return;
    const found = `the ${this.model} model does not read the field ${listed([name])}, which is ${value} here and ${first} before`;
    throw new ParseError(
      'unknown-field',
      `${found}; make it a part of each key, or use --skip-field ${name} if the keys differ already`,
      line,
      1,
    );
  }

  /** Adds one about the ignored fields that none of the others names. */
  addedTo(warnings: readonly string[]): readonly string[] {
    const names = [...this.ignored].filter((name) => !warnings.some((warning) => warning.includes(listed([name])))).sort();
    return names.length === 0
      ? warnings
      : [...warnings, `the fields ${listed(names)} are ignored; --field ROLE=NAME gives a field a role, and --skip-field NAME skips it`];
  }
}

/** Checks a history without its unknown operations, if they carry no data. Throws ParseError otherwise. */
export function checkKnown<Result extends Judged>(
  read: RecordedHistory,
  { model, vocabulary, skipped = [] }: { model: string; vocabulary: Vocabulary; skipped: readonly string[] | undefined },
  check: (read: RecordedHistory) => Result,
): Result {
  const { operations, isUnaffected } = vocabulary;
  const isUnknown = ({ process, f }: ParsedEvent): boolean => typeof process === 'number' && operations?.includes(f) === false;
  const unknown = read.events.filter(isUnknown);
  const [first] = unknown;
  if (first === undefined) return check(read);
  const refusal = (event: ParsedEvent, why: string): ParseError => {
    const found = `the ${model} model has no operation ${listed([event.f])}${why}; its operations are ${operations?.join(', ')}`;
    return new ParseError('unknown-operation', `${found}; ${remedyFor(event.f)}`, read.lines[read.events.indexOf(event)] ?? 1, 1);
  };
  // A field that known operations have too, such as a session, is no argument.
  const common = new Set(skipped);
  for (const event of read.events) if (typeof event.process === 'number' && !isUnknown(event)) for (const name in event) common.add(name);
  const hasOwnField = (event: ParsedEvent): boolean =>
    furtherData(event).some(([name]) => !common.has(name) && !descriptive.test(plainName(name)));
  const withData = unknown.find((event) => (event.key ?? '') !== '' || (event.value ?? event.seen ?? null) !== null || hasOwnField(event));
  if (withData !== undefined) {
    // The model's own refusal may know which other model fits.
    withRemedy(withData.f, () => check(read));
    throw refusal(withData, '');
  }
  // The events stay, so that the others keep their numbers.
  const result = check(changed(read, (event) => (isUnknown(event) ? { ...event, process: 'nemesis', type: 'info' } : event)));
  if (result.verdict === 'invalid' && isUnaffected !== true) throw refusal(first, ', and the history is invalid without it');
  const names = listed([...new Set(unknown.map(({ f }) => f))]);
  const warning = `the operations ${names} are unknown and carry no data, so they are skipped; ${remedyFor(first.f)}`;
  return { ...result, warnings: [...result.warnings, warning] };
}

/** Warns of results that the model does not read. */
export function checkResults<Result extends Judged>(
  read: RecordedHistory,
  model: string,
  { operations }: Vocabulary,
  check: (read: RecordedHistory) => Result,
): Result {
  const result = check(read);
  if (operations === undefined) return result;
  const calls = new Map<number | string, unknown>();
  const unread = read.events.filter(({ process, type, f, value }) => {
    if (type === 'invoke') calls.set(process, value);
    return type === 'ok' && typeof process === 'number' && isUnreadResult(f, calls.get(process), value);
  });
  const [first] = unread;
  if (first === undefined) return result;
  const names = new Set(unread.map(({ f }) => f));
  const example = `${textOf(first.value)} in line ${read.lines[read.events.indexOf(first)]}`;
  const warning = `the results of ${listed([...names])} are ignored, such as ${example}; the ${model} model reads only the argument`;
  return { ...result, warnings: [...result.warnings, warning] };
}

/**
 * For an invalid history whose records have no outcome: throws ParseError if something that no model reads tells its supposed successes
 * apart, like a status code. A field with a new value in each operation is an id.
 */
export function mustSucceedAlike({ events, lines }: RecordedHistory, { fields = {} }: Vocabulary, skipped: readonly string[] = []): void {
  const successes = events.filter(({ process, type }) => type === 'ok' && typeof process === 'number');
  const refusal = (event: ParsedEvent, what: string, otherwise: string): ParseError => {
    const found = `the records have no outcome, and the history is invalid if all without an error succeeded, but they differ in ${what}`;
    return new ParseError(
      'unclear-result',
      `${found}; add a field type with ok, fail or info${otherwise}`,
      lines[events.indexOf(event)] ?? 1,
      1,
    );
  };
  const isUnread = (name: string): boolean =>
    roleOf(name) === undefined &&
    !isMetadata(name) &&
    !mayBeTime(name) &&
    !isSuccessFlag(name) &&
    !skipped.includes(name) &&
    ![descriptive, ...Object.values(fields)].some((pattern) => pattern.test(plainName(name)));
  for (const name of [...new Set(successes.flatMap(Object.keys))].filter(isUnread).slice(0, NAMES_MAX)) {
    const values = successes.map((event) => textOf(Reflect.get(event, name)));
    const other = successes.find((_, i) => values[i] !== values[0]);
    const isId = new Set(values).size === values.length && !values.includes('null');
    if (other !== undefined && !isId)
      throw refusal(other, `the field ${listed([name])}`, `, or use --skip-field ${name} if it does not matter`);
  }
  const calls = new Map<number | string, unknown>();
  const shapes = new Map<string, string>();
  for (const event of events) {
    const { process, type, f, value } = event;
    if (type === 'invoke') calls.set(process, value);
    if (type !== 'ok' || !confirmed.includes(f)) continue;
    const shape = f === 'acquire' && value === null ? 'null' : shapeOf(value, calls.get(process));
    if ((shapes.get(f) ?? shape) !== shape) throw refusal(event, `the result of ${f}, here ${textOf(value)}`, '');
    shapes.set(f, shape);
  }
}

/** The result of these operations only confirms them. */
export const confirmed: readonly string[] = [
  'write',
  'put',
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
];

/** The fields that are set in a result such as `{"Err": "Timeout"}`. */
function shapeOf(result: unknown, argument: unknown): string {
  if (!isFields(result) || equal(result, argument)) return '';
  return Object.keys(result)
    .filter((name) => result[name])
    .sort()
    .join();
}

/** The fields of an event that have no role, and that may say what happened. */
export function furtherData(event: object): [name: string, value: unknown][] {
  return Object.entries(event).filter(
    ([name, value]) => !isStandardName(name) && (value ?? '') !== '' && value !== false && !isMetadata(name) && !mayBeTime(name),
  );
}

/** Whole errors, in lower case and with blanks between their words. */
const emptySpellings = ['empty', 'exhausted', 'empty queue', 'queue empty', 'queue is empty'];

export function saysEmpty(error: string): boolean {
  return emptySpellings.includes(error.toLowerCase().replace(/^:/, '').replace(/[-_]/g, ' '));
}

export function changed(read: RecordedHistory, change: (event: ParsedEvent) => ParsedEvent): RecordedHistory {
  const { byTime } = read.doubts ?? {};
  const doubts = { ...read.doubts, ...(byTime === undefined ? {} : { byTime: { ...byTime, events: byTime.events.map(change) } }) };
  return { ...read, events: read.events.map(change), doubts };
}

function textOf(value: unknown): string {
  return (typeof value === 'bigint' ? String(value) : (JSON.stringify(value) ?? 'null')).slice(0, 100);
}

function withRemedy(f: string, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (error instanceof ParseError && error.message.includes(f.slice(0, 40))) error.message += `; ${remedyFor(f)}`;
    throw error;
  }
}

function remedyFor(f: string): string {
  const name = /^[\w.-]{1,60}$/.test(f) ? f : 'ITS_NAME';
  return `--operation ${name}=NAME reads it as another operation with the same values, and --operation ${name}= skips it`;
}
