import {
  type CpuUse,
  defined,
  type GatedEntry,
  type GateLimitName,
  type GateLimits,
  type GateResult,
  type GateState,
  type RunFigures,
  type RunSummary,
  SometimesCounts,
} from '../../core/index.ts';
import { describeOccasion, describeUnsent, formatDuration, formatFigure, nameAssertions, plural } from '../../report/index.ts';
import { describeCpu, formatShare, formatTime, isBusy, isPartOf, P99_OPERATIONS_MIN, whyPartial } from '../../run/index.ts';
import { BaselineComparison } from './baseline.ts';

/** The limits of one entry, updated run by run. Aborted and broken runs have no figures: only their outcome counts. */
export class EntryLimits {
  readonly #entry: GatedEntry;
  readonly #eachRun: readonly WorstRun[];
  readonly #coverage: CoverageLimits;
  readonly #baseline: BaselineComparison | undefined;
  #lateOperations = 0;
  #lateMs = 0;

  constructor(entry: GatedEntry, limits: GateLimits) {
    this.#entry = entry;
    this.#eachRun = [...eachRunLimits(limits), ...figureLimits(limits)];
    this.#coverage = new CoverageLimits(entry, limits.coverage ?? {});
    if (limits.baseline !== undefined) this.#baseline = new BaselineComparison(entry, limits.baseline);
  }

  add(run: RunSummary): void {
    const { figures, seed } = run;
    if (figures === undefined) return;
    this.#lateOperations += figures.lag.operations;
    this.#lateMs += figures.lag.ms;
    for (const limit of this.#eachRun) limit.add(figures, seed);
    this.#coverage.add(run, figures);
    this.#baseline?.add(figures, seed);
  }

  /** Whether the run, had it been faster, might change the result: a baseline is compared with it, or it breaks a limit by itself. */
  dependsOnSpeed(run: RunSummary): boolean {
    return (run.figures !== undefined && this.#baseline !== undefined) || this.isMissedBy(run);
  }

  isMissedBy({ figures }: RunSummary): boolean {
    return figures !== undefined && this.#eachRun.some((limit) => limit.isBrokenBy(figures));
  }

  /** The figures that the runs have, and that their baseline lacks because of its age. */
  uncompared(): string[] {
    return this.#baseline?.uncompared() ?? [];
  }

  /** For each limit that left runs out, like `min-ok in 3 seeds`. */
  leftOut(): string[] {
    return this.#eachRun.flatMap((limit) => limit.describeLeftOut() ?? []);
  }

  results(): GateResult[] {
    const late =
      this.#lateMs === 0
        ? undefined
        : `left out: ${formatDuration(this.#lateMs)} in which Faultline stalled, with ${plural(this.#lateOperations, 'operation')}`;
    const timed = this.#eachRun.map((limit) => {
      const result = limit.result(this.#entry);
      const notes = [result.note, limit.isTimed && result.figure === undefined ? late : undefined].filter((note) => note !== undefined);
      return notes.length === 0 ? result : { ...result, note: notes.join('; ') };
    });
    return [...timed, ...this.#coverage.results(), ...(this.#baseline?.results() ?? [])];
  }
}

function eachRunLimits({ availabilityDuringFaults, p99Ms, p99DuringFaultsMs, recoveryMs, downtimeMs, minOk }: GateLimits): WorstRun[] {
  const limits: WorstRun[] = [];
  if (availabilityDuringFaults !== undefined)
    limits.push(
      new WorstRun({
        limit: 'availability-during-faults',
        allowed: availabilityDuringFaults,
        atLeast: true,
        format: formatShare,
        whyUnmeasured: 'no operation began while a fault was active',
        measure: ({ duringFaults: { answered, asked } }) => (asked === 0 ? null : answered / asked),
        isExplained: ({ hasOtherLoad }) => hasOtherLoad,
        detail: describeUnsent,
      }),
    );
  if (p99Ms !== undefined)
    limits.push(
      new WorstRun({
        limit: 'p99',
        allowed: p99Ms,
        atLeast: false,
        format: formatTime,
        whyUnmeasured: `fewer than ${P99_OPERATIONS_MIN} operations ended ok outside faults and recoveries`,
        measure: (figures) => p99ToJudge(figures, p99Ms),
        detail: ({ settledCount }) => (settledCount === undefined ? undefined : `of ${plural(settledCount, 'operation')}`),
      }),
    );
  if (p99DuringFaultsMs !== undefined)
    limits.push(
      new WorstRun({
        limit: 'p99-during-faults',
        allowed: p99DuringFaultsMs,
        atLeast: false,
        format: formatTime,
        whyUnmeasured: `fewer than ${P99_OPERATIONS_MIN} operations ended ok during faults`,
        measure: ({ duringFaults }) => p99ToJudge(duringFaults, p99DuringFaultsMs),
        detail: describeUnsent,
      }),
    );
  if (recoveryMs !== undefined)
    limits.push(
      new WorstRun({
        limit: 'recovery',
        allowed: recoveryMs,
        atLeast: false,
        format: formatTime,
        whyUnmeasured:
          'a recovery needs a fault that ends well before the next one and the end of the load, and no long known hang or crash',
        measure: ({ recovery }) => recoveryToJudge(recovery, recoveryMs),
        isExplained: ({ lateCopiesMs }, ms) => ms - lateCopiesMs <= recoveryMs,
        detail: ({ recovery }) => (countsCutShort(recovery, recoveryMs) ? 'no write had succeeded by then' : undefined),
      }),
    );
  if (downtimeMs !== undefined)
    limits.push(
      new WorstRun({
        limit: 'downtime',
        allowed: downtimeMs,
        atLeast: false,
        format: formatTime,
        whyUnmeasured: 'no write was sent',
        measure: ({ downtime }) => downtime?.ms ?? null,
        isExplained: ({ lateCopiesMs }, ms) => ms - lateCopiesMs <= downtimeMs,
        detail: ({ downtime }) => (downtime ? describeOccasion(downtime).trim() : undefined),
      }),
    );
  if (minOk !== undefined)
    limits.push(
      new WorstRun({
        limit: 'min-ok',
        allowed: minOk,
        atLeast: true,
        isTimed: false,
        format: (count) => plural(count, 'operation'),
        whyUnmeasured: 'nothing ran',
        measure: ({ okCount }) => okCount,
        isExplained: ({ hasOtherLoad }) => hasOtherLoad,
      }),
    );
  return limits;
}

/** Too few operations prove no limit, but several slow ones can break it. */
function p99ToJudge({ p99Ms, p99AtLeastMs = 0 }: Pick<RunFigures, 'p99Ms' | 'p99AtLeastMs'>, limitMs: number): number | null {
  return p99Ms ?? (p99AtLeastMs > limitMs ? p99AtLeastMs : null);
}

/** A recovery that a known hang or crash has delayed can break the limit without that time, but proves it only with that time. */
function recoveryToJudge(recovery: RunFigures['recovery'], limitMs: number): number | null {
  const { longestMs, cutShort, besideKnown } = recovery;
  if (countsCutShort(recovery, limitMs)) return cutShort.longestMs;
  if (besideKnown === undefined || (longestMs ?? 0) > limitMs) return longestMs;
  return besideKnown.wholeMs > limitMs ? besideKnown.othersMs : Math.max(besideKnown.wholeMs, besideKnown.othersMs ?? 0);
}

/** A recovery that was cut short counts only if it had already exceeded the limit. */
function countsCutShort({ longestMs, cutShort }: RunFigures['recovery'], limitMs: number): boolean {
  return cutShort.longestMs !== null && cutShort.longestMs > Math.max(limitMs, longestMs ?? 0);
}

function figureLimits({ figures = {} }: GateLimits): WorstRun[] {
  return Object.entries(figures).flatMap(([figure, { min, max }]) => {
    const common = {
      limit: 'figure',
      figure,
      isTimed: figure.endsWith('Ms'),
      format: (value: number) => formatFigure(figure, value),
      whyUnmeasured: 'no checker reported a figure of this name',
      measure: ({ ofCheckers = {} }: RunFigures) => (Object.hasOwn(ofCheckers, figure) ? (ofCheckers[figure] ?? null) : null),
    } as const;
    return [
      ...(min === undefined ? [] : [new WorstRun({ ...common, allowed: min, atLeast: true })]),
      ...(max === undefined ? [] : [new WorstRun({ ...common, allowed: max, atLeast: false })]),
    ];
  });
}

/**
 * A run with nothing to measure does not prove that a limit holds. If more than this share of an entry's runs are like that, the limit is
 * unmeasured. The share is the same as for vacuous seeds.
 */
const UNMEASURED_SHARE_MAX = 0.05;

interface WorstRunOptions {
  readonly limit: GateLimitName;
  readonly figure?: string;
  readonly allowed: number;
  /** Whether `allowed` is a minimum. Otherwise it is a maximum. */
  readonly atLeast: boolean;
  /** Whether the figure leaves out the times in which the harness was late. Default: true. */
  readonly isTimed?: boolean;
  readonly format: (value: number) => string;
  /** The reason why a run has nothing to measure. */
  readonly whyUnmeasured: string;
  /** Null if the run has nothing to measure. */
  readonly measure: (figures: RunFigures) => number | null;
  /** Whether what a search has drawn for a run explains this value, which misses the limit. Default: no. */
  readonly isExplained?: (varied: NonNullable<RunFigures['varied']>, value: number) => boolean;
  /** What the note adds about the worst run. */
  readonly detail?: (figures: RunFigures) => string | undefined;
}

interface Measured {
  readonly value: number;
  readonly seed: number;
  readonly cpu: CpuUse | undefined;
  readonly detail: string | undefined;
}

/** A limit that each run must keep. The result reports the worst run. Only a run whose machine was not busy can fail it. */
class WorstRun {
  readonly #options: WorstRunOptions;
  #worst: Measured | undefined;
  /** The worst of the runs whose machine was not busy. */
  #worstIdle: Measured | undefined;
  #measured = 0;
  #runs = 0;
  /** Varied runs that count neither for nor against the limit. */
  #leftOut = 0;

  constructor(options: WorstRunOptions) {
    this.#options = options;
  }

  get isTimed(): boolean {
    return this.#options.isTimed !== false;
  }

  isBrokenBy(figures: RunFigures): boolean {
    const value = this.#options.measure(figures);
    return value !== null && !this.#holds(value) && !this.#isLeftOut(figures, value);
  }

  /** Undefined unless a run was left out. */
  describeLeftOut(): string | undefined {
    return this.#leftOut === 0 ? undefined : `${this.#options.figure ?? this.#options.limit} in ${plural(this.#leftOut, 'seed')}`;
  }

  #isLeftOut({ varied }: RunFigures, value: number | null): boolean {
    if (varied === undefined) return false;
    return value === null || (!this.#holds(value) && this.#options.isExplained?.(varied, value) === true);
  }

  #holds(value: number): boolean {
    const { atLeast, allowed } = this.#options;
    return atLeast ? value >= allowed : value <= allowed;
  }

  add(figures: RunFigures, seed: number): void {
    const value = this.#options.measure(figures);
    if (this.#isLeftOut(figures, value)) {
      this.#leftOut += 1;
      return;
    }
    this.#runs += 1;
    if (value === null) return;
    this.#measured += 1;
    const isWorse = (than: Measured | undefined): boolean =>
      than === undefined || (this.#options.atLeast ? value < than.value : value > than.value);
    const measured = { value, seed, cpu: figures.cpu, detail: this.#options.detail?.(figures) };
    if (isWorse(this.#worst)) this.#worst = measured;
    if (isWorse(this.#worstIdle) && !isBusy(figures.cpu)) this.#worstIdle = measured;
  }

  result(entry: GatedEntry): GateResult {
    const { limit, figure, allowed, atLeast, format, whyUnmeasured } = this.#options;
    const base = {
      limit,
      ...defined({ figure }),
      entry: entry.name,
      allowed: `at ${atLeast ? 'least' : 'most'} ${format(allowed)}`,
      allowedValue: allowed,
    };
    const isLeftToOthers = entry.planned.here === 0 || (this.#runs === 0 && this.#leftOut > 0 && isPartOf(entry));
    if (isLeftToOthers) return { ...base, state: 'deferred', measured: 'nothing', note: whyPartial(entry) };
    if (this.#worst === undefined)
      return {
        ...base,
        state: 'unmeasured',
        measured: 'nothing',
        note: this.#runs + this.#leftOut === 0 ? 'no run finished' : whyUnmeasured,
      };
    const failed = this.#worstIdle !== undefined && !this.#holds(this.#worstIdle.value) ? this.#worstIdle : undefined;
    const { value, seed, cpu, detail = '' } = failed ?? this.#worst;
    const unmeasured = this.#runs - this.#measured;
    const partly = unmeasured === 0 ? '' : `, ${unmeasured} of ${this.#runs} runs had nothing to measure: ${whyUnmeasured}`;
    const stateIfMet: GateState = unmeasured > this.#runs * UNMEASURED_SHARE_MAX ? 'unmeasured' : 'met';
    const note = `${this.#measured > 1 ? 'worst: ' : ''}seed ${seed}${detail === '' ? '' : `, ${detail}`}${partly}`;
    const result = { ...base, measured: format(value), measuredValue: value };
    if (this.#holds(value)) return { ...result, state: stateIfMet, note };
    return {
      ...result,
      state: failed === undefined ? 'unmeasured' : 'failed',
      note: cpu === undefined ? note : `${note}; ${describeCpu(cpu)}`,
    };
  }
}

/** What the runs of an entry covered together: the rules evaluated, the share of active faults, and the assertions reached. */
class CoverageLimits {
  readonly #entry: GatedEntry;
  readonly #limits: NonNullable<GateLimits['coverage']>;
  readonly #rules = new Set<string>();
  readonly #sometimes = new SometimesCounts();
  #runs = 0;
  #activeCount = 0;
  #planned = 0;

  constructor(entry: GatedEntry, limits: NonNullable<GateLimits['coverage']>) {
    this.#entry = entry;
    this.#limits = limits;
  }

  /** Merged faults are left out: their target was already down. Faults of the majority phase are left out too: they are always active. */
  add(run: RunSummary, { rules }: RunFigures): void {
    if (this.#limits.sometimes !== undefined) this.#sometimes.add(run);
    this.#runs += 1;
    for (const rule of rules) this.#rules.add(rule);
    const planned = run.faults.filter(({ state, ofCore }) => state !== 'merged' && ofCore !== true);
    this.#planned += planned.length;
    this.#activeCount += planned.filter(({ state }) => state === 'in-force').length;
  }

  results(): GateResult[] {
    const { rules, faultsInForce, sometimes } = this.#limits;
    const entry = this.#entry.name;
    const results: GateResult[] = [];
    if (rules !== undefined) {
      const reached = this.#rules.size;
      // A reached limit stays reached, whatever the other shards contain.
      const state = reached >= rules ? { state: 'met' as const } : this.#notReached();
      results.push({
        limit: 'coverage-rules',
        entry,
        ...state,
        measured: plural(reached, 'rule'),
        allowed: `at least ${plural(rules, 'rule')}`,
        measuredValue: reached,
        allowedValue: rules,
      });
    }
    if (faultsInForce !== undefined) {
      const allowed = { allowed: `at least ${formatShare(faultsInForce)} active`, allowedValue: faultsInForce };
      if (this.#planned === 0) {
        const isOpen = isPartOf(this.#entry) || this.#runs === 0;
        const state = isOpen ? this.#notReached() : ({ state: 'unmeasured', note: 'no fault was planned' } as const);
        results.push({ limit: 'coverage-faults', entry, measured: 'nothing', ...allowed, ...state });
      } else {
        const share = this.#activeCount / this.#planned;
        results.push({
          limit: 'coverage-faults',
          entry,
          ...(isPartOf(this.#entry) || share < faultsInForce ? this.#notReached() : { state: 'met' }),
          measured: `${formatShare(share)} (${this.#activeCount} of ${plural(this.#planned, 'fault')})`,
          measuredValue: share,
          ...allowed,
        });
      }
    }
    if (sometimes !== undefined) results.push(this.#sometimesResult(sometimes));
    return results;
  }

  #sometimesResult(required: 'all' | readonly string[]): GateResult {
    const runsOf = new Map(this.#sometimes.list().map(({ name, runs }) => [name, runs]));
    const names = [...new Set(required === 'all' ? runsOf.keys() : required)];
    const never = names.filter((name) => runsOf.get(name) === 0);
    const unknown = names.filter((name) => !runsOf.has(name));
    const reached = names.length - never.length - unknown.length;
    const result = {
      limit: 'coverage-sometimes',
      entry: this.#entry.name,
      measured: `${reached} of ${names.length}`,
      allowed: 'no fewer than all',
      measuredValue: reached,
      allowedValue: names.length,
    } as const;
    // Runs of other shards may write further names.
    if (required === 'all' && isPartOf(this.#entry)) return { ...result, ...this.#notReached() };
    if (names.length === 0)
      return { ...result, state: 'unmeasured', note: 'the system declares no sometimes assertion, and no node wrote one' };
    if (reached === names.length) return { ...result, state: 'met' };
    const notes = [
      ...(never.length === 0 ? [] : [`never: ${nameAssertions(never)}`]),
      ...(unknown.length === 0 ? [] : [`neither declared nor written: ${nameAssertions(unknown)}`]),
    ];
    return { ...result, note: notes.join('; '), ...this.#notReached() };
  }

  /** A limit that is not reached fails, unless other shards still have runs of the entry. */
  #notReached(): { readonly state: GateState; readonly note?: string } {
    if (isPartOf(this.#entry)) return { state: 'deferred', note: whyPartial(this.#entry) };
    return this.#runs === 0 ? { state: 'unmeasured', note: 'no run finished' } : { state: 'failed' };
  }
}
