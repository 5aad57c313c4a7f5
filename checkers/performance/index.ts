import {
  type About,
  addTo,
  type Checker,
  type CheckerResult,
  type CheckerSession,
  type ClientEvent,
  firstAtOrAfter,
  firstIndex,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  isReadBack,
  type Json,
  type JsonObject,
  lagWithin,
  type Ms,
  type NemesisEvent,
  roundMs,
  type Span,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'None: this checker only measures the latency of operations, how many succeeded each second, the longest time without a success (in total and during each fault), and how soon writes succeeded after each fault.',
  broken: 'Nothing: the verdict is always `valid`. The gate of a suite can set limits; a figure from a busy machine proves nothing.',
  cannotSee:
    'Operations that were never sent: clients that wait for each answer send fewer operations while answers are slow. So an outage shows in the rate, but hardly in the latency. Time in which the harness itself was late does not count as part of a gap.',
  from: "Jepsen's `checker/perf`; Gil Tene on coordinated omission, for the caveat.",
};

export const performance: Checker = {
  name: 'performance',
  description:
    'Measures latency, rate, time without service and time to recover, for the run and for each fault. Its verdict is always `valid`.',
  about,
  open: () => new PerformanceSession(),
};

/** Maximum number of operations whose times are kept. */
export const MAX_SAMPLES = 2_000_000;
export const MAX_SECONDS = 86_400;
/** Maximum number of kinds of operations that are measured separately; further ones share the name `others`. */
const MAX_KINDS = 100;

const readKinds = new Set(['get', 'read']);

interface Open {
  readonly f: string;
  readonly atMs: number;
  /** The faults that were active when the operation was invoked; it is counted for each of them. */
  readonly windows: readonly string[];
}

/** Collects times while the history is read; everything else is computed at the end. */
class PerformanceSession implements CheckerSession {
  readonly #nemesis = new NemesisRecord();
  readonly #open = new Map<number, Open>();
  readonly #latencies = new Map<string, number[]>();
  /** When operations ended `ok`: all of them, and writes only. In order, because times in a history never decrease. */
  readonly #okAtMs: number[] = [];
  readonly #writesAtMs: number[] = [];
  readonly #okPerSecond: number[] = [];
  #okInAll = 0;
  #okDuringFaults = 0;
  #isTruncated = false;

  history(event: HistoryEvent): void {
    const atMs = event.time / 1e6;
    this.#nemesis.recordTime(atMs);
    if (isReadBack(event)) return;
    if (!isClientEvent(event)) this.#nemesis.add(event, atMs);
    else if (event.type === 'invoke') this.#invoked(event, atMs);
    else this.#completed(event, atMs);
  }

  finish(): CheckerResult {
    const { lags, isTruncated } = this.#nemesis;
    const load = this.#nemesis.loadSpan();
    const data = {
      latency: Object.fromEntries([...this.#latencies].map(([f, samples]) => [f, summarize(samples)])),
      okPerSecond: Array.from(this.#okPerSecond, (count) => count ?? 0),
      availability: {
        ...roundSpan(load),
        longestGap: roundGap(longestGap(this.#okAtMs, load, lags)),
        lagMs: roundMs(lagWithin(load, lags)),
      },
      faults: this.#nemesis.faults().map((fault): FaultWindow => {
        const { span, endedAtMs, beganAtMs, ...rest } = fault;
        const writeAt = endedAtMs === null ? undefined : firstAtOrAfter(this.#writesAtMs, endedAtMs);
        return {
          ...rest,
          beganAtMs: roundMs(beganAtMs),
          endedAtMs: endedAtMs === null ? null : roundMs(endedAtMs),
          longestGap: roundGap(longestGap(this.#okAtMs, span, lags)),
          recoveryMs: writeAt === undefined || endedAtMs === null ? null : roundMs(writeAt - endedAtMs),
        };
      }),
      okDuringFaults: this.#okDuringFaults,
      okInAll: this.#okInAll,
      isTruncated: this.#isTruncated || isTruncated,
    } satisfies PerformanceData;
    const counts = { okInAll: data.okInAll, okDuringFaults: data.okDuringFaults, faults: data.faults.length };
    return { verdict: 'valid', findings: [], counts, data: data as unknown as JsonObject };
  }

  #invoked({ process, f }: ClientEvent, atMs: number): void {
    const windows = this.#nemesis.active();
    this.#nemesis.count(windows, 'info', 1);
    this.#open.set(process, { f, atMs, windows });
  }

  #completed({ process, type }: ClientEvent, atMs: number): void {
    const open = this.#open.get(process);
    if (open === undefined || type === 'invoke') return;
    this.#open.delete(process);
    if (type !== 'info') {
      this.#nemesis.count(open.windows, 'info', -1);
      this.#nemesis.count(open.windows, type, 1);
    }
    if (type !== 'ok') return;
    this.#okInAll += 1;
    if (open.windows.length > 0) this.#okDuringFaults += 1;
    this.#sample(open, atMs);
  }

  #sample({ f, atMs: invokedAtMs }: Open, atMs: number): void {
    const second = Math.floor(atMs / 1000);
    if (this.#okAtMs.length >= MAX_SAMPLES || second >= MAX_SECONDS) {
      this.#isTruncated = true;
      return;
    }
    this.#okAtMs.push(atMs);
    if (!readKinds.has(f)) this.#writesAtMs.push(atMs);
    this.#okPerSecond[second] = (this.#okPerSecond[second] ?? 0) + 1;
    const kind = this.#latencies.has(f) || this.#latencies.size < MAX_KINDS ? f : 'others';
    addTo(this.#latencies, kind, atMs - invokedAtMs);
  }
}

function summarize(samples: readonly number[]): LatencySummary {
  const sorted = Float64Array.from(samples).sort();
  const quantile = (share: number) => roundMs(sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0);
  return { count: sorted.length, p50Ms: quantile(0.5), p95Ms: quantile(0.95), p99Ms: quantile(0.99), maxMs: quantile(1) };
}

function roundSpan({ fromMs, toMs }: Span): Span {
  return { fromMs: roundMs(fromMs), toMs: roundMs(toMs) };
}

function roundGap(gap: Gap | null): Gap | null {
  return gap === null ? null : { ...roundSpan(gap), lengthMs: roundMs(gap.lengthMs) };
}

/** The longest time within `span` between two of these moments (in order), or between one and an end of `span`, without lags. */
export function longestGap(momentsMs: readonly number[], span: Span, lags: readonly Span[]): Gap | null {
  if (span.toMs <= span.fromMs) return null;
  let longest: Gap | null = null;
  let fromMs = span.fromMs;
  const close = (toMs: number) => {
    const length = toMs - fromMs;
    // Lag only shortens a gap, so it is computed only for gaps that could be the longest.
    if (longest !== null && length <= longest.lengthMs) return;
    const lengthMs = length - lagWithin({ fromMs, toMs }, lags);
    if (longest === null || lengthMs > longest.lengthMs) longest = { fromMs, toMs, lengthMs };
  };
  const first = firstIndex(momentsMs.length, (i) => (momentsMs[i] ?? 0) >= span.fromMs);
  for (let i = first; i < momentsMs.length; i += 1) {
    const atMs = momentsMs[i] ?? span.toMs;
    if (atMs > span.toMs) break;
    close(atMs);
    fromMs = atMs;
  }
  close(span.toMs);
  return longest;
}

/** The `data` of the result. Times are milliseconds on the history's clock, with at most three decimals. */
export interface PerformanceData {
  /** Latencies of operations that ended `ok`, by kind. */
  readonly latency: Readonly<Record<string, LatencySummary>>;
  /** How many operations ended `ok` in each second: item i is [i s, i + 1 s). */
  readonly okPerSecond: readonly number[];
  readonly availability: {
    /** The time in which clients sent operations: from the load to the heal phase; without phases, from the first event to the last. */
    readonly fromMs: Ms;
    readonly toMs: Ms;
    /** The longest time in this span without any `ok`; null if the span is empty. */
    readonly longestGap: Gap | null;
    /** Time in this span in which the harness was late. It does not count as part of a gap. */
    readonly lagMs: Ms;
  };
  readonly faults: readonly FaultWindow[];
  /** Operations that were invoked while at least one fault was active, and ended `ok`. */
  readonly okDuringFaults: number;
  readonly okInAll: number;
  /** Whether these figures lack operations, seconds or faults beyond the limits (`okInAll` and `okDuringFaults` are complete). */
  readonly isTruncated: boolean;
}

interface LatencySummary {
  readonly count: number;
  /** Percentile by nearest rank: this share of the operations took at most this long. */
  readonly p50Ms: Ms;
  readonly p95Ms: Ms;
  readonly p99Ms: Ms;
  readonly maxMs: Ms;
}

/** A time without any `ok`. `lengthMs` does not include the harness's own lag. */
interface Gap {
  readonly fromMs: Ms;
  readonly toMs: Ms;
  readonly lengthMs: Ms;
}

/** One fault from begin to end, and the results of operations during it. */
interface FaultWindow {
  readonly id: string;
  readonly kind: string;
  readonly target: readonly string[];
  /** Null if the end of the fault was not recorded. */
  readonly state: string | null;
  readonly beganAtMs: Ms;
  readonly endedAtMs: Ms | null;
  /** Operations that were invoked during the fault; `info` includes those without a recorded end. */
  readonly ok: number;
  readonly fail: number;
  readonly info: number;
  /** The longest gap during the fault. */
  readonly longestGap: Gap | null;
  /** Time from the end of the fault to the next write (any operation except `get` and `read`) that ended `ok`; null if there was none. */
  readonly recoveryMs: Ms | null;
}

/** Maximum number of faults and of lags that are kept. */
export const MAX_SPANS = 10_000;

type Outcome = 'ok' | 'fail' | 'info';

type Fault = Omit<FaultWindow, 'longestGap' | 'recoveryMs' | Outcome | 'state' | 'endedAtMs'> & {
  state: string | null;
  endedAtMs: Ms | null;
  ok: number;
  fail: number;
  info: number;
};

/** Phases, faults and lags according to the history. */
class NemesisRecord {
  readonly #faults = new Map<string, Fault>();
  readonly #active = new Set<string>();
  readonly #lags: Span[] = [];
  #activeList: readonly string[] = [];
  #firstAtMs: Ms | undefined;
  #lastAtMs: Ms = 0;
  #loadAtMs: Ms | undefined;
  #healAtMs: Ms | undefined;
  isTruncated = false;

  /** Records the time of any event. */
  recordTime(atMs: Ms): void {
    this.#firstAtMs ??= atMs;
    this.#lastAtMs = Math.max(this.#lastAtMs, atMs);
  }

  add({ f, value }: NemesisEvent, atMs: Ms): void {
    const fields = isJsonObject(value) ? value : {};
    switch (f) {
      case 'phase':
        return this.#phase(fields['name'], atMs);
      case 'fault-begin':
        return this.#begin(fields, atMs);
      case 'fault-end':
        return this.#end(fields, atMs);
      case 'lag':
        return this.#lag(fields);
      case 'node-died':
      case 'node-rebuilt':
        return;
      default:
        // A history from another tool may have other names.
        f satisfies never;
    }
  }

  /** Ids of the faults that are active now. */
  active(): readonly string[] {
    return this.#activeList;
  }

  count(faults: readonly string[], outcome: Outcome, by: number): void {
    for (const id of faults) {
      const fault = this.#faults.get(id);
      if (fault !== undefined) fault[outcome] += by;
    }
  }

  /** The time in which clients were asked to send operations. */
  loadSpan(): Span {
    return { fromMs: this.#loadAtMs ?? this.#firstAtMs ?? 0, toMs: this.#healAtMs ?? this.#lastAtMs };
  }

  /** In the order in which they began; a fault without a recorded end lasts until the last event. */
  faults(): (Fault & { readonly span: Span })[] {
    return [...this.#faults.values()].map((fault) => ({
      ...fault,
      span: { fromMs: fault.beganAtMs, toMs: fault.endedAtMs ?? this.#lastAtMs },
    }));
  }

  get lags(): readonly Span[] {
    return this.#lags;
  }

  #phase(name: Json | undefined, atMs: Ms): void {
    if (name === 'safety') this.#loadAtMs ??= atMs;
    if (name === 'heal') this.#healAtMs ??= atMs;
  }

  #begin(fields: JsonObject, atMs: Ms): void {
    const id = text(fields['id']);
    if (this.#faults.size >= MAX_SPANS) this.isTruncated = true;
    else {
      const { target } = fields;
      const targets = Array.isArray(target) ? target.map(text) : target === undefined ? [] : [text(target)];
      this.#faults.set(id, {
        id,
        kind: text(fields['kind']),
        target: targets,
        state: null,
        beganAtMs: atMs,
        endedAtMs: null,
        ok: 0,
        fail: 0,
        info: 0,
      });
    }
    this.#active.add(id);
    this.#activeList = [...this.#active];
  }

  /** A fault that never began has only an end, and gets no window. */
  #end(fields: JsonObject, atMs: Ms): void {
    const id = text(fields['id']);
    this.#active.delete(id);
    this.#activeList = [...this.#active];
    const fault = this.#faults.get(id);
    if (fault === undefined) return;
    fault.endedAtMs = atMs;
    fault.state = text(fields['state']);
  }

  /** A lag is recorded at its end, so lags are in order; where two of them overlap, the time counts once. */
  #lag({ fromMs, toMs }: JsonObject): void {
    if (typeof fromMs !== 'number' || typeof toMs !== 'number') return;
    if (this.#lags.length >= MAX_SPANS) {
      this.isTruncated = true;
      return;
    }
    const begin = Math.max(fromMs, this.#lags.at(-1)?.toMs ?? fromMs);
    if (toMs > begin) this.#lags.push({ fromMs: begin, toMs });
  }
}

function text(value: Json | undefined): string {
  return typeof value === 'string' ? value : JSON.stringify(value ?? null);
}
