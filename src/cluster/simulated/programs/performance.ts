/** `performance` and `node:perf_hooks` on virtual time. Computing takes no time, so the event loop is never late, and nothing is collected. */
import hooks from 'node:perf_hooks';
import { completed, nodeError, refusing } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';

interface Entry {
  readonly name: string;
  readonly entryType: string;
  readonly startTime: number;
  readonly duration: number;
  readonly detail: unknown;
}

type Moment = string | number | undefined;

interface Span {
  readonly start?: Moment;
  readonly end?: Moment;
  readonly duration?: number;
  readonly detail?: unknown;
}

/** Entries of these types would come from Node's own modules, with real times. */
const unobservable = ['http', 'http2', 'net', 'dns', 'function'];

export function createPerformanceHooks(boot: RunningProcess): object {
  let entries: Entry[] = [];
  const observers = new Set<PerformanceObserver>();
  const record = (entry: Entry): Entry => {
    entries.push(entry);
    for (const observer of observers) observer.add(entry);
    return Object.defineProperty(entry, 'toJSON', { value: () => ({ ...entry }) });
  };
  const clear = (type: string) => (name?: string) => {
    entries = entries.filter((entry) => entry.entryType !== type || (name !== undefined && entry.name !== name));
  };
  const timeOf = (moment: Moment): number | undefined => {
    if (typeof moment !== 'string') return moment;
    const mark = entries.findLast(({ name, entryType }) => name === moment && entryType === 'mark');
    if (mark === undefined) throw new DOMException(`The "${moment}" performance mark has not been set`, 'SyntaxError');
    return mark.startTime;
  };
  const listOf = (all: () => readonly Entry[]) => {
    const sorted = (test: (entry: Entry) => boolean): Entry[] =>
      boot.global.Array.from(all().filter(test)).sort((a, b) => a.startTime - b.startTime);
    return {
      getEntries: () => sorted(() => true),
      getEntriesByType: (type: string) => sorted(({ entryType }) => entryType === type),
      getEntriesByName: (wanted: string, type?: string) =>
        sorted(({ name, entryType }) => name === wanted && entryType === (type ?? entryType)),
    };
  };
  const eventLoopUtilization = () => ({ idle: boot.uptimeMs(), active: 0, utilization: 0 });
  const timeOrigin = boot.wallMs() - boot.uptimeMs();
  const nodeTiming = {
    name: 'node',
    entryType: 'node',
    startTime: 0,
    nodeStart: 0,
    v8Start: 0,
    environment: 0,
    bootstrapComplete: 0,
    loopStart: 0,
  };
  const performance = completed(boot, 'performance', hooks.performance, {
    ...listOf(() => entries),
    timeOrigin,
    eventLoopUtilization,
    clearMarks: clear('mark'),
    clearMeasures: clear('measure'),
    nodeTiming: { ...nodeTiming, loopExit: -1, idleTime: 0, duration: 0 },
    now: () => boot.uptimeMs(),
    mark: (name: string, { startTime = boot.uptimeMs(), detail = null }: { startTime?: number; detail?: unknown } = {}) =>
      record({ name: String(name), entryType: 'mark', startTime, duration: 0, detail }),
    measure(name: string, from?: Moment | Span, to?: Moment) {
      const {
        start,
        end,
        duration,
        detail = null,
      }: Span = typeof from === 'object' && from !== null ? from : { start: from ?? undefined, end: to };
      const first = timeOf(start);
      const last = timeOf(end) ?? (first !== undefined && duration !== undefined ? first + duration : boot.uptimeMs());
      const startTime = first ?? (duration === undefined ? 0 : last - duration);
      return record({ name, entryType: 'measure', startTime, duration: last - startTime, detail });
    },
    markResourceTiming() {},
    clearResourceTimings() {},
    setResourceTimingBufferSize() {},
  });

  class PerformanceObserver {
    static readonly supportedEntryTypes = [...Reflect.get(hooks.PerformanceObserver, 'supportedEntryTypes')];
    readonly #notify: (list: object, observer: PerformanceObserver) => void;
    readonly #types = new Set<string>();
    readonly #waiting: Entry[] = [];

    constructor(notify: (list: object, observer: PerformanceObserver) => void) {
      this.#notify = notify;
    }

    observe({ type, entryTypes, buffered }: { type?: string; entryTypes?: readonly string[]; buffered?: boolean } = {}): void {
      if (type === undefined && entryTypes === undefined)
        throw nodeError(TypeError, 'ERR_MISSING_ARGS', 'The "options.entryTypes" and "options.type" arguments must be specified');
      if (entryTypes !== undefined) this.#types.clear();
      for (const each of entryTypes ?? [type as string]) {
        if (unobservable.includes(each)) boot.refuse(`A PerformanceObserver of the type ${each}`);
        this.#types.add(each);
      }
      observers.add(this);
      if (buffered === true) for (const entry of entries) if (entry.entryType === type) this.add(entry);
    }

    add(entry: Entry): void {
      if (!this.#types.has(entry.entryType) || this.#waiting.push(entry) > 1) return;
      boot.timers.functions.setImmediate(() => {
        const taken = this.takeRecords();
        if (taken.length > 0)
          this.#notify(
            listOf(() => taken),
            this,
          );
      });
    }

    takeRecords(): Entry[] {
      return this.#waiting.splice(0);
    }

    disconnect(): void {
      observers.delete(this);
      this.#types.clear();
      this.takeRecords();
    }
  }

  return refusing(boot, 'perf_hooks', hooks, {
    performance,
    PerformanceObserver,
    createHistogram: hooks.createHistogram,
    eventLoopUtilization,
    monitorEventLoopDelay: ({ resolution = 10 } = {}) => delayHistogram(resolution),
  });
}

/** Every sample is the interval of the timer that takes it. */
function delayHistogram(resolutionMs: number): object {
  const histogram = hooks.createHistogram();
  const reset = histogram.reset.bind(histogram);
  let isEnabled = false;
  const enable = (wanted: boolean) => (): boolean => {
    const changes = isEnabled !== wanted;
    isEnabled = wanted;
    if (changes && wanted) histogram.record(resolutionMs * 1e6);
    return changes;
  };
  return Object.assign(histogram, {
    enable: enable(true),
    disable: enable(false),
    reset() {
      reset();
      if (isEnabled) histogram.record(resolutionMs * 1e6);
    },
  });
}
