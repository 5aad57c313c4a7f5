import {
  type CallLogLine,
  type CallStories,
  type CheckerResult,
  defined,
  describeExtent,
  type Finding,
  type HistoryEvent,
  type JsonObject,
  type NodeId,
  type NodeObservation,
  type Plan,
  type RunVerdict,
  roundMs,
  type TraceEvent,
} from '../../core/index.ts';
import { findingsInOrder } from '../../findings/index.ts';
import { readHistory } from './history.ts';
import { MessageCollector } from './messages.ts';
import { spansNearFindings } from './near-findings.ts';
import { NodeCollector } from './nodes.ts';
import { absent, boundFields, boundJson, type OperationColumns, type ReportData, shorten } from './report-data.ts';
import { NodeLineCollector, TraceLineCollector } from './trace-lines.ts';
import { scanOf, type TraceTexts } from './trace-scan.ts';

const NODES_MAX = 200;
/** The report shows at most this many last lines of each node's log. */
export const LOG_LINES_MAX = 60;
export const FINDINGS_MAX = 50;
const MESSAGE_CHARS_MAX = 4000;
const evidenceBounds = { chars: 600, items: 400, depth: 8 };
const dataBounds = { chars: 400, items: 2000, depth: 8 };

export interface ReportSource {
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  readonly history: Iterable<HistoryEvent>;
  /** What the run's `notes.jsonl` holds. Of these the report shows the attempts of operations. */
  readonly notes?: Iterable<JsonObject>;
  /** Events of one node are in order; nodes may come in any order. Texts are read as streams, while parsed events are all held in memory. */
  readonly trace: Iterable<TraceEvent> | TraceTexts;
  /** The system writes traces, but the run's folder has none. */
  readonly lacksTraces?: boolean;
  /** False if the data is only for the steps of findings, which need no messages and no lines of the nodes. Default: true. */
  readonly isForPage?: boolean;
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

/** Reads the record of a run as streams, and keeps what the report draws. */
export function collectReport({
  plan,
  verdict,
  history,
  notes = [],
  trace,
  lacksTraces = false,
  isForPage = true,
  epochName,
  lies = [],
  bugs = {},
  logLines = [],
  logTails = {},
  cutLogs = [],
  observations,
  ...source
}: ReportSource): ReportData {
  const bounded = boundVerdict(verdict);
  const { operations, nemesis, service, endMs } = readHistory(history, notes, bounded);

  // In a simulated run both clocks start at zero, and the history records no start.
  const monotonicStartMs = source.monotonicStartMs ?? nemesis.monotonicStartMs ?? 0;
  const timeOf = (at: number): number => roundMs(at - monotonicStartMs);
  const names = plan.system.nodes.slice(0, NODES_MAX);
  const near = spansNearFindings(bounded);
  const lines = new TraceLineCollector(verdict);
  const messages = new MessageCollector(names, findingTimes(verdict, operations), epochName, timeOf);
  const collectors = new Map(names.map((node) => [node, new NodeCollector(node, near)]));
  const nodeLines = new NodeLineCollector(names, verdict);
  const scan = scanOf(trace);
  scan((event) => {
    const atMs = timeOf(event.at);
    collectors.get(event.node)?.add(event.boot, atMs);
    if (!isForPage) return;
    if (lines.add(event, atMs)) messages.around(atMs);
    messages.count(event, atMs);
    nodeLines.addEvent(event, atMs);
  });
  if (isForPage) for (const line of logLines) nodeLines.addLogLine(line);
  for (const observation of observations) {
    const collector = collectors.get(observation.node);
    // An observation with a boot was made from a trace event, so it stands in for that event.
    if (lacksTraces && observation.boot !== undefined) collector?.add(observation.boot, observation.atMs);
    collector?.observe(observation);
  }

  const faults = nemesis.faults(plan, endMs, lies);
  const nodes = [...collectors.values()];
  const timelines = nodes.map((node) => node.finish(plan, faults, nemesis.deaths, endMs));
  return {
    format: 1,
    plan,
    verdict: bounded,
    findingsOmitted: omittedFindings(verdict),
    endMs,
    operations,
    service,
    phases: nemesis.phases(endMs),
    faults,
    ...defined({ extent: describeExtent(verdict.faults, verdict.goals) }),
    lags: nemesis.lags,
    deaths: nemesis.deaths,
    nodes: timelines,
    epochName,
    bugs,
    elections: sumBy(nodes, ({ electionsWon }) => electionsWon),
    messages: messages.finish(scan, { plan, nodes: timelines, faults, endMs }),
    ...defined({ calls: source.calls }),
    traceLines: lines.finish(),
    ...(lacksTraces && { lacksTraces }),
    nodeLines: nodeLines.finish(),
    logTails: Object.fromEntries(Object.entries(logTails).map(([node, tail]) => [node, boundLog(tail)])),
    cutLogs: Object.entries(logTails).flatMap(([node, tail]) => (tail.length > LOG_LINES_MAX || cutLogs.includes(node) ? [node] : [])),
    omitted: {
      traceEvents: lines.omitted,
      roleChanges: sumBy(nodes, ({ rolesOmitted }) => rolesOmitted),
      starts: sumBy(nodes, ({ bootsOmitted }) => bootsOmitted),
      nodes: plan.system.nodes.length - nodes.length,
      faultEvents: nemesis.omitted,
    },
  };
}

function sumBy<T>(items: readonly T[], count: (item: T) => number): number {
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
