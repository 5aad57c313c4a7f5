/** What the checks of a run return, and `liveness.ts` judges. */
import type { CorePlan, FaultReport, Ms, NodeId, Span } from '../../core/index.ts';
import type { LateEvidence } from './late-starts.ts';
import type { MajorityResult } from './majority-check.ts';
import type { Convergence } from './recovery/convergence.ts';
import type { NodeAnswers } from './recovery/final-reads.ts';
import type { StuckNode } from './recovery/stuck-nodes.ts';
import type { FailedTask } from './recovery/task-findings.ts';
import type { Probed } from './recovery/write-probes.ts';

/** What the phases after the load have shown so far. A field is absent if its phase did not begin or did not finish. */
export interface LivenessEvidence {
  /** A majority that served no write while a scenario kept the nodes of `core` away. */
  failedWait?: { readonly core: CorePlan; readonly result: MajorityResult; readonly span: Span; readonly awaitedMs?: Ms | undefined };
  majority?: WithDivergence<MajorityResult>;
  convergence?: WithDivergence<Convergence | { readonly state: 'unavailable'; readonly why: string }>;
  /** Results of the final reads, for nodes that are up. */
  answers?: ReadonlyMap<NodeId, NodeAnswers>;
  /** Those of them at which final reads were left out, in any round. */
  unreadNodes?: ReadonlySet<NodeId>;
  /** A note for each round in which the bound left out final reads. */
  leftOutReads?: readonly string[];
  /** The writes after the faults. */
  writes?: readonly Probed[];
  failedTasks?: readonly FailedTask[];
  /** The nodes whose final reads a driver has sent where it liked. */
  bypassed?: readonly NodeId[];
  /** Whether all nodes held the same data before there was any load or fault. */
  togetherAtStart?: boolean;
  /** How the last statuses differ, if `converged` has accepted them without reading a field. */
  overlooked?: string | undefined;
  /** Whether the node has answered a client at any time. Default: true. */
  hasAnswered?: (node: NodeId) => boolean;
  /** The first mistake of the system's `status` during the load. */
  statusException?: string | undefined;
  /** Starts that took too long, and how they ended. */
  late?: readonly LateEvidence[];
  /** Their effects name the requests that got no answer. */
  faults?: readonly FaultReport[];
  /** Number of operations in the whole run that were answered `ok`. */
  okCount?: number;
  /** Whether an operation that changes something has succeeded. */
  hasActed?: boolean;
}

/** What is known of the reason why nodes differ. */
export interface Divergence {
  readonly stuck?: StuckNode;
  /** How long after a successful write the nodes agreed. Absent if they did not, or if none was tried. */
  readonly afterWriteMs?: Ms;
}

export type WithDivergence<Result> = Result & { readonly divergence?: Divergence };
