import { type FaultReport, isTolerated, type Ms } from '../../core/index.ts';
import { kindOf } from '../kinds/index.ts';
import type { LoadSteps, RunKind, TopologySteps } from '../kinds/run-kind.ts';
import { RunParts, type RunPhasesOptions } from './run-parts.ts';

/**
 * One run as its phases see it: its parts, the steps of its kind, and what one phase leaves for a later one. The steps of a kind get only
 * the parts.
 */
export class Run extends RunParts {
  readonly kind: RunKind;
  readonly steps: { readonly load: LoadSteps; readonly topology: TopologySteps };
  /** Whether the check after a scenario is using the clients, which the next phase would need. */
  isProbing = false;
  /** When the load was stopped for a check that the system then failed. */
  failedCheckAtMs: Ms | undefined;
  /** True during the final reads. Then false if the nodes have had their time to agree, which they get only where reads may be stale. */
  mayLag: boolean | undefined;
  /** Set once the checks are done. A user who holds the cluster may then end its nodes. */
  isHeld = false;
  /** How often the harness was late, if the system does not promise to survive a pause. */
  untoleratedLagCount = 0;

  constructor(options: RunPhasesOptions, failed: (error: Error) => void) {
    const kind = kindOf(options.plan);
    super(options, kind, failed);
    this.kind = kind;
    this.steps = { load: kind.load.open(this), topology: kind.topology.open(this) };
  }

  /** Whether a violation is certain. */
  isDecided(): boolean {
    return this.options.violationFound() || this.watch.hasNewCrash();
  }

  /** Whether there was a fault or a stall that the system does not promise to survive. A crash is then no violation. */
  mayBeExcused(): boolean {
    const isOutside = ({ kind, beganAtMs }: FaultReport): boolean =>
      beganAtMs !== undefined && !isTolerated(this.system, kind, this.plan.system.config);
    return this.untoleratedLagCount > 0 || this.nemesis.reports().some(isOutside);
  }
}
