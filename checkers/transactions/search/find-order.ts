/** One complete search: an order in which the transactions satisfy a level, or some of them that have none. */
import { NONE } from '../columns.ts';
import type { Accesses } from './accesses.ts';
import type { Effort } from './effort.ts';
import { Execution } from './execution.ts';
import { type Demands, Precedence } from './precedence.ts';
import { Saturation } from './saturation.ts';
import { type Clause, type Proof, Solver } from './solver.ts';

/** Transactions have their numbers in the history. */
export type Found =
  | {
      /** A transaction's number stands for its commit, and the complement for its start, which comes first. */
      readonly schedule: readonly number[];
    }
  | {
      /** These transactions violate the level by themselves. */
      readonly core: readonly number[];
    };

/** A higher `thoroughness`, from 1, infers more before the search. Throws at a limit of the effort. */
export function findOrder(accesses: Accesses, demands: Demands, effort: Effort, thoroughness = 1): Found {
  const precedence = new Precedence(accesses, demands, effort);
  const { graph } = precedence;
  const saturation = new Saturation(precedence, effort, thoroughness);
  const cycle = saturation.run();
  if (cycle !== undefined) return { core: coreOf({ edges: cycle, clauses: [] }, precedence, saturation) };
  const solver = new Solver(graph, new Execution(precedence, effort), effort);
  const proof = solver.solve();
  if (proof !== undefined) return { core: coreOf(proof, precedence, saturation, solver) };
  const schedule: number[] = [];
  for (const vertex of graph.vertices) {
    const each = precedence.transactionAt(vertex);
    if (each === NONE) continue;
    if (vertex === precedence.start(each)) schedule.push(~(accesses.transactions[each] as number));
    if (vertex === precedence.commit(each)) schedule.push(accesses.transactions[each] as number);
  }
  return { schedule };
}

function coreOf(proof: Proof, precedence: Precedence, saturation: Saturation, solver?: Solver): number[] {
  const { graph, accesses, timeEdgeCount } = precedence;
  const vertices = new Set<number>();
  const edges = new Set<number>();
  const clauses = new Set<Clause>();
  const pending = [proof];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    for (const clause of next.clauses) {
      if (clauses.has(clause)) continue;
      clauses.add(clause);
      for (const vertex of [...clause.pairs, ...clause.support]) vertices.add(vertex);
      if (clause.proof !== undefined) pending.push(clause.proof);
    }
    for (const edge of next.edges) {
      if (edge < timeEdgeCount || edges.has(edge)) continue;
      edges.add(edge);
      const premise = saturation.premiseOf(edge);
      for (const vertex of [graph.from.get(edge), graph.to.get(edge), ...(premise ?? [])]) vertices.add(vertex);
      const reason = premise === undefined ? solver?.proofOf(edge) : { edges: graph.path(...premise, edge) ?? [], clauses: [] };
      if (reason !== undefined) pending.push(reason);
    }
  }
  return [...new Set([...vertices].flatMap((vertex) => accesses.transactions[precedence.transactionAt(vertex)] ?? []))];
}
