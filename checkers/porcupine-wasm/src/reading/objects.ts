/** How the models of linearizability read a history, as events or as the columns of a long file. */
import { checkParsedColumns, decideParsed, type ParsedCheck, type ParsedCheckOptions } from '../check-parsed.ts';
import { type ColumnHistory, eventAt, eventTypes, nothing } from '../columns/index.ts';
import { saysEmpty } from '../formats/answers.ts';
import { listed } from '../formats/fields.ts';
import type { RecordedHistory } from '../formats/records.ts';
import { words } from '../formats/spellings.ts';
import type { Located } from '../formats/times.ts';
import type { HistoryEvent } from '../history.ts';
import type { Model } from '../model.ts';
import { operationsOf } from '../models/operation.ts';
import type { Decide } from '../recorded.ts';
import { completedValues } from './completed-values.ts';
import type { ReadingLog } from './log.ts';
import type { Vocabulary } from './vocabulary.ts';

const resultsOf: Readonly<Record<string, readonly string[]>> = {
  lease: ['acquire'],
  log: ['append'],
  'versioned-register': ['write', 'cas'],
};

const idempotentOf: Readonly<Record<string, readonly string[]>> = { set: ['add'], kv: ['delete'] };
const withRegisters: readonly string[] = ['register', 'cas-register', 'kv'];

/** A user's model has no `name` here, and refuses what it does not know itself. */
export function objectVocabulary({ collection = 'set' }: Model, name: string): Vocabulary {
  const operations = operationsOf[name];
  if (operations === undefined) return {};
  return {
    operations: collection === 'set' ? operations : [...operations, 'drain'],
    results: resultsOf[name] ?? [],
    idempotent: idempotentOf[name] ?? [],
    hasRegisters: withRegisters.includes(name),
  };
}

/** Throws ParseError for a history that does not fit the model. */
export function checkObjectEvents(model: Model, read: RecordedHistory, options: ParsedCheckOptions, decide?: Decide): ParsedCheck<Located> {
  return withFailedAnswers(decideParsed(model, read, options, decide), read.events, options);
}

/** Undefined if the history must be read as events, also to report an error. */
export function checkObjectColumns(
  model: Model,
  read: ColumnHistory,
  options: ParsedCheckOptions,
  log: ReadingLog | undefined,
): ParsedCheck<ColumnHistory> | undefined {
  const checked = checkParsedColumns(model, read, options);
  if (checked === undefined) return undefined;
  const at = (position: number): HistoryEvent => eventAt(read.columns, position);
  const mayBeCompleted = read.isJepsen === true && checked.result.verdict !== 'valid' && withRegisters.includes(model.name);
  if (mayBeCompleted && completedValues(read.lines.length, at, checked.model.init).length > 0) return undefined;
  if (log !== undefined) noteResults(read, log);
  const mayRepeat = idempotentOf[model.name]?.some((f) => read.columns.functions.includes(f)) === true;
  if (log !== undefined && mayRepeat && read.columns.values?.includes(true) === true)
    for (let event = 0; event < read.lines.length; event += 1) log.addEvent(at(event), read.lines[event]);
  return withFailedAnswers(checked, failedEvents(read), options);
}

type Failure = { readonly type: string; readonly f: string; readonly error?: string | undefined };

/** A failed operation says nothing, but some clients record an empty queue or a missing key as a failure. A pass gets a hint of that. */
function withFailedAnswers<History>(
  checked: ParsedCheck<History>,
  events: Iterable<Failure>,
  { nil }: ParsedCheckOptions,
): ParsedCheck<History> {
  if (checked.result.verdict !== 'valid' || nil === 'nothing') return checked;
  for (const event of events) {
    if (!mayHaveFoundNothing(event)) continue;
    const found = `a ${event.f} that failed ${event.error === undefined ? 'without an error' : `with ${listed([event.error])}`}`;
    const warning = `${found} is ignored; if it found nothing, record it as an ok with the value null`;
    return { ...checked, warnings: [...checked.warnings, warning] };
  }
  return checked;
}

function mayHaveFoundNothing({ type, f, error }: Failure): boolean {
  if (type !== 'fail' && (type !== 'info' || error === undefined)) return false;
  if (f === 'dequeue' || f === 'pop') return saysEmpty(error ?? 'empty');
  return (f === 'read' || f === 'get') && words.missing.test(error ?? '');
}

function noteResults({ columns: { process, type, f, functions, value, values }, lines }: ColumnHistory, log: ReadingLog): void {
  const invoke = eventTypes.indexOf('invoke');
  const ok = eventTypes.indexOf('ok');
  const decoded = (code = nothing): unknown => (code === nothing ? null : values === undefined ? code : values[code]);
  const calls: (number | undefined)[] = [];
  for (let event = 0; event < lines.length; event += 1) {
    const client = process[event] ?? -1;
    if (client < 0) continue;
    if (type[event] === invoke) calls[client] = value[event];
    else if (type[event] === ok && value[event] !== calls[client])
      log.addResult(functions[f[event] ?? 0] ?? '', decoded(calls[client]), decoded(value[event]), lines[event] ?? 1);
  }
}

function* failedEvents({ columns: { type, f, functions, extras } }: ColumnHistory): Generator<Failure> {
  const fail = eventTypes.indexOf('fail');
  for (let event = type.indexOf(fail); event !== -1; event = type.indexOf(fail, event + 1))
    yield { type: 'fail', f: functions[f[event] ?? 0] ?? '', error: extras?.get(event)?.error };
}
