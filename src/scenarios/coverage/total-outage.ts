/** While one node keeps running, it can give the others what they have never stored. Only an outage of all nodes tests their disks. */
import type { FullScenario, FullScenarioView, RecordedFault } from '../../system/index.ts';
import { labelWithLoad } from '../evidence.ts';
import { takeAway } from '../faults.ts';
import { ADVICE_IF_EMPTY } from './disk-with-data.ts';

type Kind = 'kill' | 'power-cut';

export const totalOutage: FullScenario<Kind> = {
  name: 'total-outage',
  description: 'By default, all nodes of a `durable` cluster lose power at once if possible, and are otherwise killed at once.',
  uses: [],
  usesAnyFault: true,
  unavailable: (kind, view) => (view.allows(`${kind}-all`) ? undefined : adviceFor(kind, view)),

  places(view) {
    const { services, nodes } = view.plan.system;
    if (services !== undefined || nodes.length === 1 || !view.pursuesGoals) return [];
    // A power cut comes first, because it meets both goals.
    return (['power-cut', 'kill'] as const).filter((kind) => view.tolerates(kind));
  },

  *run(kind, { view, underLoad, awaitWork }) {
    yield* underLoad(takeAway('all', kind), view.usualDurationMs);
    yield* awaitWork();
  },

  goal(wanted, view) {
    const ofAll = (kind: string): RecordedFault[] =>
      view.effectiveFaults(kind).filter(({ targets }) => targets.length === view.plan.system.nodes.length);
    const powerCuts = ofAll('power-cut');
    const withData = powerCuts.filter(({ nodesWithData }) => nodesWithData.length > 0);
    const [proof] = wanted === 'kill' ? [...ofAll('kill'), ...powerCuts] : withData;
    const noun = wanted === 'kill' ? 'kill' : 'power cut';
    const text = {
      what: `a ${noun} affects all nodes at once`,
      test: `a ${noun} of all nodes`,
      lack: powerCuts.length > 0 ? 'no node had written to its disk during the load' : `no ${noun} affected all nodes at once`,
      advice: powerCuts.length > 0 ? ADVICE_IF_EMPTY : adviceFor(wanted, view),
      attemptsMax: view.plan.aims?.scenarioFaults?.includes(`${wanted}-all`) === true ? 1 : 0,
      isShared: true as const,
      hasRemedy: true as const,
    };
    return { ...text, evidence: proof && labelWithLoad(proof) };
  },
};

function adviceFor(kind: Kind, view: FullScenarioView): string {
  if (view.allows(`${kind}-all`)) return 'Raise the time limit';
  if (view.allows('kill-all')) return 'Use --world namespaces; if you name the faults, also add power-cut-all';
  return adviceForTotalOutage(view);
}

/** For a run whose faults never stop all nodes at once. */
export function adviceForTotalOutage({ isDurable }: FullScenarioView): string {
  if (isDurable === undefined)
    return 'If writes are on disk, declare `durable: true`; with a suite or --nemesis, add kill-all and power-cut-all';
  if (isDurable) return 'Add kill-all and power-cut-all to the faults';
  return 'The system does not declare that it keeps its writes if all nodes stop. To try that anyway, add kill-all and power-cut-all to the faults';
}
