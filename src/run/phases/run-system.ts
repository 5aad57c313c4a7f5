/** Turns the errors of a user's module into a broken run. */
import type { CheckerResult, FaultlineError, Finding, Plan, ResolvedSystem, Workload } from '../../core/index.ts';
import { guardResolved, guardWorkload, type Reading, type RunMoment, TypeErrors } from '../../system/resolve.ts';
import { catchingUncaught } from '../uncaught.ts';
import type { RunPhases } from './drive.ts';
import { leaveUndecided } from './liveness.ts';
import type { RunPhasesResult } from './phases-result.ts';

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

  /**
   * Adds a failure of the system's description to the result of the phases. A failure ends the phases at once, so it cannot have caused
   * what they had found. An excused error voids the findings that it can have caused.
   */
  withFailure(result: RunPhasesResult): RunPhasesResult {
    const isComplete = result.broken === undefined && result.interrupted === undefined && result.deaths.length === 0;
    if (isComplete) this.#failure ??= this.#typeErrors.mistake();
    const liveness = this.#withoutDoubtful(result.liveness);
    if (this.#failure === undefined) return { ...result, liveness };
    return { ...result, broken: this.#failure, liveness: leaveUndecided(liveness.findings, 'the description of the system failed') };
  }

  #withoutDoubtful(liveness: CheckerResult): CheckerResult {
    const doubts = this.#typeErrors.doubts().filter(({ reading }) => liveness.findings.some((finding) => canCause(reading, finding)));
    const [first] = doubts;
    if (first === undefined) return liveness;
    const findings = liveness.findings.filter((finding) => !doubts.some(({ reading }) => canCause(reading, finding)));
    const error = first.failure.message.split('\n')[0];
    return leaveUndecided(findings, `${error}. That may be a mistake in the module, so it is not held against the nodes`);
  }

  /** Awaits `run`. If the module throws an error meanwhile that nobody catches, the run ends in good order, as with its other errors. */
  during<T>(run: () => Promise<T>): Promise<T> {
    return catchingUncaught(this.#from === undefined ? [] : [this.#from], (error) => this.#failed(error), run);
  }

  /** Ends the run because of a failure of the system's client program. */
  fail(error: FaultlineError): void {
    this.#failed(error);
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

/** A finding about operations rests on the client, and one about statuses on the functions that read them. */
function canCause({ node, operation }: Reading, { rule, evidence, ...finding }: Finding): boolean {
  const isOfClient = operation !== undefined;
  const isAtItsNode = node === undefined || finding.node === undefined || node === finding.node;
  switch (rule) {
    case 'no-answer':
      return isOfClient && isAtItsNode;
    case 'no-recovery':
      return isAtItsNode && operation === evidence?.['operation'];
    case 'core-stuck':
      return isOfClient === (evidence?.['waitedFor'] !== 'agreement');
    case 'no-convergence':
    case 'core-restless':
      return !isOfClient;
    case 'did-not-come-back':
      return false;
    default:
      return true;
  }
}
