/**
 * When an operation that changes the state may be dropped: when no remaining operation can detect that it was there. Other drops are
 * unsound: without the write that a read saw, a valid history becomes invalid.
 *
 * Let L be an order that explains the history and contains the operation o. Without o, the states differ from its position on, until they
 * are equal again; the pairs of `Influence` are all pairs of states that can occur meanwhile. L without o is still possible unless some
 * operation a that `detects` is in L after o, and before an operation that `ends` the influence. The order of time excludes that if
 *   - a returned before o was called, or
 *   - some w that ends the influence, whose outcome is known (so that it is in L), was called after o returned, and returned before a was
 *     called: then L has o, w, a in this order.
 * If time excludes it for every a, o may be dropped. If o has an unknown outcome and is not in L, L does not change. The proof relies only
 * on the model's `step`, and on the guarantees of `classes` and `observes`.
 *
 * Stand-ins. Let there be c remaining operations that could detect o, and c others, each open at least as long as o, that do the same as o
 * wherever o is possible. If each of these c + 1 operations ends the influence of each other, then o may be dropped too: no two of them
 * have influence at the same moment, so at least one is detected by no operation and can be removed from L. If that one is o, it is gone.
 * If it is another, it takes the position of o, which is allowed since it was open then. (One that is not in L takes that position at
 * once.)
 *
 * This keeps valid histories valid, but could leave a stale read without the write of its value: correct, but useless for a reader. So
 * there are two more conditions. While any remaining operation detects the drop, one operation that does the same as the dropped one stays.
 * And each drop must remain justified: the operation w or the stand-ins that allowed it may be dropped later only if other remaining
 * operations allow it too.
 */

import { identity } from '../canonical.ts';
import { firstIndex } from '../first-index.ts';
import type { Model } from '../model.ts';
import { operationText, type Piece } from './piece.ts';

/**
 * Maximum number of stand-ins tried for one operation, earliest first. More are hardly ever needed: one for each operation that detects the
 * drop.
 */
const standInsLimit = 64;

/** Drops operations from a history that is being weakened, and records which operations excuse each drop. */
export class Dropping {
  /** In order of their calls. */
  readonly pieces: readonly Piece[];
  private readonly gone: Uint8Array;
  private readonly behaviours: Behaviours;
  private readonly rows: readonly number[];
  private readonly detecting = new Map<number, readonly number[]>();
  /** The drops that each operation excuses. */
  private readonly excused = new Map<number, Set<number>>();
  /** Operations that the current drop may rely on. */
  private witnesses: readonly number[] = [];

  /** `dropped` are the pieces that are dropped already, excused by remaining ones. */
  constructor(pieces: readonly Piece[], dropped: ReadonlySet<Piece>, behaviours: Behaviours) {
    this.pieces = pieces;
    this.behaviours = behaviours;
    this.gone = Uint8Array.from(pieces, (piece) => (dropped.has(piece) ? 1 : 0));
    this.rows = pieces.map((piece) => behaviours.rowOf.get(piece) ?? -1);
    this.witnesses = this.positions(0);
    for (const index of this.positions(1)) this.enter(index, this.excuses(index) ?? []);
  }

  left(): Piece[] {
    return this.positions(0).map((i) => this.pieces[i] as Piece);
  }

  /** The dropped operations that need an excuse because a remaining operation detects them, and whether every drop is excused. */
  excusedDrops(): { pieces: Set<Piece>; all: boolean } {
    this.witnesses = this.positions(0);
    const excuses = this.positions(1).map((index) => ({ piece: this.pieces[index] as Piece, found: this.excuses(index) }));
    const pieces = excuses.filter(({ found }) => found !== undefined && found.length > 0).map(({ piece }) => piece);
    return { pieces: new Set(pieces), all: excuses.every(({ found }) => found !== undefined) };
  }

  /** Drops what it can, newest first, because the operations that detect a drop come later. Returns the dropped indexes. */
  drop(indexes: readonly number[], isLate: () => boolean = () => false): number[] {
    const avoided = new Set(indexes);
    this.witnesses = this.positions(0).filter((i) => !avoided.has(i));
    return indexes.toSorted((a, b) => b - a).filter((index) => !isLate() && this.gone[index] === 0 && this.dropOne(index));
  }

  restore(indexes: readonly number[]): void {
    for (const index of indexes) this.gone[index] = 0;
  }

  private positions(gone: 0 | 1): number[] {
    return [...this.pieces.keys()].filter((i) => this.gone[i] === gone);
  }

  private dropOne(index: number): boolean {
    const excuses = this.excuses(index);
    if (excuses === undefined) return false;
    this.gone[index] = 1;
    const dependents = [...(this.excused.get(index) ?? [])].filter((dependent) => this.gone[dependent] === 1);
    const renewed = dependents.map((dependent) => this.excuses(dependent));
    if (renewed.some((found) => found === undefined)) {
      this.gone[index] = 0;
      return false;
    }
    this.enter(index, excuses);
    dependents.forEach((dependent, i) => {
      this.enter(dependent, renewed[i] ?? []);
    });
    return true;
  }

  private enter(dropped: number, excuses: readonly number[]): void {
    for (const excuse of excuses) this.excused.set(excuse, (this.excused.get(excuse) ?? new Set()).add(dropped));
  }

  /** The operations that excuse dropping this one; undefined if it may not be dropped. */
  private excuses(index: number): readonly number[] | undefined {
    const influence = this.influence(index);
    if (influence === undefined) return undefined;
    const detecting = this.allDetecting(index, influence);
    if (detecting.length === 0) return [];
    const alike = this.pieces.some((_, i) => i !== index && this.gone[i] === 0 && this.covers(i, index));
    if (!alike) return undefined;
    const end = this.endOfInfluence(index, influence);
    const detectors = detecting.filter((other) => this.mayDetect(other, index, end.position));
    return detectors.length === 0 ? end.by : this.standIns(index, detectors);
  }

  private allDetecting(index: number, { detects }: Influence): readonly number[] {
    const row = this.rows[index] ?? -1;
    const known = this.detecting.get(row) ?? this.pieces.flatMap((_, i) => (detects.has(this.rows[i] ?? -1) ? [i] : []));
    this.detecting.set(row, known);
    return known.filter((other) => other !== index && this.gone[other] === 0);
  }

  private mayDetect(other: number, index: number, end: number): boolean {
    const { from, to } = this.pieces[other] as Piece;
    return to >= (this.pieces[index]?.from ?? 0) && from <= end;
  }

  /** The earliest return of an operation that ends the influence and certainly comes later. */
  private endOfInfluence(index: number, { ends }: Influence): { position: number; by: readonly number[] } {
    const { to } = this.pieces[index] as Piece;
    let end: { position: number; by: readonly number[] } = { position: Number.POSITIVE_INFINITY, by: [] };
    for (let at = this.firstCalledAfter(to); at < this.witnesses.length; at += 1) {
      const i = this.witnesses[at] as number;
      const other = this.pieces[i] as Piece;
      if (other.from > end.position) break;
      if (!other.unknown && this.gone[i] === 0 && other.to < end.position && ends.has(this.rows[i] ?? -1))
        end = { position: other.to, by: [i] };
    }
    return end;
  }

  private firstCalledAfter(position: number): number {
    return firstIndex(this.witnesses.length, (i) => (this.pieces[this.witnesses[i] as number]?.from ?? 0) > position);
  }

  private standIns(index: number, detectors: readonly number[]): readonly number[] | undefined {
    const { from, to } = this.pieces[index] as Piece;
    if (!this.ends(index, index)) return undefined;
    const candidates = this.witnesses
      .filter((i) => this.gone[i] === 0 && i !== index && (this.pieces[i]?.from ?? 0) <= from && (this.pieces[i]?.to ?? 0) >= to)
      .filter((i) => this.covers(i, index) && this.ends(i, index) && this.ends(index, i) && this.ends(i, i))
      .slice(0, standInsLimit)
      .map((i) => ({ i, detectors: this.detectors(i) }))
      .sort((a, b) => a.detectors.length - b.detectors.length);
    const all = new Set(detectors);
    const chosen: number[] = [];
    for (const candidate of candidates) {
      if (!chosen.every((i) => this.ends(i, candidate.i) && this.ends(candidate.i, i))) continue;
      chosen.push(candidate.i);
      for (const detector of candidate.detectors) all.add(detector);
      if (chosen.length >= all.size) return chosen;
    }
    return undefined;
  }

  private detectors(index: number): readonly number[] {
    const influence = this.influence(index);
    if (influence === undefined) return [...this.pieces.keys()];
    const end = this.endOfInfluence(index, influence);
    return this.allDetecting(index, influence).filter((other) => this.mayDetect(other, index, end.position));
  }

  private influence(index: number): Influence | undefined {
    return this.behaviours.influence(this.rows[index] ?? -1);
  }

  /** Whether `first` is possible in every state in which `second` is, and has the same effect there. */
  private covers(first: number, second: number): boolean {
    return this.behaviours.covers(this.rows[first] ?? -1, this.rows[second] ?? -1);
  }

  /** Whether `first` ends the influence of `second`. */
  private ends(first: number, second: number): boolean {
    return this.influence(second)?.ends.has(this.rows[first] ?? -1) ?? false;
  }
}

/**
 * Limits for `behaviours`: number of states, length of their texts, calls of `step`, and compared steps of pairs. Beyond them it gives up.
 */
const statesLimit = 2048;
const textLimit = 100_000;
const stepsLimit = 1_000_000;
const comparisonsLimit = 2_000_000;

/** Operations grouped by their effect on the states that the history can reach: operations with equal effects share a row. */
export interface Behaviours {
  readonly rowOf: ReadonlyMap<Piece, number>;
  /** The rows that can detect an operation of this row; undefined if there are too many pairs of states to compare. */
  influence(row: number): Influence | undefined;
  /** Whether the first row is possible in every state in which the second is, and has the same effect there. */
  covers(first: number, second: number): boolean;
  /** Whether the row never changes a state. */
  observes(row: number): boolean;
}

/**
 * The operations that can detect whether another one was there. Compare the states without it and with it, step by step from its position
 * on: they form pairs, until both are equal. A row `detects` if in some pair it is possible with the operation and impossible without. A
 * row `ends` the influence if in every pair it is impossible with the operation, or makes both states equal.
 */
export interface Influence {
  readonly detects: ReadonlySet<number>;
  readonly ends: ReadonlySet<number>;
}

/** The pieces with `observes` computed, for a model that does not define it; undefined if there are too many states to inspect. */
export function withObservers<State>(model: Model<State>, pieces: readonly Piece[]): readonly Piece[] | undefined {
  if (model.observes !== undefined) return pieces;
  const known = behaviours(model, pieces);
  return known && pieces.map((piece) => ({ ...piece, observes: !piece.unknown && known.observes(known.rowOf.get(piece) ?? -1) }));
}

/** Undefined if there are too many states to inspect. */
export function behaviours<State>(model: Model<State>, pieces: readonly Piece[]): Behaviours | undefined {
  const actions = [...new Map(pieces.map((piece) => [operationText(piece.operation), piece.operation])).entries()];
  const classOf = model.classes?.(pieces.map(({ operation }) => operation)) ?? ((state: State): unknown => state);
  const states: State[] = [];
  const ids = new Map<unknown, number>();
  let text = 0;
  // The fewest steps to each state. No order is longer than the history, so states at that distance have no next state.
  const levels: number[] = [];
  let level = 0;
  const intern = (state: State): number => {
    const key = identity(classOf(state));
    const known = ids.get(key);
    if (known !== undefined) return known;
    levels.push(level);
    ids.set(key, states.length);
    if (typeof key === 'string') text += key.length;
    return states.push(state) - 1;
  };
  intern(model.init);
  const table: number[][] = actions.map(() => []);
  for (let s = 0; s < states.length; s += 1) {
    if (states.length > statesLimit || text > textLimit || states.length * actions.length > stepsLimit) return undefined;
    level = (levels[s] ?? 0) + 1;
    const isLast = level > pieces.length;
    actions.forEach(([, operation], a) => {
      const next = isLast ? undefined : model.step(states[s] as State, operation);
      table[a]?.push(next === undefined ? impossible : intern(next));
    });
  }
  const rowIds = new Map<string, number>();
  const rows: Int32Array[] = [];
  const rowOfAction = new Map<string, number>();
  actions.forEach(([text], a) => {
    const row = Int32Array.from(table[a] ?? []);
    const known = rowIds.get(row.join());
    const id = known ?? rows.push(row) - 1;
    rowIds.set(row.join(), id);
    rowOfAction.set(text, id);
  });
  const rowOf = new Map(pieces.map((piece) => [piece, rowOfAction.get(operationText(piece.operation)) ?? 0]));
  const cache = new Map<number, Influence | undefined>();
  return {
    rowOf,
    influence(row) {
      if (!cache.has(row)) cache.set(row, computeInfluence(rows, row));
      return cache.get(row);
    },
    observes: (row) => rows[row]?.every((next, state) => next === impossible || next === state) ?? false,
    covers(first, second) {
      const mine = rows[first];
      return first === second || (rows[second]?.every((next, state) => next === impossible || mine?.[state] === next) ?? false);
    },
  };
}

const impossible = -1;

function computeInfluence(rows: readonly Int32Array[], row: number): Influence | undefined {
  const width = rows[row]?.length ?? 0;
  const pairs: (readonly [without: number, having: number])[] = [];
  const seen = new Set<number>();
  const add = (without: number, having: number): void => {
    const id = without * width + having;
    if (without === having || seen.has(id)) return;
    seen.add(id);
    pairs.push([without, having]);
  };
  rows[row]?.forEach((having, without) => {
    if (having !== impossible) add(without, having);
  });
  const detects = new Set<number>();
  const lasts = new Set<number>();
  for (let i = 0; i < pairs.length; i += 1) {
    if (pairs.length * rows.length > comparisonsLimit) return undefined;
    const [without, having] = pairs[i] as (typeof pairs)[number];
    rows.forEach((next, other) => {
      const nextHaving = next[having] ?? impossible;
      const nextWithout = next[without] ?? impossible;
      if (nextHaving === impossible) return;
      if (nextWithout === impossible) detects.add(other);
      else add(nextWithout, nextHaving);
      if (nextWithout !== nextHaving) lasts.add(other);
    });
  }
  return { detects, ends: new Set([...rows.keys()].filter((other) => !lasts.has(other))) };
}
