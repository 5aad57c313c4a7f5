import type { Span } from './spans.ts';
import type { FieldsOfKeys, gateKeys } from './suite-keys.ts';
import type { Ms } from './time.ts';
import type { WorldName } from './worlds.ts';

/**
 * What a gate measures in one run, during the load phase only. Operations that overlap a time in which the harness itself was
 * late are left out, and counted as left out. About 1 % of operations hang on a fault for as long as it lasts, so latency during faults and
 * outside them are two figures. An operation is "outside" faults if it was never open while a fault was active, nor during the recovery
 * that followed. Percentiles are by nearest rank, and null if there are too few operations.
 */
export interface RunFigures {
  /** Operations of the load that ended ok. */
  readonly okCount: number;
  /** Only for a seed of a simulated search that varies an entry which another seed runs unchanged. A limit is not missed because of what was drawn. */
  readonly varied?: {
    /** The seed has drawn its load, its kinds of fault or its scenario, on which the number and the share of successes depend. */
    readonly hasOtherLoad: boolean;
    /** Late copies of a lost leader's heartbeats can delay a failover by so much. */
    readonly lateCopiesMs: Ms;
  };
  /** Of the operations invoked while a fault was active, those that the system answered: `ok`, or a definite answer about the data. */
  readonly duringFaults: {
    readonly answered: number;
    readonly asked: number;
    /** Latency of the operations that ended `ok` and were not outside faults (99th percentile). */
    readonly p99Ms: Ms | null;
    readonly p99AtLeastMs?: Ms;
  };
  /** `okCount` by the length of the load. Absent in runs of earlier releases, like `p50Ms`. */
  readonly okPerSecond?: number;
  /** The median of the latencies that `p99Ms` is of. */
  readonly p50Ms?: Ms | null;
  /** Latency of the operations that ended `ok` outside faults (99th percentile). */
  readonly p99Ms: Ms | null;
  /** Only without `p99Ms`: what it would be if the missing operations took no time. */
  readonly p99AtLeastMs?: Ms;
  /** The number of operations on which `p99Ms` rests. Absent in runs of earlier releases. */
  readonly settledCount?: number;
  /** The same of all operations that ended `ok`, for baselines of format 1. Absent in runs of earlier releases. */
  readonly overallP99Ms?: Ms | null;
  /**
   * The geometric mean of two latencies: the 25 % quantile of the reads and that of the writes that ended `ok`. A busy machine slows some
   * operations and a fault delays some; a slower system slows all of them, including the fast ones. Null if there are none, and in a closed
   * loop (`rate: 0`), where latency only reflects throughput.
   */
  readonly latencyMs: Ms | null;
  /** The time from the end of a period with faults to the first write that ended `ok`. Background latency is no fault here. */
  readonly recovery: {
    /** Null if no recovery was measured completely. */
    readonly longestMs: Ms | null;
    readonly count: number;
    /** Recoveries that the next fault, or the end of the load, interrupted before the write: each took longer than measured. */
    readonly cutShort: { readonly longestMs: Ms | null; readonly count: number };
    /** The run had background latency, during which earlier releases measured no recovery. */
    readonly isBesideLatency?: true;
    /** Present if a known hang or crash delayed a complete recovery. The other fields leave that time out. */
    readonly besideKnown?: {
      /** The longest of these recoveries, with that time. */
      readonly wholeMs: Ms;
      /** The longest recovery without such a delay; null if there is none. */
      readonly othersMs: Ms | null;
    };
  };
  /** Null if no write was sent. Absent in runs of earlier releases. */
  readonly downtime?: Downtime | null;
  /** For each scenario and place that ran. Absent if there is none, and in runs of earlier releases. */
  readonly scenarios?: readonly ScenarioFigures[];
  /** The operations that were due at the load's rate, but that their clients skipped while they waited for an answer. Absent without a rate. */
  readonly unsentCount?: number;
  /** Rules of Raft that were evaluated at least once. */
  readonly rules: readonly string[];
  /** How long the harness was late during the load, and how many operations were left out of the figures because of it. */
  readonly lag: { readonly ms: Ms; readonly operations: number };
  /** How busy the machine was during the load. Absent in virtual time, and on machines without /proc. */
  readonly cpu?: CpuUse;
  /** The `figures` of the run's checkers, which cover the whole run. Absent if there are none. */
  readonly ofCheckers?: Readonly<Record<string, number>>;
}

/** The longest time in which writes were waiting or failing, and none succeeded or was declined. */
export interface Downtime extends Span {
  /** The length of the span, without excused times and those in which the harness was late. */
  readonly ms: Ms;
  /** The load ended first, so `ms` is a lower bound. */
  readonly isCutShort?: true;
  /** The scenario that ran at that time, and its place. */
  readonly scenario?: string;
  readonly place?: string;
  /** The fault that was active for the largest part of that time. */
  readonly fault?: { readonly id: string; readonly kind: string };
  /** The longest times without service, in the whole load, that do not count. */
  readonly excused: {
    /** For a cluster: the faults left no majority. */
    readonly withoutMajorityMs?: Ms;
    /** For a system with services: the faults took one away. */
    readonly withoutServiceMs?: Ms;
    /** A node had a hang or a crash that the plan accepts. */
    readonly knownMs?: Ms;
  };
}

/** The longest downtime and recovery while a scenario ran at one place; null if there was none. */
export interface ScenarioFigures {
  readonly scenario: string;
  readonly place?: string;
  readonly downtimeMs: Ms | null;
  readonly recoveryMs: Ms | null;
  /** The figures that are only lower bounds, because the load ended or the next fault began first. */
  readonly cutShort?: readonly ('downtimeMs' | 'recoveryMs')[];
}

export interface CpuUse {
  /**
   * The share of all CPU time used by programs other than the harness and its nodes, including time taken by a hypervisor. One busy core of
   * two is 0.5.
   */
  readonly others: number;
  /**
   * The share of the time in which some process had to wait for a CPU ("some" of /proc/pressure/cpu); null if the kernel does not report
   * it.
   */
  readonly waiting: number | null;
}

/** The limits of one entry of a suite. The limit "no violation" always applies in addition. */
export interface GateLimits extends FieldsOfKeys<typeof gateKeys> {
  /** In each run, by the name of a checker's figure. */
  readonly figures?: Readonly<Record<string, FigureLimit>>;
  readonly coverage?: {
    /** At least this number of different rules was evaluated, over all runs of the entry. */
    readonly rules?: number;
    /** At least this share of the planned faults (without merged ones) was active, over all runs of the entry. */
    readonly faultsInForce?: number;
    /** Each of these `sometimes` assertions, or of all known ones, was reached by at least one run of the entry. */
    readonly sometimes?: 'all' | readonly string[];
  };
  readonly baseline?: BaselineLimit;
}

/** Both ends are allowed. */
export interface FigureLimit {
  readonly min?: number;
  readonly max?: number;
}

/**
 * Compares the figures of the entry's runs with those stored in a file. Each value limits a ratio, measured divided by stored median: at
 * most this value for `latency`, `p99`, `recovery` and `downtime`, at least this value for the others. If the stored runs vary more than that
 * among themselves, their variation is allowed.
 */
export interface BaselineLimit {
  readonly file: string;
  readonly latency: number;
  readonly p99: number;
  readonly recovery: number;
  readonly downtime: number;
  readonly ok: number;
  readonly availabilityDuringFaults: number;
  /** The ratios that the suite names; the others are compared only if both sides have figures. */
  readonly named: readonly BaselineRatio[];
}

export type BaselineRatio = 'latency' | 'p99' | 'recovery' | 'downtime' | 'ok' | 'availabilityDuringFaults';

/** The baseline's figures of one entry: one for each of its runs, in the same order in each list; null if not measured. */
export interface BaselineFigures {
  readonly world: string;
  /** Measured for a baseline of format 1: `p99Ms` covers all operations, and medians are compared by the suite's ratios alone. */
  readonly comparesMedians?: true;
  /** A hash of the scenarios, faults and load of these runs. Absent if they are unknown. */
  readonly planHash?: string;
  readonly latencyMs: readonly (Ms | null)[];
  readonly p99Ms: readonly (Ms | null)[];
  readonly recoveryMs: readonly (Ms | null)[];
  /** Absent if it was never measured. */
  readonly downtimeMs?: readonly (Ms | null)[];
  readonly okCount: readonly (number | null)[];
  readonly availabilityDuringFaults: readonly (number | null)[];
  /** `CpuUse.others` and `CpuUse.waiting`. */
  readonly cpuOfOthers: readonly (number | null)[];
  readonly cpuWaiting: readonly (number | null)[];
}

/** A violation that at least one run of an entry must find: a known-bad control, or a known issue. */
export interface Expectation {
  /**
   * The violation must be found by one of these checkers. Absent: by any checker except `crashes` alone. A violation that only other
   * checkers find is not an expected one.
   */
  readonly checkers?: readonly string[];
}

export type GateLimitName =
  | 'no-violation'
  | 'expected-violation'
  | 'availability-during-faults'
  | 'p99'
  | 'p99-during-faults'
  | 'recovery'
  | 'downtime'
  | 'min-ok'
  | 'figure'
  | 'coverage-rules'
  | 'coverage-faults'
  | 'coverage-sometimes'
  | 'baseline-latency'
  | 'baseline-p99'
  | 'baseline-recovery'
  | 'baseline-downtime'
  | 'baseline-ok'
  | 'baseline-availability';

/** Whether the limit is measured over all runs of an entry, and not in each. */
export function isOverAllRuns(limit: GateLimitName): boolean {
  return /^(?:baseline|expected|coverage)-/.test(limit);
}

/**
 * `unmeasured`: there was nothing to measure, or nothing fair to compare with, so nothing is proven. `deferred`: other shards have the remaining runs, and `faultline merge`
 * decides.
 */
export type GateState = 'met' | 'failed' | 'unmeasured' | 'deferred';

/** One limit: the measured value and the allowed one. */
export interface GateResult {
  readonly limit: GateLimitName;
  /** For the limit `figure`: the figure's name. */
  readonly figure?: string;
  /** Name of the suite's entry. Absent: the limit is for all entries. */
  readonly entry?: string;
  readonly state: GateState;
  /** For people: `812 ms`. */
  readonly measured: string;
  /** `at most 500 ms`. */
  readonly allowed: string;
  readonly measuredValue?: number;
  readonly allowedValue?: number;
  /** The run concerned, the reason, or what was left out. */
  readonly note?: string;
  /** If the limit is undecided because its baseline is old: the command that renews the baseline. */
  readonly renew?: string;
}

/** What a campaign requires of one entry of its suite, as plain data. The campaign's file stores it for `faultline merge`. */
export interface GatedEntry {
  readonly name: string;
  /** Number of runs in the whole campaign, and in this shard. */
  readonly planned: { readonly all: number; readonly here: number };
  readonly expect?: Expectation;
  readonly limits?: GateLimits;
  /** The baseline's figures for this entry. */
  readonly baseline?: BaselineFigures;
  /** What a baseline of these runs stores as its `planHash`. */
  readonly planHash?: string;
  /** Present if the baseline was measured with other scenarios, faults or load: the command that renews it. */
  readonly renew?: string;
  readonly place?: MatrixPlace;
  /** Absent: that of the campaign. */
  readonly world?: WorldName;
}

/** The place of this entry among those that a suite's `matrix` creates from one. */
export interface MatrixPlace {
  /** The name that all of these entries share. */
  readonly of: string;
  /** For each axis its key, and its value in words. */
  readonly values: readonly { readonly key: string; readonly value: string }[];
}
