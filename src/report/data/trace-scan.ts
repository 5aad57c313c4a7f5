/**
 * Reads traces without parsing every event. A page uses only the node, number, time and kind of most events, and Faultline writes these
 * fields first in each line. So the rest of a line is parsed only on request. Lines of any other form are parsed at once.
 */
import { isJsonObject, type Json, type NodeId, parseJson, type TraceEvent } from '../../core/index.ts';

/** For each node, a function that reads its trace file from the beginning, as texts of one or more whole lines. */
export type TraceTexts = ReadonlyMap<NodeId, () => Iterable<string>>;

/** Holds on to the text around its line, so only a few may be kept. */
export interface ScannedEvent extends Pick<TraceEvent, 'node' | 'boot' | 'seq' | 'at' | 'event'> {
  /** Undefined if the rest of the line is damaged. */
  parse(): TraceEvent | undefined;
  /** Needs no parsing if the field is absent, or a name that directly follows `event`. */
  field(name: string): Json | undefined;
}

/** Visits the events, those of one node in order. Each call reads the traces again. With `kinds`, it may skip events of other kinds. */
export type TraceScan = (visit: (event: ScannedEvent) => void, kinds?: readonly string[]) => void;

export function scanOf(trace: Iterable<TraceEvent> | TraceTexts): TraceScan {
  if (isTexts(trace)) {
    return (visit, kinds) => {
      for (const [node, read] of trace) scanNode(node, read(), visit, kinds);
    };
  }
  const events = [...trace];
  return (visit) => {
    for (const event of events) visit(fromParsed(event));
  };
}

function isTexts(trace: Iterable<TraceEvent> | TraceTexts): trace is TraceTexts {
  return trace instanceof Map;
}

/** Like `TraceLines`, this skips lines that are torn, of another node, or out of order. */
function scanNode(node: NodeId, texts: Iterable<string>, visit: (event: ScannedEvent) => void, kinds?: readonly string[]): void {
  const mention = kinds && new RegExp(`"(?:${kinds.join('|')})"`);
  let boot = 0;
  let seq = 0;
  for (const text of texts) {
    for (const line of text.split('\n')) {
      if (mention?.test(line) === false) continue;
      const event = scanLine(node, line) ?? parseLine(node, line);
      if (event === undefined || event.boot < boot || (event.boot === boot && event.seq <= seq)) continue;
      boot = event.boot;
      seq = event.seq;
      visit(event);
    }
  }
}

const commonFields = /^\{"node":"([^"\\]*)","boot":([1-9]\d{0,14}),"seq":([1-9]\d{0,14}),"at":(-?\d+(?:\.\d+)?),"event":"([^"\\]*)"/;

function scanLine(node: NodeId, line: string): ScannedEvent | undefined {
  const match = commonFields.exec(line);
  return match?.[1] === node && line.endsWith('}') ? new UnparsedEvent(node, line, match) : undefined;
}

const nextName = /,"([^"\\]*)":"([^"\\]*)"/y;

class UnparsedEvent implements ScannedEvent {
  readonly node: NodeId;
  readonly boot: number;
  readonly seq: number;
  readonly at: number;
  readonly event: string;
  readonly #line: string;
  /** Where the common fields end. */
  readonly #restStart: number;

  constructor(node: NodeId, line: string, match: RegExpExecArray) {
    this.node = node;
    this.boot = Number(match[2]);
    this.seq = Number(match[3]);
    this.at = Number(match[4]);
    this.event = match[5] ?? '';
    this.#line = line;
    this.#restStart = match[0].length;
  }

  parse(): TraceEvent | undefined {
    return parseEvent(this.#line);
  }

  field(name: string): Json | undefined {
    if (!this.#line.includes(name, this.#restStart)) return undefined;
    nextName.lastIndex = this.#restStart;
    const next = nextName.exec(this.#line);
    return next?.[1] === name ? next[2] : this.parse()?.[name];
  }
}

function parseLine(node: NodeId, line: string): ScannedEvent | undefined {
  const event = line === '' ? undefined : parseEvent(line.replace(/^\uFEFF/, ''));
  return event?.node === node ? fromParsed(event) : undefined;
}

function parseEvent(line: string): TraceEvent | undefined {
  const value = parseJson(line);
  if (!isJsonObject(value)) return undefined;
  const { node, boot, seq, at, event } = value;
  const isEvent = typeof node === 'string' && isOrdinal(boot) && isOrdinal(seq) && typeof at === 'number' && typeof event === 'string';
  return isEvent ? (value as TraceEvent) : undefined;
}

function isOrdinal(value: Json | undefined): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 1;
}

function fromParsed(parsed: TraceEvent): ScannedEvent {
  const { node, boot, seq, at, event } = parsed;
  return { node, boot, seq, at, event, parse: () => parsed, field: (name) => parsed[name] };
}
