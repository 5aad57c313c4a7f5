/** The clocks of a simulated machine, and `Date` and `Intl` on them. Its time zone is UTC and its locale en-US. */
import type { ClockRule } from '../../../core/index.ts';
import { type EventLoop, NodeClock } from '../event-loop.ts';

/** The time of day at which every run begins. */
const START_MS = Date.UTC(2030, 0, 1);
const LOCALE = 'en-US';

/** As on a real machine, an offset moves only the time of day, in either direction. A drift changes the speed of all clocks and timers. */
export class ProgramClock {
  wallOffsetMs: number = START_MS;
  readonly #monotonic: NodeClock;
  readonly #planned: ClockRule | undefined;
  #latestUs = 0;

  constructor(loop: EventLoop, planned: ClockRule | undefined) {
    this.#planned = planned;
    this.#monotonic = new NodeClock(loop, undefined);
    this.set(undefined);
  }

  /** Undefined restores the clock of the plan. */
  set(rule: ClockRule | undefined): void {
    const { offsetMs = 0, driftPpm = 0 } = rule ?? this.#planned ?? {};
    this.wallOffsetMs = START_MS + offsetMs;
    this.#monotonic.set({ offsetMs: 0, driftPpm });
  }

  /**
   * `aheadUs`: true time that the reader has spent in synchronous calls, and that the world has yet to reach. It drifts like all other time.
   * The drift may change before then, which must not set the clock back.
   */
  monotonicUs(aheadUs: number): number {
    const shownUs = this.#monotonic.nowUs() + Math.round((aheadUs * 1000) / this.trueUs(1));
    this.#latestUs = Math.max(this.#latestUs, shownUs);
    return this.#latestUs;
  }

  trueUs(ms: number): number {
    return this.#monotonic.trueUs(ms);
  }
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

function replaceMethod(owner: object, key: PropertyKey, replacement: (original: Method) => Method): void {
  Reflect.set(owner, key, replacement(Reflect.get(owner, key)));
}

export function simulateDate(global: typeof globalThis, nowMs: () => number): void {
  const Original = global.Date;
  const { prototype } = Original;
  const parse = (text: unknown): number => Original.parse(withZone(String(text)));
  const timeOf = (args: unknown[]): unknown => {
    if (args.length === 0) return nowMs();
    if (args.length > 1) return Reflect.apply(Original.UTC, undefined, args);
    return typeof args[0] === 'string' ? parse(args[0]) : args[0];
  };
  function SimulatedDate(...args: unknown[]): unknown {
    return new.target === undefined ? new Original(nowMs()).toString() : Reflect.construct(Original, [timeOf(args)], new.target);
  }
  Object.defineProperties(SimulatedDate, { name: { value: 'Date' }, prototype: { value: prototype } });
  Object.assign(SimulatedDate, { now: nowMs, parse, UTC: Original.UTC });
  Reflect.set(prototype, 'constructor', SimulatedDate);
  Reflect.set(global, 'Date', SimulatedDate);
  for (const unit of ['FullYear', 'Month', 'Date', 'Day', 'Hours', 'Minutes', 'Seconds']) {
    Reflect.set(prototype, `get${unit}`, Reflect.get(prototype, `getUTC${unit}`));
    if (unit !== 'Day') Reflect.set(prototype, `set${unit}`, Reflect.get(prototype, `setUTC${unit}`));
  }
  prototype.getTimezoneOffset = () => 0;
  const format = (pattern: string) =>
    function toText(this: Date): string {
      return this.toUTCString().replace(/^(\w+), (\d+) (\w+) (\S+) (\S+) GMT$/, pattern);
    };
  prototype.toDateString = format('$1 $3 $2 $4');
  prototype.toTimeString = format('$5 GMT+0000 (Coordinated Universal Time)');
  prototype.toString = format('$1 $3 $2 $4 $5 GMT+0000 (Coordinated Universal Time)');
  for (const name of ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'])
    replaceMethod(
      prototype,
      name,
      (original) =>
        function inUtc(locale, options) {
          return original.call(this, locale ?? LOCALE, { timeZone: 'UTC', ...Object(options) });
        },
    );
}

/** V8 reads a date without a zone as local time, except for an ISO date without a time. */
function withZone(text: string): string {
  if (
    /(Z|GMT|UTC?|\b[ECMP][SD]T|:\d\d(\.\d+)? ?[+-]\d\d:?\d\d|(GMT|UTC)[+-][\d:]+)( \(.*\))?$/i.test(text) ||
    /^\d{4}(-\d\d){0,2}$/.test(text)
  )
    return text;
  return /\dT\d/.test(text) ? `${text}Z` : `${text} GMT`;
}

export function simulateIntl(global: typeof globalThis, nowMs: () => number): void {
  const { Intl: intl } = global;
  const { prototype } = intl.DateTimeFormat;
  const formatOf = Object.getOwnPropertyDescriptor(prototype, 'format')?.get;
  Object.defineProperty(prototype, 'format', {
    get() {
      const format = formatOf?.call(this);
      return (date: unknown = nowMs()) => format(date);
    },
  });
  replaceMethod(
    prototype,
    'formatToParts',
    (original) =>
      function ofNow(date = nowMs()) {
        return original.call(this, date);
      },
  );
  for (const name of ['DateTimeFormat', 'NumberFormat', 'Collator', 'PluralRules', 'RelativeTimeFormat', 'ListFormat']) {
    const complete = ([locale, options]: unknown[]): unknown[] => [locale ?? LOCALE, { timeZone: 'UTC', ...Object(options) }];
    const handler: ProxyHandler<Method> = {
      apply: (target, self, args) => Reflect.apply(target, self, complete(args)),
      construct: (target, args, newTarget) => Reflect.construct(target, complete(args), newTarget),
    };
    replaceMethod(intl, name, (original) => new Proxy(original, handler));
  }
  for (const owner of [global.Number.prototype, global.BigInt.prototype])
    replaceMethod(
      owner,
      'toLocaleString',
      (original) =>
        function inLocale(locale, options) {
          return original.call(this, locale ?? LOCALE, options);
        },
    );
  replaceMethod(
    global.String.prototype,
    'localeCompare',
    (original) =>
      function inLocale(other, locale, options) {
        return original.call(this, other, locale ?? LOCALE, options);
      },
  );
}
