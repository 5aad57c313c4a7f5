/**
 * Some faults take nodes away until the phase ends: so one leader after another is lost. In half of
 * these plans the nodes come back when the majority phase takes away others; in the rest they stay
 * away, and whatever waits for them waits forever.
 */
import {
  damagedBy,
  drawItem,
  drawOrder,
  type FaultStep,
  faultKindOf,
  fromSteps,
  minorityOf,
  type Schedule,
  type Script,
  type SystemFaults,
  stateUnder,
  unroll,
} from '../../core/index.ts';
import { drawStops } from './majority-nodes.ts';
import { aimedAt, isRoleOfOneNode, stepStartMs, type Wrapping } from './steps.ts';
import type { SwarmRequest } from './swarm-request.ts';

const lastingChoices = [true, false, false];
const staysAwayChoices = [true, false];

export const lastingFaults: Schedule<Wrapping<SwarmRequest>> = {
  name: 'lasting-faults',
  description:
    'Keeps up to a minority of the nodes down, partitioned or removed until the faults end. Up ' +
    'to a third of the runs with `fault-subset` have this, unless the suite fixes the pace.',
  *run({ script, seed, nodes, timeLimitMs, support }: Wrapping<SwarmRequest>): Script {
    if (!drawItem(lastingChoices, seed, 'lasting')) return yield* script;
    const steps = unroll(script);
    const damaged = damagedBy(steps);
    const spareCount = Math.max(0, minorityOf(nodes.length) - damaged.length);
    const candidates = steps.filter((step) => canLast(step, support.faults));
    const lasting = drawOrder(candidates, seed, 'lasting', 'order').slice(0, spareCount);
    const staysAway = drawItem(staysAwayChoices, seed, 'lasting', 'stays');
    const stops = staysAway ? drawStops(seed, nodes, damaged).slice(damaged.length) : [];
    const prolonged = steps.map((step) => {
      if (!lasting.includes(step)) return step;
      const stop = stops[lasting.indexOf(step)];
      const aimed = stop === undefined ? step : aimedAt(step, [stop.node], support.faults);
      return { ...aimed, forMs: timeLimitMs - stepStartMs(step) };
    });
    yield* fromSteps(prolonged);
  },
};

/** Whether the fault stops, isolates or excludes one node, so that the others go on without it. */
function canLast(step: FaultStep, own: SystemFaults): boolean {
  if (!('target' in step) || !isRoleOfOneNode(step.target)) return false;
  if (faultKindOf(step.kind)?.damagesDisk === true) return false;
  const isIsolated = step.kind === 'partition' && step.shape === 'isolate';
  return isIsolated || stateUnder(step.kind) === 'down' || own[step.kind]?.isolates === true;
}
