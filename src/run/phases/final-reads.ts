/** The reads at the end of a run, which show what each node holds. */
import {
  type Clock,
  type Completion,
  finalOperations,
  type Ms,
  type NodeId,
  type Operation,
  type OperationError,
  type Plan,
  type Workload,
} from '../../core/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';

interface FinalReads {
  readonly threads: readonly ClientThread[];
  /** Nodes that can answer. */
  readonly nodes: readonly NodeId[];
  readonly operations: readonly Operation[];
  /** The read that continues a completed one at the same node, if any. */
  readonly again?: ((operation: Operation, completion: Completion) => Operation | undefined) | undefined;
  readonly clock: Clock;
  readonly boundMs: Ms;
}

/** Results of the reads that were tried at one node. Reads that the bound left out do not count. */
export interface NodeAnswers {
  readonly okCount: number;
  /** Errors of the reads that were not answered `ok`, in order. */
  readonly errors: readonly OperationError[];
}

interface FinalReadsResult {
  /** Number of reads that the bound left out. */
  readonly undone: number;
  /** By node, in the order of `nodes`. */
  readonly answers: ReadonlyMap<NodeId, NodeAnswers>;
  /** The nodes whose reads a driver has sent where it liked. `answers` does not count such reads. */
  readonly bypassed: readonly NodeId[];
}

/**
 * A node is reported only if at least this many of its final reads failed and none was answered: a single failure may be bad luck on a
 * network that loses messages.
 */
export const FAILED_READS_MIN = 2;
/** How many more reads a node gets that answered none of its final reads in time. */
const READS_AGAIN = 3;

/**
 * The final reads in the order of their rounds, and the time for each round. Work that ends while a query waits may break another
 * invariant, so the queries that wait longest come first.
 */
export function finalRounds(plan: Plan, workload: Workload, keys: readonly string[]): { rounds: Operation[][]; boundMs: Ms } {
  const { invariants } = plan.workload;
  const all = finalOperations(workload, keys);
  const ofKind = (kind: string): Operation[] => all.filter(({ f }) => invariants?.some((each) => each.f === f && each.kind === kind));
  return {
    rounds: invariants === undefined ? [all] : ['eventually', 'once', 'always'].map(ofKind),
    boundMs: plan.phases.finalReadsMs + 2 * Math.max(0, ...(invariants ?? []).map(({ withinMs }) => withinMs)),
  };
}

/**
 * Reads every key at every node, because nothing else detects a write that was lost on one node only. A node is read by the threads whose
 * home it is, or by all threads in turn if there are none. So many reads at once may be too much for a slow cluster: a node that answered
 * none of them in time is asked again by one client alone. Reports the results and how many reads the bound left out.
 */
export function readEverywhere(reads: FinalReads, done: (result: FinalReadsResult) => void): void {
  const { threads, nodes, clock } = reads;
  const queues = threads.map((thread): { operation: Operation; node: NodeId }[] => {
    const operation = nodes.includes(thread.home) ? thread.ownFinalRead() : undefined;
    return operation === undefined ? [] : [{ operation, node: thread.home }];
  });
  const isFor = (node: NodeId) => (operation: Operation) => threads[0]?.nodesOf(operation).includes(node) !== false;
  let turn = 0;
  for (const node of nodes) {
    const atHome = queues.filter((_, thread) => threads[thread]?.home === node);
    const candidates = atHome.length > 0 ? atHome : queues;
    for (const operation of reads.operations.filter(isFor(node))) {
      candidates[turn % candidates.length]?.push({ operation, node });
      turn += 1;
    }
  }
  const answers = new Map(nodes.map((node) => [node, { okCount: 0, errors: [] as OperationError[] }]));
  /** The reads that each node referred to another one. A node of a sharded store does that for some keys only. */
  const referred = new Map(nodes.map((node) => [node, new Set<Operation>()]));
  const bypassed = new Set<NodeId>();
  const count = (node: NodeId, operation: Operation, completion: Completion, answerer: NodeId | undefined) => {
    if (answerer !== node) return void bypassed.add(node);
    if (completion.type !== 'ok' && completion.error === 'not-leader') referred.get(node)?.add(operation);
    const results = answers.get(node);
    if (results === undefined) return;
    if (completion.type === 'ok') results.okCount += 1;
    // A replica that refuses a change, such as a dequeue, refers its client to another node, whichever error it uses for that.
    else results.errors.push(isReferral(operation, completion) ? 'not-leader' : completion.error);
  };
  const deadline = clock.now() + reads.boundMs;
  let running = threads.length;
  const next = (thread: number) => {
    const job = clock.now() < deadline ? queues[thread]?.shift() : undefined;
    if (job !== undefined) {
      threads[thread]?.performFinal(job.operation, job.node, (completion, answerer) => {
        count(job.node, job.operation, completion, answerer);
        const operation = reads.again?.(job.operation, completion);
        if (operation !== undefined) queues[thread]?.unshift({ operation, node: job.node });
        next(thread);
      });
      return;
    }
    running -= 1;
    if (running === 0) askAgain(nodes.flatMap((node) => Array.from({ length: READS_AGAIN }, () => node)));
  };
  const askAgain = ([node, ...others]: readonly NodeId[]): void => {
    const { okCount, errors } = (node === undefined ? undefined : answers.get(node)) ?? { okCount: 0, errors: [] };
    if (node === undefined || clock.now() >= deadline)
      return done({
        undone: queues.reduce((sum, queue) => sum + queue.length, 0),
        answers,
        bypassed: nodes.filter((each) => bypassed.has(each)),
      });
    const operation = reads.operations.filter(isFor(node)).find((each) => referred.get(node)?.has(each) !== true);
    const failures = errors.filter((error) => error !== 'not-leader');
    const isOverloaded = okCount === 0 && failures.length >= FAILED_READS_MIN && failures.every((error) => error === 'timeout');
    if (operation === undefined || !isOverloaded) return askAgain(others);
    const thread = threads.find(({ home }) => home === node) ?? threads[0];
    thread?.performFinal(operation, node, (completion, answerer) => {
      count(node, operation, completion, answerer);
      askAgain(others);
    });
  };
  for (const thread of threads.keys()) next(thread);
}

function isReferral({ readOnly }: Operation, completion: Completion): boolean {
  return !readOnly && completion.type === 'fail' && completion.error !== 'refused';
}
