/**
 * Soft faults come independently of the others: so hard faults meet a cluster whose messages are
 * late or whose members are changing.
 */
import { draw32, drawnFaultsMax, type FaultStep, faultKindOf, fromSteps, type Schedule, type Script, unroll } from '../../core/index.ts';
import { randomSchedule } from './random-faults.ts';
import { inOrder, takesAnyOneNode, type Wrapping } from './steps.ts';
import { boundedDurationMs, drawFromTable, durationFactors, rankRandomFaults, type SwarmRequest } from './swarm-request.ts';
import { varyFault } from './vary-fault.ts';

const backgroundChoices = [true, false];
const backgroundCounts = [1, 1, 2, 3];
/**
 * Half of the backgrounds are a busy operator: the system's own faults, which change its members,
 * leader, snapshots or version.
 */
const operatorChoices = [true, false];
/**
 * One background in four also has short faults that take one node away, whatever happened to the
 * others.
 */
const oneMoreChoices = [true, false, false, false];

export const backgroundFaults: Schedule<Wrapping<SwarmRequest>> = {
  name: 'background-faults',
  description:
    'Runs a second schedule of mild faults or operator actions beside the first. Except with `pct`, half of the ' +
    'runs with `fault-subset` have this, from three nodes on, unless the suite fixes the faults ' +
    'or their pace.',
  *run(request: Wrapping<SwarmRequest>): Script {
    const { script, seed, nodes, kept, calmNetwork } = request;
    // A cluster that needs all its nodes would hardly ever serve.
    if (kept.every || calmNetwork || nodes.length < 3) return yield* script;
    if (!drawFromTable(seed, 'background', backgroundChoices)) return yield* script;
    const foreground = unroll(script);
    const background = drawBackground(foreground, request);
    yield* fromSteps(inOrder([...foreground, ...background].slice(0, drawnFaultsMax)));
  },
};

function drawBackground(foreground: readonly FaultStep[], request: SwarmRequest): FaultStep[] {
  const { nodes, timing, timeLimitMs, support } = request;
  // With the same seed, both schedules would choose the same victims at the same times.
  const seed = draw32(request.seed, 'swarm', 'background', 'seed');
  const reseeded: SwarmRequest = { ...request, seed };
  const takesOneMore = drawFromTable(seed, 'one more', oneMoreChoices);
  const hasOwnFaults = Object.keys(support.faults).length > 0;
  const isOperator = hasOwnFaults && drawFromTable(seed, 'operator', operatorChoices);
  const candidates = rankRandomFaults(reseeded).filter(({ randomFault, name }) => {
    if (isOperator) return Object.hasOwn(support.faults, name);
    const spec = randomFault.draw(seed, name, nodes, true);
    if (foreground.some(({ kind }) => kind === spec.kind)) return false;
    if (randomFault.weight === 'soft') return true;
    if (faultKindOf(spec.kind)?.damagesDisk) return false;
    return takesOneMore && takesAnyOneNode(spec, support.faults);
  });
  const count = drawFromTable(seed, 'count', backgroundCounts);
  const factor = takesOneMore ? 1 : drawFromTable(seed, 'duration', durationFactors);
  const durationMs = boundedDurationMs(timing.failoverMs[1] * factor, timeLimitMs);
  const script = randomSchedule.run({
    seed,
    nodes,
    randomFaults: candidates.slice(0, count).map(({ name }) => name),
    intervalMs: durationMs,
    durationMs,
    timeLimitMs,
    support,
  });
  return unroll(script).map((step) => varyFault(onSameByzantineNodes(step, request), reseeded));
}

/** Both schedules together must not have more Byzantine nodes than the system tolerates. */
function onSameByzantineNodes(step: FaultStep, { seed, nodes, support }: SwarmRequest): FaultStep {
  if (support.faults[step.kind]?.liarsMax === undefined) return step;
  const spec = support.randomFaults.get(step.kind)?.draw(seed, step.id, nodes, support.leader);
  return { ...step, ...spec } as FaultStep;
}
