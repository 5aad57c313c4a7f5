/**
 * Finds out more about nodes that have not agreed in time: whether one is stuck, and whether a write ends the difference. No verdict
 * depends on this. All clients must be idle.
 */
import { type CorePlan, Deadline, defined, type Ms, type NodeId, type Task, waitMs, whoServesWith } from '../../../core/index.ts';
import { knownReasonOf } from '../../../findings/index.ts';
import type { Divergence, LivenessEvidence, WithDivergence } from '../evidence.ts';
import { livenessOf } from '../liveness.ts';
import { holdMs, type MajorityResult } from '../majority-check.ts';
import type { Run } from '../run.ts';
import type { StatusResponses } from '../statuses.ts';
import { awaitConvergence, type Convergence } from './convergence.ts';

const RETRY_MS: Ms = 200;

export function* explainConvergence(run: Run, convergence: Convergence): Task<WithDivergence<Convergence>> {
  if (convergence.state !== 'apart') return convergence;
  const { bodies } = convergence;
  const divergence = yield* examine(run, [...bodies.keys()], bodies, failsRun(run, { convergence }, 'no-convergence'));
  return { ...convergence, divergence };
}

/** `cuts`: those inside the majority. As in its finding, only the first group of nodes that could serve is compared. */
export function* explainMajority(run: Run, majority: MajorityResult, cuts: CorePlan['cuts']): Task<WithDivergence<MajorityResult>> {
  if (majority.state !== 'stuck' || majority.waitedFor !== 'agreement') return majority;
  const { nodes, config } = run.plan.system;
  const up = [...majority.bodies.keys()];
  const [group = up] = whoServesWith(run.system, config)({ nodes, up, cuts });
  const divergence = yield* examine(run, group, majority.bodies, failsRun(run, { majority }, 'core-stuck'));
  return { ...majority, divergence };
}

/** Whether this result of a check gives a finding of this rule that the plan does not accept. */
function failsRun(run: Run, result: LivenessEvidence, rule: string): boolean {
  const { findings } = livenessOf({ ...run.wholeEvidence(), ...result }, run.decisions.toPlan(), run.system);
  const finding = findings.find((each) => each.rule === rule);
  return finding !== undefined && knownReasonOf({ checker: 'liveness', finding }, run.plan) === undefined;
}

/** A write may repair what the final reads would have shown. So it is tried only if the run has failed anyway. */
function* examine(run: Run, nodes: readonly NodeId[], bodies: StatusResponses, hasFailed: boolean): Task<Divergence> {
  const { convergenceWrites: writes } = run;
  const stuck = run.watch.stuckNodes.first(nodes, run.nemesis.reports());
  const mayWrite = writes.arePossible && !writes.areDeclared;
  const allAnswer = nodes.every((node) => bodies.get(node) !== undefined);
  const afterWriteMs = hasFailed && mayWrite && allAnswer ? yield* timeAgreementAfterWrite(run, nodes) : undefined;
  return afterWriteMs === undefined ? defined({ stuck }) : { afterWriteMs };
}

/** The run has failed already, so the write and the agreement each get only the time of a few failovers. */
function* timeAgreementAfterWrite(run: Run, nodes: readonly NodeId[]): Task<Ms | undefined> {
  const { plan, cluster, clock, system } = run;
  const bound = { ms: Math.min(plan.phases.convergenceMs, holdMs(plan, system)) };
  const deadline = new Deadline(clock, bound);
  while (!(yield* run.convergenceWrites.attempt(nodes))) {
    if (deadline.isExpired()) return undefined;
    yield* waitMs(clock, RETRY_MS);
  }
  const result = yield* awaitConvergence({ cluster, system, asked: () => nodes, bound });
  return result.state === 'apart' ? undefined : result.afterMs;
}
