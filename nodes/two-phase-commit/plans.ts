import type { DirectedPlan, FaultStep } from '../../src/core/index.ts';

type Schedule = Pick<DirectedPlan, 'description' | 'faults' | 'config'>;

const lostCoordinator: Schedule = {
  description: 'Twice the coordinator is killed when it has just committed a transaction. One participant does not get the decision.',
  faults: [...killedAfterCommit(['f1', 'f2'], 1000), ...killedAfterCommit(['f3', 'f4'], 5000)],
};

/** The outage is much longer than an election, and no message is dropped, so that participants wait only for the coordinator. */
const deadCoordinator: Schedule = {
  description: 'The coordinator is killed for four seconds when a participant has just voted.',
  faults: [
    {
      id: 'f1',
      kind: 'kill',
      target: 'coordinator',
      when: { event: 'frame', match: { type: 'vote' }, occurrence: 50, withinMs: 3000 },
      forMs: 4000,
    },
  ],
};

const schedules: Readonly<Record<string, Schedule>> = {
  'lost-coordinator': deadCoordinator,
  'replicated-coordinator': { ...deadCoordinator, config: { replicated: true } },
  'nothing-logged': lostCoordinator,
  'commit-before-log': lostCoordinator,
  'coordinator-forgets': lostCoordinator,
  'abort-after-yes': lostCoordinator,
  'locks-leaked': lostCoordinator,
  'timeout-commits': {
    description: 'Two participants are partitioned, one after the other.',
    faults: [
      { id: 'f1', kind: 'partition', shape: 'isolate', target: ['n2'], when: { atMs: 1000 }, forMs: 2000 },
      { id: 'f2', kind: 'partition', shape: 'isolate', target: ['n3'], when: { atMs: 5000 }, forMs: 2000 },
    ],
  },
  'reads-without-locks': {
    description: 'Decisions arrive late, so that many reads come while a transfer is being committed.',
    faults: [
      {
        id: 'f1',
        kind: 'reorder',
        from: 'nodes',
        to: 'nodes',
        withinMs: 80,
        match: { type: 'decision' },
        when: { atMs: 1000 },
        forMs: 5000,
      },
    ],
  },
};

/**
 * Directed plans. A correct node passes all of them. Most have the name of the bug that they find, and `--bug NAME` runs them. The others
 * compare how long participants wait for a dead coordinator, alone or replicated.
 */
export const plans: Readonly<Record<string, DirectedPlan>> = Object.fromEntries(
  Object.entries(schedules).map(([name, schedule]) => [
    name,
    {
      ...schedule,
      nodeCount: 3,
      load: { concurrency: 6, ratePerSecond: 100 },
      phases: { safetyMs: 8000 },
      // Hardly anything can succeed without the coordinator.
      limits: { minOkDuringFaults: 1 },
    },
  ]),
);

function killedAfterCommit([drop, kill]: readonly [drop: string, kill: string], atMs: number): FaultStep[] {
  const decision = { type: 'decision', commit: true };
  return [
    { id: drop, kind: 'drop', from: 'nodes', to: ['n3'], match: { type: 'decision' }, when: { atMs }, forMs: 1500 },
    { id: kill, kind: 'kill', target: 'coordinator', when: { event: 'frame', match: decision, after: drop, withinMs: 2000 }, forMs: 1500 },
  ];
}
