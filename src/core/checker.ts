import type { About } from './about.ts';
import type { Json, JsonObject } from './json.ts';
import { isKnown } from './known.ts';
import type { HistoryEvent, NodeId } from './operation.ts';
import type { Plan } from './plan.ts';
import type { History } from './sequence.ts';
import type { Span } from './spans.ts';
import type { Ms } from './time.ts';
import type { NodeObservation, TraceEvent, TraceItem } from './trace.ts';

/**
 * The behaviour of a system that only one client uses. A user's model has at least these fields. It is checked as a `Model` of
 * porcupine-wasm, which also has optional hints.
 */
export interface SequentialModel {
  readonly name: string;
  readonly init: unknown;
  /** Returns the state after the operation; undefined if the operation's answer is impossible in this state. */
  step(state: never, operation: never): unknown;
}

/** What a checker gets before the first event. */
export interface CheckContext {
  readonly plan: Plan;
  /** The workload's model: the name of one of porcupine-wasm's (`kv`, `cas-register`), or the user's own. Undefined if it has none. */
  readonly model: string | SequentialModel | undefined;
  /** Whether the system writes a trace. */
  readonly traced: boolean;
  /** What the system declares about its trace: `traceContains` of the system. */
  readonly traceContains?: readonly string[];
  /**
   * The events that the session has received so far. In a long run they are on disk, so a checker can keep their positions and release
   * the events. Absent if the caller does not keep them.
   */
  readonly recorded?: History;
  /** Called immediately with each finding that is certain; `finish` returns it again. */
  readonly found: (finding: Finding) => void;
}

/**
 * Checks one recorded run. It gets the history and the trace in order, during the run or when a folder is read later, and is asked once for
 * its result. It never throws because of its input: a malformed item makes the verdict `unknown`.
 */
export interface CheckerSession {
  history(event: HistoryEvent): void;
  trace?(item: TraceItem): void;
  /** Gets what `readStatus` and `readLog` of the system return. Those of one node come in order. */
  status?(observation: NodeObservation): void;
  /**
   * A quick look for a violation in the events so far, for a checker that decides only at the end. It may miss one, but a finding that it
   * returns is certain. `finish` is not bound to it: later events may explain the violation better.
   */
  checkEarly?(): Finding | undefined;
  finish(): CheckerResult;
}

/** One rule of a checker. */
export interface CheckerRule extends RuleExplanation {
  /** The property that must hold, in a sentence. */
  readonly holds: string;
}

export interface Checker {
  readonly name: string;
  /** The property that it checks, in one sentence. */
  readonly description: string;
  readonly about?: About;
  /** The checker reports findings during the run. Absent: it reports all of them at the end. */
  readonly reportsEarly?: true;
  /** The protocol that it checks keeps acknowledged writes on disk, so a system with this checker is `durable` by default. */
  readonly impliesDurability?: true;
  /** Its rules by name; `counts` in its result contains how often each was evaluated. Absent: it has no rules of its own. */
  readonly rules?: Readonly<Record<string, CheckerRule>>;
  /** The rules and anomalies of its findings that `rules` does not list. Entries of `known` may name them. */
  readonly findingNames?: { readonly rules?: readonly string[]; readonly anomalies?: readonly string[] };
  /** Words in trace events or answers that the checker must be able to read. They are never masked as values of secret variables. */
  readonly words?: readonly string[];
  open(context: CheckContext): CheckerSession;
  /** Given if the checker can check trace files without a run. */
  readonly traceFormat?: TraceFormat;
}

export interface TraceFormat {
  /** The words that `traceContains` may have. */
  readonly declarations: readonly string[];
  /** What is wrong with the fields of an event; undefined if nothing is. */
  problemIn(event: TraceEvent): string | undefined;
  open(context: Pick<CheckContext, 'found'> & { readonly traceContains: readonly string[]; readonly memoryBytes: number }): CheckerSession;
}

export type Verdict = 'valid' | 'invalid' | 'unknown';

/** The result of a run or a campaign. */
export type Outcome = 'pass' | 'violation' | 'inconclusive' | 'broken';

/** What a violation concerns: a property that a checker found broken, or a measured limit of the suite's gate that is not met. */
export type Violated = 'property' | 'limit';

/** Jepsen's exit codes. Invalid usage, suites and inputs are `broken` with 254. */
export const exitCodes: Readonly<Record<Outcome, number>> = { pass: 0, violation: 1, inconclusive: 2, broken: 255 };
export const badUsageExitCode = 254;

export function isOutcome(value: unknown): value is Outcome {
  return typeof value === 'string' && Object.hasOwn(exitCodes, value);
}

const severity = ['pass', 'inconclusive', 'broken', 'violation'] as const satisfies readonly Outcome[];

/** The outcome of many runs: violation outranks broken, and broken outranks inconclusive, so a proven violation is never hidden. */
export function worstOutcome(outcomes: Iterable<Outcome>): Outcome {
  let worst: Outcome = 'pass';
  for (const outcome of outcomes) if (severity.indexOf(outcome) > severity.indexOf(worst)) worst = outcome;
  return worst;
}

/** A limit that is certainly not met outranks an inconclusive outcome, but not a failure of the harness. */
export function withGate(outcome: Outcome, gateFailed: boolean): { readonly outcome: Outcome; readonly violated?: Violated } {
  if (outcome === 'violation') return { outcome, violated: 'property' };
  return gateFailed && outcome !== 'broken' ? { outcome: 'violation', violated: 'limit' } : { outcome };
}

/** One violation, described so that a reader can find its events. */
export interface Finding {
  /** Kebab-case, stable: `election-safety`, `not-linearizable`. */
  readonly rule: string;
  /** Whole sentences that name nodes, keys, terms and times. */
  readonly message: string;
  /** The violation, as a clause in the past tense: `n2 voted twice in term 3`. Default: the rule's title. */
  readonly title?: string;
  /** The node that broke the rule. Needed only if `trace` names several nodes; absent if it is not certain which of them did. */
  readonly node?: NodeId;
  /** The checker's description of the rule. `run` adds it to every finding, so that findings can be shown without the checker. */
  readonly about?: RuleExplanation;
  /**
   * How the violation damaged the data, so that no later fault is blamed. `split`: two nodes led at the same time, each without the
   * writes of the other. `lost`: a node no longer has data that it had accepted. `key`: the value of the finding's `key` may be
   * wrong from then on.
   */
  readonly harm?: 'split' | 'lost' | 'key';
  readonly key?: string;
  /** The name of the invariant or assertion that does not hold. */
  readonly invariant?: string;
  /** The reason of the entry of `known` that accepts it. Only `run` sets this. */
  readonly knownReason?: string;
  /** The nodes that hold different states, if the finding is about that. */
  readonly differing?: readonly NodeId[];
  /** The snapshots and restarts of those nodes, or of nodes that did not converge. They are no proven causes. Only `run` sets this. */
  readonly beforeDifference?: BeforeDifference;
  /** Indexes into the history. */
  readonly events?: readonly number[];
  /** Trace events that contradict each other. `at` is the event's own time, where the checker gives it. */
  readonly trace?: readonly { readonly node: NodeId; readonly boot: number; readonly seq: number; readonly at?: number }[];
  /** The time in which it happened, on the clock of the history. `run` sets it unless the checker has, and the next two fields. */
  readonly when?: Span;
  /** The scenarios that ran in that time, the earliest first. */
  readonly scenarios?: readonly FindingScenario[];
  /** The roles of the nodes at its moments, if the system reports any. */
  readonly states?: readonly FindingState[];
  /** What caused the violation. Absent if the record does not prove a cause: a fault that was merely active at that time is not one. */
  readonly cause?: FindingCause;
  /** What the system says about it (see its `noteOn`), or else the checker. */
  readonly note?: string;
  /** Other data for the report: the order reached, the states, the logs side by side. */
  readonly evidence?: JsonObject;
}

export interface BeforeDifference {
  /** The highest index at which all the nodes had reported the same `state`. */
  readonly agreedIndex?: number;
  /** Without the nodes for which the record shows nothing. */
  readonly nodes: readonly NodeBeforeDifference[];
}

/** What was seen on a node until the end of a finding's time. */
export interface NodeBeforeDifference {
  readonly node: NodeId;
  /** When it last reported the state of `agreedIndex`. */
  readonly agreedAtMs?: Ms;
  /** The faults with the purpose `snapshot` that it has answered. */
  readonly requestedSnapshots?: Tally;
  readonly installedSnapshots?: Tally;
  /** The lines of its log that match `snapshotPattern`. */
  readonly snapshotLines?: Tally;
  readonly restarts?: Tally;
}

export interface Tally {
  /** Only those after `agreedAtMs`, so it is 0 if the last one came earlier. */
  readonly count: number;
  readonly lastAtMs: Ms;
}

export interface FindingScenario {
  readonly name: string;
  readonly description?: string;
  /** Absent if the scenario concerns the whole cluster. */
  readonly place?: string;
  /** In the last of a list that was cut: how many later scenarios also ran in that time. */
  readonly laterCount?: number;
}

export interface FindingState {
  /** When the missed write was acknowledged, when the wrong answer came, or else the end of the finding's time. */
  readonly moment: 'write' | 'answer' | 'finding';
  readonly atMs: Ms;
  /** The node that acknowledged, answered or broke the rule. */
  readonly node?: NodeId;
  /** For an answer: the commit index of its node when the operation was called, if that was lower. */
  readonly committedAtCall?: number;
  /** Without the nodes that were down. */
  readonly nodes: readonly NodeState[];
}

export interface NodeState {
  readonly node: NodeId;
  readonly role: string;
  readonly leads: boolean;
  readonly epoch?: number;
  /** Its commit index. */
  readonly committed?: number;
  /** If the values come from a polled status: how long after the moment it arrived. Negative for an earlier one. */
  readonly polledAfterMs?: Ms;
  /** The poll on the other side of the moment, if it shows another role. The role at the moment is then not known. */
  readonly otherPoll?: Omit<NodeState, 'node' | 'otherPoll'>;
}

/** What usually causes a violation, and what usually fixes it, each in a sentence or two. */
export interface Advice {
  readonly cause: string;
  readonly fix: string;
}

/** Explains a rule to people who do not know it. */
export interface RuleExplanation {
  /** The standard name of the violation, which begins its headline: `lost write`. It must be true for every finding of the rule. */
  readonly anomaly?: string;
  /** The violation of the rule, as a clause in the past tense: `an entry was committed that must not be`. */
  readonly title?: string;
  /** The consequence of the violation. */
  readonly why?: string;
  /** Default: the advice for the `anomaly`, if that is a common one. */
  readonly advice?: Advice;
  /** Of findings that happened at the same time, the one with the lowest rank is shown first. Default: after all others. */
  readonly rank?: number;
  /** The anomaly that clients can see because of the violation. */
  readonly explains?: AnomalyKind;
  /** The rule is broken because nodes hold different data. No later fault is blamed. */
  readonly isConsequence?: true;
  /** A violation says only that something did not happen in time, so it does not count if the run was starved meanwhile. */
  readonly isLiveness?: true;
  /** The findings that a violation can hide, as a noun phrase. It is printed if the violation is known. */
  readonly mayHide?: string;
}

/** The fault that is known to have taken part in a finding. */
export interface FindingCause {
  /** The end of a sentence about the finding: `while n5 was cut off from n2`, `after n1 was killed`. */
  readonly clause: string;
  /** Ids of the faults in the clause. */
  readonly faults: readonly string[];
}

/**
 * What clients see go wrong with a value that is read and written, the worst first: acknowledged data that is lost for good, then data that
 * must not exist, then outdated answers. `value-returned` is either a write applied twice or a wrong answer, and `missed-write` either a
 * lost write or a stale read; no later event shows which. A run, a campaign and a checked file show their worst anomaly first.
 */
export const anomalyKinds = [
  'lost-write',
  'applied-twice',
  'out-of-nowhere',
  'failed-write-seen',
  'from-the-future',
  'stale-read',
  'value-returned',
  'missed-write',
] as const;
export type AnomalyKind = (typeof anomalyKinds)[number];

export interface CheckerResult {
  readonly verdict: Verdict;
  /** The reason for `unknown`, or the meaning of `invalid` in one sentence. */
  readonly reason?: string;
  /** The parts of the `reason` for `unknown`, if it is a list. A reason may quote any text, so the joined one cannot be split. */
  readonly reasons?: readonly string[];
  readonly findings: readonly Finding[];
  /** With `invalid`: why the verdict would be `unknown` without the findings. If they are all known, the run is then inconclusive. */
  readonly undecided?: string;
  /** What was counted. */
  readonly counts?: Readonly<Record<string, number>>;
  /**
   * Measurements that every output shows, and that `gate.figures` can limit. Names are in camel case, and that of a time ends in `Ms`. A
   * figure that could not be measured is left out.
   */
  readonly figures?: Readonly<Record<string, number>>;
  /** For a checker with rules: how often each was evaluated. `run` takes it from `counts`. */
  readonly rules?: Readonly<Record<string, number>>;
  /** For each rule that was never evaluated: what the system would have to report. */
  readonly notEvaluated?: Readonly<Record<string, string>>;
  /** What the system could report next so that more is checked. It ends the sentence "To check more, ...". */
  readonly nextLevel?: string;
  /** A checker's own figures for the report, which draws `LanesData` and shows anything else as a tree. */
  readonly data?: Json;
}

/** What was true of several things over time, like the owner of each shard. The report draws one lane for each, below its timeline. */
export type LanesData = { readonly type: 'lanes'; readonly title: string; readonly caption?: string; readonly lanes: readonly Lane[] };
export type Lane = { readonly name: string; readonly spans: readonly LaneSpan[] };
/** Times are those of the history, in milliseconds. Spans with the same label have the same colour. */
export type LaneSpan = { readonly fromMs: number; readonly toMs: number; readonly label: string };

/** The outcome of one run according to its checkers. */
export function decideRunOutcome(results: Iterable<CheckerResult>): Outcome {
  let outcome: Outcome = 'pass';
  for (const result of results) {
    if (result.verdict === 'invalid' && !hasOnlyKnown(result)) return 'violation';
    if (whyUndecided(result) !== undefined) outcome = 'inconclusive';
  }
  return outcome;
}

export function hasOnlyKnown({ verdict, findings }: CheckerResult): boolean {
  return verdict === 'invalid' && findings.length > 0 && findings.every(isKnown);
}

/** Why this result keeps a run from passing, although it is no violation. */
export function whyUndecided(result: CheckerResult): string | undefined {
  if (result.verdict === 'unknown') return result.reason ?? 'no reason given';
  return hasOnlyKnown(result) ? result.undecided : undefined;
}
