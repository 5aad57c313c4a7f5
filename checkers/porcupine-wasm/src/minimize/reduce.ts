import { asCandidate, asOperation, type HistoryEvent } from '../history.ts';
import type { Model, RecordedCall, Subject } from '../model.ts';
import { cutOut } from './cut-out.ts';
import { behaviours, Dropping, withObservers } from './droppable.ts';
import { endedAt, inShrinkingChunks, type Piece, type Proof, widened, withoutOutcome } from './piece.ts';

interface Smallest {
  readonly pieces: readonly Piece[];
  /** Names of what was removed from the remaining operations. */
  readonly forgotten: readonly string[];
  readonly complete: boolean;
}

type Order = 'oldest-first' | 'newest-first';

/** If more operations than these remain, the other order is tried too: each drop affects which later drops are possible. */
const smallEnough = 3;

/**
 * Reduces impossible pieces to few, in two steps. First it finds few answers that suffice while every change is present: the proof rests on
 * these. Then it removes changes. After that no needed answer may be removed, because it may exclude an order that contains a removed
 * change; `Proof.holds` ensures this. `position` is the event that has no explanation, if it is known.
 */
export function reduce<State>(all: Proof<State>, pieces: readonly Piece[], position: number | undefined): Smallest {
  const ended = position === undefined ? pieces : endedAt(all.model, pieces, position);
  const short = all.holds(ended) ? ended : cutShort(all, pieces);
  const start = withObservers(all.model, short);
  if (start === undefined) return { pieces: short, forgotten: [], complete: false };
  const less = forgetMost(all, start);
  const oldest = reduceInOrder(all, start, less, 'oldest-first');
  if (oldest.pieces.length <= smallEnough || all.isLate) return oldest;
  const newest = reduceInOrder(all, start, less, 'newest-first');
  return newest.pieces.length < oldest.pieces.length ? newest : oldest;
}

function reduceInOrder<State>(all: Proof<State>, start: readonly Piece[], first: Less, order: Order): Smallest {
  const { proof, complete: isFew } = withFewAnswers(all, start, first, order);
  let current: readonly Piece[] = start.filter(({ observes, invoke }) => !observes || proof.needed?.has(invoke));
  let forgotten: readonly Subject[] = [];
  const less = forget(proof.model, current, first.forgotten);
  if (proof.holds(less.pieces)) ({ pieces: current, forgotten } = less);
  let complete = false;
  // An operation that had to stay because of another may be removable in the next round, once that other is gone.
  for (let before = Number.POSITIVE_INFINITY; current.length < before && !proof.isLate; ) {
    before = current.length;
    const more = forgetMost(proof, cutShort(proof, current));
    forgotten = [...forgotten, ...more.forgotten];
    const some = dropAny(proof, { left: more.pieces, excused: new Set(), complete: false }, order).left;
    const changes = dropChanges(proof, some.length > smallEnough ? cutOut(proof, some) : some, order);
    current = changes.left;
    complete = isFew && changes.complete;
  }
  return { pieces: leaveOutUnknown(proof, current, order), forgotten: forgotten.map(({ what }) => what), complete };
}

/**
 * The proof that rests on the fewest answers found to suffice. Without answers a search has many states to visit, so it is tried first
 * without the things that the violation does not depend on (`less`): if that is impossible, so is the complete history, because reduction
 * is a weakening.
 */
function withFewAnswers<State>(
  proof: Proof<State>,
  pieces: readonly Piece[],
  less: Less,
  order: Order,
): { readonly proof: Proof<State>; readonly complete: boolean } {
  const answers = pieces.filter((piece) => proof.isAnswer(piece)).sort((a, b) => a.to - b.to);
  const positions = answers.map(({ invoke }) => invoke);
  let found = proof.restingOn(new Set(positions));
  let complete = true;
  let { forgotten } = less;
  const isEnough = (some: Iterable<number>): boolean => {
    if (proof.isLate) return false;
    const tried = proof.restingOn(new Set(some));
    const left = forget(proof.model, tried.withoutOtherAnswers(pieces), forgotten).pieces;
    const verdict = tried.verdict(left);
    if (verdict === 'unknown') complete = false;
    if (verdict === 'invalid') found = tried;
    return verdict === 'invalid';
  };
  const left = new Set(less.pieces.map(({ invoke }) => invoke));
  const relevant = positions.filter((position) => left.has(position));
  // Usually the last answer suffices, because the history was ended there.
  const guesses = [[], relevant.slice(-1), relevant, positions.slice(-1)];
  const isGuessed = guesses.some((guess) =>
    [less.forgotten, []].some((subjects) => {
      forgotten = subjects;
      return isEnough(guess);
    }),
  );
  const rest = isGuessed ? positions.filter((position) => found.needed?.has(position)) : positions;
  inShrinkingChunks(order === 'oldest-first' ? rest : rest.toReversed(), proof, (chunk) => {
    const dropped = new Set(chunk);
    return isEnough([...(found.needed ?? [])].filter((position) => !dropped.has(position))) ? [] : chunk;
  });
  return { proof: found, complete: complete && !proof.isLate };
}

interface Reduced {
  readonly left: readonly Piece[];
  /** Operations that were dropped, excused by remaining ones. */
  readonly excused: ReadonlySet<Piece>;
  /** Whether every operation was tried. */
  readonly complete: boolean;
}

/**
 * Removes changes that might have happened at any later time, or never: even if the outcomes of all of them are unknown, the rest is still
 * impossible. Two conditions keep the result readable. While a remaining operation can detect a change, one operation that does the same
 * stays: for a value that was read, the write. And the same answer must still cause the violation: not, say, a release whose acquire was
 * removed. This is the last step, because any other step could find the rest impossible only because of what was removed here.
 */
function leaveOutUnknown<State>(proof: Proof<State>, all: readonly Piece[], order: Order): readonly Piece[] {
  const pieces = cutShort(proof, all);
  const known = behaviours(proof.model, pieces);
  if (known === undefined) return pieces;
  const rowOf = (piece: Piece): number => known.rowOf.get(piece) ?? -1;
  const isMissed = (gone: Piece, left: readonly Piece[]): boolean => {
    const detects = known.influence(rowOf(gone))?.detects;
    return left.some((piece) => detects?.has(rowOf(piece)) ?? true) && !left.some((piece) => known.covers(rowOf(piece), rowOf(gone)));
  };
  const last = pieces.reduce((latest, { to, unknown }) => (unknown ? latest : Math.max(latest, to)), 0);
  const justBefore = last - 0.5;
  const open = new Map<Piece, Piece>();
  const shown = (): readonly Piece[] => pieces.filter((piece) => open.get(piece)?.unknown !== true);
  const canGo = (chunk: readonly Piece[]): boolean => {
    const left = shown();
    if (chunk.some((piece) => isMissed(piece, left))) return false;
    if (proof.verdict(proof.withoutOtherAnswers(endedAt(proof.model, left, justBefore))) !== 'valid') return false;
    return proof.holds(pieces.map((piece) => open.get(piece) ?? piece));
  };
  const changes = pieces.filter(({ invoke }) => !proof.needed?.has(invoke));
  inShrinkingChunks(inOrder(changes, order), proof, (chunk) => {
    for (const piece of chunk) open.set(piece, withoutOutcome(proof.model, piece) ?? piece);
    if (canGo(chunk)) return [];
    for (const piece of chunk) open.delete(piece);
    return chunk;
  });
  return shown();
}

function dropChanges<State>(proof: Proof<State>, start: readonly Piece[], order: Order): Reduced {
  let reduced: Reduced = { left: start, excused: new Set(), complete: false };
  for (let before = Number.POSITIVE_INFINITY; reduced.left.length < before && !proof.isLate; ) {
    before = reduced.left.length;
    reduced = dropAny(proof, reduced, order);
    if (reduced.left.length === before) reduced = mergeWidened(proof, reduced);
  }
  return { ...reduced, complete: reduced.complete && !proof.isLate };
}

/** Ends the history at the first return at which it is already impossible. */
function cutShort<State>(proof: Proof<State>, pieces: readonly Piece[]): readonly Piece[] {
  const returns = pieces.flatMap(({ to, unknown }) => (unknown ? [] : [to])).sort((a, b) => a - b);
  let shortest = pieces;
  for (let from = 0, to = returns.length - 1; from < to; ) {
    const middle = (from + to) >>> 1;
    const ended = endedAt(proof.model, pieces, returns[middle] ?? 0);
    if (proof.holds(ended)) {
      shortest = ended;
      to = middle;
    } else from = middle + 1;
  }
  return shortest;
}

function dropAny<State>(proof: Proof<State>, { left, excused }: Reduced, order: Order): Reduced {
  const dropping = openDropping(proof, left, excused);
  if (dropping === undefined) return { left, excused, complete: false };
  const indexes = [...dropping.pieces.entries()].flatMap(([index, piece]) =>
    excused.has(piece) || proof.needed?.has(piece.invoke) ? [] : [index],
  );
  inShrinkingChunks(inOrder(indexes, order), proof, (chunk) => {
    const dropped = new Set(dropping.drop(chunk, () => proof.isLate));
    if (dropped.size === 0) return chunk;
    if (proof.holds(dropping.left())) return chunk.filter((index) => !dropped.has(index));
    dropping.restore([...dropped]);
    return chunk;
  });
  const now = dropping.left();
  const shorter = now.length === left.length ? now : cutShort(proof, now);
  return { left: shorter, excused: dropping.excusedDrops().pieces, complete: true };
}

/** Replaces two operations that do the same by one that is open as long as both together, if that is allowed. */
function mergeWidened<State>(proof: Proof<State>, reduced: Reduced): Reduced {
  for (const kept of reduced.left) {
    for (const gone of reduced.left) {
      if (kept === gone || kept.observes || gone.observes || proof.isLate) continue;
      const wide = widened(proof.model, kept, gone.from, gone.to);
      if (wide === undefined) continue;
      const dropping = openDropping(
        proof,
        reduced.left.map((piece) => (piece === kept ? wide : piece)),
        reduced.excused,
      );
      if (dropping === undefined) return reduced;
      if (dropping.drop([dropping.pieces.indexOf(gone)]).length === 0) continue;
      const { pieces: excused, all } = dropping.excusedDrops();
      if (all && proof.holds(dropping.left())) return { ...reduced, left: dropping.left(), excused };
    }
  }
  return reduced;
}

function openDropping<State>(proof: Proof<State>, left: readonly Piece[], excused: ReadonlySet<Piece>): Dropping | undefined {
  const sorted = [...left, ...excused].sort((a, b) => a.from - b.from);
  const known = behaviours(proof.model, sorted);
  return known === undefined ? undefined : new Dropping(sorted, excused, known);
}

function inOrder<T>(items: readonly T[], order: Order): readonly T[] {
  return order === 'oldest-first' ? items : items.toReversed();
}

/** The things that can be removed from these pieces. */
export function removableSubjects<State>(model: Model<State>, pieces: readonly Piece[]): readonly Subject[] {
  return model.reduction?.subjects(pieces.map(recorded), model.init) ?? [];
}

/** Removes the subjects from the pieces one after the other. `forgotten` lists only those that were present and could be removed. */
export function forget<State>(
  model: Model<State>,
  pieces: readonly Piece[],
  subjects: readonly Subject[],
  isLate: () => boolean = () => false,
): Less {
  if (subjects.length === 0) return { pieces, forgotten: [] };
  const { init } = model;
  const { reduction } = model;
  const forgetAll = reduction?.forgetAll;
  if (forgetAll !== undefined) {
    const ids = subjects.map(({ id }) => id);
    const less = reduceCalls(model, pieces, (calls) => forgetAll(calls, ids, init));
    return less === undefined ? { pieces, forgotten: [] } : { pieces: less, forgotten: subjects };
  }
  let current = pieces;
  const forgotten = subjects.filter(({ id }) => {
    if (isLate()) return false;
    const less = reduceCalls(model, current, (calls) => reduction?.forget(calls, id, init));
    current = less ?? current;
    return less !== undefined;
  });
  return { pieces: current, forgotten };
}

/** Undefined if nothing changes. */
function reduceCalls<State>(
  model: Model<State>,
  pieces: readonly Piece[],
  reduceAll: (calls: readonly RecordedCall[]) => readonly (RecordedCall | undefined)[] | undefined,
): readonly Piece[] | undefined {
  const calls = pieces.map(recorded);
  const left = reduceAll(calls);
  if (left === undefined || left.every((call, i) => call === calls[i])) return undefined;
  return pieces.flatMap((piece, i) => {
    const call = left[i];
    if (call === undefined) return [];
    return call === calls[i] ? [piece] : (reducedPiece(model, piece, call) ?? []);
  });
}

function recorded({ invocation, completion, invoke, complete, from, to, unknown }: Piece): RecordedCall {
  const answered = unknown || completion === undefined || complete === null ? {} : { completion, complete };
  return { operation: asOperation({ invocation, invoke, ...answered }), from, to };
}

/** The piece with its changed operation; undefined if the operation carries no information any more. */
function reducedPiece<State>(model: Model<State>, piece: Piece, { operation }: RecordedCall): Piece | undefined {
  const { input, value, seen } = operation;
  const invocation: HistoryEvent = { ...piece.invocation, value: input };
  const completion = piece.completion === undefined ? undefined : { ...piece.completion, value, ...(seen === undefined ? {} : { seen }) };
  const candidate = asCandidate(model, { invocation, invoke: piece.invoke }, operation);
  if (candidate === undefined) return undefined;
  return {
    ...piece,
    invocation,
    completion,
    operation: candidate.operation,
    observes: piece.observes || candidate.observes,
    isReduced: true,
  };
}

/** The remaining pieces, and the subjects removed from them. */
interface Less {
  readonly pieces: readonly Piece[];
  readonly forgotten: readonly Subject[];
}

/** Removes as many subjects as possible while the rest is still impossible. */
function forgetMost<State>(proof: Proof<State>, pieces: readonly Piece[]): Less {
  let current = pieces;
  const forgotten: Subject[] = [];
  inShrinkingChunks(removableSubjects(proof.model, pieces), proof, (chunk) => {
    const less = forget(proof.model, current, chunk, () => proof.isLate);
    if (less.forgotten.length === 0) return [];
    if (!proof.holds(less.pieces)) return chunk;
    current = less.pieces;
    forgotten.push(...less.forgotten);
    return chunk.filter((subject) => !less.forgotten.includes(subject));
  });
  return { pieces: current, forgotten };
}
