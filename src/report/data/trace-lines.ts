/** The trace events and log lines that a page shows as text: those that findings name, and those of each node over time. */
import { type CallLogLine, type Finding, getOrInsert, type Json, type NodeId, type RunVerdict } from '../../core/index.ts';
import { leadingFindings, momentsOfFinding } from './near-findings.ts';
import { LineSampler } from './node-lines.ts';
import { boundFields, type NodeLines, type TraceLine } from './report-data.ts';
import type { ScannedEvent } from './trace-scan.ts';
import { describeTraceFields } from './trace-text.ts';

const CONTEXT_LINES_BEFORE = 5;
const CONTEXT_LINES_AFTER = 3;
export const TRACE_LINES_MAX = 2000;
const fieldBounds = { chars: 200, items: 12, depth: 3 };
const envelope: readonly string[] = ['node', 'boot', 'seq', 'at', 'event'];
/** The runtime writes these events many times per step: they are shown only if a finding names them. */
const frequentEvents: readonly string[] = ['send', 'receive', 'persist', 'apply'];

/** Keeps the trace events that findings name, and a few events of the same node around each. */
export class TraceLineCollector {
  readonly #named: Set<string>;
  /** Rules out most events without building their key. */
  readonly #namedSeqs: Set<number>;
  readonly #before = new Map<string, { readonly event: ScannedEvent; readonly atMs: number }[]>();
  readonly #after = new Map<string, number>();
  readonly #lines: TraceLine[] = [];
  /** Events that findings name but that exceeded the limit. */
  omitted = 0;

  constructor(verdict: RunVerdict) {
    const findings: Finding[] = Object.values(verdict.results).flatMap((result) => result.findings);
    const named = findings.flatMap(({ trace }) => trace ?? []);
    this.#named = new Set(named.map(({ node, boot, seq }) => `${node}/${boot}/${seq}`));
    this.#namedSeqs = new Set(named.map(({ seq }) => seq));
  }

  /** Returns whether a finding names the event. */
  add(event: ScannedEvent, atMs: number): boolean {
    if (this.#named.size === 0) return false;
    const isNamed = this.#namedSeqs.has(event.seq) && this.#named.has(`${event.node}/${event.boot}/${event.seq}`);
    if (this.#lines.length >= TRACE_LINES_MAX) {
      if (isNamed) this.omitted += 1;
      return isNamed;
    }
    if (!isNamed && frequentEvents.includes(event.event)) return false;
    const before = getOrInsert(this.#before, event.node, () => []);
    const remaining = this.#after.get(event.node) ?? 0;
    if (isNamed) {
      this.#lines.push(...before.splice(0).map((earlier) => parseScannedLine(earlier.event, earlier.atMs)), parseScannedLine(event, atMs));
      this.#after.set(event.node, CONTEXT_LINES_AFTER);
    } else if (remaining > 0) {
      this.#lines.push(parseScannedLine(event, atMs));
      this.#after.set(event.node, remaining - 1);
    } else {
      before.push({ event, atMs });
      if (before.length > CONTEXT_LINES_BEFORE) before.shift();
    }
    return isNamed;
  }

  finish(): readonly TraceLine[] {
    return this.#lines.sort((a, b) => (a.node < b.node ? -1 : a.node > b.node ? 1 : a.boot - b.boot || a.seq - b.seq));
  }
}

/** Lines are kept around the moments of this many kinds of findings. */
export const KINDS_WITH_LINES_MAX = 4;
/** Log lines are of one kind if they begin alike, apart from their numbers. */
const KIND_CHARS = 40;
/** The kind of a log line is taken from at most this many of its characters. */
const KIND_SOURCE_CHARS = 600;

export class NodeLineCollector {
  readonly #byNode: ReadonlyMap<NodeId, Readonly<Record<NodeLines['source'], LineSampler>>>;

  constructor(nodes: readonly NodeId[], verdict: RunVerdict) {
    const momentsMs = leadingFindings(verdict).slice(0, KINDS_WITH_LINES_MAX).flatMap(momentsOfFinding);
    const newSampler = (): LineSampler => new LineSampler(momentsMs, nodes.length);
    this.#byNode = new Map(nodes.map((node) => [node, { log: newSampler(), trace: newSampler() }]));
  }

  addEvent(scanned: ScannedEvent, atMs: number): void {
    const { node, event } = scanned;
    if (frequentEvents.includes(event)) return;
    this.#byNode.get(node)?.trace.add(atMs, event, () => `${event} ${describeTraceFields(parseScannedLine(scanned, atMs).fields)}`);
  }

  addLogLine({ node, atMs, text }: CallLogLine): void {
    const kind = text.slice(0, KIND_SOURCE_CHARS).replace(/\d+/g, '').slice(0, KIND_CHARS);
    this.#byNode.get(node)?.log.add(atMs, kind, text);
  }

  finish(): NodeLines[] {
    const all = [...this.#byNode].flatMap(([node, { log, trace }]): NodeLines[] => [
      { node, source: 'log', lines: log.finish(), count: log.count },
      { node, source: 'trace', lines: trace.finish(), count: trace.count },
    ]);
    return all.filter(({ count }) => count > 0);
  }
}

/** A line that is damaged after its common fields has no other fields. */
function parseScannedLine(scanned: ScannedEvent, atMs: number): TraceLine {
  const parsed = scanned.parse();
  const fields = Object.entries(parsed ?? {}).filter(
    (entry): entry is [string, Json] => !envelope.includes(entry[0]) && entry[1] !== undefined,
  );
  const { node, boot, seq, event } = parsed ?? scanned;
  return { node, boot, seq, atMs, event, fields: boundFields(Object.fromEntries(fields), fieldBounds) };
}
