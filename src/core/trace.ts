import { joinBytes } from './collections.ts';
import { orUndefined } from './error.ts';
import { isJsonObject, type Json, parseJson } from './json.ts';
import type { NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/**
 * The common fields of all trace events. A system's events add their own fields. Within one node (boot, seq) orders events without gaps;
 * events of different nodes are ordered only by causality.
 */
export interface TraceEvent {
  readonly node: NodeId;
  /** 1 for the node's first start in this run, then one more for each start. */
  readonly boot: number;
  /** 1 for the first event of a boot, then one more for each event. */
  readonly seq: number;
  /** CLOCK_MONOTONIC of the node's machine in milliseconds; virtual time when simulated. */
  readonly at: number;
  readonly event: string;
  readonly [field: string]: Json;
}

/** What a node reports about itself, in terms that fit every protocol. Each value holds until the node reports another one or restarts. */
export interface Observation {
  /** Its role, by the protocol's own name: `leader`, `candidate`, `backup`. */
  readonly role?: string;
  /** Given with a `role`: whether a node in this role leads the others. */
  readonly leads?: boolean;
  /** A number that grows with every change of leadership: a term, a view, a ballot. */
  readonly epoch?: number;
  /** How many entries (or changes) the node has stored, knows to be committed, and has applied. */
  readonly progress?: { readonly stored?: number; readonly committed?: number; readonly applied?: number };
  /** A hash of its data, and the applied index (or another version) at which all nodes must have the same data. */
  readonly state?: { readonly index: number; readonly hash: string };
  /** Whether `leads` and `epoch` were read at one instant, and both fields of `state` too. Otherwise checkers wait for a second status. */
  readonly atomic?: boolean;
  /**
   * In a status: the node has stopped serving on purpose, but its process goes on. If a fault had made its disk fail, it is restarted like
   * a node that has exited.
   */
  readonly halted?: boolean;
  /** The nodes that vote, as this node knows them. While two configurations are in effect: those of both. */
  readonly voters?: readonly NodeId[];
  /** False if the node stores none of the tested data, so that scenarios aim at others. */
  readonly hasReplica?: boolean;
  /** False if the node is set up never to lead, so that a majority of only such nodes need not serve. */
  readonly canLead?: boolean;
  /**
   * How many snapshots it has installed that other nodes have sent. In a status: so far, or since its process has started. In a trace
   * event: with this event.
   */
  readonly installedSnapshots?: number;
  /** For a process with replicas of several groups: the status of each replica, by the name of its group. */
  readonly groups?: Readonly<Record<string, Omit<Observation, 'groups'>>>;
}

/** The replicated log in the files of a node that has stopped. */
export interface NodeLog {
  /** In ascending order. `digest`: any hash of the payload. */
  readonly entries: readonly { readonly index: number; readonly term: number; readonly digest: string }[];
  /** The index up to which the files say that the entries are committed. */
  readonly committed?: number;
  readonly group?: string;
}

/** An observation with its node and time: one line of `observations.jsonl` in a run's folder. */
export interface NodeObservation extends Observation {
  readonly node: NodeId;
  /** The boot of the node that reported it. Absent if unknown, because the observation comes from a status response. */
  readonly boot?: number;
  /** In the run's time, like the history. */
  readonly atMs: Ms;
  /** Given if it comes from a status response. `boot` is absent if the node was restarted between `askedAtMs` and `atMs`. */
  readonly polled?: { readonly askedAtMs: Ms; readonly boot?: number };
  /** Given, without other values, for a log that was read after the run. */
  readonly log?: NodeLog;
}

/** An item read from a node's trace file: an event, or a place where events are missing. */
export type TraceItem =
  | { readonly kind: 'event'; readonly event: TraceEvent }
  | { readonly kind: 'gap'; readonly node: NodeId; readonly boot: number; readonly afterSeq: number; readonly reason: string };

/** A longer line is skipped and reported as a gap. */
export const TRACE_LINE_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * Decodes one node's trace file, fed piece by piece as it grows. It returns the same items whether the file is followed live or read later.
 *
 * A kill may tear the last line of a boot; the next boot then begins on a new line. A line is written before any effect of its step leaves
 * the node. So the step of a torn line had no visible effect, and a torn line is not a gap. An unreadable line is therefore held until the
 * next event is known: if it is of a later boot, the line was torn; if it is of the same boot, something is missing (a gap).
 */
export class TraceLines {
  readonly #node: NodeId;
  readonly #decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  /** The bytes of the unfinished line. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  #lineNumber = 0;
  #boot = 0;
  #seq = 0;
  /** Unreadable lines since the last event. */
  #unread: { readonly line: number; readonly why: string }[] = [];

  constructor(node: NodeId) {
    this.#node = node;
  }

  /** Returns the items that these bytes complete. The caller may reuse the bytes afterwards. */
  feed(bytes: Uint8Array): TraceItem[] {
    const items: TraceItem[] = [];
    let from = 0;
    for (let end = bytes.indexOf(newline); end !== -1; end = bytes.indexOf(newline, from)) {
      const isFirst = from === 0;
      this.#keep(bytes.subarray(from, end));
      this.#line(items);
      from = end + 1;
      if (isFirst) from += this.#wholeLines(bytes.subarray(from), items);
    }
    // Not `slice`: on a Buffer it returns a view of the same memory.
    if (from < bytes.length) this.#keep(Uint8Array.from(bytes.subarray(from)));
    return items;
  }

  /** The file is complete. An unfinished last line is torn: it is dropped and is not a gap. */
  finish(): TraceItem[] {
    this.#rest = [];
    this.#restBytes = 0;
    // A kill leaves one unreadable line, which a next boot that wrote nothing may have ended. More than one cannot come from a kill.
    const items = this.#unread.length > 1 ? [this.#gap(this.#boot, this.#seq, this.#describeUnread())] : [];
    this.#unread = [];
    return items;
  }

  #keep(part: Uint8Array): void {
    this.#restBytes += part.length;
    if (this.#restBytes <= TRACE_LINE_BYTES_MAX) this.#rest.push(part);
    else this.#rest = [];
  }

  /** Decodes all complete lines at once, which is faster. Returns their length, or 0 if they must be read one by one. */
  #wholeLines(bytes: Uint8Array, items: TraceItem[]): number {
    const end = bytes.lastIndexOf(newline);
    const text = end === -1 || end > TRACE_LINE_BYTES_MAX ? undefined : this.#decode(bytes.subarray(0, end));
    if (text === undefined) return 0;
    for (const line of text.split('\n')) this.#text(line, items);
    return end + 1;
  }

  #line(items: TraceItem[]): void {
    const tooLong = this.#restBytes > TRACE_LINE_BYTES_MAX;
    const bytes = joinBytes(this.#rest);
    this.#rest = [];
    this.#restBytes = 0;
    if (!tooLong) return this.#text(this.#decode(bytes), items);
    this.#lineNumber += 1;
    this.#unread.push({ line: this.#lineNumber, why: `is longer than ${TRACE_LINE_BYTES_MAX} bytes` });
  }

  #decode(bytes: Uint8Array): string | undefined {
    return orUndefined(() => this.#decoder.decode(bytes));
  }

  /** `line` is undefined if its bytes are not UTF-8. */
  #text(line: string | undefined, items: TraceItem[]): void {
    this.#lineNumber += 1;
    // A boot after a torn line begins with an empty line.
    if (line === '') return;
    const event = this.#parse(line ?? '');
    if (typeof event === 'string') this.#unread.push({ line: this.#lineNumber, why: event });
    else this.#event(event, items);
  }

  #parse(line: string): TraceEvent | string {
    const value = parseJson(line.startsWith(byteOrderMark) ? line.slice(1) : line);
    if (value === undefined) return 'is not JSON';
    if (!isTraceEvent(value)) return 'is not a trace event (node, boot, seq, at, event)';
    return value.node === this.#node ? value : `is an event of ${value.node}`;
  }

  #event(event: TraceEvent, items: TraceItem[]): void {
    const { boot, seq } = event;
    if (boot < this.#boot || (boot === this.#boot && seq <= this.#seq)) {
      const why = `holds event ${boot}/${seq} (boot/seq) behind ${this.#boot}/${this.#seq}`;
      items.push(this.#gap(this.#boot, this.#seq, [...this.#unread, { line: this.#lineNumber, why }].map(describeLine).join('; ')));
      this.#unread = [];
      return;
    }
    const later = boot > this.#boot;
    // Each earlier boot, beginning with that of the last event, may have left one torn line.
    const torn = later ? boot - Math.max(this.#boot, 1) : 0;
    if (this.#unread.length > torn) items.push(this.#gap(later ? Math.max(this.#boot, 1) : boot, this.#seq, this.#describeUnread()));
    else if (!later && seq > this.#seq + 1) items.push(this.#gap(boot, this.#seq, missing(this.#seq + 1, seq - 1)));
    if (later && seq > 1) items.push(this.#gap(boot, 0, missing(1, seq - 1)));
    this.#unread = [];
    this.#boot = boot;
    this.#seq = seq;
    items.push({ kind: 'event', event });
  }

  #gap(boot: number, afterSeq: number, reason: string): TraceItem {
    return { kind: 'gap', node: this.#node, boot, afterSeq, reason };
  }

  #describeUnread(): string {
    return this.#unread.map(describeLine).join('; ');
  }
}

const newline = 0x0a;
const byteOrderMark = '\uFEFF';

function isTraceEvent(value: unknown): value is TraceEvent {
  if (!isJsonObject(value)) return false;
  const { node, boot, seq, at, event } = value;
  return typeof node === 'string' && isOrdinal(boot) && isOrdinal(seq) && typeof at === 'number' && typeof event === 'string';
}

function isOrdinal(value: Json | undefined): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 1;
}

function missing(from: number, to: number): string {
  return from === to ? `event ${from} is missing` : `events ${from} to ${to} are missing`;
}

function describeLine({ line, why }: { readonly line: number; readonly why: string }): string {
  return `line ${line} ${why}`;
}
