/**
 * Workloads for systems that promise less than linearizability. Reads may be stale during the run; what counts is the state of every node
 * after the faults have ended and the nodes have had time to recover.
 */
import type { Ms, Workload } from '../src/core/index.ts';

/** As in Maelstrom. */
export const SETTLE_MS: Ms = 10_000;

export const setFull: Workload = {
  name: 'set-full',
  description: 'Every key is a grow-only set: an added element ends up on every node.',
  about: {
    property: 'Clients add unique strings and read all elements. The final read of every node has every acknowledged element, once.',
    broken: 'An element that is lost, missing on one node, duplicated or never added.',
    cannotSee: 'Stale reads are measured, and are no violation. Use `set` for a system that promises linearizability.',
    from: "Jepsen's set-full checker.",
  },
  checkers: ['set-full', 'statistics', 'performance'],
  operations: {
    read: { weight: 50, readOnly: true },
    add: { weight: 50, value: ({ unique }) => unique },
  },
  keyCount: 2,
  operationsPerRotation: 100,
  settleMs: SETTLE_MS,
};

export const broadcast: Workload = {
  name: 'broadcast',
  description: 'A message that one node has acknowledged reaches all nodes.',
  about: {
    property:
      'Clients broadcast unique integers, and read the messages that their node has received. In the end every node has all of them.',
    broken: 'A message that is lost, missing on one node, duplicated or never sent.',
    cannotSee: 'The order of delivery.',
    from: "Maelstrom's broadcast workload.",
  },
  checkers: ['broadcast', 'statistics', 'performance'],
  operations: {
    read: { weight: 50, readOnly: true },
    broadcast: { weight: 50, value: ({ serial }) => serial },
  },
  key: () => 'messages',
  // As in Maelstrom, messages count up from 0, which nodes may use to store them compactly.
  forRun() {
    let sent = 0;
    return { operations: { ...broadcast.operations, broadcast: { weight: 50, value: () => sent++ } } };
  },
  settleMs: SETTLE_MS,
};

export const gCounter: Workload = counterWorkload('g-counter', 'A counter that only grows ends with the sum of its adds on every node.', 0);
export const pnCounter: Workload = counterWorkload(
  'pn-counter',
  'A counter that grows and shrinks ends with the sum of its adds on every node.',
  -5,
);

function counterWorkload(name: string, description: string, lowestDelta: number): Workload {
  return {
    name,
    description,
    about: {
      property: `Clients add ${lowestDelta} to 4 to one counter, and read it. Every final read is the sum of the acknowledged adds and some of those with an unknown outcome.`,
      broken: 'An add that is lost, counted twice, or missing on one node.',
      cannotSee: 'Errors that adds with an unknown outcome explain. Use `counter` for a system that promises linearizability.',
      from: `Maelstrom's ${name} workload.`,
    },
    checkers: [name, 'statistics', 'performance'],
    operations: {
      read: { weight: 50, readOnly: true },
      add: { weight: 50, value: ({ draw }) => draw.integer(lowestDelta, 4) },
    },
    key: () => 'counter',
    settleMs: SETTLE_MS,
  };
}

export const uniqueIds: Workload = {
  name: 'unique-ids',
  description: 'No id is generated twice.',
  about: {
    property:
      'Every `generate` answers with an id, which is any JSON value but null. No two are equal. In the end each node generates one more.',
    broken: 'The same id from two nodes, or from one node before and after a restart.',
    cannotSee: 'Whether ids increase.',
    from: "Jepsen's and Maelstrom's unique-ids workloads.",
  },
  checkers: ['unique-ids', 'statistics', 'performance'],
  operations: { generate: { weight: 100, answers: true, keyless: true, observed: (_, id) => [id] } },
  key: () => 'ids',
  final: ['generate'],
};

export const totalQueue: Workload = {
  name: 'total-queue',
  description: 'Every key is a queue without a promised order: each element comes out exactly once.',
  about: {
    property:
      'Clients enqueue unique integers. A `dequeue` answers with an element, or with null if there is none. In the end each node is asked until it answers null.',
    broken: 'An element that is lost, dequeued twice, or never enqueued.',
    cannotSee: 'The order of elements. Use `queue` for a system that promises linearizability.',
    from: "Jepsen's total-queue checker.",
  },
  checkers: ['total-queue', 'statistics', 'performance'],
  operations: {
    enqueue: { weight: 50, value: ({ serial }) => serial },
    dequeue: {
      weight: 50,
      answers: true,
      observed: (_, element) => (element === null ? [] : [element]),
      again: (_, element) => (element === null ? undefined : null),
    },
  },
  final: ['dequeue'],
  keyCount: 2,
  operationsPerRotation: 100,
  settleMs: SETTLE_MS,
};
