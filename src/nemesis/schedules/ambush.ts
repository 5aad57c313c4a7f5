/**
 * Some faults do not wait for their time: they begin on the next message of some type, and often
 * target its sender. Each type is equally likely. So the rare messages of elections, snapshots and
 * transfers are met as often as heartbeats.
 */
import {
  drawItem,
  type FaultStep,
  fromSteps,
  isJsonObject,
  type Schedule,
  type Script,
  triggerRole,
  unroll,
  type When,
} from '../../core/index.ts';
import { aimedAt, stepStartMs, takesAnyOneNode, type Wrapping } from './steps.ts';
import { drawFromTable, hasFixedPace, type SwarmRequest } from './swarm-request.ts';

const ambushChoices = [true, false];
const ambushedChoices = [true, false];
const ambushSenderChoices = [true, false];
const ambushOccurrences = [1, 1, 1, 2, 5];

export const ambush: Schedule<Wrapping<SwarmRequest>> = {
  name: 'ambush',
  description:
    'Begins faults at a message of a random type, often on its sender. Up to half of the runs with ' +
    '`fault-subset` have this, from three nodes on, if the system names its message types and ' +
    'the suite leaves the pace open.',
  *run(request: Wrapping<SwarmRequest>): Script {
    if (!hasAmbushes(request)) return yield* request.script;
    const steps = unroll(request.script);
    yield* fromSteps(steps.map((step, i) => drawTrigger(step, steps[i - 1], request)));
  },
};

function hasAmbushes({ seed, nodes, kept, support }: SwarmRequest): boolean {
  if (hasFixedPace(kept) || nodes.length < 3) return false;
  if (!support.messages || support.messageTypes.length === 0) return false;
  return drawFromTable(seed, 'ambushes', ambushChoices);
}

/** Half of the steps wait for a message, from the start of the step before until their own time. */
function drawTrigger(step: FaultStep, before: FaultStep | undefined, request: SwarmRequest): FaultStep {
  const { seed, support } = request;
  if (before === undefined) return step;
  const withinMs = stepStartMs(step) - stepStartMs(before);
  if (withinMs < 1 || !drawItem(ambushedChoices, seed, 'ambush', step.id)) return step;
  // A fault of some messages begins with one of them, so that a rare one does not escape it.
  const ownTypes = 'match' in step && isJsonObject(step.match) ? step.match['type'] : undefined;
  const types = Array.isArray(ownTypes) ? ownTypes : support.messageTypes;
  const type = drawItem(types, seed, 'ambush', 'type', step.id);
  const occurrence = drawItem(ambushOccurrences, seed, 'ambush', 'occurrence', step.id);
  const when: When = {
    event: 'frame',
    match: { type },
    ...(occurrence === 1 ? {} : { occurrence }),
    after: before.id,
    withinMs,
  };
  const prefersSender = drawItem(ambushSenderChoices, seed, 'ambush', 'sender', step.id);
  if (!prefersSender || !takesAnyOneNode(step, support.faults)) return { ...step, when };
  return { ...aimedAt(step, triggerRole, support.faults), when };
}
