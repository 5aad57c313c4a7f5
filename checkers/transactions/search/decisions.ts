/**
 * Chooses which levels to search, and how long. An order for a stronger level proves the promised one too, and is easier to find, because
 * the order of clients and real time leave few choices. So the strongest level goes first, and each gets a share that grows in rounds.
 *
 * A store with stale snapshots has no such level. But it still commits its writers in real time, and with that guess, a transaction can have
 * read only between the writes that it saw and their successors. An order that is found with a guess is a proof like any other.
 */
import type { ConsistencyLevel } from '../../../src/core/index.ts';
import { NONE } from '../columns.ts';
import { implies } from '../levels.ts';
import type { Analysis } from '../reads.ts';
import { reduce } from '../reduce.ts';
import { Accesses, likelyOrder, type Observed } from './accesses.ts';
import { explainCore } from './cases.ts';
import { Effort, type Limit, type Limits, within } from './effort.ts';
import { type Found, findOrder } from './find-order.ts';
import type { Demands, Guess } from './precedence.ts';
import { replays } from './replay.ts';

export type SearchLimits = Limits;

/** No level comes before a weaker one. Without predicates, consistent view is the third of them, and repeatable read is serializable. */
const demandsOf: ReadonlyMap<ConsistencyLevel, Demands> = new Map<ConsistencyLevel, Demands>([
  ['cursor-stability', { visibility: 'cursor', order: 'data' }],
  ['update-atomic', { visibility: 'update', order: 'data' }],
  ['parallel-snapshot-isolation', { visibility: 'parallel', order: 'data' }],
  ['snapshot-isolation', { visibility: 'snapshot', order: 'data' }],
  ['strong-session-snapshot-isolation', { visibility: 'snapshot', order: 'process' }],
  ['strong-snapshot-isolation', { visibility: 'snapshot', order: 'realtime' }],
  ['serializable', { visibility: 'serial', order: 'data' }],
  ['strong-session-serializable', { visibility: 'serial', order: 'process' }],
  ['strict-serializable', { visibility: 'serial', order: 'realtime' }],
]);
type Attempt = readonly [ConsistencyLevel, Demands];
const strongestFirst: readonly Attempt[] = [...demandsOf].reverse();

/** The share of a level in the first round: this many steps, and more for each transaction, read and write. */
const FIRST_SHARE_STEPS = 50_000_000;
const FIRST_SHARE_STEPS_PER_ACCESS = 1000;
const SHARE_GROWTH = 4;
/** A guess that is right leaves few choices, so it needs less. */
const SHARE_OF_GUESS = 1 / 4;
/** For later guesses, in events. Clocks of clients differ, and a store may acknowledge a write before it gives the write its place. */
const SLACK = 64;
const RETRIES_MAX = 8;
/** Where a guess fails, a search without it takes this many steps, and includes gaps of up to this many transactions. */
const SUSPECTS_STEPS = 10_000_000;
const GAP_MAX = 2000;
/** For all levels that the verdict does not depend on. A search is not begun unless it can have the second number for each access. */
const OTHER_LEVELS_STEPS = 20_000_000;
const STEPS_PER_ACCESS_MIN = 100;
/** For each of the three parts of an explanation: finding the weakest level, the fewest transactions, and the cases. */
const EXPLANATION_STEPS = 30_000_000;
/** A violation is also looked for at weaker levels among this many transactions on each side of those that showed it. */
const NEIGHBOURS = 24;

/** Whether the level can depend on a search. */
export function isSearched(level: ConsistencyLevel): boolean {
  return implies(level, 'cursor-stability') || implies(level, 'update-atomic');
}

export class Decisions {
  /** The limit that ended the search for the promised level. */
  limit: Limit | undefined;
  /** The transactions in an order of commits that was found for the promised level, or for a stronger one. */
  commitOrder: number[] | undefined;
  /** By level: transactions that have no order at that level, but only because of their open reads. No anomaly shows that. */
  readonly blocked: Map<ConsistencyLevel, readonly number[]> = new Map();
  /** The steps of all searches. */
  spent = 0;
  private readonly analysis: Analysis & Observed;
  private readonly limits: Limits;
  private readonly proven: ConsistencyLevel[];
  private readonly beforeExplaining: () => void;
  private all: Accesses | undefined;
  /** The place of each transaction in `all`. */
  private ranks = new Int32Array(0);
  private isConcatenated = false;
  /** Transactions that contradicted a guess without violating its level. */
  private readonly misguessed = new Set<number>();

  /** `proven`: levels that need no search. `beforeExplaining` may add anomalies that say more than a search can. */
  constructor(analysis: Analysis & Observed, limits: Limits, proven: readonly ConsistencyLevel[], beforeExplaining: () => void) {
    this.analysis = analysis;
    this.limits = limits;
    this.proven = [...proven];
    this.beforeExplaining = beforeExplaining;
  }

  isProven(level: ConsistencyLevel): boolean {
    return this.proven.some((each) => implies(each, level));
  }

  /** Ends when the level is proven, an anomaly refutes it, it is `blocked`, or `limit` is set. */
  decide(promised: ConsistencyLevel): void {
    const tooLarge = new Set<ConsistencyLevel>();
    for (let thoroughness = 1; this.isOpen(promised) && this.limit === undefined; thoroughness *= SHARE_GROWTH) {
      const candidates = strongestFirst.filter(([level]) => implies(level, promised) && this.isOpen(level) && !tooLarge.has(level));
      if (candidates.length === 0) this.limit = 'memory';
      for (const [level, demands] of this.attempts(candidates)) {
        if (!this.isOpen(promised) || this.limit !== undefined) return;
        if (!this.isOpen(level) || tooLarge.has(level)) continue;
        const share = (FIRST_SHARE_STEPS + FIRST_SHARE_STEPS_PER_ACCESS * this.accesses().weight) * thoroughness;
        const result = this.search(level, demands, demands.guess === undefined ? share : share * SHARE_OF_GUESS, thoroughness);
        if (result === 'memory' && demands.guess === undefined) tooLarge.add(level);
        else if (result === 'time' || (result === 'steps' && this.spent >= this.limits.steps)) this.limit = result;
        else if (Array.isArray(result)) this.commitOrder = result;
      }
    }
  }

  /** Decides the other levels too, as far as that takes little work. */
  survey(): void {
    const { history, reads } = this.analysis;
    const end = this.spent + OTHER_LEVELS_STEPS;
    const needed = STEPS_PER_ACCESS_MIN * (history.size + reads.counts.reads + reads.counts.writes);
    const isDue = (level: ConsistencyLevel): boolean => this.isOpen(level) && end - this.spent >= needed;
    for (const [level, own] of strongestFirst) {
      if (!isDue(level)) continue;
      for (const demands of own.order === 'data' ? [{ ...own, guess: this.guess(0, new Set()) }, own] : [own])
        if (isDue(level)) this.search(level, demands, Math.max(needed, (end - this.spent) / 2), 1);
    }
  }

  /** The levels with an order of time, then the others with ever weaker guesses, and last without a guess. */
  private *attempts(levels: readonly Attempt[]): Generator<Attempt> {
    const unordered = levels.filter(([, { order }]) => order === 'data');
    yield* levels.filter((each) => !unordered.includes(each));
    for (const [level, demands] of unordered) yield [level, { ...demands, guess: this.guess(0, new Set()) }];
    for (let retries = 0, exempted = NONE; retries < RETRIES_MAX && exempted < this.misguessed.size; retries += 1) {
      exempted = this.misguessed.size;
      for (const [level, demands] of unordered) yield [level, { ...demands, guess: this.guess(SLACK, this.misguessed) }];
    }
    yield* unordered;
  }

  private guess(slack: number, exempt: ReadonlySet<number>): Guess {
    this.accesses();
    return this.isConcatenated ? { order: 'process', slack: 0, exempt } : { order: 'realtime', slack, exempt };
  }

  private isOpen(level: ConsistencyLevel): boolean {
    const isBlocked = [...this.blocked.keys()].some((weaker) => implies(level, weaker));
    return !this.isProven(level) && !this.analysis.anomalies.refutes(level) && !isBlocked;
  }

  private accesses(): Accesses {
    if (this.all !== undefined) return this.all;
    const { likely, isConcatenated } = likelyOrder(this.analysis);
    this.isConcatenated = isConcatenated;
    this.ranks = new Int32Array(this.analysis.history.size);
    for (let rank = 0; rank < likely.length; rank += 1) this.ranks[likely[rank] as number] = rank;
    this.all = new Accesses(this.analysis, likely, true);
    return this.all;
  }

  /** Returns the order of commits if there is one. */
  private search(level: ConsistencyLevel, demands: Demands, steps: number, thoroughness: number): number[] | 'none' | Limit {
    const { guess, ...promised } = demands;
    const { openReads } = this.analysis.history;
    const attempt = (accesses: Accesses, demanded: Demands, most: number): Found | Limit => {
      const effort = new Effort({ ...this.limits, steps: Math.min(most, this.limits.steps - this.spent) });
      const result = within(() => findOrder(accesses, demanded, effort, thoroughness));
      this.spent += effort.steps;
      return result;
    };
    let found = attempt(this.accesses(), demands, steps);
    if (guess === undefined && typeof found === 'object' && 'core' in found && found.core.some((each) => openReads.has(each))) {
      const { core } = found;
      found = attempt(new Accesses(this.analysis, this.sorted(core)), promised, steps);
      if (typeof found === 'object' && 'schedule' in found) {
        this.blocked.set(level, core);
        // Repeatable read differs only in predicates, whose misses are then left out of the history.
        if (level === 'serializable') this.blocked.set('repeatable-read', core);
        return 'none';
      }
    }
    // A wrong guess proves nothing, but shows where to look.
    if (guess !== undefined && typeof found === 'object' && 'core' in found) {
      const suspects = found.core;
      found = attempt(this.around(suspects, true), promised, Math.min(steps, SUSPECTS_STEPS * thoroughness));
      if (typeof found === 'string' || 'schedule' in found) {
        for (const transaction of suspects) this.misguessed.add(transaction);
        return 'none';
      }
    }
    if (typeof found === 'string') return found;
    if ('core' in found) {
      this.refuteAround(found.core, level);
      if (this.isOpen(level)) throw new Error(`no anomaly refutes ${level}; this is a bug in Faultline's checker`);
      return 'none';
    }
    if (!replays(this.analysis, demands, found.schedule))
      throw new Error(`the order that was found for ${level} does not explain the history; this is a bug in Faultline's checker`);
    this.proven.push(level);
    return found.schedule.filter((event) => event >= 0);
  }

  /** Adds an anomaly for each of the weakest levels that the transactions around the core violate. The core itself violates `level`. */
  private refuteAround(core: readonly number[], level: ConsistencyLevel): void {
    this.beforeExplaining();
    const around = this.around(core, false);
    const effort = explanationEffort();
    for (const [other, its] of demandsOf) {
      if (!this.isOpen(other)) continue;
      const found = other === level ? { core } : within(() => findOrder(around, its, effort));
      if (typeof found !== 'string' && 'core' in found) this.report(its, this.sorted(found.core));
    }
  }

  /** The transactions with their neighbours, and the sources of these. `fillsGaps`: also with those between two that are not far apart. */
  private around(core: readonly number[], fillsGaps: boolean): Accesses {
    const { transactions } = this.accesses();
    const ranks = this.sorted(core).map((transaction) => this.ranks[transaction] as number);
    const near = new Set<number>();
    for (const [i, rank] of ranks.entries()) {
      const next = ranks[i + 1] ?? rank;
      const last = fillsGaps && next - rank <= GAP_MAX ? next : rank;
      for (const each of transactions.slice(Math.max(0, rank - NEIGHBOURS), last + NEIGHBOURS + 1)) near.add(each);
    }
    return new Accesses(this.analysis, this.sorted(this.withSources(near)));
  }

  /** In their likely order. */
  private sorted(transactions: Iterable<number>): number[] {
    return [...transactions].sort((a, b) => (this.ranks[a] as number) - (this.ranks[b] as number));
  }

  private withSources(transactions: ReadonlySet<number>): Set<number> {
    const { history, reads } = this.analysis;
    const all = new Set(transactions);
    for (const transaction of transactions)
      for (const step of history.stepsOf(transaction))
        if (reads.source.get(step) !== NONE) all.add(history.steps.transaction.get(reads.source.get(step)));
    return all;
  }

  private report(demands: Demands, core: readonly number[]): void {
    const { analysis } = this;
    const effort = explanationEffort();
    let isSpent = false;
    const violates = (some: readonly number[]): boolean => {
      const found = within(() => findOrder(new Accesses(analysis, some), demands, effort));
      isSpent = typeof found === 'string';
      return typeof found !== 'string' && 'core' in found;
    };
    const fewest = reduce(core, violates, () => isSpent).toSorted((a, b) => a - b);
    analysis.anomalies.add(explainCore(new Accesses(analysis, fewest), analysis.words, demands, explanationEffort()));
  }
}

/** A violation is certain by now, so its explanation does not depend on the clock. Its steps bound its memory. */
function explanationEffort(): Effort {
  return new Effort({ steps: EXPLANATION_STEPS, memoryBytes: Number.POSITIVE_INFINITY });
}
