/**
 * Explains why a few transactions violate a level, in Adya's terms. If the known dependencies have no forbidden cycle, it takes two
 * transactions that wrote one key, and shows a cycle for either order of their writes, or further cases.
 */
import { addTo } from '../../../src/core/index.ts';
import { type Anomaly, type Case, type Rule, rules, type Witness } from '../anomalies.ts';
import { NONE } from '../columns.ts';
import { isAntiDependency, ruleOf, simpleCycle, withJoinedOrder } from '../cycles.ts';
import { type Link, PROCESS, REALTIME, RW, WR, WW } from '../graph.ts';
import { OK } from '../history.ts';
import { readFrom } from '../reads.ts';
import type { Words } from '../words.ts';
import type { Accesses } from './accesses.ts';
import { type Effort, within } from './effort.ts';
import type { Demands, Visibility } from './precedence.ts';

/** The anomaly that each visibility forbids, and the one before it allows. */
const ruleOfVisibility: Readonly<Record<Visibility, Rule>> = {
  cursor: 'lost-update',
  update: 'write-conflict',
  parallel: 'g-single-item',
  snapshot: 'g-nonadjacent-item',
  serial: 'g2-item',
};

/** Bounds the recursion. */
const NESTED_CASES_MAX = 200;

/** Two transactions that wrote common keys, with their versions of each. */
interface Conflict {
  readonly writers: readonly [number, number];
  readonly versions: (readonly [number, number])[];
}

interface Dependency extends Link {
  /** The conflict whose assumed order it follows from. */
  readonly assumes?: Conflict;
}

type Tree = { readonly uses: ReadonlySet<Conflict | undefined> } & (
  | { readonly cycle: readonly Dependency[] }
  | { readonly conflict: Conflict; readonly branches: readonly [Tree, Tree] }
);

/** The transactions must violate the demands. */
export function explainCore(accesses: Accesses, words: Words, demands: Demands, effort: Effort): Anomaly {
  const { visibility, order } = demands;
  const { transactions: support, observed } = accesses;
  const anomaly = { rule: ruleOfVisibility[visibility], order, presumesCommit: false, support };
  const tree = within(() => new Splitter(accesses, words, demands, effort).split());
  if (typeof tree === 'string' || 'tooDeep' in tree) {
    const conclusion = `A complete search found a forbidden cycle among these ${support.length} transactions for every order of their writes. The cases are too many to show.`;
    return { ...anomaly, steps: support.flatMap((transaction) => observed.history.stepsOf(transaction)), conclusion };
  }
  const cases = casesOf(tree, '', accesses, words);
  const witness: Witness = 'cycle' in tree ? { links: tree.cycle, isCycle: true } : { cases };
  if (visibility === 'cursor' || visibility === 'update') return { ...anomaly, ...witness };
  // A level that forbids the mildest cycle forbids them all.
  const cycles = 'cycle' in tree ? [tree.cycle] : cases.map(({ links }) => links).filter((links) => links.length > 0);
  const mildest = cycles.reduce((rank, cycle) => Math.max(rank, rules.indexOf(ruleOf(cycle))), rules.indexOf('g-single-item'));
  return { ...anomaly, rule: rules[mildest] as Rule, ...witness };
}

function casesOf(tree: Tree, prefix: string, accesses: Accesses, words: Words): Case[] {
  if ('cycle' in tree) return [];
  const { versions } = tree.conflict;
  const keys = versions.map(([version]) => words.key(accesses.citedStepOf(version))).join(' and ');
  const verb = accesses.observed.lists === undefined ? 'wrote' : 'appended to';
  // The case that ends at once comes first, so that the reader need not keep it in mind.
  const sides = 'cycle' in tree.branches[0] || !('cycle' in tree.branches[1]) ? ([0, 1] as const) : ([1, 0] as const);
  return sides.flatMap((side, i) => {
    const branch = tree.branches[side];
    const [earlier, later] = [side, 1 - side].map((each) => accesses.citedStepOf(versions[0]?.[each] as number)) as [number, number];
    const label = `${prefix}${i + 1}`;
    const assumption = `${i === 0 ? 'Suppose that' : 'Otherwise,'} ${words.owner(earlier)} ${verb} ${keys} before ${words.owner(later)} did.`;
    const own = { label, earlier, later, assumption, links: 'cycle' in branch ? branch.cycle : [] };
    return [own, ...casesOf(branch, `${label}.`, accesses, words)];
  });
}

class Splitter {
  private readonly accesses: Accesses;
  private readonly words: Words;
  private readonly visibility: Visibility;
  private readonly effort: Effort;
  /** By the transaction that they leave, with its number in the history. A search prefers `flows`, which more levels respect. */
  private readonly flows = new Map<number, Dependency[]>();
  private readonly misses = new Map<number, Dependency[]>();
  private readonly open: Conflict[] = [];

  constructor(accesses: Accesses, words: Words, { visibility, order }: Demands, effort: Effort) {
    this.accesses = accesses;
    this.words = words;
    this.visibility = visibility;
    this.effort = effort;
    effort.spend(50 * accesses.size ** 2);
    const conflicts = this.addObserved();
    if (order !== 'data') this.addTime(order === 'realtime');
    // Paths are taken before any order is added, so that each reason cites only what was observed.
    const paths = conflicts.map(({ writers: [a, b] }) => [this.walk(a, b, [0], () => 0, false), this.walk(b, a, [0], () => 0, false)]);
    for (const [i, conflict] of conflicts.entries()) {
      const side = paths[i]?.findIndex((path) => path !== undefined) ?? NONE;
      if (side === NONE) this.open.push(conflict);
      else for (const each of this.consequences(conflict, side, paths[i]?.[side])) this.add(each);
    }
  }

  split(): Tree | { readonly tooDeep: true } {
    const cycles = this.accesses.transactions.flatMap((transaction) => {
      const cycle = this.cycleThrough(transaction);
      return cycle === undefined ? [] : [cycle];
    });
    const [shortest] = cycles.sort((a, b) => a.length - b.length);
    return shortest === undefined ? (this.splitOn(this.open, 0) ?? { tooDeep: true }) : leafOf(shortest);
  }

  /** Prefers a conflict with a cycle for both orders, then one with a cycle for one order, and short cycles. */
  private splitOn(open: readonly Conflict[], depth: number): Tree | undefined {
    const noCycle = 2 * this.accesses.size + 1;
    const [best] = open
      .map((conflict) => {
        const cycles = [0, 1].map((side) => this.assuming(conflict, side, () => this.cycleThrough(conflict.writers[1 - side] as number)));
        return { conflict, cycles, cost: cycles.reduce((sum, cycle) => sum + (cycle?.length ?? noCycle), 0) };
      })
      .sort((a, b) => a.cost - b.cost);
    if (best === undefined) throw new Error("transactions that violate a level have no cycle; this is a bug in Faultline's checker");
    if (depth === NESTED_CASES_MAX) return undefined;
    const { conflict, cycles } = best;
    const rest = open.filter((each) => each !== conflict);
    const branches: Tree[] = [];
    for (const [side, cycle] of cycles.entries()) {
      const branch = cycle === undefined ? this.assuming(conflict, side, () => this.splitOn(rest, depth + 1)) : leafOf(cycle);
      if (branch === undefined || !branch.uses.has(conflict)) return branch;
      branches.push(branch);
    }
    return { conflict, branches: branches as [Tree, Tree], uses: new Set(branches.flatMap(({ uses }) => [...uses])) };
  }

  private assuming<Result>(conflict: Conflict, side: number, act: () => Result): Result {
    const added = this.consequences(conflict, side, undefined);
    for (const each of added) this.add(each);
    const result = act();
    for (const each of added) (isAntiDependency(each) ? this.misses : this.flows).get(each.from)?.pop();
    return result;
  }

  private add(dependency: Dependency): void {
    this.effort.spend(50);
    if (dependency.from !== dependency.to) addTo(isAntiDependency(dependency) ? this.misses : this.flows, dependency.from, dependency);
  }

  /** Adds what reads show directly, and returns the conflicts whose order they do not show. */
  private addObserved(): Conflict[] {
    const { accesses } = this;
    const { reads, writes, observed } = accesses;
    const byKey = accesses.writesByKey();
    for (let read = 0; read < reads.owner.length; read += 1) {
      const version = reads.version.get(read);
      const step = reads.step.get(read);
      if (accesses.writerOf(version) !== NONE) this.add(readFrom(observed.history, writes.step.get(version), step));
      else for (const write of byKey[accesses.versions.key.get(version)] ?? []) this.add(this.link(RW, step, accesses.citedStepOf(write)));
    }
    const conflicts = new Map<number, Conflict>();
    const placeOf = (write: number): number => accesses.placeOf(write) || Number.POSITIVE_INFINITY;
    for (const ofKey of byKey)
      for (const [i, a] of ofKey.entries())
        for (const b of ofKey.slice(i + 1)) {
          this.effort.spend(50);
          if (placeOf(a) !== placeOf(b)) {
            for (const each of placeOf(a) < placeOf(b) ? this.overwrite(a, b) : this.overwrite(b, a)) this.add(each);
            continue;
          }
          const pair = writes.owner.get(a) * accesses.size + writes.owner.get(b);
          const { from, to } = this.link(WW, writes.step.get(a), writes.step.get(b));
          const conflict = conflicts.get(pair) ?? { writers: [from, to], versions: [] };
          conflicts.set(pair, conflict);
          conflict.versions.push([a, b]);
        }
    return [...conflicts.values()];
  }

  private addTime(includesRealTime: boolean): void {
    const { transactions, observed } = this.accesses;
    const { outcome, invocation, completion, client } = observed.history.transactions;
    for (const from of transactions.filter((each) => outcome.get(each) === OK))
      for (const to of transactions.filter((each) => completion.get(from) < invocation.get(each))) {
        const kind = client.get(from) === client.get(to) ? PROCESS : REALTIME;
        if (kind === PROCESS || includesRealTime) this.add({ kind, from, to, fromStep: NONE, toStep: NONE });
      }
  }

  private link(kind: number, fromStep: number, toStep: number): Link {
    const owner = this.accesses.observed.history.steps.transaction;
    return { kind, from: owner.get(fromStep), to: owner.get(toStep), fromStep, toStep };
  }

  /** The dependencies that follow if one version of a key comes before another. */
  private overwrite(earlier: number, later: number): Link[] {
    const { accesses } = this;
    const { reads, versions } = accesses;
    const links = [this.link(WW, accesses.citedStepOf(earlier), accesses.citedStepOf(later))];
    for (let read = versions.firstRead.get(earlier); read !== NONE; read = reads.nextOfVersion.get(read))
      links.push(this.link(RW, reads.step.get(read), accesses.citedStepOf(later)));
    return links.filter(({ from, to }) => from !== to);
  }

  /** What follows if the writer at `side` comes first: because of a path to the other, or else by assumption. */
  private consequences(conflict: Conflict, side: number, path: readonly Link[] | undefined): Dependency[] {
    const { words } = this;
    const why =
      path === undefined
        ? ' in this case'
        : `: ${withJoinedOrder(path)
            .map((link) => this.clauseOf(link))
            .join(', and ')}`;
    return conflict.versions
      .flatMap((versions) => this.overwrite(versions[side] as number, versions[1 - side] as number))
      .map((link) => {
        const before = words.clause(link.fromStep);
        const write = words.write(link.toStep);
        const older = link.kind === RW && path !== undefined ? ` than ${words.transaction(conflict.writers[side] as number)}'s` : '';
        const sentence =
          link.kind === RW ? `${before}, and so missed ${write}, which is newer${older}` : `${before}, and ${write} is newer`;
        return { ...link, sentence: `${sentence}${why}.`, ...(path === undefined ? { assumes: conflict } : {}) };
      });
  }

  private clauseOf({ kind, from, to, fromStep, toStep }: Link): string {
    const { words } = this;
    if (kind === WR) return `${words.clause(toStep)} from ${words.transaction(from)}`;
    if (kind === WW) return `${words.write(fromStep)} to ${words.key(fromStep)} comes before ${words.write(toStep)}`;
    if (kind === PROCESS) return `${words.transaction(from)} ran before ${words.transaction(to)} in the same client`;
    return `${words.transaction(from)} completed before ${words.transaction(to)} began`;
  }

  /** A shortest cycle through the transaction that the level forbids. */
  private cycleThrough(start: number): Dependency[] | undefined {
    const { visibility } = this;
    if (visibility === 'serial') return this.walk(start, start, [0], () => 0);
    // The state is the number of anti-dependencies: so far, or just now.
    if (visibility === 'parallel') return this.walk(start, start, [0, 1], (state, isMiss) => (isMiss ? state + 1 : state));
    if (visibility === 'snapshot') {
      const next = (state: number, isMiss: boolean): number => (isMiss ? state + 1 : 0);
      const a = this.walk(start, start, [0], next);
      const b = this.walk(start, start, [1], next);
      return a === undefined || (b !== undefined && b.length < a.length) ? b : a;
    }
    const { key } = this.accesses.observed.history.steps;
    const isForbidden = (flow: Link, miss: Link): boolean =>
      visibility === 'update' || (flow.kind === WW && key.get(flow.fromStep) === key.get(miss.fromStep));
    for (const there of [...(this.flows.get(start) ?? []), ...(this.misses.get(start) ?? [])]) {
      const isMiss = isAntiDependency(there);
      const leaving = (isMiss ? this.flows : this.misses).get(there.to) ?? [];
      this.effort.spend(1 + leaving.length);
      const back = leaving.find((each) => each.to === start && (isMiss ? isForbidden(each, there) : isForbidden(there, each)));
      if (back !== undefined) return [there, back];
    }
    return this.walk(start, start, [0], () => 0, false);
  }

  /** Breadth-first search in the states 0 and 1. It begins in the first of `states`, and may end in any of them. */
  private walk(
    start: number,
    end: number,
    states: readonly number[],
    next: (state: number, isMiss: boolean) => number,
    mayMiss = true,
  ): Dependency[] | undefined {
    type Visit = { readonly at: number; readonly state: number; readonly by?: Dependency; readonly parent?: Visit };
    const queue: Visit[] = [{ at: start, state: states[0] as number }];
    const seen = new Set<number>();
    for (const parent of queue) {
      const leaving = [...(this.flows.get(parent.at) ?? []), ...((mayMiss && this.misses.get(parent.at)) || [])];
      this.effort.spend(8 + 2 * leaving.length);
      for (const by of leaving) {
        const state = next(parent.state, isAntiDependency(by));
        if (state > 1 || seen.has(2 * by.to + state)) continue;
        seen.add(2 * by.to + state);
        const visit = { at: by.to, state, by, parent };
        queue.push(visit);
        if (by.to !== end || !states.includes(state)) continue;
        const path: Dependency[] = [];
        for (let each: Visit | undefined = visit; each?.by !== undefined; each = each.parent) path.push(each.by);
        return path.reverse();
      }
    }
    return undefined;
  }
}

/** The cycle begins with its earliest transaction. */
function leafOf(walk: readonly Dependency[]): Tree {
  const links: readonly Dependency[] = simpleCycle(walk);
  const first = links.findIndex(({ from }) => links.every((other) => from <= other.from));
  return { cycle: [...links.slice(first), ...links.slice(0, first)], uses: new Set(links.map(({ assumes }) => assumes)) };
}
