/**
 * Watches a run while its load goes on: checks the recent operations, and measures memory and disk. It changes nothing about the run,
 * except that it may end the load. The verdict notes the event at which it did, so that a replay can do the same.
 */
import {
  type Finding,
  formatDuration,
  type HistoryEvent,
  isJsonObject,
  type LoadEnd,
  type Ms,
  type Plan,
  possibleFaults,
} from '../../core/index.ts';
import type { RunCheckers } from '../checks/open-checkers.ts';
import { limitHeapGrowth } from '../v8-flags.ts';
import { findReachedLimit, hasLimits, measureUsage } from './run-limits.ts';

/** In the time of the run. */
const INTERVAL_MS: Ms = 1000;
/** After so many events, a run is long enough for its garbage to matter. */
const LONG_RUN_EVENTS = 20_000;

export interface LoadWatchOptions {
  readonly plan: Plan;
  /** The run's folder. Without one, no limit applies. */
  readonly dir: string | undefined;
  readonly checkEarly: RunCheckers['checkEarly'];
  /** Receives the first finding of the early checks, unless it may be a known one. Without it and `endsOnViolation`, there are no such checks. */
  readonly found?: ((checker: string, finding: Finding) => void) | undefined;
  readonly endsOnViolation?: boolean | undefined;
  readonly endLoad: (end: LoadEnd) => void;
  /** Runs the checks and measurements, which need real clocks and files. Default: directly. */
  readonly inRealWorld?: <Result>(act: () => Result) => Result;
}

export const stoppedOnViolation = 'a violation was found, and --stop-on-violation was given';

export class LoadWatch {
  readonly #options: LoadWatchOptions;
  /** The load of a plan with known findings goes on, as it does after such a finding. */
  readonly #endsOnFinding: boolean;
  #checksEarly: boolean;
  /** Undefined outside the load, and once it was told to end. */
  #loadFromMs: Ms | undefined;
  #nextLookMs: Ms = 0;

  constructor(options: LoadWatchOptions) {
    const { plan, found, endsOnViolation = false } = options;
    this.#options = options;
    // A run without faults may be a measurement of latency, which the checks would disturb.
    const isShown = found !== undefined && possibleFaults(plan).length > 0;
    this.#endsOnFinding = endsOnViolation && plan.known === undefined;
    this.#checksEarly = isShown || this.#endsOnFinding;
  }

  event({ index, time, type, f, process, value }: HistoryEvent): void {
    const nowMs = time / 1e6;
    if (process === 'nemesis' && f === 'phase') {
      this.#loadFromMs = isJsonObject(value) && value['name'] === 'safety' ? nowMs : undefined;
      this.#nextLookMs = nowMs + INTERVAL_MS;
    }
    if (index === LONG_RUN_EVENTS && this.#options.dir !== undefined) limitHeapGrowth();
    // After an invocation, the time of the look would count as latency.
    if (this.#loadFromMs === undefined || nowMs < this.#nextLookMs || type === 'invoke') return;
    this.#nextLookMs = nowMs + INTERVAL_MS;
    const { inRealWorld = (act) => act(), endLoad } = this.#options;
    const loadMs = nowMs - this.#loadFromMs;
    const reason = inRealWorld(() => this.#findViolation() ?? this.#findLimit(loadMs));
    if (reason === undefined) return;
    this.#loadFromMs = undefined;
    endLoad({ event: index, reason });
  }

  #findViolation(): string | undefined {
    const { plan, checkEarly, found } = this.#options;
    const early = this.#checksEarly ? checkEarly() : undefined;
    if (early === undefined) return undefined;
    this.#checksEarly = false;
    // Which finding of this checker it is may depend on the final reads, which tell a lost write from a stale read.
    const mayBeKnown = plan.known?.some(({ checker = early.checker }) => checker === early.checker) === true;
    if (!mayBeKnown) found?.(early.checker, early.finding);
    return this.#endsOnFinding ? stoppedOnViolation : undefined;
  }

  #findLimit(loadMs: Ms): string | undefined {
    const { plan, dir } = this.#options;
    if (dir === undefined || !hasLimits(plan.limits, loadMs)) return undefined;
    const reached = findReachedLimit(plan, measureUsage(dir), loadMs);
    return reached && `a limit ended the load after ${formatDuration(loadMs)} of ${formatDuration(plan.phases.safetyMs)}; ${reached}`;
  }
}
