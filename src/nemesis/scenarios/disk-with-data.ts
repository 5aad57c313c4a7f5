/**
 * A disk fault tests nothing on an empty disk. One service may keep no data. But if no affected disk
 * had any, the data is probably where no disk fault reaches it, and the run proves nothing.
 */
import { type Goal, goal, type NodeId, needsData, nodesWithDataOf, type ServicePlan } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { type EffectiveFault, effectiveFaults, isAnyOf, nameOf, type RunView } from '../run-view.ts';
import { declaredGoals, drawKindAt, type KindGoal, takeAway, usualDurationMs } from './allowed-faults.ts';
import { type GoalScenario, idOf, nameFault, nameFaultAndLoad } from './scenario.ts';

export const ADVICE_IF_EMPTY = 'Let the node keep its data in its data folder';

interface Place extends KindGoal<'disk'> {
  readonly id: string;
  /** Absent: any service. */
  readonly service?: ServicePlan;
}

export const diskWithData: GoalScenario<Place> = {
  name: 'disk-with-data',
  description: 'A power cut, or a disk fault without lasting damage, is repeated in a service to meet a disk with data.',
  attemptsMax: ({ isPursued, service }) => (isPursued && service !== undefined ? 1 : 0),

  places: (view) =>
    declaredGoals('disk', view).flatMap((ofKind): Place[] => {
      const { kind, isPursued } = ofKind;
      const services = view.services().filter(({ isDiskless }) => isDiskless !== true || !needsData(kind));
      const places = services.map((service) => ({ ...ofKind, id: `${kind}/${idOf(service)}`, service }));
      if (!isPursued && effectiveFaults(kind, view).length === 0) return places;
      return [...places, { ...ofKind, id: kind }];
    }),

  *run({ kind, service }, view) {
    if (service === undefined) return;
    for (const node of untouchedNodes(service.nodes, kind, view)) {
      const spec = kind === 'power-cut' ? takeAway([node], kind) : drawKindAt(service, kind, view);
      yield* underLoad(spec, usualDurationMs(view));
      if (proofAt(service, kind, view) !== undefined) return;
    }
  },

  goal: (place, view) => (place.service === undefined ? goalOfSystem(place, view) : goalOfService(place.service, place, view)),
};

function goalOfService(service: ServicePlan, { kind, declared, advice }: Place, view: RunView): Goal {
  const name = nameOf(service);
  const untouched = untouchedNodes(service.nodes, kind, view);
  const wasEmpty = untouched.length === 0;
  const text = {
    what: `${name} ${declared.event} while its disk holds data`,
    test: declared.test,
    place: name,
    lack: wasEmpty ? `${name} had written nothing to its disk during the load` : `no ${kind} had an effect on ${untouched.join(', ')}`,
    required: false,
    advice: wasEmpty ? ADVICE_IF_EMPTY : advice,
  };
  const proof = proofAt(service, kind, view);
  return goal(text, proof && nameFaultAndLoad(proof));
}

function goalOfSystem({ kind, declared, isPursued }: Place, view: RunView): Goal {
  const text = {
    what: `a ${kind} affects data that a node has written`,
    test: `${declared.test} of data`,
    lack: `no ${kind} affected a disk to which its node had written during the load`,
    // A node that had no such fault may have the data.
    required: isPursued || untouchedNodes(view.plan.system.nodes, kind, view).length === 0,
    advice: ADVICE_IF_EMPTY,
  };
  const proof = effectiveFaults(kind, view).find((fault) => nodesWithData(fault).length > 0);
  return goal(text, proof && nameFault(proof.report));
}

function proofAt(service: ServicePlan, kind: string, view: RunView): EffectiveFault | undefined {
  return effectiveFaults(kind, view).find((fault) => isAnyOf(nodesWithData(fault), service));
}

function nodesWithData({ report, targets }: EffectiveFault): readonly NodeId[] {
  return nodesWithDataOf(report.effect) ?? targets;
}

function untouchedNodes(nodes: readonly NodeId[], kind: string, view: RunView): NodeId[] {
  const touched = effectiveFaults(kind, view).flatMap(({ targets }) => targets);
  return nodes.filter((node) => !touched.includes(node));
}
