/**
 * A stored baseline: what the runs of a suite measured when the system was healthy. Later runs are compared with it.
 *
 * Each figure of an entry is reduced to one value over all its runs, mostly the median. The stored runs are split into groups as large as the set
 * of compared runs, and each group gives one such value. The spread of these values shows how much runs of the suite vary when nothing has
 * changed. A value fails only if it is worse than that of every group, by more than the ratio of the suite, by more than the floor, and by
 * more than four standard deviations.
 *
 * Even the fastest operations take longer while other programs use the processors. So a time may be longer by the share of the CPU that
 * other programs used beyond their use during the baseline: half as much again beside one busy core of two.
 */

import { existsSync, statSync, writeFileSync } from 'node:fs';
import {
  type BaselineFigures,
  type BaselineLimit,
  type BaselineRatio,
  badInput,
  type CpuUse,
  defined,
  FaultlineError,
  type GatedEntry,
  type GateLimitName,
  type GateResult,
  messageOf,
  orUndefined,
  type RunFigures,
  type RunSummary,
  type WorldName,
} from '../../core/index.ts';
import { type BaselineEntries, baselineFormat, describeNewerFormat, parseBaseline } from '../../formats/index.ts';
import { type FileKind, requireReplaceable } from '../../outputs/index.ts';
import { plural } from '../../report/index.ts';
import { describeCpu, formatShare, formatTime, isBusy, isPartOf, whyPartial } from '../../run/index.ts';
import { readInputFile } from '../../suite/index.ts';

/** A file keeps at most this many runs of an entry; if there are more, an even selection is kept. */
const STORED_RUNS_MAX = 200;
/** The compared runs are selected from at most this many of an entry, the first ones. The result mentions a selection. */
const RUNS_MAX = 10_000;
const STANDARD_DEVIATIONS = 4;
/** Fewer groups than this do not show how much a suite varies, so its ratio is applied twice. */
const GROUPS_MIN = 3;

const OLD_BASELINE = 'the baseline is old: it does not record these scenarios, faults and load';

type FigureName = Exclude<keyof BaselineFigures, 'world' | 'planHash' | 'comparesMedians' | 'cpuOfOthers' | 'cpuWaiting'>;

interface ComparedFigure {
  readonly limit: GateLimitName;
  readonly key: FigureName;
  readonly ratio: BaselineRatio;
  /** Reduces the values of several runs to one. */
  readonly ofRuns: (values: readonly number[]) => number;
  /** Whether the allowed value is a minimum. Otherwise it is a maximum, and the figure is a time. */
  readonly atLeast: boolean;
  /** Differences up to this never fail, whatever the ratio. */
  readonly floor: number;
  readonly format: (value: number) => string;
}

const comparedFigures: readonly ComparedFigure[] = [
  { limit: 'baseline-latency', key: 'latencyMs', ratio: 'latency', ofRuns: median, atLeast: false, floor: 1, format: formatTime },
  { limit: 'baseline-p99', key: 'p99Ms', ratio: 'p99', ofRuns: smallest, atLeast: false, floor: 100, format: formatTime },
  { limit: 'baseline-recovery', key: 'recoveryMs', ratio: 'recovery', ofRuns: median, atLeast: false, floor: 500, format: formatTime },
  { limit: 'baseline-downtime', key: 'downtimeMs', ratio: 'downtime', ofRuns: median, atLeast: false, floor: 250, format: formatTime },
  {
    limit: 'baseline-ok',
    key: 'okCount',
    ratio: 'ok',
    ofRuns: largest,
    atLeast: true,
    floor: 5,
    format: (count) => plural(Math.ceil(count), 'operation'),
  },
  {
    limit: 'baseline-availability',
    key: 'availabilityDuringFaults',
    ratio: 'availabilityDuringFaults',
    ofRuns: median,
    atLeast: true,
    floor: 0.05,
    format: formatShare,
  },
];

/** The figures of one entry's runs, as a baseline stores them. Undefined if no run measured anything. */
export function baselineOf(
  runs: readonly Pick<RunSummary, 'figures' | 'seed'>[],
  world: WorldName,
  planHash?: string,
): BaselineFigures | undefined {
  // Sorted by seed, so that each group of the comparison has runs of all seeds.
  const bySeed = [...runs].sort((a, b) => a.seed - b.seed).flatMap(({ figures }) => (figures === undefined ? [] : [figures]));
  if (bySeed.length === 0) return undefined;
  const step = Math.max(1, bySeed.length / STORED_RUNS_MAX);
  const kept = Array.from({ length: Math.min(bySeed.length, STORED_RUNS_MAX) }, (_, i) => bySeed[Math.floor(i * step)]).filter(
    (figures) => figures !== undefined,
  );
  const list = (of: (figures: RunFigures) => number | null | undefined): (number | null)[] =>
    kept.map((figures) => {
      const value = of(figures);
      return typeof value === 'number' ? Number(value.toFixed(4)) : null;
    });
  return {
    world,
    ...defined({ planHash }),
    // Runs of the release that wrote format 1 have no `latencyMs`.
    ...(kept.some(({ latencyMs }) => latencyMs === undefined) ? { comparesMedians: true } : {}),
    latencyMs: list(({ latencyMs }) => latencyMs),
    p99Ms: list(({ p99Ms }) => p99Ms),
    // A recovery that a known hang or crash has delayed says less, so it counts only if there is no other.
    recoveryMs: list(({ recovery }) => recovery.besideKnown?.othersMs ?? recovery.longestMs),
    ...(kept.every(({ downtime }) => downtime !== undefined) && { downtimeMs: list(({ downtime }) => downtime?.ms) }),
    okCount: list(({ okCount }) => okCount),
    availabilityDuringFaults: list(({ duringFaults: { answered, asked } }) => (asked === 0 ? null : answered / asked)),
    cpuOfOthers: list(({ cpu }) => cpu?.others),
    cpuWaiting: list(({ cpu }) => cpu?.waiting),
  };
}

/** Reads a baseline's file. Throws bad input if it is not a valid baseline; `measureAnew` ends the error message. */
export function readBaseline(file: string, measureAnew: string): BaselineEntries {
  return parseBaseline(parse(file, measureAnew), file, measureAnew);
}

/** These marks also find a baseline that is damaged, as by a conflict of a merge. */
const baselineKind: FileKind = { noun: 'a baseline', marks: [/"format":\s*\d/, /"build":\s*"/, /"entries":\s*\{/] };

/** Throws if the file is no baseline, or one of a newer format, whose entries would be lost if it were replaced. */
export function requireReplaceableBaseline(file: string): void {
  // Reading a pipe or a terminal would wait for input.
  const stored = orUndefined(() => (statSync(file).isFile() ? parse(file, '') : undefined));
  const newer = describeNewerFormat('a baseline', stored, baselineFormat);
  if (newer !== undefined) throw badInput('bad-baseline', newer, { file });
  const isValid = orUndefined(() => parseBaseline(stored, file, '')) !== undefined;
  if (!isValid) requireReplaceable(file, baselineKind, 'name another file for the baseline');
}

export function writeBaseline(file: string, entries: BaselineEntries, build: string): void {
  requireReplaceableBaseline(file);
  // Each list of figures is on one line, so that the diff of a changed baseline is readable.
  const text = JSON.stringify({ format: baselineFormat, build, entries }, null, 2).replace(/\[[^[\]{}]*\]/g, (list) =>
    list.replace(/\s+/g, ' ').replace('[ ', '[').replace(' ]', ']'),
  );
  try {
    writeFileSync(file, `${text}\n`);
  } catch (error) {
    throw new FaultlineError('baseline-unwritable', `cannot write the baseline: ${messageOf(error)}`, { place: { file } });
  }
}

function parse(file: string, measureAnew: string): unknown {
  if (!existsSync(file)) throw badInput('no-baseline', `the baseline of the suite does not exist yet. ${measureAnew}`, { file });
  try {
    return JSON.parse(readInputFile(file));
  } catch (error) {
    throw badInput('bad-baseline', `expected a baseline, got: ${messageOf(error)}. ${measureAnew}`, { file });
  }
}

/** Compares the runs of one entry with the stored ones. */
export class BaselineComparison {
  readonly #entry: GatedEntry;
  readonly #limit: BaselineLimit;
  readonly #runs: { readonly figures: RunFigures; readonly seed: number }[] = [];
  readonly #comparesMedians: boolean;
  #runCount = 0;

  constructor(entry: GatedEntry, limit: BaselineLimit) {
    this.#entry = entry;
    this.#limit = limit;
    this.#comparesMedians = entry.baseline?.comparesMedians === true;
  }

  add(figures: RunFigures, seed: number): void {
    this.#runCount += 1;
    const p99Ms = (this.#comparesMedians ? figures.overallP99Ms : undefined) ?? figures.p99Ms;
    if (this.#runs.length < RUNS_MAX) this.#runs.push({ figures: { ...figures, p99Ms }, seed });
  }

  results(): GateResult[] {
    const now = baselineOf(this.#runs, 'local');
    const { baseline } = this.#entry;
    return comparedFigures.flatMap((figure) => {
      if (this.#isTooOldFor(figure)) return [];
      if (this.#comparesMedians && figure.ratio === 'latency' && !this.#limit.named.includes('latency')) return [];
      const measured = measuredOf(now?.[figure.key]);
      const stored = measuredOf(baseline?.[figure.key]);
      // A figure that neither side has (a suite without faults has no recovery) is not compared, unless the suite names it.
      // Whether a run has enough operations for a percentile may be a matter of luck, so that one needs both sides.
      const needsBoth = figure.key === 'p99Ms' && this.#runs.some(({ figures }) => (figures.settledCount ?? 0) > 0);
      const hasFigures = needsBoth ? measured.length > 0 && stored.length > 0 : measured.length + stored.length > 0;
      const isCompared = hasFigures || baseline === undefined || this.#limit.named.includes(figure.ratio);
      return isCompared ? [this.#undecidedIfOld(this.#compare(figure, measured, stored))] : [];
    });
  }

  /** Runs with other faults or another load may be worse although the system is the same. */
  #undecidedIfOld(result: GateResult): GateResult {
    const { renew } = this.#entry;
    if (renew === undefined || result.state === 'met' || result.state === 'deferred') return result;
    return { ...result, state: 'unmeasured', note: `${OLD_BASELINE}; ${result.note}`, renew };
  }

  /** The figures that the runs have, and that the baseline lacks because of its age. */
  uncompared(): string[] {
    const now = baselineOf(this.#runs, 'local');
    return comparedFigures
      .filter((figure) => this.#isTooOldFor(figure) && measuredOf(now?.[figure.key]).length > 0)
      .map(({ ratio }) => ratio);
  }

  /**
   * The releases without a downtime also measured no recovery while background latency was active. The first one with a downtime measured
   * none that a known hang or crash had delayed.
   */
  #isTooOldFor({ key }: ComparedFigure): boolean {
    const { baseline } = this.#entry;
    if (baseline === undefined) return false;
    if (key !== 'recoveryMs') return key === 'downtimeMs' && baseline.downtimeMs === undefined;
    const recoveries = this.#runs.map(({ figures }) => figures.recovery);
    if (baseline.downtimeMs === undefined) return recoveries.some(({ isBesideLatency }) => isBesideLatency === true);
    return measuredOf(baseline.recoveryMs).length === 0 && recoveries.some(({ besideKnown }) => besideKnown?.othersMs === null);
  }

  /** Empty if every run is compared. */
  #describeSelection(): string[] {
    if (this.#runCount <= STORED_RUNS_MAX) return [];
    const among = this.#runCount > RUNS_MAX ? `the first ${RUNS_MAX}` : `all ${this.#runCount}`;
    return [`measured in ${STORED_RUNS_MAX} runs, spread evenly over ${among}`];
  }

  #compare(figure: ComparedFigure, values: readonly number[], stored: readonly number[]): GateResult {
    const { limit, ratio, atLeast, format } = figure;
    const ofRuns = this.#comparesMedians ? median : figure.ofRuns;
    const of = atLeast ? 'at least' : 'at most';
    const measured = values.length === 0 ? undefined : ofRuns(values);
    const base = { limit, entry: this.#entry.name, measured: measured === undefined ? 'nothing' : format(measured) };
    if (stored.length === 0)
      return { ...base, allowed: `${of} what the baseline has`, state: 'unmeasured', note: 'the baseline has no such figure' };
    const groups = splitIntoGroups(stored, values.length).map(ofRuns);
    const cpu = medianCpu(
      this.#runs.map(({ figures }) => figures.cpu?.others ?? null),
      this.#runs.map(({ figures }) => figures.cpu?.waiting ?? null),
    );
    const { cpuOfOthers = [], cpuWaiting = [] } = this.#entry.baseline ?? {};
    const cpuBefore = medianCpu(cpuOfOthers, cpuWaiting);
    const moreCpu = Math.max(0, (cpu?.others ?? 0) - (cpuBefore?.others ?? 0));
    const ofSuite = this.#limit[ratio];
    const allowedIfIdle = this.#comparesMedians ? median(stored) * ofSuite : allowedOf(figure, groups, ofSuite);
    const allowedValue = allowedIfIdle * (atLeast ? 1 : 1 + moreCpu);
    const low = format(smallest(groups));
    const high = format(largest(groups));
    const ratioNow = (measured ?? 0) / median(groups);
    // The ratio is only shown for times that became longer.
    const times = !atLeast && ratioNow >= 1.1 && Number.isFinite(ratioNow) ? `${ratioNow.toFixed(1)} times as long as the ` : '';
    const notes = [
      `${times}baseline: ${low === high ? low : `${low} to ${high}`}`,
      ...(this.#comparesMedians ? ['a median of format 1; --update-baseline also stores the spread'] : []),
      ...this.#describeSelection(),
    ];
    const result = (state: GateResult['state'], ...more: string[]): GateResult => ({
      ...base,
      allowed: `${of} ${format(allowedValue)}`,
      allowedValue,
      ...defined({ measuredValue: measured }),
      state,
      note: [...notes, ...more].join('; '),
    });
    // If every group has the value 0, no run can be worse, whatever the state of the system.
    if (atLeast && largest(groups) === 0) return result('unmeasured', 'no value can be worse than 0');
    if (isPartOf(this.#entry)) return result('deferred', whyPartial(this.#entry));
    if (measured === undefined) return result('unmeasured', 'no run measured it');
    if (atLeast ? measured >= allowedValue : measured <= allowedValue) return result('met');
    if (isBusy(cpu)) return result('unmeasured', describeCpu(cpu));
    return result('failed', ...(cpu === undefined ? [] : [describeCpu(cpu)]));
  }
}

function medianCpu(others: readonly (number | null)[], waiting: readonly (number | null)[]): CpuUse | undefined {
  const ofOthers = measuredOf(others);
  const ofWaiting = measuredOf(waiting);
  if (ofOthers.length === 0) return undefined;
  return { others: median(ofOthers), waiting: ofWaiting.length === 0 ? null : median(ofWaiting) };
}

function measuredOf(figures: readonly (number | null)[] | undefined): number[] {
  return (figures ?? []).filter((figure) => figure !== null);
}

/** Splits the stored runs into as many groups of `size` as possible. The runs of a group are spread evenly over the list. */
function splitIntoGroups(stored: readonly number[], size: number): number[][] {
  const count = Math.max(1, Math.floor(stored.length / Math.max(1, size)));
  return Array.from({ length: count }, (_, group) => stored.filter((_value, i) => i % count === group));
}

/** The worst value that still passes. */
function allowedOf({ atLeast, floor }: ComparedFigure, groups: readonly number[], ratioOfSuite: number): number {
  const ratio = groups.length < GROUPS_MIN ? ratioOfSuite ** 2 : ratioOfSuite;
  const middle = median(groups);
  const spread = STANDARD_DEVIATIONS * standardDeviation(groups);
  if (!atLeast) return Math.max(middle * ratio, middle + floor, middle + spread, largest(groups));
  // The limit is at least half of what the ratio allows, however much the runs vary. Otherwise no value could fail.
  return Math.max(Math.min(middle * ratio, middle - floor, middle - spread, smallest(groups)), (middle * ratio) / 2);
}

/** `values` must not be empty. The same holds for the next two functions. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (index: number): number => sorted[Math.floor(index)] ?? Number.NaN;
  return (at(sorted.length / 2) + at((sorted.length - 1) / 2)) / 2;
}

function smallest(values: readonly number[]): number {
  return values.reduce((least, value) => Math.min(least, value), Number.POSITIVE_INFINITY);
}

function largest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), Number.NEGATIVE_INFINITY);
}

function standardDeviation(values: readonly number[]): number {
  if (values.length < 2) return 0;
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  return Math.sqrt(values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1));
}
