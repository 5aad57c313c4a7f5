/** A server keeps each silent connection, and would run out of them if this fault came as often as the others. */
import { checkRecovery, goal, type Ms, sleep } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { effectiveFaults, isAnyOf, type RunView, type ServiceLink } from '../run-view.ts';
import { type AllowedFault, allowedFaults } from '../scenarios/allowed-faults.ts';
import { idOfLink } from '../scenarios/broken-link.ts';
import { linksToReset, slowDown } from '../scenarios/reset-storm.ts';
import { type GoalPlace, type GoalScenario, nameFault } from '../scenarios/scenario.ts';

/** With latency, a pool opens more connections, and the fault meets calls in their middle. */
const WARM_UP_MS: Ms = 1000;
/** The load goes on for this long, so that each connection of a pool is tried. */
const LOAD_MS: Ms = 5000;

export const silentConnections: GoalScenario<GoalPlace & { readonly link: ServiceLink }> = {
  name: 'silent-connections',
  description:
    'With `blackhole` and no `interval`, the open connections of each link between services go silent once in a run, and the recovery is checked after each.',

  places(view) {
    if (view.plan.system.services === undefined || !allowedFaults(view).some((fault) => isBlackhole(fault, view))) return [];
    return linksToReset(view).map((link) => ({ id: idOfLink(link), kind: 'blackhole', link }));
  },

  *run({ link }, view) {
    yield* slowDown(link, view);
    yield* sleep(WARM_UP_MS);
    yield* underLoad({ kind: 'blackhole', from: link.from.name, to: link.to.name }, LOAD_MS);
    yield* checkRecovery();
  },

  goal({ link: { from, to, place } }, view) {
    const text = {
      what: `the open connections of ${place} go silent`,
      test: 'blackholes',
      place,
      lack: `no blackhole met an open connection of ${place}`,
      required: false,
      advice: 'Add an action that uses the link more often',
    };
    const proof = effectiveFaults('blackhole', view).find(({ targets }) => isAnyOf(targets, from) && isAnyOf(targets, to));
    return goal(text, proof && nameFault(proof.report));
  },
};

/** False for a system's own fault of this name. */
export function isBlackhole({ kind }: AllowedFault, { system }: RunView): boolean {
  return kind === 'blackhole' && system.catalog.faults?.[kind] === undefined;
}
