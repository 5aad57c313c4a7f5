/** Waits until nodes hold the same data. */
import type { Cluster } from '../../../cluster/index.ts';
import {
  type Bound,
  Deadline,
  GRACE_FACTOR,
  type Json,
  type Ms,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  type Task,
  waitMs,
  worldNamed,
} from '../../../core/index.ts';
import { askNodes, awaitHealth, divergedServices, type StatusResponses } from '../statuses.ts';
import { Backlog } from './backlog.ts';
import type { WhenApart } from './convergence-writes.ts';

/** Time between two status requests to all nodes. */
export const POLL_MS: Ms = 100;

export type Convergence =
  | { readonly state: 'converged'; readonly afterMs: Ms; readonly bodies?: StatusResponses }
  /** Converged only within the extended bound: the run passes, and the report says so. */
  | { readonly state: 'slow'; readonly afterMs: Ms; readonly bodies?: StatusResponses }
  | { readonly state: 'apart'; readonly waitedMs: Ms; readonly bodies: StatusResponses };

interface ConvergenceOptions {
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  /** The nodes that must hold the same data. Called before every status request, since a node can be lost in the meantime. */
  readonly asked: () => readonly NodeId[];
  readonly bound: Bound;
  readonly whenApart?: WhenApart | undefined;
}

/** Waits until all nodes hold the same data, as the system's `converged` decides: for example, the same applied index and state hash. */
export function* awaitConvergence({ cluster, system, asked, bound, whenApart }: ConvergenceOptions): Task<Convergence> {
  yield* awaitHealth(cluster, system, asked());
  const deadline = new Deadline(cluster.clock, bound);
  const backlog = new Backlog(system);
  for (;;) {
    const nodes = asked();
    const bodies = yield* askNodes(cluster, system, nodes);
    const afterMs = deadline.elapsedMs();
    if (holdTheSame(system, nodes, bodies)) return { state: afterMs <= bound.ms ? 'converged' : 'slow', afterMs, bodies };
    backlog.note(bodies);
    if (afterMs > deadline.limitMs) {
      if (!backlog.renewBound()) return { state: 'apart', waitedMs: afterMs, bodies };
      deadline.extend();
    }
    if (whenApart !== undefined) yield* whenApart(nodes);
    yield* waitMs(cluster.clock, POLL_MS);
  }
}

export function convergenceBound({ phases }: Plan, factor = 1): Bound {
  return { setting: 'convergence', ms: phases.convergenceMs, factor };
}

/** How many times its bound a liveness check waits. Virtual time has no noise, and after a proven violation no longer wait is needed. */
export function timeoutFactorOf(plan: Plan, violationFound: boolean): number {
  return worldNamed(plan.world).virtualTime || violationFound ? 1 : GRACE_FACTOR;
}

/** Whether all of these nodes answered and hold the same data. */
export function holdTheSame(system: ResolvedSystem, nodes: readonly NodeId[], bodies: StatusResponses): boolean {
  const known = new Map<NodeId, Json>();
  for (const node of nodes) {
    const body = bodies.get(node);
    if (body === undefined) return false;
    known.set(node, body);
  }
  return divergedServices(system, known).length === 0;
}
