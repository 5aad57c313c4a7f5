/** Moves a cluster to another binary, beside the other faults of a plan. */
import { drawInteger, drawOrder, type FaultSpec, fromSteps, type Ms, type NodeId, type Schedule, type Script } from '../../core/index.ts';

export interface UpgradeRequest {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Length of the phase. */
  readonly timeLimitMs: Ms;
  readonly binary: string;
}

/**
 * Seeds take turns: one node after the other; all at once; or some nodes first, so that the cluster
 * is mixed for about half of the load. Both versions get load alone, too.
 */
export const upgrade: Schedule<UpgradeRequest> = {
  name: 'upgrade',
  description:
    'Restarts the nodes on another binary under load: one by one, all at once, or in two stages ' +
    'with mixed versions in between. A run has this with `--upgrade-to`.',
  *run(request: UpgradeRequest): Script {
    const { seed, nodes } = request;
    if (seed % 3 !== 0 || nodes.length === 1) {
      const allAtOnce = seed % 3 === 2;
      yield* restart(request, { id: 'upgrade', target: nodes, percent: [25, 50], allAtOnce });
      return;
    }
    const order = drawOrder(nodes, seed, 'upgrade');
    const count = drawInteger(1, nodes.length - 1, seed, 'upgraded first');
    yield* restart(request, { id: 'upgrade', target: order.slice(0, count), percent: [15, 25] });
    yield* restart(request, { id: 'upgrade-rest', target: order.slice(count), percent: [65, 75] });
  },
};

interface Stage {
  readonly id: string;
  readonly target: readonly NodeId[];
  /** The part of the phase in which the stage begins. */
  readonly percent: readonly [from: number, to: number];
  readonly allAtOnce?: boolean;
}

/**
 * A restart that changes the binary goes on until all its nodes have it, so this only says for how
 * long it is shown.
 */
const SHOWN_SHARE = 0.1;

function restart({ seed, timeLimitMs, binary }: UpgradeRequest, stage: Stage): Script {
  const { id, target, percent, allAtOnce } = stage;
  const spec: FaultSpec = { kind: 'restart', target, binary, ...(allAtOnce && { allAtOnce }) };
  const atMs = Math.round((timeLimitMs * drawInteger(...percent, seed, 'upgrade', id)) / 100);
  return fromSteps([{ id, ...spec, when: { atMs }, forMs: Math.ceil(timeLimitMs * SHOWN_SHARE) }]);
}
