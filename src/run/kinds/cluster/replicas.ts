/** The topology of a cluster: replicas that must come to hold the same data. */
import { type Finding, finalOperations, type NodeId, type Task } from '../../../core/index.ts';
import type { LivenessEvidence } from '../../phases/evidence.ts';
import { hasKills } from '../../phases/recovery/known-hangs.ts';
import type { RunParts } from '../../phases/run-parts.ts';
import { silentNodes } from '../../phases/statuses.ts';
import { durabilityOf } from '../../plan/scenarios.ts';
import type { TopologyRules } from '../run-kind.ts';
import { unseenLinkGoals } from './goals.ts';

export const replicas: TopologyRules = {
  hasDependencies: false,
  scenariosSteerClients: true,
  // Its probes may all go to the leader. A stuck cluster still gets the final checks, so a hang has the same findings as in a shrunk plan,
  // which has no scenarios.
  isScenarioCheckComplete: false,
  mergesFindingsOfNodes: true,
  excuses: (withoutMajority) => ({ withoutMajority }),
  linkGoals: unseenLinkGoals,
  faultGoals: () => [],
  open: (run) => ({
    // As in the final checks, a cluster gets the time to converge, which grows while it makes progress.
    awaitReady: () => run.awaitConvergence(),
    suspectsKnownSilence: () => suspectsKnownSilence(run),
    repairKnownHang: (evidence, findingsOf) => repairKnownHang(run, evidence, findingsOf(evidence)),
  }),
};

/** Only reads show that one node has stopped answering. Reads that consume what they read must wait until the end. */
function suspectsKnownSilence({ workload, recorder, activity, hangs }: RunParts): boolean {
  const isSuspect = [...activity.awaitingRecovery.keys()].some((node) => hangs.isKnown('no-answer', node));
  return isSuspect && finalOperations(workload, recorder.keys).every(({ readOnly }) => readOnly);
}

function* repairKnownHang(run: RunParts, evidence: LivenessEvidence, findings: readonly Finding[]): Task<boolean> {
  const { clock, activity, hangs, options } = run;
  const when = { fromMs: Math.min(activity.servedAtMs, activity.lastFaultEndMs), toMs: clock.now() };
  // What this check has left undecided is checked again after the restart.
  const isAccepted = options.acceptsFailure?.({ verdict: 'invalid', findings: findings.map((finding) => ({ ...finding, when })) });
  if (isAccepted !== true) return false;
  const isBlamed = (node: NodeId): boolean => findings.some((finding) => finding.node === node);
  const hung = chooseNodes(run, (node) => isBlamed(node) || isSilent(node, evidence) || activity.lacksProgress(node));
  return yield* hangs.restart(hung, when.fromMs);
}

/**
 * The suspects, or all nodes if there is none. A cluster that keeps its data only in memory would not survive the restart of all. It loses
 * one node at a time, and only while others work; the next check waits for that node to catch up.
 */
function chooseNodes({ plan, system, hangs }: RunParts, isSuspect: (node: NodeId) => boolean): NodeId[] {
  const { nodes } = plan.system;
  const suspects = nodes.some(isSuspect) ? nodes.filter(isSuspect) : nodes;
  const untried = suspects.filter((node) => !hangs.wasJustRestarted(node));
  if (durabilityOf(system, plan) === true || (nodes.length === 1 && hasKills(plan))) return untried;
  if (suspects.length < nodes.length) return untried.slice(0, 1);
  for (const node of nodes) hangs.leftAlone.add(node);
  return [];
}

function isSilent(node: NodeId, { convergence, answers }: LivenessEvidence): boolean {
  const hasNoStatus = convergence?.state === 'apart' && silentNodes(convergence.bodies).includes(node);
  return hasNoStatus || (answers?.get(node)?.unanswered.length ?? 0) > 0;
}
