import { expect, it, vi } from 'vitest';
import { Deadline, withinBound } from './deadline.ts';
import type { Clock, Ms, Timer } from './time.ts';

class ManualClock implements Clock {
  readonly timers = new Map<Timer, () => void>();
  #nowMs: Ms = 0;

  now(): Ms {
    return this.#nowMs;
  }

  timer(afterMs: Ms, fire: () => void): Timer {
    const timer = { firesAt: this.#nowMs + afterMs };
    this.timers.set(timer, fire);
    return timer;
  }

  cancel(timer: Timer): void {
    this.timers.delete(timer);
  }

  advance(ms: Ms): void {
    this.#nowMs += ms;
    for (const [timer, fire] of [...this.timers]) {
      if (timer.firesAt > this.#nowMs) continue;
      this.cancel(timer);
      fire();
    }
  }
}

class StallingClock extends ManualClock {
  #stalledMs: Ms = 0;

  awakeMs(): Ms {
    return this.now() - this.#stalledMs;
  }

  stall(ms: Ms): void {
    this.#stalledMs += ms;
    this.advance(ms);
  }
}

it('sets no timer for polling, and one for a callback', () => {
  const clock = new ManualClock();
  const deadline = new Deadline(clock, { setting: 'core', ms: 100, factor: 3 });
  clock.advance(299);
  expect(deadline.isExpired()).toBe(false);
  expect(clock.timers.size).toBe(0);
  const expired = vi.fn();
  deadline.onExpiry(expired);
  expect([...clock.timers.keys()]).toEqual([{ firesAt: 300 }]);
  clock.advance(1);
  expect(deadline.isExpired()).toBe(true);
  expect(expired).toHaveBeenCalledOnce();
});

it('is postponed by exactly the stalls since its beginning', () => {
  const clock = new StallingClock();
  clock.stall(700);
  const expired = vi.fn();
  const deadline = new Deadline(clock, { ms: 100 }).onExpiry(expired);
  clock.advance(40);
  clock.stall(5000);
  clock.advance(59);
  expect(deadline.elapsedMs()).toBe(99);
  expect(deadline.isExpired()).toBe(false);
  expect(expired).not.toHaveBeenCalled();
  clock.advance(1);
  expect(expired).toHaveBeenCalledOnce();
});

it('can be cancelled after a stall has postponed it', () => {
  const clock = new StallingClock();
  const deadline = new Deadline(clock, { ms: 100 }).onExpiry(() => {});
  clock.stall(5000);
  deadline.cancel();
  expect(clock.timers.size).toBe(0);
});

it('names the setting, and the whole wait if that was longer', () => {
  expect(withinBound({ setting: 'settle', ms: 10_000 })).toBe('within 10 s (`settle`)');
  expect(withinBound({ ms: 500, factor: 3 })).toBe('within 500 ms, nor within 1.5 s');
});
