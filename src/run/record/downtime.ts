/**
 * An outage is a time in which writes were waiting or failing, and none succeeded or was declined. The downtime of a run is its longest
 * outage. Clients that wait send nothing, so a share of answered operations hides an outage. Its length does not depend on how many wait.
 */
import {
  type ClientEvent,
  type Downtime,
  defined,
  type FaultReport,
  firstIndex,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  isReadBack,
  type Json,
  type Ms,
  roundMs,
  type ScenarioResult,
  type Span,
  timeWithin,
  withoutOverlaps,
} from '../../core/index.ts';

/** The phases before the load, and the phase of the load. */
const untilLoad: readonly Json[] = ['set-up', 'safety'];

/** The times that are not held against the system. */
export type Excuses = {
  /** Our faults left a cluster no majority. */
  readonly withoutMajority?: readonly Span[];
  /** Our faults took a service away. */
  readonly withoutService?: readonly Span[];
  /** A hang or a crash that the plan accepts kept the system from serving. */
  readonly known?: readonly Span[];
  /** Faultline held the clients back, was choosing faults, or was late itself. These are left out silently. */
  readonly ofHarness?: readonly Span[];
};

export interface WriteRules {
  isWrite(f: string, value: Json): boolean;
  /** Whether the system has understood the write, and said no for a reason of its own. */
  isDeclined(f: string, error: string): boolean;
}

export interface Outage extends Span {
  /** Its length without the excused times. */
  readonly ms: Ms;
  /** The load ended first, so the outage may have lasted longer. */
  readonly isCutShort: boolean;
}

/** The outages of the load, in order. Each wait for a write is one, however short. So there is none only if no write was sent. */
export function findOutages(
  history: Iterable<HistoryEvent>,
  rules: WriteRules,
  excuses: Excuses,
  untilMs: Ms = Number.POSITIVE_INFINITY,
): Outage[] {
  const excused = withoutOverlaps(Object.values(excuses).flat());
  const outages: Outage[] = [];
  const waiting = new Set<number>();
  let sinceMs: Ms | undefined;
  let isLoaded = false;
  let nowMs = 0;
  for (const event of history) {
    nowMs = Math.min(event.time / 1e6, untilMs);
    if (event.time / 1e6 > untilMs) break;
    if (isClientEvent(event)) {
      if (isLoaded && !isReadBack(event)) client(event);
      continue;
    }
    const phase = event.f === 'phase' && isJsonObject(event.value) ? event.value['name'] : undefined;
    if (phase !== undefined && !untilLoad.includes(phase)) break;
    isLoaded ||= phase === 'safety';
  }
  close(true);
  return outages;

  function client({ type, process, f, value, error, detail }: ClientEvent): void {
    if (type === 'invoke') {
      if (!rules.isWrite(f, value)) return;
      waiting.add(process);
      sinceMs ??= nowMs;
      return;
    }
    const isDeclined = error === undefined ? type === 'fail' : rules.isDeclined(f, error) && detail?.isServerError !== true;
    const isServed = type === 'ok' || isDeclined;
    // After a failure the outage goes on, also while no write is on its way.
    if (!waiting.delete(process) || !isServed) return;
    close(false);
    sinceMs = waiting.size > 0 ? nowMs : undefined;
  }

  function close(isCutShort: boolean): void {
    if (sinceMs === undefined) return;
    const span = { fromMs: sinceMs, toMs: nowMs };
    outages.push({ fromMs: sinceMs, toMs: nowMs, ms: Math.max(0, nowMs - sinceMs - timeWithin(span, excused)), isCutShort });
  }
}

interface Circumstances {
  readonly excuses: Excuses;
  readonly scenarios: readonly ScenarioResult[];
  /** Without those that had no effect, and without background latency. */
  readonly faults: readonly FaultReport[];
}

/** Undefined if there is no outage. */
export function downtimeOf(outages: readonly Outage[], { excuses, scenarios, faults }: Circumstances): Downtime | undefined {
  const longest = longestOf(outages);
  if (longest === undefined) return undefined;
  const { ms, fromMs, toMs, isCutShort } = longest;
  const middleMs = middleOf(longest);
  const scenario = scenarios.find(({ spans }) => spans.some((span) => span.fromMs <= middleMs && middleMs <= span.toMs));
  const fault = faultDuring(longest, faults);
  const longestWithin = (spans: readonly Span[] = []): Ms | undefined => {
    const sorted = withoutOverlaps(spans);
    const longestMs = outages.reduce((most, outage) => Math.max(most, timeWithin(outage, sorted)), 0);
    return longestMs === 0 ? undefined : roundMs(longestMs);
  };
  return {
    ms: roundMs(ms),
    fromMs: roundMs(fromMs),
    toMs: roundMs(toMs),
    ...(isCutShort && { isCutShort }),
    ...defined({ scenario: scenario?.scenario, place: scenario?.place, fault: fault && { id: fault.id, kind: fault.kind } }),
    excused: defined({
      withoutMajorityMs: longestWithin(excuses.withoutMajority),
      withoutServiceMs: longestWithin(excuses.withoutService),
      knownMs: longestWithin(excuses.known),
    }),
  };
}

/** The longest outage of a scenario that ran at these times. An outage belongs to the time of its middle. */
export function longestOutageIn(outages: readonly Outage[], spans: readonly Span[]): Outage | undefined {
  const indexAt = (isReached: (middleMs: Ms) => boolean): number =>
    firstIndex(outages.length, (i) => outages[i] === undefined || isReached(middleOf(outages[i])));
  const within = ({ fromMs, toMs }: Span): Outage[] =>
    outages.slice(
      indexAt((middleMs) => middleMs >= fromMs),
      indexAt((middleMs) => middleMs > toMs),
    );
  return longestOf(spans.flatMap(within));
}

function longestOf(outages: readonly Outage[]): Outage | undefined {
  return outages.reduce<Outage | undefined>(
    (longest, outage) => (longest === undefined || outage.ms > longest.ms ? outage : longest),
    undefined,
  );
}

function middleOf({ fromMs, toMs }: Span): Ms {
  return (fromMs + toMs) / 2;
}

/** The fault that was active for the largest part of the outage. */
function faultDuring(outage: Span, faults: readonly FaultReport[]): FaultReport | undefined {
  const overlapOf = ({ beganAtMs = Infinity, endedAtMs = Infinity }: FaultReport): Ms =>
    Math.min(endedAtMs, outage.toMs) - Math.max(beganAtMs, outage.fromMs);
  return faults.filter((fault) => overlapOf(fault) >= 0).sort((a, b) => overlapOf(b) - overlapOf(a))[0];
}
