/** What a model reads of a history. Every other operation and field is refused or named in a warning, so nothing is skipped in silence. */
import { isMetadata, listed, type ParsedEvent, ParseError, plainName, type RecordedHistory } from 'porcupine-wasm';

/** Patterns are matched against the name of a field in lower case, without punctuation. */
export interface Vocabulary {
  /** Absent if the model judges an operation by its value, whatever its name. */
  readonly operations?: readonly string[];
  /** By operation: the fields without a role that the model reads. */
  readonly fields?: Readonly<Record<string, RegExp>>;
  /** Fields that would change what an operation of this model means, in addition to `misleadingEverywhere`. */
  readonly misleading?: RegExp;
  /** Whether a violation stands, whatever an unknown operation without data did. */
  readonly isUnaffected?: boolean;
}

const misleadingEverywhere = /^(?:(?:with|is|key)?prefix|range|rangeend|limit|ttl|expected|ifabsent|ifmatch)$/;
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

  /** `skipped`: the fields that the user has declared irrelevant. */
  constructor(model: string, vocabulary: Vocabulary, skipped: readonly string[] = []) {
    this.model = model;
    this.vocabulary = vocabulary;
    this.skipped = skipped;
  }

  /** Throws ParseError for a field that looks as if it changes the meaning. A reader that keeps only names passes no event. */
  readonly note = (name: string, value: unknown, event: Pick<ParsedEvent, 'f' | 'value'> | undefined, line: number): void => {
    const { fields = {}, misleading } = this.vocabulary;
    const plain = this.plainNames.get(name) ?? plainName(name);
    if (this.plainNames.size < NAMES_MAX) this.plainNames.set(name, plain);
    if (this.skipped.includes(name) || (event !== undefined && Object.hasOwn(fields, event.f) && fields[event.f]?.test(plain))) return;
    const saysNothing = event !== undefined && ((value ?? '') === '' || value === false || value === 0 || value === event.value);
    if (!saysNothing && (misleadingEverywhere.test(plain) || misleading?.test(plain))) {
      const found = `the ${this.model} model does not read the field ${listed([name])}, which may change what ${event?.f} means`;
      const remedy = `give it a role, like --field output=${name}, or use --skip-field ${name} if it does not matter`;
      throw new ParseError('unknown-field', `${found}; ${remedy}`, line, 1);
    }
    if (this.ignored.size < NAMES_MAX && !this.ignored.has(name) && !descriptive.test(plain) && !isMetadata(name)) this.ignored.add(name);
  };

  /** Adds one about the ignored fields that none of the others names. */
  addedTo(warnings: readonly string[]): readonly string[] {
    const names = [...this.ignored].filter((name) => !warnings.some((warning) => warning.includes(listed([name])))).sort();
    return names.length === 0
      ? warnings
      : [...warnings, `the fields ${listed(names)} are ignored; --field ROLE=NAME gives a field a role, and --skip-field NAME skips it`];
  }
}

/** Checks a history without its unknown operations, if they carry no data. Throws ParseError otherwise. */
export function checkKnown<Result extends { readonly verdict: string; readonly warnings: readonly string[] }>(
  read: RecordedHistory,
  model: string,
  { operations, isUnaffected }: Vocabulary,
  check: (read: RecordedHistory) => Result,
): Result {
  const isUnknown = ({ process, f }: ParsedEvent): boolean => typeof process === 'number' && operations?.includes(f) === false;
  const unknown = read.events.filter(isUnknown);
  const [first] = unknown;
  if (first === undefined) return check(read);
  const refusal = (event: ParsedEvent, why: string): ParseError => {
    const found = `the ${model} model has no operation ${listed([event.f])}${why}; its operations are ${operations?.join(', ')}`;
    return new ParseError('unknown-operation', `${found}; ${remedyFor(event.f)}`, read.lines[read.events.indexOf(event)] ?? 1, 1);
  };
  const withData = unknown.find(({ key = '', value, seen }) => key !== '' || (value ?? seen ?? null) !== null);
  if (withData !== undefined) {
    // The model's own refusal may know which other model fits.
    withRemedy(withData.f, () => check(read));
    throw refusal(withData, '');
  }
  // The events stay, so that the others keep their numbers.
  const skip = (events: readonly ParsedEvent[]): ParsedEvent[] =>
    events.map((event) => (isUnknown(event) ? { ...event, process: 'nemesis', type: 'info' } : event));
  const { byTime } = read.doubts ?? {};
  const doubts = { ...read.doubts, ...(byTime === undefined ? {} : { byTime: { ...byTime, events: skip(byTime.events) } }) };
  const result = check({ ...read, events: skip(read.events), doubts });
  if (result.verdict === 'invalid' && isUnaffected !== true) throw refusal(first, ', and the history is invalid without it');
  const names = listed([...new Set(unknown.map(({ f }) => f))]);
  const warning = `the operations ${names} are unknown and carry no data, so they are skipped; ${remedyFor(first.f)}`;
  return { ...result, warnings: [...result.warnings, warning] };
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
  return `--operation ${name}=NAME reads it as another operation, and --operation ${name}= skips it`;
}
