import type { Workload } from '../src/core/index.ts';

export const queue: Workload = {
  name: 'queue',
  description: 'Every key is a linearizable queue: elements are dequeued once, in the order in which they were enqueued.',
  about: {
    property:
      'There is one order of all enqueues and dequeues of a key, consistent with real time, in which each dequeue returns the oldest element.',
    broken: 'An element that is dequeued twice, never, or before an older one; a queue that is reported as empty although it is not.',
    cannotSee:
      'A lost element if no dequeue reaches its place in the queue. A dequeue without an answer may have removed an element, so many of them can hide errors.',
    from: 'Herlihy and Wing, "Linearizability" (1990), where a queue is the example; Jepsen\'s queue workload of its RabbitMQ analysis.',
  },
  model: 'queue',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    enqueue: { weight: 50, value: ({ unique }) => unique },
    dequeue: { weight: 50, answers: true },
  },
  // At the end the remaining elements are dequeued, node by node.
  final: ['dequeue', 'dequeue'],
  operationsPerRotation: 30,
};
