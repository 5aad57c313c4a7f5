/** A server keeps each silent connection, and would run out of them if this fault came as often as the others. */
import { checkRecovery, type Ms, sleep } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import type { ServiceLink } from '../run-view.ts';
import { slowDown } from '../scenarios/reset-storm.ts';
import type { LiveScenario } from '../scenarios/scenario.ts';

/** With latency, a pool opens more connections, and the fault meets calls in their middle. */
const WARM_UP_MS: Ms = 1000;
/** The load goes on for this long, so that each connection of a pool is tried. */
const LOAD_MS: Ms = 5000;

export const silentConnections: LiveScenario<ServiceLink> = {
  name: 'silent-connections',
  description:
    'With the fault `blackhole`, the open connections of each link between services go silent once in a run, and the recovery is checked after each.',

  *run(link, view) {
    yield* slowDown(link, view);
    yield* sleep(WARM_UP_MS);
    yield* underLoad({ kind: 'blackhole', from: link.from.name, to: link.to.name }, LOAD_MS);
    yield* checkRecovery();
  },
};
