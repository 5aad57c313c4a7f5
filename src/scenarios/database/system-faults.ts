import type { FullScenario, SystemFaultView } from '../../system/index.ts';
import { labelWithLoad } from '../evidence.ts';
import { INSTANT_MS } from '../faults.ts';
import type { FaultShape } from '../registration.ts';
import { unlessAllowed } from './purposes.ts';

export const systemFaults: FullScenario<SystemFaultView> = {
  name: 'system-faults',
  description: 'Each fault that the system defines, and that no other scenario needs, comes once under load.',
  uses: [],
  usesAnyFault: true,
  places(view) {
    const hasOtherGoal = ({ name, purpose }: SystemFaultView): boolean =>
      purpose === 'snapshot' || purpose === 'membership' || view.describeKind(name).hasFixedNodes;
    return view.systemFaults.filter((fault) => !hasOtherGoal(fault));
  },
  unavailable: unlessAllowed,
  *run({ name: kind, target }, { view, underLoad }) {
    yield* underLoad({ kind, target }, view.describeKind(kind).isInstant ? INSTANT_MS : view.usualDurationMs);
  },
  goal(fault, view) {
    const { name } = fault;
    // `each-service` has the goals of the chosen faults.
    if (!view.isAlone && view.chosenFaults.some(({ kind }) => kind === name)) return undefined;
    const [proof] = view.effectiveFaults(name);
    return {
      what: `the system has its fault ${name}`,
      test: `the fault ${name}`,
      lack: `no ${name} had an effect`,
      advice: unlessAllowed(fault, view) ?? `Add ${name} to the faults`,
      isShared: true,
      evidence: proof && labelWithLoad(proof),
    };
  },
};

/** Only the nodes that a seed has drawn may lie. */
export function faultsOfSystem({ ownFaults }: FaultShape): string[] {
  return ownFaults.filter(({ isLie }) => !isLie).map(({ name }) => name);
}
