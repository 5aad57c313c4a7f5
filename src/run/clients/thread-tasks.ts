/** What the phases of a run ask of its client threads, as tasks. */
import { all, type Completion, fromCallback, type NodeId, type Operation, type Task } from '../../core/index.ts';
import type { ClientThread } from './client-thread.ts';

interface Answer {
  readonly completion: Completion;
  /** Undefined if a driver chose the node, and does not say which. */
  readonly answerer: NodeId | undefined;
}

/** See `ClientThread.perform`. */
export function perform(thread: ClientThread, operation: Operation, node: NodeId | undefined): Task<Completion> {
  return fromCallback((done) => thread.perform(operation, node, done));
}

/** See `ClientThread.performFinal`. */
export function performFinal(thread: ClientThread, operation: Operation, node: NodeId): Task<Answer> {
  return fromCallback((done) => thread.performFinal(operation, node, (completion, answerer) => done({ completion, answerer })));
}

/** Stops the load, and waits until no thread has an open operation. */
export function* stopThreads(threads: readonly ClientThread[]): Task {
  yield* all(threads.map((thread) => fromCallback((idle) => thread.stop(idle))));
}
