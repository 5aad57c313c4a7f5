/**
 * A disk fault tests nothing on an empty disk. One service may keep no data. But if no affected disk
 * had any, the data is probably where no disk fault reaches it, and the run proves nothing.
 */
import type { FullScenario, FullScenarioView, KindGoal, NodeId, RecordedFault, ScenarioGoal, ServiceView } from '../../system/index.ts';
import { isAnyOf, labelWithLoad } from '../evidence.ts';
import { drawKindAt, replicaNodes, takeAway, unlessChosen } from '../faults.ts';

export const ADVICE_IF_EMPTY = 'Let the node keep its data in its data folder';

interface Place extends KindGoal<'disk'> {
  readonly name: string;
  /** Absent: any service. */
  readonly service?: ServiceView;
}

export const diskWithData: FullScenario<Place> = {
  name: 'disk-with-data',
  description: 'A power cut, or a disk fault without lasting damage, is repeated in a service to meet a disk with data.',
  uses: [],
  usesAnyFault: true,
  unavailable: (place, view) => (place.kind === 'power-cut' && view.allows('power-cut') ? undefined : unlessChosen(place, view)),

  places: (view) =>
    view.goalsOfKinds('disk').flatMap((ofKind): Place[] => {
      const { kind, isPursued } = ofKind;
      const services = view.services.filter(({ isDiskless }) => isDiskless !== true || !view.describeKind(kind).needsData);
      const places = services.map((service) => ({ ...ofKind, name: `${kind}/${service.id}`, service }));
      if (!isPursued && view.effectiveFaults(kind).length === 0) return places;
      return [...places, { ...ofKind, name: kind }];
    }),

  *run({ kind, service }, { view, underLoad }) {
    if (service === undefined) return;
    const replicas = replicaNodes(service, view);
    const untouched = untouchedNodes(replicas, kind, view);
    for (const node of view.isAlone && untouched.length === 0 ? replicas : untouched) {
      const spec = kind === 'power-cut' ? takeAway([node], kind) : drawKindAt(service, kind, view);
      yield* underLoad(spec, view.usualDurationMs);
      if (proofAt(service, kind, view) !== undefined) return;
    }
  },

  goal: (place, view) => (place.service === undefined ? goalOfSystem(place, view) : goalOfService(place.service, place, view)),
};

function goalOfService(service: ServiceView, { kind, declared, advice, isPursued }: Place, view: FullScenarioView): ScenarioGoal {
  const { name } = service;
  const untouched = untouchedNodes(replicaNodes(service, view), kind, view);
  const wasEmpty = untouched.length === 0;
  const text = {
    what: `${name} ${declared.event} while its disk holds data`,
    kind,
    attemptsMax: isPursued ? 1 : 0,
    test: declared.test,
    place: name,
    lack: wasEmpty ? `${name} had written nothing to its disk during the load` : `no ${kind} had an effect on ${untouched.join(', ')}`,
    advice: wasEmpty ? ADVICE_IF_EMPTY : advice,
  };
  const proof = proofAt(service, kind, view);
  return { ...text, evidence: proof && labelWithLoad(proof) };
}

function goalOfSystem({ kind, declared, isPursued }: Place, view: FullScenarioView): ScenarioGoal {
  const text = {
    what: `a ${kind} affects data that a node has written`,
    kind,
    test: `${declared.test} of data`,
    lack: `no ${kind} affected a disk to which its node had written during the load`,
    // A node that had no such fault may have the data.
    required: isPursued || untouchedNodes(view.plan.system.nodes, kind, view).length === 0,
    advice: ADVICE_IF_EMPTY,
  };
  const proof = view.effectiveFaults(kind).find((fault) => fault.nodesWithData.length > 0);
  return { ...text, evidence: proof?.label };
}

function proofAt(service: ServiceView, kind: string, view: FullScenarioView): RecordedFault | undefined {
  return view.effectiveFaults(kind).find((fault) => isAnyOf(fault.nodesWithData, service));
}

function untouchedNodes(nodes: readonly NodeId[], kind: string, view: FullScenarioView): NodeId[] {
  const touched = view.effectiveFaults(kind).flatMap(({ targets }) => targets);
  return nodes.filter((node) => !touched.includes(node));
}
