/** What the phases of a run hand over to its checks, and what they remark on its faults. */
import { registrationOf } from '../../agenda/index.ts';
import {
  type CheckerResult,
  FaultlineError,
  type FaultReport,
  type Goal,
  isTolerated,
  type LoadEnd,
  momentOfInjection,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  type ScenarioResult,
  type Span,
} from '../../core/index.ts';
import type { Crash } from '../checks/crash-check.ts';
import type { ServiceRecord } from '../record/figures.ts';

export interface RunPhasesResult {
  /** No cluster was started: see `skipped-run.ts`. */
  readonly isSkipped?: true;
  readonly faults: readonly FaultReport[];
  readonly liveness: CheckerResult;
  /** Without those that follow from the history. */
  readonly goals?: readonly Goal[];
  readonly scenarios?: readonly ScenarioResult[];
  /** Without nodes that ended because their disk was damaged: a node must do that. */
  readonly deaths: readonly Crash[];
  /** See `NodeWatch`. */
  readonly unclearExit?: string;
  /** See `Outages`. */
  readonly lackedDependency?: (node: NodeId, life: Span) => boolean;
  /** From the start of the load until its last stop. Absent if it never began. */
  readonly load?: Span;
  readonly service?: ServiceRecord;
  /** The harness failed. */
  readonly broken?: Error;
  readonly interrupted?: string;
  readonly loadEnd?: LoadEnd;
  readonly remarks: readonly string[];
}

/** The result of a run that the harness could not carry out. `reason` says what is not known of the system because of that. */
export function brokenResult(error: unknown, reason: string): RunPhasesResult {
  const broken = error instanceof Error ? error : new FaultlineError('harness-failed', String(error));
  return { faults: [], liveness: { verdict: 'unknown', reason, findings: [] }, deaths: [], broken, remarks: [] };
}

/** Marks the faults that may have acted although the system does not promise to survive them. */
export function markedIfOutside(faults: readonly FaultReport[], plan: Plan, system: ResolvedSystem): FaultReport[] {
  return faults.map((fault) => {
    const { state, kind, beganAtMs } = fault;
    // A `missing` fault that began may have reached some of its nodes, or may lack only the proof of a failover.
    const mayHaveActed = state === 'in-force' || (state === 'missing' && beganAtMs !== undefined);
    return mayHaveActed && !isTolerated(system, kind, plan.system.config) ? { ...fault, isOutside: true } : fault;
  });
}

/** `lagCount`: how often the harness was late, if the system does not promise to survive a pause. */
export function remarksOnFaults(faults: readonly FaultReport[], { name }: ResolvedSystem, lagCount: number): string[] {
  const remarks = injectionRemarks(faults);
  const outside = faults.filter(({ isOutside }) => isOutside === true).map(({ id, kind }) => `${id} (${kind})`);
  if (outside.length > 0) remarks.push(`${name} does not promise to survive ${outside.join(', ')}: what goes wrong then is no violation`);
  if (lagCount > 0) {
    const lags = `the machine was so busy that Faultline stalled ${lagCount} times, and perhaps the nodes too`;
    remarks.push(`${lags}. ${name} does not promise to survive pauses, so what goes wrong then is no violation`);
  }
  return remarks;
}

/** The remarks name the moments of at most this many faults. The table of faults has all. */
const INJECTIONS_NAMED_MAX = 5;

/** Names the file operations and lines of logs at which faults were injected. */
function injectionRemarks(faults: readonly FaultReport[]): string[] {
  const all = faults.flatMap(({ id, kind, state, effect, scenario = '' }) => {
    // A scenario that aims every crash at a file operation counts them in its result.
    const isNamed = state === 'in-force' && registrationOf(scenario)?.watchesFiles !== true;
    const moment = isNamed ? momentOfInjection(effect) : undefined;
    return moment === undefined ? [] : [`${id} (${kind}) came ${moment}`];
  });
  return all.length <= INJECTIONS_NAMED_MAX
    ? all
    : [...all.slice(0, INJECTIONS_NAMED_MAX), `the report has ${all.length - INJECTIONS_NAMED_MAX} more`];
}
