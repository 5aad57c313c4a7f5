import {
  type CallStories,
  type FaultState,
  firstIndex,
  isJsonObject,
  type Json,
  type JsonObject,
  type Ms,
  type NodeId,
  type PhaseName,
  type Plan,
  type RunVerdict,
  type TakenNode,
} from '../../core/index.ts';

/** Everything that the page draws. All times are milliseconds of the run: zero is the zero of the history's `time`. */
export interface ReportData {
  readonly format: 1;
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  /** By checker: number of findings left out because of the report's limit. */
  readonly findingsOmitted: Readonly<Record<string, number>>;
  /** Where the time axis ends. */
  readonly endMs: Ms;
  readonly operations: OperationColumns;
  readonly service: Service;
  readonly phases: readonly PhaseSpan[];
  readonly faults: readonly FaultInterval[];
  /** How far the faults went, in words. */
  readonly extent?: string;
  /** Times in which the harness itself was late. */
  readonly lags: readonly Span[];
  readonly deaths: readonly DeathMark[];
  readonly nodes: readonly NodeTimeline[];
  /** The system's name for its epochs: `term`. */
  readonly epochName: string;
  /** Planted bugs that the run's system describes, by name. */
  readonly bugs: Readonly<Record<string, string>>;
  /** How often a node became the leader. */
  readonly elections: number;
  /** Messages between nodes, as far as they are kept. */
  readonly messages: MessageColumns;
  /** Trace events that findings name and some events around them, by node, in order of (boot, seq). */
  readonly traceLines: readonly TraceLine[];
  /** The system writes traces, but the run's folder has none. So nothing is known about messages and trace events. */
  readonly lacksTraces?: true;
  /** What each node wrote over time. A node may have a log and a trace. */
  readonly nodeLines: readonly NodeLines[];
  /** The last lines of each node's log, if given. */
  readonly logTails: Readonly<Record<NodeId, readonly string[]>>;
  /** Nodes whose log has more lines than these. */
  readonly cutLogs: readonly NodeId[];
  /** Only for an application whose findings cite calls. The run has bounded them. */
  readonly calls?: CallStories;
  readonly omitted: Omitted;
}

/** What exceeded the report's limits, as counts that the page shows. Most runs have none. */
interface Omitted {
  /** Trace events that findings name. */
  readonly traceEvents: number;
  readonly roleChanges: number;
  readonly starts: number;
  readonly nodes: number;
  /** Begins and ends of faults, deaths, and times in which the harness was late. */
  readonly faultEvents: number;
}

/** In ascending order of importance: where several operations share a pixel, the highest code is drawn. */
export const outcomeCodes = { ok: 0, fail: 1, info: 2, open: 3 } as const;

/** Marks an empty cell of a column: no key, no node, no error, no completion. */
export const absent = -1;

/** The columns, in the order in which they are stored. */
export const columnNames = [
  'startUs',
  'durationUs',
  'outcome',
  'process',
  'f',
  'key',
  'node',
  'error',
  'input',
  'output',
  'invokeIndex',
  'completionIndex',
  'attempts',
] as const;

/** One row per operation, in order of invocation. Columns such as `key` and `node` hold an index into their table. */
export interface OperationColumns extends Readonly<Record<(typeof columnNames)[number], ArrayLike<number>>> {
  readonly count: number;
  /** Operations left out because of the report's limit. */
  readonly omitted: number;
  /** Given if the rows are a sample of the run's operations. */
  readonly sampling?: OperationSampling;
  /** Keys and values shown as left out because of the report's limit for texts. */
  readonly valuesOmitted: number;
  readonly names: readonly string[];
  readonly keys: readonly string[];
  readonly nodes: readonly NodeId[];
  readonly errors: readonly string[];
  /** The attempts of an operation that were not answered `ok`, in order: `n1: not-leader, n2: timeout`. */
  readonly attemptLists: readonly string[];
  /**
   * Values as JSON text, shortened, without line ends. `input` is the value of the invocation, `output` that of the completion if it
   * differs.
   */
  readonly values: readonly string[];
}

export interface OperationSampling {
  /** Every operation that was invoked in these times has a row. They surround findings. */
  readonly complete: readonly Span[];
  /** This share of the other operations has a row, and so has each that a finding cites. */
  readonly share: number;
}

/** Errors with which a healthy system refuses a request. */
const refusalErrors: readonly (string | undefined)[] = [undefined, 'precondition-failed', 'not-a-string', 'rolled-back'];

/** Whether an operation that failed with this error was still served, like a compare-and-swap that found another value. */
export function isRefusal(error: string | undefined): boolean {
  return refusalErrors.includes(error);
}

/** The times in which no client was served, for the timeline and the coverage. */
export interface Service {
  /** From the first invocation to the last. */
  readonly calls: Span;
  /** Times without a served operation, whether or not a client was waiting. */
  readonly quiet: readonly Span[];
  /** The parts of `quiet` in which calls were waiting or failing. A pause between two failures belongs to such a part. */
  readonly unserved: readonly Span[];
  /** Quiet times after the last one of `quiet`, which are left out because of the report's limit. */
  readonly omitted: number;
}

/**
 * Outcome of a message, in ascending order of importance. If the runtime of the receivers records arrivals:
 * - `arrived`: it arrived; `delayed`, `held`: it arrived, as late as a fault on its link made it; `doubled`: it arrived more than once
 * - `lost`: it never arrived, although the record goes on for long enough
 * - `sent`: it may have been under way at the end of the record, or the record has a gap
 *
 * Otherwise the outcome follows from faults alone:
 * - `delayed`, `held`, `doubled`: a fault did that to every message of the link; `maybe`: a fault affected some messages of the link
 * - `lost`: a fault cut the link, or the receiver was down; `sent`: nothing is known
 */
export const messageOutcomeCodes = { arrived: 0, sent: 1, delayed: 2, held: 3, doubled: 4, maybe: 5, lost: 6 } as const;
export type MessageOutcome = keyof typeof messageOutcomeCodes;

export const messageColumnNames = ['atUs', 'untilUs', 'from', 'to', 'type', 'epoch', 'fate', 'fault', 'detail'] as const;

/**
 * One row per message, in order of sending. `from` and `to` are indexes into the report's nodes, followed by `services`. `untilUs` is when the message first
 * arrived or, if arrivals are not recorded, when its hold ended; else `absent`. `fate` is the code of the outcome, and
 * `fault` the index of the fault that caused it, or may have.
 */
export interface MessageColumns extends Readonly<Record<(typeof messageColumnNames)[number], ArrayLike<number>>> {
  readonly count: number;
  /** The runtime of the nodes recorded every arrival and its time: nothing here is inferred. */
  readonly exact: boolean;
  /** Messages left out because of the report's limit; those around findings are kept. */
  readonly omitted: number;
  /** The services that nodes on standard streams have talked to. */
  readonly services: readonly string[];
  readonly types: readonly string[];
  /** The other fields of messages, as text. */
  readonly details: readonly string[];
}

export interface Span {
  readonly fromMs: Ms;
  readonly toMs: Ms;
}

export interface PhaseSpan extends Span {
  readonly name: PhaseName;
}

/** One fault of the plan: its kind, when it was active, and how operations ended meanwhile. */
export interface FaultInterval {
  readonly id: string;
  readonly kind: string;
  /** The fault without its target: `partition, isolate`, `delay 80 ms`. */
  readonly name: string;
  /** The fault as the plan describes it: `partition, isolate leader`. */
  readonly label: string;
  /** The resolved target: nodes, or `from -> to` for links. */
  readonly target: readonly string[];
  /** Absent if the fault never began. */
  readonly span?: Span;
  /** `unended`: the run stopped before the fault ended. */
  readonly state: FaultState | 'unended';
  readonly effect?: Json;
  readonly removed?: Removed;
  readonly reason?: string;
  /** Links between nodes that the fault cut: every message on them was lost while it was active. */
  readonly cut: readonly { readonly from: NodeId; readonly to: NodeId }[];
  /** Nodes that never came back after the fault. */
  readonly taken: readonly TakenNode[];
  /** State of the target nodes while the fault was active; absent if they kept running. */
  readonly stops?: 'down' | 'paused';
  /** The target nodes lied. */
  readonly isLie?: true;
  /** What happened to the target nodes, as the end of a sentence. */
  readonly befell?: string;
  /** The fault lasts until the end of the run, whatever the schedule says: a lost disk stays lost. */
  readonly forGood: boolean;
  /** The fault is background latency, which no sentence names. */
  readonly isBackground?: true;
  /** Outcomes of the operations invoked while the fault was active. */
  readonly operations: { readonly ok: number; readonly fail: number; readonly info: number };
}

export interface DeathMark {
  readonly node: NodeId;
  readonly atMs: Ms;
  readonly how: string;
}

export interface NodeTimeline {
  readonly node: NodeId;
  /** Each role lasts until the next, unless it has an `untilMs`. */
  readonly roles: readonly RoleChange[];
  /** When statuses told the node's role, in order. A long run keeps only some. */
  readonly polledAtMs: readonly Ms[];
  readonly states: readonly NodeStateSpan[];
  /** Offset of the node's clock from true time, if a fault or the plan changed it; linear between the points. */
  readonly clock: IndexSeries;
  /** Number of entries that the node knew to be committed, and number that it had applied. */
  readonly committed: IndexSeries;
  readonly applied: IndexSeries;
}

export interface RoleChange {
  readonly atMs: Ms;
  readonly role: string;
  /** A node in this role leads the others. */
  readonly leads?: true;
  /** The role comes from a status, so it is known only at the times of the polls. */
  readonly isPolled?: true;
  /** Given if the next change was left out because of the report's limit: the time of that change. */
  readonly untilMs?: Ms;
  /** Absent if the system has no epochs. */
  readonly epoch?: number;
}

export interface NodeStateSpan extends Span {
  readonly state: 'down' | 'paused';
}

/** A step line: the value is `value[i]` from `atMs[i]` on. */
export interface IndexSeries {
  readonly atMs: readonly Ms[];
  readonly value: readonly number[];
  /** The values come from polls, or only some were kept. So a value is known only at its own time. */
  readonly isSampled?: true;
}

export interface NodeLines {
  readonly node: NodeId;
  /** Of a trace, the events that occur many times in each step are left out, and not counted. */
  readonly source: 'log' | 'trace';
  /** In order. */
  readonly lines: readonly NodeLine[];
  /** Number of lines, with those that were not kept. */
  readonly count: number;
}

export interface NodeLine {
  /** From 1. Where numbers are missing, lines were not kept. */
  readonly number: number;
  readonly atMs: Ms;
  readonly text: string;
}

export interface TraceLine {
  readonly node: NodeId;
  readonly boot: number;
  readonly seq: number;
  readonly atMs: Ms;
  readonly event: string;
  readonly fields: JsonObject;
}

/** How much of one value is kept. A cut value states its original size. */
interface Bounds {
  readonly chars: number;
  readonly items: number;
  readonly depth: number;
}

/** Cuts texts, lists and nesting of a JSON value down to the bounds. */
export function boundJson(value: Json, bounds: Bounds): Json {
  if (typeof value === 'string') return shorten(value, bounds.chars);
  if (value === null || typeof value !== 'object') return value;
  if (bounds.depth === 0) return shorten(JSON.stringify(value), bounds.chars);
  const inner = { ...bounds, depth: bounds.depth - 1 };
  if (!isJsonObject(value)) {
    const list = value as readonly Json[];
    const kept: Json[] = list.slice(0, bounds.items).map((item) => boundJson(item, inner));
    if (list.length > bounds.items) kept.push(`… ${list.length - bounds.items} more`);
    return kept;
  }
  return boundFields(value, bounds);
}

export function boundFields(value: JsonObject, bounds: Bounds): JsonObject {
  const inner = { ...bounds, depth: Math.max(0, bounds.depth - 1) };
  const entries = Object.entries(value);
  const kept = entries.slice(0, bounds.items).map(([name, item]): [string, Json] => [shorten(name, bounds.chars), boundJson(item, inner)]);
  if (entries.length > bounds.items) kept.push(['…', `${entries.length - bounds.items} more fields`]);
  // `fromEntries` instead of assignment, because a field may be called `__proto__`.
  return Object.fromEntries(kept);
}

/** The beginning of a text, followed by its original length. Never splits a surrogate pair. */
export function shorten(text: string, chars: number): string {
  if (text.length <= chars) return text;
  const last = text.charCodeAt(chars - 1);
  const end = last >= 0xd800 && last <= 0xdbff ? chars - 1 : chars;
  return `${text.slice(0, end)}… (${text.length} characters)`;
}

/** The files and names that a power cut removed, in sentences: completely, and with only the first few of each node. */
export interface Removed {
  readonly all: readonly string[];
  readonly briefly: readonly string[];
}

/** The first row whose value is not below this one, in a column that only grows. */
export function lowerBound(column: ArrayLike<number>, value: number): number {
  return firstIndex(column.length, (i) => (column[i] ?? 0) >= value);
}
