import {
  type CampaignSummary,
  consecutiveRanges,
  defined,
  FaultlineError,
  type GatedEntry,
  type RunName,
  type RunSummary,
  type Systems,
} from '../../core/index.ts';
import {
  type CampaignReport,
  causeOfFailure,
  explainRun,
  type OtherViolation,
  RunList,
  type RunsBeyond,
  type SimProgress,
} from '../../report/index.ts';
import type { Campaign as CampaignResult } from '../campaign-record.ts';
import { checkCampaign, Gate } from '../gate/index.ts';
import { openWorkerPool, type Pool, type PoolOptions } from './pool.ts';
import { keepRun, type SeedFinding, type SeedResult, SeedRunner, type SimJob, type SimSubject } from './seed-runner.ts';
import { CampaignTally } from './tally.ts';

/** At most this many failing runs keep a folder. For the others, only the command that repeats them is shown. */
const KEPT_RUNS_MAX = 25;

export interface SimCampaignOptions {
  readonly subject: SimSubject;
  /** The systems of the subject's entries. Workers load systems from modules again. Default: the built-in systems. */
  readonly systems?: Systems;
  /** What the suite requires of the entries besides "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** In ascending order, without duplicates. */
  readonly seeds: readonly number[];
  /** The number of worker threads. */
  readonly jobs: number;
  /** The results folder. */
  readonly root: string;
  /** The campaign ends at this many violations. Infinity: it also goes on after a program that cannot be simulated. */
  readonly violationsMax: number;
  /** Whether the summary lists every seed. Otherwise only as many as a page lists are kept, and the others are counted. */
  readonly listRuns: boolean;
  /** The command that runs a seed again. */
  readonly reproduce: (seed: number, dir: string | undefined) => string;
  readonly observer: SimObserver;
  /** Default: worker threads. */
  readonly openPool?: (options: PoolOptions) => Pool;
}

/** Receives events of the campaign, to display them. */
export interface SimObserver {
  running(control: { progress(): SimProgress; interrupt(): void }): void;
  /** Called for a violation or a failure of the harness, in order of seeds. */
  failed(run: RunSummary, message: string): void;
}

/** `left` is empty unless runs are listed. */
export interface SimCampaign extends CampaignResult {
  readonly report: CampaignReport;
  /** For the campaign's page: the runs that it lists, and counts of the others. */
  readonly listed: readonly RunSummary[];
  readonly beyond: RunsBeyond;
}

/**
 * Runs the seeds of a campaign in the simulation, in parallel, and decides the outcome. The outcome depends on the seeds, not on the number
 * of jobs: results count in order of their seeds, and results after the violation that ends the campaign do not count. Throws `FaultlineError` for an
 * entry that cannot run, and if worker threads cannot be started.
 */
export async function runSimCampaign(options: SimCampaignOptions): Promise<SimCampaign> {
  const campaign = new Campaign(options);
  await campaign.run();
  return campaign.conclude();
}

class Campaign {
  readonly #options: SimCampaignOptions;
  readonly #runner: SeedRunner;
  readonly #queue: JobQueue;
  readonly #pool: Pool;
  readonly #tally = new CampaignTally();
  readonly #gate: Gate;
  readonly #listed: RunList;
  /** Positions of the runs that count, if runs are listed. */
  readonly #counted = new Set<number>();
  readonly #checkersShared = new Map<string, RunSummary['checkers']>();
  readonly #startedAt = performance.now();
  #elapsedMs = 0;
  /** Totals of all runs that ended, including those that do not count. */
  readonly #ran = { seeds: 0, events: 0, virtualMs: 0, failures: 0 };
  #stoppedAtViolation = false;
  /** The program does something that cannot be simulated, so later seeds would mostly end in the same way. */
  #isRefused = false;
  #interrupted = false;
  #keptCount = 0;
  #first: CampaignReport['first'];
  readonly #others: OtherViolation[] = [];
  #error: CampaignSummary['error'];

  constructor(options: SimCampaignOptions) {
    const { subject, seeds, jobs } = options;
    this.#options = options;
    this.#listed = new RunList({ keepsAll: options.listRuns });
    this.#gate = new Gate(options.gated ?? []);
    this.#runner = new SeedRunner(subject, options.systems);
    this.#queue = new JobQueue(seeds, subject.entries.length);
    // An entry that cannot run is reported before anything starts, not once for each seed.
    for (const entry of subject.entries.keys()) this.#runner.expand({ seed: seeds[0] ?? 1, entry });
    this.#pool = (options.openPool ?? openWorkerPool)({
      jobs: Math.max(1, Math.min(jobs, this.#queue.total)),
      subject,
      take: (most) => this.#queue.take(most),
      ended: (result) => this.#ended(result),
    });
  }

  async run(): Promise<void> {
    this.#options.observer.running({ progress: () => this.#progress(), interrupt: () => this.#interrupt() });
    try {
      await this.#pool.run();
    } finally {
      this.#elapsedMs = performance.now() - this.#startedAt;
      await this.#pool.close();
    }
    if (!this.#stoppedAtViolation) for (const settled of this.#queue.afterGaps()) this.#count(settled);
  }

  conclude(): SimCampaign {
    const tally = this.#tally;
    const leftOut = this.#interrupted && !this.#stoppedAtViolation ? this.#queue.total - tally.seedCount : 0;
    const result = tally.result(leftOut);
    // A run that is not deterministic is broken, whatever its first outcome was. So is a campaign whose folders cannot be written.
    const total = checkCampaign(this.#gate, [result.outcome, ...(this.#error === undefined ? [] : (['broken'] as const))]);
    const reasons = this.#error === undefined ? result.reasons : [...result.reasons, this.#error.message];
    const error = this.#error ?? tally.firstBroken;
    const rates = this.#rates(this.#elapsedMs);
    const summary: CampaignSummary = {
      ...total,
      runs: this.#options.listRuns ? this.#listed.runs : [],
      rates,
      ...defined({ error }),
    };
    const { seeds } = this.#options;
    const report: CampaignReport = {
      outcome: total.outcome,
      ...defined({ violated: total.violated }),
      reasons,
      ...defined({ gate: total.gate, sometimes: total.sometimes }),
      seedRanges: consecutiveRanges(seeds),
      seedCount: tally.seedCount,
      plannedCount: this.#queue.total,
      stoppedAtViolation: this.#stoppedAtViolation,
      violationCount: tally.violationCount,
      brokenCount: tally.brokenCount,
      vacuousCount: tally.vacuousCount,
      vacuous: tally.vacuous,
      others: this.#others,
      unkeptCount: Math.max(0, tally.violationCount + tally.brokenCount - KEPT_RUNS_MAX),
      faults: tally.faults(),
      rates,
      elapsedMs: this.#elapsedMs,
      ...defined({ first: this.#first }),
    };
    const stopped = `it stopped at ${tally.violationCount === 1 ? 'the first violation' : `violation ${tally.violationCount}`}`;
    const leftBecause = this.#stoppedAtViolation ? stopped : this.#interrupted ? 'it was interrupted' : undefined;
    const { runs: listed, beyond } = this.#listed;
    return { summary, left: this.#left(), ...defined({ leftBecause }), reasons, report, listed, beyond };
  }

  #left(): RunName[] {
    const { subject, listRuns } = this.#options;
    return listRuns
      ? this.#queue.exceptFor(this.#counted).map(({ seed, entry }) => ({ plan: subject.entries[entry]?.name ?? '', seed }))
      : [];
  }

  #ended(result: SeedResult): void {
    this.#ran.seeds += 1;
    this.#ran.events += result.eventCount;
    this.#ran.virtualMs += result.virtualMs;
    if (this.#gate.countedOutcome(result.run) === 'violation' && this.#options.violationsMax === 1) this.#endBehind(result.position);
    for (const settled of this.#queue.settle(result)) this.#count(settled);
    this.#pool.wake();
  }

  /** Counts results in order. Results after the end are ignored, as if they had never been run. */
  #count(settled: Settled): void {
    if (this.#stoppedAtViolation || this.#isRefused) return;
    const { failure, finding } = settled.result;
    const { run: bare, outcome } = this.#gate.add(settled.result.run);
    const { seed } = settled.job;
    const failing = outcome === 'violation' || outcome === 'broken';
    const run = failing
      ? this.#keep(settled)
      : { ...bare, checkers: this.#shared(bare.checkers), reproduce: this.#options.reproduce(seed, undefined) };
    const vacuous = settled.result.vacuous && outcome === 'inconclusive';
    this.#tally.add({ ...settled.result, vacuous, run: outcome === bare.outcome ? run : { ...run, outcome } });
    this.#listed.add(run, settled.result.rules);
    if (this.#options.listRuns) this.#counted.add(settled.job.position);
    if (failing) {
      this.#ran.failures += 1;
      const message = finding?.message ?? failure?.message ?? 'the harness failed';
      if (this.#first === undefined) this.#first = { run, message, ...defined({ finding }) };
      else if (finding !== undefined && this.#others.length < OTHERS_LISTED_MAX) this.#others.push(otherOf(run, finding));
      this.#options.observer.failed(run, outcome === 'violation' ? explainRun(run) : message);
    }
    const { violationsMax } = this.#options;
    this.#stoppedAtViolation = this.#tally.violationCount >= violationsMax;
    this.#isRefused = causeOfFailure(failure?.code) === 'simulation' && Number.isFinite(violationsMax);
    if (this.#isRefused || this.#stoppedAtViolation) this.#endBehind(settled.job.position);
  }

  #keep({ job, result }: Settled): RunSummary {
    const reproduce = (dir: string | undefined): string => this.#options.reproduce(job.seed, dir);
    const bare = { ...result.run, reproduce: reproduce(undefined) };
    // A run that threw an error has no digest: there is nothing to keep.
    if (bare.digest === undefined || this.#keptCount >= KEPT_RUNS_MAX) return bare;
    this.#keptCount += 1;
    try {
      const { run, problem } = keepRun({ expansion: this.#runner.expand(job), run: bare, root: this.#options.root, reproduce });
      if (problem !== undefined) this.#error ??= { code: problem.code, message: problem.message };
      return run;
    } catch (error) {
      if (!(error instanceof FaultlineError)) throw error;
      this.#error ??= { code: error.code, message: error.message };
      return bare;
    }
  }

  #interrupt(): void {
    this.#interrupted = true;
    this.#endBehind(-1);
  }

  #endBehind(position: number): void {
    this.#queue.endAt(position + 1);
    this.#pool.limit(position + 1);
  }

  /** Nearly all seeds have the same checker results: equal ones are stored once, so that memory use stays constant. */
  #shared(checkers: RunSummary['checkers']): RunSummary['checkers'] {
    const key = JSON.stringify(checkers);
    const known = this.#checkersShared.get(key);
    if (known !== undefined) return known;
    if (this.#checkersShared.size < SHARED_MAX) this.#checkersShared.set(key, checkers);
    return checkers;
  }

  #progress(): SimProgress {
    const elapsedMs = performance.now() - this.#startedAt;
    return { done: this.#ran.seeds, total: this.#queue.total, elapsedMs, failureCount: this.#ran.failures, rates: this.#rates(elapsedMs) };
  }

  #rates(elapsedMs: number): CampaignReport['rates'] {
    const perSecond = (count: number): number => (elapsedMs === 0 ? 0 : Math.round((count * 10_000) / elapsedMs) / 10);
    return {
      eventsPerSecond: perSecond(this.#ran.events),
      simulatedSecondsPerSecond: perSecond(this.#ran.virtualMs / 1000),
      seedsPerSecond: perSecond(this.#ran.seeds),
    };
  }
}

const SHARED_MAX = 1000;
/** At most this many violations after the first are named in the summary. */
const OTHERS_LISTED_MAX = 10;

function otherOf({ seed, dir, headline }: RunSummary, { checker, rule }: SeedFinding): OtherViolation {
  return { seed, checker, headline: headline ?? rule, ...defined({ dir }) };
}

interface Settled {
  readonly job: SimJob;
  readonly result: SeedResult;
}

/**
 * The jobs of a campaign in order: for each seed, one job for each entry of the suite. Jobs are taken in order, end in any order, and are
 * settled in order again.
 */
class JobQueue {
  readonly #seeds: readonly number[];
  readonly #entryCount: number;
  readonly #out = new Map<number, SimJob>();
  readonly #early = new Map<number, Settled>();
  #next = 0;
  #settled = 0;
  #end: number;

  constructor(seeds: readonly number[], entryCount: number) {
    this.#seeds = seeds;
    this.#entryCount = entryCount;
    this.#end = this.total;
  }

  get total(): number {
    return this.#seeds.length * this.#entryCount;
  }

  /** The next jobs, at most `most`. */
  take(most: number): SimJob[] {
    const to = Math.min(this.#next + most, this.#end);
    const jobs: SimJob[] = [];
    for (; this.#next < to; this.#next += 1) {
      const seed = this.#seeds[Math.floor(this.#next / this.#entryCount)] ?? 0;
      const job = { position: this.#next, seed, entry: this.#next % this.#entryCount };
      this.#out.set(job.position, job);
      jobs.push(job);
    }
    return jobs;
  }

  /** Stores a result and returns all results that can now be settled, in order. */
  settle(result: SeedResult): Settled[] {
    const job = this.#out.get(result.position);
    if (job === undefined) return [];
    this.#out.delete(result.position);
    this.#early.set(result.position, { job, result });
    const settled: Settled[] = [];
    for (let next = this.#early.get(this.#settled); next !== undefined; next = this.#early.get(this.#settled)) {
      this.#early.delete(this.#settled);
      this.#settled += 1;
      settled.push(next);
    }
    return settled;
  }

  /** Jobs at this position or later are no longer taken. */
  endAt(position: number): void {
    this.#end = Math.min(this.#end, position);
  }

  /** Results after a job that never ended, in order: an interrupt leaves such gaps. */
  afterGaps(): Settled[] {
    return [...this.#early.values()].sort((a, b) => a.job.position - b.job.position);
  }

  /** All jobs except those at these positions, in order. */
  exceptFor(positions: ReadonlySet<number>): { readonly seed: number; readonly entry: number }[] {
    const all = this.#seeds.flatMap((seed) => Array.from({ length: this.#entryCount }, (_, entry) => ({ seed, entry })));
    return all.filter((_, position) => !positions.has(position));
  }
}
