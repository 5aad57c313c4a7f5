/**
 * Says when each finding happened, and in which scenario. A trace dates a mistake of the nodes exactly. A lost write lies between the
 * last answer that showed it and the first that missed it. Any other finding lies within the operations that it cites.
 */
import {
  citedEvent,
  defined,
  type FaultReport,
  type Finding,
  type FindingScenario,
  type History,
  isClientEvent,
  isJsonObject,
  type Ms,
  monotonicStartOf,
  type NodeId,
  type ScenarioResult,
  type Span,
} from '../core/index.ts';
import { readAs } from './kinds/kind.ts';
import { wrongAnswerOf } from './kinds/linearizability.ts';
import { citedFaultsOf, operations } from './kinds/operations.ts';
import { type MissedWrite, missedWriteOf } from './missed-write.ts';

const SCENARIOS_NAMED_MAX = 3;

interface DatedRecord {
  readonly history: History;
  /** Undefined if no node is known to lead. */
  readonly leaderAt: (atMs: Ms) => NodeId | undefined;
  /** As in `StatusLog`. */
  readonly fellBehindAtMs: () => Ms | undefined;
}

/** Undefined if the finding cites nothing that has a time. */
export function dateFinding(finding: Finding, checker: string, record: DatedRecord): Span | undefined {
  const { history } = record;
  const missed = missedWriteOf(finding, history);
  if (missed?.mayBeLost === true) return { fromMs: lastShownMs(missed, record), toMs: missed.read.toMs };
  const { fromNs, toNs } = wrongAnswerOf(finding)?.answer ?? {};
  if (fromNs !== undefined && toNs !== undefined) return { fromMs: fromNs / 1e6, toMs: toNs / 1e6 };
  const atMs = mistakeMs(finding, history) ?? citedEventMs(finding.evidence?.['event'], history);
  if (atMs !== undefined) return { fromMs: atMs, toMs: atMs };
  const citedMs = (finding.events ?? []).flatMap((index) => citedEventMs(index, history) ?? []);
  if (citedMs.length > 0) return { fromMs: citedMs.reduce((a, b) => Math.min(a, b)), toMs: citedMs.reduce((a, b) => Math.max(a, b)) };
  return checker === 'liveness' ? outageSpan(finding, record) : undefined;
}

/** The time of the last trace event that the finding cites. The rule was not broken before it. */
function mistakeMs({ trace = [] }: Finding, history: History): Ms | undefined {
  const times = trace.flatMap(({ at }) => at ?? []);
  return times.length === 0 ? undefined : Math.max(...times) - monotonicStartOf(history);
}

function citedEventMs(index: unknown, history: History): Ms | undefined {
  const event = typeof index === 'number' ? citedEvent(history, index) : undefined;
  return event === undefined ? undefined : event.time / 1e6;
}

/**
 * The write still existed when it was acknowledged, and at the call of each later read that returned it. After a change of the leader,
 * only the new leader's answers show that: a follower may keep a value in memory whose entry it has removed from its log. Such a
 * node may even become the leader, so no answer counts once another has been wrong.
 */
function lastShownMs({ write, firstWrongMs, key, value }: MissedWrite, { history, leaderAt }: DatedRecord): Ms {
  const calledMs = new Map<number, Ms>();
  const shown: { readonly node: NodeId | undefined; readonly calledMs: Ms }[] = [];
  for (const event of value === undefined ? [] : history) {
    const atMs = event.time / 1e6;
    if (atMs > firstWrongMs) break;
    if (!isClientEvent(event) || event.key !== key) continue;
    if (event.type === 'invoke') calledMs.set(event.process, atMs);
    const seen = event.type === 'ok' ? event.value : event.seen;
    if (seen === value) shown.push({ node: event.node, calledMs: calledMs.get(event.process) ?? 0 });
  }
  const leaderAtWrite = leaderAt(write.toMs);
  const last = shown.findLast((each) => {
    const leader = leaderAt(each.calledMs);
    return leader === undefined || leader === leaderAtWrite || leader === each.node;
  });
  return Math.max(write.toMs, last?.calledMs ?? 0);
}

/**
 * A finding of the majority phase, or of a scenario's wait, lasts as long as that. Any other lasts until the end of the run, from the last success, or from
 * the last progress of a node that did not converge.
 */
function outageSpan({ rule, node, evidence }: Finding, { history, fellBehindAtMs }: DatedRecord): Span {
  const wait = evidence?.['wait'];
  if (isJsonObject(wait)) return { fromMs: Number(wait['fromMs']), toMs: Number(wait['toMs']) };
  const endMs = (history.at(-1)?.time ?? 0) / 1e6;
  const phases = history.filter(({ f, process }) => f === 'phase' && process === 'nemesis');
  const startOf = (name: string): number => phases.findIndex(({ value }) => isJsonObject(value) && value['name'] === name);
  const majority = startOf('core');
  if (isOfMajorityPhase(rule) && majority !== -1) {
    const next = phases[majority + 1];
    return { fromMs: (phases[majority]?.time ?? 0) / 1e6, toMs: next === undefined ? endMs : next.time / 1e6 };
  }
  // Reads may go on in an outage, and the final ones come long after it began.
  const loadEnd = phases[startOf('heal')]?.index ?? history.length;
  const lastOk = history.findLast(
    (event) => isClientEvent(event) && event.index < loadEnd && event.type === 'ok' && (node === undefined || event.node === node),
  );
  const behindMs = rule === 'no-convergence' ? fellBehindAtMs() : undefined;
  return { fromMs: Math.min((lastOk?.time ?? 0) / 1e6, behindMs ?? Infinity), toMs: endMs };
}

/**
 * The scenarios of that time, the earliest first. Those that had a fault active then are preferred, because a span may begin in the
 * checks after a scenario. For an outage, the runner has recorded which scenario the system did not recover from.
 */
export function scenariosOf(
  { checker, finding }: { readonly checker: string; readonly finding: Finding },
  span: Span,
  results: readonly ScenarioResult[],
  faults: readonly FaultReport[],
): FindingScenario[] {
  const hasInjected = (some: readonly FaultReport[], result: ScenarioResult, ran: Span): boolean =>
    some.some(({ scenario, beganAtMs = -1 }) => scenario === result.scenario && overlap(ran, { fromMs: beganAtMs, toMs: beganAtMs }));
  // A scenario that has injected nothing took no part.
  const attempts = results
    .flatMap((result) => result.spans.map((ran) => ({ result, ran })))
    .filter(({ result, ran }) => overlap(ran, span) && hasInjected(faults, result, ran))
    .sort((a, b) => a.ran.fromMs - b.ran.fromMs);
  const suspects = findSuspectFaults(finding, span, faults);
  const withFault = attempts.filter(({ result, ran }) => hasInjected(suspects, result, ran));
  // The span of a stuck node is the time at which its progress stopped, and a later scenario may be the first to notice that.
  const isOutage = checker === 'liveness' && finding.evidence?.['stuckNode'] === undefined;
  const unrecovered = isOutage ? results.filter(({ didNotRecover }) => didNotRecover === true) : [];
  const candidates = (withFault.length > 0 ? withFault : attempts.slice(-1)).map(({ result }) => result);
  const majority = isOutage && isOfMajorityPhase(finding.rule) ? results.find(ranMajorityPhase) : undefined;
  if (majority !== undefined && unrecovered.length === 0)
    return [{ name: majority.scenario, ...defined({ description: majority.description }) }];
  const named = unrecovered.length > 0 ? unrecovered : candidates;
  const distinct = named.filter(({ scenario }, i) => named.findIndex((other) => other.scenario === scenario) === i);
  return withoutLatest(distinct.map(({ scenario, description, place }) => ({ name: scenario, ...defined({ description, place }) })));
}

function isOfMajorityPhase(rule: string): boolean {
  return rule.startsWith('core-');
}

/** This scenario only chooses the faults of the phase, so its span ends where the phase begins. */
function ranMajorityPhase({ scenario, spans }: ScenarioResult): boolean {
  return scenario === 'majority-serves' && spans.length > 0;
}

/** A list that is cut says so, because the finding may have arisen in a scenario that it leaves out. */
function withoutLatest(scenarios: FindingScenario[]): FindingScenario[] {
  const [last, ...later] = scenarios.slice(SCENARIOS_NAMED_MAX - 1);
  if (last === undefined || later.length === 0) return scenarios;
  return [...scenarios.slice(0, SCENARIOS_NAMED_MAX - 1), { ...last, laterCount: later.length }];
}

/**
 * The faults of that time, or only those of the finding's cause. An application's query may come long after its calls, so its checker has
 * named the faults on their path. Then only those count.
 */
function findSuspectFaults(finding: Finding, span: Span, faults: readonly FaultReport[]): FaultReport[] {
  const active = faults.filter(({ beganAtMs, endedAtMs = Infinity }) => {
    return beganAtMs !== undefined && overlap({ fromMs: beganAtMs, toMs: endedAtMs }, span);
  });
  const calls = finding.invariant === undefined ? [] : (readAs(operations, finding)?.operations ?? []);
  const ofCalls = calls.flatMap((call) => citedFaultsOf(call) ?? []);
  const ids = finding.cause?.faults ?? ofCalls.flatMap(({ during, later }) => [...during, ...later]).map(({ id }) => id);
  const named = active.filter(({ id }) => ids.includes(id));
  return named.length > 0 ? named : active;
}

export function overlap(a: Span, b: Span): boolean {
  return a.fromMs <= b.toMs && b.fromMs <= a.toMs;
}
