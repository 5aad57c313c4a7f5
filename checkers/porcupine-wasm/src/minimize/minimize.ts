import { mustBeBudgets, mustBeEvents } from '../arguments.ts';
import { canonical } from '../canonical.ts';
import { check } from '../check.ts';
import type { CheckOptions, CheckResult } from '../evidence.ts';
import { type NameEvent, shortened, shortState } from '../explain.ts';
import { type HistoryEvent, partition } from '../history.ts';
import type { Model } from '../model.ts';
import { assemble, type Piece, Proof, piecesOf } from './piece.ts';
import { reduce } from './reduce.ts';

export interface MinimizeOptions {
  /** For the first check and all later ones together. Default 30,000. */
  readonly timeMs?: number;
  /** As for `check`. */
  readonly memoryBytes?: number;
  /** The result of `check` for this history, if there is one already. */
  readonly result?: CheckResult;
}

/** An operation of the minimum, identified by its events in the original history. */
export interface MinimizedOperation {
  readonly invoke: number;
  /** Null if the operation has no completion, or if its completion is not needed. */
  readonly complete: number | null;
  readonly weakened: 'none' | 'unknown-outcome' | 'widened';
  /** Whether its argument or its answer differs from the original, because something was removed from it. */
  readonly retold: boolean;
  readonly process: number | string;
  /** What the operation does in the minimum, as the model describes it. */
  readonly text: string;
}

export interface Minimum {
  /** The partition of the minimum. If several partitions are invalid, the one with the smallest minimum found. */
  readonly key: string;
  /** An invalid history by itself: `check` returns `invalid` for it. */
  readonly events: readonly HistoryEvent[];
  readonly operations: readonly MinimizedOperation[];
  /** Number of operations of the partition in the original. */
  readonly originalOperations: number;
  /** Names of what was removed from all operations: `element 4`. If not empty, operations may contain less than in the original. */
  readonly forgotten: readonly string[];
  /**
   * Whether no known weakening makes it smaller. False if the time ran out, or if the model has too many states to inspect, so that no
   * operation that changes them could be dropped.
   */
  readonly complete: boolean;
  /** The result of `check` for `events`. */
  readonly result: CheckResult;
}

const defaultTimeMs = 30_000;
/**
 * Configurations that an intermediate check may try: a fixed number, some for each operation, and twice those of the original check. With
 * fewer answers or fewer changes a check may need more; then the operations that it tried to remove stay.
 */
const configurationsLeast = 2000;
const configurationsEach = 5;

/** Minimum time for the last check of the result, even after the deadline. */
const graceMs = 200;

/** The smallest history found that is invalid and proves that this one is invalid; undefined if this one was not found to be invalid. */
export function minimize<State>(
  model: Model<State>,
  history: readonly HistoryEvent[],
  { timeMs = defaultTimeMs, result, ...rest }: MinimizeOptions = {},
): Minimum | undefined {
  mustBeEvents(history);
  mustBeBudgets({ ...rest, timeMs });
  const deadline = performance.now() + timeMs;
  const options: CheckOptions = rest.memoryBytes === undefined ? {} : { memoryBytes: rest.memoryBytes };
  const { partitions } = result ?? check(model, history, { ...options, timeMs });
  const invalid = partitions.filter(({ verdict }) => verdict === 'invalid').sort((a, b) => a.operations - b.operations);
  const parts = new Map(partition(model, history).map((part) => [part.key, part]));
  let smallest: Minimum | undefined;
  for (const [i, found] of invalid.entries()) {
    // Time that one partition does not use goes to the later ones. There may be too many partitions to start with all of them.
    const now = performance.now();
    if (i > 0 && now >= deadline) break;
    const configurations = configurationsLeast + configurationsEach * found.operations + 2 * found.configurations;
    const proof = new Proof(model, history, now + (deadline - now) / (invalid.length - i), { ...options, configurations });
    const all = piecesOf(history, parts.get(found.key));
    const reduced = reduce(proof, all, found.evidence?.event);
    const { pieces, forgotten, complete } = isProof(proof, all, reduced.pieces) ? reduced : { pieces: all, forgotten: [], complete: false };
    if (smallest !== undefined && smallest.operations.length <= pieces.length) continue;
    const { events } = assemble(pieces, history);
    const checked = check(model, events, { ...options, timeMs: Math.max(graceMs, deadline - performance.now()) });
    if (checked.verdict !== 'invalid') continue;
    smallest = {
      key: found.key,
      events,
      operations: pieces.map((piece) => minimized(model, piece)),
      originalOperations: found.operations,
      forgotten,
      complete,
      result: checked,
    };
  }
  return smallest;
}

/** Checks the claim of a minimum again: without the answers of all removed operations, the original still has no order. */
function isProof<State>(proof: Proof<State>, all: readonly Piece[], left: readonly Piece[]): boolean {
  const named = proof.restingOn(new Set(left.flatMap(({ invoke, unknown }) => (unknown ? [] : [invoke]))));
  // `reduce` has proven this already, so a check that runs out of budget here changes nothing.
  return named.verdict(named.withoutOtherAnswers(all)) !== 'valid';
}

function minimized<State>(model: Model<State>, piece: Piece): MinimizedOperation {
  const { invocation, invoke, complete, unknown, operation, isReduced: retold } = piece;
  const text = model.describe?.(operation) ?? `${operation.f} ${canonical(operation.value)}`;
  return { invoke, complete: unknown ? null : complete, weakened: weakened(piece), retold, process: invocation.process, text };
}

function weakened({ completion, invoke, complete, from, to, unknown }: Piece): MinimizedOperation['weakened'] {
  if (from !== invoke) return 'widened';
  if (unknown) return completion?.type === 'ok' ? 'unknown-outcome' : 'none';
  return to === complete ? 'none' : 'widened';
}

/** Maximum number of removed things that are printed; the data has all. */
const forgottenShownLimit = 5;
/** Maximum number of states of the minimum that are printed. */
const statesShownLimit = 4;

/** The minimum as lines of text; indented lines are items of the line before them. */
export function describeMinimum(minimum: Minimum, name: NameEvent = (event) => `event ${event}`): string[] {
  const { key, operations, originalOperations, complete, forgotten } = minimum;
  const note = complete ? 'no smaller proof was found' : 'a smaller proof may exist: the time ran out, or there were too many states';
  const of = key === '' ? '' : `, for key ${JSON.stringify(key)}`;
  return [
    `${operations.length} of ${originalOperations} operations are enough to prove it${of} (${note}):`,
    ...operations.map((operation) => `  ${described(operation, name)}`),
    ...(forgotten.length === 0 ? [] : [forgottenLine(forgotten)]),
    ...stateLine(minimum),
  ];
}

function described({ invoke, complete, weakened, retold, process, text }: MinimizedOperation, name: NameEvent): string {
  const when = complete === null ? `from ${name(invoke)}, its outcome unknown` : `${name(invoke)} to ${name(complete)}`;
  const changes = {
    none: [],
    widened: ['treated as open for longer'],
    'unknown-outcome': ['its answer is not needed'],
  }[weakened];
  const notes = retold ? [...changes, 'shown without the removed parts'] : changes;
  return `${shortened(text)} by process ${process} (${[when, ...notes].join('; ')})`;
}

function forgottenLine(forgotten: readonly string[]): string {
  const shown = forgotten.slice(0, forgottenShownLimit);
  const more = forgotten.length - shown.length;
  return `Removed from all operations and answers: ${shown.join(', ')}${more === 0 ? '' : ` and ${more} more`}.`;
}

/** Explains why these few operations are impossible. */
function stateLine({ result, events }: Minimum): string[] {
  const evidence = result.partitions.find((part) => part.evidence !== undefined)?.evidence;
  if (evidence === undefined || !evidence.statesComplete || evidence.states.length === 0) return [];
  const shown = evidence.states.slice(0, statesShownLimit).map(({ state }) => shortState(state));
  const more = evidence.states.length + evidence.statesOmitted - shown.length;
  const process = events[evidence.operation.invoke]?.process;
  return [
    `With these operations, the state can only be ${shown.join(', or ')}${more === 0 ? '' : `, or one of ${more} more`} when process ${process} is answered.`,
  ];
}
