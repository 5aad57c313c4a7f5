/** The reads at the end of a run, which show what each node holds. */

import {
  addTo,
  all,
  type Clock,
  type Completion,
  Deadline,
  type Json,
  type Ms,
  type NodeId,
  type Operation,
  type OperationError,
  type Task,
  waitMs,
} from '../../../core/index.ts';
import type { ClientThread } from '../../clients/client-thread.ts';
import { performFinal } from '../../clients/thread-tasks.ts';

export interface FinalReads {
  readonly threads: readonly ClientThread[];
  /** Nodes that can answer. */
  readonly nodes: readonly NodeId[];
  readonly operations: readonly Operation[];
  /** The read that continues a completed one at the same node, if any. */
  readonly again?: ((operation: Operation, completion: Completion) => Operation | undefined) | undefined;
  /** `node` is the one that has answered. */
  readonly onAnswer?: (read: Operation, node: NodeId, value: Json) => void;
  readonly clock: Clock;
  readonly boundMs: Ms;
  /** Whether the failed reads of this node are still worth another try. Default: true. */
  readonly mayRecover?: (node: NodeId) => boolean;
  /** Whether the node may not refer a read to the nodes that have answered it. Default: false. */
  readonly mustServe?: (node: NodeId, read: Operation, answerers: readonly NodeId[]) => boolean;
}

/** Results of the reads at one node. */
export interface NodeAnswers {
  readonly okCount: number;
  /** Errors of the reads that were not answered `ok`, in order. */
  readonly errors: readonly OperationError[];
  /** The last error of each read that was still owed at the end. */
  readonly unanswered: readonly OperationError[];
  /** The keys of those reads, without the changes that the node has refused. */
  readonly unreadable?: readonly string[];
  /** Number of reads that the bound left out. */
  readonly leftOutCount?: number;
  /** Whether it has only referred its readers to other nodes, although it must serve them. */
  readonly hasStoppedServing?: boolean;
}

export interface FinalReadsResult {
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
/** The pause after each node has failed once more. It doubles up to the maximum. */
const PAUSE_MS: Ms = 20;
const PAUSE_MAX_MS: Ms = 500;

/**
 * Reads every key at every node, because nothing else detects a write that was lost on one node only. A node is read by the threads whose
 * home it is, or by all threads in turn if there are none. Reads that fail are then tried again until the bound, one at a time, because so
 * many reads at once may be too much for a slow cluster. A read that a node refers to another one is owed only until some node answers it,
 * unless the node must serve and has answered none.
 *
 * A long run has many keys, so a thread gets the bound again as long as it finishes reads within it.
 */
export function* readEverywhere(reads: FinalReads): Task<FinalReadsResult> {
  const { nodes, clock, mayRecover = () => true } = reads;
  const bound = { setting: 'finalReads', ms: reads.boundMs };
  let retryDeadline = new Deadline(clock, bound);
  const queues = assignReads(reads);
  const tallies = new Map(nodes.map((node): [NodeId, Tally] => [node, { okCount: 0, errors: [], failed: [] }]));
  const bypassed = new Set<NodeId>();
  /** The nodes that have answered each read. */
  const answered = new Map<Operation, NodeId[]>();
  let wasExtended = false;

  yield* all(queues.map(readQueue));
  if (wasExtended) retryDeadline = new Deadline(clock, bound);
  for (let pauseMs = PAUSE_MS; nodes.some(isWaitedFor); pauseMs = Math.min(PAUSE_MAX_MS, 2 * pauseMs)) {
    for (const node of nodes.filter(isWaitedFor)) yield* retry(node);
    if (!nodes.some(isWaitedFor)) break;
    yield* waitMs(clock, pauseMs);
  }
  return result();

  function* readQueue(queue: Read[]): Task {
    while (yield* readWithinBound(queue)) wasExtended = true;
  }

  /** Returns whether the thread gets the bound again. */
  function* readWithinBound(queue: Read[]): Task<boolean> {
    const deadline = new Deadline(clock, bound);
    let hasProgressed = false;
    while (!deadline.isExpired()) {
      const read = queue.shift();
      if (read === undefined) return false;
      const completion = yield* perform(read, queue);
      const isAnswered = completion.type === 'ok' || completion.error === 'not-leader';
      // A read may be continued for ever, so only its last part counts.
      const isContinued = queue[0]?.first === read.first && queue[0].node === read.node;
      hasProgressed ||= isAnswered && !isContinued && mayRecover(read.node);
    }
    return hasProgressed;
  }

  /** `queue` gets the read that continues this one. */
  function* perform(read: Read, queue: Read[]): Task<Completion> {
    const { thread, node, operation } = read;
    const { completion, answerer } = yield* performFinal(thread, operation, node);
    const tally = tallies.get(node);
    const counted = answerer === node ? tally : undefined;
    if (counted === undefined) bypassed.add(node);
    if (completion.type === 'ok') {
      if (answered.get(read.first)?.includes(node) !== true) addTo(answered, read.first, node);
      if (counted !== undefined) counted.okCount += 1;
      reads.onAnswer?.(operation, answerer ?? node, completion.value);
    } else {
      // A replica that refuses a change, such as a dequeue, refers its client to another node, whichever error it uses for that.
      const error = isReferral(operation, completion) ? 'not-leader' : completion.error;
      counted?.errors.push(error);
      tally?.failed.push({ ...read, error });
    }
    const further = reads.again?.(operation, completion);
    if (further !== undefined) queue.unshift({ ...read, operation: further });
    return completion;
  }

  /** Repeats the failed reads of the node until one fails again. That read is its last one next time. */
  function* retry(node: NodeId): Task {
    const failed = tallies.get(node)?.failed ?? [];
    while (isWaitedFor(node)) {
      const [read] = failed.splice(failed.findIndex(isOwed), 1);
      if (read === undefined || (yield* perform(read, failed)).type !== 'ok') return;
    }
  }

  function isWaitedFor(node: NodeId): boolean {
    return !retryDeadline.isExpired() && tallies.get(node)?.failed.some(isOwed) === true && mayRecover(node);
  }

  function isOwed(read: Read): boolean {
    if (read.error !== 'not-leader' || isWronglyReferred(read)) return true;
    return read.isOwn ? answered.size === 0 : !answered.has(read.first);
  }

  function isWronglyReferred({ node, error, first }: Read): boolean {
    const answerers = answered.get(first);
    if (error !== 'not-leader' || !first.readOnly || answerers === undefined || bypassed.size > 0) return false;
    return tallies.get(node)?.okCount === 0 && reads.mustServe?.(node, first, answerers) === true;
  }

  function result(): FinalReadsResult {
    const answers = [...tallies].map(([node, { okCount, errors, failed }]): [NodeId, NodeAnswers] => {
      const owed = failed.filter(isOwed);
      const unanswered = owed.flatMap(({ error }) => error ?? []);
      const unreadable = owed
        .filter(({ operation, error }) => operation.readOnly || error !== 'not-leader')
        .map(({ operation }) => operation.key ?? 'some keys');
      const leftOutCount = queues.flat().filter((read) => read.node === node).length;
      const hasStoppedServing = owed.some(isWronglyReferred);
      return [node, { okCount, errors, unanswered, unreadable, leftOutCount, hasStoppedServing }];
    });
    return { undone: queues.flat().length, answers: new Map(answers), bypassed: nodes.filter((node) => bypassed.has(node)) };
  }
}

interface Read {
  readonly thread: ClientThread;
  readonly node: NodeId;
  readonly operation: Operation;
  /** The operation that this one continues, or itself. It is the same object for all nodes. */
  readonly first: Operation;
  /** Whether only this thread makes the read, so that no other node gets it. */
  readonly isOwn: boolean;
  /** Why it failed last time. */
  readonly error?: OperationError;
}

interface Tally {
  okCount: number;
  readonly errors: OperationError[];
  readonly failed: Read[];
}

/** The reads of each thread, in order. */
function assignReads({ threads, nodes, operations }: FinalReads): Read[][] {
  const queues = threads.map((thread) => {
    const operation = nodes.includes(thread.home) ? thread.ownFinalRead() : undefined;
    const queue: Read[] = operation === undefined ? [] : [{ thread, node: thread.home, operation, first: operation, isOwn: true }];
    return { thread, queue };
  });
  let assignedCount = 0;
  for (const node of nodes) {
    const atHome = queues.filter(({ thread }) => thread.home === node);
    const candidates = atHome.length > 0 ? atHome : queues;
    for (const operation of operations.filter((each) => threads[0]?.nodesOf(each).includes(node) !== false)) {
      const chosen = candidates[assignedCount % candidates.length];
      chosen?.queue.push({ thread: chosen.thread, node, operation, first: operation, isOwn: false });
      assignedCount += 1;
    }
  }
  return queues.map(({ queue }) => queue);
}

function isReferral({ readOnly }: Operation, completion: Completion): boolean {
  return !readOnly && completion.type === 'fail' && completion.error !== 'refused';
}
