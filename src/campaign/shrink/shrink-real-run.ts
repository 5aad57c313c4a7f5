/** Shrinks a run on real processes. Each trial is an ordinary run in the results folder, which is removed when it is no longer needed. */

import { relative, resolve } from 'node:path';
import {
  defined,
  FaultlineError,
  type Finding,
  hasGroup,
  leadingEpochName,
  type Plan,
  type ResolvedSystem,
  type RunVerdict,
  type ScenarioRef,
  sequenceOf,
  timingOf,
  withFixedFaults,
} from '../../core/index.ts';
import { quote } from '../../report/index.ts';
import { builtInSystems, type Expansion, requireEnvironment, resolvePlan, withScenarioSequence } from '../../run/index.ts';
import { openRun, pointLatest, removeRuns } from '../../store/index.ts';
import { parsePlan } from '../../suite/index.ts';
import { listRuns } from '../planned-runs.ts';
import { runCampaign } from '../run-campaign.ts';
import { allClassesOf, classesOfRun, describeClass, type FailureClass, findingsInClass } from './failure-class.ts';
import { withoutLoadLimits, withoutSkippedMajorityPhase, withPhases, withReadBacks } from './plan-edits.ts';
import { asShrunk, makePortable, withLoadCutAt } from './regression-plan.ts';
import { type Candidate, type FailedRun, missesOf, moreDependable, RepeatedSearch } from './repeated-search.ts';
import { withRoleInMajorityPhase, withRoles } from './roles.ts';
import { searchScenarios } from './scenario-search.ts';
import { exceeds, limitOf, measurePlanSize, type PlanSize, type SearchEnd, timelineOf } from './search.ts';
import { noViolation, resolvable, type ShrinkResult, type ShrinkRunOptions } from './shrink-result.ts';
import { isSound } from './soundness.ts';
import { describeRun, describeShrink, type Election, electionsIn, explainStored } from './story.ts';
import { type Evidence, evidenceIn, rankSuspects, scenariosBehind, sequenceUntilSuspect } from './suspects.ts';

interface StoredFailure extends FailedRun {
  readonly dir: string;
  readonly verdict: RunVerdict;
}

/** A plan without a recorded run is run at most this often to find its failure. */
const FIRST_RUNS_MAX = 3;
/** The search gives up after so many broken runs in a row: the cause is then not the plan. */
const BROKEN_RUNS_MAX = 3;
/** How often a trial looks whether it must end. */
const WATCH_MS = 100;
/** So many scenarios are tried alone, and at most so many together. */
const SUSPECTS_MAX = 4;
const TOGETHER_MAX = 3;
/** A failure within this share of a run's repeats shows that the run has repeats to spare. */
const PROMPT_SHARE = 0.25;
/** So often the time limit of a scenario is halved if its run is larger than the given one. */
const HALVINGS_MAX = 3;
/** The violation may come later in another run than in one that it stopped. */
const STOPPED_LOAD_FACTOR = 2;

export async function shrinkRealRun(options: ShrinkRunOptions): Promise<ShrinkResult> {
  const trials = new RealTrials(options);
  return await shrinkWith(trials, options).finally(() => trials.removeUnused());
}

async function shrinkWith(trials: RealTrials, options: ShrinkRunOptions): Promise<ShrinkResult> {
  const { recorded, root, now, interrupted, progress, systems = builtInSystems, environment = {} } = options;
  requireEnvironment(options.plan, environment);
  const original = resolvePlan(options.plan, systems);
  const { system } = original;
  const first = recorded === undefined ? await trials.untilViolation(original) : { verdict: recorded, runs: 1 };
  if (first === undefined) return { notReproduced: `the search ended before ${options.plan.name} had failed once` };
  // The stored plan of a run has the faults that it has added.
  const { dir: firstDir } = first.verdict;
  const stored = recorded !== undefined || firstDir === undefined ? options.plan : openRun(firstDir, parsePlan).plan;
  const classes = classesOfRun(first.verdict);
  const [failure] = classes;
  const run = storedFailure(classes, first.verdict, stored);
  if (failure === undefined || run === undefined) throw noViolation(stored, first.verdict);
  const led = { plan: stored, history: run.history, elections: electionsOf(run, stored, system) };
  // A run with its scenarios would put back each fault that the search removes.
  const whole = withoutLoadLimits(
    withReadBacks(withoutSkippedMajorityPhase(withFixedFaults(stored), run.history), run.history),
    run.history,
  );
  // A run that was stopped at its violation may have a time limit of hours.
  const { reason, durationMs } = first.verdict;
  const fixed = reason === undefined ? whole : withLoadCutAt(whole, STOPPED_LOAD_FACTOR * durationMs, run.history);

  let failures = recorded === undefined ? 1 : 0;
  const runPlan = async (candidate: Plan, wantedMax: number): Promise<StoredFailure | 'missed' | 'not-run'> => {
    const expansion = isSound(candidate, fixed, failure, system) ? resolvable(candidate, systems) : undefined;
    const verdict = expansion === undefined ? undefined : await trials.run(expansion, wantedMax);
    if (verdict === undefined) return 'not-run';
    const failed = storedFailure(classes, verdict, candidate) ?? failureAside(first.verdict, verdict, candidate);
    if (failed === undefined) trials.remove(verdict);
    else if (failed.isAside !== true) failures += 1;
    return failed ?? 'missed';
  };
  const start = { plan: fixed, run, fails: { count: 1, of: first.runs } };
  const given = { ...start, fails: { ...start.fails } };
  const before = sizeOfCandidate(start);
  const limit = limitOf(before, stored, run.history);
  const isLarger = (each: Candidate<StoredFailure>): boolean => each.run !== run && exceeds(limit, sizeOfCandidate(each), each.plan);
  const report = (candidate: Candidate<StoredFailure>, missed?: Plan): void => {
    const shown = isLarger(candidate) ? given : candidate;
    progress?.({
      trials: trials.count,
      elapsedMs: trials.elapsedMs,
      size: sizeOfCandidate(shown),
      fails: shown.fails,
      endsStep: true,
      ...defined({ scenarios: keptScenariosOf(shown.plan), missedScenarios: missed && keptScenariosOf(missed) }),
    });
  };
  // The given run is the result if no smaller one fails.
  const discard = (each: StoredFailure): void => (each === run ? undefined : trials.remove(each));
  const common = { runPlan, now, interrupted, progress: report, discard };
  report(start);

  const plans = scenarioPlans(withRoleInMajorityPhase(led), evidenceIn(first.verdict, classes), system, limit.loadMs);
  const search = (among: readonly Plan[], loadMaxMs: number): Promise<Candidate<StoredFailure> | undefined> =>
    searchScenarios({
      ...common,
      missed: (plan, best) => report(best ?? start, plan),
      plans: among,
      loadMaxMs,
      isLate: ({ verdict }) => isLate(allClassesOf(first.verdict), verdict),
    });
  let ofScenarios = await search(plans, limit.loadMs);
  // Repeats of one scenario may add up to more faults or operations than the whole run had.
  for (let count = 0; count < HALVINGS_MAX && ofScenarios !== undefined && isLarger(ofScenarios); count += 1) {
    const { plan: tooLong, run: longRun } = ofScenarios;
    const safetyMs = Math.ceil(Math.min(tooLong.phases.safetyMs, timelineOf(longRun.history).lastCompletedMs) / 2) || 1;
    const shorter = await search([withPhases(tooLong, { safetyMs })], safetyMs);
    if (shorter === undefined) break;
    ofScenarios = shorter;
  }
  const alone = ofScenarios !== undefined && isLarger(ofScenarios) ? undefined : ofScenarios;
  // A run of one scenario that fails dependably is the best test already.
  const isDependable = ofScenarios !== undefined && ofScenarios.fails.count > missesOf(ofScenarios);
  let best = alone ?? given;
  let end: SearchEnd = interrupted() ? 'interrupted' : 'scenarios';
  if (!isDependable || (alone === undefined && stored.aims?.kind !== 'sequence')) {
    const ofSteps = await new RepeatedSearch(start, {
      ...common,
      timing: timingOf(system, fixed.system.config),
      withRoles: (plan) => withRoles(plan, led),
      budgetMs: options.budgetMs - trials.elapsedMs,
    }).shrink();
    // The run from before shrinking shows nothing about its plan with fixed steps.
    const isUsable = !isLarger(ofSteps.best) && (alone === undefined || ofSteps.best.run !== run);
    if (isUsable) best = moreDependable(alone ?? ofSteps.best, ofSteps.best);
    if (best !== alone) end = ofSteps.end;
  }
  trials.keepOnly(best.run.dir);
  if (failures === 0) return { notReproduced: describeMiss(failure, trials.count, interrupted()) };

  const { dir, finding, history, verdict } = best.run;
  const { plan } = openRun(dir, parsePlan);
  makePortable(dir);
  const problem = pointLatest(resolve(root), dir);
  if (problem !== undefined) process.stderr.write(`faultline: ${problem}\n`);
  const isUnchanged = best.run === run;
  const after = isUnchanged ? before : sizeOfCandidate(best);
  const scenarios = scenariosBehind(plan, plan.aims === undefined ? first.verdict : verdict);
  const steps = describeRun({ plan, history, finding, scenarios, elections: electionsOf(best.run, plan, system) });
  const story = describeShrink(after, steps, { finding, explanation: explainStored(finding, verdict) });
  return {
    shrunk: {
      before,
      after,
      dir,
      fails: best.fails,
      end,
      ...(isUnchanged && { isUnchanged }),
      trials: trials.count,
      story,
      reproduce: reproduceCommand(dir, plan),
    },
  };
}

function keptScenariosOf(plan: Plan): readonly ScenarioRef[] | undefined {
  const sequence = sequenceOf(plan);
  return sequence?.askedBy === 'shrink' ? sequence.turns : undefined;
}

/** The suspects alone, and then the last scenarios of a cluster together. */
function scenarioPlans(plan: Plan, evidence: Evidence, system: ResolvedSystem, loadMaxMs: number): Plan[] {
  const earlier = hasGroup(plan, 'failover') ? sequenceUntilSuspect(evidence) : [];
  const alone = rankSuspects(evidence).slice(0, SUSPECTS_MAX);
  const together = earlier.length > 1 ? [earlier.slice(-TOGETHER_MAX)] : [];
  // A user who ran one scenario for longer may have needed that time.
  const ownMs = plan.aims?.kind !== 'sequence' || plan.isShrunk === true ? 0 : plan.phases.safetyMs;
  return [...alone.map((ref) => [ref]), ...together]
    .flatMap((sequence) => withScenarioSequence(plan, sequence, system) ?? [])
    .map((usual) => withPhases(usual, { safetyMs: Math.min(Math.max(usual.phases.safetyMs, ownMs), loadMaxMs) }));
}

/** Nodes that fail only the final checks do so after the last repeat, however many there are. */
function isLate(classes: readonly FailureClass[], { results, scenarios, onlyScenario }: RunVerdict): boolean {
  const repeats = scenarios.filter(({ scenario }) => scenario === onlyScenario?.name);
  const isDated = ({ checker }: FailureClass): boolean => checker !== 'liveness' || repeats.some(({ didNotRecover }) => didNotRecover);
  const timesMs = classes.filter(isDated).flatMap((failure) => findingsInClass(failure, results).flatMap(({ when }) => when?.fromMs ?? []));
  const startsMs = repeats.flatMap(({ spans }) => spans.map(({ fromMs }) => fromMs)).sort((a, b) => a - b);
  const lateFromMs = startsMs[Math.max(1, Math.floor(PROMPT_SHARE * startsMs.length))];
  return lateFromMs !== undefined && timesMs.length > 0 && timesMs.every((atMs) => atMs >= lateFromMs);
}

function electionsOf({ dir }: StoredFailure, plan: Plan, system: ResolvedSystem): Election[] {
  return electionsIn(openRun(dir, () => plan).observations() ?? [], leadingEpochName(system));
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
      runs: listRuns(new Array(count).fill(run)),
      root,
      jobs,
      keepsLatest: true,
      stopOnViolation: false,
      ...defined({ environment }),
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

  keepOnly(kept: string): void {
    for (const dir of [...this.#dirs]) if (dir !== kept) this.remove({ dir });
  }

  remove({ dir }: { readonly dir?: string }): void {
    if (dir !== undefined && this.#dirs.delete(dir)) removeRuns(this.#options.root, [dir]);
  }
}

/** Takes the finding that is complete first, of the first class that has one: the faults after it can be removed. */
function storedFailure(classes: readonly FailureClass[], verdict: RunVerdict, plan: Plan): StoredFailure | undefined {
  const { outcome, results, dir } = verdict;
  const lastEvent = ({ events = [] }: Finding): number => (events.length === 0 ? Number.MAX_SAFE_INTEGER : Math.max(...events));
  const [finding] = classes.flatMap((failure) => findingsInClass(failure, results).sort((a, b) => lastEvent(a) - lastEvent(b)));
  if (outcome !== 'violation' || finding === undefined || dir === undefined) return undefined;
  return { finding, dir, verdict, history: [...openRun(dir, () => plan).history()] };
}

/** Only scenarios end at their first violation, so only they can hide the failure behind another finding of the original run. */
function failureAside(original: RunVerdict, verdict: RunVerdict, plan: Plan): StoredFailure | undefined {
  const failed = plan.aims === undefined ? undefined : storedFailure(allClassesOf(original), verdict, plan);
  return failed === undefined ? undefined : { ...failed, isAside: true };
}

function sizeOfCandidate({ plan, run }: Candidate<FailedRun>): PlanSize {
  return measurePlanSize(plan, run.history, run.finding);
}

function reproduceCommand(dir: string, { system: { env = [] } }: Plan): string {
  return `npx faultline run ${quote(relative('', `${dir}/plan.json`))}${env.map((name) => ` --env ${name}`).join('')}`;
}

function describeMiss(failure: FailureClass, trials: number, wasInterrupted: boolean): string {
  const advice = wasInterrupted ? 'the search was interrupted' : 'a rare failure needs a longer --budget';
  return `the failure was not reproduced: expected ${describeClass(failure)}, and none of ${trials} trials had it; ${advice}`;
}
