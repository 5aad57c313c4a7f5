/**
 * Which nodes the majority phase of a drawn plan does without, and which links between the others are
 * cut.
 */
import {
  type CorePlan,
  type CoreStop,
  damagedBy,
  drawInteger,
  drawItem,
  drawOrder,
  type FaultStep,
  isTolerated,
  type Link,
  liesIn,
  majorityOf,
  minorityOf,
  type NodeId,
  type ResolvedSystem,
  type SystemPlan,
  whoServesWith,
} from '../../core/index.ts';

/**
 * One plan in four leaves no node out of the majority. Half of the plans cut links inside
 * it, if it can spare any.
 */
const nobodyShare = [true, false, false, false];
const cutsShare = [true, false];

/**
 * Draws which nodes are left out of the majority, and which links inside it are cut one way. Nodes with
 * damaged disks are left out first: otherwise too few intact nodes could remain, and no
 * protocol could serve.
 */
export function drawMajority(
  seed: number,
  { nodes, config }: Pick<SystemPlan, 'nodes' | 'config'>,
  faults: readonly FaultStep[],
  system: ResolvedSystem,
): CorePlan {
  const whoServes = whoServesWith(system, config);
  const canBeCut = isTolerated(system, 'partition', config);
  const damaged = damagedBy(faults);
  const drawn = drawStops(seed, nodes, damaged).map((stop) => (canBeCut ? stop : { ...stop, how: 'dead' }));
  const stops = withLiars(drawn, { seed, faults, damaged, system });
  const nodesWithout = (away: readonly CoreStop[]) => nodes.filter((node) => away.every((stop) => stop.node !== node));
  const serves = (up: readonly NodeId[], cut: readonly Link[]) => whoServes({ nodes, up, cuts: cut }).length > 0;
  while (stops.length > 0 && !serves(nodesWithout(stops), [])) stops.pop();
  const members = nodesWithout(stops);
  const cuts = canBeCut && drawItem(cutsShare, seed, 'core', 'cuts') ? drawCuts(seed, nodes.length, members) : [];
  return { stops, cuts: serves(members, cuts) ? cuts : [] };
}

/** In two plans of three the nodes that have lied go on lying, each in one way. */
const liarsShare = [true, true, false];

interface Liars {
  readonly seed: number;
  readonly faults: readonly FaultStep[];
  readonly damaged: readonly NodeId[];
  readonly system: ResolvedSystem;
}

function withLiars(stops: readonly CoreStop[], { seed, faults, damaged, system }: Liars): CoreStop[] {
  const lies = liesIn(system.catalog.faults);
  const affected = faults.flatMap((step) =>
    lies.includes(step.kind) && 'target' in step && Array.isArray(step.target) ? step.target : [],
  );
  const liars = [...new Set(affected)].filter((node) => !damaged.includes(node));
  if (liars.length === 0 || !drawItem(liarsShare, seed, 'core', 'liars')) return [...stops];
  const isDamaged = ({ node }: CoreStop) => damaged.includes(node);
  const lying = liars.map((node) => ({ node, how: drawItem(lies, seed, 'core', 'lie', node) }));
  return [...stops.filter(isDamaged), ...lying, ...stops.filter((stop) => !isDamaged(stop) && !liars.includes(stop.node))];
}

/**
 * The nodes that the majority phase does without, first those with damaged disks; never more than a
 * minority.
 */
export function drawStops(seed: number, nodes: readonly NodeId[], damaged: readonly NodeId[]): CoreStop[] {
  const spare = minorityOf(nodes.length);
  const count = spare === 0 || drawItem(nobodyShare, seed, 'core', 'nobody') ? 0 : drawInteger(1, spare, seed, 'core', 'count');
  const order = drawOrder(nodes, seed, 'core', 'order');
  const damagedFirst = [...order.filter((node) => damaged.includes(node)), ...order.filter((node) => !damaged.includes(node))];
  return damagedFirst
    .slice(0, Math.min(spare, Math.max(count, damaged.length)))
    .map((node) => ({ node, how: drawItem(['dead', 'cut-off'], seed, 'core', 'how', node) }));
}

/**
 * A majority of all nodes keeps every link between its members. One node with two-way links to a
 * majority would not be enough for Raft: if the other members cannot exchange messages, the
 * connected node may hold the oldest log and never win a vote. Each node that loses links keeps
 * two-way links to less than a majority, itself included: it may fall behind, and no check waits
 * for it.
 */
function drawCuts(seed: number, nodeCount: number, members: readonly NodeId[]): Link[] {
  const majority = majorityOf(nodeCount);
  const order = drawOrder(members, seed, 'core', 'clique');
  const outside = order.slice(majority);
  const affected = outside.slice(0, drawInteger(0, outside.length, seed, 'core', 'struck'));
  const cuts: Link[] = [];
  const isCut = (a: NodeId, b: NodeId): boolean => cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  for (const node of affected) {
    const out = drawItem([true, false], seed, 'core', 'direction', node);
    const others = drawOrder(members, seed, 'core', 'cut', node).filter((other) => other !== node);
    let twoWay = 1 + others.filter((other) => !isCut(node, other)).length;
    for (const other of others) {
      if (twoWay < majority) break;
      if (isCut(node, other)) continue;
      cuts.push(out ? { from: node, to: other } : { from: other, to: node });
      twoWay -= 1;
    }
  }
  return cuts;
}
