import { drawInteger } from '../random.ts';
import { affectsService, type FaultDescription, hard, type LinkFault } from './description.ts';
import { links, match, messages } from './messages.ts';

/**
 * A slow link: small messages pass at once, large ones or many of them delay each other. The cluster must continue to serve, or serve again
 * once the fault ends. A typical violation is a node that never catches up, because its leader resends all missing data with each
 * heartbeat. The fault loses no message, and tests nothing if a system sends little data. After the token bucket of Linux (`tc-tbf`).
 */
export const throttle: FaultDescription<LinkFault<'throttle'>> = {
  family: messages,
  does: 'limits the bytes per second of a link; messages that still wait at the end arrive at once',
  goals: [affectsService('throttled links', 'has a throttled link')],
  fields: { ...links, match, bytesPerSecond: { holds: 'count', about: 'Maximum bytes per second of each link' } },
  isolates: true,
  drawn: {
    throttle: hard('limits the links from one node to the others to few bytes per second', 2, (seed, id) => ({
      kind: 'throttle',
      from: 'one',
      to: 'nodes',
      bytesPerSecond: drawInteger(500, 20_000, seed, 'rate', id),
    })),
  },
  detail: ({ bytesPerSecond }) => ` ${bytesPerSecond} B/s`,
};
