/** The writes and reads with which a run finds out what the faults have left behind. All clients must be idle. */
import { type Completion, finalOperations, type NodeId, nodesForClients, type Operation, type Task } from '../../../core/index.ts';
import { formatDuration } from '../../../report/index.ts';
import type { Overdue } from '../../kinds/run-kind.ts';
import { allowsStaleReads } from '../../plan/key-level.ts';
import type { LivenessEvidence } from '../evidence.ts';
import { livenessOf } from '../liveness.ts';
import type { Run } from '../run.ts';
import { convergenceBound } from './convergence.ts';
import { readUntilEqual } from './equal-reads.ts';
import { type FinalReads, type FinalReadsResult, readEverywhere } from './final-reads.ts';
import type { Probed } from './write-probes.ts';

/** Gives the nodes without a port their time, after a restart of those with a known hang. */
export function* prepareChecks({ steps }: Run): Task {
  yield* steps.load.beforeChecks?.() ?? [];
  yield* steps.topology.awaitWorkers?.() ?? [];
}

export function probeWrites(run: Run): Task<Probed[]> {
  const bound = { ...convergenceBound(run.plan, run.timeoutFactor()), extraMs: run.outages.backoffLeftMs() };
  return run.probes.probe(run.watch.fitNodes(), bound);
}

interface Reads {
  readonly evidence: Pick<LivenessEvidence, 'answers' | 'bypassed' | 'unreadNodes' | 'leftOutReads'>;
  readonly overdue: Overdue;
}

/** Reads every key at every node, or makes every query. */
export function* readAll(run: Run): Task<Reads> {
  const { plan, cluster, workload, recorder, threads, steps } = run;
  const overdue = new Set<string>();
  const again = (read: Operation, completion: Completion): Operation | undefined => {
    if (steps.load.continueRead === undefined) return threads[0]?.continuation(read, completion);
    const { next, isOverdue = false } = steps.load.continueRead(read, completion);
    if (isOverdue) overdue.add(read.f);
    return next;
  };
  yield* steps.load.beforeReads?.() ?? [];

  const { rounds, boundMs: usualMs } = run.kind.load.finalRounds(plan, finalOperations(workload, recorder.keys));
  const unreadNodes = new Set<NodeId>();
  const leftOutReads: string[] = [];
  let ofLastRound: Reads['evidence'] = {};
  for (const operations of rounds) {
    const boundMs = usualMs + run.outages.backoffLeftMs();
    const { undone, answers, bypassed } = yield* readRound(run, { operations, again, boundMs });
    // A node that ended in the meantime is reported for that instead.
    const ofRunning = new Map([...answers].filter(([node]) => cluster.state(node) === 'up' && cluster.lost(node) === undefined));
    for (const [node, { leftOutCount = 0 }] of ofRunning) if (leftOutCount > 0) unreadNodes.add(node);
    if (undone > 0) leftOutReads.push(`${undone} final reads were left out after ${formatDuration(boundMs)} (\`finalReads\`)`);
    ofLastRound = { answers: ofRunning, bypassed };
  }
  return { evidence: { ...ofLastRound, unreadNodes, leftOutReads }, overdue };
}

function* readRound(run: Run, round: Pick<FinalReads, 'operations' | 'again' | 'boundMs'>): Task<FinalReadsResult> {
  const { plan, cluster, clock, recorder, threads, activity, evidence } = run;
  const nodes = run.watch.fitNodes();
  // More time changes nothing if the nodes have not converged, or if the module's client has never been answered.
  const isOpen = (): boolean => evidence.convergence?.state !== 'apart' && (recorder.tally.ok > 0 || plan.system.from === undefined);
  // A node that is gone may have taken the place of one that refers its readers.
  const servers = nodesForClients(plan.system);
  const areRolesKnown = run.kind.load.judgesReadsByNode && servers.every((node) => nodes.includes(node));
  const reads: FinalReads = {
    ...round,
    threads,
    nodes,
    clock,
    mayRecover: (node) => isOpen() && cluster.state(node) !== 'down',
    mustServe: (node, read, answerers) => areRolesKnown && activity.readRouting.mustServe(node, read, answerers, servers.length),
  };
  const waits = allowsStaleReads(plan.checkers);
  const bound = convergenceBound(plan, run.timeoutFactor());
  run.mayLag = true;
  const result = yield* waits ? readUntilEqual(reads, { bound, mayAgree: isOpen }) : readEverywhere(reads);
  run.mayLag = waits ? false : undefined;
  return result;
}

/**
 * Makes a check, and repeats it as long as it finds only hangs that the plan accepts, and a restart may repair them. The check stores what
 * it finds in `evidence`. It returns whether the nodes had converged before it, or undefined if a restart cannot help.
 */
export function* repeatAfterKnownHangs(
  run: Run,
  evidence: LivenessEvidence,
  check: (isRepeated: boolean) => Task<LivenessEvidence['convergence']>,
): Task {
  const { plan, recorder, activity } = run;
  const { topology } = run.steps;
  const findingsOf = (found: LivenessEvidence) => livenessOf(found, run.decisions.toPlan(), run.system).findings;
  for (let isRepeated = false; ; isRepeated = true) {
    const convergence = yield* check(isRepeated);
    if (plan.known === undefined || convergence === undefined || topology.repairKnownHang === undefined) return;
    const { majority: _, ...checked } = evidence;
    const hasAnswered = (node: NodeId): boolean => activity.hasAnswered(node);
    const found = { ...checked, convergence, hasAnswered, okCount: recorder.tally.ok, hasActed: recorder.hasChanged };
    if (!(yield* topology.repairKnownHang(found, findingsOf))) return;
    // These say nothing about the restarted nodes.
    evidence.writes = [];
    evidence.answers = new Map();
  }
}
