/**
 * Monotonic atomic view, read atomic and causal consistency, after Biswas and Enea, "On the Complexity of Checking Transactional
 * Consistency" (2019). Each level says which transactions are visible to a read. A visible write to the key must not be newer than the one
 * that was read, so it must commit before that one. The level holds exactly if these constraints and the dependencies have no cycle.
 *
 * The order of a list is known, so each constraint is checked at once. For registers the constraints are collected in a graph.
 */

import { type ConsistencyLevel, getOrInsert } from '../../src/core/index.ts';
import { anomalyKinds, type Witness } from './anomalies.ts';
import type { Dependencies, Visit } from './causal-past.ts';
import { visitCausalPast } from './causal-past.ts';
import { Column, NONE, PairTable } from './columns.ts';
import { Components } from './components.ts';
import { withJoinedOrder } from './cycles.ts';
import { Graph, type Link, PROCESS, RW, WR, WW } from './graph.ts';
import { OK } from './history.ts';
import { lastWritesOf, readFrom } from './reads.ts';
import { PathFinder, shortestCycle } from './shortest-path.ts';

interface Visibility {
  readonly rule: 'non-monotonic-read' | 'fractured-read' | 'causality-violation';
  readonly order: 'data' | 'process';
}

/** No entry comes before a weaker one. */
const visibilities: readonly Visibility[] = [
  { rule: 'non-monotonic-read', order: 'data' },
  { rule: 'non-monotonic-read', order: 'process' },
  { rule: 'fractured-read', order: 'data' },
  { rule: 'fractured-read', order: 'process' },
  { rule: 'causality-violation', order: 'data' },
  { rule: 'causality-violation', order: 'process' },
];

/** Steps and edges that a causal check may look at, if the promised level is not causal consistency itself. */
const CAUSAL_BUDGET = 10_000_000;
/** The writes of a longer transaction are indexed by key. */
const SCANNED_STEPS_MAX = 32;

/** Checks the levels that nothing has refuted or proven so far. Returns those that remain undecided; the promised one never does. */
export function checkVisibility(
  dependencies: Dependencies,
  promised: ConsistencyLevel,
  isProven: (level: ConsistencyLevel) => boolean,
): ConsistencyLevel[] {
  const { anomalies, cycles, lists } = dependencies;
  const undecided: ConsistencyLevel[] = [];
  const levelOf = ({ rule, order }: Visibility): ConsistencyLevel => anomalyKinds[rule].forbiddenBy[order]?.[0] as ConsistencyLevel;
  const results = new Map<Visibility, Result>();
  const resultOf = (visibility: Visibility): Result => {
    const budget = levelOf(visibility) === promised ? Number.POSITIVE_INFINITY : CAUSAL_BUDGET;
    const result = getOrInsert(results, visibility, () => check(dependencies, visibility, budget));
    return result;
  };
  for (const visibility of visibilities) {
    const { rule, order } = visibility;
    const level = levelOf(visibility);
    if (isProven(level) || anomalyKinds[rule].forbiddenBy[order]?.every((each) => anomalies.refutes(each))) continue;
    // In lists, each violation is also a cycle with one anti-dependency. A monotonic read does not depend on the order of clients there.
    if (lists !== undefined && (!cycles.snapshots[order].hasCycle || (rule === 'non-monotonic-read' && order === 'process'))) continue;
    // With the order of clients, a check costs no more and demands more. So it often saves this one, or shows that it would not end.
    const withClients = visibilities.find(
      (each) => each.order === 'process' && each.rule === (rule === 'non-monotonic-read' ? 'fractured-read' : rule),
    );
    const stronger = withClients === undefined || anomalies.refutes(levelOf(withClients)) ? undefined : resultOf(withClients);
    const result = stronger === 'holds' || (stronger === 'undecided' && level !== promised) ? stronger : resultOf(visibility);
    if (result === 'undecided') undecided.push(level);
    else if (result !== 'holds') anomalies.add({ rule, order, presumesCommit: false, ...result });
  }
  return undecided;
}

type Result = Witness | 'holds' | 'undecided';

function check(dependencies: Dependencies, { rule, order }: Visibility, budget: number): Result {
  const { reads, lists, cycles } = dependencies;
  const kinds = order === 'process' ? WR | PROCESS : WR;
  const constraints = new Constraints(dependencies, kinds);
  const visit: Visit = (write, read) => constraints.add(write, read);
  const isRelevant = (transaction: number): boolean =>
    lists === undefined ? reads.isCommitted[transaction] === 1 : cycles.snapshots[order].isOnCycle(transaction);
  let isDecided = true;
  if (rule === 'causality-violation') {
    isDecided = visitCausalPast(dependencies, { kinds, isRelevant, budget }, visit);
  } else {
    visitSources(dependencies, isRelevant, rule === 'non-monotonic-read', visit);
    if (rule === 'fractured-read' && order === 'process') visitOwnClient(dependencies, visit);
  }
  return constraints.witness() ?? (isDecided ? 'holds' : 'undecided');
}

/** Visits the writes of the transactions that a transaction has read from. `onlyEarlier`: by a step before the read. */
function visitSources(dependencies: Dependencies, isRelevant: (transaction: number) => boolean, onlyEarlier: boolean, visit: Visit): void {
  const { history, reads } = dependencies;
  const { steps, transactions } = history;
  /** For each key, the last step on it of the current transaction; for each writer, the last transaction that read from it. */
  const lastStep = new Column(history.roots.length, NONE);
  const lastReader = new Column(history.size, NONE);
  const lastWrites = new LastWrites(dependencies);
  for (let reader = 0; reader < history.size; reader += 1) {
    const first = transactions.firstStep.get(reader);
    const end = transactions.endStep.get(reader);
    if (end - first < 2 || !isRelevant(reader)) continue;
    for (let step = first; step < end; step += 1) lastStep.set(steps.key.get(step), step);
    for (let step = first; step < end; step += 1) {
      const writer = reads.source.get(step) === NONE ? NONE : steps.transaction.get(reads.source.get(step));
      if (writer === NONE || lastReader.get(writer) === reader) continue;
      lastReader.set(writer, reader);
      const from = onlyEarlier ? step + 1 : first;
      for (const write of lastWrites.of(writer, first, end)) {
        const last = lastStep.get(steps.key.get(write));
        for (let read = last < end ? last : NONE; read >= from; read = steps.previous.get(read))
          if (reads.seen.get(read) !== NONE && visit(write, read)) return;
      }
    }
  }
}

/** The last write of a transaction to each key. */
class LastWrites {
  private readonly dependencies: Dependencies;
  private readonly indexes = new Map<number, ReadonlyMap<number, number>>();

  constructor(dependencies: Dependencies) {
    this.dependencies = dependencies;
  }

  /** At least those to the keys of the steps from `first` to `end - 1`. The time depends on the shorter of the two transactions. */
  of(writer: number, first: number, end: number): number[] {
    const { history, reads } = this.dependencies;
    const { transactions, steps } = history;
    const length = transactions.endStep.get(writer) - transactions.firstStep.get(writer);
    if (length <= Math.max(SCANNED_STEPS_MAX, end - first)) return lastWritesOf(history, reads, writer);
    const index = this.indexes.get(writer) ?? new Map(lastWritesOf(history, reads, writer).map((write) => [steps.key.get(write), write]));
    this.indexes.set(writer, index);
    const writes: number[] = [];
    for (let step = first; step < end; step += 1) {
      const write = steps.previous.get(step) === NONE ? index.get(steps.key.get(step)) : undefined;
      if (write !== undefined) writes.push(write);
    }
    return writes;
  }
}

/** Visits the last write to the key by the reader's client. The client's earlier writes commit before that one anyway. */
function visitOwnClient(dependencies: Dependencies, visit: Visit): void {
  const { history, reads } = dependencies;
  const { steps, transactions } = history;
  const clientKeys = new PairTable();
  const lastWrite = new Column();
  for (let transaction = 0; transaction < history.size; transaction += 1) {
    if (transactions.outcome.get(transaction) !== OK) continue;
    const client = transactions.client.get(transaction);
    for (let read = transactions.firstStep.get(transaction); read < transactions.endStep.get(transaction); read += 1) {
      const pair = reads.seen.get(read) === NONE ? NONE : clientKeys.find(client, steps.key.get(read));
      if (pair !== NONE && visit(lastWrite.get(pair), read)) return;
    }
    for (const write of lastWritesOf(history, reads, transaction)) {
      const pair = clientKeys.add(client, steps.key.get(write));
      if (pair === lastWrite.length) lastWrite.push(write);
      else lastWrite.set(pair, write);
    }
  }
}

/** "This write must not be newer than what that read saw", for many pairs. */
class Constraints {
  private readonly dependencies: Dependencies;
  /** The dependencies that make a transaction visible. */
  private readonly kinds: number;
  /** Pairs of transactions that must commit in this order, with the write and the read that demand it. */
  private readonly pairs = new PairTable();
  private readonly writes = new Column();
  private readonly reads = new Column();
  /** A write that is certainly newer. */
  private missed: { readonly write: number; readonly read: number } | undefined;

  constructor(dependencies: Dependencies, kinds: number) {
    this.dependencies = dependencies;
    this.kinds = kinds;
  }

  /** Returns true if a constraint is certainly violated. */
  add(write: number, read: number): boolean {
    const { history, reads, lists } = this.dependencies;
    const { steps, versions } = history;
    const source = reads.source.get(read);
    if (this.missed !== undefined) return true;
    if (source !== NONE && steps.transaction.get(source) === steps.transaction.get(write)) return false;
    if (lists === undefined && source !== NONE) {
      if (this.pairs.add(steps.transaction.get(write), steps.transaction.get(source)) < this.writes.length) return false;
      this.writes.push(write);
      this.reads.push(read);
      return false;
    }
    const position = lists?.position.get(steps.element.get(write)) ?? 0;
    if (position === 0 || position > versions.length.get(reads.seen.get(read))) this.missed = { write, read };
    return this.missed !== undefined;
  }

  /** Undefined if all constraints can be met. */
  witness(): Witness | undefined {
    const { history, graph, reads } = this.dependencies;
    const owner = history.steps.transaction;
    if (this.missed !== undefined) {
      const { write, read } = this.missed;
      const missed = { kind: RW, from: owner.get(read), to: owner.get(write), fromStep: read, toStep: write };
      return { links: withJoinedOrder([...this.pathTo(new PathFinder(graph), write, read), missed]), isCycle: true };
    }
    if (this.pairs.size === 0) return undefined;
    const commits = new Graph(graph.size, this.pairs.size + graph.target.length);
    for (let pair = 0; pair < this.pairs.size; pair += 1)
      commits.add(
        this.pairs.first.get(pair),
        this.pairs.second.get(pair),
        WW,
        this.writes.get(pair),
        reads.source.get(this.reads.get(pair)),
      );
    for (let from = 0; from < graph.size; from += 1)
      for (let edge = graph.firstEdge.get(from); edge !== NONE; edge = graph.nextEdge.get(edge))
        if ((graph.kind.get(edge) & this.kinds) !== 0)
          commits.add(from, graph.target.get(edge), graph.kind.get(edge), graph.fromStep.get(edge), graph.toStep.get(edge));
    const cycle = shortestCycle(commits, new Components(commits, { kinds: this.kinds | WW }));
    return cycle === undefined ? undefined : this.explained(withJoinedOrder(cycle));
  }

  private explained(cycle: readonly Link[]): Witness {
    const { words, graph } = this.dependencies;
    const finder = new PathFinder(graph);
    const support: number[] = [];
    const links = cycle.map((link): Link => {
      if (link.kind !== WW) return link;
      const read = this.reads.get(this.pairs.find(link.from, link.to));
      const path = withJoinedOrder(this.pathTo(finder, link.fromStep, read));
      for (const { to } of path) support.push(to);
      const [only] = path;
      const how =
        only === undefined || path.length > 1
          ? `depends on ${words.owner(link.fromStep)} through ${path
              .slice(1)
              .map(({ from }) => words.transaction(from))
              .join(', ')}`
          : only.kind === WR
            ? `also ${words.did(only.toStep)} from ${words.owner(link.fromStep)}`
            : `followed ${words.owner(link.fromStep)} in the same client`;
      return {
        ...link,
        sentence: `${words.clause(read)} although it ${how}, so ${words.write(link.fromStep)} came before ${words.write(link.toStep)}.`,
      };
    });
    return { links, isCycle: true, support };
  }

  /** Why the write is visible to the read. */
  private pathTo(finder: PathFinder, write: number, read: number): Link[] {
    const { history, reads } = this.dependencies;
    const { steps, transactions } = history;
    const from = steps.transaction.get(write);
    const to = steps.transaction.get(read);
    const direct = history
      .stepsOf(to)
      .find((step) => reads.source.get(step) !== NONE && steps.transaction.get(reads.source.get(step)) === from);
    if (direct !== undefined) return [readFrom(history, reads.source.get(direct), direct)];
    const isSameClient =
      transactions.client.get(from) === transactions.client.get(to) && transactions.outcome.get(from) === OK && from < to;
    if (isSameClient && (this.kinds & PROCESS) !== 0) return [{ kind: PROCESS, from, to, fromStep: NONE, toStep: NONE }];
    return finder.find(from, to, { paths: { kinds: this.kinds } }) ?? [];
  }
}
