/**
 * The workloads of Maelstrom that Faultline does not have for every system. Keys and values are small integers, because nodes in typed
 * languages expect those. As in Maelstrom, only `g-set` has final reads.
 */
import type { Draw, Json, OperationKind, Plan, Workload } from '../../../src/core/index.ts';
import { echoChecker } from './checkers.ts';
import { workloadSettings } from './workload-settings.ts';

export const KEY_COUNT = 10;
/** Short histories of a key are quick to check, and easy to read. */
const OPERATIONS_PER_REGISTER = 80;

const everyRun = ['statistics', 'performance'];

/** The keys that all clients use at the moment. A key is replaced by a new one when it is used up. */
class KeyPool {
  readonly #usesMax: number;
  readonly #slots: { key: number; uses: number }[];
  #nextKey: number;

  constructor(count: number, usesMax: number) {
    this.#slots = Array.from({ length: count }, (_, key) => ({ key, uses: 0 }));
    this.#nextKey = count;
    this.#usesMax = usesMax;
  }

  /** Each key is drawn half as often as the one before, as in Elle: clients meet on the first keys, and the last keep old data. */
  draw(draw: Draw): number {
    return this.#slots[Math.floor(-Math.log2(1 - draw.unit())) % this.#slots.length]?.key ?? 0;
  }

  /** Returns how often the key has been used, including this time; 0 if it was replaced already. */
  use(key: number): number {
    const slot = this.#slots.find((each) => each.key === key);
    if (slot === undefined) return 0;
    const uses = ++slot.uses;
    if (uses === this.#usesMax) Object.assign(slot, { key: this.#nextKey++, uses: 0 });
    return uses;
  }
}

const echo: Workload = {
  name: 'echo',
  description: 'A Maelstrom node sends back what it gets.',
  about: {
    property: 'Every request is answered with its own payload.',
    broken: 'Another payload, an error, or no answer.',
    cannotSee: 'Anything about several nodes.',
    from: "Maelstrom's echo workload.",
  },
  checkers: [echoChecker, ...everyRun],
  operations: { echo: { weight: 1, keyless: true, answers: true, value: ({ draw }) => `Please echo ${draw.integer(0, 127)}` } },
  final: [],
};

const gSet: Workload = {
  name: 'g-set',
  description: 'Every integer that is added to the set of Maelstrom nodes is eventually in every read.',
  about: {
    property: 'An acknowledged element reaches every node, and stays there.',
    broken: 'An element that a final read lacks, or one that nobody added.',
    cannotSee: 'Stale reads are allowed; their age is reported as the stable latency.',
    from: "Maelstrom's g-set workload.",
  },
  checkers: ['set-full', ...everyRun],
  key: () => 'set',
  operations: setOperations(),
  forRun: () => ({ operations: setOperations() }),
  settleMs: 10_000,
};

function setOperations(): Workload['operations'] {
  let added = 0;
  return { add: { weight: 50, value: () => added++ }, read: { weight: 50, readOnly: true } };
}

const linKv: Workload = {
  name: 'lin-kv',
  description: 'Every key of Maelstrom nodes is a linearizable register under read, write and compare-and-swap.',
  about: {
    property:
      'There is one order of the operations on a key, consistent with real time, that explains every answer. Error 20 says that the key was absent, and error 22 that it had another value.',
    broken: 'A stale read, a lost write, or two compare-and-swaps that succeeded with the same expected value.',
    cannotSee: 'Anomalies between keys, and a lost write that is not read before the next one.',
    from: "Maelstrom's lin-kv workload.",
  },
  model: 'cas-register',
  checkers: ['linearizability', ...everyRun],
  keyCount: KEY_COUNT,
  ...registers(1),
  forRun: ({ workload }) => registers(workload.keyCount),
  final: [],
};

/** No value is written twice, so a read names its writer. */
function registers(keyCount: number): Pick<Workload, 'operations' | 'key' | 'remember'> {
  const keys = new KeyPool(keyCount, OPERATIONS_PER_REGISTER);
  let written = 0;
  // A client's own knowledge is often outdated, so it also tries one of the newest values.
  const expected = (lastSeen: Json | undefined, draw: Draw): Json =>
    Number.isSafeInteger(lastSeen) && draw.unit() < 0.5 ? Number(lastSeen) : Math.max(0, written - draw.integer(0, 2));
  return {
    key: ({ draw }) => String(keys.draw(draw)),
    // Failed operations do not use a key up, so what was written before an outage is still read after it.
    remember(_memory, { key }, { type }) {
      if (type !== 'fail') keys.use(Number(key));
      return null;
    },
    operations: {
      read: { weight: 50, readOnly: true },
      write: { weight: 25, value: () => ++written, leaves: (value) => value },
      cas: {
        weight: 25,
        value: ({ lastSeen, draw }) => [expected(lastSeen, draw), ++written],
        leaves: (value) => (Array.isArray(value) ? value[1] : null),
      },
    },
  };
}

const txnListAppend: Workload = {
  name: 'txn-list-append',
  description: 'Transactions of Maelstrom nodes that read lists and append to them are isolated as promised.',
  about: {
    property: 'The isolation that `list-append` checks, with integers as keys and elements.',
    broken: 'A cycle of dependencies, a lost update, or a read of an aborted or unfinished transaction.',
    cannotSee: 'A lost append that nobody reads, since there are no final reads.',
    from: "Maelstrom's txn-list-append workload.",
  },
  checkers: ['list-append', ...everyRun],
  ...transactions('append'),
};

const txnRwRegister: Workload = {
  name: 'txn-rw-register',
  description: 'Transactions of Maelstrom nodes that read and overwrite registers are isolated as promised.',
  about: {
    property: 'The isolation that `rw-register` checks, with integers as keys and values.',
    broken: 'A cycle of dependencies, a lost update, or a read of an aborted or unfinished transaction.',
    cannotSee: 'Anomalies that depend on the order of writes that overwrote without reading, such as dirty writes.',
    from: "Maelstrom's txn-rw-register workload.",
  },
  checkers: ['rw-register', ...everyRun],
  ...transactions('w'),
};

function transactions(write: 'append' | 'w'): Pick<Workload, 'operations' | 'forRun' | 'keyCount' | 'final'> {
  const txn: OperationKind = {
    weight: 1,
    keyless: true,
    answers: true,
    onlyReads: (steps) => Array.isArray(steps) && steps.every(([f]) => f === 'r'),
  };
  const forRun = ({ system, workload: { keyCount } }: Plan) => {
    const { maxTxnLength, maxWritesPerKey } = workloadSettings(system.config);
    const keys = new KeyPool(keyCount, maxWritesPerKey);
    const drawStep = (draw: Draw): Json => {
      const key = keys.draw(draw);
      return draw.unit() < 0.5 ? ['r', key, null] : [write, key, keys.use(key)];
    };
    const value: OperationKind['value'] = ({ draw }) => Array.from({ length: draw.integer(1, maxTxnLength) }, () => drawStep(draw));
    return { operations: { txn: { ...txn, value } } };
  };
  return { keyCount: KEY_COUNT, operations: { txn }, forRun, final: [] };
}

export const workloads: readonly Workload[] = [linKv, echo, gSet, txnListAppend, txnRwRegister];
