import type { DirectedPlan, FaultStep, Ms, NodeId } from '../../../src/core/index.ts';

/** All clients but the first. */
const others = Array.from({ length: 19 }, (_, i) => `c${i + 1}`);

/** What random faults seldom show in OVSDB. */
export const plans: Readonly<Record<string, DirectedPlan>> = {
  'repeated-transactions': {
    description:
      'The followers respond to the leader after its command timeout, twice the election timer. It retries transactions that they have already stored.',
    nodeCount: 3,
    workload: { name: 'kv' },
    // A client that gave up would not notice the second time.
    load: { concurrency: 4, ratePerSecond: 100, operationTimeoutMs: 15_000, attemptTimeoutMs: 15_000 },
    phases: { safetyMs: 16_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [2000, 7000, 12_000].map((atMs, i) => ({
      id: `f${i + 1}`,
      kind: 'hold',
      from: 'followers',
      to: 'leader',
      when: { atMs },
      forMs: 3000,
    })),
  },
  'leader-reads': {
    description: 'The leader is partitioned, together with one client. Until it notices, it answers reads from its own copy.',
    nodeCount: 3,
    config: { leaderReads: true },
    // A write would wait for the others, and let all reads wait behind it.
    workload: { name: 'register', keyCount: 1, mix: { read: 98, write: 2 } },
    load: { concurrency: 20, ratePerSecond: 200, attemptTimeoutMs: 300 },
    phases: { safetyMs: 20_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [2000, 8000, 14_000].flatMap((atMs, i) => [
      { id: `f${2 * i + 1}`, kind: 'drop', from: others, to: 'leader', when: { atMs }, forMs: 4000 },
      { id: `f${2 * i + 2}`, kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs }, forMs: 4000 },
    ]),
  },
  'hole-in-log': {
    description: 'The disk of a follower is full for two seconds. The follower goes on, and is restarted later.',
    nodeCount: 3,
    workload: { name: 'kv' },
    load: { concurrency: 3 },
    phases: { safetyMs: 7000 },
    limits: { minOkDuringFaults: 0 },
    faults: [
      { id: 'f1', kind: 'full-disk', target: 'follower', when: { atMs: 1000 }, forMs: 2000 },
      { id: 'f2', kind: 'restart', target: '@f1', when: { atMs: 5000 } },
    ],
  },
  'early-acknowledgement': earlyAcknowledgement(0, []),
  // With pre-vote (4.0.0), n1 returns in its old term, and acknowledges nothing until it has synced the new one. So it hears only the
  // follower at first, learns the term there, and syncs it while its disk is still fast.
  'early-acknowledgement-pre-vote': earlyAcknowledgement(900, [
    { id: 'f8', kind: 'drop', from: 'leader', to: ['n1'], when: { atMs: 4800 }, forMs: 1000 },
  ]),
};

/** `delayMs` postpones everything that follows the return of n1, to make room for the steps in `meanwhile`. */
function earlyAcknowledgement(delayMs: Ms, meanwhile: readonly FaultStep[]): DirectedPlan {
  return {
    description:
      'A node that led alone for a moment replaces two entries of its log by those of the next leader, and acknowledges them before they are on its disk. Then it loses power.',
    nodeCount: 3,
    workload: { name: 'kv', keyCount: 40, mix: { put: 100 } },
    // Few operations, because only the first one after the cut is acknowledged too early.
    load: { concurrency: 8, ratePerSecond: 10, operationTimeoutMs: 10_000, attemptTimeoutMs: 10_000 },
    phases: { safetyMs: 12_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [
      // The first leader is partitioned, and gets an operation and another timer: two entries that nobody else has.
      { id: 'f1', kind: 'partition', shape: 'isolate', target: ['n1'], when: { atMs: 2000 }, forMs: 2900 },
      changeTimer('f2', 'n1', 2500),
      // The others elect a leader, which must write nothing until it depends on n1 alone.
      { id: 'f3', kind: 'drop', from: 'clients', to: 'nodes', when: { atMs: 2550 }, forMs: 2100 + delayMs },
      ...meanwhile,
      { id: 'f4', kind: 'slow-disk', target: ['n1'], latencyMs: 8000, when: { atMs: 4500 + delayMs }, forMs: 5000 },
      { id: 'f5', kind: 'drop', from: ['n2'], to: ['n3'], when: { atMs: 4550 + delayMs }, forMs: 1250 },
      // n1 is back, and has acknowledged an operation. It loses it, and elects a leader with the node that never had it.
      { id: 'f6', kind: 'power-cut', target: ['n1'], when: { atMs: 5700 + delayMs }, forMs: 300 },
      { id: 'f7', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 5710 + delayMs }, forMs: 5000 },
    ],
  };
}

function changeTimer(id: string, node: NodeId, atMs: Ms): FaultStep {
  return { id, kind: 'election-timer', target: [node], when: { atMs } } as unknown as FaultStep;
}
