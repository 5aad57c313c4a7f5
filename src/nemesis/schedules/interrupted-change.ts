/** An operator asks for something, or undoes it, and a node is lost before that is done. */
import type { Schedule, Script } from '../../core/index.ts';
import { interrupt, interruptReturn, type Sequence, type SequenceRequest } from './sequence.ts';

/** A procedure of a few round trips is over after about this many messages to each node. */
const CHANGE_MESSAGES_MAX = 8;

export const interruptedChange: Schedule<Sequence> = {
  name: 'interrupted-change',
  description:
    'Starts an operator action, such as a membership change, and takes a node away a few ' +
    'messages later. Runs with `fault-sequences` can have this if the system defines such actions.',
  *run(sequence: Sequence): Script {
    const { atMs, nodes, timing, support } = sequence.request;
    const name = drawChange(sequence);
    const isInstant = support.faults[name]?.isInstant === true;
    const isUndone = !isInstant && sequence.draw('undone', [true, false]);
    const factors = isUndone ? [0.5, 1] : [1, 2];
    const forMs = isInstant ? timing.roundMs : sequence.failovers('change', factors);
    const change = yield* sequence.add(sequence.randomFault(name), { atMs }, forMs);
    if (isUndone) return yield* interruptReturn(sequence, change);
    const count = sequence.integer('messages', 1, CHANGE_MESSAGES_MAX * (nodes.length - 1));
    const when = sequence.onMessage(change, { from: `!@${change.id}` }, count);
    yield* interrupt(sequence, change, when);
  },
};

/** Changes that take a node out of service have more steps, and are drawn more often. */
function drawChange(sequence: Sequence): string {
  const { faults } = sequence.request.support;
  const names = ownFaultsOf(sequence.request);
  const weighted = names.flatMap((name) => (faults[name]?.isolates ? [name, name, name] : [name]));
  return sequence.draw('change', weighted);
}

/**
 * The system's own faults, like a change of members. Each is a request, and starts something when
 * it begins, and again when it ends.
 */
export function ownFaultsOf({ randomFaults, support }: SequenceRequest): string[] {
  return randomFaults.filter((name) => Object.hasOwn(support.faults, name));
}
