/** Shrinks a run on real processes. Each trial is an ordinary run in the results folder, which is removed when it is no longer needed. */
import { relative, resolve } from 'node:path';
import {
  defined,
  FaultlineError,
  type Finding,
  type HistoryEvent,
  isClientEvent,
  type Plan,
  pairOperations,
  type RunVerdict,
  timingOf,
  withoutAims,
} from '../../core/index.ts';
import { quote } from '../../report/index.ts';
import { builtInSystems, type Expansion, requireEnvironment, resolvePlan } from '../../run/index.ts';
import { openRun, pointLatest, removeRuns } from '../../store/index.ts';
import { parsePlan } from '../../suite/index.ts';
import { runCampaign } from '../run-campaign.ts';
import { classOfRun, describeClass, type FailureClass, findingsOf } from './failure-class.ts';
import { withoutMinOk, withoutSkippedCore, withReadBacks } from './plan-edits.ts';
import { asShrunk, makePortable } from './regression-plan.ts';
import { type Candidate, type FailedRun, RepeatedSearch } from './repeated-search.ts';
import { describeShrink, describeSteps, type PlanSize, sizeOf } from './search.ts';
import { noViolation, resolvable, type ShrinkResult, type ShrinkRunOptions } from './shrink-result.ts';
import { isSound } from './soundness.ts';

interface StoredFailure extends FailedRun {
  readonly dir: string;
}

/** A plan without a recorded run is run at most this often to find its failure. */
const FIRST_RUNS_MAX = 3;
/** The search gives up after so many broken runs in a row: the cause is then not the plan. */
const BROKEN_RUNS_MAX = 3;
/** How often a trial looks whether it must end. */
const WATCH_MS = 100;

export async function shrinkRealRun(options: ShrinkRunOptions): Promise<ShrinkResult> {
  const trials = new RealTrials(options);
  return await shrinkWith(trials, options).finally(() => trials.removeUnused());
}

async function shrinkWith(trials: RealTrials, options: ShrinkRunOptions): Promise<ShrinkResult> {
  const { recorded, root, now, interrupted, progress, systems = builtInSystems, environment = {} } = options;
  requireEnvironment(options.plan, environment);
  const original = resolvePlan(options.plan, systems);
  const first = recorded === undefined ? await trials.untilViolation(original) : { verdict: recorded, runs: 1 };
  if (first === undefined) return { notReproduced: `the search ended before ${options.plan.name} had failed once` };
  // A run would put back each fault that the search removes. Its stored plan has those that it has added.
  const { dir: firstDir } = first.verdict;
  const stored = withoutAims(recorded !== undefined || firstDir === undefined ? options.plan : openRun(firstDir, parsePlan).plan);
  const failure = classOfRun(first.verdict);
  const run = failure === undefined ? undefined : storedFailure(failure, first.verdict, stored);
  if (failure === undefined || run === undefined) throw noViolation(stored, first.verdict);
  const plan = withoutMinOk(withReadBacks(withoutSkippedCore(stored, run.history), run.history), run.history);

  let failures = recorded === undefined ? 1 : 0;
  const runPlan = async (candidate: Plan, wantedMax: number): Promise<StoredFailure | 'missed' | 'not-run'> => {
    const expansion = isSound(candidate, plan, failure, original.system) ? resolvable(candidate, systems) : undefined;
    const verdict = expansion === undefined ? undefined : await trials.run(expansion, wantedMax);
    if (verdict === undefined) return 'not-run';
    const failed = storedFailure(failure, verdict, candidate);
    if (failed === undefined) trials.remove(verdict);
    else failures += 1;
    return failed ?? 'missed';
  };
  const report = (best: Candidate<StoredFailure>): void =>
    progress?.({ trials: trials.count, elapsedMs: trials.elapsedMs, size: sizeOfCandidate(best), fails: best.fails });
  const start = { plan, run, fails: { count: 1, of: first.runs } };
  report(start);
  const { best, end } = await new RepeatedSearch(start, {
    ...{ runPlan, now, interrupted, progress: report },
    discard: (each) => trials.remove(each),
    timing: timingOf(original.system, plan.system.config),
    budgetMs: options.budgetMs - trials.elapsedMs,
  }).shrink();
  if (failures === 0) return { notReproduced: describeMiss(failure, trials.count, interrupted()) };

  const { dir, finding, history } = best.run;
  makePortable(dir);
  const problem = pointLatest(resolve(root), dir);
  if (problem !== undefined) process.stderr.write(`faultline: ${problem}\n`);
  const after = sizeOfCandidate(best);
  const story = describeShrink(after, describeSteps(best.plan, withCitedOperations(history, finding)), finding);
  const reproduce = reproduceCommand(dir, plan);
  return { shrunk: { before: sizeOfCandidate(start), after, dir, fails: best.fails, end, trials: trials.count, story, reproduce } };
}

/** Runs plans until the budget is spent or the user interrupts, which also ends the current run. */
class RealTrials {
  count = 0;
  readonly #options: ShrinkRunOptions;
  readonly #beganAtMs: number;
  /** Only these folders may be removed. */
  readonly #dirs = new Set<string>();
  #brokenInARow = 0;
  /** Finished runs of one plan that the search has not asked for yet. */
  #ahead: { readonly plan: Plan; readonly verdicts: RunVerdict[] } | undefined;

  constructor(options: ShrinkRunOptions) {
    this.#options = options;
    this.#beganAtMs = options.now();
  }

  get elapsedMs(): number {
    return this.#options.now() - this.#beganAtMs;
  }

  get #mustEnd(): boolean {
    return this.#options.interrupted() || this.elapsedMs >= this.#options.budgetMs;
  }

  /** Undefined if the run was not finished. With jobs, up to `wantedMax` runs go on at once, and the next calls return the others. */
  async run(expansion: Expansion, wantedMax: number): Promise<RunVerdict | undefined> {
    const { plan } = expansion;
    if (this.#ahead?.plan !== plan || this.#ahead.verdicts.length === 0) {
      this.removeUnused();
      this.#ahead = { plan, verdicts: await this.#runAtOnce(expansion, Math.min(wantedMax, this.#options.jobs?.now ?? 1)) };
    }
    const verdict = this.#ahead.verdicts.shift();
    if (verdict === undefined) return undefined;
    this.count += 1;
    this.#brokenInARow = verdict.outcome === 'broken' ? this.#brokenInARow + 1 : 0;
    if (this.#brokenInARow >= BROKEN_RUNS_MAX)
      throw new FaultlineError(
        verdict.code ?? 'harness-failed',
        `${BROKEN_RUNS_MAX} trials in a row were broken: ${verdict.reason}. See ${verdict.dir}`,
      );
    return verdict;
  }

  /** The runs that finished, in the order of their starts: those that fail may end sooner, and would be counted too often. */
  async #runAtOnce({ plan, ...expansion }: Expansion, count: number): Promise<RunVerdict[]> {
    const { root, environment, jobs, interrupted } = this.#options;
    const run = {
      expansion: { ...expansion, plan: asShrunk(plan) },
      reproduce: (dir = '') => reproduceCommand(dir, plan),
    };
    const finished = new Map<number, RunVerdict>();
    const useless: RunVerdict[] = [];
    const end = new AbortController();
    const look = (): void => void (this.#mustEnd && end.abort('the search has ended'));
    const watch = setInterval(look, WATCH_MS);
    look();
    await runCampaign({
      ...{ runs: new Array(count).fill(run), root, jobs, keepsLatest: true, stopOnViolation: false, ...defined({ environment }) },
      signal: end.signal,
      observer: {
        failed: (message) => process.stderr.write(`faultline: ${message}\n`),
        started: (_, dir = '') => this.#dirs.add(dir),
        starved: (_, verdict) => useless.push(verdict),
        ended({ number }, verdict) {
          if (end.signal.aborted || interrupted()) useless.push(verdict);
          else finished.set(number, verdict);
        },
      },
    }).finally(() => clearInterval(watch));
    for (const verdict of useless) this.remove(verdict);
    return [...finished].sort(([a], [b]) => a - b).map(([, verdict]) => verdict);
  }

  removeUnused(): void {
    for (const verdict of this.#ahead?.verdicts.splice(0) ?? []) this.remove(verdict);
  }

  /** The first run with a violation, otherwise the last run. Undefined if a run was not finished. */
  async untilViolation(expansion: Expansion): Promise<{ verdict: RunVerdict; runs: number } | undefined> {
    for (let runs = 1; ; runs += 1) {
      const verdict = await this.run(expansion, FIRST_RUNS_MAX - runs + 1);
      if (verdict === undefined) return undefined;
      if (verdict.outcome !== 'violation') this.remove(verdict);
      if (verdict.outcome === 'violation' || runs === FIRST_RUNS_MAX) return { verdict, runs };
    }
  }

  remove({ dir }: { readonly dir?: string }): void {
    if (dir !== undefined && this.#dirs.delete(dir)) removeRuns(this.#options.root, [dir]);
  }
}

/** Takes the finding that is complete first: the faults after it can be removed. */
function storedFailure(failure: FailureClass, { outcome, results, dir }: RunVerdict, plan: Plan): StoredFailure | undefined {
  const lastEvent = ({ events = [] }: Finding): number => (events.length === 0 ? Number.MAX_SAFE_INTEGER : Math.max(...events));
  const [finding] = findingsOf(failure, results).sort((a, b) => lastEvent(a) - lastEvent(b));
  if (outcome !== 'violation' || finding === undefined || dir === undefined) return undefined;
  return { finding, dir, history: [...openRun(dir, () => plan).history()] };
}

function sizeOfCandidate({ plan, run }: Candidate<FailedRun>): PlanSize {
  return sizeOf(plan, run.history, run.finding);
}

/** The history without the operations that the finding does not name. */
function withCitedOperations(history: readonly HistoryEvent[], { events = [] }: Finding): HistoryEvent[] {
  const operations = pairOperations(history).map(({ invocation, completion }) => [invocation.index, completion?.index ?? invocation.index]);
  const cited = new Set(operations.filter((indexes) => indexes.some((index) => events.includes(index))).flat());
  return history.filter((event) => !isClientEvent(event) || cited.has(event.index));
}

function reproduceCommand(dir: string, { system: { env = [] } }: Plan): string {
  return `npx faultline run ${quote(relative('', `${dir}/plan.json`))}${env.map((name) => ` --env ${name}`).join('')}`;
}

function describeMiss(failure: FailureClass, trials: number, wasInterrupted: boolean): string {
  const advice = wasInterrupted ? 'the search was interrupted' : 'a rare failure needs a longer --budget';
  return `the failure was not reproduced: expected ${describeClass(failure)}, and none of ${trials} trials had it; ${advice}`;
}
