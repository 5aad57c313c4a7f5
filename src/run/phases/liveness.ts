import {
  type CheckerResult,
  defined,
  type Finding,
  formatSeconds,
  isJsonObject,
  type JsonObject,
  type Ms,
  type NodeId,
  nodesNeededBy,
  type Plan,
  type ResolvedSystem,
  type RuleExplanation,
  type StuckEvidence,
  serviceOf,
  whoServesWith,
  withinBound,
  worldNamed,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { kindOf } from '../kinds/index.ts';
import type { Divergence, LivenessEvidence } from './evidence.ts';
import { isFinding, type LateEvidence } from './late-starts.ts';
import type { MajorityResult } from './majority-check.ts';
import { FAILED_READS_MIN, type NodeAnswers } from './recovery/final-reads.ts';
import { doubtAboutTasks, failedTaskFindings, remarksOnTasks } from './recovery/task-findings.ts';
import { recoveryFindings } from './recovery/write-findings.ts';
import {
  answersIn,
  describeException,
  describeStatuses,
  describeValues,
  divergedServices,
  quoteFailure,
  type StatusResponses,
  silentNodes,
} from './statuses.ts';
import { unansweredTaskFindings } from './unanswered-tasks.ts';
import { majorityNodes, unavailableResult } from './unavailable.ts';

const majorityStuck: RuleExplanation = {
  anomaly: 'liveness violated',
  title: 'a healthy majority did not serve',
  why: 'A majority whose nodes run and reach each other must be able to agree and answer clients.',
};
const majorityRestless: RuleExplanation = {
  title: 'a healthy majority kept replacing its leader',
  why: 'A leader that a majority reaches must stay, whoever else cannot reach it: each election interrupts the service.',
};
const noConvergence: RuleExplanation = {
  title: 'the nodes did not converge',
  why: 'After every fault has ended and every node was restarted, all nodes must hold the same data again within the allowed time.',
};

/**
 * Checks that the majority served, that the healed cluster converged, and that each of its nodes answers. If the run ended before
 * convergence, the result is unknown unless there is a finding.
 */
export function livenessOf(evidence: LivenessEvidence, plan: Plan, system: ResolvedSystem): CheckerResult {
  const isExcused = neverAnswered(evidence, plan) || didNotComeBack(evidence.late) || evidence.hasActed === false;
  const recovery = recoveryFindings(isExcused ? [] : (evidence.writes ?? []), plan, kindOf(plan).load.failedWrites);
  const findings = [
    ...failedWaitFindings(evidence, plan, system),
    ...recovery.findings,
    ...majorityFindings(evidence, plan, system).map((finding) => withDivergence(finding, evidence.majority?.divergence)),
    ...lateFindings(evidence.late, plan),
    ...convergenceFindings(evidence, plan, system).map((finding) => withDivergence(finding, evidence.convergence?.divergence)),
    ...answerFindings(evidence, plan),
    ...unansweredTaskFindings(evidence.faults ?? []),
    ...failedTaskFindings(evidence.failedTasks ?? []),
  ];
  const rest = resultWithoutFindings(evidence, plan, system, recovery.doubt ?? doubtAboutTasks(evidence.failedTasks ?? []));
  if (findings.length === 0) return rest;
  const undecided = rest.verdict === 'unknown' ? rest.reason : undefined;
  return { verdict: 'invalid', reason: findings.map(({ message }) => message).join(' '), findings, ...defined({ undecided }) };
}

/** The result of the check of liveness, if it cannot rule out more than these findings. */
export function leaveUndecided(findings: readonly Finding[], reason: string): CheckerResult {
  if (findings.length === 0) return { verdict: 'unknown', reason, findings };
  return { verdict: 'invalid', reason: findings.map(({ message }) => message).join(' '), findings, undecided: reason };
}

function resultWithoutFindings(
  evidence: LivenessEvidence,
  plan: Plan,
  system: ResolvedSystem,
  recoveryDoubt: string | undefined,
): CheckerResult {
  const { majority, convergence } = evidence;
  const exception = exceptionIn(evidence);
  if (exception !== undefined) {
    const reason = `${exception}. That may be a mistake in ${plan.system.from}, so it is not held against the node. To say that a node gives no answer, return false`;
    return { verdict: 'unknown', reason, findings: [] };
  }
  if (recoveryDoubt !== undefined) return { verdict: 'unknown', reason: recoveryDoubt, findings: [] };
  if (convergence === undefined) return { verdict: 'unknown', reason: 'the run ended before convergence was checked', findings: [] };
  if (convergence.state === 'unavailable') return unavailableResult(convergence.why);
  if (neverConverged(evidence, plan) && !onlyDiffers(evidence, system)) {
    const reason = `the nodes did not converge even before the load and the faults: ${whyNeverConverged(evidence, plan)}`;
    return { verdict: 'unknown', reason, findings: [] };
  }
  if (onlyDiffers(evidence, system)) {
    const reason = `the status of the nodes differs at the end${differing(convergence)}: without \`converged\`, the whole status is compared, with values that may differ from node to node; name the field that must be equal, as in sameStatus('index')`;
    return { verdict: 'unknown', reason, findings: [] };
  }
  if (neverAnswered(evidence, plan)) {
    const reason = `not one operation of the run was answered ok: nothing shows that the client of ${plan.system.from} can talk to the system`;
    return { verdict: 'unknown', reason, findings: [] };
  }
  const doubt = describeUnreadable(evidence, plan) ?? describeLeftOut(evidence) ?? describeBlindness(evidence, plan);
  if (doubt !== undefined) return { verdict: 'unknown', reason: doubt, findings: [] };
  // Nodes that need time to settle may differ, and only their own final reads show that they no longer do.
  if (plan.phases.settleMs !== undefined && (evidence.bypassed ?? []).length > 0)
    return { verdict: 'unknown', reason: `${describeBypass(evidence)}, and this workload must read every node`, findings: [] };
  const data: JsonObject =
    convergence.state === 'apart' ? {} : { afterMs: Math.round(convergence.afterMs), state: convergence.state, ...majorityData(majority) };
  return { verdict: 'valid', findings: [], data };
}

/** Notes on these phases for readers of the verdict, although nothing is wrong. */
export function livenessRemarks(evidence: LivenessEvidence): string[] {
  const { majority, convergence, late, bypassed = [] } = evidence;
  const remarks = [...lateRemarks(late), ...remarksOnTasks(evidence.failedTasks ?? [])];
  if (evidence.statusException !== undefined && exceptionIn(evidence) === undefined) remarks.push(evidence.statusException);
  if (bypassed.length > 0)
    remarks.push(`${describeBypass(evidence)}. Findings name a node only if results say which one answered: ok(value, { node })`);
  if (majority?.state === 'slow')
    remarks.push(`slow: the majority served only after ${formatDuration(Math.max(majority.afterMs, majority.againMs))}`);
  if (majority?.state === 'unavailable') remarks.push(majority.why);
  if (convergence?.state === 'unavailable') remarks.push(convergence.why);
  if (convergence?.state === 'slow')
    remarks.push(`slow: the nodes converged only ${formatDuration(convergence.afterMs)} after the faults were healed`);
  return remarks;
}

/** The exception of a probe that kept a phase from being decided. */
function exceptionIn({ majority, convergence, late = [] }: LivenessEvidence): string | undefined {
  const { node, lastFailure } = late.find((each) => isFinding(each) && each.start.lastFailure?.isException === true)?.start ?? {};
  if (lastFailure !== undefined) return `after a restart of ${node}, ${quoteFailure(lastFailure)}`;
  const ofMajority = majority?.state === 'stuck' && majority.waitedFor === 'agreement' ? describeException(majority.bodies) : undefined;
  return ofMajority ?? (convergence?.state === 'apart' ? describeException(convergence.bodies) : undefined);
}

/** A key that cannot be read may be lost, and no checker would see that. */
function describeUnreadable({ answers, hasAnswered }: LivenessEvidence, plan: Plan): string | undefined {
  if (!kindOf(plan).load.judgesReadsByNode) return undefined;
  const { phases } = plan;
  for (const [node, { unreadable = [], unanswered, hasStoppedServing }] of answers ?? []) {
    // A system may demote a node on purpose, so this is no finding.
    if (hasStoppedServing === true)
      return `${node} used to serve clients, but after the faults it said not-leader and served no read ${withinBound({ setting: 'finalReads', ms: phases.finalReadsMs })}. Followers of this system do serve reads, so it may not have rejoined`;
    const errors = [...new Set(unanswered)].join(', ');
    if (hasAnswered?.(node) === false && unanswered.length > 0)
      return `${node} answered no client in the whole run (${errors}). If it is a witness or a standby, let the client return not-leader`;
    if (unreadable.length > 0)
      return `after the faults, ${node} answered no read of ${unreadable[0]} within ${formatDuration(phases.finalReadsMs)} (${errors}), so data may be lost. If it needs longer to recover, raise \`finalReads\` in the suite`;
  }
  return undefined;
}

function describeLeftOut({ unreadNodes = new Set() }: LivenessEvidence): string | undefined {
  if (unreadNodes.size === 0) return undefined;
  return `final reads at ${[...unreadNodes].join(', ')} were left out for lack of time, so data may be lost. Raise \`finalReads\` in the suite`;
}

function describeBlindness({ overlooked }: LivenessEvidence, { system }: Plan): string | undefined {
  if (overlooked === undefined) return undefined;
  return `the statuses differ at the end (${overlooked}), and \`converged\` of ${system.from} read none of their fields. It gets a Map from node to status; sameStatus('index') compares one field`;
}

function describeBypass({ bypassed = [] }: LivenessEvidence): string {
  return `the client chooses nodes itself, so the final reads for ${bypassed.join(', ')} may have gone to other nodes`;
}

export function failedWaitFindings(evidence: LivenessEvidence, plan: Plan, system: ResolvedSystem): Finding[] {
  if (evidence.failedWait === undefined) return [];
  const { core, result, span, awaitedMs } = evidence.failedWait;
  const asPhase = { ...plan, core, phases: { ...plan.phases, coreMs: plan.phases.majorityWaitMs ?? 0 } };
  const findings = majorityFindings({ ...evidence, majority: result }, asPhase, system);
  const before =
    awaitedMs === undefined ? '' : ` Before that deadline began, the scenario had waited ${formatDuration(awaitedMs)} for them.`;
  return findings.map((finding) => ({
    ...finding,
    message: finding.message + before,
    evidence: { ...finding.evidence, wait: { ...span } },
  }));
}

function majorityFindings(evidence: LivenessEvidence, plan: Plan, system: ResolvedSystem): Finding[] {
  const { majority, togetherAtStart } = evidence;
  if (majority === undefined || plan.core === undefined || neverAnswered(evidence, plan)) return [];
  const states: Readonly<Record<string, string>> = { dead: 'dead', 'cut-off': 'cut off' };
  const away = plan.core.stops.map(({ node, how }) => `${node} ${states[how] ?? `lying (${how})`}`);
  const cuts = plan.core.cuts.map(({ from, to }) => `${from} -> ${to} cut`);
  const who = `The majority (${[majorityNodes(plan.system.nodes, plan.core).join(', '), [...away, ...cuts].join(', ') || 'nobody away'].join('; ')})`;
  if (majority.state === 'restless') {
    const message = `${who} elected ${majority.elections} leaders within ${formatDuration(majority.waitedMs)}, though nothing changed around it.`;
    const title = `a healthy majority elected ${majority.elections} leaders, though nothing changed around it`;
    return [{ rule: 'core-restless', title, message, about: majorityRestless }];
  }
  if (majority.state !== 'stuck' || (majority.waitedFor === 'agreement' && describeException(majority.bodies) !== undefined)) return [];
  // If there is no `converged`, or it was false before there was any data, it is unknown which values must be equal.
  if (
    majority.waitedFor === 'agreement' &&
    plan.system.from !== undefined &&
    (togetherAtStart === false || comparesAll(system, majority.bodies))
  )
    return [];
  const within = bound('core', majority.waitedMs, plan.phases.coreMs, plan);
  const what =
    majority.heldMs === undefined
      ? `${who} did not serve ${within}`
      : `${who} served at first, but ${formatDuration(majority.heldMs)} later it did not serve again ${within}`;
  const why = whyStuck(majority, plan, system);
  return [
    {
      rule: 'core-stuck',
      title: `${majorityStuck.title}: ${why}`,
      message: describeNodes(`${what}: ${why}.`, system, majority.bodies),
      about: majorityStuck,
      evidence: { type: 'liveness', waitedFor: majority.waitedFor, states: describeStatuses(majority.bodies) } satisfies StuckEvidence,
    },
  ];
}

function whyStuck(majority: Extract<MajorityResult, { state: 'stuck' }>, plan: Plan, system: ResolvedSystem): string {
  const { waitedFor, trouble } = majority;
  const last = trouble === undefined ? '' : ` (${trouble})`;
  switch (waitedFor) {
    case 'agreement':
      return describeMajorityDifference(system, plan, majority.bodies);
    case 'write':
      return `no write was answered ok${last}`;
    case 'read':
      return `no read was answered ok${last}`;
    default:
      return waitedFor satisfies never;
  }
}

function convergenceFindings(evidence: LivenessEvidence, plan: Plan, system: ResolvedSystem): Finding[] {
  const { convergence } = evidence;
  if (convergence?.state !== 'apart' || neverConverged(evidence, plan)) return [];
  if (onlyDiffers(evidence, system) || didNotComeBack(evidence.late)) return [];
  const { waitedMs, bodies } = convergence;
  if (describeException(bodies) !== undefined && silentNodes(bodies).length === 0) return [];
  const within = bound('convergence', waitedMs, plan.phases.convergenceMs, plan);
  // The manager of an attached node may not have started it again.
  const running = system.attachment === undefined ? ' and every node running' : '';
  const what = `With every fault ended${running}, the nodes did not converge ${within}`;
  const difference = describeDifference(system, plan, bodies);
  return [
    {
      rule: 'no-convergence',
      title: `${noConvergence.title}: ${difference}`,
      message: describeNodes(`${what}: ${difference}.`, system, bodies),
      about: noConvergence,
      evidence: { states: describeStatuses(bodies) },
    },
  ];
}

/** Adds to a finding about nodes that differ what is known of the reason. */
function withDivergence(finding: Finding, { stuck, afterWriteMs }: Divergence = {}): Finding {
  if (stuck !== undefined) {
    const { node, counter, value, when, ahead } = stuck;
    const stopped = `${node} reported \`${counter}\` ${value} at ${formatSeconds(when.fromMs)} and no more until this check`;
    const message = `${finding.message} ${stopped}, while ${ahead.node} went on to ${ahead.value}.`;
    return { ...finding, message, when, evidence: { ...finding.evidence, stuckNode: node } };
  }
  if (afterWriteMs === undefined) return finding;
  const outcome = `The nodes agreed ${formatDuration(afterWriteMs)} after one more write had succeeded.`;
  const advice = 'If the system needs that by design, like a Raft without a no-op entry, declare `convergesAfterWrite: true`.';
  return { ...finding, message: `${finding.message} ${outcome} ${advice}` };
}

/** If no client was ever answered, the user's description of the system may be wrong. This does not count against the system. */
function neverAnswered({ okCount }: LivenessEvidence, { system }: Plan): boolean {
  return system.from !== undefined && okCount === 0;
}

/**
 * If the nodes did not converge even before the load and the faults, the user's `converged` may be wrong. This does not count against the
 * system.
 */
function neverConverged({ convergence, togetherAtStart }: LivenessEvidence, { system }: Plan): boolean {
  return system.from !== undefined && convergence?.state === 'apart' && togetherAtStart === false;
}

function whyNeverConverged({ convergence }: LivenessEvidence, { system }: Plan): string {
  const bodies: StatusResponses = convergence?.state === 'apart' ? convergence.bodies : new Map();
  const [node] = silentNodes(bodies);
  if (node === undefined) return `\`converged\` of ${system.from} may compare values that differ from node to node`;
  const failure = bodies.failures?.get(node);
  const probe = failure === undefined ? '' : ` (${quoteFailure(failure)})`;
  return `${node} gave no answer when asked for its status${probe}. Give ${system.from} a \`status\` that the nodes answer; the default is GET /status`;
}

/**
 * Whether the statuses differ, every node answers, and the system does not define what must be equal. Checkers find real differences in the
 * final reads.
 */
function onlyDiffers({ convergence }: LivenessEvidence, system: ResolvedSystem): boolean {
  if (convergence?.state !== 'apart') return false;
  return [...convergence.bodies.values()].every((body) => body !== undefined) && comparesAll(system, convergence.bodies);
}

/** The names of the fields that differ. */
function differing(convergence: LivenessEvidence['convergence']): string {
  if (convergence?.state !== 'apart') return '';
  const bodies = [...convergence.bodies.values()].filter((body) => body !== undefined).filter(isJsonObject);
  const fields = [...new Set(bodies.flatMap((body) => Object.keys(body)))];
  const apart = fields.filter((field) => new Set(bodies.map((body) => JSON.stringify(body[field]))).size > 1);
  return apart.length === 0 ? '' : ` (${apart.join(', ')})`;
}

/**
 * Nodes that hold the same data may still not serve: status requests bypass the clients' links, and a node may answer nothing else. A node
 * that refers readers to the leader is no finding, as long as another node answers.
 */
function answerFindings(evidence: LivenessEvidence, plan: Plan): Finding[] {
  const { convergence, answers } = evidence;
  const { load, topology } = kindOf(plan);
  const haveConverged = convergence?.state === 'converged' || convergence?.state === 'slow';
  if (answers === undefined || !load.judgesReadsByNode || !haveConverged) return [];
  if (neverAnswered(evidence, plan) || didNotComeBack(evidence.late)) return [];
  const isServed = [...answers.values()].some(({ okCount }) => okCount > 0);
  const findings = [...answers].flatMap(([node, { okCount, errors, unanswered }]): Finding[] => {
    if (okCount > 0 || errors.length < FAILED_READS_MIN || unanswered.length === 0) return [];
    // The user's node may not be meant to serve.
    if (plan.system.from !== undefined && evidence.hasAnswered?.(node) === false) return [];
    const isFailure = (error: string): boolean => error !== 'not-leader';
    // A node that failed at first may have come to refer its readers.
    if (isServed && (errors.filter(isFailure).length < FAILED_READS_MIN || !unanswered.some(isFailure))) return [];
    const kinds = [...new Set(errors)];
    const counted = kinds.map((kind) => `${kind} (${errors.filter((error) => error === kind).length})`);
    const reads = `none of its ${errors.length} final reads was answered within ${formatDuration(plan.phases.finalReadsMs)}`;
    const state = plan.system.nodes.length > 1 ? 'was up and held the same data as the others' : 'was up';
    const message = `${node} ${state} after every fault had ended, but ${reads}: ${counted.join(', ')}. If it needs longer to recover, raise \`finalReads\` in the suite.`;
    return [
      {
        rule: 'no-answer',
        title: `${node} ran and answered no client`,
        node,
        message,
        about: { title: 'a running node answered no client' },
        evidence: { node, reads: errors.length, errors: kinds },
      },
    ];
  });
  const isWholeCluster = !isServed && answers.size > 1 && findings.length > 0 && topology.mergesFindingsOfNodes;
  return isWholeCluster ? [silentClusterFinding(answers, plan)] : findings;
}

function silentClusterFinding(answers: ReadonlyMap<NodeId, NodeAnswers>, plan: Plan): Finding {
  const errors = [...answers.values()].flatMap((each) => each.errors);
  const kinds = [...new Set(errors)];
  const reads = `none of ${errors.length} final reads was answered within ${formatDuration(plan.phases.finalReadsMs)} (\`finalReads\`)`;
  return {
    rule: 'no-answer',
    title: 'the nodes ran, and none answered a client',
    message: `${[...answers.keys()].join(', ')} were up and held the same data after every fault had ended, but ${reads}: ${kinds.join(', ')}.`,
    about: { title: 'a running node answered no client' },
    evidence: { nodes: [...answers.keys()], reads: errors.length, errors: kinds },
  };
}

/** Describes the plan's bound and, if the wait was extended with real processes, how long the harness waited. */
function bound(setting: string, waitedMs: Ms, ms: Ms, { world }: Plan): string {
  if (worldNamed(world).virtualTime) return `within ${formatDuration(ms)} of virtual time (\`${setting}\`)`;
  return withinBound({ setting, ms, factor: Math.floor(waitedMs / Math.max(1, ms)) });
}

function majorityData(majority: MajorityResult | undefined): JsonObject {
  if (majority === undefined) return {};
  if (majority.state !== 'served' && majority.state !== 'slow') return { core: majority.state };
  return { core: majority.state, coreAfterMs: Math.round(majority.afterMs), coreAgainMs: Math.round(majority.againMs) };
}

/** A message shows at most this many lines of a log; the evidence has more. */
const LOG_LINES_MAX = 3;
const LOG_LINE_CHARS_MAX = 200;

const notReadyAgain: RuleExplanation = {
  title: 'a node did not come back',
  why: 'A node that was killed or lost power must become ready again once it is started again and every fault has ended.',
};

function lateFindings(late: readonly LateEvidence[] = [], plan: Plan): Finding[] {
  const gone = late.filter(isFinding).map(({ start }) => start.node);
  const lacksNeed = ({ start }: LateEvidence): boolean =>
    nodesNeededBy(plan.system, start.node)
      .flat()
      .some((node) => gone.includes(node));
  const counted = late.filter((each) => isFinding(each) && !lacksNeed(each) && each.start.lastFailure?.isException !== true);
  return counted.map(({ start, why }) => {
    const { node, boot, fromMs, waitedMs, allowedMs, lastLines, logFile, lastFailure } = start;
    const shown = lastLines.slice(-LOG_LINES_MAX).map((line) => JSON.stringify(line.slice(0, LOG_LINE_CHARS_MAX)));
    const log = shown.length === 0 ? 'It wrote nothing.' : `Its log ends: ${shown.join(', ')}.`;
    const within = bound('readyTimeout', waitedMs, allowedMs, plan);
    const again = `was started again at ${formatDuration(fromMs)}, when every fault had ended, and did not become ready`;
    const probe = lastFailure === undefined ? '' : ` Its last probe: ${quoteFailure(lastFailure)}.`;
    const message = `${node} ${why}, ${again} ${within}.${probe} ${logFile === undefined ? '' : log}`.trimEnd();
    const evidence = { node, boot, fromMs, waitedMs, lastLines: [...lastLines], ...defined({ logFile }) };
    return { rule: 'did-not-come-back', title: `${node} did not come back`, node, message, about: notReadyAgain, evidence };
  });
}

/** Notes on late starts that are not findings. */
function lateRemarks(late: readonly LateEvidence[] = []): string[] {
  return late.flatMap((one) => {
    const { start } = one;
    // A node with a finding needs no note.
    if (isFinding(one) || late.some((other) => isFinding(other) && other.start.node === start.node)) return [];
    const after = `${start.node}, started again at ${formatDuration(start.fromMs)},`;
    if (start.isReady) return [`slow: ${after} was ready only after ${formatDuration(start.waitedMs)}`];
    const because = one.isCalm === true ? 'only its start after the last fault is judged' : 'faults were active';
    return [`slow: ${after} was not ready within ${formatDuration(start.waitedMs)}, which does not count against it, because ${because}`];
  });
}

function didNotComeBack(late: readonly LateEvidence[] = []): boolean {
  return late.some(isFinding);
}

/** Maximum length of a message. A longer one ends with the number of nodes that it leaves out; the evidence has them all. */
const MESSAGE_CHARS_MAX = 300;
const LAST_PROBE = 'The last probe of';

/** The sentence, followed by what each node reports about itself, as far as there is room. */
function describeNodes(sentence: string, system: ResolvedSystem, bodies: StatusResponses): string {
  const silentFirst = [...bodies].sort(([a], [b]) => Number(bodies.failures?.has(b) === true) - Number(bodies.failures?.has(a) === true));
  const statuses = silentFirst.flatMap(([node, body]) => {
    const failure = bodies.failures?.get(node);
    if (body === undefined) return [failure === undefined ? `${node} does not answer` : `${LAST_PROBE} ${node}: ${quoteFailure(failure)}`];
    return serviceOf(system, node).probes.describeStatus?.(body) ?? [];
  });
  let message = sentence;
  for (const [i, each] of statuses.entries()) {
    const longer = `${message}${i === 0 ? ' ' : '; '}${each}`;
    if (longer.length > MESSAGE_CHARS_MAX && (i > 0 || !each.startsWith(LAST_PROBE)))
      return `${message}${i === 0 ? ' ' : '; '}${statuses.length - i} more in the evidence.`;
    message = longer;
  }
  return statuses.length === 0 ? message : `${message}.`;
}

/** Whether the differences between these statuses prove nothing, because no service that has some says which values must be equal. */
function comparesAll(system: ResolvedSystem, bodies: StatusResponses): boolean {
  const withoutRule = system.services.filter(({ probes }) => probes.comparesAll === true);
  if (withoutRule.length === 0 || withoutRule.length === system.services.length) return withoutRule.length > 0;
  const diverged = divergedServices(system, answersIn(bodies)).map(([service]) => service);
  const silent = silentNodes(bodies).map((node) => serviceOf(system, node));
  const concerned = [...diverged, ...silent];
  return concerned.length > 0 && concerned.every((service) => withoutRule.includes(service));
}

/** What differs between the nodes, as the end of a sentence. */
function describeDifference(system: ResolvedSystem, plan: Plan, bodies: StatusResponses): string {
  const all = silentNodes(bodies);
  // A node owes no answer while one that it needs gives none.
  const silent = all.filter(
    (node) =>
      !nodesNeededBy(plan.system, node)
        .flat()
        .some((needed) => all.includes(needed)),
  );
  if (silent.length > 0) return `${silent.join(', ')} ${silent.length === 1 ? 'does' : 'do'} not answer`;
  const differences = divergedServices(system, answersIn(bodies)).map(([{ name, probes }, own]) => {
    const what =
      probes.describeApart?.(own) ??
      describeValues(own, probes.converged) ??
      'their statuses are equal, but `converged` does not accept them';
    return system.services.length === 1 ? what : `in ${name}, ${what}`;
  });
  return differences.join('; ') || 'they held the same data only after the time was over';
}

/** What differs between the nodes of a majority. If links inside it are cut, only the first group of nodes that could serve is compared. */
function describeMajorityDifference(system: ResolvedSystem, plan: Plan, bodies: StatusResponses): string {
  const { nodes, config } = plan.system;
  const whoServes = whoServesWith(system, config);
  const [group] = whoServes({ nodes, up: [...bodies.keys()], cuts: plan.core?.cuts ?? [] });
  return describeDifference(system, plan, group === undefined ? bodies : new Map(group.map((node) => [node, bodies.get(node)])));
}
