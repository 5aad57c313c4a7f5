/**
 * A system that promises to serve without some nodes must do so in the majority phase. The seed has
 * drawn nodes that stay away. A run that pursues its goals replaces them by one that matters more.
 */
import type { CorePlan, FullScenario, FullScenarioView, NodeId } from '../../system/index.ts';

type CoreStop = CorePlan['stops'][number];

export const majorityServes: FullScenario<string> = {
  name: 'majority-serves',
  description:
    'After the load, a minority stays down or partitioned, and the others must serve (the majority phase). By default it needs `whoServes`. A system with `actions` never has it.',
  uses: [],
  places: () => ['system'],

  unavailable(_, { plan, isAlone, promisesService, spareNodes }) {
    const canShowSomething = !isAlone || (promisesService && spareNodes.length > 0);
    if (canShowSomething && plan.core !== undefined && plan.phases.coreMs > 0) return undefined;
    return 'If a majority serves alone, declare `whoServes`, and allow kills or partitions';
  },

  *run(_, { view, keepAway }) {
    const { core } = view.plan;
    if (core !== undefined) yield* keepAway(mostTellingMajority(core, view));
  },

  goal(_, view) {
    const { stops, outcome } = view.majorityPhase();
    if (!view.promisesService || view.spareNodes.length === 0 || outcome === 'unavailable') return undefined;
    const whyNotServed =
      outcome === 'failed' ? 'the majority did not serve' : 'the majority was never asked to serve, because a node had not recovered';
    const hasStops = stops.length > 0;
    const place = view.services.map(({ name }) => name).join(', ');
    const text = {
      what: `a majority of ${place} serves alone`,
      test: 'service by a majority',
      place,
      lack: hasStops ? whyNotServed : 'no node stayed away in a majority phase',
      required: hasStops && view.pursuesGoals,
      advice: hasStops ? 'Raise `convergence` or `readyTimeout`' : 'Give the suite a `core` phase, or run more seeds',
    };
    const hasServed = hasStops && outcome === 'served';
    return { ...text, evidence: hasServed && `without ${stops.map(({ node }) => node).join(', ')}` };
  },
};

/** A node without which no write has succeeded comes first, then the drawn ones, then the leader. */
function mostTellingMajority(drawn: CorePlan, view: FullScenarioView): CorePlan {
  const ways: string[] = [];
  if (view.allows('kill')) ways.push('dead');
  if (view.allows('partition')) ways.push('cut-off');
  const [how] = ways;
  if (how === undefined || hasFixedNodes(drawn, view)) return drawn;

  const spare = view.spareNodes;
  const leaders = view.services.flatMap((service) => view.leaderOf(service) ?? []);
  if (drawn.stopsLeader === true) return withStopOf(leaders[0], drawn);
  const needed = leaders.length === 0 ? spare.find((node) => seemsNeeded(node, view)) : undefined;
  if (needed !== undefined) return { stops: [{ node: needed, how }], cuts: [] };

  const inAllowedWay = (stop: CoreStop): CoreStop => (ways.includes(stop.how) ? stop : { ...stop, how });
  if (drawn.stops.length > 0) return { ...drawn, stops: drawn.stops.map(inAllowedWay) };

  const candidates = leaders.length === 0 ? spare : leaders.filter((node) => spare.includes(node));
  if (candidates.length === 0) return drawn;
  return { stops: [{ node: view.random.item(candidates, 'core', 'aimed'), how }], cuts: [] };
}

/** The leader changes places with the first node that stays away, in the cuts too. */
function withStopOf(leader: NodeId | undefined, core: CorePlan): CorePlan {
  const [first, ...others] = core.stops;
  if (leader === undefined || first === undefined || core.stops.some(({ node }) => node === leader)) return core;
  const swapped = (node: NodeId): NodeId => (node === leader ? first.node : node);
  const cuts = core.cuts.map(({ from, to }) => ({ from: swapped(from), to: swapped(to) }));
  return { ...core, stops: [{ ...first, node: leader }, ...others], cuts };
}

/** The drawn majority already does without Byzantine nodes, and without those whose disks are damaged. */
function hasFixedNodes({ stops }: CorePlan, view: FullScenarioView): boolean {
  if (stops.some(({ how }) => how !== 'dead' && how !== 'cut-off')) return true;
  return view.steps().some(({ kind }) => view.describeKind(kind).damagesDisk);
}

function seemsNeeded(node: NodeId, { activity }: FullScenarioView): boolean {
  const hadFault = [...activity.faultStarts.values()].some(({ targets }) => targets.includes(node));
  return hadFault && !activity.notNeededForWrites.has(node);
}
