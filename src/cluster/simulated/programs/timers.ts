import { promisify } from 'node:util';
import type { SimulatedEvent } from '../event-loop.ts';
import type { Boot } from './boot.ts';
import type { ProgramClock } from './clocks.ts';
import { nodeError } from './refusals.ts';

type TimerOwner = Boot & { readonly timers: Timers; readonly options: { readonly clock: ProgramClock } };

type Callback = (...args: unknown[]) => void;

const DELAY_MS_MAX = 2 ** 31 - 1;

/** Something that keeps its process alive while it is active, unless the program has called `unref`. */
export class Handle {
  readonly #boot: TimerOwner;
  #isActive = false;
  #isReferenced = true;

  constructor(boot: TimerOwner) {
    this.#boot = boot;
  }

  ref(): this {
    return this.#change(this.#isActive, true);
  }

  unref(): this {
    return this.#change(this.#isActive, false);
  }

  hasRef(): boolean {
    return this.#isReferenced;
  }

  protected setActive(isActive: boolean): void {
    this.#change(isActive, this.#isReferenced);
  }

  #change(isActive: boolean, isReferenced: boolean): this {
    const holds = isActive && isReferenced;
    if (holds !== (this.#isActive && this.#isReferenced)) this.#boot.hold(holds ? 1 : -1);
    this.#isActive = isActive;
    this.#isReferenced = isReferenced;
    return this;
  }
}

export class Timeout extends Handle {
  readonly #boot: TimerOwner;
  readonly #run: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;
  #event: SimulatedEvent | undefined;
  #isClosed = false;
  #id: number | undefined;

  constructor(boot: TimerOwner, callback: Callback, delayMs: unknown, args: readonly unknown[], repeats: boolean) {
    super(boot);
    const asked = Number(delayMs);
    this.#boot = boot;
    this.#run = boot.bind(() => callback.call(this, ...args));
    this.#delayMs = asked >= 1 && asked <= DELAY_MS_MAX ? Math.trunc(asked) : 1;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    const boot = this.#boot;
    if (this.#isClosed || !boot.alive) return this;
    if (this.#event !== undefined) this.#event.cancelled = true;
    const event = boot.world.loop.after(boot.aheadUs + boot.options.clock.trueUs(this.#delayMs), () =>
      boot.queue('timers', () => this.#fire(event)),
    );
    this.#event = event;
    this.setActive(true);
    return this;
  }

  close(): this {
    this.#isClosed = true;
    this.#deactivate();
    return this;
  }

  #fire(event: SimulatedEvent): void {
    if (event !== this.#event) return;
    const { journal, loop } = this.#boot.world;
    journal.record(loop.nowUs, 'timer', this.#boot.node, this.#delayMs);
    if (this.#repeats) this.refresh();
    else this.#deactivate();
    this.#run();
  }

  #deactivate(): void {
    if (this.#event !== undefined) this.#event.cancelled = true;
    this.#event = undefined;
    this.setActive(false);
    if (this.#id !== undefined) this.#boot.timers.byId.delete(this.#id);
  }

  /** A timer can be cleared by this number too. */
  override valueOf(): number {
    this.#id ??= this.#boot.timers.register(this);
    return this.#id;
  }
}

class Immediate extends Handle {
  #isCleared = false;

  constructor(boot: TimerOwner, callback: Callback, args: readonly unknown[]) {
    super(boot);
    const run = boot.bind(() => callback.call(this, ...args));
    this.setActive(true);
    boot.queue('check', () => {
      if (this.#isCleared) return;
      this.close();
      run();
    });
  }

  close(): void {
    this.#isCleared = true;
    this.setActive(false);
  }
}

// `using` clears a timer, and libraries ask for its number by the symbol.
Object.assign(Timeout.prototype, { [Symbol.dispose]: Timeout.prototype.close, [Symbol.toPrimitive]: Timeout.prototype.valueOf });
Object.assign(Immediate.prototype, { [Symbol.dispose]: Immediate.prototype.close });

interface WaitOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

export interface TimerFunctions {
  setTimeout(callback: Callback, delayMs?: unknown, ...args: unknown[]): Timeout;
  setInterval(callback: Callback, delayMs?: unknown, ...args: unknown[]): Timeout;
  setImmediate(callback: Callback, ...args: unknown[]): Handle & { close(): void };
  clearTimeout(timer: unknown): void;
  clearInterval(timer: unknown): void;
  clearImmediate(immediate: unknown): void;
}

/** The timers of one process: `node:timers`, which are its globals too, and `node:timers/promises`. */
export class Timers {
  readonly byId: Map<number, Timeout> = new Map();
  readonly functions: TimerFunctions;
  readonly promises: object;
  #lastId = 0;

  constructor(boot: TimerOwner) {
    const clear = (timer: unknown): void => {
      if (timer instanceof Timeout) timer.close();
      else if (typeof timer === 'number' || typeof timer === 'string') this.byId.get(Number(timer))?.close();
    };
    const functions: TimerFunctions = {
      setTimeout: (callback, delayMs, ...args) => new Timeout(boot, expectCallback(callback), delayMs, args, false),
      setInterval: (callback, delayMs, ...args) => new Timeout(boot, expectCallback(callback), delayMs, args, true),
      setImmediate: (callback, ...args) => new Immediate(boot, expectCallback(callback), args),
      clearTimeout: clear,
      clearInterval: clear,
      clearImmediate: (immediate) => (immediate instanceof Immediate ? immediate.close() : undefined),
    };
    const sleep = (delayMs?: number, value?: unknown, options?: WaitOptions) =>
      wait((done) => functions.setTimeout(done, delayMs), value, options);
    const immediate = (value?: unknown, options?: WaitOptions) => wait((done) => functions.setImmediate(done), value, options);
    Reflect.set(functions.setTimeout, promisify.custom, sleep);
    Reflect.set(functions.setImmediate, promisify.custom, immediate);
    this.functions = functions;
    this.promises = {
      setTimeout: sleep,
      setImmediate: immediate,
      setInterval: (delayMs?: number, value?: unknown, options?: WaitOptions) => intervals(functions, delayMs, value, options),
      scheduler: { wait: (delayMs: number, options?: WaitOptions) => sleep(delayMs, undefined, options), yield: () => immediate() },
    };
  }

  register(timer: Timeout): number {
    this.#lastId += 1;
    this.byId.set(this.#lastId, timer);
    return this.#lastId;
  }
}

export function expectCallback<T>(callback: T): T {
  if (typeof callback === 'function') return callback;
  throw nodeError(TypeError, 'ERR_INVALID_ARG_TYPE', `The "callback" argument must be of type function. Received ${typeof callback}`);
}

function wait(
  begin: (done: () => void) => Handle & { close(): void },
  value: unknown,
  { signal, ref }: WaitOptions = {},
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(aborted(signal));
    const abort = (): void => {
      timer.close();
      reject(aborted(signal));
    };
    const timer = begin(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    if (ref === false) timer.unref();
    signal?.addEventListener('abort', abort, { once: true });
  });
}

async function* intervals(timers: TimerFunctions, delayMs: unknown, value: unknown, { signal, ref }: WaitOptions = {}): AsyncGenerator {
  let due = 0;
  let wake = (): void => {};
  const abort = (): void => wake();
  const timer = timers.setInterval(() => {
    due += 1;
    wake();
  }, delayMs);
  if (ref === false) timer.unref();
  signal?.addEventListener('abort', abort);
  try {
    while (signal?.aborted !== true) {
      if (due === 0) await new Promise<void>((resolve) => (wake = resolve));
      for (; due > 0; due -= 1) yield value;
    }
    throw aborted(signal);
  } finally {
    timer.close();
    signal?.removeEventListener('abort', abort);
  }
}

function aborted(signal: AbortSignal | undefined): Error {
  return Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), { name: 'AbortError', code: 'ABORT_ERR' });
}
