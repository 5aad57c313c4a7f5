/** Fits a random fault of a swarm plan to the system's speed and to its types of messages. */
import { drawItem, drawOrder, type FaultSpec, type FaultStep, faultKindOf, type Target, type Timing } from '../../core/index.ts';
import type { SwarmRequest } from './swarm-request.ts';

export function varyFault(step: FaultStep, request: SwarmRequest): FaultStep {
  return narrowed(fitToTiming(step, request.timing), request);
}

/**
 * The stated durations of random faults suit a system with this shortest failover, and are scaled
 * for others.
 */
const baseFailoverMs = 500;

function fitToTiming<T extends FaultSpec>(spec: T, { failoverMs }: Timing): T {
  const { fields = {} } = faultKindOf(spec.kind) ?? {};
  const scaled = Object.entries(spec).map(([name, value]) =>
    Object.hasOwn(fields, name) && fields[name]?.holds === 'duration'
      ? [name, Math.max(1, Math.round((value * failoverMs[0]) / baseFailoverMs))]
      : [name, value],
  );
  return Object.fromEntries(scaled);
}

/** Half of the faults of messages affect only some types, but much harder. */
const typeChoices = [true, false];
const typeCounts = [1, 1, 2, 3];
const typeShares = [0.2, 0.5, 0.8];
/**
 * How late messages of one type come, as a multiple of the longest failover: votes and answers of
 * the last leader reach the next one.
 */
export const typeLateness: readonly number[] = [0.5, 1, 2, 4];

/** Half of the faults of messages affect only what one node sends, or what it gets. */
const oneSideChoices = [true, false];
/**
 * How late everything on this side comes, as a multiple of the longest failover; 0: as drawn for
 * all nodes. The node keeps its role, but the others may have chosen another leader before their
 * last answers arrive.
 */
const sideLateness = [0, 0.4, 0.8, 1.2];

/**
 * May restrict a fault of messages to some types, or to one side of one node. It then disturbs the
 * system less, and can be stronger.
 */
function narrowed(step: FaultStep, request: SwarmRequest): FaultStep {
  const { seed, support, timing } = request;
  if (!('from' in step) || step.from === 'clients' || step.to === 'clients') return step;
  const ofTypes = withFewTypes(step, request);
  if (step.from !== 'nodes' || faultKindOf(step.kind)?.isInstant) return ofTypes;
  if (!drawItem(oneSideChoices, seed, 'one side', step.id)) return ofTypes;
  const node: Target = drawItem([support.leader ? 'leader' : 'one', 'one'] as const, seed, 'side of', step.id);
  const lateMs = Math.round(timing.failoverMs[1] * drawItem(sideLateness, seed, 'side late', step.id));
  const late = ofTypes === step && 'latencyMs' in step && lateMs > 0 ? { latencyMs: lateMs } : {};
  return { ...ofTypes, ...late, [drawItem(['from', 'to'] as const, seed, 'side', step.id)]: node };
}

function withFewTypes<T extends FaultStep>(step: T, { seed, timing, support }: SwarmRequest): T {
  const types = support.messageTypes;
  const hasType = faultKindOf(step.kind)?.fields['match'] !== undefined;
  if (types.length === 0 || !hasType || !drawItem(typeChoices, seed, 'one type', step.id)) return step;
  const lateMs = Math.round(timing.failoverMs[1] * drawItem(typeLateness, seed, 'type late', step.id));
  const count = drawItem(typeCounts, seed, 'type count', step.id);
  return {
    ...step,
    match: { type: drawOrder(types, seed, 'types', step.id).slice(0, count) },
    ...('probability' in step ? { probability: drawItem(typeShares, seed, 'type share', step.id) } : {}),
    ...('withinMs' in step ? { withinMs: lateMs } : {}),
    ...('latencyMs' in step ? { latencyMs: lateMs } : {}),
  } as T;
}
