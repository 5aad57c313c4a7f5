/** What a model reads of a history, and what becomes of the operations that it does not know. */
import { ParseError } from '../formats/event.ts';
import { isMetadata, isStandardName, listed, mayBeTime, plainName } from '../formats/fields.ts';
import type { RecordedHistory } from '../formats/records.ts';
import type { ParsedEvent } from '../history.ts';

/** Patterns are matched against the name of a field in lower case, without punctuation. */
export interface Vocabulary {
  /** Absent if the model judges an operation by its value, whatever its name. */
  readonly operations?: readonly string[];
  /** By operation: the fields without a role that the model reads. */
  readonly fields?: Readonly<Record<string, RegExp>>;
  /** The changes whose result the model reads, such as a revision. Of any other change it reads only the argument. */
  readonly results?: readonly string[];
  /** The changes that do nothing if they are repeated, so that the result `true` may say that there was something to do. */
  readonly idempotent?: readonly string[];
  /** Whether a read returns what a write has stored. See `withCompletedValues`. */
  readonly hasRegisters?: boolean;
  /** By operation: the fields that name its result. An `ok` with another value beside one contradicts itself. */
  readonly resultFields?: Readonly<Record<string, RegExp>>;
  /** An operation whose fields such as `reason` stand for its error, if it fails without one. */
  readonly failsInFields?: string;
  /** Whether a violation stands, whatever an unknown operation without data did. */
  readonly isUnaffected?: boolean;
}

export interface Judged {
  readonly verdict: string;
  readonly warnings: readonly string[];
}

/** Faultline and Jepsen add these to describe a call or its error. */
export const descriptive: RegExp = /^(?:detail|exception|opindex|pollms)$/;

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

/** The fields of an event that have no role, and that may say what happened. */
export function furtherData(event: object): [name: string, value: unknown][] {
  return Object.entries(event).filter(
    ([name, value]) => !isStandardName(name) && (value ?? '') !== '' && value !== false && !isMetadata(name) && !mayBeTime(name),
  );
}

export function changed(read: RecordedHistory, change: (event: ParsedEvent) => ParsedEvent): RecordedHistory {
  const { byTime, spelled } = read.doubts ?? {};
  const doubts = { ...read.doubts, ...(byTime === undefined ? {} : { byTime: { ...byTime, events: byTime.events.map(change) } }) };
  if (spelled !== undefined) doubts.spelled = { ...spelled, history: changed(spelled.history, change) };
  return { ...read, events: read.events.map(change), doubts };
}

function withRemedy(f: string, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (error instanceof ParseError && error.message.includes(f.slice(0, 40))) error.message += `; ${remedyFor(f)}`;
    throw error;
  }
}

export function remedyFor(f: string): string {
  const name = /^[\w.-]{1,60}$/.test(f) ? f : 'ITS_NAME';
  return `--operation ${name}=NAME reads it as another operation with the same values, and --operation ${name}= skips it`;
}
