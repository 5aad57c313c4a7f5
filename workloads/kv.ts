import type { About, Json, Workload } from '../src/core/index.ts';

const about: About = {
  property:
    'Every key of the store is linearizable under get, put, append, cas and delete: there is one order of all operations on it, consistent with real time, that explains every answer.',
  broken:
    'A read that misses an acknowledged write (a stale read or a lost write), a value that returns after it was replaced, a cas that succeeded although the value was different, or an appended token that occurs twice because a retry was applied again. Every written value and every token names its client and operation, half of the operations are reads, and a token starts with a blank, so a single value shows each of these.',
  cannotSee:
    'Anomalies between keys (each key is checked alone); a lost write that no later read or cas of the key observes; the loss of a write whose outcome is unknown.',
  from: 'Herlihy and Wing, "Linearizability" (1990); Jepsen\'s register and list-append workloads; the key-value model of MIT 6.824, on which Porcupine\'s histories are based.',
};

export const kv: Workload = {
  name: 'kv',
  description: 'Every key of a key-value store is linearizable under get, put, append, cas and delete.',
  about,
  model: 'kv',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    get: { weight: 50, readOnly: true },
    put: { weight: 18, value: ({ unique }) => unique, leaves: (value) => value },
    // The answer to an append does not contain the whole value, so the value after it is unknown.
    append: { weight: 17, value: ({ unique }) => ` ${unique}` },
    // A client that has not seen the key yet tries to be the first to write it.
    cas: { weight: 13, value: ({ lastSeen = null, unique }) => [lastSeen, unique], leaves: newValue },
    delete: { weight: 2, leaves: () => null },
  },
};

/** The new value of a compare-and-swap, whose argument is `[expected, new]`. */
export function newValue(value: Json): Json {
  return Array.isArray(value) ? value[1] : null;
}
