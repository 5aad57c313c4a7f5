/**
 * Elle's workloads: transactions of a few reads and writes, on any of the keys in use. A transaction is a list of steps in Jepsen's notation,
 * and its answer is the same list with the values that were read. No value is written twice to a key, so each read names its writers.
 */
import type { Json, OperationContext, OperationKind, Workload } from '../src/core/index.ts';
import { renameInSteps } from './rename-keys.ts';

type Step = readonly [f: 'r' | 'append' | 'w', key: string, value: Json];

const STEPS_MAX = 4;
const CHANGES_PER_KEY = 4;
const KEYS_PER_FINAL_READ = 8;
/** A read before a write shows lost updates. Blind writes test the store's detection of write conflicts by itself. */
const READ_BEFORE_WRITE_SHARE = 0.75;

export const listAppend: Workload = {
  name: 'list-append',
  description: 'Transactions that read lists and append to them are isolated as the system promises.',
  about: {
    property:
      'The transactions show no anomaly that the promised consistency level forbids. Those of the load have one to four steps, `["r", key, null]` or `["append", key, value]`. A list shows the order of all its appends, so nearly every dependency between transactions is known.',
    broken:
      'A cycle of dependencies, such as write skew or read skew; a lost update; a read of an aborted or unfinished transaction; an acknowledged append that is lost, or one that is applied twice.',
    cannotSee: 'Anomalies of predicates (phantoms) and of deletes, since each step names one key and lists only grow.',
    from: 'Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (2020); Jepsen\'s list-append workload.',
  },
  checkers: ['list-append', 'statistics', 'performance'],
  operations: { txn: transactionOperationKind(({ draw }, key, value) => [draw.unit() < 0.5 ? ['r', key, null] : ['append', key, value]]) },
  changesPerKey: CHANGES_PER_KEY,
  finalReads,
};

export const rwRegister: Workload = {
  name: 'rw-register',
  description: 'Transactions that read and overwrite registers are isolated as the system promises.',
  about: {
    property:
      'The transactions show no anomaly that the promised consistency level forbids. Their steps are `["r", key, null]` and `["w", key, value]`. Most writes follow a read of their key.',
    broken: 'A cycle of dependencies, such as write skew or read skew; a lost update; a read of an aborted or unfinished transaction.',
    cannotSee:
      'A write hides the writes before it, so a history passes if any order of its writes has the level, even if the system used another. `list-append` shows the real order, so prefer it if the system can append.',
    from: 'Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (2020); Jepsen\'s rw-register workload.',
  },
  checkers: ['rw-register', 'statistics', 'performance'],
  operations: { txn: transactionOperationKind(accessRegister) },
  changesPerKey: CHANGES_PER_KEY,
  finalReads,
};

function accessRegister({ draw }: OperationContext, key: string, value: string): Step[] {
  const read: Step = ['r', key, null];
  if (draw.unit() < 0.5) return [read];
  const write: Step = ['w', key, value];
  return draw.unit() < READ_BEFORE_WRITE_SHARE ? [read, write] : [write];
}

/** `access` draws the steps for one key; `value` is the one that they may write. */
function transactionOperationKind(access: (context: OperationContext, key: string, value: string) => readonly Step[]): OperationKind {
  return {
    weight: 1,
    keyless: true,
    answers: true,
    value(context) {
      const { draw, unique, drawKey } = context;
      const steps: Step[] = [];
      for (let left = draw.integer(1, STEPS_MAX); left > 0; left -= 1) {
        const key = drawKey();
        const written = steps.filter(([f, other]) => f !== 'r' && other === key).length;
        steps.push(...access(context, key, written === 0 ? unique : `${unique}.${written}`));
      }
      return steps;
    },
    keys: (value) => transactionSteps(value).map(([, key]) => key),
    renameKeys: renameInSteps,
    onlyReads: (value) => transactionSteps(value).every(([f]) => f === 'r'),
  };
}

function transactionSteps(value: Json): readonly Step[] {
  return Array.isArray(value) ? (value as readonly Step[]) : [];
}

function finalReads(keys: readonly string[]): { f: string; value: Step[] }[] {
  return Array.from({ length: Math.ceil(keys.length / KEYS_PER_FINAL_READ) }, (_, i) => ({
    f: 'txn',
    value: keys.slice(i * KEYS_PER_FINAL_READ, (i + 1) * KEYS_PER_FINAL_READ).map((key) => ['r', key, null]),
  }));
}
