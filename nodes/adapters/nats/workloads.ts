/** Workloads without conditional writes, which versions up to 2.9.20 get wrong even without a fault. */
import type { Workload } from '../../../src/core/index.ts';

export const putList: Workload = {
  name: 'put-list',
  description: 'No acknowledged key is lost; lists of keys may be stale until the faults have ended.',
  about: {
    property:
      'An `add` puts a new key below a prefix, and a `read` lists the keys below it. The final read through every node has every acknowledged key.',
    broken: 'A key that is lost, or one that is listed although its put failed or nobody sent it.',
    cannotSee:
      'Stale reads, which NATS allows; wrong values, overwrites and conditional writes. The leader answers the reads, so followers are compared only by their number of messages and their last sequence number.',
    from: 'The workload `set-full`, with a key for each element.',
  },
  checkers: ['set-full', 'statistics', 'performance'],
  operations: {
    read: { weight: 30, readOnly: true },
    add: { weight: 70, value: ({ unique }) => unique },
  },
  keyCount: 2,
  operationsPerRotation: 100,
};

export const getPut: Workload = {
  name: 'get-put',
  description: 'Every key is linearizable under get and put, without conditional writes.',
  about: {
    property: 'There is one order of all gets and puts of a key, consistent with real time, that explains every answer.',
    broken:
      'A lost write or a stale read. NATS does not promise fresh reads, even from the leader, so a stale read around an election is no bug of NATS.',
    cannotSee:
      'Mistakes in conditional writes, which the workloads `kv` and `register` use; anomalies between keys. A stale read is reported although NATS does not promise fresh reads.',
    from: 'The workload `kv`, reduced to two operations.',
  },
  model: 'kv',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    get: { weight: 60, readOnly: true },
    put: { weight: 40, value: ({ unique }) => unique, leaves: (value) => value },
  },
};
