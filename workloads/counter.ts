import type { Workload } from '../src/core/index.ts';

export const counter: Workload = {
  name: 'counter',
  description: 'Every key is a linearizable counter: no increment is lost, or counted twice.',
  about: {
    property:
      'There is one order of all adds and reads of a key, consistent with real time, in which every read returns the sum of the earlier adds.',
    broken: 'A sum that lacks an acknowledged add, contains one twice (a retry that was applied again), or decreases.',
    cannotSee: 'A lost add that another error compensates. Adds are varying powers of two, so that few sums are equal.',
    from: "Jepsen's counter workload, whose checker compares bounds; this one requires the exact sum.",
  },
  model: 'counter',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    read: { weight: 50, readOnly: true },
    add: { weight: 50, value: ({ client, ordinal }) => 2 ** ((client * 5 + ordinal) % 20) },
  },
  operationsPerRotation: 20,
};
