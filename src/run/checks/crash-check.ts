/** A node must not end by itself. */
import type { NodeDeath } from '../../cluster/index.ts';
import {
  type Advice,
  type CheckerResult,
  type CrashEvidence,
  commonNameIn,
  defined,
  describeExit,
  explainLog,
  type FailedNode,
  type FaultReport,
  type Finding,
  faultKindOf,
  type History,
  type HistoryEvent,
  isBackgroundLatency,
  isFaultlinesKind,
  isJsonObject,
  type Ms,
  momentOfInjection,
  type NodeId,
  type Plan,
  parseLink,
  restartsNodes,
} from '../../core/index.ts';
import { describeFailedNode } from '../../findings/index.ts';
import { describeRemovedFrom, formatSeconds } from '../../report/index.ts';
import { upgradesIn } from '../goals/upgrades.ts';
import type { CrashReach } from './crash-reach.ts';

const FAULTS_NAMED_MAX = 3;

const uncaughtAdvice: Advice = {
  cause: 'Nothing handles the error of a call or a connection while a dependency is away, or its handler fails itself.',
  fix: 'Handle the error, or exit on purpose. If a supervisor starts the service again after any error, give it `restart: on-failure`.',
};

export interface Crash extends NodeDeath, CrashReach {
  /** Set if a deliberate exit at that time would have been excused: `2.0 s after f1 (kill) took a dependency away`. */
  readonly afterOutage?: string;
}

/**
 * One finding for each death, in their order. It contains the last lines of the log, which may be gone when somebody reads the result.
 * `others`: the findings of `ProcessCrashes` and `LogCheck`, which follow. `plan`: for services, which often crash with their connections.
 */
export function checkCrashes(
  deaths: readonly Crash[],
  faults: readonly FaultReport[],
  history: History,
  others: readonly Finding[] = [],
  plan?: Plan,
): CheckerResult {
  const described = new Set<string>();
  const findings = deaths.map((death): Finding => {
    const { node, boot, how, lastLines, logFile, afterOutage, dependents, isTolerated } = death;
    const died = findDeathEvent(death, history);
    const binary = upgradesIn(faults).findLast(({ givenAtMs }) => (givenAtMs[node] ?? Infinity) < (died?.time ?? 0) / 1e6)?.binary;
    const what =
      binary === undefined
        ? describeExit(how)
        : `${death.isStarting === true ? 'could not start' : 'ran'} on ${binary}, and ${describeExit(how)}`;
    const log = death.explanation ?? explainLog(lastLines);
    const couldNotRead = binary !== undefined && (death.isStarting === true || log.logged === undefined);
    const complaint = couldNotRead && log.why === undefined ? lastLines.find(isComplaint) : undefined;
    const failed: FailedNode = {
      node,
      what,
      ...(complaint === undefined ? log : { ...explainLog(lastLines), why: complaint }),
      ...(logFile === undefined ? {} : { logFile }),
    };
    const description = describeFailedNode(failed);
    const onDisk = described.has(description) ? [] : whatAffectedDisk(node, faults, (died?.time ?? 0) / 1e6);
    described.add(description);
    const diedAtMs = died === undefined ? undefined : died.time / 1e6;
    const stop = death.isStarting === true ? lastStopOf(node, faults, diedAtMs) : undefined;
    const culprit = blamed(node, faults, diedAtMs);
    const stopped =
      stop === undefined
        ? `${culprit} had stopped ${node}${boot > 1 ? `, which had been started ${boot} times` : ''}.`
        : `${node} ended while it started again after ${stop.id} (${stop.kind}). ${culprit} had stopped that process.`;
    const onLinks = plan === undefined ? [] : whatAffectedLinks(plan, node, faults, (died?.time ?? 0) / 1e6);
    const ofOutage = `It died of an uncaught error ${afterOutage}. An outage excuses only a deliberate exit, unless the service has \`restart: on-failure\`.`;
    return {
      rule: 'node-died',
      about: { title: 'a node crashed', ...(afterOutage !== undefined && { advice: uncaughtAdvice }) },
      message: [
        stopped,
        ...(death.hint === undefined ? [] : [death.hint]),
        ...(afterOutage === undefined ? [] : [ofOutage]),
        ...onDisk,
        ...onLinks,
      ].join(' '),
      evidence: { type: 'crash', ...failed, ...defined({ event: died?.index, dependents, isTolerated }) } satisfies CrashEvidence,
    };
  });
  if (findings.length + others.length === 0) return { verdict: 'valid', findings };
  const reasons = [...[...described].map((description) => `${description}.`), ...others.slice(0, 1).map(({ message }) => message)];
  return { verdict: 'invalid', reason: reasons.join(' '), findings: [...findings, ...others] };
}

/** An exit that may have been a crash is no pass. `exit`: a sentence about it. */
export function withUnclearExit(result: CheckerResult, exit: string | undefined): CheckerResult {
  if (exit === undefined) return result;
  const doubt = 'Its log has the report of an uncaught error, but the program may have printed that itself';
  const advice = 'If the exit is meant, give the service `restart: on-failure`. If not, put the error into `logPatterns`';
  const reason = `${exit}. ${doubt}. ${advice}`;
  return result.verdict === 'invalid' ? { ...result, undecided: reason } : { verdict: 'unknown', reason, findings: [] };
}

/** A fault that a user's module defines may do anything to a node, so the finding names it, if it has met the process that ended. */
function blamed(node: NodeId, faults: readonly FaultReport[], diedAtMs: Ms | undefined): string {
  const earlierProcessUntilMs = lastStopOf(node, faults, diedAtMs)?.beganAtMs ?? Number.NEGATIVE_INFINITY;
  const hasMet = ({ target, beganAtMs = Number.POSITIVE_INFINITY, endedAtMs = Number.POSITIVE_INFINITY }: FaultReport): boolean =>
    target.includes(node) && beganAtMs <= (diedAtMs ?? Number.MAX_VALUE) && endedAtMs > earlierProcessUntilMs;
  const own = new Set(faults.flatMap((fault) => (isFaultlinesKind(fault.kind) || !hasMet(fault) ? [] : [fault.kind])));
  return own.size === 0
    ? 'Nothing in this run'
    : `Nothing in this run but perhaps ${[...own].join(' or ')}, a fault of the system's module,`;
}

/** The last fault that had ended a process of the node before this time. */
function lastStopOf(node: NodeId, faults: readonly FaultReport[], beforeMs: Ms | undefined): FaultReport | undefined {
  if (beforeMs === undefined) return undefined;
  const stops = faults.filter(
    ({ kind, target, state, beganAtMs = beforeMs }) =>
      restartsNodes(kind) && state === 'in-force' && target.includes(node) && beganAtMs < beforeMs,
  );
  return stops.sort((a, b) => (a.beganAtMs ?? 0) - (b.beganAtMs ?? 0)).at(-1);
}

/** A program that cannot read its files says so first, and sidecars may write after it. */
function isComplaint(line: string): boolean {
  return /\b(?:error|fatal|can't|cannot|unsupported|incompatible)\b/i.test(line) && !/^\s|\bwarn/i.test(line);
}

function findDeathEvent({ node, boot }: NodeDeath, history: History): HistoryEvent | undefined {
  return history.find(({ f, value }) => f === 'node-died' && isJsonObject(value) && value['node'] === node && value['boot'] === boot);
}

function whatAffectedLinks(plan: Plan, node: NodeId, faults: readonly FaultReport[], beforeMs: Ms): string[] {
  const linkOf = ({ target }: FaultReport): string | undefined =>
    target.find((text) => Object.values(parseLink(text) ?? {}).includes(node));
  const earlier = faults.filter(({ state, beganAtMs = beforeMs }) => state === 'in-force' && beganAtMs < beforeMs);
  const last = earlier.findLast((fault) => linkOf(fault) !== undefined && !isBackgroundLatency(plan, fault.id));
  return last === undefined
    ? []
    : [
        `The last fault on its connections before the crash: ${last.id} (${commonNameIn(plan, last)}, ${linkOf(last)}) at ${formatSeconds(last.beganAtMs ?? 0)}.`,
      ];
}

/** Sentences about the latest faults that changed the node's files before this time, and about what each power cut removed. */
function whatAffectedDisk(node: NodeId, faults: readonly FaultReport[], beforeMs: Ms): string[] {
  const earlier = faults
    .filter(({ kind, target, state }) => faultKindOf(kind)?.mayLeaveBadFiles === true && target.includes(node) && state === 'in-force')
    .flatMap(({ beganAtMs, ...fault }) => (beganAtMs === undefined || beganAtMs > beforeMs ? [] : [{ ...fault, beganAtMs }]))
    .sort((a, b) => a.beganAtMs - b.beganAtMs)
    .slice(-FAULTS_NAMED_MAX);
  if (earlier.length === 0) return [];
  const named = earlier.map(
    ({ kind, id, beganAtMs, effect }) =>
      `${kind} at ${formatSeconds(beganAtMs)} (${[id, momentOfInjection(effect) ?? []].flat().join(', ')})`,
  );
  const cuts = earlier.filter(({ kind }) => kind === 'power-cut');
  const removed = cuts.flatMap(({ id, effect }) =>
    describeRemovedFrom(node, effect).map((text) => (cuts.length > 1 ? `${id}: ${text}` : text)),
  );
  return [`The last ${named.length === 1 ? 'fault' : 'faults'} on its disk before the crash: ${named.join(', ')}.`, ...removed];
}
