import { getOrInsert, type JsonObject, type NodeId, type Plan, roundMs, type TraceEvent } from '../../core/index.ts';
import { LinkFaults, type MessageResult, RecordedResults, resultByFaults, type SentMessage } from './message-outcomes.ts';
import { around, joinSpans } from './near-findings.ts';
import { Receipts } from './receipts.ts';
import {
  absent,
  boundFields,
  type FaultInterval,
  type MessageColumns,
  messageColumnNames,
  messageOutcomeCodes,
  type NodeTimeline,
} from './report-data.ts';
import type { ScannedEvent, TraceScan } from './trace-scan.ts';

export const MESSAGES_MAX = 30_000;
/** Messages this long before and after each finding are kept; both times are halved until all messages fit. */
const WINDOW_BEFORE_MS = 1200;
const WINDOW_AFTER_MS = 600;
const WINDOWS_MAX = 24;
/** A window of this share is about a microsecond long. If even its messages do not fit, none are kept. */
const SCALE_MIN = 2 ** -21;
const fieldBounds = { chars: 60, items: 10, depth: 2 };
const envelope: readonly string[] = ['node', 'boot', 'seq', 'at', 'event', 'to', 'type', 'routed'];
const envelopeOfService: readonly string[] = ['node', 'boot', 'seq', 'at', 'event', 'type', 'service', 'isReply', 'tookMs'];
const SERVICES_MAX = 8;

/** What the outcomes of messages are judged by. */
interface MessageContext {
  readonly plan: Plan;
  readonly nodes: readonly NodeTimeline[];
  readonly faults: readonly FaultInterval[];
  readonly endMs: number;
}

/**
 * Collects the messages between nodes, in up to three scans of the traces. The first only counts them, which is all that a long run
 * without findings needs. The second keeps those that the page draws, and the third finds their receipts.
 */
export class MessageCollector {
  readonly #receipts = new Receipts();
  readonly #nodes: ReadonlySet<NodeId>;
  readonly #windows: number[];
  readonly #services = new Set<string>();
  readonly #epochName: string;
  readonly #timeOf: (at: number) => number;
  #count = 0;

  /**
   * `findingTimes`: times of findings that are already known; `around` adds more. `epochName`: the message field that holds the epoch.
   * `timeOf` converts the time of a trace event to that of the run.
   */
  constructor(nodes: readonly NodeId[], findingTimes: readonly number[], epochName: string, timeOf: (at: number) => number) {
    this.#epochName = epochName;
    this.#timeOf = timeOf;
    this.#nodes = new Set(nodes);
    this.#windows = findingTimes.slice(0, WINDOWS_MAX);
  }

  /** Keeps the messages around this time. */
  around(atMs: number): void {
    if (this.#windows.length < WINDOWS_MAX) this.#windows.push(atMs);
  }

  /** Takes every event of the first scan. */
  count(event: ScannedEvent, atMs: number): void {
    this.#receipts.follow(event, atMs);
    if (this.#isMessage(event)) this.#count += 1;
  }

  finish(scan: TraceScan, { plan, nodes, faults, endMs }: MessageContext): MessageColumns {
    const sent = this.#read(scan).sort((a, b) => a.atMs - b.atMs);
    const sends = sent.map(({ event }) => event);
    this.#receipts.find(sends, scan, this.#timeOf);
    const sentWithin = joinSpans(sent.map(({ atMs }) => around(atMs, WINDOW_BEFORE_MS)));
    const linkFaults = new LinkFaults(plan, nodes, faults, sentWithin);
    const received = this.#receipts.any ? new RecordedResults(this.#receipts, linkFaults, endMs) : undefined;
    const results = sent.map(
      (message): MessageResult =>
        message.arrivedMs === undefined
          ? (received?.of(message) ?? resultByFaults(message, linkFaults))
          : { outcome: 'arrived', untilMs: message.arrivedMs },
    );
    const services = [...this.#services].sort();
    const ends = [...nodes.map(({ node }) => node), ...services];
    const exact = received !== undefined || (services.length > 0 && sent.every(({ arrivedMs }) => arrivedMs !== undefined));
    return { ...buildMessageColumns(sent, results, ends, this.#epochName), services, exact, omitted: this.#count - sent.length };
  }

  #isMessage(event: ScannedEvent): boolean {
    if ((event.event !== 'send' && event.event !== 'service-message') || !this.#nodes.has(event.node)) return false;
    if (event.event === 'send') {
      const to = event.field('to');
      // With `routed: false`, it is a node's own event about a message that the router has traced too.
      return typeof to === 'string' && this.#nodes.has(to) && event.field('routed') !== false;
    }
    const { service, tookMs } = event.parse() ?? { service: null, tookMs: null };
    if (typeof service !== 'string' || typeof tookMs !== 'number') return false;
    if (this.#services.size < SERVICES_MAX) this.#services.add(service);
    return this.#services.has(service);
  }

  /** All messages if they fit, and otherwise those around findings. */
  #read(scan: TraceScan): SentMessage[] {
    const areAllKept = this.#count <= MESSAGES_MAX;
    if (this.#count === 0 || (!areAllKept && this.#windows.length === 0)) return [];
    let sent: SentMessage[] = [];
    let scale = 1;
    const isKept = (atMs: number): boolean => areAllKept || this.#isNear(atMs, scale);
    const visit = (event: ScannedEvent): void => {
      if (event.event === 'send' && !isKept(this.#timeOf(event.at))) return;
      const parsed = this.#isMessage(event) ? event.parse() : undefined;
      const message = parsed && parseSentMessage(parsed, this.#timeOf(event.at));
      if (message === undefined || !isKept(message.atMs)) return;
      sent.push(message);
      while (!areAllKept && sent.length > MESSAGES_MAX) {
        scale /= 2;
        sent = sent.filter(({ atMs }) => isKept(atMs));
      }
    };
    scan(visit, ['send', 'service-message']);
    return sent;
  }

  #isNear(atMs: number, scale: number): boolean {
    if (scale < SCALE_MIN) return false;
    return this.#windows.some((middle) => atMs >= middle - WINDOW_BEFORE_MS * scale && atMs <= middle + WINDOW_AFTER_MS * scale);
  }
}

function parseSentMessage(event: TraceEvent, atMs: number): SentMessage {
  const { node, to, service, tookMs } = event;
  const type = typeof event['type'] === 'string' ? event['type'] : 'message';
  if (event.event === 'send') return { atMs, from: node, to: String(to), type, event };
  const ends = event['isReply'] === true ? { from: String(service), to: node } : { from: node, to: String(service) };
  return { atMs: atMs - Number(tookMs), arrivedMs: atMs, ...ends, type, event };
}

function buildMessageColumns(
  sent: readonly SentMessage[],
  results: readonly MessageResult[],
  ends: readonly string[],
  epochName: string,
): Omit<MessageColumns, 'exact' | 'omitted' | 'services'> {
  const nodeIndexes = new Map(ends.map((name, i) => [name, i]));
  const columns = Object.fromEntries(messageColumnNames.map((name) => [name, [] as number[]])) as Record<
    (typeof messageColumnNames)[number],
    number[]
  >;
  const types = new Map<string, number>();
  const details = new Map<string, number>();
  for (const [i, { atMs, from, to, type, event }] of sent.entries()) {
    const result = results[i] ?? { outcome: 'sent' as const };
    columns.atUs.push(Math.max(0, Math.round(atMs * 1000)));
    columns.untilUs.push(result.untilMs === undefined ? absent : Math.max(0, Math.round(result.untilMs * 1000)));
    columns.from.push(nodeIndexes.get(from) ?? absent);
    columns.to.push(nodeIndexes.get(to) ?? absent);
    columns.type.push(indexIn(types, type));
    const epoch = event[epochName];
    columns.epoch.push(typeof epoch === 'number' ? epoch : absent);
    columns.fate.push(messageOutcomeCodes[result.outcome]);
    columns.fault.push(result.fault ?? absent);
    columns.detail.push(indexIn(details, formatMessageFields(event, epochName)));
  }
  return { ...columns, count: sent.length, types: [...types.keys()], details: [...details.keys()] };
}

function formatMessageFields(event: TraceEvent, epochName: string): string {
  const own = event.event === 'send' ? envelope : envelopeOfService;
  const fields = Object.fromEntries(
    Object.entries(event).filter(([name, value]) => !own.includes(name) && name !== epochName && value !== null),
  ) as JsonObject;
  return Object.entries(boundFields(fields, fieldBounds))
    .map(
      ([name, value]) =>
        `${name} ${typeof value === 'string' ? value : JSON.stringify(typeof value === 'number' ? roundMs(value) : value)}`,
    )
    .join(', ');
}

function indexIn(table: Map<string, number>, text: string): number {
  return getOrInsert(table, text, () => table.size);
}
