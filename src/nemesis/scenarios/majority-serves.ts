/**
 * A system that promises to serve without some nodes must do so in the core phase. The seed has
 * drawn nodes that stay away. A run that pursues its goals replaces them by one that matters more.
 */
import {
  type CorePlan,
  type CoreStop,
  chooseCore,
  declaresWhoServes,
  drawItem,
  faultKindOf,
  goal,
  type NodeId,
  type Plan,
  pursuesGoals,
  type ResolvedSystem,
  whoServesWith,
} from '../../core/index.ts';
import { nameOf, type RunView } from '../run-view.ts';
import { isAllowed } from './allowed-faults.ts';
import type { GoalPlace, GoalScenario } from './scenario.ts';

export const majorityServes: GoalScenario<GoalPlace> = {
  name: 'majority-serves',
  description:
    'After the load, a minority stays down or partitioned, and the others must serve (the majority phase). By default it needs `whoServes`. A system with `actions` never has it.',

  places: () => [{ id: 'system' }],

  *run(_, view) {
    const { core, phases } = view.plan;
    if (core !== undefined && phases.coreMs > 0) yield* chooseCore(mostTellingCore(core, view));
  },

  goal(_, view) {
    const { plan, system } = view;
    if (!declaresWhoServes(system) || spareNodes(plan, system).length === 0) return undefined;
    if (view.coreOutcome() === 'unavailable') return undefined;
    const stops = plan.phases.coreMs === 0 ? [] : (view.decided().core?.stops ?? []);
    const hasStops = stops.length > 0;
    const place = view.services().map(nameOf).join(', ');
    const text = {
      what: `a majority of ${place} serves alone`,
      test: 'service by a majority',
      place,
      lack: hasStops ? 'the majority phase was left out, because a node had not recovered' : 'no node stayed away in a majority phase',
      required: hasStops && pursuesGoals(plan),
      advice: hasStops ? 'Raise `convergence` or `readyTimeout`' : 'Give the suite a `core` phase, or run more seeds',
    };
    const hasServed = hasStops && view.coreOutcome() === 'served';
    return goal(text, hasServed && `without ${stops.map(({ node }) => node).join(', ')}`);
  },
};

/** The nodes without each of which the system promises to serve. */
export function spareNodes({ system: { nodes, config } }: Plan, system: ResolvedSystem): NodeId[] {
  const whoServes = whoServesWith(system, config);
  return nodes.filter((node) => {
    const up = nodes.filter((other) => other !== node);
    return whoServes({ nodes, up, cuts: [] }).length > 0;
  });
}

/** A node without which no write has succeeded comes first, then the drawn ones, then the leader. */
function mostTellingCore(drawn: CorePlan, view: RunView): CorePlan {
  const ways: string[] = [];
  if (isAllowed('kill', view)) ways.push('dead');
  if (isAllowed('partition', view)) ways.push('cut-off');
  const [how] = ways;
  if (how === undefined || hasFixedNodes(drawn, view)) return drawn;

  const spare = spareNodes(view.plan, view.system);
  const leaders = view.leaders();
  const needed = leaders.length === 0 ? spare.find((node) => seemsNeeded(node, view)) : undefined;
  if (needed !== undefined) return { stops: [{ node: needed, how }], cuts: [] };

  const inAllowedWay = (stop: CoreStop): CoreStop => (ways.includes(stop.how) ? stop : { ...stop, how });
  if (drawn.stops.length > 0) return { ...drawn, stops: drawn.stops.map(inAllowedWay) };

  const candidates = leaders.length === 0 ? spare : leaders.filter((node) => spare.includes(node));
  if (candidates.length === 0) return drawn;
  return { stops: [{ node: drawItem(candidates, view.plan.seed, 'core', 'aimed'), how }], cuts: [] };
}

/** The drawn core already does without Byzantine nodes, and without those whose disks are damaged. */
function hasFixedNodes({ stops }: CorePlan, view: RunView): boolean {
  if (stops.some(({ how }) => how !== 'dead' && how !== 'cut-off')) return true;
  return view.reports().some(({ kind }) => faultKindOf(kind)?.damagesDisk === true);
}

function seemsNeeded(node: NodeId, { activity }: RunView): boolean {
  const hadFault = [...activity.faultStarts.values()].some(({ targets }) => targets.includes(node));
  return hadFault && !activity.notNeededForWrites.has(node);
}
