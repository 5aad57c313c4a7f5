/**
 * Adds to each finding of a run what its record shows around it: the time, the scenario, the nodes' states, their snapshots and restarts if
 * their data differs, and a cause if one is proven.
 */
import {
  type CheckerResult,
  defined,
  describePlace,
  type Finding,
  type FindingState,
  formatDuration,
  formatSeconds,
  type Ms,
  type NodeId,
  readable,
  type ScenarioResult,
} from '../core/index.ts';
import { withFittingAdvice } from './advice.ts';
import { Causes, type RecordOfFaults } from './causes.ts';
import { dateFinding, scenariosOf } from './dating.ts';
import { type DeclaredSnapshots, findBeforeDifference } from './differences.ts';
import { wrongAnswerOf } from './kinds/linearizability.ts';
import { missedWriteOf } from './missed-write.ts';
import { latestLeader, type StatusLog } from './node-states.ts';
import { withAdviceOnZeros } from './power-cuts.ts';

type Results = Readonly<Record<string, CheckerResult>>;

interface RecordOfRun extends RecordOfFaults {
  readonly scenarios?: readonly ScenarioResult[] | undefined;
  readonly statuses?: StatusLog | undefined;
  /** The system's word for an epoch. Default: `epoch`. */
  readonly epochName?: string | undefined;
  readonly snapshots?: DeclaredSnapshots | undefined;
  /** Those of a run that is checked again. */
  readonly earlierResults?: Results | undefined;
}

export function withCircumstances(results: Results, record: RecordOfRun): Results {
  if (Object.values(results).every(({ findings }) => findings.length === 0)) return results;
  const dated = mapFindings(results, (finding, checker) => withDate(finding, checker, record));
  const causes = new Causes(
    Object.values(dated).flatMap(({ findings }) => findings),
    record,
  );
  return mapFindings(dated, (finding, checker) => {
    const withCause = { ...withBeforeDifference(finding, checker, record), ...defined({ cause: causes.of(finding) }) };
    const explained = withScenarios(withCause, checker, record);
    return withAdviceOnZeros(withFittingAdvice(explained, record.faults), record.plan, record.history, record.faults);
  });
}

function mapFindings(results: Results, change: (finding: Finding, checker: string) => Finding): Results {
  const changed = Object.entries(results).map(([checker, result]): [string, CheckerResult] => [
    checker,
    { ...result, findings: result.findings.map((finding) => change(finding, checker)) },
  ]);
  return Object.fromEntries(changed);
}

function withDate(finding: Finding, checker: string, record: RecordOfRun): Finding {
  const { history, statuses, faults } = record;
  const leaderAt = (atMs: Ms): NodeId | undefined => latestLeader(statuses?.at(atMs, faults) ?? [])?.node;
  const when = finding.when ?? dateFinding(finding, checker, { history, leaderAt, fellBehindAtMs: () => statuses?.fellBehindAtMs() });
  if (when === undefined) return finding;
  const states = statesOf(finding, when.toMs, checker, record).filter(({ nodes }) => nodes.length > 0);
  const title = checker === 'liveness' ? describeLackOfLeader(finding, when.toMs, record) : undefined;
  return { ...finding, ...defined({ title }), when, ...(states.length > 0 && { states }) };
}

function withScenarios(finding: Finding, checker: string, { scenarios: played = [], faults }: RecordOfRun): Finding {
  const scenarios = finding.when === undefined ? [] : scenariosOf({ checker, finding }, finding.when, played, faults);
  return scenarios.length === 0 ? finding : { ...finding, scenarios };
}

/** Only the run itself knew which faults and log lines stand for snapshots, so a later check keeps what the run has counted. */
function withBeforeDifference({ beforeDifference: _, ...finding }: Finding, checker: string, record: RecordOfRun): Finding {
  const { plan, faults, statuses, snapshots, earlierResults } = record;
  const earlier = earlierResults?.[checker]?.findings.find(({ message }) => message === finding.message);
  const replicas = statuses?.replicas;
  const beforeDifference = earlier?.beforeDifference ?? findBeforeDifference(finding, checker, { plan, faults, replicas, snapshots });
  return { ...finding, ...defined({ beforeDifference }) };
}

/** Nodes without a leader take no writes and do not converge, so that is the plainer headline. */
function describeLackOfLeader(
  { node }: Finding,
  untilMs: Ms,
  { plan, faults, statuses, epochName = 'epoch' }: RecordOfRun,
): string | undefined {
  // The statuses of several services do not tell whether one of them has a leader.
  const lack = node === undefined && plan.system.services === undefined ? statuses?.withoutLeader(untilMs, faults) : undefined;
  if (lack === undefined) return undefined;
  const { durationMs, firstEpoch, lastEpoch } = lack;
  const rise = firstEpoch === lastEpoch ? '' : `, while the ${epochName} rose from ${firstEpoch} to ${lastEpoch}`;
  return `the cluster had no leader for ${formatDuration(durationMs)}${rise}`;
}

function statesOf(finding: Finding, endMs: Ms, checker: string, { history, faults, statuses }: RecordOfRun): FindingState[] {
  // An outage has no single moment, and its message tells the statuses.
  if (statuses === undefined || checker === 'liveness') return [];
  const stateAt = (moment: FindingState['moment'], atMs: Ms, node: NodeId | undefined): FindingState => ({
    moment,
    atMs,
    ...defined({ node }),
    nodes: statuses.at(atMs, faults),
  });
  const missed = missedWriteOf(finding, history);
  if (missed !== undefined) {
    const { write, read } = missed;
    const answer = stateAt('answer', read.toMs, read.node);
    const committedOf = ({ nodes }: FindingState): number | undefined => nodes.find(({ node }) => node === read.node)?.committed;
    const atCall = committedOf(stateAt('answer', read.fromMs, read.node));
    const committedAtCall = atCall !== undefined && atCall < (committedOf(answer) ?? 0) ? atCall : undefined;
    const acknowledged = stateAt('write', write.toMs, write.node);
    // The nodes may have been stopped while the acknowledgement was on its way.
    const written = acknowledged.nodes.length > 0 ? acknowledged : stateAt('write', write.fromMs, write.node);
    return [written, { ...answer, ...defined({ committedAtCall }) }];
  }
  const answer = wrongAnswerOf(finding)?.answer;
  return [answer === undefined ? stateAt('finding', endMs, finding.node) : stateAt('answer', endMs, answer.node)];
}

/** `at 9.93 s`, or `between 8.92 s and 10.49 s`. Undefined for a finding without a date. */
export function describeWhen({ when }: Pick<Finding, 'when'>): string | undefined {
  if (when === undefined) return undefined;
  const from = formatSeconds(when.fromMs);
  const to = formatSeconds(when.toMs);
  return from === to ? `at ${to}` : `between ${from} and ${to}`;
}

/** `stale-leader-returns`, `reset-storm at api -> db or slow-replies`. Undefined if no scenario ran at the time of the finding. */
export function nameScenarios({ scenarios = [] }: Pick<Finding, 'scenarios'>): string | undefined {
  const names = scenarios.map(({ name, place }) => (place === undefined ? name : `${name} at ${describePlace(place)}`));
  const later = scenarios.at(-1)?.laterCount === undefined ? '' : ' (or a later one)';
  return names.length === 0 ? undefined : readable(names.join(' or ')) + later;
}
