/**
 * Messages of some types come late for most of the phase: so answers reach a node that has become a
 * leader, lost an election or restarted since it asked.
 */
import { drawOrder, type FaultStep, fromSteps, type Ms, type Schedule, type Script } from '../../core/index.ts';
import { drawFromTable, isPossible, longEndShare, type SwarmRequest } from './swarm-request.ts';
import { typeLateness } from './vary-fault.ts';

interface LateMessagesRequest extends SwarmRequest {
  /** When the other faults begin. */
  readonly atMs: Ms;
}

const lateTypesChoices = [true, false];
const lateTypesShares = [0.1, 0.3];
const lateTypesCounts = [1, 2, 4, 8];
/**
 * If only one node's messages are late, all of them are: a rare message, like the one that hands
 * over leadership, is late too.
 */
const lateSenderChoices = [true, false];

export const lateMessages: Schedule<LateMessagesRequest> = {
  name: 'late-messages',
  description:
    'Delays messages of a few types by up to four failovers, beside the other faults. Except with `pct`, up to half of ' +
    'the swarm runs have this if the system names its message types, unless the suite fixes the ' +
    'faults or their pace.',
  *run(request: LateMessagesRequest): Script {
    const { seed, nodes, kept, timing, atMs, timeLimitMs, calmNetwork, support } = request;
    const endMs = timeLimitMs * longEndShare;
    if (kept.every || calmNetwork || nodes.length < 2 || atMs >= endMs) return;
    if (!isPossible('reorder', request) || support.messageTypes.length === 0) return;
    if (!drawFromTable(seed, 'late types', lateTypesChoices)) return;
    const count = drawFromTable(seed, 'late type count', lateTypesCounts);
    const types = drawOrder(support.messageTypes, seed, 'late types').slice(0, count);
    const isOneSender = types.length < 3 && drawFromTable(seed, 'late sender', lateSenderChoices);
    const late: FaultStep = {
      id: 'late',
      kind: 'reorder',
      from: isOneSender ? 'one' : 'nodes',
      to: 'nodes',
      match: { type: types },
      probability: isOneSender ? 1 : drawFromTable(seed, 'late share', lateTypesShares),
      withinMs: Math.round(timing.failoverMs[1] * drawFromTable(seed, 'late within', typeLateness)),
      when: { atMs },
      forMs: Math.ceil(endMs) - atMs,
    };
    yield* fromSteps([late]);
  },
};
