/** Turns the errors of a user's module into a broken run. */
import type { CheckerResult, FaultlineError, Plan, ResolvedSystem, Workload } from '../../core/index.ts';
import { guardWorkload } from '../../system/index.ts';
import { guardResolved, type RunMoment, TypeErrors } from '../../system/resolve.ts';
import { catchingUncaught } from '../uncaught.ts';
import type { RunPhases, RunPhasesResult } from './run-phases.ts';

/** The liveness result if the description of the system failed: what it reports about nodes cannot be trusted. */
const unknownLiveness: CheckerResult = { verdict: 'unknown', reason: 'the description of the system failed', findings: [] };

/** The system and the workload of one run. Those of a user's module are guarded: their errors end the run as a failure of the harness. */
export class RunSystem {
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  /** For a caller without phases, which sets this before its first fault. */
  isDisturbed = false;
  readonly #from: string | undefined;
  readonly #typeErrors = new TypeErrors(() => this.#moment());
  #failure: FaultlineError | undefined;
  #phases: RunPhases | undefined;

  constructor({ system: { from } }: Plan, system: ResolvedSystem, workload: Workload) {
    this.#from = from;
    const isBrought = from !== undefined && system.catalog.workloads?.includes(workload) === true;
    this.workload = isBrought ? guardWorkload(workload, from, (error) => this.#failed(error)) : workload;
    this.system = from === undefined ? system : guardResolved(system, from, (error) => this.#failed(error), this.#typeErrors);
  }

  /** The first error in the description of the system. */
  get failure(): FaultlineError | undefined {
    return this.#failure;
  }

  /** Sets the phases that end if the module fails. If it has failed already, they end at once. */
  endsWith(phases: RunPhases): void {
    this.#phases = phases;
    if (this.#failure !== undefined) phases.fail(this.#failure);
  }

  /** Adds a failure of the system's description to the result of the phases. */
  withFailure(result: RunPhasesResult): RunPhasesResult {
    const isComplete = result.broken === undefined && result.interrupted === undefined && result.deaths.length === 0;
    if (isComplete) this.#failure ??= this.#typeErrors.mistake();
    if (this.#failure !== undefined) return { ...result, broken: this.#failure, liveness: unknownLiveness };
    const doubt = result.liveness.verdict === 'invalid' ? this.#typeErrors.doubt() : undefined;
    if (doubt === undefined) return result;
    const reason = `${doubt.message.split('\n')[0]}. That may be a mistake in the module, so it is not held against the nodes`;
    return { ...result, liveness: { verdict: 'unknown', reason, findings: [] } };
  }

  /** Awaits `run`. If the module throws an error meanwhile that nobody catches, the run ends in good order, as with its other errors. */
  during<T>(run: () => Promise<T>): Promise<T> {
    return catchingUncaught(this.#from === undefined ? [] : [this.#from], (error) => this.#failed(error), run);
  }

  #moment(): RunMoment {
    if (this.#phases === undefined) return { faults: this.isDisturbed ? 'in-force' : 'undisturbed', isUnderLoad: false };
    const { phase, faults } = this.#phases.progress();
    const isCalm = faults.length === 0 && phase !== 'heal';
    return {
      faults: this.#phases.isUndisturbed() ? 'undisturbed' : isCalm ? 'calm' : 'in-force',
      isUnderLoad: phase === 'safety',
    };
  }

  #failed(error: FaultlineError): void {
    this.#failure ??= error;
    this.#phases?.fail(error);
  }
}
