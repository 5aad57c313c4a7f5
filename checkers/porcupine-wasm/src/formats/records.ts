/** Turns records into a history. A record is a JSON object, an EDN map, a row of a table or a line of a log: all formats end here. */

import { equal } from '../canonical.ts';
import type { ParsedEvent } from '../history.ts';
import { exampleOperationsLimit } from '../history.ts';
import type { Model } from '../model.ts';
import { isBuiltIn } from '../models/index.ts';
import { denialIn, inLines, isFalse, isRefusable, reconcileAnswers, reportsFailure, saysMoreThanSuccess } from './answers.ts';
import {
  asEvent,
  errorAt,
  errorAtField,
  excerpt,
  KeyKinds,
  mustBeShallow,
  ParseError,
  pairsWarning,
  SequenceRules,
  type Unit,
  unitAt,
} from './event.ts';
import {
  besidePaths,
  type FieldMap,
  FieldMapper,
  isFields,
  isMetadata,
  isStandardName,
  isSuccessFlag,
  listed,
  type Mapped,
  mayBeResult,
  mayBeTime,
  missingField,
  type Role,
} from './fields.ts';
import { asWritten, isData, mustBeData } from './in-memory.ts';
import { splitIndependent } from './independent.ts';
import { KeyFields, triedFieldsLimit } from './key-fields.ts';
import { eventsOfOperation, hasAnswer, isNested, isOperationRecord, needsValue, normalizeEventType, normalizeWord } from './operations.ts';
import { contradictingTimes, hasOnlySmallSteps, type Located, parseEventTime, sortByTime, type Time } from './times.ts';

export interface RecordOptions {
  /** Whether values are pairs `[key value]`, as in Jepsen's `independent` tests. Default: detected from the first calls. */
  readonly independent?: boolean;
  /** The fields whose names are not among the usual spellings. */
  readonly fields?: FieldMap;
  /** For the name of an operation, the name under which it is read. The empty name skips its records. */
  readonly operations?: Readonly<Record<string, string>>;
  /** Called for each field of a client's event that is not read. The reader of columns knows only the name. May throw ParseError. */
  readonly onField?: (name: string, value: unknown, event: ParsedEvent | undefined, line: number) => void;
  /** Called for each field with which an `ok` says that it failed, unless the reader takes it as the result. May throw ParseError. */
  readonly onFailedOk?: (name: string, value: unknown, line: number, event?: ParsedEvent) => void;
  /** Called for an incomplete last record, which is left out. A reader of long files may not know its line. May throw ParseError. */
  readonly onIgnored?: (what: string, line: number) => void;
  /** Called when the whole history has been read. */
  readonly onLayout?: (layout: HistoryLayout) => void;
  /** What orders the events if their times contradict their lines. Default: both orders must give the same verdict. */
  readonly order?: 'lines' | 'time';
  /** The model that will check the history. The operations of a built-in model may have any letter case, and the result false. */
  readonly model?: Model;
  /** The process and the operation of events that name none. */
  readonly defaults?: { readonly process?: number; readonly f?: string };
  /** Whether the operations have the names and values of the built-in models, and so their rules. Default: whether `model` is built in. */
  readonly isBuiltIn?: boolean;
  /** Whether the values name their keys, so that no unknown field can be the key. */
  readonly keysInValues?: boolean;
  /** Whether the history may consist of completions alone, as in Elle. */
  readonly mayLackInvocations?: boolean;
}

export interface HistoryLayout {
  /** The field of each role that the history has. `index`, `node`, `error` and `seen` are listed only if they have another name. */
  readonly fields: FieldMap;
  /** `both`: the times contradict the lines, so each order is checked. */
  readonly order: 'lines' | 'time' | 'both';
  /** The initial value of every key, if the format defines it. */
  readonly init?: unknown;
}

export interface RecordedHistory extends Located {
  readonly warnings: readonly string[];
  /** The initial value of every key, if the format defines it. */
  readonly init?: unknown;
  /** The format is EDN or a log of Jepsen, so Jepsen's conventions apply. */
  readonly isJepsen?: boolean;
  /** The records have no outcome, so each that returned without an error counts as `ok`. */
  readonly assumesSuccess?: true;
  /** What the file leaves open. `checkParsed` gives no verdict that depends on it. */
  readonly doubts?: Doubts;
}

export interface Doubts {
  /** The history in the order of its times, which contradict the lines. */
  readonly byTime?: Located;
  /** Lines of successful reads without a value. Their events have the value null. */
  readonly valuelessLines?: readonly number[];
  /** Fields that may be the key, in a history without keys. */
  readonly keyFields?: readonly string[];
  /** Fields that may hold the results, in a history whose reads all have the value null. */
  readonly resultFields?: readonly string[];
  /** The history has only completions. Each got an invocation immediately before it, which is the latest possible place. */
  readonly lacksInvocations?: boolean;
  /** A table as it reads if two `cells` that are the same number are different values. */
  readonly spelled?: { readonly history: RecordedHistory; readonly cells: string };
  /** Why the history may hide a violation. */
  readonly incomplete?: string;
}

/** Reads the events or operation records that a program holds in memory. The line of a record is its position from 1. */
export function readRecords(records: readonly unknown[], options: RecordOptions = {}): RecordedHistory {
  const reader = new RecordReader(options, 'memory');
  for (const [i, record] of records.entries()) reader.add(asWritten(record), unitAt(i + 1));
  return reader.end();
}

/** In `memory`, an absent value is JavaScript's `undefined`, which stands for null. */
export type Origin = 'jepsen' | 'porcupine' | 'memory' | 'other';

const wholeOperations = ', or if a record is a whole operation, its times with --field call=NAME,return=NAME';
const addOutcome = ', or if there is none, add a field type with ok, fail or info';
const numberedOperation = (f: number): string =>
  `expected a record with call and return times to name its operation, got the number ${f}; replace each number by a name such as "get", "put" or "append"`;

const required = ['process', 'type', 'f'] as const;
const listedRoles: readonly Role[] = [...required, 'key', 'value', 'input', 'output', 'time', 'call', 'return', 'final'];

export class RecordReader {
  readonly events: ParsedEvent[] = [];
  private readonly lines: number[] = [];
  private readonly times: (Time | undefined)[] = [];
  private readonly rules = new SequenceRules();
  private readonly keys = new KeyKinds();
  private readonly clients = new ClientNumbers();
  private readonly valuelessLines: number[] = [];
  private readonly nestedMapper: FieldMapper;
  private readonly mapper: FieldMapper;
  private readonly options: RecordOptions;
  private readonly origin: Origin;
  private readonly isBuiltIn: boolean;
  /** The first record of a client, which decides whether records are events or whole operations. */
  private first: Mapped | undefined;
  private hasOperationRecords = false;
  /** The place of the first record, if that is a completion and the history may consist of such. */
  private firstCompletion: Unit | undefined;
  /** Whether any record has a field that can say how an operation ended. */
  private hasEnding = false;
  private readonly unseenRoles = new Set<string>(listedRoles);
  /** The fields that the user has named, if one of them is nested. */
  private readonly paths: readonly string[] | undefined;

  constructor(options: RecordOptions, origin: Origin) {
    this.options = options;
    this.origin = origin;
    this.mapper = new FieldMapper(options.fields, options.operations);
    this.nestedMapper = new FieldMapper({}, options.operations);
    const paths = Object.values(options.fields ?? {});
    this.paths = paths.some((path) => path.includes('.')) ? paths : undefined;
    this.isBuiltIn = options.isBuiltIn ?? (options.model !== undefined && isBuiltIn(options.model));
  }

  add(record: unknown, unit: Unit): void {
    if (!isFields(record)) {
      const got = unit.text.slice(0, 40) || excerpt(record);
      throw errorAt(unit, 0, 'not-an-event', `expected a JSON object with process, type and f, got ${got}`);
    }
    const mapped = this.mapper.map(record, unit);
    if (this.isSkipped(mapped)) return;
    const { process, type, value, f = this.options.defaults?.f } = mapped.fields;
    const isWhole = this.hasOperationRecords || isOperationRecord(mapped) || (f === 'txn' && Array.isArray(value));
    const isFault = this.clients.isNemesis(process, isWhole ? 'ok' : type);
    this.hasEnding ||= type !== undefined || mapped.fields.return !== undefined || mapped.fields.error !== undefined;
    if (this.first === undefined && !isFault) {
      this.first = mapped;
      this.hasOperationRecords = isOperationRecord(mapped);
      if (this.options.mayLackInvocations === true && !this.hasOperationRecords && normalizeEventType(type) !== 'invoke')
        this.firstCompletion = unit;
    }
    if (isFault ? !isOperationRecord(mapped) : !this.hasOperationRecords) this.addEvent(mapped, isFault, unit);
    else if (!isFault) for (const event of eventsOfOperation(mapped, this.nestedMapper, unit)) this.addEvent(event, false, unit);
    const event = this.events.at(-1);
    if (!isFault && event !== undefined) this.noteRoles(mapped, event, unit.line);
  }

  end(): RecordedHistory {
    const { lines, options, origin, valuelessLines, first } = this;
    const [unmatched] = this.mapper.unmatched;
    if (unmatched !== undefined && first !== undefined) {
      const message = `--field: no record has the field ${excerpt(unmatched)}; the first has ${listed(Object.keys(first.record))}`;
      throw new ParseError('bad-field', message, lines[0] ?? 1, 1);
    }
    if (this.hasOperationRecords && !this.hasEnding && first !== undefined)
      throw missingField('return', 'a return time or an outcome in some operation', first.record, unitAt(lines[0]));
    const split = splitIndependent(
      { events: this.events, lines },
      origin === 'porcupine' ? false : options.independent,
      origin === 'jepsen',
    );
    const events = split ?? this.events;
    const warnings = [...reconcileAnswers(events, lines, this.isBuiltIn), ...this.clients.warnings];
    if (split !== undefined && options.independent === undefined) warnings.push(pairsWarning);
    if (valuelessLines.length > 0) warnings.push(`a missing value is read as null (${inLines(valuelessLines)})`);
    const keyFields = options.fields?.key === undefined && options.keysInValues !== true ? this.examineKeys(events, warnings) : [];
    const namesIgnored = this.hasOperationRecords && options.onField === undefined;
    const ignored = namesIgnored ? (first?.others ?? []).filter((name) => !isMetadata(name) && !isSuccessFlag(name)) : [];
    if (ignored.length > 0) warnings.push(`the fields ${listed(ignored)} are ignored; --field ROLE=NAME gives a field a role`);
    const { byTime, ...ordered } = this.ordered({ events, lines }, warnings);
    const isResultMapped = (options.fields?.value ?? options.fields?.output) !== undefined;
    const resultFields = this.isBuiltIn && !isResultMapped ? possibleResults(events) : [];
    const doubts = {
      ...this.doubtOfClock(),
      ...(resultFields.length === 0 ? {} : { resultFields }),
      ...(byTime === undefined ? {} : { byTime }),
      ...(valuelessLines.length === 0 || origin === 'memory' ? {} : { valuelessLines }),
      ...(keyFields.length === 0 ? {} : { keyFields }),
      ...(this.firstCompletion === undefined ? {} : { lacksInvocations: true }),
    };
    const isPorcupine = (origin === 'porcupine' || (first !== undefined && isNested(first))) && events.every(isOfPorcupine);
    const outcomes = this.hasOperationRecords && first?.fields.type === undefined ? { assumesSuccess: true as const } : {};
    const start = isPorcupine ? { init: '' } : {};
    const order = this.hasOperationRecords ? 'time' : (options.order ?? 'lines');
    const seen = listedRoles.filter((role) => !this.unseenRoles.has(role)).map((role) => [role, role]);
    const fields = { ...Object.fromEntries(seen), ...this.mapper.renamed };
    options.onLayout?.({ fields, order: byTime === undefined ? order : 'both', ...start });
    return {
      ...(origin === 'jepsen' || origin === 'porcupine' ? { isJepsen: true } : {}),
      ...ordered,
      ...outcomes,
      warnings,
      ...start,
      ...(Object.keys(doubts).length === 0 ? {} : { doubts }),
    };
  }

  /** `event` is the last one that came from the record. A field with a role is unread if another field has taken its place. */
  private noteRoles({ record, fields }: Mapped, event: ParsedEvent, line: number): void {
    for (const role in fields) if (this.unseenRoles.has(role) && (fields[role as Role] ?? null) !== null) this.unseenRoles.delete(role);
    const { onField } = this.options;
    if (onField === undefined || fields === record) return;
    const note = (role: Role): void => {
      if ((fields[role] ?? null) !== null) onField(this.mapper.renamed[role] ?? role, fields[role], event, line);
    };
    if (this.paths !== undefined) for (const [path, value] of besidePaths(record, this.paths)) onField(path, value, event, line);
    for (const role of this.hasOperationRecords ? (['time'] as const) : (['call', 'return'] as const)) note(role);
    if (event.type !== 'ok' || (fields.value ?? null) === null || !isData(fields.output) || !isData(fields.value)) return;
    if (saysMoreThanSuccess(event.f, event.value, fields.output)) note('output');
    else if (needsValue('ok', event.f) && !equal(event.value, fields.value)) note('value');
  }

  private isSkipped({ fields }: Mapped): boolean {
    return fields.f === '' && this.options.operations !== undefined;
  }

  private addEvent(mapped: Mapped, isFault: boolean, unit: Unit): void {
    if (this.isSkipped(mapped)) return;
    const { record, fields, others } = mapped;
    const event: Record<string, unknown> = { ...this.options.defaults, ...fields };
    // Times alone order whole operations, so Porcupine's client is optional. Each operation is then a client of its own.
    if (this.hasOperationRecords || this.firstCompletion !== undefined) event['process'] ??= Math.floor(this.events.length / 2);
    for (const role of required)
      if (event[role] === undefined)
        throw missingField(role, `${role} in every record`, record, unit, role === 'type' ? wholeOperations : '');
    if (typeof fields.f === 'number' && this.hasOperationRecords) throw errorAt(unit, 0, 'bad-field', numberedOperation(fields.f));
    for (const name of others) if (name !== '__proto__' && !isStandardName(name)) event[name] = record[name];
    const { key, node, error, time } = fields;
    event['type'] = normalizeEventType(fields.type);
    if (!isFault) {
      event['process'] = this.clients.numberOf(event['process']);
      if (this.isBuiltIn && !needsValue('ok', fields.f) && !needsValue('invoke', fields.f)) event['f'] = normalizeWord(fields.f);
      if (this.isBuiltIn && event['type'] === 'ok' && isRefusable(event['f'])) this.mustAgreeWithOk(mapped, unit);
      if (fields !== record || fields.value === undefined) event['value'] = this.valueOf(mapped, event['type'], event['f'], unit);
    }
    if (this.origin === 'memory' && !isFault) for (const name of ['key', 'value', 'seen']) mustBeData(event[name], name, unit);
    if (key !== undefined && key !== null) event['key'] = this.keys.nameOf(mustBeShallow(key, 'key', unit), unit, 'key');
    if (typeof (node ?? '') !== 'string') event['node'] = JSON.stringify(mustBeShallow(node, 'node', unit));
    if (typeof (error ?? '') !== 'string') event['error'] = JSON.stringify(mustBeShallow(error, 'error', unit));
    const exactTime = parseEventTime(time);
    if (typeof time === 'string' && exactTime !== undefined && time.endsWith('n')) event['time'] = Number(exactTime);
    // Each of several joined logs counts from 0, and a program's array is its own order.
    if (this.options.order !== undefined || this.origin === 'memory') delete event['index'];
    const parsed = asEvent(event, unit);
    if (!isFault && parsed.type === 'ok') this.noteFailures(mapped, parsed, unit);
    if (!isFault) for (const name of others) if (!isSuccessFlag(name)) this.options.onField?.(name, record[name], parsed, unit.line);
    if (parsed.f === 'drain' && this.origin === 'jepsen' && this.isBuiltIn && this.options.model !== undefined) mustBeOrdered(parsed, unit);
    if (this.firstCompletion !== undefined && !isFault) this.addInvocationOf(parsed, this.firstCompletion, unit, exactTime);
    this.rules.check(parsed, unit, exactTime !== undefined);
    this.rules.times.addField(time, unit.line, exactTime);
    this.events.push(this.firstCompletion === undefined ? parsed : { index: this.events.length >> 1, ...parsed });
    this.lines.push(unit.line);
    this.times.push(exactTime);
  }

  private addInvocationOf(completion: ParsedEvent, first: Unit, unit: Unit, time: Time | undefined): void {
    if (completion.type === 'invoke') {
      const message = `the first event of a client is a completion, but line ${unit.line} is an invoke; every completion needs an invoke before it, unless none has one`;
      throw errorAtField(first, 'process', 'completion-without-invoke', message);
    }
    const { index = this.events.length >> 1, error: _, seen: __, ...call } = completion;
    const invocation = { ...call, type: 'invoke' as const, value: hasAnswer(call.f) ? null : call.value };
    this.rules.check(invocation, unit);
    this.events.push({ ...invocation, index });
    this.lines.push(unit.line);
    this.times.push(time);
  }

  /** Jepsen's clients may add an error to an operation that took effect nevertheless. */
  private mustAgreeWithOk(mapped: Mapped, unit: Unit): void {
    const denial = this.origin === 'jepsen' ? undefined : denialIn(mapped);
    if (denial === undefined) return;
    const remedy = 'record an operation without effect with the type fail, and one of unknown outcome with info';
    throw errorAt(unit, 0, 'unclear-result', `expected an ok to report no failure, got ${excerpt(denial)}; ${remedy}`);
  }

  private noteFailures({ record, fields, others }: Mapped, event: ParsedEvent, { line }: Unit): void {
    const { onFailedOk } = this.options;
    if (onFailedOk === undefined) return;
    const isJepsen = this.origin === 'jepsen';
    if (reportsFailure('error', fields.error, isJepsen)) onFailedOk('error', fields.error, line, event);
    for (const name of others) {
      const isResult = this.isBuiltIn && isRefusable(event.f) && isSuccessFlag(name);
      if (isResult) continue;
      if (reportsFailure(name, record[name], isJepsen)) onFailedOk(name, record[name], line, event);
      else if (isSuccessFlag(name) && isFalse(record[name])) this.options.onField?.(name, record[name], event, line);
    }
  }

  /** The argument of a call, or the result of a completion. */
  private valueOf({ record, fields, others }: Mapped, type: unknown, f: unknown, unit: Unit): unknown {
    const role = type === 'ok' ? 'output' : 'input';
    const value = fields.value;
    const specific = fields[role];
    const isGiven = this.options.fields?.[role] !== undefined;
    const flag = type === 'ok' && this.isBuiltIn ? others.find((name) => isFalse(record[name]) && isSuccessFlag(name)) : undefined;
    if (type === 'ok' && this.isBuiltIn && isRefusable(f) && (specific === false || flag !== undefined)) return false;
    if (flag !== undefined && this.hasOperationRecords && this.options.fields?.type === undefined)
      throw missingField(
        'type',
        `the outcome fail (no effect) or info (unknown) where ${excerpt(flag)} is false`,
        record,
        unit,
        addOutcome,
      );
    if (specific !== undefined && (value === undefined || isGiven)) return specific;
    if (!needsValue(type, f)) return value;
    if (value === null && (specific ?? null) !== null && this.options.fields?.value === undefined)
      throw missingField(role, `one value for the ${type} of ${f}, not both null and ${excerpt(specific)}`, record, unit);
    if (value !== undefined || (this.origin === 'memory' && 'value' in record)) return value;
    const isMisnamed =
      (fields.return ?? fields.seen ?? (type === 'ok' ? fields.input : null) ?? null) !== null || others.some((name) => !isMetadata(name));
    const isMapped = isGiven || this.options.fields?.value !== undefined;
    if ((isMisnamed && !isMapped) || (type === 'invoke' && this.isBuiltIn && this.origin !== 'memory'))
      throw missingField(type === 'ok' ? 'output' : 'value', `a value in the ${type} of ${f}`, record, unit);
    if (this.isBuiltIn) this.valuelessLines.push(unit.line);
    return null;
  }

  /** Throws if only some calls have a key. If none has, returns the fields that look like one: few values, and one in every call. */
  private examineKeys(events: readonly ParsedEvent[], warnings: string[]): string[] {
    // A transaction of `multi-register` names its registers in its steps.
    const isCall = ({ process, type, f }: ParsedEvent): boolean =>
      type === 'invoke' && typeof process === 'number' && (f !== 'txn' || this.options.model === undefined);
    const keyless = events.findIndex((event) => event.key === undefined && isCall(event));
    if (keyless === -1) return [];
    if (events.some((event) => event.key !== undefined && isCall(event))) {
      if (!this.isBuiltIn) return [];
      const remedy = 'with --field key=NAME, the calls without that field share the key ""';
      if (this.origin !== 'memory')
        throw new ParseError('bad-field', `expected a key, as in other calls, got none; ${remedy}`, this.lines[keyless] ?? 1, 1);
      warnings.push('only some calls have a key; the others share the key ""');
      return [];
    }
    const fields = new KeyFields(this.first?.others ?? []);
    for (const event of events) if (isCall(event)) fields.add(event);
    return fields.found(warnings);
  }

  /** If all operations overlap, nearly any answers are valid. A single client keeps its own order. */
  private doubtOfClock(): Pick<Doubts, 'incomplete'> {
    const { events, times } = this;
    const isByTime = this.hasOperationRecords || this.options.order === 'time';
    if (!isByTime || events.length <= 2 * exampleOperationsLimit || times.some((time) => time !== times[0])) return {};
    if (events.every(({ process }) => process === events[0]?.process)) return {};
    return { incomplete: `the times do not order the operations, because all are ${times[0]}; record them with a finer clock` };
  }

  private ordered(history: Located, warnings: string[]): Located & { readonly byTime?: Located } {
    const { events, lines } = history;
    const { times, rules } = this;
    const order = this.hasOperationRecords ? 'time' : this.options.order;
    if (order === undefined && this.options.fields?.time === undefined && this.first?.fields.time === undefined) {
      for (const name of this.first?.others.filter(mayBeTime) ?? []) {
        const found = contradictingTimes(events, name);
        if (found === undefined) continue;
        warnings.push(`the field ${excerpt(name)} decreases like the times of joined logs; if it is the time, use --field time=${name}`);
        const { lostTies: _, ...byTime } = sortByTime(history, found);
        return { ...history, byTime };
      }
    }
    const processAt = (i: number): number => (typeof events[i]?.process === 'number' ? events[i].process : -1);
    const isOneLog = (): boolean =>
      this.origin === 'jepsen' || (this.firstCompletion === undefined && events.every(({ index }) => index !== undefined));
    if (order === 'lines' || (order === undefined && (!rules.times.decreases || (isOneLog() && hasOnlySmallSteps(times, processAt))))) {
      warnings.unshift(...rules.times.warnings);
      return history;
    }
    const timeless = events.findIndex(({ type }, i) => times[i] === undefined && type !== 'info' && processAt(i) >= 0);
    if (timeless !== -1) {
      const why = order === 'time' ? 'to order the events by time' : 'because the times seem to contradict the order of lines';
      const message = `expected a time as a number or in ISO 8601, ${why}; name its field with --field time=NAME, or use --order lines`;
      throw new ParseError('bad-time', message, lines[timeless] ?? 1, 1);
    }
    const { lostTies, ...byTime } = sortByTime(history, times);
    if (order === undefined) warnings.unshift(...rules.times.warnings);
    if (lostTies > 0)
      warnings.push(`the times are coarse: ${lostTies} of the calls count as concurrent with their client's previous operation`);
    return order === 'time' ? byTime : { ...history, byTime };
  }
}

/** The EDN reader sorts a set, and that order must not count as the order of a queue. */
function mustBeOrdered({ type, value }: ParsedEvent, unit: Unit): void {
  if (type !== 'ok' || !Array.isArray(value) || value.length < 2 || !/:(?:value|drain)\s+#\{/.test(unit.text)) return;
  throw errorAt(unit, 0, 'bad-field', 'expected a drain to return a vector in the order of its takes, got a set, which has no order');
}

/** A client may copy its call, with the value null, and add the result under a name of its own. */
function possibleResults(events: readonly ParsedEvent[]): string[] {
  const names = new Set<string>();
  for (const event of events) {
    if (event.type !== 'ok' || !needsValue('ok', event.f)) continue;
    if (event.value !== null) return [];
    for (const [name, value] of Object.entries(event)) if ((value ?? null) !== null && mayBeResult(name) && isData(value)) names.add(name);
  }
  return [...names].slice(0, triedFieldsLimit);
}

/** Porcupine's stores return "" for a key that was not written. A store that returns nil, or has other operations, begins with nil. */
function isOfPorcupine({ process, type, f, value }: ParsedEvent): boolean {
  if (typeof process !== 'number') return true;
  return f === 'append' || f === 'put' || (f === 'get' && (type !== 'ok' || value !== null));
}

/** Gives each client a number of its own: the one that its name ends with, if that is free. */
class ClientNumbers {
  private readonly numbers = new Map<unknown, number>();
  private readonly used = new Set<number>();
  private readonly renamed: string[] = [];
  private next = 0;

  /** Jepsen gives all events of a nemesis the type `info`; a client's first event is an invocation. */
  isNemesis(process: unknown, type: unknown): boolean {
    if (typeof process !== 'string' || this.numbers.has(process) || /^\d+$/.test(process)) return false;
    return /nemesis/i.test(process) || normalizeEventType(type) === 'info';
  }

  /** A value that is neither a name nor a number is returned unchanged, for `asEvent` to refuse. */
  numberOf(process: unknown): unknown {
    const client = typeof process === 'string' && /^\d{1,15}$/.test(process) ? Number(process) : process;
    const known = this.numbers.get(client);
    if (known !== undefined || (typeof client !== 'string' && typeof client !== 'number')) return known ?? client;
    while (this.used.has(this.next)) this.next += 1;
    const wanted = typeof client === 'number' ? client : Number(/\d{1,6}$/.exec(client)?.[0] ?? Number.NaN);
    const number = (typeof client === 'string' && Number.isNaN(wanted)) || this.used.has(wanted) ? this.next : wanted;
    if (number !== wanted) this.renamed.push(`${client} = ${number}`);
    this.numbers.set(client, number);
    this.used.add(number);
    return number;
  }

  get warnings(): string[] {
    return this.renamed.length === 0 ? [] : [`clients are shown as numbered processes: ${listed(this.renamed)}`];
  }
}
