import { mustBeBudgets, mustBeModel } from './arguments.ts';
import { check } from './check.ts';
import type { CheckOptions, CheckResult } from './evidence.ts';
import {
  asCandidate,
  asOperation,
  type Call,
  type Candidate,
  type HistoryEvent,
  isClients,
  type Partition,
  processBusy,
  withoutInvoke,
} from './history.ts';
import { withKernel } from './kernel.ts';
import type { Model } from './model.ts';
import { type Configuration, search } from './search.ts';

/** The first event that cannot be explained, whatever the outcome of the operations that are still open. */
export interface StreamFailure {
  readonly key: string;
  /**
   * Positions among the events added so far. `event` is the completion that has no explanation, `invoke` the call of the same operation.
   */
  readonly event: number;
  readonly invoke: number;
  /** The event that made the failure certain. It is later than `event` if it removed an explanation, as the failure of a write does. */
  readonly certainAt: number;
}

/**
 * Checks a history while it happens. `add` takes the events in order and returns the failure as soon as there is one: an event after which
 * no outcome of the open operations can make the history valid. `finish` returns what `check` returns for all events, including the
 * evidence.
 *
 * Between events, the checker stores all events and, for each partition, the configurations up to its oldest open operation. A partition
 * that becomes too costly to follow is listed in `notFollowed`; only `finish` checks it. The partition of an operation must depend on its
 * call alone.
 */
export class Checker<State = unknown> {
  private readonly model: Model<State>;
  private readonly options: CheckOptions;
  private readonly events: HistoryEvent[] = [];
  private readonly open = new Map<number, { readonly call: Call; readonly part: StreamPartition<State> }>();
  private readonly partitions = new Map<string, StreamPartition<State>>();
  private failure: StreamFailure | undefined;

  constructor(model: Model<State>, options: CheckOptions = {}) {
    mustBeModel(model);
    mustBeBudgets(options);
    this.model = model;
    this.options = options;
  }

  /** Throws HistoryError if the event cannot continue the history; the event is then not added. */
  add(event: HistoryEvent): StreamFailure | undefined {
    const position = this.events.length;
    if (isClients(event, position)) this.follow(event.process, event, position);
    this.events.push(event);
    return this.failure;
  }

  /** The result of `check` for all events. More may be added afterwards. */
  finish(): CheckResult {
    // A copy, because the history of a result must not grow with events that are added later.
    return check(this.model, [...this.events], this.options);
  }

  /** Partitions that only `finish` checks, because following them costs too much. */
  get notFollowed(): readonly string[] {
    return [...this.partitions.values()].filter(({ tooCostly }) => tooCostly).map(({ key }) => key);
  }

  private follow(process: number, event: HistoryEvent, position: number): void {
    const opened = this.open.get(process);
    if (event.type === 'invoke') {
      if (opened !== undefined) throw processBusy(process, opened.call, position);
      const call: Call = { invoke: position, invocation: event };
      const part = this.partitionOf(call);
      part.called(call);
      this.open.set(process, { call, part });
      return;
    }
    if (opened === undefined) throw withoutInvoke(event, position);
    const { call, part } = opened;
    // An invalid operation is rejected before anything is stored.
    part.mustBeOperation({ ...call, complete: position, completion: event });
    call.complete = position;
    call.completion = event;
    this.open.delete(process);
    const failed = part.completed(call);
    this.failure ??= failed === undefined ? undefined : { key: part.key, ...failed, certainAt: position };
  }

  private partitionOf(call: Call): StreamPartition<State> {
    const key = this.model.partition === undefined ? (call.invocation.key ?? '') : this.model.partition(asOperation(call));
    const known = this.partitions.get(key) ?? new StreamPartition(key, this.model);
    known.mustBeOperation(call);
    this.partitions.set(key, known);
    return known;
  }
}

/** Limits for one event; a partition that needs more is checked by `finish` only. */
const configurationsLimit = 30_000;
const memoryLimitBytes = 1 << 27;
const timeLimitMs = 1000;
/** Events are settled in groups of at least this size. */
const settledGroupEvents = 32;
/** If there are more events than this since the oldest open operation, only one of `searchEveryCompletions` completions starts a search. */
const shortWindowEvents = 512;
const searchEveryCompletions = 64;

interface Step {
  readonly call: Call;
  readonly isReturn: boolean;
  readonly event: number;
}

/**
 * One partition of a history that is still going on. Its events up to the oldest open operation are settled: the results of all their
 * orders are stored as configurations. The later events form the window. When an operation completes in a way that may be impossible, the
 * window is searched again from there. Operations that are still open count as of unknown outcome, which covers every outcome they can
 * have.
 */
class StreamPartition<State> {
  readonly key: string;
  tooCostly = false;
  private readonly model: Model<State>;
  /** The configurations after the settled events; operations are identified by their calls. */
  private settled: { readonly state: State; readonly owed: ReadonlySet<Call>; readonly used: ReadonlySet<Call> }[];
  /** Calls that are settled but have not returned; those of unknown outcome never return. */
  private carried: Call[] = [];
  private window: Step[] = [];
  private failed: { readonly event: number; readonly invoke: number } | undefined;
  private unsearchedCount = 0;

  constructor(key: string, model: Model<State>) {
    this.key = key;
    this.model = model;
    this.settled = [{ state: model.init, owed: new Set(), used: new Set() }];
  }

  /** Throws HistoryError if the operation is invalid for the model. */
  mustBeOperation(call: Call): void {
    asCandidate(this.model, call, asOperation(call));
  }

  called(call: Call): void {
    if (!this.isOver()) this.window.push({ call, isReturn: false, event: call.invoke });
  }

  /** The failure, if there is one so far. */
  completed(call: Call): { readonly event: number; readonly invoke: number } | undefined {
    if (this.isOver()) return this.failed;
    this.window.push({ call, isReturn: true, event: call.complete ?? 0 });
    const candidate = asCandidate(this.model, call, asOperation(call));
    // A success of a write is always possible. A failure may contradict a read that saw it. An unknown outcome is what was assumed already.
    const mayFail = candidate === undefined || (!candidate.unknown && this.model.replaces?.(candidate.operation) !== true);
    if (mayFail) this.unsearchedCount += 1;
    if (mayFail && (this.window.length <= shortWindowEvents || this.unsearchedCount >= searchEveryCompletions)) {
      this.unsearchedCount = 0;
      this.explain(this.window, false);
    }
    this.settle();
    return this.failed;
  }

  private isOver(): boolean {
    if (!this.tooCostly && this.failed === undefined) return false;
    // The partition is not followed any more, so its data can be freed.
    this.window = [];
    this.settled = [];
    this.carried = [];
    return true;
  }

  private settle(): void {
    const open = this.window.findIndex(({ call }) => call.complete === undefined);
    const count = open === -1 ? this.window.length : open;
    if (count < settledGroupEvents) return;
    this.explain(this.window.slice(0, count), true);
    this.window = this.window.slice(count);
  }

  /** Searches for an order of these events. With `isFinal` they are settled afterwards. */
  private explain(steps: readonly Step[], isFinal: boolean): void {
    const calls = [...this.carried, ...steps.filter(({ isReturn }) => !isReturn).map(({ call }) => call)];
    const numbers = new Map<Call, number>();
    const candidates: Candidate[] = [];
    for (const call of calls) {
      // If the return is not among these events, it has not happened yet.
      const candidate = asCandidate(this.model, call, asOperation(call));
      if (candidate === undefined) continue;
      numbers.set(call, candidates.push(candidate) - 1);
    }
    const events: { candidate: number; isReturn: boolean; event: number }[] = [];
    for (const { call, isReturn, event } of steps) {
      const candidate = numbers.get(call);
      if (candidate === undefined || (isReturn && candidates[candidate]?.unknown === true)) continue;
      events.push({ candidate, isReturn, event });
    }
    if (events.length === 0) return;
    const partition = { key: this.key, candidates, events, operations: calls.length };
    const next = this.run(partition, numbers);
    if (next === undefined || !isFinal) return;
    const returned = new Set(events.filter(({ isReturn }) => isReturn).map(({ candidate }) => candidate));
    const stillOpen = calls.filter((call) => numbers.has(call) && !returned.has(numbers.get(call) ?? -1));
    this.carried = stillOpen;
    this.settled = next.map(({ state, owed, used }) => {
      const callsIn = (set: ReadonlySet<number>): Set<Call> => new Set(stillOpen.filter((call) => set.has(numbers.get(call) ?? -1)));
      return { state, owed: callsIn(owed), used: callsIn(used) };
    });
  }

  /** The configurations at the end of the events; undefined if there are none, or too many. */
  private run(partition: Partition, numbers: ReadonlyMap<Call, number>): Configuration<State>[] | undefined {
    const numbered = (calls: ReadonlySet<Call>): Set<number> => new Set([...calls].map((call) => numbers.get(call) ?? -1));
    const frontier = this.settled.map(({ state, owed, used }) => ({ state, owed: numbered(owed), used: numbered(used) }));
    let next: Configuration<State>[] | undefined;
    const resumed = {
      frontier,
      carried: this.carried.map((call) => numbers.get(call) ?? -1),
      stopped: (configurations: Configuration<State>[]) => {
        next = configurations;
      },
    };
    const limits = {
      deadline: performance.now() + timeLimitMs,
      memoryBytes: memoryLimitBytes,
      configurations: configurationsLimit,
      joinStates: false,
    };
    const result = withKernel((hosted) => search(hosted, this.model, partition, limits, resumed));
    if (result.verdict === 'unknown') this.tooCostly = true;
    if (result.verdict === 'invalid') {
      const event = partition.events[result.at];
      this.failed = { event: event?.event ?? 0, invoke: partition.candidates[event?.candidate ?? 0]?.invoke ?? 0 };
    }
    return next;
  }
}
