/** Fits the pace of drawn faults to a slow system: a fault that ends before the failover does never tests it. */
import { declaredTimingOf, fixedNodesOf, type JsonObject, type Ms, type ResolvedSystem } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';

/** A duration is drawn from 0.7 times the average upwards, so the shortest fault still outlasts the longest failover. */
const DURATION_FAILOVERS = 1.5;
/** The load begins and ends without faults. */
const FAULTS_SHARE_OF_LOAD = 0.8;
const DURATION_SHARE_OF_INTERVAL_MAX = 0.8;
/** The rest between faults at the default pace. */
const DEFAULT_REST_MS: Ms = 2000;

/**
 * Lengthens the interval and the duration that the user has not set, as far as each named fault
 * is still injected once. Scenarios and systems with services pace themselves.
 */
export function pacedByTiming(entry: SuiteEntry, system: ResolvedSystem, config: JsonObject, timeLimitMs: Ms): SuiteEntry {
  const { nemesis, open = [] } = entry;
  if (nemesis.kind !== 'random' || nemesis.hasScenarios === true || fixedNodesOf(system) !== undefined) return entry;
  const timing = declaredTimingOf(system, config);
  if (timing === undefined) return entry;

  const [shortestFailoverMs, failoverMs] = timing.failoverMs;
  const isIntervalOpen = open.includes('interval') || open.includes('pace');
  const isDurationOpen = open.includes('duration') || open.includes('pace');
  if (failoverMs <= (isDurationOpen ? nemesis.durationMs : DEFAULT_REST_MS)) return entry;

  const msPerFault = (FAULTS_SHARE_OF_LOAD * timeLimitMs) / nemesis.randomFaults.length;
  const intervalMaxMs = isIntervalOpen ? msPerFault : Math.min(msPerFault, nemesis.intervalMs);
  const fittingMs = Math.min(DURATION_FAILOVERS * failoverMs, DURATION_SHARE_OF_INTERVAL_MAX * intervalMaxMs);
  // Longer faults would only be fewer, and still cause no failover.
  if (fittingMs <= shortestFailoverMs) return entry;

  const durationMs = isDurationOpen ? Math.max(nemesis.durationMs, Math.round(fittingMs)) : nemesis.durationMs;
  const intervalMs = Math.max(nemesis.intervalMs, Math.round(Math.min(intervalMaxMs, durationMs + failoverMs)));
  return { ...entry, nemesis: { ...nemesis, intervalMs, durationMs } };
}
