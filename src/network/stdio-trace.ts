/** Writes the traces of nodes on standard streams: the messages that the router carries, and events that nodes write to standard error. */
import {
  isJsonObject,
  type Json,
  type JsonObject,
  type Ms,
  type NodeId,
  orUndefined,
  roundMs,
  type StdioMessage,
  type TraceEvent,
} from '../core/index.ts';

export const TRACE_MARKER = 'FAULTLINE_TRACE';
/** Tracing a message costs several times as much as carrying it. After a burst, tracing pauses while the nodes send more than this. */
export const TRACED_PER_SECOND = 5000;
export const TRACED_BURST = 30_000;
/** Of a longer message, lists, objects and long strings are left out. */
const WHOLE_CHARS_MAX = 400;

/** The `send` event of a message. */
export interface SendEvent {
  readonly node: NodeId;
  readonly boot: number;
  readonly seq: number;
}

export class StdioTrace {
  /** Messages that are not in the trace. */
  skippedCount = 0;
  readonly #write: (event: TraceEvent) => void;
  readonly #zeroMs: Ms;
  readonly #positions = new Map<NodeId, { boot: number; seq: number }>();
  #allowance = TRACED_BURST;
  #allowedAtMs: Ms = 0;

  /** `zeroMs`: the time of trace events when the run's time is zero. */
  constructor(write: (event: TraceEvent) => void, zeroMs: Ms) {
    this.#write = write;
    this.#zeroMs = zeroMs;
  }

  started(node: NodeId, boot: number): void {
    this.#positions.set(node, { boot, seq: 0 });
  }

  /** Shows the report that the node is up, even if it never sends a message. */
  ready(node: NodeId, nowMs: Ms): void {
    this.#add(node, nowMs, { event: 'ready' });
  }

  /** Undefined if the message is not traced. */
  sent({ from, to, type, fields, line }: StdioMessage, nowMs: Ms): SendEvent | undefined {
    if (!this.#mayTrace(nowMs)) return undefined;
    return this.#add(from, nowMs, { event: 'send', to, type, routed: true }, line.length > WHOLE_CHARS_MAX ? shortened(fields) : fields);
  }

  received(node: NodeId, sent: SendEvent, nowMs: Ms): void {
    this.#add(node, nowMs, { event: 'receive', from: sent.node, fromBoot: sent.boot, fromSeq: sent.seq });
  }

  /** A message between the node and a service has arrived. A service has no trace, so this one event stands for both ends. */
  exchanged(node: NodeId, { from, to, type, fields, line }: StdioMessage, sentAtMs: Ms, nowMs: Ms): void {
    if (!this.#mayTrace(nowMs)) return;
    const own = {
      event: 'service-message',
      service: to === node ? from : to,
      isReply: to === node,
      type,
      tookMs: roundMs(nowMs - sentAtMs),
    };
    this.#add(node, nowMs, own, line.length > WHOLE_CHARS_MAX ? shortened(fields) : fields);
  }

  /** Takes a line of standard error. Returns false if it has the marker, but no event. */
  logged(node: NodeId, line: string, nowMs: Ms): boolean {
    const at = line.indexOf(`${TRACE_MARKER} `);
    if (at < 0) return true;
    const fields = orUndefined((): unknown => JSON.parse(line.slice(at + TRACE_MARKER.length)));
    if (!isJsonObject(fields) || typeof fields['event'] !== 'string') return false;
    const { event } = fields;
    // The report draws the router's event of this message.
    this.#add(node, nowMs, event === 'send' ? { event, routed: false } : { event }, fields);
    return true;
  }

  #mayTrace(nowMs: Ms): boolean {
    this.#allowance = Math.min(TRACED_BURST, this.#allowance + ((nowMs - this.#allowedAtMs) * TRACED_PER_SECOND) / 1000);
    this.#allowedAtMs = nowMs;
    this.#allowance = Math.max(-TRACED_PER_SECOND, this.#allowance - 1);
    if (this.#allowance < 0) this.skippedCount += 1;
    return this.#allowance >= 0;
  }

  #add(node: NodeId, nowMs: Ms, own: JsonObject & { readonly event: string }, fields: JsonObject = {}): SendEvent | undefined {
    const position = this.#positions.get(node);
    if (position === undefined) return undefined;
    position.seq += 1;
    const { boot, seq } = position;
    const event: Record<string, Json> = { node, boot, seq, at: Math.round((this.#zeroMs + nowMs) * 1000) / 1000 };
    Object.assign(event, own);
    for (const name in fields) if (!(name in event)) event[name] = fields[name] ?? null;
    this.#write(event as TraceEvent);
    return { node, boot, seq };
  }
}

function shortened(fields: JsonObject): JsonObject {
  const short = (value: Json): Json => {
    if (Array.isArray(value)) return `(${value.length} items)`;
    if (isJsonObject(value)) return `(${Object.keys(value).length} fields)`;
    return typeof value === 'string' && value.length > WHOLE_CHARS_MAX ? `(${value.length} characters)` : value;
  };
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, short(value)]));
}
