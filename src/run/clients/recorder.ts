import type {
  CallDetail,
  ClientEvent,
  Clock,
  Completion,
  HistoryEvent,
  Json,
  NemesisEventName,
  NodeId,
  Operation,
} from '../../core/index.ts';

/** Receives each event when it happens: the file first, then the checkers. */
type EventSink = (event: HistoryEvent) => void;

type NewEvent = { -readonly [Field in keyof ClientEvent]: ClientEvent[Field] };

/** Turns what happens into history events, with an index and a time that never goes back. */
export class Recorder {
  readonly #clock: Clock;
  readonly #sinks: EventSink[];
  readonly #keys = new Set<string>();
  readonly #otherKeys = new Set<string>();
  readonly #tally = { ok: 0, fail: 0, info: 0 };
  /** Whether an operation that may change something has succeeded. */
  hasChanged = false;
  #index = 0;
  #time = 0;

  constructor(clock: Clock, sinks: readonly EventSink[]) {
    this.#clock = clock;
    this.#sinks = [...sinks];
  }

  /** Adds a sink after the others. */
  listen(sink: EventSink): void {
    this.#sinks.push(sink);
  }

  /** Every key that an operation has touched: their own keys in order of first use, then the others. */
  get keys(): readonly string[] {
    return [...new Set([...this.#keys, ...this.#otherKeys])];
  }

  /** The newest of the operations' own keys. If they are all keyless, the newest key that one has touched. */
  get newestKey(): string | undefined {
    return [...this.#keys].at(-1) ?? [...this.#otherKeys].at(-1);
  }

  /** How the operations so far have ended. */
  get tally(): { readonly ok: number; readonly fail: number; readonly info: number } {
    return { ...this.#tally };
  }

  /** Must be called before the first byte is sent. Returns the event's index. */
  invoke(process: number, operation: Operation, node: NodeId | undefined, otherKeys: readonly string[] = [], detail?: CallDetail): number {
    if (operation.key !== undefined) this.#keys.add(operation.key);
    for (const key of otherKeys) this.#otherKeys.add(key);
    const event = this.#client(process, 'invoke', operation, operation.value, node);
    if (detail !== undefined) event.detail = detail;
    this.#emit(event);
    return event.index;
  }

  /** Must be called when the client knows the completion. */
  complete(process: number, operation: Operation, completion: Completion, node: NodeId | undefined, detail?: CallDetail): void {
    this.#tally[completion.type] += 1;
    this.hasChanged ||= completion.type === 'ok' && !operation.readOnly;
    const value = completion.type === 'ok' && (operation.readOnly || operation.answers === true) ? completion.value : operation.value;
    const event = this.#client(process, completion.type, operation, value, node);
    if (completion.type !== 'ok') event.error = completion.error;
    if (completion.type === 'fail' && completion.seen !== undefined) event.seen = completion.seen;
    if (detail !== undefined) event.detail = detail;
    this.#emit(event);
  }

  nemesis(f: NemesisEventName, value: Json): void {
    this.#emit({ index: this.#nextIndex(), time: this.#now(), process: 'nemesis', type: 'info', f, value });
  }

  /** Adds an event of an earlier run, whose history this one continues. It keeps its time, unless that would go back. */
  repeat(event: HistoryEvent, otherKeys: readonly string[] = []): void {
    if ('key' in event && event.key !== undefined) this.#keys.add(event.key);
    for (const key of otherKeys) this.#otherKeys.add(key);
    this.#time = Math.max(this.#time, event.time);
    this.#emit({ ...event, index: this.#nextIndex(), time: this.#time });
  }

  #client(process: number, type: ClientEvent['type'], { f, key }: Operation, value: Json, node: NodeId | undefined): NewEvent {
    const index = this.#nextIndex();
    const time = this.#now();
    if (node === undefined) return { index, time, process, type, f, ...(key === undefined ? {} : { key }), value };
    return key === undefined ? { index, time, process, type, f, value, node } : { index, time, process, type, f, key, value, node };
  }

  #nextIndex(): number {
    const index = this.#index;
    this.#index += 1;
    return index;
  }

  #now(): number {
    this.#time = Math.max(this.#time, Math.round(this.#clock.now() * 1e6));
    return this.#time;
  }

  #emit(event: HistoryEvent): void {
    for (const sink of this.#sinks) sink(event);
  }
}
