/** Finds out more about nodes that have not agreed in time: whether one is stuck, and whether a write ends it. No verdict depends on this. */
import type { Cluster } from '../../cluster/index.ts';
import {
  type CorePlan,
  Deadline,
  defined,
  type FaultReport,
  type Finding,
  formatDuration,
  formatSeconds,
  hasDefault,
  type Ms,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  whoServesWith,
} from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import type { ConvergenceWrites } from './convergence-writes.ts';
import { awaitConvergence, type Convergence, holdMs, type MajorityResult } from './majority-phase.ts';
import type { StatusResponses } from './statuses.ts';
import type { StuckNode, StuckNodes } from './stuck-nodes.ts';

const RETRY_MS: Ms = 200;

export interface Divergence {
  readonly stuck?: StuckNode;
  /** How long after a successful write the nodes agreed. Absent if they did not, or if none was tried. */
  readonly afterWriteMs?: Ms;
}

export type WithDivergence<Result> = Result & { readonly divergence?: Divergence };

interface DivergencesOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly writes: ConvergenceWrites;
  readonly stuckNodes: StuckNodes;
  faults(): readonly FaultReport[];
  /** The findings of liveness that the run would have with this result of a check. */
  findingsWith(result: { readonly convergence: Convergence } | { readonly majority: MajorityResult }): readonly Finding[];
  /** Whether the run has ended. No callback is called then. */
  isOver(): boolean;
}

/** Each method passes the result of a check on, at once unless it tries a write. All clients must be idle. */
export class Divergences {
  readonly #options: DivergencesOptions;

  constructor(options: DivergencesOptions) {
    this.#options = options;
  }

  ofConvergence(convergence: Convergence, done: (explained: WithDivergence<Convergence>) => void): void {
    if (convergence.state !== 'apart') return done(convergence);
    const { bodies } = convergence;
    const finding = this.#options.findingsWith({ convergence }).find(({ rule }) => rule === 'no-convergence');
    this.#examine([...bodies.keys()], bodies, finding, (divergence) => done({ ...convergence, divergence }));
  }

  /** `cuts`: those inside the majority. As in its finding, only the first group of nodes that could serve is compared. */
  ofMajority(majority: MajorityResult, cuts: CorePlan['cuts'], done: (explained: WithDivergence<MajorityResult>) => void): void {
    if (majority.state !== 'stuck' || majority.waitedFor !== 'agreement') return done(majority);
    const { plan, system, findingsWith } = this.#options;
    const { nodes, config } = plan.system;
    const up = [...majority.bodies.keys()];
    const [group = up] = whoServesWith(system, config)({ nodes, up, cuts });
    const finding = findingsWith({ majority }).find(({ rule }) => rule === 'core-stuck');
    this.#examine(group, majority.bodies, finding, (divergence) => done({ ...majority, divergence }));
  }

  /** A write may repair what the final reads would have shown. So it is tried only if the finding fails the run anyway. */
  #examine(nodes: readonly NodeId[], bodies: StatusResponses, finding: Finding | undefined, done: (divergence: Divergence) => void): void {
    const { plan, writes, stuckNodes, faults } = this.#options;
    const stuck = stuckNodes.first(nodes, faults());
    const failsRun = finding !== undefined && knownReasonOf({ checker: 'liveness', finding }, plan) === undefined;
    const mayWrite = hasDefault(plan, 'write-after-divergence') && writes.arePossible && !writes.areDeclared;
    const allAnswer = nodes.every((node) => bodies.get(node) !== undefined);
    if (!failsRun || !mayWrite || !allAnswer) return done(defined({ stuck }));
    this.#tryWrite(nodes, (afterWriteMs) => done(afterWriteMs === undefined ? defined({ stuck }) : { afterWriteMs }));
  }

  /** The run has failed already, so the write and the agreement each get only the time of a few failovers. */
  #tryWrite(nodes: readonly NodeId[], done: (afterWriteMs: Ms | undefined) => void): void {
    const { plan, cluster, system, writes, isOver } = this.#options;
    const bound = { ms: Math.min(plan.phases.convergenceMs, holdMs(plan, system)) };
    const deadline = new Deadline(cluster.clock, bound);
    const converged = (result: Convergence): void => {
      if (!isOver()) done(result.state === 'apart' ? undefined : result.afterMs);
    };
    const attempted = (hasSucceeded: boolean): void => {
      if (isOver()) return;
      if (hasSucceeded) awaitConvergence({ cluster, system, asked: () => nodes, bound }, converged);
      else if (deadline.isExpired()) done(undefined);
      else cluster.clock.timer(RETRY_MS, () => writes.attempt(nodes, isOver, attempted));
    };
    writes.attempt(nodes, isOver, attempted);
  }
}

/** Adds to a finding about nodes that differ what is known of the reason. */
export function withDivergence(finding: Finding, { stuck, afterWriteMs }: Divergence = {}): Finding {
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
