/**
 * Searches for an order of a graph's vertices that breaks no rule, by conflict-driven clause learning.
 *
 * The solver runs through the present order. A broken rule names pairs of vertices, one of which must change places. A pair with a path
 * between its vertices cannot. If one pair is left, it is implied; if several, the solver decides for one. Either way it adds an edge,
 * repairs the order, and goes back to the first vertex that moved. If no pair is left, it learns which earlier edges cannot all hold, and
 * takes back decisions. That does not change the order, so no work on other parts of the history is lost, and a rule that the order never
 * breaks costs nothing.
 */
import type { Effort } from './effort.ts';
import type { OrderGraph } from './order-graph.ts';

export interface Clause {
  /** Pairs of vertices, flattened. In at least one of them the first vertex comes before the second. */
  readonly pairs: number[];
  /** Other vertices that the rule is about. */
  readonly support: readonly number[];
  /** What a learned clause follows from. */
  readonly proof?: Proof;
}

export interface Proof {
  /** Edges that depend on no decision. */
  readonly edges: readonly number[];
  readonly clauses: readonly Clause[];
}

export interface Rules {
  /** Takes the next vertex of the order. If that breaks a rule, changes nothing and returns a clause that the order does not satisfy. */
  apply(vertex: number): Clause | undefined;
  /** Takes back the last vertex. */
  undo(vertex: number): void;
}

/** An edge that the solver added. */
interface Choice {
  readonly edge: number;
  /** The last decision that it depends on, from 1; 0 for none. */
  readonly level: number;
  readonly sequence: number;
  readonly clause: Clause;
  /** The paths that rule out the other pairs of the clause. */
  readonly reasons: readonly number[];
}

const CHOICE_BYTES = 320;
const NUMBER_BYTES = 16;
/** What the objects of a repair or a conflict cost, in steps. */
const CHOICE_STEPS = 50;

export class Solver {
  private readonly graph: OrderGraph;
  private readonly rules: Rules;
  private readonly effort: Effort;
  private readonly firstChosen: number;
  private readonly choices: Choice[] = [];
  /** The choices of each level from 1. */
  private readonly levels: Choice[][] = [];
  /** The learned clauses in which a vertex comes second. Only moving that vertex forward can break them. */
  private readonly learned: (Clause[] | undefined)[];
  private cursor = 0;
  private sequence = 0;

  /** The graph is sorted. */
  constructor(graph: OrderGraph, rules: Rules, effort: Effort) {
    this.graph = graph;
    this.rules = rules;
    this.effort = effort;
    this.firstChosen = graph.edgeCount;
    this.learned = new Array(graph.size).fill(undefined);
  }

  /** Returns why no order exists. Otherwise the graph's order breaks no rule. */
  solve(): Proof | undefined {
    const { graph, rules, effort } = this;
    while (this.cursor < graph.size) {
      const vertex = graph.vertices[this.cursor] as number;
      effort.spend(4);
      let broken = this.brokenClauseAt(vertex) ?? rules.apply(vertex);
      if (broken === undefined) this.cursor += 1;
      while (broken !== undefined) {
        const conflict = this.repair(broken);
        if (conflict === undefined) break;
        broken = this.learn(broken, conflict);
        if (broken.pairs.length === 0) return broken.proof;
      }
    }
    return undefined;
  }

  /** Undefined for an edge that the graph had before. */
  proofOf(edge: number): Proof | undefined {
    const choice = this.choiceOf(edge);
    return choice === undefined ? undefined : { edges: choice.reasons, clauses: [choice.clause] };
  }

  private choiceOf(edge: number): Choice | undefined {
    return edge < this.firstChosen ? undefined : this.choices[edge - this.firstChosen];
  }

  private brokenClauseAt(vertex: number): Clause | undefined {
    const clauses = this.learned[vertex];
    if (clauses === undefined) return undefined;
    const { positions } = this.graph;
    this.effort.spend(2 * clauses.length);
    for (const clause of clauses) {
      const { pairs } = clause;
      let i = 0;
      while (i < pairs.length && (positions[pairs[i] as number] as number) > (positions[pairs[i + 1] as number] as number)) i += 2;
      if (i === pairs.length) return clause;
      // The pair that holds will probably hold next time too.
      if (i > 0)
        [pairs[0], pairs[1], pairs[i], pairs[i + 1]] = [pairs[i], pairs[i + 1], pairs[0], pairs[1]] as [number, number, number, number];
    }
    return undefined;
  }

  /** Satisfies the clause with the pair whose vertices are closest. If no pair is possible, returns the paths that prevent it. */
  private repair(clause: Clause): number[] | undefined {
    const { graph, levels } = this;
    const { pairs } = clause;
    const reasons: number[] = [];
    let possible = 0;
    let best = 0;
    let shortest = Number.POSITIVE_INFINITY;
    for (let i = 0; i < pairs.length; i += 2) {
      const path = graph.path(pairs[i + 1] as number, pairs[i] as number);
      if (path !== undefined) {
        for (const edge of path) reasons.push(edge);
        continue;
      }
      possible += 1;
      const distance = (graph.positions[pairs[i] as number] as number) - (graph.positions[pairs[i + 1] as number] as number);
      if (distance < shortest) {
        best = i;
        shortest = distance;
      }
    }
    this.effort.spend(CHOICE_STEPS);
    if (possible === 0) return reasons;
    const earlier = pairs[best] as number;
    const later = pairs[best + 1] as number;
    if (best !== pairs.length - 2) graph.path(later, earlier);
    while (this.cursor > (graph.positions[later] as number)) this.rules.undo(graph.vertices[--this.cursor] as number);
    graph.move(later, earlier);
    const level = possible > 1 ? levels.push([]) : this.levelOf(reasons);
    const choice = { edge: graph.add(earlier, later), level, sequence: this.sequence++, clause, reasons };
    this.effort.allocate(choiceSizeBytes(choice));
    this.choices[choice.edge - this.firstChosen] = choice;
    if (level > 0) levels[level - 1]?.push(choice);
    return undefined;
  }

  private levelOf(edges: readonly number[]): number {
    let level = 0;
    for (const edge of edges) level = Math.max(level, this.choiceOf(edge)?.level ?? 0);
    return level;
  }

  /**
   * Replaces the edges of the conflict's last level by their reasons, until one is left (the first unique implication point). Goes back to
   * the level at which the learned clause implies the opposite of that edge. The clause is empty if the conflict depends on no decision.
   */
  private learn(broken: Clause, conflict: readonly number[]): Clause {
    const { graph, levels, effort } = this;
    const top = this.levelOf(conflict);
    const proof = { edges: [] as number[], clauses: [broken] };
    const seen = new Set<number>();
    const ofTop: Choice[] = [];
    const earlier: Choice[] = [];
    const include = (edges: readonly number[]): void => {
      effort.spend(CHOICE_STEPS + 8 * edges.length + ofTop.length);
      for (const edge of edges) {
        if (seen.has(edge)) continue;
        seen.add(edge);
        const choice = this.choiceOf(edge);
        if (choice === undefined || choice.level === 0) proof.edges.push(edge);
        else (choice.level === top ? ofTop : earlier).push(choice);
      }
    };
    include(conflict);
    while (ofTop.length > 1) {
      const { clause, reasons } = ofTop.sort((a, b) => a.sequence - b.sequence).pop() as Choice;
      proof.clauses.push(clause);
      include(reasons);
    }
    const pairs = [...earlier, ...ofTop].flatMap(({ edge }) => [graph.to.get(edge), graph.from.get(edge)]);
    const clause = { pairs, support: [], proof };
    effort.allocate(CHOICE_BYTES * proof.clauses.length + NUMBER_BYTES * (2 * pairs.length + proof.edges.length));
    for (const vertex of new Set(pairs.filter((_, i) => i % 2 === 1))) {
      this.learned[vertex] ??= [];
      this.learned[vertex].push(clause);
    }
    for (const choice of levels
      .splice(this.levelOf(earlier.map(({ edge }) => edge)))
      .flat()
      .reverse()) {
      graph.remove(choice.edge);
      effort.allocate(-choiceSizeBytes(choice));
    }
    return clause;
  }
}

function choiceSizeBytes({ reasons }: Choice): number {
  return CHOICE_BYTES + NUMBER_BYTES * reasons.length;
}
