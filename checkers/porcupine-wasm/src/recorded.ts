/**
 * How the command lines interpret a recorded history, whatever its format: what a read of nil means, and when a history proves nothing.
 * `faultline check` and `porcupine-wasm` share these rules, so a file has the same verdict in both.
 */
import { equal } from './canonical.ts';
import { check } from './check.ts';
import { type Columns, eventAt, eventTypes, isColumns, isNothing, typeOk } from './columns/columns.ts';
import type { CheckOptions, CheckResult } from './evidence.ts';
import { asCandidate, asOperation, exampleOperationsLimit, type HistoryEvent } from './history.ts';
import type { Model } from './model.ts';

/** `value`: a read of nil saw nil. `nothing`: it carries no information. */
export type NilReads = 'value' | 'nothing';

/**
 * If an initial value is given, a client reports nil when it has read nothing, as in Knossos. Otherwise every register begins with nil,
 * so nil is a value. `init` is the initial value as the user gave it, undefined if none was given.
 */
export function nilReadsOf(init: unknown, option: NilReads | undefined): NilReads {
  const isEmpty = init === undefined || init === null || (typeof init === 'object' && Object.keys(init).length === 0);
  return option ?? (isEmpty ? 'value' : 'nothing');
}

interface WithoutNilReads<History> {
  readonly history: History;
  /** Positions of the answers that carry no information. */
  readonly ignored: readonly number[];
}

/** Replaces the check of linearizability for a history of events. */
export type Decide = (model: Model, history: readonly HistoryEvent[], budgets: CheckOptions) => CheckResult;

interface RecordedOptions extends CheckOptions {
  readonly nil?: NilReads | undefined;
  readonly decide?: Decide | undefined;
}

export interface RecordedCheck<History> extends WithoutNilReads<History> {
  readonly result: CheckResult;
}

/**
 * Checks a recorded history under these rules. `history` in the result is the one that was checked. Undefined for columns that do not show
 * whether nil was written: then its events must be checked. Throws HistoryError like `check`.
 */
export function checkRecorded(
  model: Model,
  recorded: readonly HistoryEvent[],
  options: RecordedOptions,
): RecordedCheck<readonly HistoryEvent[]>;
export function checkRecorded(model: Model, recorded: Columns, options: RecordedOptions): RecordedCheck<Columns> | undefined;
export function checkRecorded(
  model: Model,
  recorded: readonly HistoryEvent[] | Columns,
  { nil = 'value', decide, ...budgets }: RecordedOptions,
): RecordedCheck<readonly HistoryEvent[] | Columns> | undefined {
  const without = nil === 'value' ? { history: recorded, ignored: [] } : withoutNilReads(model, recorded);
  if (without === undefined) return undefined;
  const { history } = without;
  const result = decide === undefined || isColumns(history) ? check(model, history, budgets) : decide(model, history, budgets);
  // A history without a success always has an order, which must not count as a proof.
  const reason = result.verdict === 'valid' ? (whyNothingProven(recorded) ?? whyNothingObserved(model, without)) : undefined;
  return { ...without, result: reason === undefined ? result : { ...result, verdict: 'unknown', reason } };
}

/**
 * The history with every read of nil turned into a read without an answer, unless an operation wrote nil: then nil is a value. Undefined
 * for columns that do not show whether nil was written; the events of the history do.
 */
export function withoutNilReads(model: Model, history: readonly HistoryEvent[]): WithoutNilReads<readonly HistoryEvent[]>;
export function withoutNilReads(
  model: Model,
  history: readonly HistoryEvent[] | Columns,
): WithoutNilReads<readonly HistoryEvent[] | Columns> | undefined;
export function withoutNilReads(
  model: Model,
  history: readonly HistoryEvent[] | Columns,
): WithoutNilReads<readonly HistoryEvent[] | Columns> | undefined {
  if (!handlesNil(model)) return { history, ignored: [] };
  return isColumns(history) ? inColumns(history) : inEvents(model, history);
}

/** The warning about answers that `withoutNilReads` ignored; `name` returns the name of a position, such as `line 4`. */
export function nilReadsWarning(ignored: readonly number[], name: (event: number) => string): string[] {
  const [first] = ignored;
  if (first === undefined) return [];
  const what =
    ignored.length === 1 ? `the read of nil in ${name(first)} is` : `${ignored.length} reads of nil, the first in ${name(first)}, are`;
  return [
    `${what} ignored, because an initial value is given and no operation writes nil; --nil value treats nil as the value that was read`,
  ];
}

/**
 * The other reading of ignored reads: nil says that the key is missing, which it is until its first write. Returns the position of the
 * first read of nil that began after a write of its key had been acknowledged or read.
 */
export function firstLateNil(model: Model, length: number, at: (event: number) => HistoryEvent): number | undefined {
  const calls = new Map<number | string, number>();
  const writtenAt = new Map<string, number>();
  for (let position = 0; position < length; position += 1) {
    const event = at(position);
    if (event.type === 'invoke') calls.set(event.process, position);
    const invoke = calls.get(event.process);
    if (event.type !== 'ok' || typeof event.process !== 'number' || invoke === undefined) continue;
    const steps = (event.f === 'txn' ? event.value : [[event.f, at(invoke).key ?? '', event.value]]) as [string, unknown, unknown][];
    for (const [f, register, value = null] of steps) {
      const key = String(register);
      const isRead = f === 'r' || f === 'read' || f === 'get';
      if (isRead && seesNil(model, { ...event, f: 'read', value })) {
        const written = writtenAt.get(key);
        if (written !== undefined && (written < invoke || written === position)) return position;
      } else if (!writtenAt.has(key) && !(isRead && isInitial(model, key, value))) writtenAt.set(key, position);
    }
  }
  return undefined;
}

function isInitial({ name, init }: Model, key: string, value: unknown): boolean {
  if (name === 'versioned-register') return equal((init as unknown[])[1], (value as unknown[])[1]);
  return equal(name === 'multi-register' ? (init as Record<string, unknown>)[key] : init, value);
}

/** Whether `withoutNilReads` knows the reads of the model. */
export function handlesNil({ name }: Model): boolean {
  return registerModels.has(name);
}

/** Models whose reads may return nil if there is no value. */
const registerModels: ReadonlySet<string> = new Set(['register', 'cas-register', 'versioned-register', 'kv', 'multi-register']);

function inEvents(model: Model, history: readonly HistoryEvent[]): WithoutNilReads<readonly HistoryEvent[]> {
  const changed = [...history];
  const ignored: number[] = [];
  const open = new Map<number | string, number>();
  for (const [position, event] of history.entries()) {
    if (typeof event.process !== 'number') continue;
    if (event.type === 'invoke') {
      open.set(event.process, position);
      continue;
    }
    const invoke = open.get(event.process);
    const invocation = invoke === undefined ? undefined : history[invoke];
    if (invoke === undefined || invocation === undefined) continue;
    open.delete(event.process);
    if (event.type !== 'fail' && writesNil(invocation)) return { history, ignored: [] };
    if (event.type !== 'ok' || !seesNil(model, event)) continue;
    ignored.push(position);
    if (event.f === 'txn') {
      const isKept = (_: unknown, i: number): boolean => !accessOf((event.value as readonly unknown[])[i])?.seesNil === true;
      changed[invoke] = { ...invocation, value: (invocation.value as readonly unknown[]).filter(isKept) };
      changed[position] = { ...event, value: (event.value as readonly unknown[]).filter(isKept) };
    } else changed[position] = { ...event, type: 'info' };
  }
  const mayWriteNil = [...open.values()].some((position) => writesNil(history[position]));
  return mayWriteNil ? { history, ignored: [] } : { history: changed, ignored };
}

function writesNil(event: HistoryEvent | undefined): boolean {
  const { f, value = null } = event ?? { f: '' };
  if (f === 'write' || f === 'put') return value === null;
  if (f === 'cas') return Array.isArray(value) && (value[1] ?? null) === null;
  return f === 'delete' || (f === 'txn' && Array.isArray(value) && value.some((access) => accessOf(access)?.writesNil === true));
}

function seesNil(model: Model, { f, value = null }: HistoryEvent): boolean {
  if (f === 'txn') return Array.isArray(value) && value.some((access) => accessOf(access)?.seesNil === true);
  if (f !== 'read' && f !== 'get') return false;
  return value === null || (model.name === 'versioned-register' && Array.isArray(value) && value[1] === null);
}

/** A part of a transaction: `['r', register, value]`, or `['w', register, value]`. */
function accessOf(access: unknown): { readonly seesNil: boolean; readonly writesNil: boolean } | undefined {
  if (!Array.isArray(access)) return undefined;
  const [kind, , value = null] = access as readonly unknown[];
  return { seesNil: value === null && (kind === 'r' || kind === 'read'), writesNil: value === null && (kind === 'w' || kind === 'write') };
}

const info = eventTypes.indexOf('info');

function inColumns(columns: Columns): WithoutNilReads<Columns> | undefined {
  const { process, type, f, functions, value } = columns;
  const isRead = functions.map((name) => name === 'read' || name === 'get');
  const isWrite = functions.map((name) => name === 'write' || name === 'put');
  const types = Uint8Array.from(type);
  const ignored: number[] = [];
  for (let event = 0; event < process.length; event += 1) {
    const position = f[event] as number;
    if ((process[event] as number) < 0 || (isWrite[position] === true && !isNothing(value[event] as number))) continue;
    // Columns do not show whether another operation writes nil, or whether a write of nil failed; events do.
    if (isRead[position] !== true) return undefined;
    if (type[event] !== typeOk || !isNothing(value[event] as number)) continue;
    types[event] = info;
    ignored.push(event);
  }
  return { history: ignored.length === 0 ? columns : { ...columns, type: types }, ignored };
}

/** Why a history without a success proves nothing, although some order explains it; undefined for one with a success. */
export function whyNothingProven(history: readonly HistoryEvent[] | Columns): string | undefined {
  const length = isColumns(history) ? history.process.length : history.length;
  let hasOperation = false;
  for (let event = 0; event < length; event += 1) {
    const type = isColumns(history) ? typeInColumns(history, event) : typeInEvents(history[event]);
    if (type === 'ok') return undefined;
    hasOperation ||= type !== undefined;
  }
  if (!hasOperation) return 'no operations: nothing was checked';
  return 'no operation succeeded, so this history proves nothing';
}

/**
 * Writes alone always have an order, so some result must show a write, or follow one. Ignored reads of nil must not be all that was seen of a key
 * after a write either: they may show that the write was lost. Where nothing was written, nil agrees with the initial state.
 */
function whyNothingObserved(model: Model, { history, ignored }: WithoutNilReads<readonly HistoryEvent[] | Columns>): string | undefined {
  const length = isColumns(history) ? history.process.length : history.length;
  const nilReads = new Set(ignored);
  const calls = new Map<number, { readonly invoke: number; readonly invocation: HistoryEvent }>();
  const keys = new Map<string | undefined, { readonly writtenAt: number; seen?: 'nil' | 'value' }>();
  let hasTestedWrite = model.blind === undefined || length <= 2 * exampleOperationsLimit;
  let hasObserved = false;
  let hasChanged = false;
  let hasFailedRead = false;
  for (let complete = 0; complete < length; complete += 1) {
    const event = isColumns(history) ? eventAt(history, complete) : history[complete];
    if (typeof event?.process !== 'number') continue;
    if (event.type === 'invoke') calls.set(event.process, { invoke: complete, invocation: event });
    const open = calls.get(event.process);
    if (event.type === 'invoke' || open === undefined) continue;
    const call = { ...open, complete, completion: event };
    const candidate = event.type === 'info' ? undefined : asCandidate(model, call, asOperation(call));
    const observes = candidate !== undefined && (model.blind === undefined ? candidate.observes : !model.blind(candidate.operation));
    hasChanged ||= candidate !== undefined;
    hasFailedRead ||= event.type !== 'ok' && event.f === 'read';
    const key = keys.get(open.invocation.key);
    const followsWrite = key !== undefined && open.invoke > key.writtenAt;
    hasTestedWrite ||= observes && (followsWrite || model.step(model.init, candidate.operation) === undefined);
    if (observes && hasTestedWrite && ignored.length === 0) return undefined;
    hasObserved ||= observes;
    if (key === undefined) {
      if (candidate?.observes === false) keys.set(open.invocation.key, { writtenAt: complete });
    } else if (observes && event.f !== 'cas') key.seen = 'value';
    else if (nilReads.has(complete) && followsWrite) key.seen ??= 'nil';
  }
  if ([...keys.values()].some(({ seen }) => seen === 'nil'))
    return 'after an acknowledged write, every read of its key returned nil and was ignored; if nil means that the key was missing, use --nil value';
  if (hasObserved || (ignored.length > 0 && keys.size === 0))
    return hasTestedWrite
      ? undefined
      : 'every result fits the initial state, and none follows an acknowledged write of its key, so no write was tested';
  // Without `blind`, any success may depend on the state, as that of an acquire does. Then only failed reads show that evidence is missing.
  if (model.blind === undefined && hasChanged && !hasFailedRead) return undefined;
  return 'no read succeeded and no other result depends on the state, so nothing was observed';
}

/** Undefined for events that are not a client's, such as those of a nemesis. */
function typeInColumns({ process, type }: Columns, event: number): string | undefined {
  return (process[event] as number) < 0 ? undefined : eventTypes[type[event] as number];
}

function typeInEvents(event: HistoryEvent | undefined): string | undefined {
  return typeof event?.process === 'number' ? event.type : undefined;
}
