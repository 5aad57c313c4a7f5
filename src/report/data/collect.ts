import {
  type CallLogLine,
  type CallStories,
  type CheckerResult,
  defined,
  describeExtent,
  type Finding,
  type HistoryEvent,
  isClientEvent,
  type Json,
  type JsonObject,
  type NodeId,
  type NodeObservation,
  type Plan,
  type RunVerdict,
  roundMs,
  type TraceEvent,
} from '../../core/index.ts';
import { findingsInOrder, oneOfEachKind, outlineOf } from '../../findings/index.ts';
import { NemesisCollector } from './faults.ts';
import { MessageCollector } from './messages.ts';
import { LineSampler } from './node-lines.ts';
import { NodeCollector } from './nodes.ts';
import { lastTimeMs, OperationCollector } from './operations.ts';
import {
  absent,
  boundFields,
  boundJson,
  type NodeLines,
  type OperationColumns,
  type ReportData,
  shorten,
  type TraceLine,
} from './report-data.ts';
import { describeTraceFields } from './trace-text.ts';

const NODES_MAX = 200;
/** The report shows at most this many last lines of each node's log. */
export const LOG_LINES_MAX = 60;
const FINDINGS_MAX = 50;
const MESSAGE_CHARS_MAX = 4000;
const evidenceBounds = { chars: 600, items: 400, depth: 8 };
const dataBounds = { chars: 400, items: 2000, depth: 8 };

export interface ReportSource {
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  readonly history: Iterable<HistoryEvent>;
  /** What the run's `notes.jsonl` holds. Of these the report shows the attempts of operations. */
  readonly notes?: Iterable<JsonObject>;
  /** Events of one node are in order; nodes may come in any order. */
  readonly trace: Iterable<TraceEvent>;
  /** Observations of the nodes; those of one node are in order. */
  readonly observations: Iterable<NodeObservation>;
  /** The system's name for its epochs, which is also the message field that holds the epoch. */
  readonly epochName: string;
  /** The kinds of faults that make a node lie. Default: none. */
  readonly lies?: readonly string[];
  /** Descriptions of the system's planted bugs, by name. */
  readonly bugs?: Readonly<Record<string, string>>;
  /** CLOCK_MONOTONIC, in milliseconds, at the zero of the history's `time`. Default: the value recorded in the history. */
  readonly monotonicStartMs?: number;
  readonly calls?: CallStories | undefined;
  /** The lines of the nodes' logs that have a time. Those of one node are in order. */
  readonly logLines?: Iterable<CallLogLine>;
  /** The last lines of the nodes' logs. */
  readonly logTails?: Readonly<Record<NodeId, readonly string[]>>;
  /** Nodes whose log has more lines before these. */
  readonly cutLogs?: readonly NodeId[];
}

/** Reads history and trace once, as streams, and keeps what the report draws. */
export function collectReport({
  plan,
  verdict,
  history,
  notes = [],
  trace,
  epochName,
  lies = [],
  bugs = {},
  logLines = [],
  logTails = {},
  cutLogs = [],
  observations,
  ...source
}: ReportSource): ReportData {
  const operationCollector = new OperationCollector();
  const nemesis = new NemesisCollector();
  let lastNs = 0;
  for (const event of history) {
    lastNs = Math.max(lastNs, event.time);
    if (isClientEvent(event)) operationCollector.add(event);
    else nemesis.add(event);
  }
  for (const note of notes) operationCollector.addAttempt(note);
  const operations = operationCollector.finish();
  const endMs = Math.max(1, lastNs / 1_000_000, lastTimeMs(operations));

  // In a simulated run both clocks start at zero, and the history records no start.
  const monotonicStartMs = source.monotonicStartMs ?? nemesis.monotonicStartMs ?? 0;
  const lines = new TraceLineCollector(verdict);
  const messages = new MessageCollector(plan.system.nodes.slice(0, NODES_MAX), findingTimes(verdict, operations), epochName);
  const collectors = new Map(plan.system.nodes.slice(0, NODES_MAX).map((node) => [node, new NodeCollector(node)]));
  const nodeLines = new NodeLineCollector([...collectors.keys()], verdict);
  for (const event of trace) {
    const atMs = roundMs(event.at - monotonicStartMs);
    collectors.get(event.node)?.add(event, atMs);
    if (lines.add(event, atMs)) messages.around(atMs);
    messages.add(event, atMs);
    nodeLines.addEvent(event, atMs);
  }
  for (const line of logLines) nodeLines.addLogLine(line);
  for (const observation of observations) collectors.get(observation.node)?.observe(observation);

  const faults = nemesis.faults(plan, verdict.faults, operations, endMs, lies);
  const nodes = [...collectors.values()];
  const timelines = nodes.map((node) => node.finish(plan, faults, nemesis.deaths, endMs));
  return {
    format: 1,
    plan,
    verdict: boundVerdict(verdict),
    findingsOmitted: omittedFindings(verdict),
    endMs,
    operations,
    phases: nemesis.phases(endMs),
    faults,
    ...defined({ extent: describeExtent(verdict.faults, verdict.goals) }),
    lags: nemesis.lags,
    deaths: nemesis.deaths,
    nodes: timelines,
    epochName,
    bugs,
    elections: sumOf(nodes, ({ electionsWon }) => electionsWon),
    messages: messages.finish(plan, timelines, faults, endMs),
    ...defined({ calls: source.calls }),
    traceLines: lines.finish(),
    nodeLines: nodeLines.finish(),
    logTails: Object.fromEntries(Object.entries(logTails).map(([node, tail]) => [node, boundLog(tail)])),
    cutLogs: Object.entries(logTails).flatMap(([node, tail]) => (tail.length > LOG_LINES_MAX || cutLogs.includes(node) ? [node] : [])),
    omitted: {
      traceEvents: lines.omitted,
      roleChanges: sumOf(nodes, ({ rolesOmitted }) => rolesOmitted),
      starts: sumOf(nodes, ({ bootsOmitted }) => bootsOmitted),
      nodes: plan.system.nodes.length - nodes.length,
      faultEvents: nemesis.omitted,
    },
  };
}

function sumOf<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}

/** For each finding, when the last operation that it names ended. */
function findingTimes({ results }: RunVerdict, operations: OperationColumns): number[] {
  const last = new Set(Object.values(results).flatMap(({ findings }) => findings.flatMap(({ events }) => events?.at(-1) ?? [])));
  const times: number[] = [];
  for (let row = 0; last.size > 0 && row < operations.count; row += 1) {
    if (!last.has(operations.completionIndex[row] ?? absent) && !last.has(operations.invokeIndex[row] ?? absent)) continue;
    times.push(((operations.startUs[row] ?? 0) + Math.max(0, operations.durationUs[row] ?? 0)) / 1000);
  }
  return times;
}

function boundVerdict(verdict: RunVerdict): RunVerdict {
  const results = Object.entries(verdict.results).map(([name, result]): [string, CheckerResult] => [name, boundResult(result)]);
  const note = verdict.note === undefined ? {} : { note: shorten(verdict.note, MESSAGE_CHARS_MAX) };
  return { ...verdict, ...note, results: Object.fromEntries(results) };
}

function omittedFindings({ results }: RunVerdict): Record<string, number> {
  const more = Object.entries(results).map(([name, { findings }]): [string, number] => [name, findings.length - FINDINGS_MAX]);
  return Object.fromEntries(more.filter(([, count]) => count > 0));
}

function boundResult(result: CheckerResult): CheckerResult {
  return {
    ...result,
    ...(result.reason === undefined ? {} : { reason: shorten(result.reason, MESSAGE_CHARS_MAX) }),
    ...(result.data === undefined ? {} : { data: boundJson(result.data, dataBounds) }),
    // Sorted before cutting, so that the leading finding of all other outputs is never left out.
    findings: findingsInOrder({ checker: result })
      .slice(0, FINDINGS_MAX)
      .map(({ finding }) => boundFinding(finding)),
  };
}

function boundFinding(finding: Finding): Finding {
  return {
    ...finding,
    message: shorten(finding.message, MESSAGE_CHARS_MAX),
    ...(finding.key === undefined ? {} : { key: shorten(finding.key, evidenceBounds.chars) }),
    ...(finding.evidence === undefined ? {} : { evidence: boundFields(finding.evidence, evidenceBounds) }),
  };
}

function boundLog(tail: readonly string[]): string[] {
  return tail.slice(-LOG_LINES_MAX).map((line) => shorten(line, evidenceBounds.chars));
}

const CONTEXT_LINES_BEFORE = 5;
const CONTEXT_LINES_AFTER = 3;
export const TRACE_LINES_MAX = 2000;
const fieldBounds = { chars: 200, items: 12, depth: 3 };
const envelope: readonly string[] = ['node', 'boot', 'seq', 'at', 'event'];
/** The runtime writes these events many times per step: they are shown only if a finding names them. */
const frequentEvents: readonly string[] = ['send', 'receive', 'persist', 'apply'];

/** Keeps the trace events that findings name, and a few events of the same node around each. */
class TraceLineCollector {
  readonly #named: Set<string>;
  readonly #before = new Map<string, TraceLine[]>();
  readonly #after = new Map<string, number>();
  readonly #lines: TraceLine[] = [];
  /** Events that findings name but that exceeded the limit. */
  omitted = 0;

  constructor(verdict: RunVerdict) {
    const findings: Finding[] = Object.values(verdict.results).flatMap((result) => result.findings);
    this.#named = new Set(findings.flatMap(({ trace }) => trace ?? []).map(({ node, boot, seq }) => `${node}/${boot}/${seq}`));
  }

  /** Returns whether a finding names the event. */
  add(event: TraceEvent, atMs: number): boolean {
    if (this.#named.size === 0) return false;
    const isNamed = this.#named.has(`${event.node}/${event.boot}/${event.seq}`);
    if (this.#lines.length >= TRACE_LINES_MAX) {
      if (isNamed) this.omitted += 1;
      return isNamed;
    }
    if (!isNamed && frequentEvents.includes(event.event)) return false;
    const before = this.#before.get(event.node) ?? [];
    this.#before.set(event.node, before);
    const remaining = this.#after.get(event.node) ?? 0;
    if (isNamed) {
      this.#lines.push(...before.splice(0), lineOf(event, atMs));
      this.#after.set(event.node, CONTEXT_LINES_AFTER);
    } else if (remaining > 0) {
      this.#lines.push(lineOf(event, atMs));
      this.#after.set(event.node, remaining - 1);
    } else {
      before.push(lineOf(event, atMs));
      if (before.length > CONTEXT_LINES_BEFORE) before.shift();
    }
    return isNamed;
  }

  finish(): readonly TraceLine[] {
    return this.#lines.sort((a, b) => (a.node < b.node ? -1 : a.node > b.node ? 1 : a.boot - b.boot || a.seq - b.seq));
  }
}

/** Lines are kept around the moments of this many kinds of findings. */
const KINDS_WITH_LINES_MAX = 4;
/** Log lines are of one kind if they begin alike, apart from their numbers. */
const KIND_CHARS = 40;

class NodeLineCollector {
  readonly #byNode: ReadonlyMap<NodeId, Readonly<Record<NodeLines['source'], LineSampler>>>;

  constructor(nodes: readonly NodeId[], { results }: RunVerdict) {
    const outline = outlineOf(results);
    const ordered = [outline?.first ?? [], outline?.harm ?? [], findingsInOrder(results)].flat();
    const kinds = oneOfEachKind(ordered.map(({ finding }) => finding)).slice(0, KINDS_WITH_LINES_MAX);
    const momentsMs = kinds.flatMap(({ finding: { when, states = [] } }) =>
      when === undefined ? [] : [when.fromMs, when.toMs, ...states.map(({ atMs }) => atMs)],
    );
    const newSampler = (): LineSampler => new LineSampler(momentsMs, nodes.length);
    this.#byNode = new Map(nodes.map((node) => [node, { log: newSampler(), trace: newSampler() }]));
  }

  addEvent(traced: TraceEvent, atMs: number): void {
    if (frequentEvents.includes(traced.event)) return;
    const { node, event, fields } = lineOf(traced, atMs);
    this.#byNode.get(node)?.trace.add(atMs, event, `${event} ${describeTraceFields(fields)}`);
  }

  addLogLine({ node, atMs, text }: CallLogLine): void {
    const kind = text.slice(0, evidenceBounds.chars).replace(/\d+/g, '').slice(0, KIND_CHARS);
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

function lineOf(event: TraceEvent, atMs: number): TraceLine {
  const fields = Object.entries(event).filter((entry): entry is [string, Json] => !envelope.includes(entry[0]) && entry[1] !== undefined);
  return {
    node: event.node,
    boot: event.boot,
    seq: event.seq,
    atMs,
    event: event.event,
    fields: boundFields(Object.fromEntries(fields), fieldBounds),
  };
}
