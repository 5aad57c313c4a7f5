/** A server keeps each silent connection, and would run out of them if this fault came as often as the others. */
import type { FullScenario, LinkView } from '../../system/index.ts';
import { isAnyOf } from '../evidence.ts';
import { linksToReset, slowDown } from './reset-storm.ts';

/** With latency, a pool opens more connections, and the fault meets calls in their middle. */
const WARM_UP_MS = 1000;
/** The load goes on for this long, so that each connection of a pool is tried. */
const LOAD_MS = 5000;

export const silentConnections: FullScenario<LinkView> = {
  name: 'silent-connections',
  description:
    'With `blackhole` and no `interval`, the open connections of each link between services go silent once in a run, and the recovery is checked after each.',
  uses: ['blackhole'],
  usesAnyFault: true,

  places(view) {
    // A system may have a fault of its own with this name.
    const hasBlackholes = view.allows('blackhole') && view.describeKind('blackhole').isOfLinks;
    return hasBlackholes && view.plan.system.services !== undefined ? linksToReset(view) : [];
  },

  *run(link, context) {
    const { sleep, underLoad, checkRecovery } = context;
    yield* slowDown(link, context);
    yield* sleep(WARM_UP_MS);
    yield* underLoad({ kind: 'blackhole', from: link.from.name, to: link.to.name }, LOAD_MS);
    yield* checkRecovery();
  },

  goal({ from, to, place }, view) {
    const text = {
      what: `the open connections of ${place} go silent`,
      kind: 'blackhole',
      test: 'blackholes',
      place,
      lack: `no blackhole met an open connection of ${place}`,
      advice: 'Add an action that uses the link more often',
    };
    const proof = view.effectiveFaults('blackhole').find(({ targets }) => isAnyOf(targets, from) && isAnyOf(targets, to));
    return { ...text, evidence: proof?.label };
  },
};
