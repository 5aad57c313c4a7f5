/** Breadth-first search for witnesses. The length of a path is its number of dependencies; junctions do not count. */
import { Column, NONE } from './columns.ts';
import { type Components, follow, type Paths } from './components.ts';
import { type Graph, type Link, ONWARD } from './graph.ts';

export interface PathRules {
  readonly paths: Paths;
  /** Other paths for the first dependency. */
  readonly first?: Paths;
  readonly mayEnter?: (state: number) => boolean;
}

export class PathFinder {
  /** The number of edges that all searches have looked at. Budgets count these, so that a result is the same on every machine. */
  work = 0;
  private readonly graph: Graph;
  /** For each state: the last search that reached it, and from where. */
  private readonly reachedIn: Column;
  private readonly parent: Column;
  private readonly parentEdge: Column;
  private readonly queue = new Column();
  private readonly junctions = new Column();
  private searches = 0;

  constructor(graph: Graph) {
    this.graph = graph;
    this.reachedIn = new Column(2 * graph.vertexCount);
    this.parent = new Column(2 * graph.vertexCount);
    this.parentEdge = new Column(2 * graph.vertexCount);
  }

  /** A shortest closed path through a state that is on a cycle. With alternating paths, it may pass a vertex twice. */
  cycleThrough(state: number, components: Components): Link[] {
    const number = components.numberOf(state);
    return this.find(state, state, { paths: components.paths, mayEnter: (next) => components.numberOf(next) === number }) ?? [];
  }

  /** A shortest path of at least one dependency between two states. */
  find(start: number, goal: number, { paths, first = paths, mayEnter }: PathRules): Link[] | undefined {
    const { graph, queue, junctions, reachedIn } = this;
    const shift = paths.alternates === true ? 1 : 0;
    this.searches += 1;
    queue.length = junctions.length = 0;
    queue.push(start);
    for (let head = 0; head < queue.length || junctions.length > 0; ) {
      const state = junctions.length > 0 ? junctions.pop() : queue.get(head++);
      for (let edge = graph.firstEdge.get(state >> shift); edge !== NONE; edge = graph.nextEdge.get(edge)) {
        this.work += 1;
        const next = follow(graph, state === start ? first : paths, state, edge);
        if (next === NONE || reachedIn.get(next) === this.searches || mayEnter?.(next) === false) continue;
        reachedIn.set(next, this.searches);
        this.parent.set(next, state);
        this.parentEdge.set(next, edge);
        if (next === goal) return this.linksTo(goal, start, shift);
        (next >> shift < graph.size ? queue : junctions).push(next);
      }
    }
    return undefined;
  }

  private linksTo(goal: number, start: number, shift: number): Link[] {
    const { graph, parent, parentEdge } = this;
    const links: Link[] = [];
    let state = goal;
    do {
      const to = state >> shift;
      const toStep = graph.toStep.get(parentEdge.get(state));
      while (graph.kind.get(parentEdge.get(state)) === ONWARD) state = parent.get(state);
      const edge = parentEdge.get(state);
      state = parent.get(state);
      links.push({ kind: graph.kind.get(edge), from: state >> shift, to, fromStep: graph.fromStep.get(edge), toStep });
    } while (state !== start);
    return links.reverse();
  }
}

/** After the first cycle, the search for shorter ones and for other kinds ends when it has looked at this many edges. */
const WITNESS_BUDGET = 300_000;

/** Shortest closed paths through vertices that are on cycles: at least one if a vertex qualifies, and more while the budget lasts. */
export function* sampleCycles(
  graph: Graph,
  finder: PathFinder,
  components: Components,
  qualifies: (vertex: number) => boolean = () => true,
): Generator<Link[]> {
  if (!components.hasCycle) return;
  const limit = finder.work + WITNESS_BUDGET;
  for (let state = 0; state < graph.size << components.shift && finder.work < limit; state += 1)
    if (components.cycleOf(state) !== 0 && qualifies(state >> components.shift)) yield finder.cycleThrough(state, components);
}

/** The shortest of the sampled cycles; undefined if the paths have none. */
export function shortestCycle(graph: Graph, components: Components): Link[] | undefined {
  if (!components.hasCycle) return undefined;
  let shortest: Link[] | undefined;
  for (const cycle of sampleCycles(graph, new PathFinder(graph), components)) {
    if (shortest === undefined || cycle.length < shortest.length) shortest = cycle;
    if (shortest.length === 2) break;
  }
  return shortest;
}
