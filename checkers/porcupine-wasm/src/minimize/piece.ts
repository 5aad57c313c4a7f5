/**
 * The operations of a history that is being weakened, and the proofs of four weakenings.
 *
 * A weakening turns a history H into H' such that H' is linearizable if H is. This file has four; dropping an operation that changes the
 * state is in `droppable.ts`. Let L be an order that explains H.
 *
 * Drop an observation. It changes no state, so L without it explains H without it.
 *
 * Widen an interval. L still respects the order of time: a wider interval precedes and follows fewer others.
 *
 * Make an outcome unknown. L may keep the operation at its position if its step stays the same. This is checked: the operation that the
 * model returns for the call without its answer must equal the one with the answer. This is true for a write. It is false for a dequeue
 * whose answer names the element: it becomes one that took whatever was next, which did the same in L. A model guarantees this with
 * `unknownSaysLess`; without that guarantee such an operation keeps its outcome.
 *
 * End the history at an event. Take the shortest beginning of L with all operations that had returned by then. An operation that was called
 * later is not in it, as it comes after all of these. Of the operations open at that moment, those in this beginning took effect and the
 * others did not: it explains the rest if their outcome is unknown. If the outcome of one cannot be made unknown, the history is ended at
 * its return instead.
 */
import { canonical } from '../canonical.ts';
import { check } from '../check.ts';
import type { CheckOptions, Verdict } from '../evidence.ts';
import { HistoryError, type HistoryEvent, type Partition, partition } from '../history.ts';
import type { Model, Operation } from '../model.ts';

/** One operation of a history that is being weakened. */
export interface Piece {
  readonly invocation: HistoryEvent;
  readonly completion: HistoryEvent | undefined;
  /** Positions in the original history. */
  readonly invoke: number;
  readonly complete: number | null;
  /**
   * Its call and return, as positions in the original history; halves lie between two events. Operations of unknown outcome never return.
   */
  readonly from: number;
  readonly to: number;
  /** As returned by the model's `interpret`. */
  readonly operation: Operation;
  readonly unknown: boolean;
  readonly observes: boolean;
  /** Whether its events differ from the original, because something was removed from them. */
  readonly isReduced: boolean;
}

/** The operations of one partition that carry information, in order of their calls. */
export function piecesOf(history: readonly HistoryEvent[], part: Partition | undefined): Piece[] {
  return (part?.candidates ?? []).map(({ operation, unknown, observes, invoke, complete }) => ({
    invocation: history[invoke] as HistoryEvent,
    completion: complete === undefined ? undefined : history[complete],
    invoke,
    complete: complete ?? null,
    from: invoke,
    to: unknown || complete === undefined ? Number.POSITIVE_INFINITY : complete,
    operation,
    unknown,
    observes,
    isReduced: false,
  }));
}

/** The history of these pieces, and for each of its events the piece and the position. */
export function assemble(
  pieces: readonly Piece[],
  original: readonly HistoryEvent[],
): { events: HistoryEvent[]; pieces: Piece[]; positions: number[] } {
  const moments = pieces.flatMap((piece) => pieceMoments(piece));
  // Of two events at one position the call comes first: intervals are closed, so this order excludes less.
  moments.sort((a, b) => a.position - b.position || Number(a.isReturn) - Number(b.isReturn) || a.piece.invoke - b.piece.invoke);
  const processes = new Processes(pieces);
  const events = moments.map(({ piece, position, isReturn }) => {
    const { index: _, ...event } = (isReturn ? piece.completion : piece.invocation) as HistoryEvent & { readonly index?: number };
    const process = isReturn ? processes.end(piece) : processes.begin(piece);
    const time = original[isReturn ? Math.floor(position) : Math.ceil(position)]?.time;
    return time === undefined ? { ...event, process } : { ...event, process, time };
  });
  return { events, pieces: moments.map(({ piece }) => piece), positions: moments.map(({ position }) => position) };
}

interface Moment {
  readonly piece: Piece;
  readonly position: number;
  readonly isReturn: boolean;
}

function pieceMoments(piece: Piece): Moment[] {
  const call = { piece, position: piece.from, isReturn: false };
  // The `info` of an unknown outcome carries no information, so it is omitted: the operation stays open to the end.
  return piece.unknown ? [call] : [call, { piece, position: piece.to, isReturn: true }];
}

/** Assigns the original process to each call, or a new one if the original is busy because an interval was widened or left open. */
class Processes {
  private readonly busy = new Set<number | string>();
  private readonly assigned = new Map<Piece, number | string>();
  private fresh: number;

  constructor(pieces: readonly Piece[]) {
    this.fresh = pieces.reduce((most, { invocation: { process } }) => Math.max(most, Number(process)), 0);
  }

  begin(piece: Piece): number | string {
    let { process } = piece.invocation;
    if (this.busy.has(process)) {
      this.fresh += 1;
      process = this.fresh;
    }
    this.busy.add(process);
    this.assigned.set(piece, process);
    return process;
  }

  end(piece: Piece): number | string {
    const process = this.assigned.get(piece) ?? piece.invocation.process;
    this.busy.delete(process);
    return process;
  }
}

/** The operation with an unknown outcome; undefined if it then carries no information, or if this might not be a weakening. */
export function withoutOutcome<State>(model: Model<State>, piece: Piece): Piece | undefined {
  if (piece.unknown) return piece;
  const [withoutAnswer] = partition(model, [piece.invocation]);
  const [withAnswer] = partition(model, piece.completion === undefined ? [piece.invocation] : [piece.invocation, piece.completion]);
  const candidate = withoutAnswer?.candidates[0];
  if (candidate === undefined || withoutAnswer?.key !== withAnswer?.key) return undefined;
  if (model.unknownSaysLess !== true && !sameOperation(candidate.operation, piece.operation)) return undefined;
  return { ...piece, operation: candidate.operation, unknown: true, to: Number.POSITIVE_INFINITY };
}

/** The same operation, open at least from `from` to `to`. Undefined if `withoutOutcome` is needed and impossible. */
export function widened<State>(model: Model<State>, piece: Piece, from: number, to: number): Piece | undefined {
  const moved = { ...piece, from: Math.min(piece.from, from), to: Math.max(piece.to, to) };
  return moved.to === Number.POSITIVE_INFINITY ? withoutOutcome(model, moved) : moved;
}

/** The operations called up to the position; those that had not returned by then get an unknown outcome. */
export function endedAt<State>(model: Model<State>, pieces: readonly Piece[], position: number): Piece[] {
  for (let end = position; ; ) {
    const kept = pieces.filter(({ from }) => from <= end);
    let later = end;
    const ended = kept.flatMap((piece) => {
      if (piece.to <= end || piece.unknown) return [piece];
      if (piece.observes) return [];
      const open = withoutOutcome(model, piece);
      if (open === undefined) later = Math.max(later, piece.to);
      return open === undefined ? [] : [open];
    });
    if (later === end) return ended;
    end = later;
  }
}

function sameOperation(a: Operation, b: Operation): boolean {
  return operationText(a) === operationText(b);
}

/** A text that is the same for two operations exactly if no model can distinguish them. */
export function operationText({ f, key, input, value, outcome, error, ...rest }: Operation): string {
  return canonical([f, key, input, value, outcome, error, 'seen' in rest, rest.seen]);
}

/**
 * Checks, until a deadline, whether operations are impossible because of a few answers alone. At first every answer counts; `restingOn`
 * returns a proof that rests on some of them. `holds` is false for pieces without these answers, so no answer that a proof rests on can get
 * lost while the history is made smaller.
 */
export class Proof<State> {
  readonly model: Model<State>;
  /** Positions of the calls whose answers count; undefined: all count. */
  readonly needed: ReadonlySet<number> | undefined;
  private readonly original: readonly HistoryEvent[];
  private readonly deadline: number;
  private readonly options: CheckOptions;
  private readonly silent = new WeakMap<Piece, readonly Piece[]>();

  constructor(
    model: Model<State>,
    original: readonly HistoryEvent[],
    deadline: number,
    options: CheckOptions,
    needed?: ReadonlySet<number>,
  ) {
    this.model = model;
    this.original = original;
    this.deadline = deadline;
    this.options = options;
    this.needed = needed;
  }

  get isLate(): boolean {
    return performance.now() >= this.deadline;
  }

  restingOn(needed: ReadonlySet<number>): Proof<State> {
    return new Proof(this.model, this.original, this.deadline, this.options, needed);
  }

  /**
   * Whether no order explains the pieces, given the needed answers alone. Also false if one of these is missing, or if the time ran out.
   */
  holds(pieces: readonly Piece[]): boolean {
    return !this.isLate && this.hasAllNeeded(pieces) && this.verdict(this.withoutOtherAnswers(pieces)) === 'invalid';
  }

  /** The verdict of `check` for the pieces as they are. */
  verdict(pieces: readonly Piece[]): Verdict {
    const timeMs = Math.max(1, this.deadline - performance.now());
    return check(this.model, assemble(pieces, this.original).events, { ...this.options, timeMs }).verdict;
  }

  /** The pieces without any answer except those that the proof rests on. */
  withoutOtherAnswers(pieces: readonly Piece[]): readonly Piece[] {
    return this.needed === undefined
      ? pieces
      : pieces.flatMap((piece) => (this.needed?.has(piece.invoke) ? [piece] : this.unanswered(piece)));
  }

  /** Whether the answer of the piece contains more than its success. */
  isAnswer(piece: Piece): boolean {
    return this.unanswered(piece)[0] !== piece;
  }

  private hasAllNeeded(pieces: readonly Piece[]): boolean {
    const { needed } = this;
    return needed === undefined || pieces.filter(({ invoke, unknown }) => !unknown && needed.has(invoke)).length === needed.size;
  }

  private unanswered(piece: Piece): readonly Piece[] {
    const known = this.silent.get(piece) ?? unanswered(this.model, piece);
    this.silent.set(piece, known);
    return known;
  }
}

/**
 * The piece without its answer. An observation is removed. A change whose answer contains only its success stays as it is. Any other change
 * stays too: its answer becomes the argument of its call if the model sees no information in that (a write that returned its version);
 * otherwise its outcome becomes unknown (a dequeue). Each is a weakening: the first as proven above, the others by the model's guarantee
 * `unknownSaysLess`.
 */
function unanswered<State>(model: Model<State>, piece: Piece): readonly Piece[] {
  if (piece.observes) return [];
  if (piece.unknown || piece.completion === undefined || model.unknownSaysLess !== true) return [piece];
  const operation = tryParseOperation(model, [piece.invocation]);
  if (operation === undefined) return [];
  if (sameOperation(operation, piece.operation)) return [piece];
  const completion = { ...piece.completion, value: piece.invocation.value };
  const repeating = tryParseOperation(model, [piece.invocation, completion]);
  if (repeating !== undefined && sameOperation(operation, repeating)) return [{ ...piece, completion, operation }];
  return [{ ...piece, operation, unknown: true, to: Number.POSITIVE_INFINITY }];
}

function tryParseOperation<State>(model: Model<State>, events: readonly HistoryEvent[]): Operation | undefined {
  try {
    return partition(model, events)[0]?.candidates[0]?.operation;
  } catch (error) {
    if (error instanceof HistoryError) return undefined;
    throw error;
  }
}

/** Tries to drop all items, then halves, quarters and so on of the rest, until each item was tried alone. `drop` returns what it kept. */
export function inShrinkingChunks<State, T>(items: readonly T[], proof: Proof<State>, drop: (chunk: readonly T[]) => readonly T[]): void {
  let left = items;
  for (let size = left.length; size >= 1; size = Math.floor(size / 2)) {
    const kept: T[] = [];
    for (let i = 0; i < left.length; i += size) {
      const chunk = left.slice(i, i + size);
      for (const item of proof.isLate ? chunk : drop(chunk)) kept.push(item);
    }
    left = kept;
  }
}
