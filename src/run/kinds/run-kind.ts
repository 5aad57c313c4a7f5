/**
 * Everything in which the run of a cluster differs from that of an application. The two halves are chosen separately: services without
 * actions have the load of a cluster, and the topology of an application.
 */
import type {
  ClientEvent,
  Completion,
  FaultReport,
  Finding,
  Goal,
  History,
  JsonObject,
  Ms,
  Operation,
  Plan,
  SilentLink,
  Span,
  Task,
  Workload,
} from '../../core/index.ts';
import type { LoadCounts } from '../goals/load-counts.ts';
import type { LivenessEvidence } from '../phases/evidence.ts';
import type { Convergence } from '../phases/recovery/convergence.ts';
import type { FailedWriteRules } from '../phases/recovery/write-findings.ts';
import type { Probed, ProbeRules } from '../phases/recovery/write-probes.ts';
import type { RunParts } from '../phases/run-parts.ts';
import type { Excuses } from '../record/downtime.ts';

export interface RunKind {
  readonly load: LoadRules;
  readonly topology: TopologyRules;
}

/** What the clients send: operations on keys, or actions and queries. */
export interface LoadRules {
  /** Whether a client may send an operation to another node than the one that it is given. */
  readonly mayChooseNodes: boolean;
  /** Whether the clients read the keys that they have written, after each scenario. */
  readonly readsKeysBack: boolean;
  /** Whether an HTTP status counts as a node's own refusal only if it also came before the faults. */
  readonly distrustsNewStatuses: boolean;
  /** Whether the traffic between nodes is stored, to explain findings. */
  readonly recordsTraffic: boolean;
  /** Whether a write of a client changes the nodes that are compared for convergence. */
  readonly writesReachReplicas: boolean;
  /** Whether writes are probed after the faults even if the plan has no goals, or a script. */
  readonly alwaysProbesWrites: boolean;
  /** Whether each node that takes clients must answer its final reads. */
  readonly judgesReadsByNode: boolean;
  /** Whether the check after a scenario always has the final reads too. */
  readonly readsAfterScenarios: boolean;
  /** Whether the files of a crash are read before anything is written. */
  readonly readsFirstAfterCrash: boolean;
  /** Whether the open goals of a run whose faults have ended at a failed check only refer to that check. */
  readonly defersGoalsWhenStuck: boolean;
  readonly probes: ProbeRules;
  readonly failedWrites: FailedWriteRules;
  /** The final reads in the order of their rounds, and the time for each round. */
  finalRounds(plan: Plan, reads: readonly Operation[]): { readonly rounds: (readonly Operation[])[]; readonly boundMs: Ms };
  /** The workload of a run that continues these events of a crashed one. */
  continueWorkload(workload: Workload, plan: Plan, events: readonly ClientEvent[]): Workload;
  /** How much it matters that a service has not taken these writes after the faults. */
  weighWriteGoal(probed: readonly Probed[]): Pick<Goal, 'required' | 'isPerRun'>;
  /** Asked only if some operation has succeeded. */
  operationGoals(plan: Plan, counts: LoadCounts): Goal[];
  historyGoals(plan: Plan, faults: readonly FaultReport[], history: History): Goal[];
  open(run: RunParts): LoadSteps;
}

/** What the load adds to the phases of one run, in the order of their use. A step that is absent does nothing. */
export interface LoadSteps {
  /** Returns fields for the event with which the load begins. */
  beforeLoad?(): Task<JsonObject>;
  /** Whether `beforeLoad` has sent a write. */
  hasWritten?(): boolean;
  /** Called when the load begins. */
  watchLoad?(): void;
  /** Whether a node with a known hang may be restarted soon. */
  awaitsKnownHang?(): boolean;
  /** Before each check that follows a scenario or the heal. */
  beforeChecks?(): Task;
  beforeReads?(): Task;
  /** Default: the workload continues the read. */
  continueRead?(read: Operation, completion: Completion): Continuation;
  /**
   * After a known failure in which these reads were overdue. It may restart nodes and call `readAgain`, which returns the reads that are
   * overdue then. Returns those, or undefined if it did not read again.
   */
  retryOverdue?(overdue: Overdue, readAgain: () => Task<Overdue>): Task<Overdue | undefined>;
  /** After the final recovery: repeats the calls whose failure a fault may have explained. */
  retryFailed?(): Task;
  /** Evidence for the checkers: from this time on, no fault explains a failure. */
  recoveredAtMs?(): Ms | undefined;
  afterFinalReads?(): Task;
  /** Evidence for the checkers: the links on which work has stopped. */
  silentLinks?(): readonly SilentLink[] | undefined;
}

export interface Continuation {
  readonly next?: Operation | undefined;
  /** The read has waited in vain for an effect. */
  readonly isOverdue?: boolean;
}

/** The names of the reads that have waited in vain for an effect. */
export type Overdue = ReadonlySet<string>;

/** What the nodes are: the replicas of one cluster, or services that depend on each other. */
export interface TopologyRules {
  /** Whether a node may exit or back off because another one is away. */
  readonly hasDependencies: boolean;
  /** Whether scenarios may watch single calls, and have the clients delete keys or repeat calls. */
  readonly scenariosSteerClients: boolean;
  /** Whether the check after a scenario shows as much as the final checks. If the system fails it, the run then ends with that evidence. */
  readonly isScenarioCheckComplete: boolean;
  /** Whether one finding may stand for all nodes. */
  readonly mergesFindingsOfNodes: boolean;
  /** Names the times in which the faults left the system unable to serve. They are no downtime. */
  excuses(unableToServe: readonly Span[]): Excuses;
  /** The goals that follow from the plan alone. */
  linkGoals(plan: Plan): Goal[];
  faultGoals(plan: Plan, faults: readonly FaultReport[]): Goal[];
  open(run: RunParts): TopologySteps;
}

/** What the topology adds to the phases of one run. A step that is absent does nothing. */
export interface TopologySteps {
  /** Gives the nodes time before the check after a scenario. Returns whether they have converged, if they were asked that. */
  awaitReady(): Task<Convergence | undefined>;
  /** Waits for the nodes that have no port, and so count as ready as soon as they are started. */
  awaitWorkers?(): Task;
  /** Whether the check after a scenario needs reads to find a node with a known hang. */
  suspectsKnownSilence?(): boolean;
  /** If the plan accepts all findings of this evidence, restarts the nodes that hang. Returns whether it did. */
  repairKnownHang?(evidence: LivenessEvidence, findingsOf: (evidence: LivenessEvidence) => readonly Finding[]): Task<boolean>;
}
