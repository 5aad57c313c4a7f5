import {
  type CheckerResult,
  type ClientEvent,
  type CpuUse,
  defined,
  type FaultReport,
  firstAtOrAfter,
  firstIndex,
  type GatedEntry,
  type History,
  isClientEvent,
  isJsonObject,
  isReadBack,
  type Json,
  lagWithin,
  type Ms,
  type RunFigures,
  roundMs,
  type ScenarioFigures,
  type ScenarioResult,
  type Span,
  timeWithin,
  withoutOverlaps,
} from '../../core/index.ts';
import { evaluatedRules, formatCount, formatMs } from '../../report/index.ts';
import { downtimeOf, type Excuses, findOutages, longestOutageIn, type WriteRules } from './downtime.ts';
import { percentilesOf, quantile, type Settling, unsettledSpans, type Writes } from './latency.ts';
import { type LoadOperation, LoadOperations } from './load-operations.ts';

/** Errors that are answers about the data: the system processed the request and refused it. */
const answeredFailures: readonly (string | undefined)[] = [undefined, 'precondition-failed', 'not-a-string'];
/** For latency, every other operation counts as a write, as in the performance checker. */
const readKinds: ReadonlySet<string> = new Set(['get', 'read']);
/** The phases before the load, and the phase of the load. */
const untilLoad: readonly Json[] = ['set-up', 'safety'];

/** Whether an operation with this argument only reads. It then does not show a recovery. */
export type IsReadOnly = (f: string, value: Json) => boolean;

/** What only the run itself knew about its load. */
export interface ServiceRecord extends Pick<WriteRules, 'isDeclined'> {
  readonly excuses: Excuses;
  readonly unsentCount: number | undefined;
  readonly settling?: Settling;
  /** When the load would have ended, had it not gone on for the latency outside faults. The other figures end there. */
  readonly calmFromMs?: Ms | undefined;
  /** As in `Workload`. */
  readonly lookups?: readonly string[] | undefined;
}

export interface MeasuredRun {
  readonly history: History;
  readonly faults: readonly FaultReport[];
  readonly results: Readonly<Record<string, CheckerResult>>;
  /** The rate of the load; 0 means a closed loop. */
  readonly ratePerSecond: number;
  readonly isReadOnly?: IsReadOnly | undefined;
  /** Latencies are those at the rate, so they leave out these times. */
  readonly atFullSpeed?: readonly Span[] | undefined;
  /** The ids of the faults that are background latency. */
  readonly background?: ReadonlySet<string>;
  readonly scenarios?: readonly ScenarioResult[] | undefined;
  /** Absent: the downtime is not measured. */
  readonly service?: ServiceRecord | undefined;
}

/**
 * What a gate measures of a run, from its history. Operations that were under way while the harness itself was late are left out of latency
 * and availability, and such time is left out of recovery and downtime: the delay may be the harness's or the system's. A fault that was
 * `missing` or `idle` does not count as a period under faults.
 */
export function measureRun(run: MeasuredRun): RunFigures {
  const { results, ratePerSecond } = run;
  const { calmFromMs } = run.service ?? {};
  const load = readLoad(run, calmFromMs);
  const { okCount, laggedCount, asked, answered, outside, during } = measureOperations(load, run);
  const reads = [outside.reads, during.reads];
  const writes = [outside.writes, during.writes];
  const withCalmEnd = calmFromMs === undefined ? outside : measureOperations(readLoad(run), run).outside;
  const { count: settledCount, ...settled } = percentilesOf([withCalmEnd.reads, withCalmEnd.writes]);
  const { p99Ms, p99AtLeastMs } = percentilesOf([during.reads, during.writes]);
  return {
    okCount,
    duringFaults: { answered, asked, p99Ms, ...defined({ p99AtLeastMs }) },
    okPerSecond: perSecond(okCount, load.span),
    settledCount,
    ...settled,
    overallP99Ms: quantile([...reads, ...writes], 0.99),
    latencyMs: ratePerSecond === 0 ? null : lowerQuartile(reads, writes),
    ...measureService(run, load),
    rules: [...(evaluatedRules(results) ?? [])].flatMap(([rule, count]) => (count > 0 ? [rule] : [])),
    lag: { ms: roundMs(lagWithin(load.span, load.lags)), operations: laggedCount },
  };
}

/** With one decimal. */
function perSecond(count: number, { fromMs, toMs }: Span): number {
  return toMs <= fromMs ? 0 : Math.round((count * 10_000) / (toMs - fromMs)) / 10;
}

interface Latencies {
  readonly reads: Ms[];
  readonly writes: Ms[];
}

interface OperationFigures {
  okCount: number;
  laggedCount: number;
  /** Operations that began under a fault, and those of them that got an answer. */
  asked: number;
  answered: number;
  /** Successful operations, by whether they overlapped a fault or the recovery from it. */
  readonly outside: Latencies;
  readonly during: Latencies;
}

function measureOperations(load: Load, { atFullSpeed = [], service }: MeasuredRun): OperationFigures {
  const disturbed = unsettledSpans({ ...load, endMs: load.span.toMs }, service?.settling);
  const outside: Latencies = { reads: [], writes: [] };
  const during: Latencies = { reads: [], writes: [] };
  const figures = { okCount: 0, laggedCount: 0, asked: 0, answered: 0, outside, during };
  for (const { isRead, underFault, ended, fromMs, toMs = load.span.toMs } of load.operations) {
    const span = { fromMs, toMs };
    if (ended === 'ok') figures.okCount += 1;
    if (overlapsAny(span, load.lags)) {
      figures.laggedCount += 1;
      continue;
    }
    if (underFault) figures.asked += 1;
    if (underFault && ended !== 'unanswered') figures.answered += 1;
    if (ended !== 'ok' || overlapsAny(span, atFullSpeed)) continue;
    const { reads, writes } = overlapsAny(span, disturbed) ? during : outside;
    (isRead ? reads : writes).push(toMs - fromMs);
  }
  return figures;
}

export function hadEffect({ state }: FaultReport): boolean {
  return state === 'in-force' || state === 'merged';
}

/** Recovery and downtime, for the run and for each of its scenarios. */
function measureService(run: MeasuredRun, load: Load): Pick<RunFigures, 'recovery' | 'downtime' | 'scenarios' | 'unsentCount'> {
  const { history, faults, service, background = new Set(), scenarios = [] } = run;
  const recoveries = findRecoveries(load, service?.excuses.known ?? []);
  const isBesideLatency = faults.some((fault) => hadEffect(fault) && background.has(fault.id));
  const recovery = { ...summarizeRecoveries(recoveries), ...(isBesideLatency && { isBesideLatency }) };
  if (service === undefined) return { recovery };

  const excuses = { ...service.excuses, ofHarness: [...(service.excuses.ofHarness ?? []), ...load.lags] };
  const { lookups = [], isDeclined } = service;
  const rules: WriteRules = { isWrite: (f, value) => isWrite(run, f, value) && !lookups.includes(f), isDeclined };
  const outages = findOutages(history, rules, excuses, service.calmFromMs);
  const ofScenario = ({ scenario, place, spans }: ScenarioResult): ScenarioFigures => {
    const outage = longestOutageIn(outages, spans);
    const own = recoveries.filter(({ fromMs }) => spans.some((span) => span.fromMs <= fromMs && fromMs <= span.toMs));
    const downtimeMs = outage === undefined ? null : roundMs(outage.ms);
    // A recovery that was cut short counts only if it had already outlasted the complete ones.
    const { longestMs, cutShort: unfinished } = summarizeRecoveries(own);
    const isUnfinished = unfinished.longestMs !== null && unfinished.longestMs > (longestMs ?? 0);
    const cutShort: ScenarioFigures['cutShort'] = [
      ...(outage?.isCutShort === true ? (['downtimeMs'] as const) : []),
      ...(isUnfinished ? (['recoveryMs'] as const) : []),
    ];
    const recoveryMs = isUnfinished ? unfinished.longestMs : longestMs;
    return { scenario, ...defined({ place }), downtimeMs, recoveryMs, ...(cutShort.length > 0 && { cutShort }) };
  };
  const played = scenarios.filter(({ spans }) => spans.length > 0);
  const foregroundFaults = faults.filter((fault) => hadEffect(fault) && !background.has(fault.id));
  return {
    recovery,
    downtime: downtimeOf(outages, { excuses, scenarios: played, faults: foregroundFaults }) ?? null,
    ...(played.length > 0 && { scenarios: played.map(ofScenario) }),
    ...defined({ unsentCount: service.unsentCount }),
  };
}

function isWrite({ isReadOnly }: MeasuredRun, f: string, value: Json): boolean {
  return !readKinds.has(f) && isReadOnly?.(f, value) !== true;
}

/** Reads and writes have the same weight, however many there are of each: a system may become slower at only one of them. */
function lowerQuartile(reads: readonly (readonly Ms[])[], writes: readonly (readonly Ms[])[]): Ms | null {
  const quick = [reads, writes].flatMap((latencies) => quantile(latencies, 0.25) ?? []);
  return quick.length === 0 ? null : roundMs(quick.reduce((product, ms) => product * ms, 1) ** (1 / quick.length));
}

interface Load {
  readonly span: Span;
  readonly operations: Iterable<LoadOperation>;
  /** The periods during which at least one fault was at work. */
  readonly stretches: readonly Span[];
  /** The same without background latency. */
  readonly foregroundStretches: readonly Span[];
  readonly writes: Writes;
  readonly lags: readonly Span[];
}

function readLoad(run: MeasuredRun, untilMs: Ms = Number.POSITIVE_INFINITY): Load {
  const { history, faults, background } = run;
  const atWork = new Set(faults.filter(hadEffect).map(({ id }) => id));
  const operations = new LoadOperations();
  const open = new Map<number, { readonly number: number; readonly fromMs: Ms; readonly isWrite: boolean }>();
  const writes = { fromMs: [] as Ms[], toMs: [] as Ms[] };
  const lags: Span[] = [];
  const stretches = openSpans();
  const foregroundStretches = openSpans();
  let beganMs: Ms | undefined;
  let endedMs: Ms | undefined;
  let nowMs = 0;
  for (const event of history) {
    nowMs = event.time / 1e6;
    if (nowMs > untilMs) endedMs ??= untilMs;
    if (isReadBack(event)) continue;
    if (isClientEvent(event)) client(event);
    else {
      const { id, name, fromMs, toMs } = isJsonObject(event.value) ? event.value : {};
      if (event.f === 'phase' && name === 'safety') beganMs ??= nowMs;
      if (event.f === 'phase' && name !== undefined && !untilLoad.includes(name)) endedMs ??= nowMs;
      if (event.f === 'lag' && typeof fromMs === 'number' && typeof toMs === 'number') lags.push({ fromMs, toMs });
      if (atWork.has(String(id))) fault(event.f, String(id));
    }
  }
  return {
    span: { fromMs: beganMs ?? 0, toMs: endedMs ?? nowMs },
    operations,
    stretches: stretches.finish(nowMs),
    foregroundStretches: foregroundStretches.finish(nowMs),
    writes,
    lags: withoutOverlaps(lags),
  };

  function fault(name: string, id: string): void {
    for (const spans of background?.has(id) === true ? [stretches] : [stretches, foregroundStretches]) {
      if (name === 'fault-begin') spans.begin(id, nowMs);
      if (name === 'fault-end') spans.end(id, nowMs);
    }
  }

  function client({ type, process, f, value, error }: ClientEvent): void {
    if (type === 'invoke') {
      if (beganMs === undefined || endedMs !== undefined) return void open.delete(process);
      const number = operations.begin({ fromMs: nowMs, isRead: readKinds.has(f), underFault: stretches.isOpen() });
      open.set(process, { number, fromMs: nowMs, isWrite: isWrite(run, f, value) });
      return;
    }
    const operation = open.get(process);
    if (operation === undefined) return;
    open.delete(process);
    const isAnswered = type === 'fail' && answeredFailures.includes(error);
    const withoutSuccess = isAnswered ? 'answered' : 'unanswered';
    operations.end(operation.number, nowMs, type === 'ok' ? 'ok' : withoutSuccess);
    if (type !== 'ok' || !operation.isWrite) return;
    writes.fromMs.push(operation.fromMs);
    writes.toMs.push(nowMs);
  }
}

interface Recovery {
  /** When the faults ended. */
  readonly fromMs: Ms;
  readonly ms: Ms;
  /** The time that `ms` leaves out, because a known hang or crash kept the system from serving. */
  readonly knownMs: Ms;
  /** The next fault began, or the load ended, before the first write. So `ms` is a lower bound. */
  readonly isCutShort: boolean;
}

function findRecoveries({ span, foregroundStretches, writes, lags }: Load, known: readonly Span[]): Recovery[] {
  const excused = withoutOverlaps([...known, ...lags]);
  return foregroundStretches.flatMap(({ toMs: fromMs }, i): Recovery[] => {
    if (fromMs >= span.toMs) return [];
    const untilMs = Math.min(foregroundStretches[i + 1]?.fromMs ?? span.toMs, span.toMs);
    const writeMs = firstAtOrAfter(writes.toMs, fromMs);
    const toMs = writeMs === undefined || writeMs > untilMs ? untilMs : writeMs;
    const lagMs = timeWithin({ fromMs, toMs }, lags);
    // The harness was late during the whole recovery, so nothing was measured.
    if (lagMs > 0 && toMs - fromMs <= lagMs) return [];
    const excusedMs = timeWithin({ fromMs, toMs }, excused);
    return [{ fromMs, ms: roundMs(toMs - fromMs - excusedMs), knownMs: roundMs(excusedMs - lagMs), isCutShort: toMs !== writeMs }];
  });
}

function summarizeRecoveries(recoveries: readonly Recovery[]): RunFigures['recovery'] {
  const complete = recoveries.filter(({ isCutShort }) => !isCutShort);
  const cut = recoveries.filter(({ isCutShort }) => isCutShort).map(({ ms }) => ms);
  const wholeMs = largest(complete.filter(({ knownMs }) => knownMs > 0).map(({ ms, knownMs }) => roundMs(ms + knownMs)));
  const othersMs = largest(complete.filter(({ knownMs }) => knownMs === 0).map(({ ms }) => ms));
  return {
    longestMs: largest(complete.map(({ ms }) => ms)),
    count: complete.length,
    cutShort: { longestMs: largest(cut), count: cut.length },
    ...(wholeMs !== null && { besideKnown: { wholeMs, othersMs } }),
  };
}

function largest(values: readonly Ms[]): Ms | null {
  return values.length === 0 ? null : values.reduce((most, value) => Math.max(most, value));
}

/** Whether `span` overlaps one of `others`, which are sorted and do not overlap. */
function overlapsAny(span: Span, others: readonly Span[]): boolean {
  const next = others[firstIndex(others.length, (i) => (others[i]?.toMs ?? 0) > span.fromMs)];
  return next !== undefined && next.fromMs < span.toMs;
}

interface OpenSpans {
  begin(id: string, atMs: Ms): void;
  end(id: string, atMs: Ms): void;
  isOpen(): boolean;
  /** The periods during which at least one interval was open, in order. */
  finish(atMs: Ms): Span[];
}

/** Merges overlapping intervals. */
function openSpans(): OpenSpans {
  const open = new Set<string>();
  const spans: Span[] = [];
  let beganMs = 0;
  return {
    begin(id, atMs) {
      if (open.size === 0) beganMs = atMs;
      open.add(id);
    },
    end(id, atMs) {
      if (open.delete(id) && open.size === 0) spans.push({ fromMs: beganMs, toMs: atMs });
    },
    isOpen: () => open.size > 0,
    finish(atMs) {
      return open.size === 0 ? spans : [...spans, { fromMs: beganMs, toMs: atMs }];
    },
  };
}

/** If other programs used a larger share of the CPU than this, the machine was overloaded. One busy core of two is less. */
const OTHERS_MAX = 0.6;
/** Other programs that use less than this slow nothing measurably. */
const OTHERS_NOTICED = 0.15;
/** The share of time for which the load itself makes processes wait for a CPU. */
const WAITING_USUAL = 0.2;
/** Bursts that use all processors at once raise the waiting time by more than this. One busy core of two hardly raises it. */
const WAITING_MORE = 0.35;

/** `98.72 %`: rounded down, so that a share below a limit never looks equal to it. */
export function formatShare(share: number): string {
  return `${Math.floor(share * 10_000 + 1e-9) / 100} %`;
}

/** Precise enough to be compared with a limit: 1,001 ms must not look like the allowed 1 s. */
export function formatTime(ms: number): string {
  if (ms < 100) return formatMs(ms);
  return ms < 10_000 ? `${formatCount(Number(ms.toFixed(1)))} ms` : `${Number((ms / 1000).toFixed(2))} s`;
}

/** Whether other shards have runs of the entry. */
export function isPartOf({ planned }: GatedEntry): boolean {
  return planned.here < planned.all;
}

export function whyPartial({ planned }: GatedEntry): string {
  return `this shard has ${planned.here} of its ${planned.all} runs: \`faultline merge\` checks it`;
}

/** Whether other programs took most of the CPU. */
export function isOverloaded({ others, waiting }: CpuUse): boolean {
  if (others > OTHERS_MAX) return true;
  // Processes of the load also wait for each other, so waiting counts only if other programs were active.
  return others > OTHERS_NOTICED && (waiting ?? 0) > WAITING_USUAL + WAITING_MORE;
}

/** Whether other programs used enough of the CPU to slow the system. A limit that is missed then proves nothing against it. */
export function isBusy(cpu: CpuUse | undefined): cpu is CpuUse {
  return cpu !== undefined && cpu.others > OTHERS_NOTICED;
}

/** `the machine was busy: other programs used 52 % of the CPU (pressure 31 %)`. */
export function describeCpu(cpu: CpuUse): string {
  const others = describeOthers(cpu);
  return `the machine was ${isBusy(cpu) ? 'busy' : 'not busy'}: ${others}`;
}

/** `other programs used 52 % of the CPU (pressure 31 %)`. */
export function describeOthers({ others, waiting }: CpuUse): string {
  const percent = (share: number): string => `${Math.round(share * 100)} %`;
  return `other programs used ${percent(others)} of the CPU${waiting === null ? '' : ` (pressure ${percent(waiting)})`}`;
}
