/**
 * How the nodes have answered the requests for the system's tasks, like a backup or a compaction. A failure during the faults proves
 * nothing, so the run asks again when the system has recovered.
 */
import { refusedNow, tooLate } from '../cluster/index.ts';
import { errorCode, type FaultRequest, getOrInsert, type Ms, type NodeId, type Probe, type ServiceFault } from '../core/index.ts';
import { isRepeatable } from './repeated-fault.ts';
import { isByLeader } from './service-fault.ts';

export interface AskedTask {
  readonly kind: string;
  readonly fault: ServiceFault & { readonly begin: Probe };
  readonly nodes: Map<NodeId, NodeRecord>;
  /** Whether the last request, to any node, has failed. */
  hasFailedLast: boolean;
}

interface NodeRecord {
  doneCount: number;
  /** Set while no request has succeeded since this failure. */
  failingSinceMs?: Ms | undefined;
}

/** A refusal is no failure. Nor is a missing answer: the node may only be slow, and `overlapping-tasks` judges a hang. */
export function isTaskFailure(error: Error | undefined): error is Error {
  return error !== undefined && errorCode(error) !== refusedNow && errorCode(error) !== tooLate;
}

export class TaskAnswers {
  readonly #faults: Readonly<Record<string, ServiceFault>>;
  readonly #tasks = new Map<string, AskedTask>();

  constructor(faults: Readonly<Record<string, ServiceFault>>) {
    this.#faults = faults;
  }

  /** A change of members is never asked for again, and neither is a fault that must be undone. */
  note(kind: string, node: NodeId, error: Error | undefined, atMs: Ms): void {
    const fault = this.#faults[kind];
    if (fault === undefined || !isRepeatable(fault) || fault.purpose === 'membership' || !isOfNode(fault)) return;
    if (error !== undefined && !isTaskFailure(error)) return;
    const task = getOrInsert(this.#tasks, kind, () => ({ kind, fault, nodes: new Map(), hasFailedLast: false }));
    const record = getOrInsert(task.nodes, node, (): NodeRecord => ({ doneCount: 0 }));
    task.hasFailedLast = error !== undefined;
    if (error === undefined) record.doneCount += 1;
    record.failingSinceMs = error === undefined ? undefined : (record.failingSinceMs ?? atMs);
  }

  /** The tasks that some node has not carried out since it failed. */
  failing(): AskedTask[] {
    return [...this.#tasks.values()].filter(({ nodes }) => [...nodes.values()].some(({ failingSinceMs }) => failingSinceMs !== undefined));
  }
}

function isOfNode(fault: ServiceFault & { readonly begin: FaultRequest }): fault is AskedTask['fault'] {
  return !isByLeader(fault.begin);
}
