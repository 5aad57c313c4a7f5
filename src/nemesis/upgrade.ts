/** The steps that move a cluster to another binary, beside the other faults of a plan. */
import { drawInteger, drawOrder, type FaultStep, type Plan } from '../core/index.ts';

/** A restart that changes the binary goes on until all its nodes have it, so this only says for how long it is shown. */
const SHOWN_SHARE = 0.1;

/**
 * Seeds take turns: one node after the other; all at once; or some nodes first, so that the cluster is mixed for about half of the load.
 * Both versions get load alone, too.
 */
export function drawUpgrade({ seed, system: { nodes }, phases: { safetyMs } }: Plan, binary: string): FaultStep[] {
  const step = (id: string, target: readonly string[], fromPercent: number, toPercent: number, allAtOnce = false): FaultStep => ({
    ...{ id, kind: 'restart', target, binary, ...(allAtOnce && { allAtOnce }) },
    when: { atMs: Math.round((safetyMs * drawInteger(fromPercent, toPercent, seed, 'upgrade', id)) / 100) },
    forMs: Math.ceil(safetyMs * SHOWN_SHARE),
  });
  if (seed % 3 !== 0 || nodes.length === 1) return [step('upgrade', nodes, 25, 50, seed % 3 === 2)];
  const order = drawOrder(nodes, seed, 'upgrade');
  const count = drawInteger(1, nodes.length - 1, seed, 'upgraded first');
  return [step('upgrade', order.slice(0, count), 15, 25), step('upgrade-rest', order.slice(count), 65, 75)];
}
