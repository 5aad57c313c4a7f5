import { type ClockRules, correctClockRules, type PlantedBug, withBug } from '../../src/runtime/index.ts';

const lamport = 'An event has a later Lamport time than everything that happened before it.';
const vector = 'The vector clocks of two events show whether one of them happened before the other.';

export const plantedBugs: readonly PlantedBug<ClockRules>[] = [
  {
    name: 'receipt-ignored',
    description: 'A process counts only its own events, and does not set its Lamport clock to that of a message.',
    breaks: lamport,
    needs: 'Nodes that are not equally busy',
    source: 'teaching code whose clock is never set when a message arrives',
    foundBy: ['happens-before/lamport-order'],
    replaces: { later: (own) => own },
  },
  {
    name: 'message-replaces-vector',
    description: 'A process takes over the vector of a message instead of the larger entries of both.',
    breaks: vector,
    needs: 'A message whose sender knows less than its receiver',
    source: 'DistributedClocks/GoVector#60 (concurrent vectors are compared and merged wrongly)',
    foundBy: ['happens-before/vector-order'],
    replaces: { merged: (_, received) => received },
  },
  {
    name: 'entry-used-again',
    description: 'A restarted node counts from 1 again, in the entry that it had before.',
    breaks: vector,
    needs: 'A node that restarts',
    source: 'super-productivity/super-productivity#8755 (a vector that has lost entries hides conflicts)',
    foundBy: ['happens-before/vector-order'],
    replaces: { entryOf: (node) => node },
  },
  {
    name: 'send-not-counted',
    description: 'A node does not advance its clocks when it sends, so a message carries the times of the event before it.',
    breaks: lamport,
    needs: 'Nothing: two messages are enough',
    source: 'teaching code whose messages carry the time of the last local event',
    foundBy: ['happens-before/lamport-order', 'happens-before/vector-order'],
    replaces: { counts: (event) => event !== 'send' },
  },
];

/** The rules for the clocks of a node, with this bug planted if one is given. */
export function clockRulesOf(bug?: string): ClockRules {
  return withBug(correctClockRules, plantedBugs, bug);
}
