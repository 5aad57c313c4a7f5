/** How a caller runs phases in the time of a cluster, and steers them from outside. */
import type { Cluster } from '../../cluster/index.ts';
import type { FaultReport, LoadEnd, Ms, NodeId, PhaseName } from '../../core/index.ts';
import type { ScenariosSoFar } from '../record/ended-scenarios.ts';
import { brokenResult, type RunPhasesResult } from './phases-result.ts';

export interface PhaseProgress {
  readonly phase: PhaseName | 'set-up';
  /** Time until the time limit; undefined outside the load phase, and while open goals prolong it. */
  readonly leftMs: number | undefined;
  readonly faults: readonly string[];
  /** The scenario that runs now. */
  readonly scenario?: string | undefined;
  /** Why the load goes on after its time limit: `to finish the scenarios`. */
  readonly extensionReason?: string | undefined;
  /** The time limit; undefined if `leftMs` is. */
  readonly totalMs: number | undefined;
  readonly leader: { readonly node: NodeId; readonly epoch: number | undefined } | undefined;
  /** Whether nodes can report that they lead. */
  readonly reportsRoles: boolean;
}

export interface RunPhases {
  /** Ends the run early, gracefully. */
  interrupt(why: string): void;
  /** Ends the load early and skips the majority phase. The faults are healed, and the final reads and checks follow. */
  endLoad(end: LoadEnd): void;
  /** Ends the run at once: the harness cannot go on. */
  fail(error: Error): void;
  /** Records that the harness was late. Its nodes share the machine, so they may have stood still too, as in a `pause`. */
  lagged(lag: { readonly fromMs: Ms; readonly toMs: Ms }): void;
  progress(): PhaseProgress;
  /** What the figures of the scenarios need that had ended by this time, except the named ones. Undefined if there are none. */
  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenariosSoFar | undefined;
  /** Whether no fault has begun so far, and no node has ended. */
  isUndisturbed(): boolean;
}

/**
 * Calls `start`, which must call `finish` when its phases have ended. Then calls `done` once, when nothing of the phases runs any more and
 * every timer has ended. `begunFaults` is asked only if the cluster itself fails.
 */
export function driveCluster(
  cluster: Cluster,
  start: (finish: (result: RunPhasesResult) => void) => void,
  done: (result: RunPhasesResult) => void,
  begunFaults: () => readonly FaultReport[] = () => [],
): void {
  let result: RunPhasesResult | undefined;
  cluster.drive(
    (finish) =>
      start((ended) => {
        result = ended;
        finish();
      }),
    (error) => {
      if (result !== undefined && error === undefined) return done(result);
      // What the nodes did may be a consequence of the cluster's failure, so it says nothing about them.
      done({ ...brokenResult(error ?? 'the run ended without a result', 'the run did not come to its end'), faults: begunFaults() });
    },
  );
}
