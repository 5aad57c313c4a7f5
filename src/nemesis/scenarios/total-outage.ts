/** While one node keeps running, it can give the others what they have never stored. Only an outage of all nodes tests their disks. */
import { awaitWork, faultNamesOf, goal, isTolerated, nodesWithDataOf, pursuesGoals } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { type EffectiveFault, effectiveFaults, type RunView } from '../run-view.ts';
import { takeAway, usualDurationMs } from './allowed-faults.ts';
import { ADVICE_IF_EMPTY } from './disk-with-data.ts';
import { type GoalScenario, nameFaultAndLoad } from './scenario.ts';

export const ADVICE_IF_NOT_DURABLE =
  'If writes are on disk, declare `durable: true`; with a suite or --nemesis, add kill-all and power-cut-all';

interface Place {
  readonly id: 'kill' | 'power-cut';
  readonly isAllowed: boolean;
}

export const totalOutage: GoalScenario<Place> = {
  name: 'total-outage',
  description: 'By default, all nodes of a `durable` cluster lose power at once if possible, and are otherwise killed at once.',
  attemptsMax: ({ isAllowed }) => (isAllowed ? 1 : 0),

  places({ plan, system }) {
    const { services, nodes, config } = plan.system;
    if (services !== undefined || nodes.length === 1 || !pursuesGoals(plan)) return [];
    // A power cut comes first, because it meets both goals.
    const kinds = (['power-cut', 'kill'] as const).filter((kind) => isTolerated(system, kind, config));
    return kinds.map((id) => ({ id, isAllowed: plan.aims?.scenarioFaults?.includes(`${id}-all`) === true }));
  },

  *run({ id }, view) {
    yield* underLoad(takeAway('all', id), usualDurationMs(view));
    yield* awaitWork();
  },

  goal({ id }, view) {
    const ofAll = (kind: string): EffectiveFault[] =>
      effectiveFaults(kind, view).filter(({ targets }) => targets.length === view.plan.system.nodes.length);
    const powerCuts = ofAll('power-cut');
    const withData = powerCuts.filter(({ report }) => nodesWithDataOf(report.effect)?.length !== 0);
    const [proof] = id === 'kill' ? [...ofAll('kill'), ...powerCuts] : withData;
    const noun = id === 'kill' ? 'kill' : 'power cut';
    const text = {
      what: `a ${noun} affects all nodes at once`,
      test: `a ${noun} of all nodes`,
      lack: powerCuts.length > 0 ? 'no node had written to its disk during the load' : `no ${noun} affected all nodes at once`,
      required: false,
      advice: powerCuts.length > 0 ? ADVICE_IF_EMPTY : adviceFor(id, view),
      isShared: true as const,
      hasRemedy: true as const,
    };
    return goal(text, proof && nameFaultAndLoad(proof));
  },
};

function adviceFor(kind: Place['id'], { plan }: RunView): string {
  const names = faultNamesOf(plan.aims);
  if (names.includes(`${kind}-all`)) return 'Raise the time limit';
  if (names.includes('kill-all')) return 'Use --world namespaces; if you name the faults, also add power-cut-all';
  return ADVICE_IF_NOT_DURABLE;
}
