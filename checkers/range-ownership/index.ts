import {
  type About,
  type CheckContext,
  type Checker,
  type CheckerResult,
  getOrInsert,
  type HistoryEvent,
  type Lane,
  type LaneSpan,
  type Ms,
  monotonicStartOf,
  roundMs,
  type TraceEvent,
  type TraceReader,
  traceSession,
  withVerdict,
  worldNamed,
} from '../../src/core/index.ts';
import { Evaluation, rules } from './rules.ts';
import { describeMove, eventNames, type Move, RangeTrace } from './trace.ts';

const about: About = {
  property:
    'In a store whose key ranges move between groups, a range never has two serving owners, and a move neither loses nor repeats a write.',
  broken: 'A trace event that names the key and the move: g1 applied a write to key k3 despite the move from g1 to g4 in configuration 2.',
  cannotSee:
    'Whether a chunk has the right values, and moves that never end. On real processes the times of different nodes are not compared, so a deletion is only found to be early if the copy never became durable. The checker relies on the trace events that nodes/sharded-raft/README.md lists. If the trace has a gap, the verdict is `unknown`, unless the other events prove a violation.',
  from: 'The sharded key-value store of MIT 6.824.',
};

/** Memory for one remembered trace event or key, rounded up. */
const BYTES_PER_ITEM = 512;
const RING_SIZE = 2 ** 32;
/** The report shows the largest parts of the ring. */
const LANES_MAX = 32;

/**
 * Its counts also have the completed `moves`, the `interruptedMoves` during which one of the two groups had to elect a leader, and
 * `longestMoveMs`, the longest time in which a range had no serving owner.
 */
export const rangeOwnership: Checker = {
  name: 'range-ownership',
  description: 'A range of keys never has two serving owners, and moves between groups without losing or repeating a write.',
  about,
  rules,
  words: eventNames,
  open: (context) => traceSession(context, new RangeOwnershipSession(context)),
};

/** The rules are evaluated when all events are known, so the order in which the events of different nodes arrive does not matter. */
class RangeOwnershipSession implements TraceReader {
  readonly #trace = new RangeTrace();
  readonly #itemsMax: number;
  readonly #hasOneClock: boolean;
  /** The time of trace events at the zero of the history. */
  #startMs: Ms = 0;
  /** Why not everything could be checked. */
  #blindSpot: string | undefined;

  constructor({ plan }: CheckContext) {
    this.#itemsMax = plan.limits.checkerMemoryBytes / BYTES_PER_ITEM;
    this.#hasOneClock = worldNamed(plan.world).oneClock;
  }

  history(event: HistoryEvent): void {
    if (event.f === 'phase') this.#startMs ||= monotonicStartOf([event]);
  }

  event(event: TraceEvent): void {
    if (this.#trace.size > this.#itemsMax)
      this.#blindSpot ??= 'the memory budget of the checker (plan.limits.checkerMemoryBytes) was spent, so later events were not checked';
    else if (!this.#trace.add(event))
      this.#blindSpot ??= `the event ${event.event} of ${event.node} (boot ${event.boot}, event ${event.seq}) lacks a field or has a wrong value`;
  }

  finish(gap: string | undefined): CheckerResult {
    this.#blindSpot = gap ?? this.#blindSpot;
    const trace = this.#trace;
    const unknown = [...trace.accesses.values()].find(({ config }) => !trace.rings.has(config));
    if (unknown !== undefined) this.#blindSpot ??= `the trace has no ring of configuration ${unknown.config}`;
    const parts = partsOfRing(trace);
    const moves = [...new Map(parts.flatMap((part) => part.moves).map((move) => [describeMove(move), move])).values()];
    const certainty = { isComplete: this.#blindSpot === undefined, hasOneClock: this.#hasOneClock };
    const { findings, counts } = new Evaluation(trace, moves, certainty);
    const result = { findings, counts: { ...counts, ...countMoves(trace, moves) }, data: this.#lanesOf(parts) };
    return withVerdict(result, this.#blindSpot ?? (trace.accesses.size === 0 ? 'the trace shows no key that was served' : undefined));
  }

  #lanesOf(parts: readonly Part[]) {
    const trace = this.#trace;
    const laneOf = ({ owner, moves, share, keys }: Part): Lane => {
      const owners = [
        { label: owner, from: trace.entered(owner, 1) },
        ...moves.map((move) => ({ label: move.target, from: trace.completed(move) })),
      ];
      const spans = owners.flatMap(({ label, from }, i): LaneSpan[] => {
        const next = moves[i];
        const toMs = (next && trace.enteredAfter(label, next.config - 1)?.at) ?? trace.endMs;
        return from === undefined ? [] : [{ fromMs: roundMs(from.at - this.#startMs), toMs: roundMs(toMs - this.#startMs), label }];
      });
      return { name: [`${(100 * share).toFixed(1)} %`, ...[...keys].sort()].join(' '), spans };
    };
    const shown = parts.length > LANES_MAX ? `The ${LANES_MAX} largest of ${parts.length} are shown. ` : '';
    const caption = `A lane stands for all ranges with the same owners, and is named by their share of the ring and their keys. ${shown}Hatched: no group serves them.`;
    return { type: 'lanes', title: 'Ownership over time', caption, lanes: parts.slice(0, LANES_MAX).map(laneOf) };
  }
}

/** All ranges that have the same first owner and the same moves, and those of their keys that were served. */
interface Part {
  readonly owner: string;
  readonly moves: readonly Move[];
  readonly keys: Set<string>;
  share: number;
}

/** The largest part comes first. */
function partsOfRing(trace: RangeTrace): Part[] {
  const parts = new Map<string, Part>();
  const partAt = (position: number): Part => {
    const owner = trace.ownerAt(1, position) ?? '';
    const moves = trace.movesAt(position);
    return getOrInsert(parts, JSON.stringify([owner, moves]), () => ({ owner, moves, keys: new Set<string>(), share: 0 }));
  };
  const starts = trace.starts();
  for (const [i, start] of starts.entries()) partAt(start).share += ((starts[i + 1] ?? RING_SIZE + (starts[0] ?? 0)) - start) / RING_SIZE;
  const positions = new Map([...trace.accesses.values()].map(({ key, position }) => [key, position]));
  for (const [key, position] of positions) partAt(position).keys.add(key);
  return [...parts.values()].sort((a, b) => b.share - a.share);
}

function countMoves(trace: RangeTrace, moves: readonly Move[]): Record<string, number> {
  const counts = { moves: 0, interruptedMoves: 0, longestMoveMs: 0 };
  for (const move of moves) {
    const stopped = trace.entered(move.source, move.config);
    const completed = trace.completed(move);
    if (stopped === undefined || completed === undefined) continue;
    const endMs = trace.deleted(move)?.at ?? trace.endMs;
    const elections = [move.source, move.target].flatMap((group) => trace.elections.get(group) ?? []);
    counts.moves += 1;
    if (elections.some((atMs) => atMs > stopped.at && atMs < endMs)) counts.interruptedMoves += 1;
    counts.longestMoveMs = Math.max(counts.longestMoveMs, Math.round(completed.at - stopped.at));
  }
  return counts;
}
