import {
  type ClientEvent,
  evictOldest,
  type HistoryEvent,
  isClientEvent,
  type JsonObject,
  monotonicStartOf,
  type NodeId,
  type NodeObservation,
  type Plan,
  roundMs,
  type TraceEvent,
} from '../../core/index.ts';

/** One recorded run as the input of an export. Iterables are read again on each call and are never completely in memory. */
export interface ExportSource {
  readonly plan: Plan;
  /** The run's name as shown to people: `smoke/20261121T063725.123Z-42`. */
  readonly name: string;
  history(): Iterable<HistoryEvent>;
  /** The events of each node, in order. */
  readonly traces: ReadonlyMap<NodeId, () => Iterable<TraceEvent>>;
  /** The system writes traces, but the run's folder has none. */
  readonly lacksTraces?: boolean;
  /** Observations of the nodes; those of one node are in order. */
  observations(): Iterable<NodeObservation>;
  /** The system's name for its epochs. */
  readonly epochName: string;
  /** The lines of `events.log`, which records what became of each message; only for a simulated run. */
  readonly eventLog?: () => Iterable<string>;
  /** CLOCK_MONOTONIC, in milliseconds, at the zero of the history's `time`. Default: the value recorded in the history. */
  readonly monotonicStartMs?: number;
}

/** A part of the run, in milliseconds of the run. */
export interface ExportWindow {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface ExportOptions {
  readonly window?: ExportWindow;
  /** Called with what the export had to leave out, and why. */
  readonly warn: (warning: string) => void;
}

/** Writes a file of one format, piece by piece. */
export type ExportWriter = (source: ExportSource, options: ExportOptions) => Generator<string>;

export function isInside(window: ExportWindow | undefined, atMs: number): boolean {
  return window === undefined || (atMs >= window.fromMs && atMs <= window.toMs);
}

export interface ExportedOperation {
  readonly invocation: ClientEvent;
  readonly completion?: ClientEvent;
}

/**
 * The answered operations of a history in the order of their answers, then the unanswered ones in order of invocation. So only open
 * operations are kept in memory. Events of the nemesis are passed to `nemesis`.
 */
export function* streamOperations(
  history: Iterable<HistoryEvent>,
  nemesis: (event: HistoryEvent) => void = () => undefined,
): Generator<ExportedOperation> {
  const open = new Map<number, ClientEvent>();
  for (const event of history) {
    if (!isClientEvent(event)) nemesis(event);
    else if (event.type === 'invoke') open.set(event.process, event);
    else {
      const invocation = open.get(event.process);
      open.delete(event.process);
      if (invocation !== undefined) yield { invocation, completion: event };
    }
  }
  for (const invocation of open.values()) yield { invocation };
}

/**
 * Merges the traces of all nodes by time, which all nodes read from one clock. Events of one node keep their order, whatever their times
 * are. Only one event of each node is in memory.
 */
function* mergeTraces(traces: ReadonlyMap<NodeId, () => Iterable<TraceEvent>>): Generator<TraceEvent> {
  const heads: { rest: Iterator<TraceEvent>; next: TraceEvent }[] = [];
  try {
    for (const open of traces.values()) {
      const rest = open()[Symbol.iterator]();
      const first = rest.next();
      if (first.done !== true) heads.push({ rest, next: first.value });
    }
    for (;;) {
      let earliest = heads[0];
      if (earliest === undefined) return;
      for (const head of heads) if (head.next.at < earliest.next.at) earliest = head;
      yield earliest.next;
      const following = earliest.rest.next();
      if (following.done === true) heads.splice(heads.indexOf(earliest), 1);
      else earliest.next = following.value;
    }
  } finally {
    for (const { rest } of heads) rest.return?.();
  }
}

/** At most this many sent messages are remembered. If a message arrives after this many later ones, its sender is unknown. */
const REMEMBERED_MAX = 500_000;

/** A message between nodes, as recorded by its sender before it was sent. */
export interface SentMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly type: string;
  readonly atMs: number;
}

/**
 * Sent messages by sender, receiver, type and content. Of several equal messages the first is taken. This is safe: the receiver of a later
 * one knows at least as much as if it had received the first, so a reported happened-before relation is always true.
 */
class SentMessages {
  /** The value is undefined if several nodes sent an equal message. */
  readonly #first = new Map<string, SentMessage | undefined>();
  /** Whether messages were forgotten because of the limit. */
  forgotten = false;

  add(key: string, message: SentMessage): void {
    if (this.#first.has(key)) {
      if (this.#first.get(key)?.from !== message.from) this.#first.set(key, undefined);
      return;
    }
    this.#first.set(key, message);
    if (evictOldest(this.#first, REMEMBERED_MAX) !== undefined) this.forgotten = true;
  }

  /** Undefined if no such message is known, or if several nodes may have sent it. */
  find(key: string): SentMessage | undefined {
    return this.#first.get(key);
  }
}

const envelope: ReadonlySet<string> = new Set(['node', 'boot', 'seq', 'at', 'event', 'to', 'type']);

/** The fields of an event besides node, time and kind: for a `send`, the content of the message. */
export function eventPayload(event: TraceEvent): JsonObject {
  return Object.fromEntries(Object.entries(event).filter(([name]) => !envelope.has(name)));
}

/** Sent messages by the (boot, seq) of their `send` event, which the `receive` event recorded by the runtime names. */
class TracedReceipts {
  readonly #sent = new Map<string, SentMessage>();
  /** Whether messages were forgotten because of the limit. */
  forgotten = false;

  sent(message: SentMessage, { node, boot, seq }: TraceEvent): void {
    this.#sent.set(`${node}/${boot}/${seq}`, message);
    if (evictOldest(this.#sent, REMEMBERED_MAX) !== undefined) this.forgotten = true;
  }

  /** The message whose arrival this event records. A message may arrive more than once. */
  arrivedBy(event: TraceEvent): SentMessage | undefined {
    return this.#sent.get(`${String(event['from'])}/${String(event['fromBoot'])}/${String(event['fromSeq'])}`);
  }
}

/** Whether the runtime of the nodes records arrivals: older runs and other systems do not. */
function recordsArrivals(traces: Iterable<() => Iterable<TraceEvent>>): boolean {
  for (const trace of traces) for (const { event } of trace()) if (event === 'receive') return true;
  return false;
}

/** A message that the simulated network delivered, as recorded in `events.log`. */
interface Delivery {
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
  readonly type: string;
  /** JSON, as in the trace. */
  readonly content: string;
}

/** `91.745 deliver n3>n1 append {"term":1} 0 9B #0fea3a9f`. */
const line = /^(\d+\.\d{3}) (deliver|drop) (\S+?)>(\S+) (\S+) (\{.*\}) \d+ \d+B (#[0-9a-f]+)$/;

/**
 * The messages that arrived, in order. If the receiver was down, the log has a delivery and a drop at the same instant; such a message is
 * skipped.
 */
export function* deliveriesOf(eventLog: Iterable<string>): Generator<Delivery> {
  let waiting: { readonly delivery: Delivery; readonly identity: string } | undefined;
  for (const text of eventLog) {
    const [, at, kind, from, to, type, content, check] = line.exec(text) ?? [];
    if (from === undefined || to === undefined || type === undefined || content === undefined) continue;
    const identity = `${at} ${from} ${to} ${check}`;
    if (waiting !== undefined && !(kind === 'drop' && waiting.identity === identity)) yield waiting.delivery;
    waiting = kind === 'deliver' ? { delivery: { atMs: Number(at), from, to, type, content }, identity } : undefined;
  }
  if (waiting !== undefined) yield waiting.delivery;
}

/** An event on a node, in milliseconds of the run. */
export type NodeStep =
  | { readonly kind: 'event'; readonly node: NodeId; readonly atMs: number; readonly event: TraceEvent }
  | {
      readonly kind: 'send';
      readonly node: NodeId;
      readonly atMs: number;
      readonly event: TraceEvent;
      readonly message: SentMessage;
    }
  /** A message was handed over at exactly this moment. */
  | { readonly kind: 'receive'; readonly node: NodeId; readonly atMs: number; readonly message: SentMessage };

/**
 * The events of all nodes in one order. Arrivals come from the runtime of the nodes or, if it does not record them, from the log of the
 * simulated network; otherwise, on real processes, they are unknown. A message is always sent before it arrives.
 */
export function* nodeSteps(source: ExportSource, { warn }: ExportOptions): Generator<NodeStep> {
  const traced = recordsArrivals(source.traces.values()) ? new TracedReceipts() : undefined;
  const logged = traced !== undefined || source.eventLog === undefined ? undefined : new LoggedReceipts(source.eventLog());
  const startMs = source.monotonicStartMs ?? monotonicStartOf(source.history());
  for (const event of mergeTraces(source.traces)) {
    const { node } = event;
    const atMs = roundMs(event.at - startMs);
    if (event.event === 'receive' && traced !== undefined) {
      const message = traced.arrivedBy(event);
      if (message !== undefined) yield { kind: 'receive', node, atMs, message };
      continue;
    }
    if (logged !== undefined) yield* logged.until(event.at);
    if (event.event !== 'send' || event['routed'] === false || typeof event['to'] !== 'string' || typeof event['type'] !== 'string') {
      yield { kind: 'event', node, atMs, event };
      continue;
    }
    const message: SentMessage = { from: node, to: event['to'], type: event['type'], atMs };
    (traced ?? logged)?.sent(message, event);
    yield { kind: 'send', node, atMs, event, message };
  }
  if (logged !== undefined) yield* logged.until(Number.POSITIVE_INFINITY);
  if ((traced ?? logged)?.forgotten === true)
    warn(`${source.name}: there are more messages than are remembered at a time; some arrivals are not shown`);
}

/** Finds the message of each delivery that the log of the simulated network records. */
class LoggedReceipts {
  readonly #deliveries: Iterator<Delivery>;
  readonly #sent = new SentMessages();
  #next: IteratorResult<Delivery>;

  constructor(eventLog: Iterable<string>) {
    this.#deliveries = deliveriesOf(eventLog);
    this.#next = this.#deliveries.next();
  }

  get forgotten(): boolean {
    return this.#sent.forgotten;
  }

  sent(message: SentMessage, event: TraceEvent): void {
    this.#sent.add(messageContentKey(message, JSON.stringify(eventPayload(event))), message);
  }

  /** Deliveries up to and including this moment. They come before the node's events of the same microsecond, which they mostly cause. */
  *until(at: number): Generator<NodeStep> {
    for (; this.#next.done !== true && this.#next.value.atMs <= at; this.#next = this.#deliveries.next()) {
      const delivery = this.#next.value;
      const message = this.#sent.find(messageContentKey(delivery, delivery.content));
      if (message !== undefined) yield { kind: 'receive', node: delivery.to, atMs: delivery.atMs, message };
    }
  }
}

function messageContentKey(
  { from, to, type }: { readonly from: string; readonly to: string; readonly type: string },
  content: string,
): string {
  return `${from} ${to} ${type} ${content}`;
}
