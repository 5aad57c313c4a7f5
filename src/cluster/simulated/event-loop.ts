import { type Clock, type ClockRule, FaultlineError, type Ms, type Timer } from '../../core/index.ts';

/** A future event. Its time is in whole microseconds of virtual time. */
export abstract class SimulatedEvent implements Timer {
  timeUs: number;
  /** Set when the event is added. Events with the same time happen in this order. */
  sequence = 0;
  cancelled = false;

  constructor(timeUs: number) {
    this.timeUs = timeUs;
  }

  get firesAt(): Ms {
    return this.timeUs / 1000;
  }

  abstract happen(): void;
}

/** Events with the same time happen in the order in which they were added. */
function comesFirst(a: SimulatedEvent, b: SimulatedEvent): boolean {
  return a.timeUs < b.timeUs || (a.timeUs === b.timeUs && a.sequence < b.sequence);
}

/** A binary heap by (time, sequence). Cancelled events stay in it until they reach the top. */
class EventHeap {
  readonly #heap: SimulatedEvent[] = [];

  /** Returns the first event that is not cancelled, without removing it. */
  first(): SimulatedEvent | undefined {
    let first = this.#heap[0];
    while (first?.cancelled === true) {
      this.take();
      first = this.#heap[0];
    }
    return first;
  }

  get size(): number {
    return this.#heap.length;
  }

  push(event: SimulatedEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = heap[parentAt] as SimulatedEvent;
      if (comesFirst(parent, event)) break;
      heap[at] = parent;
      at = parentAt;
    }
    heap[at] = event;
  }

  take(): SimulatedEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    const { length } = heap;
    let at = 0;
    for (;;) {
      let childAt = 2 * at + 1;
      if (childAt >= length) break;
      let child = heap[childAt] as SimulatedEvent;
      if (childAt + 1 < length) {
        const other = heap[childAt + 1] as SimulatedEvent;
        if (comesFirst(other, child)) {
          child = other;
          childAt += 1;
        }
      }
      if (comesFirst(last, child)) break;
      heap[at] = child;
      at = childAt;
    }
    heap[at] = last;
    return first;
  }
}

/** More events with the same time count as an endless loop: the error is `virtual-time-stands-still`. */
export const MAX_EVENTS_AT_ONE_INSTANT = 200_000;
/** More events than this in an hour, or that wait at one time, mean that nodes cause ever more of them: the error is `too-many-events`. */
export const MAX_EVENTS_PER_HOUR = 50_000_000;
const HOUR_US = 3_600_000_000;
export const MAX_WAITING_EVENTS = 1_000_000;
/** Events that are at least this far in the future go to the heap `#far`. */
const NEAR_US = 20_000;
/** `run` asks whether to pause after this many events, because a look at the real clock costs as much as an event. */
const EVENTS_PER_LOOK = 256;

/** A slice lasts about this long in real time. */
export const SLICE_MS = 250;

/**
 * A simulation that yields after each slice of real time, so that its thread can take signals. It yields only between two events, and the
 * events are the same wherever that is.
 */
export type Slices<Result = void> = Generator<void, Result, void>;

class Call extends SimulatedEvent {
  readonly #run: () => void;

  constructor(timeUs: number, run: () => void) {
    super(timeUs);
    this.#run = run;
  }

  override happen(): void {
    this.#run();
  }
}

/** Virtual time. It stands still during an event, then jumps to the time of the next one. */
export class EventLoop {
  nowUs = 0;
  /** Number of events that have happened. */
  eventCount = 0;
  /** Most events are near and hardly ever cancelled. Time-outs have their own heap, so that they do not slow down the near events. */
  readonly #near = new EventHeap();
  readonly #far = new EventHeap();
  #sequence = 0;
  #stopped = false;
  #instantUs = -1;
  #atThisInstant = 0;

  at(timeUs: number, run: () => void): SimulatedEvent {
    return this.add(new Call(timeUs, run));
  }

  /** An event with a time in the past happens now. */
  add(event: SimulatedEvent): SimulatedEvent {
    this.#sequence += 1;
    event.sequence = this.#sequence;
    if (event.timeUs < this.nowUs) event.timeUs = this.nowUs;
    if (event.timeUs - this.nowUs < NEAR_US) this.#near.push(event);
    else this.#far.push(event);
    return event;
  }

  /** `afterUs` is rounded to whole microseconds. */
  after(afterUs: number, run: () => void): SimulatedEvent {
    return this.at(this.nowUs + Math.round(afterUs), run);
  }

  /** Runs at the current virtual time, after all events that are already due. */
  soon(run: () => void): SimulatedEvent {
    return this.at(this.nowUs, run);
  }

  cancel(event: Timer): void {
    if (event instanceof SimulatedEvent) event.cancelled = true;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Like `run`, also after `stop`. */
  proceed(): void {
    this.#stopped = false;
    this.run();
  }

  /** Runs until `stop` is called or no event is left. Returns true if it has paused before that, because `mustPause` said so. */
  run(mustPause?: () => boolean): boolean {
    while (!this.#stopped) {
      const event = this.#take();
      if (event === undefined) return false;
      if (event.timeUs !== this.#instantUs) {
        this.#instantUs = event.timeUs;
        this.#atThisInstant = 0;
      }
      this.#atThisInstant += 1;
      if (this.#atThisInstant > MAX_EVENTS_AT_ONE_INSTANT) throw standsStill(event.timeUs);
      this.nowUs = event.timeUs;
      this.eventCount += 1;
      const isOverHourly = this.eventCount > MAX_EVENTS_PER_HOUR && this.eventCount > MAX_EVENTS_PER_HOUR * Math.ceil(this.nowUs / HOUR_US);
      if (isOverHourly || this.#near.size + this.#far.size > MAX_WAITING_EVENTS) throw this.#tooMany();
      event.happen();
      if (this.eventCount % EVENTS_PER_LOOK === 0 && mustPause?.() === true) return !this.#stopped;
    }
    return false;
  }

  clock(): Clock {
    return {
      now: () => this.nowUs / 1000,
      timer: (afterMs, fire) => this.after(Math.max(0, afterMs) * 1000, fire),
      cancel: (timer) => this.cancel(timer),
    };
  }

  #tooMany(): FaultlineError {
    const waiting = this.#near.size + this.#far.size;
    const message = `After ${this.eventCount} events, at ${this.nowUs / 1000} ms of virtual time, ${waiting} more were waiting: the nodes or clients cause ever more messages, timers or writes.`;
    return new FaultlineError('too-many-events', message);
  }

  /** Removes and returns the next event that is not cancelled. */
  #take(): SimulatedEvent | undefined {
    const near = this.#near.first();
    const far = this.#far.first();
    if (near === undefined) return far === undefined ? undefined : this.#far.take();
    return far === undefined || comesFirst(near, far) ? this.#near.take() : this.#far.take();
  }
}

function standsStill(timeUs: number): FaultlineError {
  const message = `More than ${MAX_EVENTS_AT_ONE_INSTANT} events happened at ${timeUs / 1000} ms of virtual time without it going on: something asks for a timer of no time again and again.`;
  return new FaultlineError('virtual-time-stands-still', message);
}

const rightClock: ClockRule = { offsetMs: 0, driftPpm: 0 };

/**
 * One node's clock, which may be wrong. A rule defines the clock as a straight line over true time. The clock never goes back. If it was
 * ahead and is corrected, it stays ahead and continues at the correct speed. If a rule sets it behind true time, it stands still until the
 * line has caught up. A timer runs at the speed that the clock has when the timer is set.
 */
export class NodeClock {
  readonly #loop: EventLoop;
  readonly #planned: ClockRule;
  #rule: ClockRule;
  /** True time at which the rule's line begins. */
  #sinceUs = 0;
  /** How far the clock stays ahead of the line. */
  #aheadUs = 0;
  #latestUs = 0;

  constructor(loop: EventLoop, planned: ClockRule | undefined) {
    this.#loop = loop;
    this.#planned = planned ?? rightClock;
    this.#rule = this.#planned;
  }

  /** Undefined restores the clock of the plan. */
  set(rule: ClockRule | undefined): void {
    const before = this.#rule;
    const shownUs = this.nowUs();
    this.#rule = rule ?? this.#planned;
    // The plan's line begins with the run.
    this.#sinceUs = rule === undefined ? 0 : this.#loop.nowUs;
    this.#aheadUs = 0;
    const changeUs = (this.#rule.offsetMs - before.offsetMs) * 1000;
    const jumpUs = changeUs >= 0 || this.#rule.offsetMs < 0 ? changeUs : 0;
    this.#aheadUs = shownUs + jumpUs - this.#lineUs();
  }

  nowUs(): number {
    const shownUs = this.#lineUs();
    if (shownUs > this.#latestUs) this.#latestUs = shownUs;
    return this.#latestUs;
  }

  #lineUs(): number {
    const { nowUs } = this.#loop;
    const { offsetMs, driftPpm } = this.#rule;
    return Math.round(nowUs + offsetMs * 1000 + ((nowUs - this.#sinceUs) * driftPpm) / 1e6 + this.#aheadUs);
  }

  /** How many microseconds of true time pass while this clock advances by `ms`. */
  trueUs(ms: number): number {
    const { driftPpm } = this.#rule;
    return driftPpm === 0 ? ms * 1000 : (ms * 1000) / (1 + driftPpm / 1e6);
  }

  /** The clock as a node uses it. `schedule` adds the node's timers to the event loop. */
  asClock(schedule: Clock['timer']): Clock {
    return {
      now: () => this.nowUs() / 1000,
      timer: schedule,
      cancel: (timer) => this.#loop.cancel(timer),
    };
  }
}
