/**
 * Finds Adya's cycles. For each order (data alone, with clients, with real time) there are four nested sets of paths: writes only (G0), no
 * anti-dependency (G1c), no two consecutive ones (snapshot isolation), and all (serializability). Their components decide the verdict.
 * Only then are witnesses searched, and named by their edges.
 */
import { type Anomalies, type Anomaly, type Order, orders, type Rule } from './anomalies.ts';
import { NONE } from './columns.ts';
import { Components } from './components.ts';
import {
  ANY_RW,
  ANY_WW,
  type Graph,
  type Link,
  PROCESS,
  REALTIME,
  RW,
  RW_BY_PROCESS,
  RW_BY_REALTIME,
  WR,
  WW,
  WW_PRESUMED,
} from './graph.ts';
import type { TransactionHistory } from './history.ts';
import { PathFinder, sampleCycles } from './shortest-path.ts';

const kindsOfOrder: Readonly<Record<Order, number>> = {
  data: ANY_WW | WR | RW,
  process: ANY_WW | WR | RW | PROCESS | RW_BY_PROCESS,
  realtime: ANY_WW | WR | ANY_RW | PROCESS | REALTIME,
};

/** Edges that the search for a cycle with one anti-dependency looks at. After that, the search for an order decides. */
const SINGLE_BUDGET = 3_000_000;

/** The components of one order. */
type Nested = Readonly<Record<'writes' | 'flows' | 'snapshots' | 'all', Components>>;
const nesting = ['writes', 'flows', 'snapshots', 'all'] as const;

export interface Cycles {
  /** For each order, the components without consecutive anti-dependencies. */
  readonly snapshots: Readonly<Record<Order, Components>>;
  /** False if a G-single-item may have been missed, among cycles that are reported as G-nonadjacent-item. */
  readonly isSingleDecided: boolean;
}

export function findCycles(graph: Graph, history: TransactionHistory, anomalies: Anomalies): Cycles {
  const realtime = nestedComponents(graph, 'realtime');
  const process = nestedComponents(graph, 'process', realtime);
  const data = nestedComponents(graph, 'data', process);
  const snapshots = { data: data.snapshots, process: process.snapshots, realtime: realtime.snapshots };
  if (!realtime.all.hasCycle) return { snapshots, isSingleDecided: true };

  const byOrder = { data, process, realtime };
  const finder = new PathFinder(graph);
  const report = (walk: readonly Link[]): void => anomalies.add(named(simplified(walk, graph, history, finder)));
  let isSingleDecided = true;
  for (const [rank, order] of orders.entries()) {
    const nested = byOrder[order];
    const weakerOrders = orders.slice(0, rank);
    for (const [depth, paths] of nesting.entries()) {
      // A transaction on a worse kind of cycle is explained already.
      const worse = [...nesting.slice(0, depth).map((each) => nested[each]), ...weakerOrders.map((each) => byOrder[each][paths])];
      const isUnexplained = (vertex: number): boolean => !worse.some((components) => components.isOnCycle(vertex));
      for (const walk of sampleCycles(graph, finder, nested[paths], isUnexplained)) report(walk);
    }
    const hasSingle = [...weakerOrders, order].some((each) => anomalies.has('g-single-item', each));
    if (hasSingle || nested.flows.hasCycle || !nested.snapshots.hasCycle) continue;
    const single = findSingle(graph, finder, nested);
    if (Array.isArray(single)) report(single);
    if (single === 'undecided' && order === 'data') isSingleDecided = false;
  }
  return { snapshots, isSingleDecided };
}

/** `wider`: the components of the next stronger order. Where those have no cycle, no search is needed. */
function nestedComponents(graph: Graph, order: Order, wider?: Nested): Nested {
  const kinds = kindsOfOrder[order];
  const narrowest = (inner: Components, outer: Components | undefined): Components => (outer?.hasCycle === false ? outer : inner);
  const all = new Components(graph, { kinds }, wider?.all);
  const snapshots = new Components(graph, { kinds, alternates: true }, narrowest(all, wider?.snapshots));
  const flows = new Components(graph, { kinds: kinds & ~ANY_RW }, wider?.flows ?? snapshots);
  const writes = new Components(graph, { kinds: kinds & (WW | PROCESS | REALTIME) }, flows);
  return { writes, flows, snapshots, all };
}

/**
 * Looks for an anti-dependency whose target reaches its source by other dependencies. Components cannot decide that. But those other
 * dependencies have no cycle, so each search ends where their topological order passes the source.
 */
function findSingle(graph: Graph, finder: PathFinder, { all, flows, snapshots }: Nested): Link[] | 'none' | 'undecided' {
  const topological = new Components(graph, flows.paths, all);
  const first = { kinds: all.paths.kinds & ANY_RW, alternates: false };
  const limit = finder.work + SINGLE_BUDGET;
  for (let source = 0; source < graph.size; source += 1) {
    if (snapshots.cycleOf(2 * source) === 0) continue;
    if (finder.work > limit) return 'undecided';
    // A junction that only anti-dependencies lead to has no number.
    const mayEnter = (vertex: number): boolean =>
      all.numberOf(vertex) === all.numberOf(source) &&
      (topological.numberOf(vertex) || Number.POSITIVE_INFINITY) >= topological.numberOf(source);
    const cycle = finder.find(source, source, { paths: flows.paths, first, mayEnter });
    if (cycle !== undefined) return cycle;
  }
  return 'none';
}

/** A simple cycle out of a closed path, which every level forbids that forbids the path. It begins with its earliest transaction. */
function simplified(walk: readonly Link[], graph: Graph, history: TransactionHistory, finder: PathFinder): Link[] {
  const cycle = withJoinedOrder(simpleCycle(walk));
  // A read in place of a client's order would turn a G0-process into a G1c, which is not worse.
  const stronger = ruleOf(cycle) === 'g0' ? ANY_WW : ANY_WW | WR;
  const links = cycle.map((link) => strongestLink(link, stronger, graph, history));
  for (const { from } of links) finder.work += graph.degreeOf(from);
  const earliest = links.reduce((least, { from }) => Math.min(least, from), graph.size);
  return rotated(links, ({ from }) => from === earliest);
}

/**
 * A path that passes a transaction twice consists of two cycles. If the inner one has consecutive anti-dependencies at that transaction,
 * the outer one has none there.
 */
export function simpleCycle(walk: readonly Link[]): readonly Link[] {
  const kept: Link[] = [];
  const positions = new Map<number, number>();
  for (const link of walk) {
    positions.set(link.from, kept.push(link) - 1);
    const start = positions.get(link.to);
    if (start === undefined) continue;
    const inner = kept.splice(start);
    if (start === 0 && link === walk.at(-1)) return inner;
    if (!isAntiDependency(link) || !isAntiDependency(inner[0])) return inner;
    for (const { from } of inner) positions.delete(from);
  }
  return kept;
}

/** The order of a client and real time are transitive, so consecutive links of them are one. */
export function withJoinedOrder(path: readonly Link[]): Link[] {
  const isOrder = ({ kind }: Link): boolean => kind === PROCESS || kind === REALTIME;
  const isCycle = path[0]?.from === path.at(-1)?.to;
  const joined: Link[] = [];
  for (const link of isCycle ? rotated(path, (each) => !isOrder(each)) : path) {
    const last = joined.at(-1);
    if (last === undefined || !isOrder(last) || !isOrder(link)) joined.push(link);
    else joined[joined.length - 1] = { ...last, to: link.to, kind: last.kind === link.kind ? link.kind : REALTIME };
  }
  return joined;
}

/** Two transactions can have several dependencies. The one that most levels respect names the cycle. */
function strongestLink(link: Link, stronger: number, graph: Graph, { transactions }: TransactionHistory): Link {
  const { from, to } = link;
  let best = link.kind === REALTIME && transactions.client.get(from) === transactions.client.get(to) ? { ...link, kind: PROCESS } : link;
  for (let edge = graph.firstEdge.get(from); edge !== NONE; edge = graph.nextEdge.get(edge)) {
    const kind = graph.kind.get(edge);
    // Among WW, WW_PRESUMED and WR, the lower bit is the stronger.
    if (graph.target.get(edge) === to && (kind & stronger) !== 0 && kind < best.kind)
      best = { kind, from, to, fromStep: graph.fromStep.get(edge), toStep: graph.toStep.get(edge) };
  }
  return best;
}

function named(links: readonly Link[]): Anomaly {
  const has = (kinds: number): boolean => links.some(({ kind }) => (kind & kinds) !== 0);
  const order = has(REALTIME | RW_BY_REALTIME) ? 'realtime' : has(PROCESS | RW_BY_PROCESS) ? 'process' : 'data';
  const rule = ruleOf(links);
  return { rule, order, presumesCommit: rule === 'g0' && has(WW_PRESUMED), links, isCycle: true };
}

export function ruleOf(links: readonly Link[]): Rule {
  const count = links.filter(isAntiDependency).length;
  if (count === 0) return links.some(({ kind }) => kind === WR) ? 'g1c' : 'g0';
  if (count === 1) return 'g-single-item';
  return links.some((link, i) => isAntiDependency(link) && isAntiDependency(links.at(i - 1))) ? 'g2-item' : 'g-nonadjacent-item';
}

export function isAntiDependency(link: Link | undefined): boolean {
  return link !== undefined && (link.kind & ANY_RW) !== 0;
}

function rotated(cycle: readonly Link[], isFirst: (link: Link) => boolean): Link[] {
  const start = Math.max(0, cycle.findIndex(isFirst));
  return [...cycle.slice(start), ...cycle.slice(0, start)];
}
