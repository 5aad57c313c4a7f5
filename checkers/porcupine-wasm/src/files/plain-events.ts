/**
 * The rules of `RecordReader` for records that are passed on one at a time. They cover the usual history; for anything that needs the whole
 * history, or an error message, this throws NotPlain.
 */
import { isRefusable, mayReportFailure, reportsFailure } from '../formats/answers.ts';
import { asEvent, KeyKinds, pairsWarning, TimeOrder, unitAt } from '../formats/event.ts';
import { type Fields, isFields, isStandardName, isSuccessFlag, mayBeResult, mayBeTime, type Role, roleOf } from '../formats/fields.ts';
import { decidingEvents, isIndependent, splitKeyAndValue } from '../formats/independent.ts';
import { KeyFields } from '../formats/key-fields.ts';
import { needsValue, normalizeWord } from '../formats/operations.ts';
import type { Origin, RecordOptions } from '../formats/records.ts';
import { hasOnlySmallSteps, parseEventTime, type Time } from '../formats/times.ts';
import type { ParsedEvent } from '../history.ts';
import type { EventFields } from './line-parser.ts';
import { NotPlain } from './long-edn.ts';

type Take = (event: ParsedEvent, line: number) => void;

/** `failure`: ignored, unless it contradicts an `ok`. */
type Meaning = 'final' | 'failure' | 'ignored';

/** Further fields, and names of operations, whose meaning is remembered. */
const namesLimit = 1000;
/** `asEvent` looks for rounded integers only if its text has a long number. */
const withLongNumber = { ...unitAt(), text: '0'.repeat(16) };

export class PlainEvents {
  private readonly options: RecordOptions;
  private readonly origin: Origin;
  private readonly take: Take;
  private readonly timeOrder = new TimeOrder();
  private readonly times: (Time | undefined)[] = [];
  private readonly processes: number[] = [];
  private readonly keys = new KeyKinds();
  /** The open call of each process. */
  private readonly calls: (EventFields | undefined)[] = [];
  private readonly furtherNames = new Map<string, Meaning>();
  private readonly operations = new Map<unknown, { readonly isRead: boolean; readonly isRefusable: boolean }>();
  /** The first events, while it is not known whether values are pairs. */
  private readonly waiting: [EventFields, number][] = [];
  private hasPairs: boolean | undefined;
  private keyFields: KeyFields | undefined;
  private readonly found: Partial<Record<Role, string>> = {};
  private lastIndex = -1;
  private hasIndexes = true;
  private hasKeys: boolean | undefined;
  private hasResult = false;
  private mayHaveResultField = false;

  constructor(options: RecordOptions, origin: Origin, take: Take) {
    this.options = options;
    this.origin = origin;
    this.take = take;
    this.hasPairs = origin === 'porcupine' ? false : options.independent;
  }

  /** For a record that may hold any JSON. Throws NotPlain and ParseError. */
  addUnusual(record: unknown, line: number): void {
    if (!isFields(record)) throw new NotPlain();
    if (typeof record['process'] === 'number') asEvent({ process: 0, type: 'ok', f: '', value: record['value'] }, withLongNumber);
    this.add(record as object as EventFields, line, true);
  }

  add(event: EventFields, line: number, hasFurtherField: boolean): void {
    const { process, type, index, time, node, error } = event;
    if (hasFurtherField) this.readFurtherFields(event, line);
    if (typeof process === 'number') this.noteRoles(event);
    if (index !== undefined && !(Number.isSafeInteger(index) && (index as number) > this.lastIndex)) throw new NotPlain();
    this.lastIndex = (index as number | undefined) ?? this.lastIndex;
    this.hasIndexes &&= index !== undefined;
    // The other reader numbers the events itself if an order is given.
    if (this.options.order !== undefined) event.index = undefined;
    const exactTime = parseEventTime(time);
    this.timeOrder.addField(time, line, exactTime);
    this.times.push(exactTime);
    this.processes.push(typeof process === 'number' ? process : -1);
    if (typeof process === 'string' ? !/nemesis/i.test(process) : !Number.isSafeInteger(process) || (process as number) < 0)
      throw new NotPlain();
    if (type !== 'invoke' && type !== 'ok' && type !== 'fail' && type !== 'info') throw new NotPlain();
    if (time !== undefined && typeof time !== 'number') event.time = String(time).endsWith('n') ? Number(exactTime) : undefined;
    if (node !== undefined && typeof node !== 'string') event.node = node === null ? undefined : JSON.stringify(node);
    if (type === 'ok' && reportsFailure('error', error, this.origin === 'jepsen')) throw new NotPlain();
    if (error !== undefined && typeof error !== 'string') event.error = error === null ? undefined : JSON.stringify(error);
    if (event.f === undefined) event.f = this.options.defaults?.f;
    if (typeof event.f !== 'string') throw new NotPlain();
    if (typeof process === 'number') this.keyFields ??= new KeyFields(this.options.keysInValues === true ? [] : Object.keys(event));
    if (this.hasPairs !== undefined) this.pass(event, line);
    else if (this.waiting.push([event, line]) === decidingEvents) this.decidePairs();
  }

  end(): { readonly warnings: string[]; readonly keyFields: string[] } {
    const { timeOrder, times, processes, options } = this;
    if (this.hasPairs === undefined) this.decidePairs();
    const isOneLog = (): boolean =>
      (this.hasIndexes || this.origin === 'jepsen') && hasOnlySmallSteps(times, (event) => processes[event] ?? -1);
    if (options.order === undefined && timeOrder.decreases && !isOneLog()) throw new NotPlain();
    if (options.isBuiltIn === true && this.mayHaveResultField && !this.hasResult) throw new NotPlain();
    const warnings = [...timeOrder.warnings, ...(this.hasPairs === true && options.independent === undefined ? [pairsWarning] : [])];
    options.onLayout?.({ fields: { process: 'process', type: 'type', ...this.found }, order: 'lines' });
    return { warnings, keyFields: (this.hasKeys === true ? undefined : this.keyFields?.found(warnings)) ?? [] };
  }

  private noteRoles({ f = null, key = null, value = null, time = null, final = null }: EventFields): void {
    const { found } = this;
    if (f !== null) found.f = 'f';
    if (key !== null) found.key = 'key';
    if (value !== null) found.value = 'value';
    if (time !== null) found.time = 'time';
    if (final !== null) found.final ??= 'final';
  }

  private readFurtherFields(event: EventFields, line: number): void {
    for (const name in event) {
      if (isStandardName(name) && name !== 'seen') continue;
      // The nemesis has fields such as `clock-offsets`.
      if (typeof event.process === 'string' && roleOf(name) === undefined) continue;
      const meaning = this.furtherNames.get(name) ?? this.meaningOf(name);
      const value = (event as object as Fields)[name];
      if (meaning === 'failure' && event.type === 'ok' && reportsFailure(name, value, this.origin === 'jepsen')) throw new NotPlain();
      if (meaning !== 'final' && name !== 'seen') this.options.onField?.(name, value, event as ParsedEvent, line);
      if (meaning !== 'final') continue;
      if (event.final !== undefined) throw new NotPlain();
      event.final = value;
      this.found.final = name;
    }
  }

  private meaningOf(name: string): Meaning {
    const role = roleOf(name);
    if ((role !== undefined && role !== 'final' && name !== 'seen') || isSuccessFlag(name) || mayBeTime(name)) throw new NotPlain();
    this.mayHaveResultField ||= mayBeResult(name);
    const meaning = role === 'final' ? role : mayReportFailure(name, this.origin === 'jepsen') ? 'failure' : 'ignored';
    if (this.furtherNames.size < namesLimit) this.furtherNames.set(name, meaning);
    return meaning;
  }

  private decidePairs(): void {
    const events = this.waiting.map(([event]) => ({ ...event, key: event.key ?? undefined, value: event.value ?? null }) as ParsedEvent);
    this.hasPairs = isIndependent(events, this.origin === 'jepsen');
    for (const [event, line] of this.waiting.splice(0)) this.pass(event, line);
  }

  private pass(event: EventFields, line: number): void {
    if (typeof event.process === 'number') this.readOperation(event, line);
    this.take(event as ParsedEvent, line);
  }

  private readOperation(event: EventFields, line: number): void {
    const { type, f } = event;
    const operation = this.operations.get(f) ?? this.operationOf(f);
    if (event.value === undefined && (type === 'invoke' || type === 'ok') && (this.hasPairs === true || needsValue(type, f)))
      throw new NotPlain();
    if (this.hasPairs === true) {
      const pair = splitKeyAndValue(event as ParsedEvent);
      if (pair === undefined && (type === 'invoke' || type === 'ok')) throw new NotPlain();
      if (pair !== undefined) {
        event.key = this.keys.nameOf(pair[0], unitAt(line), 'value');
        event.value = pair[1];
      }
    } else if (event.key !== undefined) event.key = event.key === null ? undefined : this.keys.nameOf(event.key, unitAt(line), 'key');
    const call = this.calls[event.process as number];
    this.calls[event.process as number] = type === 'invoke' ? event : undefined;
    if (type === 'invoke' ? call !== undefined : call?.f !== f || (type === 'ok' && (event.key ?? call?.key) !== call?.key))
      throw new NotPlain();
    if (type === 'invoke') {
      const hasKey = event.key !== undefined;
      this.hasKeys ??= hasKey;
      // A late read that is called with a pair may show that all values are pairs.
      const mayBePair = operation.isRead && !hasKey && this.options.independent === undefined && Array.isArray(event.value);
      if ((this.hasKeys !== hasKey && this.options.keysInValues !== true) || mayBePair) throw new NotPlain();
      if (!hasKey) this.keyFields?.add(event);
    } else if (type === 'ok') {
      this.hasResult ||= operation.isRead && event.value !== null;
      const mayBeRefused = event.value === false || (operation.isRefusable && event.error !== undefined && this.origin !== 'jepsen');
      if (mayBeRefused && this.options.isBuiltIn === true && !operation.isRead) throw new NotPlain();
    }
  }

  private operationOf(f: unknown): { readonly isRead: boolean; readonly isRefusable: boolean } {
    if (this.options.isBuiltIn === true && normalizeWord(f) !== f) throw new NotPlain();
    const operation = { isRead: needsValue('ok', f), isRefusable: isRefusable(f) };
    if (this.operations.size < namesLimit) this.operations.set(f, operation);
    return operation;
  }
}
