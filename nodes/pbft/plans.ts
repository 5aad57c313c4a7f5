import type { DirectedPlan, FaultStep, Ms, When } from '../../src/core/index.ts';
import type { Lie } from './liar.ts';

/** The first batch after `f1` may have been prepared before it. */
const committedByPrimary: When = { event: 'committed', match: { node: 'n1' }, occurrence: 2, after: 'f1' };

/** Directed plans for what the protocol does not promise, and for the bugs that drawn plans rarely reach. */
export const plans: Readonly<Record<string, DirectedPlan>> = {
  equivocation: {
    description: 'One of four replicas is Byzantine: the primary proposes different batches to the others. They must not be misled.',
    nodeCount: 4,
    phases: { safetyMs: 8000 },
    faults: [lie('f1', 'equivocation', 'n1', 1000)],
  },
  'short-patience': {
    description: 'The timeout is shorter than an agreement, so it must grow until a view lasts long enough.',
    nodeCount: 4,
    config: { requestTimeoutMs: 10, progressMs: 25 },
    phases: { safetyMs: 3000 },
    faults: [],
  },
  'repeats-not-durable': {
    description:
      'The syncs of the backups take longer than a retransmission. All replicas lose power when the primary has committed a batch, and the backups go on without it.',
    nodeCount: 4,
    config: { requestTimeoutMs: 2000, progressMs: 25 },
    phases: { safetyMs: 8000 },
    limits: { minOkDuringFaults: 1 },
    faults: [
      { id: 'f1', kind: 'slow-disk', target: ['n2', 'n3', 'n4'], latencyMs: 300, when: { atMs: 500 }, forMs: 3000 },
      { id: 'f2', kind: 'power-cut', target: ['n2', 'n3', 'n4'], when: committedByPrimary, forMs: 100 },
      { id: 'f3', kind: 'power-cut', target: ['n1'], when: committedByPrimary, forMs: 4500 },
      // Otherwise the backups would prepare the same batch again, before they change the view.
      { id: 'f4', kind: 'drop', from: ['n2', 'n3'], to: ['n2', 'n3', 'n4'], when: committedByPrimary, forMs: 2500 },
    ],
  },
  collusion: {
    description:
      'Two of four replicas are Byzantine, which is one too many: the primary proposes different batches, and another replica votes for both. Then both answer clients without asking the others.',
    nodeCount: 4,
    phases: { safetyMs: 8000 },
    faults: [
      lie('f1', 'double-votes', 'n2', 900),
      lie('f2', 'equivocation', 'n1', 1000),
      lie('f3', 'false-answers', 'n1', 3500),
      lie('f4', 'false-answers', 'n2', 3500),
    ],
  },
};

function lie(id: string, kind: Lie, node: string, atMs: Ms): FaultStep {
  return { id, kind, target: [node], when: { atMs }, forMs: 2000 } as unknown as FaultStep;
}
