/**
 * A part D of a history can be cut out if it leads only to configurations that are also possible without it. Let all of D have returned
 * before some moment t, and let every configuration (a state, and which of the open operations took effect) that is possible at t also be
 * possible at t without D. An order that explains the history goes through one of these; its rest explains everything after t, and the
 * configuration can be reached without D. So a valid history stays valid without D. Examples of D: acquire and release of a lock that
 * nobody else wanted, an element that was added and removed again, a whole beginning that leaves nothing.
 *
 * This alone would allow dropping a write that a later read saw, if another write has replaced it before t. To keep the result readable,
 * one operation that does the same must stay while any remaining operation can detect the difference. Nothing is cut out before a moment
 * that the history cannot reach at all.
 */
import { identity } from '../canonical.ts';
import type { Model, Operation } from '../model.ts';
import { behaviours } from './droppable.ts';
import type { Proof } from './piece.ts';
import { operationText, type Piece } from './piece.ts';

/** Whether every configuration at `position` is also possible without the operations in `gone`; false if there are too many to check. */
export function leadsNowhere<State>(model: Model<State>, pieces: readonly Piece[], gone: ReadonlySet<Piece>, position: number): boolean {
  try {
    return new Timeline(model, pieces).leadsNowhere(gone, position);
  } catch (error) {
    if (error instanceof TooMany) return false;
    throw error;
  }
}

/** Cuts out parts that lead nowhere, longest first, while the rest is still impossible. */
export function cutOut<State>(proof: Proof<State>, pieces: readonly Piece[]): readonly Piece[] {
  let current = pieces;
  try {
    for (let length = 2 * current.length; length >= 2; ) {
      const shorter = cutOnce(proof, current, length);
      if (shorter === undefined) length = Math.floor(length / 2);
      else current = shorter;
    }
  } catch (error) {
    if (!(error instanceof TooMany)) throw error;
  }
  return current;
}

function cutOnce<State>(proof: Proof<State>, pieces: readonly Piece[], length: number): readonly Piece[] | undefined {
  const timeline = new Timeline(proof.model, pieces);
  const positions = [...new Set(sortPieceMoments(pieces).map(({ position }) => position))];
  const known = behaviours(proof.model, pieces);
  for (let end = positions.length - 1; end > 0 && !proof.isLate; end -= Math.max(1, length >> 3)) {
    const until = positions[end] as number;
    const since = positions[Math.max(0, end - length)] as number;
    const gone = new Set(
      pieces.filter(({ from, to, unknown, invoke }) => !unknown && from >= since && to < until && !proof.needed?.has(invoke)),
    );
    if (gone.size === 0 || !leavesTheLike(pieces, gone, known) || !timeline.leadsNowhere(gone, until)) continue;
    const left = pieces.filter((piece) => !gone.has(piece));
    if (proof.holds(left)) return left;
  }
  return undefined;
}

function leavesTheLike(pieces: readonly Piece[], gone: ReadonlySet<Piece>, known: ReturnType<typeof behaviours>): boolean {
  const left = pieces.filter((piece) => !gone.has(piece));
  const texts = new Set(left.map(({ operation }) => operationText(operation)));
  return [...gone].every((piece) => {
    if (piece.observes || texts.has(operationText(piece.operation))) return true;
    const detects = known?.influence(known.rowOf.get(piece) ?? -1)?.detects;
    return detects !== undefined && left.every((other) => !detects.has(known?.rowOf.get(other) ?? -1));
  });
}

/** The configurations of a history at each of its moments, with and without some operations. */
class Timeline<State> {
  private readonly reaching: Reaching<State>;
  private readonly moments: readonly Moment[];
  /** Before each moment, computed on demand. */
  private readonly known: { readonly configurations: Configurations; readonly open: readonly Piece[] }[];

  constructor(model: Model<State>, pieces: readonly Piece[]) {
    this.reaching = new Reaching(model, pieces);
    this.moments = sortPieceMoments(pieces);
    this.known = [{ configurations: this.reaching.start(), open: [] }];
  }

  leadsNowhere(gone: ReadonlySet<Piece>, position: number): boolean {
    const end = this.firstAt(position);
    const having = this.before(end).configurations;
    if (having.size === 0) return false;
    const start = this.moments.findIndex(({ piece }) => gone.has(piece));
    if (start === -1 || start >= end || [...gone].some(({ to }) => to >= position)) return false;
    let { configurations, open } = this.before(start);
    for (let at = start; at < end; at += 1) {
      const moment = this.moments[at] as Moment;
      if (gone.has(moment.piece)) continue;
      configurations = this.reaching.after(configurations, moment, open);
      open = openAfter(open, moment);
      if (configurations.size === 0) return false;
    }
    const without = this.reaching.closure(configurations, open);
    return [...having.keys()].every((key) => without.has(key));
  }

  private firstAt(position: number): number {
    const at = this.moments.findIndex((moment) => moment.position >= position);
    return at === -1 ? this.moments.length : at;
  }

  private before(at: number) {
    for (let next = this.known.length; next <= at; next += 1) {
      const { configurations, open } = this.known[next - 1] as (typeof this.known)[number];
      const moment = this.moments[next - 1] as Moment;
      this.known.push({ configurations: this.reaching.after(configurations, moment, open), open: openAfter(open, moment) });
    }
    return this.known[at] as (typeof this.known)[number];
  }
}

function openAfter(open: readonly Piece[], { piece, isReturn }: Moment): readonly Piece[] {
  return isReturn ? open.filter((one) => one !== piece) : [...open, piece];
}

/** Maximum number of configurations at one moment, and of steps in all, before the check gives up. */
const configurationsLimit = 1000;
const stepsLimit = 400_000;

/** The budget is spent, which proves nothing. */
class TooMany extends Error {}

interface Moment {
  readonly piece: Piece;
  readonly position: number;
  readonly isReturn: boolean;
}

/** Calls and returns in order; of two at one position the call comes first, as intervals are closed. */
function sortPieceMoments(pieces: readonly Piece[]): Moment[] {
  const moments = pieces.flatMap((piece): Moment[] => {
    const call = { piece, position: piece.from, isReturn: false };
    return piece.unknown ? [call] : [call, { piece, position: piece.to, isReturn: true }];
  });
  return moments.sort((a, b) => a.position - b.position || Number(a.isReturn) - Number(b.isReturn));
}

/** A state, and which of the open operations took effect in it. */
interface Configuration {
  readonly state: number;
  readonly done: readonly Piece[];
}

type Configurations = ReadonlyMap<string, Configuration>;

/**
 * All configurations that some order of the operations called so far leads to, where an operation takes effect only if a return needs it,
 * or needs an operation after it. Every order that explains a history goes through one of these at every moment: the one after its shortest
 * beginning that has all operations that had returned.
 */
class Reaching<State> {
  private readonly model: Model<State>;
  private readonly classOf: (state: State) => unknown;
  private readonly states: State[] = [];
  private readonly stateIds = new Map<unknown, number>();
  private readonly numbers = new Map<Piece, number>();
  private readonly texts = new Map<Piece, string>();
  private readonly next = new Map<string, number | undefined>();
  private steps = 0;

  constructor(model: Model<State>, pieces: readonly Piece[]) {
    this.model = model;
    this.classOf = model.classes?.(pieces.map(({ operation }) => operation)) ?? ((state): unknown => state);
    pieces.forEach((piece, i) => {
      this.numbers.set(piece, i);
      this.texts.set(piece, operationText(piece.operation));
    });
  }

  start(): Configurations {
    return new Map([this.entry(this.stateId(this.model.init), [])]);
  }

  /**
   * The configurations after one more moment; `open` are the operations that were called before it and had not returned. Throws TooMany.
   */
  after(before: Configurations, { piece, isReturn }: Moment, open: readonly Piece[]): Configurations {
    if (!isReturn) return before;
    const found = new Map<string, Configuration>();
    for (const configuration of this.untilDone(before, piece, open)) {
      const entry = this.entry(
        configuration.state,
        configuration.done.filter((one) => one !== piece),
      );
      found.set(...entry);
    }
    return found;
  }

  /** These configurations, and all that open operations lead to from them. Throws TooMany. */
  closure(before: Configurations, open: readonly Piece[]): Configurations {
    const all = new Map(before);
    for (const configuration of all.values()) for (const [key, more] of this.following(configuration, open)) all.set(key, more);
    return this.bounded(all);
  }

  private *untilDone(before: Configurations, target: Piece, open: readonly Piece[]): Generator<Configuration> {
    const all = new Map(before);
    for (const configuration of all.values()) {
      if (configuration.done.includes(target)) {
        yield configuration;
        continue;
      }
      for (const [key, more] of this.following(configuration, open)) all.set(key, more);
      this.bounded(all);
    }
  }

  private *following({ state, done }: Configuration, open: readonly Piece[]): Generator<[string, Configuration]> {
    for (const piece of open) {
      if (done.includes(piece)) continue;
      const after = this.step(state, piece);
      if (after !== undefined) yield this.entry(after, [...done, piece]);
    }
  }

  private bounded<T extends Configurations>(all: T): T {
    if (all.size > configurationsLimit) throw new TooMany();
    return all;
  }

  private entry(state: number, done: readonly Piece[]): [string, Configuration] {
    const sorted = done.map((piece) => this.numbers.get(piece) ?? 0).sort((a, b) => a - b);
    return [`${state}:${sorted.join()}`, { state, done }];
  }

  private step(state: number, piece: Piece): number | undefined {
    this.steps += 1;
    if (this.steps > stepsLimit) throw new TooMany();
    const key = `${state} ${this.texts.get(piece)}`;
    if (this.next.has(key)) return this.next.get(key);
    const after = this.model.step(this.states[state] as State, piece.operation as Operation);
    const id = after === undefined ? undefined : this.stateId(after);
    this.next.set(key, id);
    return id;
  }

  private stateId(state: State): number {
    const key = identity(this.classOf(state));
    const known = this.stateIds.get(key);
    if (known !== undefined) return known;
    this.stateIds.set(key, this.states.length);
    return this.states.push(state) - 1;
  }
}
