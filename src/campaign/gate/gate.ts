import {
  type BaselineFigures,
  badInput,
  type CampaignSummary,
  defined,
  describeUntested,
  type Expectation,
  exitCodes,
  type GatedEntry,
  type GateResult,
  type Goal,
  isCutShort,
  isOverAllRuns,
  isSkipped,
  listUntested,
  type Outcome,
  openGoals,
  orUndefined,
  type RunSummary,
  type RunVerdict,
  SometimesCounts,
  type Untested,
  type WorldName,
  withGate,
  worstOutcome,
} from '../../core/index.ts';
import type { BaselineEntries } from '../../formats/index.ts';
import { describeGate, plural } from '../../report/index.ts';
import { isPartOf, whyPartial } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { baselineOf, readBaseline, writeBaseline } from './baseline.ts';
import { DowntimeTally } from './downtime-tally.ts';
import { FindingTally } from './finding-tally.ts';
import { GoalTally, lacksOnlySharedGoals } from './goal-tally.ts';
import { EntryLimits } from './limits.ts';

/** At most this many violations are named. */
const NAMED_MAX = 5;

/** A run and how it counts for its campaign. */
export interface CheckedRun {
  /** The original summary, with a mark if the suite expects its violation. */
  readonly run: RunSummary;
  /** The outcome that counts for the campaign: an expected violation is a pass. */
  readonly outcome: Outcome;
}

/**
 * Decides the outcome of a campaign as a whole. An expected violation does not count as a violation of the campaign, but a missing one
 * fails the gate, as a broken limit does. The gate keeps counts, not runs.
 */
export class Gate {
  readonly #entries: ReadonlyMap<
    string,
    { readonly entry: GatedEntry; readonly expected?: ExpectedViolation; readonly limits?: EntryLimits }
  >;
  readonly #violations: string[] = [];
  readonly #sometimes = new SometimesCounts();
  readonly #goals = new GoalTally();
  readonly #findings = new FindingTally();
  readonly #downtime = new DowntimeTally();
  /** For each entry that has a run: whether all its runs were skipped. */
  readonly #isEntrySkipped = new Map<string, boolean>();
  #firstGoals: RunSummary['goals'];
  #runCount = 0;
  #violationCount = 0;

  constructor(entries: readonly GatedEntry[]) {
    this.#entries = new Map(
      entries.map((entry) => [
        entry.name,
        {
          entry,
          ...(entry.expect === undefined ? {} : { expected: new ExpectedViolation(entry, entry.expect) }),
          // An entry with an expected violation tests the harness; its speed says nothing.
          ...(entry.limits === undefined || entry.expect !== undefined ? {} : { limits: new EntryLimits(entry, entry.limits) }),
        },
      ]),
    );
  }

  /** Whether a suite requires anything besides "no violation". */
  get hasRequirements(): boolean {
    return [...this.#entries.values()].some(({ expected, limits }) => expected !== undefined || limits !== undefined);
  }

  /** The outcome that a run has for the campaign. Does not add the run. Its open goals count in `goals` instead. */
  countedOutcome(run: RunSummary): Outcome {
    return this.#entries.get(run.plan ?? '')?.expected?.countedOutcome(run) ?? (lacksOnlySharedGoals(run) ? 'pass' : run.outcome);
  }

  /** Whether the run is a violation that the suite expects. */
  isExpected(run: RunSummary): boolean {
    return run.outcome === 'violation' && this.countedOutcome(run) === 'pass';
  }

  /** What this run decides by itself. Does not add the run. */
  judgeAlone(run: RunSummary): Pick<RunVerdict, 'expected' | 'expectsOther' | 'missedLimits'> {
    const mark = this.#markOfControl(run);
    if (mark?.expected) return mark;
    const entry = this.#entries.get(run.plan ?? '')?.entry;
    if (entry === undefined) return {};
    const alone = new Gate([entry]);
    alone.add(run);
    const missedLimits = alone.results().filter(({ limit, state }) => {
      if (limit === 'no-violation') return false;
      if (entry.planned.all === 1) return state === 'failed' || state === 'unmeasured';
      return state === 'failed' && !isOverAllRuns(limit);
    });
    return { ...mark, ...(missedLimits.length > 0 && { missedLimits }) };
  }

  /** Undefined unless the run is a violation of an entry that expects one. */
  #markOfControl(run: RunSummary): Pick<RunSummary, 'expected' | 'expectsOther'> | undefined {
    if (run.outcome !== 'violation' || this.#entries.get(run.plan ?? '')?.expected === undefined) return undefined;
    return this.isExpected(run) ? { expected: true } : { expectsOther: true };
  }

  /** Whether a limit may fail only because this run was slow. */
  dependsOnSpeed(run: RunSummary): boolean {
    return this.#entries.get(run.plan ?? '')?.limits?.dependsOnSpeed(run) === true;
  }

  /** Whether this run misses a limit by itself. */
  isMissedBy(run: RunSummary): boolean {
    return this.#entries.get(run.plan ?? '')?.limits?.isMissedBy(run) === true;
  }

  add(run: RunSummary): CheckedRun {
    const { expected, limits } = this.#entries.get(run.plan ?? '') ?? {};
    const outcome = this.countedOutcome(run);
    this.#runCount += 1;
    const entry = run.plan ?? '';
    this.#isEntrySkipped.set(entry, isSkipped(run) && this.#isEntrySkipped.get(entry) !== false);
    if (!isSkipped(run)) limits?.add(run);
    expected?.add(run);
    // What only a planted bug reaches is not tested.
    if (expected === undefined) this.#sometimes.add(run);
    if (expected === undefined) this.#goals.add(run);
    if (expected === undefined && !isSkipped(run)) this.#downtime.add(run);
    if (outcome === 'violation') {
      this.#violationCount += 1;
      if (this.#violations.length < NAMED_MAX) this.#violations.push(`${run.plan ?? 'the plan'} seed ${run.seed}`);
    }
    const mark = this.#markOfControl(run);
    const marked: RunSummary = mark === undefined ? run : { ...run, ...mark };
    this.#findings.add(marked);
    if (expected === undefined) this.#firstGoals ??= run.goals;
    return { run: marked, outcome };
  }

  /** What every reporter shows beside this outcome of the campaign. */
  overview(outcome: Outcome): Pick<CampaignSummary, 'findings' | 'unmatched' | 'notTested' | 'untested' | 'downtime' | 'unsentCount'> {
    return { ...this.#findings.result(), ...(outcome === 'pass' && this.#untested()), ...this.#downtime.result(this.#runCount > 1) };
  }

  #untested(): Pick<CampaignSummary, 'notTested' | 'untested'> {
    const goals = this.#runCount === 1 ? this.#firstGoals : this.goals();
    const ofLimits = [...this.#oldBaselines(), ...this.#uncomparedFigures(), ...this.#leftOutLimits()].map((each) => ({
      ...each,
      briefly: each.what,
    }));
    const texts = [describeUntested(goals) ?? [], ofLimits.map(({ what, remedy }) => `${what} (${remedy})`)].flat();
    return texts.length === 0 ? {} : { notTested: texts.join('; '), untested: [...listUntested(goals), ...ofLimits] };
  }

  #oldBaselines(): Omit<Untested, 'briefly'>[] {
    const commands = new Set([...this.#entries.values()].flatMap(({ entry }) => entry.renew ?? []));
    const what = 'regressions against a baseline of the same scenarios, faults and load';
    return [...commands].map((command) => ({ what, remedy: `Renew the old one: ${command}` }));
  }

  #uncomparedFigures(): Omit<Untested, 'briefly'>[] {
    const figures = new Set([...this.#entries.values()].flatMap(({ limits }) => limits?.uncompared() ?? []));
    const what = `${[...figures].join(' and ')} against the baseline, which an earlier release has measured`;
    return figures.size === 0 ? [] : [{ what, remedy: '--update-baseline renews it' }];
  }

  #leftOutLimits(): Omit<Untested, 'briefly'>[] {
    const leftOut = new Set([...this.#entries.values()].flatMap(({ limits }) => limits?.leftOut() ?? []));
    const what = `limits that do not fit what the search drew: ${[...leftOut].join(', ')}`;
    return leftOut.size === 0 ? [] : [{ what, remedy: 'With --explore random, every seed counts' }];
  }

  /** First "no violation", which always applies, then expected violations: if one is missing, the other entries' limits mean little. */
  results(): GateResult[] {
    const entries = [...this.#entries.values()];
    const measured = entries.filter(({ entry }) => this.#isEntrySkipped.get(entry.name) !== true);
    return [
      this.#noViolation(),
      ...entries.flatMap(({ expected }) => (expected === undefined ? [] : [expected.result()])),
      ...measured.flatMap(({ limits }) => limits?.results() ?? []),
    ];
  }

  /** Undefined if no run knew a `sometimes` assertion. */
  sometimes(): CampaignSummary['sometimes'] {
    const counts = this.#sometimes.list();
    return counts.length === 0 ? undefined : counts;
  }

  /** Undefined unless there are several runs: a single one has its own. */
  goals(): CampaignSummary['goals'] {
    const goals = this.#goals.list();
    return goals.length === 0 || this.#runCount < 2 ? undefined : goals;
  }

  /** The reason why these runs are inconclusive as a whole campaign, if all of them were skipped. Otherwise empty. */
  describeAllSkipped(): string[] {
    const areAllSkipped = this.#runCount > 0 && [...this.#isEntrySkipped.values()].every(Boolean);
    return areAllSkipped ? ['every scenario was skipped, so nothing was tested'] : [];
  }

  /** The required goals that no run has met. */
  openGoals(): Goal[] {
    return openGoals(this.#goals.list());
  }

  /** A sentence for each of them. Empty unless there are several runs: a single one has its own. */
  describeOpenGoals(): string[] {
    return this.#runCount < 2 ? [] : this.#goals.describeOpen();
  }

  #noViolation(): GateResult {
    const more = this.#violationCount - this.#violations.length;
    const named = [...this.#violations, ...(more > 0 ? [`${more} more`] : [])].join(', ');
    return {
      limit: 'no-violation',
      state: this.#violationCount > 0 ? 'failed' : this.#runCount === 0 ? 'unmeasured' : 'met',
      measured: `${this.#violationCount} in ${plural(this.#runCount, 'run')}`,
      allowed: 'none',
      measuredValue: this.#violationCount,
      allowedValue: 0,
      ...(named === '' ? {} : { note: named }),
    };
  }
}

/** `gate` is absent if the suite requires nothing besides "no violation". */
export type GatedOutcome = Pick<CampaignSummary, 'outcome' | 'exitCode' | 'violated' | 'reason' | 'gate' | 'sometimes' | 'goals'> &
  ReturnType<Gate['overview']>;

/** The outcome of a campaign with its gate: a limit that does not hold fails it, one that could not be measured makes it inconclusive. */
export function checkCampaign(gate: Gate, ofRuns: Iterable<Outcome>): GatedOutcome {
  const decided = decideCampaign(gate, ofRuns);
  return { ...decided, ...gate.overview(decided.outcome) };
}

function decideCampaign(gate: Gate, ofRuns: Iterable<Outcome>): GatedOutcome {
  const outcomes: Outcome[] = [...ofRuns, ...(gate.openGoals().length > 0 ? (['inconclusive'] as const) : [])];
  const reached = defined({ sometimes: gate.sometimes(), goals: gate.goals() });
  if (!gate.hasRequirements) return { ...withExitCode(withGate(worstOutcome(outcomes), false)), ...reached };
  const results = gate.results();
  const states = new Set(results.filter(({ limit }) => limit !== 'no-violation').map(({ state }) => state));
  const worst = worstOutcome([...outcomes, ...(states.has('unmeasured') ? (['inconclusive'] as const) : [])]);
  const result = withExitCode(withGate(worst, states.has('failed')));
  return {
    ...result,
    ...(result.violated === 'limit' ? { reason: describeGate(results, gate.overview(result.outcome)) } : {}),
    gate: results,
    ...reached,
  };
}

function withExitCode(result: ReturnType<typeof withGate>): GatedOutcome {
  return { ...result, exitCode: exitCodes[result.outcome] };
}

interface GatedOptions {
  /** The number of planned runs of an entry. */
  readonly planned: (entry: SuiteEntry) => GatedEntry['planned'];
  /** Of the entries that name none. */
  readonly world: WorldName;
  /** The command that measures the baselines again. */
  readonly renewCommand: string;
  /** Undefined for an entry whose runs are not all of one kind. */
  readonly planHashOf: (entry: SuiteEntry) => string | undefined;
  /** Whether this campaign measures that baseline. Then nothing is compared with it. */
  readonly measures: (file: string) => boolean;
}

/**
 * What the suite requires of each entry, with the figures of its baseline. Throws bad input before any run starts if a baseline cannot be
 * read, lacks an entry, or was measured in the other world.
 */
export function gatedEntries(entries: readonly SuiteEntry[], options: GatedOptions): GatedEntry[] {
  const read = new Map<string, BaselineEntries>();
  return entries.map((entry) => {
    const { name, expect, gate, place, world = options.world } = entry;
    const { baseline, ...others } = gate ?? {};
    const file = baselineFileOf(entry);
    const isCompared = file !== undefined && !options.measures(file);
    const figures = isCompared ? baselineFor(name, file, { ...options, world }, read) : undefined;
    const planHash = options.planHashOf(entry);
    const isOld = figures !== undefined && hasChangedSince(figures, entry, planHash);
    return {
      name,
      planned: options.planned(entry),
      ...defined({ expect }),
      ...(gate === undefined ? {} : { limits: isCompared ? gate : others }),
      ...defined({ baseline: figures, planHash, place, world: entry.world }),
      ...(isOld && { renew: options.renewCommand }),
    };
  });
}

/** A baseline without a hash does not say what was run. A written schedule is taken to be the same, but not faults that Faultline chooses. */
function hasChangedSince(baseline: BaselineFigures, { nemesis }: SuiteEntry, planHash: string | undefined): boolean {
  if (baseline.planHash !== undefined) return baseline.planHash !== planHash;
  return nemesis.kind === 'random';
}

/** Undefined if the entry names no baseline, or expects a violation: then its speed says nothing. */
export function baselineFileOf({ expect, gate }: SuiteEntry): string | undefined {
  return expect === undefined ? gate?.baseline?.file : undefined;
}

function baselineFor(
  name: string,
  file: string,
  { world, renewCommand }: GatedOptions,
  read: Map<string, BaselineEntries>,
): BaselineFigures {
  const measureAnew = `To measure it: ${renewCommand}`;
  const entries = read.get(file) ?? readBaseline(file, measureAnew);
  read.set(file, entries);
  const figures = Object.hasOwn(entries, name) ? entries[name] : undefined;
  if (figures === undefined)
    throw badInput('baseline-incomplete', `expected figures for "${name}", got none of that name. ${measureAnew}`, { file });
  if (figures.world !== world)
    throw badInput(
      'baseline-world',
      `expected figures of the ${world} world for "${name}", got some of the ${figures.world} world. ${measureAnew}`,
      { file },
    );
  return figures;
}

/** An entry whose figures are written to a baseline file. */
export interface NewBaseline {
  readonly entry: string;
  readonly file: string;
  readonly world: WorldName;
  readonly planHash: string;
}

/**
 * Writes the figures of a passed campaign to the baseline files that its suite names. Figures of other entries in these files are kept.
 * Returns a description of what was written, one line for each file.
 */
export function updateBaselines(baselines: readonly NewBaseline[], runs: readonly RunSummary[], build: string): string[] {
  return [...new Set(baselines.map(({ file }) => file))].map((file) => {
    const entries = baselines.filter((baseline) => baseline.file === file);
    const names = entries.map(({ entry }) => entry);
    const ofFile = runs.filter(({ plan = '', figures }) => names.includes(plan) && figures !== undefined);
    const measured = entries.flatMap(({ entry: name, world, planHash }) => {
      const figures = baselineOf(
        ofFile.filter(({ plan }) => plan === name),
        world,
        planHash,
      );
      return figures === undefined ? [] : [[name, figures] as const];
    });
    // There may be no file yet, or one that this version cannot read.
    const stored = orUndefined(() => readBaseline(file, ''));
    writeBaseline(file, { ...stored, ...Object.fromEntries(measured) }, build);
    return `${file}: ${measured.map(([name]) => name).join(', ')} from ${ofFile.length === 1 ? '1 run' : `${ofFile.length} runs`}`;
  });
}

/** The checker for nodes that ended by themselves. Its violations are expected only if the entry names the checker. */
const CRASHES = 'crashes';

/** An entry of which at least one run must be a violation: if the harness no longer finds it, its other results cannot be trusted. */
class ExpectedViolation {
  readonly #entry: GatedEntry;
  readonly #checkers: readonly string[] | undefined;
  #runCount = 0;
  #brokenCount = 0;
  /** Why the first inconclusive run ended early, and how many did. */
  #cutShortBy: string | undefined;
  #cutShortCount = 0;
  #foundCount = 0;
  #first: string | undefined;
  /** The checkers that failed in the first run which had only a crash and its consequences. */
  #failedWithCrash: readonly string[] | undefined;
  /** The first run with a violation that other checkers than the named ones have found. */
  #otherViolation: { readonly seed: number; readonly failed: readonly string[] } | undefined;

  constructor(entry: GatedEntry, { checkers }: Expectation) {
    this.#entry = entry;
    this.#checkers = checkers;
  }

  /** The outcome that the run has for the campaign. */
  countedOutcome(run: RunSummary): Outcome {
    const { outcome } = run;
    switch (outcome) {
      case 'violation':
        return this.#isExpected(run) ? 'pass' : 'violation';
      case 'broken':
        return 'broken';
      // Another run may find the violation. If none does, the gate fails.
      case 'inconclusive':
      case 'pass':
        return 'pass';
      default:
        return outcome satisfies never;
    }
  }

  /**
   * With named checkers, only they may fail: a known issue must not hide a new one. Otherwise a checker must find something that no crash
   * explains: nodes that died, perhaps for lack of memory, do not prove that the other checkers work.
   */
  #isExpected(run: RunSummary): boolean {
    const failed = invalidBy(run.checkers);
    if (this.#checkers === undefined) return failed.some((name) => !failed.includes(CRASHES) || !isExplainedByCrash(name, run));
    return failed.length > 0 && failed.every((name) => this.#checkers?.includes(name));
  }

  add(run: RunSummary): void {
    this.#runCount += 1;
    if (run.outcome === 'broken') this.#brokenCount += 1;
    if (isCutShort(run)) {
      this.#cutShortBy ??= run.reason;
      this.#cutShortCount += 1;
    }
    if (run.outcome !== 'violation') return;
    if (!this.#isExpected(run)) {
      const failed = invalidBy(run.checkers);
      if (this.#checkers === undefined && failed.includes(CRASHES)) this.#failedWithCrash ??= failed;
      if (this.#checkers !== undefined) this.#otherViolation ??= { seed: run.seed, failed };
      return;
    }
    this.#foundCount += 1;
    this.#first ??= `seed ${run.seed}, by ${invalidBy(run.checkers).join(', ')}`;
  }

  result(): GateResult {
    const by = this.#checkers === undefined ? '' : ` by ${this.#checkers.join(', ')} alone`;
    const result = {
      limit: 'expected-violation',
      entry: this.#entry.name,
      measured: `found in ${this.#foundCount} of ${plural(this.#runCount, 'run')}`,
      allowed: `at least 1${by}`,
      measuredValue: this.#foundCount,
      allowedValue: 1,
    } as const;
    if (this.#foundCount > 0) return { ...result, state: 'met', ...defined({ note: this.#first }) };
    const { here } = this.#entry.planned;
    // A broken run could not find anything: perhaps its service did not start.
    const carriedOut = this.#runCount - this.#brokenCount;
    if (carriedOut < here) return { ...result, state: 'unmeasured', note: `${carriedOut} of its ${here} runs were carried out` };
    if (this.#cutShortCount > 0)
      return { ...result, state: 'unmeasured', note: `${this.#cutShortCount} of its ${here} runs ended early: ${this.#cutShortBy}` };
    if (isPartOf(this.#entry)) return { ...result, state: 'deferred', note: whyPartial(this.#entry) };
    return { ...result, state: 'failed', note: this.#advice() };
  }

  #advice(): string {
    if (this.#otherViolation !== undefined) {
      const { seed, failed } = this.#otherViolation;
      const named = `expect: { violation: [${[...new Set([...(this.#checkers ?? []), ...failed])].join(', ')}] }`;
      return `seed ${seed} had a violation by ${failed.join(', ')}; if the bug explains all of it, write \`${named}\``;
    }
    if (this.#failedWithCrash === undefined)
      return 'see whether the bug still has an effect; if it has, give the entry more seeds, more clients or longer faults';
    const named = `expect: { violation: [${this.#failedWithCrash.join(', ')}] }`;
    return `a crash and what it can explain count only if named; if the bug is meant to crash a node, write \`${named}\``;
  }
}

/** For a run with a crash. The findings of earlier releases lack the mark, but a dead node always explains those of `liveness`. */
function isExplainedByCrash(checker: string, { findings = [] }: RunSummary): boolean {
  if (checker === CRASHES || checker === 'liveness') return true;
  const own = findings.filter((finding) => finding.checker === checker);
  return own.length > 0 && own.every(({ mayFollowCrash }) => mayFollowCrash === true);
}

function invalidBy(checkers: RunSummary['checkers']): string[] {
  return Object.entries(checkers).flatMap(([name, { verdict }]) => (verdict === 'invalid' ? [name] : []));
}
