/**
 * Histories as typed arrays. If operations only read and write unique values, the columns go directly to the zone check, and no objects are
 * created; all others are converted to events and checked as usual. Depends on models, events and tier 1.
 */

import { tornEnd } from '../formats/event.ts';
import type { RecordOptions } from '../formats/records.ts';
import { type ColumnHistory, ColumnReader, readJsonlColumns, scanJsonl } from './read-jsonl.ts';

export { type ColumnHistory, ColumnReader, readJsonlColumns };

import { Numbering } from '../canonical.ts';
import type { CheckOptions, CheckResult } from '../evidence.ts';
import { type Evidence, evidenceAt, invalidResult, type PartitionResult } from '../evidence.ts';
import { detect, detectCharacters, type FormatName, ParseError } from '../formats/index.ts';
import type { OperationReference } from '../history.ts';
import { type HistoryEvent, isClients } from '../history.ts';
import type { Model } from '../model.ts';
import { withZones, type ZoneMemory, zoneBytes } from '../tier1/zones.ts';
import { type Columns, columnsToEvents, eventAt, eventTypes, nothing, PositionsOfKeys, typeInvoke, validate } from './columns.ts';
import {
  KeyValues,
  layOutKeys,
  type NumberedValues,
  numberValues,
  operationsThatHold,
  processesLimit,
  type Survey,
  survey,
  witnesses,
} from './numbers.ts';

export { type Columns, eventAt, eventTypes, isColumns, nothing } from './columns.ts';

type CheckEvents<State> = (model: Model<State>, history: readonly HistoryEvent[], options: CheckOptions, spentMs: number) => CheckResult;

const defaultMemoryBytes = 2 ** 30;
/** Of an event as an object. */
const objectBytes = 200;

/**
 * The same result for each key as from `check`. An invalid key of more than `wholeKeyEvents` events is explained only by the operations on
 * the values that contradict each other: the others cannot make it valid, and would be a million objects. `history`: the events themselves,
 * if the columns were made from them.
 */
export function checkColumns<State>(
  model: Model<State>,
  columns: Columns,
  options: CheckOptions,
  checkEvents: CheckEvents<State>,
  history?: readonly HistoryEvent[],
): readonly PartitionResult[] {
  const started = performance.now();
  const atOnce = operationsThatHold(model, columns, options.memoryBytes ?? defaultMemoryBytes);
  if (atOnce !== undefined && atOnce > 0 && model.partition === undefined) {
    return [{ key: columns.key === undefined ? '' : (columns.keys?.[0] ?? ''), verdict: 'valid', operations: atOnce, configurations: 0 }];
  }
  const surveyed = canBeSplit(model, columns) ? survey(model, columns) : undefined;
  const values = surveyed === undefined ? undefined : numberValues(columns, model.init);
  if (surveyed === undefined || values === undefined) {
    // Either the input is malformed, which `validate` or the pairing of events reports, or only objects can distinguish the values.
    validate(columns);
    if (history === undefined) options.reserve?.(columns.process.length * objectBytes);
    return checkEvents(model, history ?? columnsToEvents(columns, 'all'), options, performance.now() - started).partitions;
  }
  const { undecided, refuted } = decidePlainKeys(columns, surveyed, values, options);
  const eventOf = history === undefined ? undefined : (event: number): HistoryEvent => history[event] as HistoryEvent;
  const results = new Map<string, PartitionResult>();
  if (undecided.size > 0) {
    if (history === undefined)
      options.reserve?.([...undecided].reduce((sum, key) => sum + (surveyed.events[key] as number), 0) * objectBytes);
    const events =
      history !== undefined && undecided.size === surveyed.order.length ? history : columnsToEvents(columns, undecided, eventOf);
    const spentMs = performance.now() - started;
    for (const result of checkEvents(model, events, options, spentMs).partitions) results.set(result.key, result);
  }
  const positionsOfKeys = new PositionsOfKeys(columns);
  return surveyed.order.map((keyIndex): PartitionResult => {
    const key = columns.key === undefined ? '' : (columns.keys?.[keyIndex] ?? '');
    const operations = surveyed.operations[keyIndex] as number;
    const result = results.get(key);
    if (undecided.has(keyIndex) !== (result !== undefined)) throw new Error('porcupine-wasm: a key of the columns was not checked');
    if (result !== undefined) return result;
    if (!refuted.has(keyIndex)) return { key, verdict: 'valid', operations, configurations: 0 };
    // Events become objects only when the evidence of an invalid key is accessed, and only those of this key.
    const explained = (): Evidence =>
      explainKey(model, columns, positionsOfKeys.of(keyIndex), refuted.get(keyIndex), options, checkEvents, eventOf);
    return invalidResult(key, operations, 0, explained);
  });
}

/** Minimum time to explain an invalid key, even if the check has a smaller budget. */
const leastEvidenceMs = 1_000;

/** `calls`: the operations to keep, by the numbers of their calls within the key; undefined for all. */
function explainKey<State>(
  model: Model<State>,
  columns: Columns,
  keyEvents: Int32Array,
  calls: ReadonlySet<number> | undefined,
  options: CheckOptions,
  checkEvents: CheckEvents<State>,
  eventOf: (event: number) => HistoryEvent = (event) => eventAt(columns, event),
): Evidence {
  const positions = calls === undefined ? keyEvents : eventsOfCalls(columns, keyEvents, calls);
  const timeMs = Math.max(options.timeMs ?? 0, leastEvidenceMs);
  const [result] = checkEvents(
    model,
    Array.from(positions, eventOf),
    options.timeMs === undefined ? options : { ...options, timeMs },
    0,
  ).partitions;
  if (result?.evidence === undefined) {
    throw new Error(`porcupine-wasm: the model '${model.name}' is not consistent: what it calls plain is no reading and writing`);
  }
  return evidenceAt(calls === undefined ? result.evidence : ofPart(result.evidence), (event) => positions[event] ?? event);
}

/** The events of some calls of a key and of their completions. */
function eventsOfCalls({ process, type }: Columns, keyEvents: Int32Array, calls: ReadonlySet<number>): Int32Array {
  const open = new Set<number>();
  return keyEvents.filter((event, number) => {
    const who = process[event] as number;
    if (type[event] !== typeInvoke) return open.delete(who);
    if (calls.has(number)) open.add(who);
    return calls.has(number);
  });
}

/** A part of the operations shows which of them contradict each other, but not which states and orders were possible before. */
function ofPart(evidence: Evidence): Evidence {
  const nothing = { order: [], orderOmitted: 0, states: [], statesOmitted: 0, statesComplete: false, open: [], openOmitted: 0 };
  return { ...evidence, ...nothing };
}

/** Whether keys are partitions, and each appears once in the table. */
function canBeSplit<State>(model: Model<State>, { key, keys = [] }: Columns): boolean {
  return model.partition === undefined && (key === undefined || new Set(keys).size === keys.length);
}

interface PlainKeys {
  /** Keys that the columns cannot decide; their events are checked. */
  readonly undecided: Set<number>;
  /** Invalid keys, each with the calls that explain it; see `witnesses`. */
  readonly refuted: Map<number, ReadonlySet<number> | undefined>;
}

function decidePlainKeys(columns: Columns, surveyed: Survey, values: NumberedValues, options: CheckOptions): PlainKeys {
  const { order, operations, events, isPlain } = surveyed;
  const found: PlainKeys = { undecided: new Set(), refuted: new Map() };
  const starts = new Int32Array(operations.length);
  let total = 0;
  let mostOperations = 0;
  let mostEvents = 0;
  for (const keyIndex of order) {
    if (isPlain[keyIndex] === 0) {
      found.undecided.add(keyIndex);
      continue;
    }
    starts[keyIndex] = total;
    total += operations[keyIndex] as number;
    mostOperations = Math.max(mostOperations, operations[keyIndex] as number);
    mostEvents = Math.max(mostEvents, events[keyIndex] as number);
  }
  // Each operation mentions at most one value; the initial value and null are added.
  const valueCount = mostOperations + 2;
  const fits = zoneBytes(total, valueCount, mostEvents) <= (options.memoryBytes ?? defaultMemoryBytes);
  const decided =
    fits &&
    withZones(total, valueCount, mostEvents, (zones) => {
      layOutKeys(columns, surveyed, values, starts, zones.operations);
      checkKeys(surveyed, starts, keyValues(values.count, valueCount, starts.length), zones, found);
      return true;
    });
  if (decided !== true) for (const keyIndex of order) found.undecided.add(keyIndex);
  return found;
}

/** A single key whose numbers are close together needs no renumbering. */
function keyValues(count: number, capacity: number, keyCount: number): KeyValues | number {
  return keyCount === 1 && count <= capacity ? count : new KeyValues(count);
}

function checkKeys(
  surveyed: Survey,
  starts: Int32Array,
  values: KeyValues | number,
  zones: ZoneMemory,
  { undecided, refuted }: PlainKeys,
): void {
  for (const keyIndex of surveyed.order) {
    if (surveyed.isPlain[keyIndex] === 0) continue;
    const first = starts[keyIndex] as number;
    const count = surveyed.operations[keyIndex] as number;
    const eventCount = surveyed.events[keyIndex] as number;
    const valueCount = typeof values === 'number' ? values : values.renumber(zones.operations, keyIndex, first, first + count);
    const result = zones.check(first, count, valueCount, eventCount);
    if (result.verdict === 'repeated') undecided.add(keyIndex);
    if (result.verdict !== 'invalid') continue;
    refuted.set(keyIndex, witnesses(zones.operations, first, count, eventCount, result.conflict.events));
  }
}

/** Shorter histories are checked as fast as events. */
const worthwhileEvents = 2_000;
/** Number of different operations that a column of bytes can name. */
const functionsLimit = 256;

/**
 * A long history of a model with `plain` operations, as columns: the names determine what its operations do, so no other objects are
 * needed. Undefined if this is not faster, or if columns cannot represent the history. Other fields of the events are omitted, since they
 * matter only if these columns decide nothing.
 */
export function buildPlainColumns<State>(model: Model<State>, history: readonly HistoryEvent[]): Columns | undefined {
  const { plain } = model;
  if (plain === undefined || model.partition !== undefined || history.length < worthwhileEvents) return undefined;
  const columns = new PlainColumns(history.length);
  for (let i = 0; i < history.length; i += 1) {
    const event = history[i];
    if (event === undefined || !isClients(event, i)) columns.process[i] = -1;
    else if (!Object.hasOwn(plain, event.f) || !columns.add(i, event, event.process)) return undefined;
  }
  return columns.finish(history);
}

class PlainColumns {
  readonly process: Int32Array;
  private readonly type: Uint8Array;
  private readonly f: Uint8Array;
  private readonly key: Int32Array;
  private readonly value: Int32Array;
  private readonly functions: string[] = [];
  private readonly keys = new Map<string, number>();
  private readonly processes: number;
  /** For each process, the key of its last call. */
  private readonly keyOf: number[] = [];
  private wholeNumbers = true;

  constructor(length: number) {
    this.process = new Int32Array(length);
    this.type = new Uint8Array(length);
    this.f = new Uint8Array(length);
    this.key = new Int32Array(length);
    this.value = new Int32Array(length);
    this.processes = processesLimit(length);
  }

  add(i: number, { type, f, key, value }: HistoryEvent, process: number): boolean {
    if (!Number.isInteger(process) || process < 0 || process >= this.processes) return false;
    const isCall = type === 'invoke';
    const keyIndex = isCall ? this.keyIndex(key ?? '') : (this.keyOf[process] ?? 0);
    if (isCall) this.keyOf[process] = keyIndex;
    const position = this.functionIndex(f);
    if (position >= functionsLimit) return false;
    this.process[i] = process;
    this.type[i] = isCall ? 0 : eventTypes.indexOf(type);
    this.f[i] = position;
    this.key[i] = keyIndex;
    if (value === undefined || value === null) this.value[i] = nothing;
    else if (typeof value === 'number' && value === (value | 0) && value !== nothing) this.value[i] = value;
    else this.wholeNumbers = false;
    return true;
  }

  finish(history: readonly HistoryEvent[]): Columns {
    const { process, type, f, functions, value } = this;
    const columns = { process, type, f, functions, key: this.key, keys: [...this.keys.keys()], value };
    return this.wholeNumbers ? columns : { ...columns, values: this.tabulate(history) };
  }

  private keyIndex(key: string): number {
    const known = this.keys.get(key);
    if (known !== undefined) return known;
    this.keys.set(key, this.keys.size);
    return this.keys.size - 1;
  }

  /** A linear search is fast enough: there are two or three functions. */
  private functionIndex(f: string): number {
    const known = this.functions.indexOf(f);
    return known !== -1 ? known : this.functions.push(f) - 1;
  }

  private tabulate(history: readonly HistoryEvent[]): unknown[] {
    const positions = new Numbering();
    const values: unknown[] = [];
    for (let i = 0; i < history.length; i += 1) {
      const value = history[i]?.value;
      if (value === undefined || value === null) {
        this.value[i] = nothing;
        continue;
      }
      const position = positions.of(value);
      if (position === values.length) values.push(value);
      this.value[i] = position;
    }
    return values;
  }
}

/** The events that the evidence refers to, each at its own position; the others stay empty. `explain` needs no more. */
export function eventsNamed(columns: Columns, evidence: readonly Evidence[]): HistoryEvent[] {
  const events: HistoryEvent[] = new Array(columns.process.length);
  for (const { invoke, complete } of evidence.flatMap(referencedOperations)) {
    events[invoke] = eventAt(columns, invoke);
    if (complete !== null) events[complete] = eventAt(columns, complete);
  }
  return events;
}

function referencedOperations({ operation, order, states, open, contradiction }: Evidence): OperationReference[] {
  const changes = states.flatMap(({ lastChange }) => (lastChange === null ? [] : [lastChange]));
  return [operation, ...order, ...changes, ...open, ...(contradiction?.operations ?? [])];
}

/** Shorter files are read as fast by the other reader. */
export const longFileBytes: number = 8 * 2 ** 20;

/**
 * Reads long files of JSON lines directly into columns instead of a million objects. The result is the same as that of the other reader, or
 * undefined: then the caller must use the other reader, which knows every format and reports errors. Depends on formats and columns.
 *
 * The history as columns; undefined if it has another format, is not UTF-8, or is malformed or ambiguous.
 */
export function readLongFile(
  chunks: Iterable<Uint8Array>,
  format?: FormatName,
  onField?: RecordOptions['onField'],
  { onIgnored, onLayout }: RecordOptions = {},
): ColumnHistory | undefined {
  if (format !== undefined && format !== 'jsonl') return undefined;
  try {
    const { history, isUnambiguous, furtherFields, fields, isTorn } = scanJsonl(onlyIfJsonl(chunks, format));
    if (!isUnambiguous) return undefined;
    for (const name of furtherFields) onField?.(name, undefined, undefined, 1);
    if (isTorn) onIgnored?.(tornEnd, 1);
    onLayout?.({ fields, order: 'lines' });
    return history;
  } catch (error) {
    if (error instanceof ParseError || error instanceof OtherReader) return undefined;
    throw error;
  }
}

/** The file needs the other reader. */
class OtherReader extends Error {}

function* onlyIfJsonl(chunks: Iterable<Uint8Array>, format: FormatName | undefined): Generator<Uint8Array> {
  let isFirst = true;
  for (const chunk of chunks) {
    // If the first chunk ends within a character, the rest of it is enough to detect the format.
    if (isFirst && format === undefined && !beginsAsJsonl(new TextDecoder().decode(chunk))) throw new OtherReader();
    isFirst = false;
    yield chunk;
  }
  if (isFirst) throw new OtherReader();
}

function beginsAsJsonl(start: string): boolean {
  return start.trimStart().length >= detectCharacters && start.trimStart().startsWith('{') && detect(start) === 'jsonl';
}
