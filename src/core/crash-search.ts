/** The result of `faultline crash`. A point is the moment before one file operation, or the end of the workload. */
import type { Goal } from './goal.ts';
import type { FindingClass } from './known.ts';

export const crashKinds = ['kill', 'power-cut', 'io-error'] as const;
export type CrashKind = (typeof crashKinds)[number];

/** The causes that a search tells apart. The rule of a finding is made of its name, so names must not change. */
export const crashAnomalies = [
  'file rewritten in place',
  'interrupted write',
  'non-atomic creation',
  'non-atomic update',
  'early acknowledgement',
  'missing msync',
  'missing fsync',
  'missing directory sync',
  'torn write',
  'zeros after append',
  'reordered writes',
  'unhandled I/O error',
] as const;

export function ruleOfCrashAnomaly(anomaly: string): string {
  return anomaly.toLowerCase().replace('/', '').replaceAll(' ', '-');
}

/** A kill that no real kill has confirmed is no violation, and neither is a known finding. */
export function isCrashViolation({ isConfirmed, knownReason }: CrashFinding): boolean {
  return isConfirmed !== false && knownReason === undefined;
}

export function classOfCrash({ rule, anomaly }: Pick<CrashFinding, 'rule' | 'anomaly'>): FindingClass {
  return { checker: 'crash-points', rule, anomaly };
}

export interface CrashResult {
  /** File operations in the record. */
  readonly operations: number;
  /** The points of this shard, and how many of them were tried with every kind of crash. */
  readonly points: number;
  readonly coveredPoints: number;
  readonly coveredByKind: Readonly<Partial<Record<CrashKind, number>>>;
  /** Different states that were checked. */
  readonly states: number;
  /** Ranges of the points at which a check failed, with both ends. A cause is not tried again once it is found. */
  readonly failingPoints?: readonly (readonly [number, number])[];
  readonly findings: readonly CrashFinding[];
  /** What the search had to show, with the evidence. Absent in searches of earlier releases. */
  readonly goals?: readonly Goal[];
  /** Sentences that say what was not decided. Without a finding they make the search inconclusive. */
  readonly doubts: readonly string[];
  readonly notes: readonly string[];
}

/** One cause of failures, shown at one of its points. */
export interface CrashFinding {
  /** Stable: `missing-fsync`. */
  readonly rule: string;
  /** `missing fsync`. */
  readonly anomaly: string;
  readonly kind: CrashKind;
  readonly headline: string;
  /** A sentence about what usually fixes this kind of cause. */
  readonly fix?: string;
  /** The number of file operations before the crash. */
  readonly point: number;
  /** Those around the crash and those that it loses, numbered from 1. */
  readonly operations: readonly { readonly number: number; readonly text: string; readonly isLost?: true }[];
  /** The last line that the workload had printed; absent if there was none. */
  readonly lastLine?: string;
  /** The smallest loss that still fails, a clause for each part. Empty if nothing was lost. */
  readonly loss: readonly string[];
  /** For a power cut: whether the check fails at this point, by model of the file system. */
  readonly models?: Readonly<Record<string, boolean>>;
  /** For a kill: whether the check also failed after the program was really killed there. Otherwise the finding is no violation. */
  readonly isConfirmed?: boolean;
  /** The reason of the entry of `--known` that accepts it. */
  readonly knownReason?: string;
  /** The first few files that the crash has left, each with its size. */
  readonly files?: readonly string[];
  /** How the check ended, and what it printed. */
  readonly ending: string;
  readonly output: readonly string[];
  /** Has the data folder, the lines and the whole output. */
  readonly folder: string;
  /** For a system: the page with the history of the trial. */
  readonly report?: string;
  readonly reproduce: string;
}
