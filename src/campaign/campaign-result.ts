/** The result of a campaign: each run passes the gate and the tally, and one outcome is decided at the end. */
import {
  attachRefused,
  badUsageExitCode,
  type CampaignSummary,
  defined,
  descriptionMistake,
  type FaultlineError,
  type GatedEntry,
  type Outcome,
  type RunName,
  type RunSummary,
  type RunVerdict,
} from '../core/index.ts';
import { plural, RunList, type RunsBeyond } from '../report/index.ts';
import { type CheckedRun, checkCampaign, Gate } from './gate/index.ts';
import type { SeedResult } from './sim/seed-runner.ts';
import { CampaignTally, type TallyRules } from './tally.ts';

/** What the runs of a campaign have shown. */
export interface CampaignResult {
  readonly summary: CampaignSummary;
  /** Lists the planned runs that were not carried out. They may be millions. */
  readonly left: () => readonly RunName[];
  readonly leftBecause?: string;
  /** Sentences that say why the campaign did not pass, in addition to what its runs report. */
  readonly reasons: readonly string[];
  /** If the summary may leave runs out: those that the campaign's page lists, and counts of the others. */
  readonly listed?: { readonly runs: readonly RunSummary[]; readonly beyond: RunsBeyond };
}

export type CountedCampaign = CampaignResult & { readonly counted: CountedRuns };

/** What a worker has made of a run. */
export interface RunResult extends Partial<SeedResult> {
  readonly run: RunSummary;
  /** A thread sends none, because a campaign may have a million seeds. */
  readonly verdict?: RunVerdict;
  /** Present if the run could not begin. */
  readonly startError?: unknown;
}

export interface CountOptions {
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** One of several shards, or the runs of `--last-failed`. It may then have only skipped scenarios. */
  readonly isPart?: boolean;
  /** Default: the worst outcome of a run is the campaign's. */
  readonly tallyRules?: TallyRules;
  /** Whether the summary lists the runs. Otherwise only as many as a page lists are kept, and the others are counted. Default: true. */
  readonly listsRuns?: boolean;
}

export class CountedRuns {
  readonly gate: Gate;
  readonly tally: CampaignTally;
  /** In the order in which they were counted. */
  readonly list: RunList;
  /** The first error of the harness that belongs to no run. */
  failure: FaultlineError | undefined;
  readonly #isPart: boolean;
  /** By their index, if the summary lists them. */
  readonly #runs: RunSummary[] | undefined;
  /** Of the first broken run. */
  #error: CampaignSummary['error'];

  constructor({ gated = [], isPart = false, tallyRules, listsRuns = true }: CountOptions) {
    this.gate = new Gate(gated);
    this.tally = new CampaignTally(tallyRules);
    this.list = new RunList({ keepsAll: listsRuns });
    this.#isPart = isPart;
    this.#runs = listsRuns ? [] : undefined;
  }

  add(index: number, { run, failure, rules }: RunResult): CheckedRun {
    const checked = this.gate.add(run);
    this.tally.add(checked, failure);
    this.list.add(checked.run, rules);
    if (this.#runs !== undefined) this.#runs[index] = checked.run;
    if (run.outcome === 'broken') this.#error ??= failure;
    return checked;
  }

  describeAllSkipped(): string[] {
    return this.#isPart ? [] : this.gate.describeAllSkipped();
  }

  /** The tally's outcome is the campaign's, unless the gate fails. Runs that were left out prove nothing. */
  conclude(plannedCount: number, left: CampaignResult['left'], leftBecause: string | undefined): CountedCampaign {
    const { gate, tally, failure } = this;
    const leftCount = plannedCount - tally.seedCount;
    const reasons = leftCount > 0 ? [describeLeftRuns(leftCount, leftBecause)] : this.describeAllSkipped();
    const outcomes = [tally.result(0).outcome];
    if (reasons.length > 0) outcomes.push('inconclusive');
    if (failure !== undefined) outcomes.push('broken');
    const error = this.#error ?? (failure && { code: failure.code, message: failure.message });
    const checked = checkCampaign(gate, outcomes);
    const isBadInput = [descriptionMistake, attachRefused, 'unsupported-workload'].includes(error?.code ?? '');
    const exitCode = checked.outcome === 'broken' && isBadInput ? badUsageExitCode : checked.exitCode;
    // Runs that were left out are holes in the array.
    const runs = Object.values(this.#runs ?? []);
    return {
      summary: { ...checked, exitCode, runs, ...defined({ error }) },
      counted: this,
      left,
      ...defined({ leftBecause }),
      reasons: [...reasons, ...gate.describeOpenGoals()],
    };
  }
}

/** The result of a campaign that consists of this run, and has no gate. */
export function campaignOf(run: RunSummary): CampaignResult {
  return {
    summary: { ...checkCampaign(new Gate([]), [run.outcome]), ...ungatedOverview([run], run.outcome), runs: [run] },
    left: () => [],
    reasons: [],
  };
}

/** The findings and gaps of runs that have no gate. */
export function ungatedOverview(runs: readonly RunSummary[], outcome: Outcome): ReturnType<Gate['overview']> {
  const gate = new Gate([]);
  for (const run of runs) gate.add(run);
  return gate.overview(outcome);
}

/** The reason why a campaign with planned runs that were not carried out is inconclusive. */
export function describeLeftRuns(count: number, because = 'it ended early'): string {
  return `${because}: ${plural(count, 'run')} ${count === 1 ? 'was' : 'were'} not carried out`;
}
