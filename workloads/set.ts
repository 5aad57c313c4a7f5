import type { Workload } from '../src/core/index.ts';

export const set: Workload = {
  name: 'set',
  description: 'Every key is a linearizable set: an added element stays until it is removed.',
  about: {
    property:
      'There is one order of all adds, removes and reads of a key, consistent with real time, that explains every answer. A read returns all elements.',
    broken: 'An added element that is missing, or a removed one that is there again; two reads that saw two adds in different orders.',
    cannotSee: 'A lost element if no later read of the key follows. An add that is applied twice in a row.',
    from: 'Jepsen\'s set workload, here with removes and with reads at any time; the set of Lowe, "Testing for linearizability" (2017).',
  },
  model: 'set',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    read: { weight: 40, readOnly: true },
    add: { weight: 45, value: ({ unique }) => unique },
    // Removes one element of the list that this client saw last.
    remove: {
      weight: 15,
      value: ({ lastSeen, unique, draw }) => (Array.isArray(lastSeen) && lastSeen.length > 0 ? draw.item(lastSeen) : unique),
    },
  },
  operationsPerRotation: 30,
};
